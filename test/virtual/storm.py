"""One seeded run: random faults on whole coordinators, and then the checks that the cluster recovers.

Besides the invariants of simulator_invariants.py, these must hold:

* No coordinator, method or command fails with an unexpected exception.
* Without a fault, operators' commands reset no host.
* Every command ends.
* When the faults are over and an operator has cleared the failures, every group runs whole on one node, all nodes have
  the same configuration, and all report the same owners.
"""

import asyncio
import random

from sundog.config.install import install
from virtual.cluster import run_cluster
from virtual.faults import Faults
from virtual.shapes import SHAPES
from virtual.simulator_invariants import SimulatorInvariants

STORM_S = 60.0
_COMMANDS_END_S = 1500.0
_RECOVERY_S = 400.0


class Storm:
    quiet_rounds = 6  # of half a second each

    def __init__(self, seed):
        self.seed = seed
        self.random = random.Random(f"faults {seed}")
        self.shape = list(SHAPES)[seed % len(SHAPES)]
        self.severity = seed % 4  # how many classes of fault join the operators' commands

    def run(self, folder):
        run_cluster(folder, SHAPES[self.shape], self._play, seed=self.seed, boots=False)

    def format_trace(self):
        return "\n".join(self.cluster.trace).replace(str(self.cluster.tmp_path), "")

    async def _play(self, cluster):
        self.cluster = cluster
        self.faults = Faults(cluster, self.random)
        cluster.invariants = SimulatorInvariants(cluster)
        for machine in cluster.machines:
            machine.clock.offset_s = self.random.uniform(100, 100_000)
            machine.clock.rate = self.random.uniform(0.999, 1.001)
            machine.smf.command_s = self.random.choice((0.004, 0.03, 0.15))
        cluster.boot()
        await self._expect_none(self._find_unserved_groups)
        await self._inject_faults()
        await self._recover()
        self._check_journals()

    async def _inject_faults(self):
        faults = self.faults
        classes = [faults.harmless, faults.of_resources, faults.of_daemons, faults.of_hardware][: self.severity + 1]
        episodes = []
        end = self.cluster.scheduler.now + STORM_S
        while self.cluster.scheduler.now < end:
            machine = await self._wait_for_occasion()
            fault = self.random.choice(self.random.choice(classes))
            episodes.append(asyncio.ensure_future(self._inject(fault, machine)))
        ended, running = await asyncio.wait(episodes, timeout=_COMMANDS_END_S)
        await asyncio.gather(*ended)
        assert not running, "liveness: a command does not end"

    async def _wait_for_occasion(self):
        """Return the machine of the next fault. Races are likeliest on one that has just written to its journal."""
        machines = self.cluster.machines
        counts = [len(one.entries) for one in machines]
        is_aimed = self.random.random() < 0.6
        for _ in range(self.random.randrange(1, 150)):
            await asyncio.sleep(0.02)
            busy = [one for one, count in zip(machines, counts) if len(one.entries) > count]
            if busy and is_aimed:
                await asyncio.sleep(self.random.random() ** 2)
                return self.random.choice(busy)
        return self.random.choice(machines)

    async def _inject(self, fault, machine):
        if machine.is_on and not machine.is_paused:
            machine.note(f"* {fault.__name__}")
            await fault(machine)

    async def _recover(self):
        self.cluster.note("storm", "the faults are over")
        await self._restart_unchanged_groups()
        await self._expect_none(self._find_unsettled_nodes)
        for group in self.cluster.config.groups:
            for verb in ("clear", "online"):
                await self.faults.run_command(self.cluster["n1"], f"group {verb} {group}")
        await self._expect_none(self._find_unsettled_nodes, self._find_unserved_groups)

    async def _restart_unchanged_groups(self):
        """Follow the advice of a node that could not stop a changed resource. By design, it does not try again."""
        for machine in self.cluster.machines:
            groups = {entry["group"] for entry in machine.entries if entry["code"] == "RESOURCE-NOT-CHANGED"}
            for group in sorted(groups):
                if machine.is_on and machine.run.node.cluster.digest != self.cluster.invariants.latest.config_digest:
                    await self.faults.run_command(machine, f"group restart {group}")

    async def _expect_none(self, *finders):
        """Wait until the finders have found no problem for `quiet_rounds`."""
        end = self.cluster.scheduler.now + _RECOVERY_S
        good_rounds = 0
        while good_rounds < self.quiet_rounds:
            await asyncio.sleep(0.5)
            problems = [problem for find in finders for problem in find()]
            good_rounds = 0 if problems else good_rounds + 1
            assert not problems or self.cluster.scheduler.now < end, f"liveness: {'; '.join(problems)}"

    def _find_unsettled_nodes(self):
        ledger = self.cluster.invariants.latest
        if ledger.maintenance:
            yield f"the maintenance of {', '.join(ledger.maintenance)} does not expire"
        for machine in self.cluster.machines:
            if not machine.has_power:
                machine.power_on()  # a leader that has fenced it has gone before it could switch it on
            node = machine.run.node
            is_up = machine.is_running and not machine.is_shutting_down
            if is_up and node.cluster.digest != ledger.config_digest:
                self._repair_local_configuration(machine, ledger.config_digest)
            if not is_up or node.leader is None or node.lease_until is None:
                yield f"{machine.name} is not in the cluster"
            elif node.cluster.digest != ledger.config_digest:
                yield f"{machine.name} lacks configuration {ledger.config_version}"

    def _repair_local_configuration(self, machine, digest):
        """Follow the advice of a node that was started with another timeout, and so refuses the configuration."""
        sources = [one.run.node.cluster for one in self.cluster.machines if one.run.node.cluster.digest == digest]
        if sources and machine.name in self.faults.configured_locally and "CONFIG-NOT-TAKEN" in machine.codes():
            self.faults.configured_locally.remove(machine.name)
            install(sources[0].source, sources[0].files, machine.paths.etc)
            machine.terminate()

    def _find_unserved_groups(self):
        for name, group in self.cluster["n1"].run.node.cluster.groups.items():
            active = {
                (machine.name, resource)
                for machine in self.cluster.machines
                for (of_group, resource), one in machine.resources.items()
                if of_group == name and one.is_active
            }
            wanted = {(self.cluster.owner(name), one.name) for one in group.resources}
            if not self.cluster.is_online(name) or active != wanted:
                entry = self.cluster.entry("n1", name)
                yield f"{name} is {entry.state} on {entry.owner} ({entry.reason}), with {sorted(active)} active"

    def _check_journals(self):
        for machine in self.cluster.machines:
            tracebacks = [text for text in machine.service_log if "Traceback" in text]
            assert not tracebacks, f"crash: {machine.name}: {tracebacks[0]}"
            assert self.severity or not machine.resets, f"reset: {machine.name} was reset without a fault"

"""One seeded run: random faults on whole coordinators, and then the checks that the cluster recovers.

Besides the invariants of simulator_invariants.py, these must hold:

* No coordinator, method or command fails with an unexpected exception.
* Without a fault, operators' commands reset no host.
* Every command ends.
* When the faults are over, the cluster recovers without help (recovery.py).
"""

import asyncio
import random
from collections import Counter

from virtual.cluster import run_cluster
from virtual.faults import Faults
from virtual.recovery import RecoveryJudge, find_stopped_groups
from virtual.shapes import SHAPES
from virtual.simulator_invariants import SimulatorInvariants

STORM_S = 60.0
_COMMANDS_END_S = 1500.0


class Storm:
    steady_s = 3.0  # how long the recovered cluster is watched

    def __init__(self, seed):
        self.seed = seed
        self.exemptions = Counter()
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
        await self._await_first_start()
        await asyncio.sleep(2.5)
        await self._inject_faults()
        await RecoveryJudge(self).check()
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

    async def _await_first_start(self):
        while not all(map(self.cluster.is_online, self.cluster.config.groups)):
            assert self.cluster.scheduler.now < STORM_S, "liveness: the new cluster does not start its groups"
            await asyncio.sleep(0.5)

    def find_outages(self):
        return find_stopped_groups(self.cluster)

    def _check_journals(self):
        for machine in self.cluster.machines:
            tracebacks = [text for text in machine.service_log if "Traceback" in text]
            assert not tracebacks, f"crash: {machine.name}: {tracebacks[0]}"
            assert self.severity or not machine.resets, f"reset: {machine.name} was reset without a fault"

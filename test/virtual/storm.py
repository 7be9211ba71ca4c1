"""One seeded run: random faults on whole coordinators, and then the checks that the cluster recovers.

Besides the rules of seeded_run.py and the invariants of simulator_invariants.py, these must hold:

* Without a fault, operators' commands reset no host.
* When the faults are over, the cluster recovers without help (recovery.py).
"""

import asyncio

from virtual.faults import Faults
from virtual.recovery import RecoveryJudge, find_stopped_groups
from virtual.seeded_run import SeededRun
from virtual.shapes import SHAPES
from virtual.simulator_invariants import SimulatorInvariants

STORM_S = 60.0
_POLL_S = 0.02
_CHORES_PER_FAULT = 0.15


class Storm(SeededRun):
    judge = "faults"
    shapes = SHAPES
    steady_s = 3.0  # how long the recovered cluster is watched

    def __init__(self, seed, replayed=()):
        super().__init__(seed, replayed)
        self.shape = self.script.draw("shape", lambda _: self._choose_shape())

    def _choose_shape(self):
        return list(SHAPES)[self.seed % len(SHAPES)]

    def _create_invariants(self):
        return SimulatorInvariants(self.cluster)

    async def _play(self, cluster):
        # The severity says how many classes of fault join the operators' commands.
        self.severity = self.script.draw("severity", lambda _: self.seed % 4)
        self.faults = Faults(cluster, self.script)
        for machine in cluster.machines:
            self.script.enter(self.script.add(set_up=machine.name))
            machine.clock.offset_s = self.script.uniform("clock_offset_s", 100, 100_000)
            machine.clock.rate = self.script.uniform("clock_rate", 0.999, 1.001)
            machine.smf.command_s = self.script.choice("command_s", (0.004, 0.03, 0.15))
        cluster.boot()
        await self._await_first_start()
        await asyncio.sleep(2.5)
        await self._inject_faults()
        await RecoveryJudge(self).check()
        reset = [] if self.severity else [machine.name for machine in cluster.machines if machine.resets]
        return [f"reset: {name} was reset without a fault" for name in reset]

    async def _inject_faults(self):
        await (self._replay_faults() if self.script.replayed else self._draw_faults())
        await self.cluster.operator.finish()

    async def _replay_faults(self):
        for line in self.script.list_remaining():
            if "wait" in line:
                self.script.add(**line)
                for _ in range(line.get("times", 1)):
                    await asyncio.sleep(line["wait"])
            else:
                self._begin(line["fault"], line["node"], line.get("lasts_s"))

    async def _draw_faults(self):
        faults = self.faults
        of_resources = [*faults.of_resources, faults.lose_name_service]  # a client's checks are not injected
        of_hardware = [*faults.of_hardware, faults.break_paths]
        classes = [faults.harmless, of_resources, faults.of_daemons, of_hardware][: self.severity + 1]
        end = self.cluster.scheduler.now + STORM_S
        while self.cluster.scheduler.now < end:
            machine = await self._wait_for_occasion()
            fault = self._random.choice(self._random.choice(classes))
            self._begin(fault.__name__, machine.name)
            if self._random.random() < _CHORES_PER_FAULT:
                self._begin("do_chore", self._random.choice(self.cluster.machines).name)

    async def _wait_for_occasion(self):
        """Return the machine of the next fault. Races are likeliest on one that has just written to its journal."""
        machines = self.cluster.machines
        counts = [len(one.entries) for one in machines]
        is_aimed = self._random.random() < 0.6
        polls = self.script.lines[self.script.add(wait=_POLL_S, times=0)]
        for _ in range(self._random.randrange(1, 150)):
            polls["times"] += 1
            await asyncio.sleep(_POLL_S)
            busy = [one for one, count in zip(machines, counts) if len(one.entries) > count]
            if busy and is_aimed:
                await self._wait(self._random.random() ** 2)
                return self._random.choice(busy)
        return self._random.choice(machines)

    async def _wait(self, seconds):
        self.script.add(wait=seconds)
        await asyncio.sleep(seconds)

    def _begin(self, fault, node, lasts_s=None):
        """Begin the fault with this name. Only the lasting faults take a duration."""
        duration = {"lasts_s": lasts_s} if lasts_s else {}
        number = self.script.add(at=round(self.cluster.scheduler.now, 2), fault=fault, node=node, **duration)
        self.cluster.operator.begin(self._inject(number, fault, self.cluster[node], lasts_s))

    async def _inject(self, number, fault, machine, lasts_s):
        self.script.enter(number)
        if not fault or not machine.is_on or machine.is_paused:
            self.script.lines[number]["fault"] = None
        elif lasts_s:
            machine.note(f"* {fault} for {lasts_s:.0f} s")
            await getattr(self.faults, fault)(machine, lasts_s)
        else:
            machine.note(f"* {fault}")
            await getattr(self.faults, fault)(machine)

    async def _await_first_start(self):
        while not all(map(self.cluster.is_online, self.cluster.config.groups)):
            assert self.cluster.scheduler.now < STORM_S, "liveness: the new cluster does not start its groups"
            await asyncio.sleep(0.5)

    def find_outages(self):
        return find_stopped_groups(self.cluster)

"""One seeded sequence of faults, changes and commands, with a client as its judge."""

import asyncio
import random
import re

from virtual.cluster import run_cluster
from virtual.judge.applications import NEEDS
from virtual.judge.client import Client
from virtual.judge.downtime import CHECK_INTERVAL_S, find_violations
from virtual.judge.faults import ClientFaults
from virtual.judge.health import HealthWatch
from virtual.judge.outputs import read_outputs
from virtual.recovery import RecoveryJudge
from virtual.shapes import SHAPES
from virtual.simulator_invariants import SimulatorInvariants
from virtual.storm import Storm

#: The longest `timing.timeout` that a random change sets.
_TIMEOUT_S = 6.0


def build_source(shape):
    """Return the shape with frequent checks, which keep a sequence short and the tolerance small."""
    every = f"every: {CHECK_INTERVAL_S:g}s, within: 1s"
    source = re.sub(r"(type: (zpool|floating-ip|exec),)", rf"\1 watch: {{{every}}},", SHAPES[shape])
    source = source.replace("stop: /opt/db stop", "stop: /opt/db stop, probe: /opt/db ping")
    return source.replace("resource: app", f"resource: app, {every}, start_wait: 4s")


class JudgedSequence(Storm):
    """`await script(sequence)` takes the place of the random faults, if it is given."""

    steady_s = 2 * CHECK_INTERVAL_S + 0.5  # so that all nodes can know of the recovery

    def __init__(self, seed, script=None):
        super().__init__(seed)
        self.random = random.Random(f"client {seed}")
        self._judged_at = 0.0
        self._script = script or JudgedSequence._inject_faults

    def run(self, folder):
        run_cluster(folder, build_source(self.shape), self._play, seed=self.seed, boots=False)

    async def _play(self, cluster):
        self.cluster = cluster
        self.client = Client(cluster)
        self.faults = ClientFaults(cluster, self.random, self.client)
        cluster.invariants = SimulatorInvariants(cluster)
        for machine in cluster.machines:
            self._vary(machine)
        cluster.boot()
        await self._await_first_start()
        self.client.poll()
        health = HealthWatch(self.client, _TIMEOUT_S)
        watches = [asyncio.ensure_future(health.watch(machine)) for machine in cluster.machines]
        await asyncio.sleep(CHECK_INTERVAL_S)
        await self._script(self)
        await RecoveryJudge(self).check()
        outputs = await asyncio.gather(*map(read_outputs, cluster.machines))
        await asyncio.gather(*(one for one in watches if one.done()))
        violations = [*health.violations.values(), *find_violations(self.client, self.faults, outputs)]
        violations += [f"crash: {text}" for one in cluster.machines for text in one.service_log if "Traceback" in text]
        assert not violations, "\n  ".join(violations)

    def _vary(self, machine):
        machine.clock.offset_s = self.random.uniform(100, 100_000)
        machine.smf.command_s = self.random.choice((0.004, 0.03))
        machine.reboot_s = self.random.uniform(2, 6)
        for group, names in NEEDS.items():
            machine.resource(group, names[-1]).start_s = self.random.uniform(0.2, 1)
            machine.resource(group, names[-1]).stop_s = self.random.uniform(0.1, 0.5)

    async def _inject_faults(self):
        faults = self.faults
        classes = [faults.harmless, faults.of_resources, faults.of_resources, faults.of_daemons, faults.of_hardware]
        episodes = []
        for _ in range(self.random.randint(2, 4)):
            machine = await self._wait_for_occasion()
            machine = self.random.choice([machine, self.cluster[self.random.choice(list(self.client.hosts.values()))]])
            fault = self.random.choice(self.random.choice(classes))
            episodes.append(asyncio.ensure_future(self._inject(fault, machine)))
            await asyncio.sleep(self.random.uniform(0, self.random.choice((0, 5))))
        await asyncio.gather(*episodes)

    def find_outages(self):
        """Describe the groups that are stopped, or that have left a request unanswered since the last call."""
        recent = [one for one in self.client.outages if one.ended_at > self._judged_at]
        self._judged_at = self.cluster.scheduler.now
        return [*super().find_outages(), *(f"{one.group} does not answer from {one.began_at:.2f}" for one in recent)]

"""One seeded sequence of faults, changes and commands, with a client as its judge."""

import asyncio
import math

from sundog.config.model import NEW_CLUSTER_TIMEOUT_S
from virtual.cabling import Cabling
from virtual.invariants import Invariants
from virtual.judge.applications import NEEDS
from virtual.judge.client import EvidenceClient
from virtual.judge.downtime import find_violations
from virtual.judge.faults import ClientFaults
from virtual.judge.health import HealthJudge
from virtual.judge.mails import MailJudge
from virtual.judge.outputs import read_outputs
from virtual.judge.paths import SETTLED_WITHIN_S, PathJudge
from virtual.judge.resets import ResetJudge
from virtual.judge.shapes import CABLED_SHAPES, CHECK_INTERVAL_S, SHAPES, build_source, choose_shape
from virtual.judge.site_faults import SiteFaults
from virtual.judge.statements import StatementWatch
from virtual.recovery import RecoveryJudge
from virtual.storm import Storm

#: Scripts wait less with a short `timing.timeout`. Random sequences and cabled shapes have that of `sundog init`.
_SCRIPT_TIMEOUT_S = 4.0
#: This fraction of the sequences begins with a fault of some minutes.
_LASTING_FRACTION = 0.06
_LASTING_FLAP_S = 130.0
#: In this fraction of the sequences, the first faults come while a host does ordinary work.
_CHORE_FRACTION = 0.3
#: The history holds the recovery of a group back if it has failed more than five times (docs/known-problems.md).
_HELD_AFTER_S = 110.0
_HELD_S = 50.0


class _PingInvariants(Invariants):
    """Ping targets store nothing, so the simulator's checks of stored votes do not apply."""

    @property
    def latest(self):
        return max((one.run.node.ledger for one in self.cluster.machines), key=lambda ledger: ledger.version)


class JudgedSequence(Storm):
    """`await script(sequence)` takes the place of the random faults, if it is given."""

    judge = "client"
    shapes = SHAPES
    steady_s = 2 * CHECK_INTERVAL_S + 0.5  # so that all nodes can know of the recovery

    def __init__(self, seed, script=None, shape=None, replayed=()):
        self._scene = script
        self.shape = shape
        super().__init__(seed, replayed)
        self._is_cabled = self.shape in CABLED_SHAPES
        self.other_faults = []  # the beginning and the end of each that is not a fault of the network
        self._judged_at = 0.0

    def _choose_shape(self):
        assert self.shape or not self._scene, "a scene needs a shape"
        return self.shape or choose_shape(self.seed)

    def _build_source(self):
        is_quick = self._scene and not self._is_cabled
        return build_source(self.shape, _SCRIPT_TIMEOUT_S if is_quick else NEW_CLUSTER_TIMEOUT_S)

    def _create_invariants(self):
        return _PingInvariants(self.cluster) if self.cluster.config.arbiter else super()._create_invariants()

    def _list_trace(self):
        """Return the trace, with each change of a node's statements."""
        lines = list(self.cluster.trace)
        said = {}
        for one in self.watch.statements:
            text = f"{one.group} is {one.state} ({one.code}); health is {one.health}"
            if said.get((one.node, one.group)) != text:
                lines.append(f"{one.at:11.6f} {one.node}: status: {text}")
            said[one.node, one.group] = text
        return sorted(lines, key=lambda line: float(line.split()[0]))

    async def _play(self, cluster):
        self.client = EvidenceClient(cluster, Cabling(cluster) if self._is_cabled else None)
        self.watch = StatementWatch(self.client)
        self.faults = (SiteFaults if self._is_cabled else ClientFaults)(cluster, self.script, self.client)
        for machine in cluster.machines:
            self._vary(machine)
        cluster.boot()
        await self._await_first_start()
        self.client.poll()
        resets = ResetJudge(self.client, self.exemptions)
        resets.poll()
        paths = PathJudge(self.client, self.other_faults, self.exemptions)
        health = HealthJudge(self.client, self.faults, self.exemptions)
        mails = MailJudge(self.client, self.faults, health, self.exemptions)
        watches = [asyncio.ensure_future(self.watch.watch(machine)) for machine in cluster.machines]
        await asyncio.sleep(CHECK_INTERVAL_S)
        await (self._scene(self) if self._scene else self._inject_faults())
        await self._await_recovery()
        paths.confirm_outages()
        if any(one.spans for one in self.client.silent.values()):
            await asyncio.sleep(self.steady_s)  # the journal's entry waits for the first check that ends
        if any(map(self._has_kept_failing, NEEDS)):
            await asyncio.sleep(_HELD_S)
        while mails.is_waiting():
            await asyncio.sleep(1)
        outputs = await asyncio.gather(*map(read_outputs, cluster.machines))
        await asyncio.gather(*(one for one in watches if one.done()))
        return [
            *resets.find_violations(),
            *(paths.find_violations(self.watch.statements) if self._is_cabled else ()),
            *health.find_violations(self.watch.statements),
            *self.watch.disagreements[:1],
            *mails.find_violations(),
            *find_violations(self.client, self.faults, outputs, self.exemptions),
        ]

    def _has_kept_failing(self, group):
        outages = self.client.interruptions[group]
        return len(outages) > 5 and outages[-1].began_at > outages[0].began_at + _HELD_AFTER_S

    async def _await_recovery(self):
        if self._is_cabled:
            periods = *self.client.unreachable.values(), self.client.private_faults
            settled_at = max(one.find_last_end(math.inf) for one in periods) + SETTLED_WITHIN_S
            await asyncio.sleep(settled_at - self.steady_s - self.cluster.scheduler.now)
        await RecoveryJudge(self).check()

    async def _inject(self, number, fault, machine, lasts_s):
        episode = super()._inject(number, fault, machine, lasts_s)
        is_fault = fault not in (None, "do_chore")
        is_other = self._is_cabled and is_fault and fault not in (one.__name__ for one in self.faults.of_network)
        await (self.run_other_fault(episode) if is_other else episode)

    async def run_other_fault(self, episode):
        """Await a fault or command that may stop groups for another reason than the network."""
        span = [self.cluster.scheduler.now, math.inf]
        self.other_faults.append(span)
        await episode
        span[1] = self.cluster.scheduler.now

    def _vary(self, machine):
        self.script.enter(self.script.add(set_up=machine.name))
        machine.clock.offset_s = self.script.uniform("clock_offset_s", 100, 100_000)
        machine.smf.command_s = self.script.choice("command_s", (0.004, 0.03))
        machine.reboot_s = self.script.uniform("reboot_s", 2, 6)
        for group, names in NEEDS.items():
            machine.resource(group, names[-1]).start_s = self.script.uniform(f"{group}_start_s", 0.2, 1)
            machine.resource(group, names[-1]).stop_s = self.script.uniform(f"{group}_stop_s", 0.1, 0.5)

    async def _draw_faults(self):
        if self._random.random() < _CHORE_FRACTION:
            self._begin("do_chore", self._random.choice(self.cluster.machines).name)
        await (self._draw_site_faults() if self._is_cabled else self._draw_other_faults())

    async def _draw_site_faults(self):
        random = self._random
        faults = self.faults
        names = list(self.cluster.config.nodes)
        await self._wait(random.uniform(2, 4))  # a neighbour counts once it has answered
        if random.random() < _LASTING_FRACTION:
            self._begin("flap", random.choice(names), _LASTING_FLAP_S)
            return
        classes = [faults.of_site, *random.choices([faults.of_site, faults.companions], k=random.randrange(3))]
        random.shuffle(classes)
        for kinds in classes:
            self._begin(random.choice(kinds).__name__, random.choice(names))
            await self._wait(random.uniform(0, random.choice((3, 20))))

    async def _draw_other_faults(self):
        random = self._random
        faults = self.faults
        classes = [faults.harmless, faults.of_resources, faults.of_resources, faults.of_daemons, faults.of_hardware]
        if random.random() < _LASTING_FRACTION:
            seconds = random.uniform(120, 240)
            fault = random.choice(faults.lasting)
            self._begin(fault.__name__, self.client.hosts["db"], seconds)
            await self._wait(random.uniform(0, seconds))
        for _ in range(random.randint(2, 4)):
            machine = await self._wait_for_occasion()
            node = random.choice([machine.name, random.choice(list(self.client.hosts.values()))])
            fault = random.choice(random.choice(classes))
            self._begin(fault.__name__, node)
            await self._wait(random.uniform(0, random.choice((0, 5))))

    def find_outages(self):
        """Describe the groups that are stopped, or that have left a request unanswered since the last call."""
        recent = [one for one in self.client.outages if one.ended_at > self._judged_at]
        self._judged_at = self.cluster.scheduler.now
        return [*super().find_outages(), *(f"{one.group} does not answer from {one.began_at:.2f}" for one in recent)]

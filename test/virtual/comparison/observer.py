"""The client of a scenario. It knows the machines and the network, and none of Sundog's statements."""

from virtual.client import Client
from virtual.comparison.layout import RESOURCES, STORAGE
from virtual.comparison.outcome import POLL_S, Outage, Outcome, Reset
from virtual.comparison.scenario import REPLICATED, Group
from virtual.invariants import Invariants


class CopyRecorder(Invariants):
    """Records a second copy instead of ending the run, so that the libraries can be compared in that too."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.second_copies = set()

    def check_resource_start(self, machine, unit, permit):
        others = (other for other in self.cluster.machines if other is not machine)
        for resource in (resource for other in others for resource in other.resources.values()):
            if resource.group == unit.group and resource.is_active:
                self.second_copies.add(f"{resource.group}.{resource.name}")


class Writes:
    """The writes to one group. A set of writes is an integer, with one bit for each poll."""

    def __init__(self, cluster, group: Group):
        self._machines = cluster.machines
        self._group = group
        self._acknowledged = 0
        self._stored = dict.fromkeys(group.nodes, 0)  # the writes that each node would find

    def add(self, write: int, server: str) -> None:
        self._acknowledged |= write
        if self._group.kind == REPLICATED:
            self._stored[server] |= write
        elif self._count_imports() <= 1:  # two hosts that have imported one pool overwrite each other
            self._stored = dict.fromkeys(self._stored, self._stored[server] | write)

    def _count_imports(self) -> int:
        return sum(machine.resource(self._group.name, STORAGE).is_active for machine in self._machines)

    def copy(self, source: str, standby: str) -> None:
        """Follow a round of replication."""
        self._stored[standby] = self._stored[source]

    def measure_loss_s(self, server: str) -> float:
        return (self._acknowledged & ~self._stored[server]).bit_count() * POLL_S


class Observer(Client):
    """Writes to each group at every poll. Create it before the nodes boot."""

    def __init__(self, room):
        groups = room.scenario.groups
        needs = {group.name: [f"{group.name}.{name}" for name in RESOURCES[group.kind]] for group in groups}
        super().__init__(room.cluster, needs, POLL_S, self._is_reached_and_whole)
        self._room = room
        self.cluster.invariants = CopyRecorder(room.cluster)
        self.hosts = {group.name: group.nodes[0] for group in groups}
        self.writes = {group.name: Writes(room.cluster, group) for group in groups}
        self._began_at = 0.0
        self._polls = 0

    def _is_reached_and_whole(self, machine, group: str) -> bool:
        is_whole = all(machine.resource(*key).is_whole for key in self._needs[group])
        return is_whole and self._room.reaches_clients(machine.name)

    def begin(self) -> None:
        self._began_at = self.cluster.scheduler.now
        self.poll()

    def _send_requests(self, now: float) -> None:
        for group, writes in self.writes.items():
            if server := self._request(group, now):
                writes.add(1 << self._polls, server)
        self._polls += 1

    def _to_scenario_time(self, at: float) -> float:
        """An outage that has not ended lasts until the next poll."""
        return round(min((at - self._began_at) / POLL_S, self._polls)) * POLL_S

    def summarise(self) -> Outcome:
        resets = [
            Reset(machine.name, at - self._began_at, by)
            for machine in self.cluster.machines
            for at, by in machine.punishments
        ]
        losses_s = {name: writes.measure_loss_s(self.hosts[name]) for name, writes in self.writes.items()}
        outages = [
            Outage(group, self._to_scenario_time(one.began_at), self._to_scenario_time(one.ended_at), one.node)
            for group, interruptions in self.interruptions.items()
            for one in interruptions
        ]
        return Outcome(
            tuple(sorted(resets, key=lambda reset: reset.at_s)),
            tuple(outages),
            tuple((name, loss_s) for name, loss_s in losses_s.items() if loss_s),
            tuple(sorted(self.cluster.invariants.second_copies)),
        )

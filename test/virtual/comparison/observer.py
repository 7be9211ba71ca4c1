"""The clients of a scenario. They know the machines and the network, and none of Sundog's statements."""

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


class Client:
    """Writes to one group at every poll. A set of writes is an integer, with one bit for each poll."""

    def __init__(self, room, group: Group):
        self._room = room
        self.group = group
        self.is_expecting_service = True  # false while the operator wants the group offline
        self.server = group.nodes[0]  # which has answered last
        self.outages = []
        self._is_down = False
        self._acknowledged = 0
        self._stored = dict.fromkeys(group.nodes, 0)  # the writes that each node would find
        self._resources = {
            node: [room.cluster[node].resource(group.name, name) for name in RESOURCES[group.kind]]
            for node in group.nodes
        }

    def find_server(self) -> str:
        """Return the node that would answer now, or ""."""
        for node, resources in self._resources.items():
            is_running = all(resource.has_started and resource.is_whole for resource in resources)
            if is_running and self._room.reaches_clients(node):
                return node
        return ""

    def poll(self, number: int) -> None:
        server = self.find_server()
        is_down = not server and self.is_expecting_service
        if is_down and not self._is_down:
            self.outages.append(Outage(self.group.name, number * POLL_S, 0.0, self.server))
        if is_down:
            self.outages[-1] = self.outages[-1]._replace(until_s=(number + 1) * POLL_S)
        self._is_down = is_down
        if server:
            self.server = server
            self._write(1 << number)

    def _write(self, write: int) -> None:
        self._acknowledged |= write
        if self.group.kind == REPLICATED:
            self._stored[self.server] |= write
        elif self._count_imports() <= 1:  # two hosts that have imported one pool overwrite each other
            self._stored = dict.fromkeys(self._stored, self._stored[self.server] | write)

    def _count_imports(self) -> int:
        return sum(one.name == STORAGE and one.is_active for node in self._resources.values() for one in node)

    def copy_writes(self, source: str, standby: str) -> None:
        """Follow a round of replication."""
        self._stored[standby] = self._stored[source]

    def measure_lost_writes_s(self) -> float:
        return bin(self._acknowledged & ~self._stored[self.server]).count("1") * POLL_S


class Observer:
    """Create it before the nodes boot."""

    def __init__(self, room):
        self._cluster = room.cluster
        self._cluster.invariants = CopyRecorder(room.cluster)
        self.clients = {group.name: Client(room, group) for group in room.scenario.groups}
        self._began_at = 0.0

    def begin(self) -> None:
        self._began_at = self._cluster.scheduler.now
        self._poll(0)

    def _poll(self, number: int) -> None:
        for client in self.clients.values():
            client.poll(number)
        self._cluster.scheduler.call_later(POLL_S, lambda: self._poll(number + 1))

    def summarise(self) -> Outcome:
        resets = [
            Reset(machine.name, at - self._began_at, by)
            for machine in self._cluster.machines
            for at, by in machine.punishments
        ]
        losses_s = {name: client.measure_lost_writes_s() for name, client in self.clients.items()}
        return Outcome(
            tuple(sorted(resets, key=lambda reset: reset.at_s)),
            tuple(outage for client in self.clients.values() for outage in client.outages),
            tuple((name, loss_s) for name, loss_s in losses_s.items() if loss_s),
            tuple(sorted(self._cluster.invariants.second_copies)),
        )

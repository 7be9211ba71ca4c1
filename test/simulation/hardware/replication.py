"""Replicated datasets: each host's copies, its replication service, and the links between the services.

A round is one atomic copy of the source's content, which takes time and may fail. The steps within a round are the
subject of test/simulation/replication. The service follows the orders of the real core, and reports as the real service
does. checks/replicated_writes.py has the invariants.
"""

from collections.abc import Iterable
from dataclasses import dataclass, replace
from itertools import count
from typing import TYPE_CHECKING

from simulation.checks.replicated_writes import Content, Tenure, WriteHistory, running_s
from simulation.hardware.local_pools import LocalPools
from sundog.config.model import ReplicaSpec
from sundog.core.ledger.ledger import OFFLINE, ONLINE, Ledger
from sundog.core.ledger.replicas import ON_FINAL
from sundog.core.messages import replicas
from sundog.core.messages.effects import Permit
from sundog.core.messages.events import ReplicasReported
from sundog.core.messages.replicas import AcknowledgedRound, FinalOutcome, LocalCopy, ReplicaOrder, ReplicaStatus
from sundog.core.messages.requests import AcceptDataLoss
from sundog.core.replica import copy_order
from sundog.replicad._admission import can_serve
from sundog.replicad.peer_protocol import PeerOperation, ServiceRequest, address_replica
from sundog.replication.duties import Duty, DutyList, ReplicaRole
from sundog.replication.suspension import SuspensionLog

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World

LINK = "link0"  # carries the rounds
_TICK_S = 0.25
_REPORT_TICKS = 4
_RETRY_S = 1.0
_SECONDS_SINCE_1970 = 1_800_000_000  # when a world begins


@dataclass(frozen=True)
class Round:
    content: Content
    history: tuple[int, ...]  # its GUID, and those of the earlier rounds
    created: int
    timelines: tuple[tuple[int, int], ...] = ()  # as LocalCopy.history; GUIDs rise, and so serve as txgs


class Copy:
    """One host's copy of a dataset, on its disks."""

    def __init__(self, content: Content | None = None) -> None:
        self.exists = content is not None
        self.content: Content = content or {}
        self.round: Round | None = None
        self.was_source = False
        self.timelines: tuple[tuple[int, int], ...] = ()
        self.started_txg = 0
        self.takeovers = 0
        self.mounted: tuple[int, Tenure] | None = None  # the boot that uses it, and its writes

    def report(self) -> LocalCopy:
        if self.round is None:
            return LocalCopy(replicas.FOREIGN if self.exists else replicas.MISSING, was_source=self.was_source)
        history = self.round.history
        return LocalCopy(
            replicas.COMPLETE,
            history[0],
            self.was_source,
            self.round.created,
            history[1:],
            history=self.timelines,
            started_txg=self.started_txg,
        )


class Sender:
    """The service's state for one order."""

    def __init__(self, order: ReplicaOrder, spec: ReplicaSpec) -> None:
        self.order = order
        self.dataset = spec.dataset
        self.spec = spec
        self.standbys: dict[str, AcknowledgedRound] = {}
        self.busy: set[str] = set()  # the standbys with a round in transit
        self.next_at: dict[str, float] = {}  # by standby, in true time
        self.final_token = ""
        self.final_results: dict[str, str] = {}  # standby -> its fault, or ""
        self.final: FinalOutcome | None = None

    def admits_round(self, node: str, source: str, epoch: int) -> bool:
        """Ask the real service's check whether `node` may receive a round that `source` took at `epoch` (rule 20)."""
        order = self.order
        duty = Duty(order.group, self.spec.resource, self.dataset, ReplicaRole(order.role), order.source, order.epoch)
        source_duty = replace(duty, role=ReplicaRole.SOURCE, source=source, epoch=epoch)
        offer = ServiceRequest(PeerOperation.ROUND, address_replica(DutyList(node=source), source_duty, node))
        return can_serve(DutyList(node=node), duty, offer)


class SimulatedReplicad:
    """The replication service of one host, until the host loses power or the service dies."""

    def __init__(self, machine: "Machine", replication: "Replication") -> None:
        self.machine = machine
        self.boot = machine.boot
        self.senders: dict[str, Sender] = {}  # by group
        self._replication = replication
        self._ticks = 0
        self._suspensions = SuspensionLog()
        machine.later(_TICK_S * machine.world.random.random(), self._tick)

    @property
    def is_running(self) -> bool:
        machine = self.machine
        return (
            self._replication.services.get(machine.key) is self
            and machine.boot == self.boot
            and not machine.frozen
            and machine.key not in self._replication.hung
        )

    def take_orders(self) -> None:
        """Put the newest orders of the coordinator into effect."""
        orders = self._replication.orders_of(self.machine)
        if orders is None or not self.is_running or orders == tuple(one.order for one in self.senders.values()):
            return
        groups = self.machine.world.known_cluster(self.machine).groups
        senders = {}
        for order in orders:
            spec = groups[order.group].replica if order.group in groups else None
            if spec is None:
                continue
            sender = self.senders.get(order.group)
            if sender is None or sender.dataset != spec.dataset:
                sender = Sender(order, spec)
            if spec.routes and order.epoch != sender.order.epoch:
                sender.next_at.clear()
            sender.order = order
            senders[order.group] = sender
        self.senders = senders
        self.machine.later(0.002, self._work, True)

    def _tick(self) -> None:
        if self._replication.services.get(self.machine.key) is self:
            self._ticks += 1
            self.take_orders()
            self._work(self._ticks % _REPORT_TICKS == 0)
            self.machine.later(_TICK_S, self._tick)

    def _work(self, reports: bool) -> None:
        if not self.is_running:
            return
        now = self.machine.world.now
        read_at = self.machine.clock.read()
        self._suspensions.note_reading(read_at, read_at, self._replication.pools.read_suspension(self.machine))
        for sender in self.senders.values():
            order = sender.order
            if order.role != replicas.SOURCE or self._replication.pools.is_stalled(self.machine.key):
                continue
            if not self._replication.has_pool(self.machine):
                continue
            if order.final_token and order.final_token != sender.final_token:
                sender.final_token = order.final_token
                sender.final_results = {}
                self._take_round(sender, order.final_nodes, order.final_token)
            elif order.is_active and not order.is_paused:
                self._take_due_round(sender, now)
        if reports or self._suspensions.is_suspended:
            self._report()

    def _take_due_round(self, sender: Sender, now: float) -> None:
        order, spec = sender.order, sender.spec
        is_hurried = order.is_catching_up and not spec.routes
        due = [node for node in order.peers if is_hurried or node == order.target or now >= sender.next_at.get(node, 0)]
        for node in due:
            sender.next_at[node] = now + spec.route(order.source, node).every_s - _TICK_S / 2
        if due:
            self._take_round(sender, [node for node in due if node not in sender.busy], "")

    def _take_round(self, sender: Sender, nodes: Iterable[str], token: str) -> None:
        replication = self._replication
        if self.machine.key in replication.full:
            for node in nodes:
                sender.standbys[node] = replace(sender.standbys.get(node, AcknowledgedRound()), fault="no-space")
            if token:
                sender.final = FinalOutcome(token, fault="no-space")
            return
        taken = replication.take_snapshot(self.machine, sender.dataset)
        acknowledged = AcknowledgedRound(self.machine.clock.read(), sender.order.epoch)
        for node in nodes:
            sender.busy.add(node)
            peer = replication.world.machines[node]
            takeovers = replication.copy(node, sender.dataset).takeovers
            self.machine.later(
                replication.transfer_s(node), self._deliver, sender, peer, takeovers, taken, acknowledged, token
            )

    def _deliver(
        self, sender: Sender, peer: "Machine", takeovers: int, taken: Round, acknowledged: AcknowledgedRound, token: str
    ) -> None:
        is_stalled = any(map(self._replication.pools.is_stalled, (self.machine.key, peer.key)))
        if not self.is_running or peer.key in self._replication.hung or is_stalled:
            if self._replication.services.get(self.machine.key) is self:
                self.machine.later(_TICK_S, self._deliver, sender, peer, takeovers, taken, acknowledged, token)
            return
        fault = self._replication.receive(self.machine, peer, sender, acknowledged.epoch, takeovers, taken)
        sender.busy.discard(peer.name)
        if fault and sender.spec.routes:
            sender.next_at[peer.name] = self.machine.world.now + _RETRY_S
        last = sender.standbys.get(peer.name, AcknowledgedRound())
        sender.standbys[peer.name] = (
            AcknowledgedRound(last.taken_at, last.epoch, None, fault) if fault else acknowledged
        )
        if token and token == sender.final_token:
            results = sender.final_results
            results[peer.name] = fault
            if results.keys() >= set(sender.order.final_nodes):
                reached = tuple(node for node, failure in results.items() if not failure)
                sender.final = FinalOutcome(token, taken.history[0], reached, max(results.values()))
        self._report()

    def _report(self) -> None:
        is_readable = self.machine.key not in self._replication.pools.dead and self._replication.has_pool(self.machine)
        statuses = tuple(
            ReplicaStatus(
                group,
                sender.dataset,
                sender.order.source,
                sender.order.epoch,
                self._replication.copy(self.machine.key, sender.dataset).report() if is_readable else LocalCopy(),
                {
                    node: replace(last, suspended_s=self._suspensions.seconds_since(last.taken_at))
                    for node, last in sender.standbys.items()
                },
                sender.final,
                self.machine.clock.read(),
                is_suspended=self._suspensions.is_suspended,
            )
            for group, sender in self.senders.items()
        )
        self.machine.daemon_later(0.001, self.machine.handle_event, ReplicasReported(statuses))


class Replication:
    """The replicated datasets of a world. The attributes that hold machine keys are faults."""

    def __init__(self, world: "World") -> None:
        self.world = world
        self.histories: dict[str, WriteHistory] = {}  # by dataset
        self.services: dict[str, SimulatedReplicad] = {}
        self.hung: set[str] = set()
        self.full: set[str] = set()  # the pool takes neither a snapshot nor a round, but data can still be overwritten
        self.without_pool: set[str] = set()  # the local pool cannot be imported
        self.pools = LocalPools(world, self._write_all)
        self.cut: set[str] = set()  # from the other services
        self.slow: dict[str, float] = {}  # the seconds that a round to this host takes
        self._copies: dict[tuple[str, str], Copy] = {}
        self._orders: dict[str, tuple[int, tuple[ReplicaOrder, ...]]] = {}  # with the run of the coordinator
        self._guids = count(1)
        self.pool_nodes: tuple[str, ...] = ()  # the hosts that share the pool `tank`; the others have their own
        self.exports_in_use = 0  # how often it was exported under a mounted replica

    def share_pool(self, nodes: tuple[str, ...]) -> None:
        self.pool_nodes = nodes
        self._copies = {(nodes[0], dataset): copy for (_, dataset), copy in self._copies.items()}

    def _disks_of(self, key: str) -> str:
        return self.pool_nodes[0] if key in self.pool_nodes else key

    def has_pool(self, machine: "Machine") -> bool:
        if machine.key not in self.pool_nodes:
            return machine.key not in self.without_pool
        pool = self.world.pools["tank"]
        is_imported = not pool.exported and (pool.importer, pool.importer_boot) == (machine, machine.boot)
        return is_imported and machine.can_write

    def note_pool_change(self, machine: "Machine", pool: str, is_export: bool) -> None:
        """An export unmounts the replicas on the pool, and an import mounts none."""
        for dataset in self.histories if pool == "tank" and machine.can_write else ():
            copy = self.copy(machine.key, dataset)
            self.exports_in_use += is_export and copy.mounted is not None
            copy.mounted = None

    def create(self, dataset: str, key: str) -> None:
        """Put data under the dataset's name on one host, as an operator does before the first start."""
        history = self.histories.setdefault(dataset, WriteHistory(self.world, dataset))
        original = history.tenures[0]
        self._copies[self._disks_of(key), dataset] = Copy({original: original.last})

    def copy(self, key: str, dataset: str) -> Copy:
        key = self._disks_of(key)
        if (key, dataset) not in self._copies:
            self._copies[key, dataset] = Copy()
        return self._copies[key, dataset]

    def put_copy(self, key: str, dataset: str, copy: Copy) -> None:
        """Replace a host's copy, as a new pool or a restore from a backup does."""
        self._copies[key, dataset] = copy

    def heal(self) -> None:
        for fault in (self.hung, self.full, self.without_pool, self.cut, self.slow):
            fault.clear()
        self.pools.heal()

    # ---- the services

    def give_orders(self, machine: "Machine", orders: tuple[ReplicaOrder, ...]) -> None:
        self._orders[machine.key] = machine.run, tuple(order for order in orders if not order.lacks_pool)
        service = self.services.get(machine.key)
        if service is None or service.boot != machine.boot:
            service = self.restart_service(machine)
        service.take_orders()

    def orders_of(self, machine: "Machine") -> tuple[ReplicaOrder, ...] | None:
        """Return the orders of the host's running coordinator, if it has given any."""
        run, orders = self._orders.get(machine.key, (0, ()))
        return orders if run == machine.run and machine.node is not None else None

    def restart_service(self, machine: "Machine") -> SimulatedReplicad:
        service = self.services[machine.key] = SimulatedReplicad(machine, self)
        return service

    def transfer_s(self, to: str) -> float:
        return self.slow.get(to, 0.0) + 0.05 + 0.1 * self.world.random.random()

    def take_snapshot(self, machine: "Machine", dataset: str) -> Round:
        copy = self.copy(machine.key, dataset)
        self._write(machine, copy)
        earlier = () if copy.round is None else copy.round.history[: replicas.MAX_ANCESTORS]
        guid = next(self._guids)
        if copy.timelines:
            copy.timelines = ((copy.timelines[0][0], guid), *copy.timelines[1:])
        copy.round = Round(copy.content, (guid, *earlier), _SECONDS_SINCE_1970 + int(self.world.now), copy.timelines)
        return copy.round

    def receive(
        self, source: "Machine", peer: "Machine", sender: Sender, epoch: int, takeovers: int, taken: Round
    ) -> str:
        """Receive a round on `peer`. Return the code of the fault, or an empty string."""
        service = self.services.get(peer.key)
        ways = {(LINK, source.key, peer.key), (LINK, peer.key, source.key)}
        if (
            service is None
            or not service.is_running
            or self.cut & {source.key, peer.key}
            or ways & self.world.wire.cuts
        ):
            return "unreachable"
        service.take_orders()
        receiver = service.senders.get(sender.order.group)
        copy = self.copy(peer.key, sender.dataset)
        if (
            self.orders_of(peer) is None
            or receiver is None
            or receiver.dataset != sender.dataset
            or not receiver.admits_round(peer.name, source.name, epoch)
            or copy.takeovers != takeovers  # a takeover ends every receive
        ):
            return "refused"
        if not self.has_pool(source) or not self.has_pool(peer):
            return "no-pool"
        if peer.key in self.full:
            return "no-space"
        if self.pools.damaged & {source.key, peer.key}:
            return "failed"
        if copy.exists and copy.round is None and not copy.was_source:
            return "foreign-data"
        if copy.round is not None and copy.round.history[1:].count(taken.history[0]):
            return ""  # a later round has overtaken this one
        if copy.mounted is not None and copy.mounted[0] == peer.boot and peer.can_write:
            self.world.invariants.fail("D4", f"{peer.key} receives {sender.dataset} from {source.key} while it uses it")
        copy.exists = True
        copy.content = taken.content
        copy.round = taken
        copy.timelines = taken.timelines
        copy.was_source = False
        return ""

    # ---- methods

    def take_over(self, machine: "Machine", dataset: str, permit: Permit) -> str | None:
        """Check and mount the copy, as the start method does. Return the reason for a refusal, or None."""
        copy = self.copy(machine.key, dataset)
        allowed = permit.replica
        if allowed is None or allowed.dataset != dataset:
            return "the permit does not cover the dataset"
        if not self.has_pool(machine):
            return "no such pool"
        if machine.key in self.pools.dead or (machine.key in self.pools.damaged and not copy.was_source):
            return "I/O error"
        if copy.round is None and not copy.was_source and not (copy.exists and allowed.is_original):
            return "no complete copy"
        if (
            allowed.basis == ON_FINAL
            and allowed.base
            and (copy.round is None or allowed.base not in copy.round.history)
        ):
            return "the copy lacks the final round"
        if copy_order.is_rewound(copy.report(), allowed.position):
            return "the copy was rolled back"
        if machine.can_write:
            name = f"{permit.group}.{permit.epoch} on {machine.boot_id}"
            specs = (
                group.replica
                for cluster in (self.world.known_cluster(machine), self.world.cluster)
                for group in cluster.groups.values()
            )
            max_loss_s = max(spec.max_loss_s for spec in specs if spec is not None and spec.dataset == dataset)
            tenure = self.histories[dataset].begin_tenure(machine, name, copy.content, max_loss_s)
            if allowed.is_original and any(copy_order.is_rewound(copy.report(), end) for end in allowed.received):
                self.begin_timeline(copy)
            elif not copy.was_source or not copy.timelines:
                copy.timelines = ((next(self._guids), 0), *copy.timelines)
            copy.started_txg = copy.timelines[0][1]
            copy.takeovers += 1
            copy.was_source = True
            copy.mounted = (machine.boot, tenure)
            self._keep_writing(machine, copy, copy.takeovers)
        return None

    def begin_timeline(self, copy: Copy) -> None:
        """Give a source that was rolled back a timeline without ancestors."""
        copy.timelines = ((next(self._guids), 0),)

    def unmount(self, machine: "Machine", dataset: str) -> None:
        copy = self.copy(machine.key, dataset)
        self._write(machine, copy)
        if self.has_pool(machine):
            copy.mounted = None

    def _keep_writing(self, machine: "Machine", copy: Copy, takeovers: int) -> None:
        if copy.mounted is not None and copy.takeovers == takeovers:
            self._write(machine, copy)
            machine.later(_TICK_S / 2, self._keep_writing, machine, copy, takeovers)

    def _write(self, machine: "Machine", copy: Copy) -> None:
        if (
            copy.mounted is not None
            and copy.mounted[0] == machine.boot
            and machine.can_write
            and self.has_pool(machine)
        ):
            tenure = copy.mounted[1]
            if machine.key in self.pools.dead:
                tenure.suspended_s = running_s(machine) - tenure.last
            else:
                tenure.last = running_s(machine) - tenure.suspended_s
                copy.content = {**copy.content, tenure: tenure.last}

    def _write_all(self, machine: "Machine") -> None:
        for dataset in self.histories:
            self._write(machine, self.copy(machine.key, dataset))

    # ---- operators and checks

    def accept_loss(self, group: str, node: str, at: str = "") -> str:
        """Accept the loss of data on a node. Return the request's key."""
        self.history_of(group).consents.add(node)
        return self.world.submit(AcceptDataLoss(group, node, self.world.entry(group).epoch, {}, replica=True), at)

    def history_of(self, group: str) -> WriteHistory:
        spec = self.world.cluster.groups[group].replica
        assert spec is not None
        return self.histories[spec.dataset]

    def follow_ledger(self, before: Ledger, after: Ledger) -> None:
        for name, entry in after.groups.items() if self.histories else ():
            if entry.replica is not None:
                self.histories[entry.replica.dataset].follow_ledger(name, before, after)

    def with_data(self, group: str, nodes: Iterable[str]) -> list[str]:
        """Return those of the nodes on which the group must start, as far as its data is concerned."""
        if self.world.cluster.groups[group].replica is None:
            return list(nodes)
        record = self.world.entry(group).replica
        if record is None:
            return []
        member = self.world.invariants.latest.members.get(record.source)
        is_source_lost = (member is None or not member.joined) and not record.is_shared(record.source)
        return [node for node in nodes if record.has_every_write(node) or (is_source_lost and node in record.in_step)]

    def groups_without_source(self) -> list[str]:
        """Return the groups that should be online, and that wait for an operator because no source is known."""
        entries = {name: self.world.entry(name) for name in self.world.cluster.groups}
        return [
            name
            for name, entry in entries.items()
            if entry.replica is not None
            and not entry.replica.source
            and (entry.state, entry.wanted) == (OFFLINE, ONLINE)
        ]

    def restore_if_no_node_has_data(self, group: str) -> bool:
        """Restore a backup, if operators have taken every node with a copy out of the group. Return whether so."""
        configured = self.world.cluster.groups[group]
        assert configured.replica is not None
        dataset = configured.replica.dataset
        if any(self.copy(node, dataset).exists for node in configured.nodes):
            return False
        self.create(dataset, configured.nodes[0])
        self.history_of(group).consents.add(configured.nodes[0])
        return True

    def can_fail_over(self, group: str) -> bool:
        """Return whether the group has shared storage, or a `max_loss` that the configured timeout can meet."""
        spec = self.world.cluster.groups[group].replica
        return spec is None or spec.max_loss_s >= self.world.cluster.timing.smallest_max_loss_s(spec.every_s)

    def lagging_standbys(self) -> list[str]:
        """Describe the standbys of online groups that should be in step, and are not."""
        lagging = []
        for name, group in self.world.cluster.groups.items():
            entry = self.world.entry(name)
            if entry.replica is not None and entry.state == ONLINE:
                listed = entry.replica.in_step if self.can_fail_over(name) else entry.replica.following
                lagging += [
                    f"{name} lags on {node}"
                    for node in entry.replica.copy_nodes(group.nodes)
                    if node not in (entry.owner, *listed)
                ]
        return lagging

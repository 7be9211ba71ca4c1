"""A simulated host that runs the real core, carries out its effects, and reports when its groups serve clients."""

from collections.abc import Callable, Mapping
from typing import Any

from sundog._interfaces.fence_type import load_fence_type_or_defaults
from sundog.core.group.service_verdict import assess_service
from sundog.core.lead.link_health import INDIRECT_PREFIX
from sundog.core.ledger import incarnation
from sundog.core.messages import effects, events
from sundog.core.messages.check_result import failed_check
from sundog.core.messages.frames import Body
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.core.node import Node
from sundog.core.vote import paxos
from sundog.kinds import MOVE
from sundog.messages import msg
from sundog.rehearsal.environment import SimulatedEnvironment
from sundog.rehearsal.simulated_replication import RehearsedReplication

_NEVER = float("inf")
_SHORTEST_TICK_S = 0.001
_FRAME_S = 0.0005
_DISK_S = 0.01


class RehearsalHost:
    """One simulated host. After a reset it stays off.

    `serves(group, node, yes)` is called when a group on this host becomes available or unavailable to clients.
    """

    def __init__(
        self,
        site: SimulatedEnvironment,
        name: str,
        hosts: Mapping[str, "RehearsalHost"],
        serves: Callable[[str, str, bool], None],
    ) -> None:
        self.site = site
        self.name = name
        self._hosts = hosts
        self._serves = serves
        self.node: Node | None = None
        self.online: set[str] = set()
        self.starting: dict[str, float] = {}  # group -> when it will be online
        self._orders: dict[str, object] = {}  # the latest operation for each active group
        self._failures: dict[str, events.Event] = {}  # by group: what its health check keeps reporting
        self._power = True
        self._incarnation = 0
        self._stored = effects.VoteState(store_id=name)
        self._tick_at = self._deadline = _NEVER
        self.replication = RehearsedReplication(
            site, name, self.submit_event, lambda node: hosts[node].node is not None
        )
        self._effect_handlers: dict[type, Callable[[Any], None]] = {
            effects.Send: lambda send: self._send(send.to, send.body),
            effects.SendEmptyFrame: lambda greet: self._send(greet.to, None),
            effects.WriteDisk: lambda write: self._later(_DISK_S * site.random.random(), self._exchange, write),
            effects.Store: self._store,
            effects.SetDeadline: self._set_deadline,
            effects.PingNeighbours: lambda _: self._later(_FRAME_S, self._ping_neighbours),
            effects.Fence: self._fence,
            effects.Activate: self._activate,
            effects.Deactivate: self._deactivate,
            effects.Restart: self._restart,
            effects.SetReplicaOrders: lambda given: self.replication.take_orders(given.orders),
            effects.ExitMisconfigured: lambda _: self.kill_coordinator(),
            effects.RestartCoordinator: lambda _: self.kill_coordinator(),
            effects.DiscardVoteFile: lambda _: self.kill_coordinator(),
        }

    def start_coordinator(self) -> None:
        if self._power and self.node is None:
            self._incarnation = incarnation.next_incarnation(self._incarnation, booted=not self._incarnation)
            boot = events.Boot(self.name, self._incarnation, self.name)
            self.node = Node(self.site.cluster, self.name, boot, self._stored)
            self._tick_at = _NEVER
            self.submit_event(
                events.Adopted({name: "online" if name in self.online else "partial" for name in self._orders})
            )
            self.check_network()
            for failure in list(self._failures.values()):
                self.submit_event(failure)
            self._ping()

    def kill_coordinator(self) -> None:
        self.node = None

    def power_off(self) -> None:
        self.site.note_change()
        self.node = None
        self._power = False
        self._deadline = _NEVER
        self.starting = {}
        for group in sorted(self.online):
            self._mark_offline(group)

    def check_network(self) -> None:
        """Report the groups that have lost their network, as the monitor daemon does when a datalink changes."""
        lost = {
            name: self.site.unreachable_resource(self.name, group) for name, group in self.site.cluster.groups.items()
        }
        self.submit_event(
            events.PreflightChecked({name: msg("no network") for name, resource in lost.items() if resource})
        )
        for name in sorted(self.online):
            if lost[name]:
                self._serves(name, self.name, False)
                self.submit_event(events.ResourceUnhealthy(name, lost[name], failed_check(msg("no network"), MOVE)))

    def _ping_neighbours(self) -> None:
        """A router answers in each working network in which a group has an address."""
        networks = self.site.list_client_networks(self.name)
        if not networks or any(self.site.works(self.name, network) for network in networks):
            self.submit_event(events.NeighboursPinged(has_answer=bool(networks)))

    def break_resource(self, group: str) -> None:
        """Fail a random resource of the group. The next health check detects the failure, and a restart fixes it."""
        resource = self.site.random.choice(self.site.cluster.groups[group].resources)
        self._serves(group, self.name, False)
        if resource.watch.on:
            self._schedule_method(
                group,
                resource.watch.every_s * self.site.random.random(),
                self._report_failure,
                events.ResourceUnhealthy(group, resource.name, failed_check(msg("it has failed"))),
            )

    def _report_failure(self, failure: events.ResourceUnhealthy) -> None:
        self._failures[failure.group] = failure
        self.submit_event(failure)

    def submit_event(self, event: events.Event) -> None:
        node = self.node
        now = self.site.now
        if node is None:
            return
        for effect in node.step(now, event):
            if type(effect) in self._effect_handlers:  # the other effects only inform the journal and operators
                self._effect_handlers[type(effect)](effect)
        at = max(node.wake_at(now), now + _SHORTEST_TICK_S)
        if at < self._tick_at:
            self._tick_at = at
            self.site.later(at - now, self._tick, at)

    def _tick(self, at: float) -> None:
        if at == self._tick_at:
            self._tick_at = _NEVER
            self.submit_event(events.Tick())

    def _later(self, delay_s: float, call: Callable[..., None], *arguments: Any) -> None:
        """Schedule a call, which is dropped if this run of the coordinator ends first."""
        node = self.node
        self.site.later(delay_s, lambda: call(*arguments) if self.node is node else None)

    # ---- votes and leases

    def _send(self, to: str, body: Body | None) -> None:
        for link in self.site.working_links(self.name, to) or self._find_indirect_path(to):
            heard = events.FrameReceived(link, self.name, self.name, self._incarnation, body)
            self.site.later(_FRAME_S, self._hosts[to].submit_event, heard)
            body = None  # on further links, the frame only shows that the link works

    def _find_indirect_path(self, to: str) -> list[str]:
        """Return the link through the first running node that has a network to both ends, if there is one."""
        for name, host in self._hosts.items():
            can_forward = host.node is not None
            if can_forward and self.site.shares_network(self.name, name) and self.site.shares_network(name, to):
                return [INDIRECT_PREFIX + name]
        return []

    def _store(self, store: effects.Store) -> None:
        self._stored = store.stored

    def _exchange(self, write: effects.WriteDisk) -> None:
        if not self.site.reaches_quorum_device(self.name, write.device):
            self.submit_event(events.DiskReplied(write.device, write.request, None, msg("no answer")))
            return
        blocks = self.site.blocks.setdefault(write.device, {})
        if write.block is not None:
            blocks[self.name] = paxos.merge_blocks(blocks.get(self.name), write.block)
        self.submit_event(
            events.DiskReplied(write.device, write.request, tuple(blocks.values()), store_id=write.device)
        )

    def _ping(self) -> None:
        site = self.site
        arbiter = self.site.cluster.arbiter
        if arbiter is None:
            return
        self._later(site.cluster.timing.beat_s, self._ping)
        if sum(site.reaches(self.name, target) for target in arbiter.targets) >= arbiter.threshold:
            answering = {
                name: held
                for other in self._hosts.values()
                if other is not self
                for name in other.online
                for held in site.cluster.groups[name].holds
                if held.startswith("address ")
                and all(site.reaches(node, held.split()[1]) for node in (self.name, other.name))
            }
            self.submit_event(events.PingTargetsReached(site.now, answering))

    def _set_deadline(self, deadline: effects.SetDeadline) -> None:
        self._deadline = at = _NEVER if deadline.at is None else deadline.at
        if deadline.request_id:
            self._later(_FRAME_S, self.submit_event, events.DeadlineAcknowledged(deadline.request_id))
        if deadline.at is not None:
            self.site.later(max(at - self.site.now, 0.0), lambda: self.power_off() if self._deadline == at else None)

    def _fence(self, order: effects.Fence) -> None:
        took_s, level = self.site.fencing(self.name, order.node)
        if level is not None or self.site.cluster.recovery.fencing != "required":
            self.site.note_change(took_s)
        done = events.FenceDone(
            order.node,
            order.boot_id,
            level is not None,
            "rehearsed",
            barred=level is not None and load_fence_type_or_defaults(level.type).BLOCKS_DISK_ACCESS,
        )
        if done.ok:
            self._later(took_s, self._hosts[order.node].power_off)
        self._later(took_s, self.submit_event, done)

    # ---- groups

    def _activate(self, order: effects.Activate) -> None:
        took_s = self.site.draw_duration(self.site.times[order.group].starts)
        self.starting[order.group] = self.site.now + took_s
        self._schedule_method(
            order.group, took_s, self._mark_online, order.group, events.Activated(order.group, order.permit.epoch, True)
        )

    def _deactivate(self, order: effects.Deactivate) -> None:
        self._mark_offline(order.group)
        self._schedule_method(order.group, self._stop_s(order.group), self._stopped, order)

    def _restart(self, order: effects.Restart) -> None:
        self._mark_offline(order.group)
        took_s = self._stop_s(order.group) + self.site.draw_duration(self.site.times[order.group].starts)
        self.starting[order.group] = self.site.now + took_s
        self._schedule_method(
            order.group,
            took_s,
            self._mark_online,
            order.group,
            events.Restarted(order.group, order.epoch, order.resource, True),
            events.ResourceHealthy(order.group, order.resource),
            events.ServiceAssessed(order.group, order.epoch, assess_service(ServiceAssessment(), [], [])),
        )

    def _stop_s(self, group: str) -> float:
        return self.site.draw_duration(self.site.times[group].stops or self.site.times[group].starts)

    def _schedule_method(self, group: str, took_s: float, then: Callable[..., None], *arguments: Any) -> None:
        """Schedule the completion of a group's operation. A later operation on the same group cancels it."""
        order = self._orders[group] = object()
        self.site.note_change(0.0 if group in self.starting else took_s)
        self.site.later(took_s, lambda: then(*arguments) if self._power and self._orders.get(group) is order else None)

    def _mark_online(self, group: str, *reports: events.Event) -> None:
        del self.starting[group]
        self.site.note_change()
        self.online.add(group)
        self._serves(group, self.name, True)
        for event in reports:
            self.submit_event(event)
        if self.site.unreachable_resource(self.name, self.site.cluster.groups[group]):
            self.check_network()

    def _mark_offline(self, group: str) -> None:
        self.starting.pop(group, None)
        self._failures.pop(group, None)
        self.online.discard(group)
        self._serves(group, self.name, False)

    def _stopped(self, order: effects.Deactivate) -> None:
        del self._orders[order.group]
        self.submit_event(events.Deactivated(order.group, order.epoch, True))

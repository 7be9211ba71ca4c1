"""Tells the components about each step of the core. The order of the calls matters, so all of them are here."""

from collections.abc import Callable, Sequence
from typing import Protocol

from sundog.config.model import Cluster
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages import events
from sundog.core.messages.effects import Effect
from sundog.daemon._history_feeds.history_feed import HistoryFeed
from sundog.daemon._history_feeds.history_sync import HistorySync
from sundog.daemon.coordinator_interface import ControlSocket, Coordinator
from sundog.daemon.drills.controller import DrillController
from sundog.daemon.effect_handlers import EffectRunner
from sundog.daemon.groups.requested_restarts import RequestedRestarts
from sundog.daemon.groups.unknown_groups import UnknownGroups
from sundog.daemon.methods.permits import Permits
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.daemon.protection.failfast_deadline import DeadlineKeeper
from sundog.daemon.quorum.worker_manager import QuorumDevices
from sundog.daemon.remote_events.service import RemoteEventService
from sundog.daemon.scsi_reservations import ScsiReservations
from sundog.daemon.timestamps.node_state_times import NodeTimestamps
from sundog.net.heartbeat_links import HeartbeatLinks


class StepContext(Coordinator, Protocol):
    remote_events: RemoteEventService
    control: ControlSocket
    deadline: DeadlineKeeper
    drills: DrillController
    health_tracker: HealthTracker
    history_sync: HistorySync
    is_shutting_down: bool
    heartbeat_links: HeartbeatLinks
    node_timestamps: NodeTimestamps
    permits: Permits
    quorum_devices: QuorumDevices
    requested_restarts: RequestedRestarts
    reservations: ScsiReservations


class StepDispatcher:
    """The listener of the event loop.

    `follow_config` receives the previous configuration, and each of `tick_handlers` the time of the tick.
    """

    def __init__(
        self,
        daemon: StepContext,
        effects: EffectRunner,
        unknown_groups: UnknownGroups,
        history_feed: HistoryFeed,
        follow_config: Callable[[Cluster], None],
        tick_handlers: Sequence[Callable[[float], None]],
    ) -> None:
        self._daemon = daemon
        self._effects = effects
        self._unknown_groups = unknown_groups
        self._history_feed = history_feed
        self._follow_config = follow_config
        self._tick_handlers = tick_handlers
        self._last_leader: str | None = None

    def admit_event(self, now: float, event: events.Event) -> bool:
        # Check this first: a host that was paused and resumes after its deadline must not act.
        if self._daemon.deadline.expire_if_passed(now):
            return False
        self._daemon.reservations.before_step(isinstance(event, events.FrameReceived))
        return True

    def handle_clock_jump(self) -> None:
        self._daemon.permits.clock_jumps += 1

    def before_step(self, now: float, event: events.Event) -> None:
        daemon = self._daemon
        self._history_feed.contacts.record_step(now)
        if isinstance(event, events.FrameReceived):
            daemon.node_timestamps.record_heartbeat(event.sender, now, daemon.node.leader is not None)
            self._history_feed.contacts.record_frame(event.sender, event.boot_id, now)
        elif isinstance(event, events.Configured):
            daemon.heartbeat_links.reconfigure(event.cluster)

    def follow_configuration(self, old: Cluster) -> None:
        self._follow_config(old)

    def after_step(self, now: float, event: events.Event, before: Ledger, effects: Sequence[Effect]) -> None:
        daemon = self._daemon
        if daemon.node.ledger.generation != before.generation:
            daemon.quorum_devices.close()  # a ZooKeeper ensemble that has lost its data may be initialised again now
        if not daemon.is_shutting_down:
            self._unknown_groups.adopt_revealed(before)
        if daemon.node.ledger is not before:
            self._history_feed.record_ledger_change(now, before)
        daemon.history_sync.check_for_changes()
        daemon.drills.abort_on_conflict()
        daemon.quorum_devices.registry.follow(daemon.node.voting.roll.locator.devices, daemon.node.ledger)
        for effect in effects:
            self._effects.handlers[type(effect)](effect)
        daemon.quorum_devices.retain(daemon.node.voting.disks.by_name)
        daemon.health_tracker.handle_event(event)
        daemon.requested_restarts.handle_event(event)
        daemon.remote_events.handle_event(event)

    def expect_tick(self, at: float) -> None:
        self._daemon.heartbeat_links.set_next_tick(at)
        self._history_feed.contacts.expect_tick(at)

    def handle_idle(self) -> None:
        daemon = self._daemon
        leader = daemon.node.leader
        if leader != self._last_leader:
            self._last_leader = leader
            daemon.heartbeat_links.suspend_polling(daemon.cluster.timing.timeout_s)
        daemon.control.notify_watchers((daemon.node.ledger.version, leader))

    def after_tick(self, now: float) -> None:
        for handle in self._tick_handlers:
            handle(now)

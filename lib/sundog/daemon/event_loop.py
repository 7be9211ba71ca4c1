"""The coordinator's event loop: it feeds events to the pure core, and carries out the effects in the order given.

A `VoteStore` effect is durable before any later effect of the same step begins. Ticks come at the time that the core
asks for (`Node.wake_at`); nothing here sleeps or polls. Points in time are seconds on the loop's clock, which is
monotonic.
"""

import asyncio
import dataclasses
import os
from collections import deque
from typing import Any, Callable, Coroutine, Mapping, Optional

from sundog import runtime
from sundog.alertd.status_report import LatestReport
from sundog.config.model import Cluster
from sundog.control.replies.groups import GroupExplanation
from sundog.control.replies.quorum import LinkMatrix, QuorumStatus
from sundog.control.replies.replicas import ReplicaInfo
from sundog.control.replies.status import ClusterStatus
from sundog.core.member import join
from sundog.core.member.clock_jumps import ClockJumpDetector
from sundog.core.messages import events
from sundog.core.messages.effects import SetReplicaOrders
from sundog.core.messages.requests import ConfirmFence, FenceNode, LeaderRequest, QueryStandbys
from sundog.core.node import Node
from sundog.daemon.cluster_history import HistoryRecorder
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.config.secret_replication import SecretReplicator
from sundog.daemon.config.unit_setup_failures import LayoutReports
from sundog.daemon.coordinator_interface import ControlSocket
from sundog.daemon.effect_handlers import EffectRunner
from sundog.daemon.failback_windows import FailbackWindows
from sundog.daemon.fencing import Fencer
from sundog.daemon.groups.durations import MethodDurations
from sundog.daemon.groups.execution import GroupExecutor
from sundog.daemon.groups.pool_device_tracking import PoolDeviceRecorder
from sundog.daemon.groups.requested_restarts import RequestedRestarts
from sundog.daemon.handover import keep_quorum_at_shutdown
from sundog.daemon.handover.detach_leaving_groups_running import Reattacher, can_exit_detached
from sundog.daemon.handover.host_shutdown import HostShutdown
from sundog.daemon.handover.move_groups_at_shutdown import hand_over_groups
from sundog.daemon.health_reports.aggregator import HealthAggregator
from sundog.daemon.health_reports.exception_guard import HEALTH, HISTORY, InternalErrors
from sundog.daemon.health_reports.exchange import HealthExchange
from sundog.daemon.history_sync import HistorySync
from sundog.daemon.maintenance_expiry import MaintenanceExpiry
from sundog.daemon.methods.host_service_restarts import HostServices
from sundog.daemon.methods.method_server_control import MethodServerControl
from sundog.daemon.methods.permits import Permits
from sundog.daemon.methods.suspensions import Suspensions
from sundog.daemon.methods.timeout_multipliers import TimeoutMultipliers
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.daemon.offload.child_process import ChildRunner
from sundog.daemon.offload.monitor_history_and_tests import MonitorQueries
from sundog.daemon.protection.failfast_deadline import DeadlineKeeper
from sundog.daemon.protection.failfast_settings import FailfastSettings
from sundog.daemon.protection.host_health import HostHealth
from sundog.daemon.protection.log_transfer_before_reset import FinalLog
from sundog.daemon.quorum.pinger import Pinger
from sundog.daemon.quorum.worker_manager import QuorumDevices
from sundog.daemon.remote_events.service import RemoteEventService
from sundog.daemon.replication.component import ReplicationComponent
from sundog.daemon.rpc.leader_requests import LeaderClient
from sundog.daemon.scsi_reservations import ScsiReservations
from sundog.daemon.status.cluster_status import build_status, explain_group
from sundog.daemon.status.disk_heartbeats import DiskHeartbeatWatch
from sundog.daemon.status.link_matrix import build_link_matrix
from sundog.daemon.status.quorum import build_quorum_status, explain_no_leader
from sundog.daemon.strays.cluster_scan import StraySurvey
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.daemon.strays.stop_confirmation import StopConfirmer
from sundog.daemon.tasks import TaskSet
from sundog.daemon.timestamps.group_state_times import GroupTimestamps
from sundog.daemon.timestamps.node_state_times import NodeTimestamps
from sundog.daemon.vote_store import VoteStore
from sundog.errors import SundogError
from sundog.incident import cluster_clock
from sundog.journal.audit_journal import AuditedJournal
from sundog.journal.writer import Entry
from sundog.json_types import Answer
from sundog.net.heartbeat_links import HeartbeatLinks
from sundog.peer_requests import PeerClient

_FAILFAST_TIMEOUT_S = 1.0
_MIN_TICK_DELAY_S = 0.001
_LATE_FRACTION = 0.25  # a tick that is late by this fraction of `timing.timeout` is logged
_LATE_LOG_INTERVAL_S = 60.0


class Daemon:
    """The coordinator of one node. daemon/main.py creates its components, and passes them to `attach`
    before `start`.
    """

    board: HealthAggregator
    exchange: HealthExchange
    layouts: LayoutReports
    secrets: SecretReplicator
    peers: PeerClient
    cluster_links: RemoteEventService
    child_runner: ChildRunner
    history: HistorySync
    final_log: FinalLog
    pools: PoolDeviceRecorder
    replication: ReplicationComponent
    monitor_queries: MonitorQueries
    host_shutdown: HostShutdown
    timeout_multipliers: TimeoutMultipliers
    strays: StrayScanner
    survey: StraySurvey
    confirmer: StopConfirmer
    network_changed: Callable[[], None]

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        node: Node,
        cluster: Cluster,
        name: str,
        boot: events.Boot,
        store: VoteStore,
        journal: AuditedJournal,
        terminate: Callable[[Optional[SundogError]], None],
    ) -> None:
        self.loop = loop
        self.node = node
        self.cluster = cluster
        self.name = name
        self.boot = boot
        self.store = store
        self.journal = journal
        self.terminate = terminate
        self.defects = InternalErrors(name, loop.time, journal.log_line)
        self.node_timestamps = NodeTimestamps(cluster.timing.timeout_s, loop.time())
        self._disk_heartbeats, self._attaching = DiskHeartbeatWatch(node, self.log), Reattacher(self)
        self._maintenance_expiry = MaintenanceExpiry(self, lambda group: self.survey.check_all(group))
        self._failback_windows = FailbackWindows(self)
        self._method_server = MethodServerControl(self)
        self.alerting = LatestReport(lambda: self.cluster.alerts, loop.time)
        self.forecast_lock = asyncio.Lock()  # one thread at a time, so that the loop keeps its share of the CPU
        self._durations = MethodDurations(loop.time)
        self.is_shutting_down = False
        self._may_have_unknown_groups = False  # more may be active here than the units and the ledgers so far show
        self.identity_problem = ""  # a problem with this host's name or key file; the coordinator continues despite it
        self.shutdown_wait_reason = ""  # what the shutdown of a disabled coordinator is waiting for
        self._clocks = ClockJumpDetector(cluster.timing.guard_s, cluster.timing.timeout_s)
        self._late_logged_at = float("-inf")
        self._queue: deque[events.Event] = deque()
        self._is_processing = False
        self._closed = False
        self._last_leader: Optional[str] = None
        self._tick: Optional[asyncio.TimerHandle] = None
        self._tasks = TaskSet(loop, "a task of the daemon")
        self.permits, self.requests = Permits(self), LeaderClient(loop, name, boot, self.submit)
        self._effects = EffectRunner(self, self.permits, self.requests)

    def attach(
        self,
        lan: HeartbeatLinks,
        deadline: DeadlineKeeper,
        execution: GroupExecutor,
        rollout: ConfigRollout,
        control: ControlSocket,
        quorum_devices: QuorumDevices,
        failfast_settings: FailfastSettings,
        host_health: HostHealth,
        fencer: Fencer,
        pinger: Pinger,
        reservations: ScsiReservations,
    ) -> None:
        self.lan = lan
        self.deadline = deadline
        self.execution = execution
        self.failfast_settings = failfast_settings
        self.host_health = host_health
        self.fencer = fencer
        self.reservations = reservations
        self.rollout = rollout
        self.control = control
        self.quorum_devices = quorum_devices
        self.pinger = pinger
        self.group_timestamps = GroupTimestamps(os.path.join(os.path.dirname(control.path), "since"))
        self.group_timestamps.update(self.loop.time(), self.node.ledger.groups, late=True)
        self.health_tracker = HealthTracker(
            self.loop,
            self.name,
            execution,
            lambda: self.node.ledger,
            self.submit,
            self.log,
            self._read_states_if_older,
        )
        self.requested_restarts = RequestedRestarts(execution, self.submit)
        self.suspensions = Suspensions(self, os.path.dirname(control.path))
        self.host_services = HostServices(self, self.permits.restart_gate, self.suspensions.holds)
        clock = cluster_clock.ClusterClock(os.path.join(os.path.dirname(control.path), cluster_clock.FILE))
        self.history_recorder = HistoryRecorder(
            self.name,
            os.path.dirname(self.journal.path),
            self.journal.log_line,
            self.log,
            lambda: self.node.ledger,
            clock,
            self.cluster.name,
        )
        self.history_recorder.failing_for_s = self.health_tracker.failing_for_s
        self.history_recorder.bad_monitors = lambda: self.health_tracker.failed_host_monitors
        self.journal.follow(self._record_in_history)
        rollout.link_states = lambda peer: self.node.link_states(self.loop.time(), peer)

    def start(self, adopted: dict[str, str]) -> None:
        """Open the heartbeat links, report the adopted groups to the core, and run the first tick."""
        self.pinger.start()
        self._propagate_config()
        self.lan.open()
        self.reservations.adopt(adopted)
        self.start_task(self.reservations.check_periodically())
        self._may_have_unknown_groups = self.node.unsure
        self.submit(events.Adopted(adopted))
        self.submit(events.Tick())

    def log(
        self,
        code: str,
        severity: str,
        text: str,
        group: str = "",
        node: str = "",
        more: Mapping[str, Any] = {},
        fields: Mapping[str, Any] = {},
    ) -> None:
        """Write an entry to the journal, and copy warnings and errors to the service's log."""
        more = more or self._durations.extra_fields(code, group)
        entry = self.journal.add(code, severity, text, group, node or self.name, more, fields)
        if severity in ("warning", "error"):
            # The log of this service is where an operator looks first when it has failed.
            self.journal.log_line(f"{code}: {entry['text']}")

    def _record_in_history(self, entry: Entry) -> None:
        with self.defects.suppress(HISTORY):
            self.history_recorder.record_journal_entry(entry)

    # ---- events in, effects out

    def submit(self, *new_events: events.Event) -> None:
        """Submit events to the core, in order.

        Events that arise while effects are carried out are queued behind them.
        """
        if self._closed:
            return
        self._queue.extend(new_events)
        if self._is_processing:
            return
        # The flag stays set if a step fails: the daemon cannot continue from half a step's effects, and ends.
        self._is_processing = True
        try:
            while self._queue:
                event = self._queue.popleft()
                self._step(event)
        except BaseException as error:
            self.loop.call_exception_handler({"message": f"processing {type(event).__name__}", "exception": error})
            raise
        self._is_processing = False
        self._schedule_tick()
        leader = self.node.leader
        if leader != self._last_leader:
            self._last_leader = leader
            self.lan.suspend_polling(self.cluster.timing.timeout_s)
        self.control.notify_watchers((self.node.ledger.version, leader))

    def _step(self, event: events.Event) -> None:
        now = self.loop.time()
        # Check this first: a host that was paused and resumes after its deadline must not act.
        if self.deadline.expire_if_passed(now):
            return
        self.reservations.before_step(isinstance(event, events.FrameReceived))
        jump_s = self._clocks.check_for_jump(now, runtime.current().time())
        if jump_s:
            self.permits.clock_jumps += 1
            self._queue.appendleft(event)
            event = events.ClockJumped(jump_s)
        if isinstance(event, events.FrameReceived):
            self.node_timestamps.record_heartbeat(event.sender, now)
        elif isinstance(event, events.Configured):
            self.lan.reconfigure(event.cluster)
            self.quorum_devices.reconfigure(event.cluster)
        before = self.node.ledger
        effects = self.node.step(now, event)
        if self.node.ledger is not before or self.node.cluster is not self.cluster:
            self._propagate_config()
        elif not effects and isinstance(event, events.FrameReceived) and event.body is None:
            return  # most frames are copies from another link, which concern no other component
        if self.node.ledger.generation != before.generation:
            self.quorum_devices.close()  # a ZooKeeper ensemble that has lost its data may be initialised again now
        if self._may_have_unknown_groups and not self.is_shutting_down:
            if self.node.ledger is not before:
                self.execution.adopt_assigned(self.node.assigned)
            self._may_have_unknown_groups = self.node.unsure
        if self.node.ledger is not before:
            self._method_server.handle_ledger_change(before)
            leads = self.node.leader == self.name
            self.group_timestamps.update(now, self.node.ledger.groups, self.history_recorder.is_late(leads))
            leaving = {**dict.fromkeys(before.detached, now), **self.node.nodes_shutting_down}
            wait_s = before.wait_s(self.cluster.timing)
            with self.defects.suppress(HISTORY):
                self.history_recorder.record_ledger_change(
                    before,
                    self.node.ledger,
                    leads,
                    leaving,
                    lambda node: self.node_timestamps.lost_for_s(node, now, self.node.ledger, leads, wait_s),
                )
        self.history.check_for_changes()
        for effect in effects:
            self._effects.handlers[type(effect)](effect)
        self.quorum_devices.retain(self.node.voting.disks.by_name)
        self.health_tracker.handle_event(event)
        self.requested_restarts.handle_event(event)
        self.cluster_links.handle_event(event)

    def _propagate_config(self) -> None:
        """Pass the core's active configuration and timeouts on to the other components."""
        old = self.cluster
        self.cluster = self.node.cluster
        self.lan.ids.by_ledger = self.node.ledger.timeouts is not None
        self.timeout_multipliers.follow()
        self.suspensions.follow()
        self.host_services.follow()
        if self.cluster is not old:
            self.pinger.configure(self.cluster)
            self.replication.bridge.follow_configuration()
        timing = self.cluster.timing
        if timing != old.timing:
            self._clocks.retime(timing.guard_s, timing.timeout_s)
            self.node_timestamps.timeout_s = timing.timeout_s
            self.lan.retime(timing.beat_s)
            self.quorum_devices.close()

    def _schedule_tick(self) -> None:
        now = self.loop.time()
        at = max(self.node.wake_at(now), now + _MIN_TICK_DELAY_S)
        if self._tick is not None:
            # An early tick costs less than a new timer for every frame, and it schedules the next tick.
            if self._tick.when() <= at:
                return
            self._tick.cancel()
        self._tick = self.loop.call_at(at, self._on_tick)
        self.lan.set_next_tick(at)

    def _on_tick(self) -> None:
        assert self._tick is not None
        late_s = self.loop.time() - self._tick.when()
        now = self.loop.time()
        self._tick = None
        self._method_server.check_silence(now)
        if (
            late_s > _LATE_FRACTION * self.cluster.timing.timeout_s
            and now >= self._late_logged_at + _LATE_LOG_INTERVAL_S
        ):
            self._late_logged_at = now
            self.log(
                "LOOP-LATE",
                "warning",
                f"the coordinator was delayed by {late_s:.3f} s: this host or its root disk is too slow for a timeout "
                f"of {self.cluster.timing.timeout_s:g} s",
            )
        self.submit(events.Tick())
        self._disk_heartbeats.check_heartbeats(now, self.cluster)
        with self.defects.suppress(HISTORY):
            self.history_recorder.check_leader(
                now,
                self.node.leader or "",
                self.node.ledger.version,
                lambda: explain_no_leader(self),
                lambda: all(self.name <= other for other in self.node_timestamps.recently_seen(now)),
            )
        self._maintenance_expiry.end_expired()
        self._attaching.attach_if_needed()
        self._failback_windows.check_windows(now)

    def replica_statuses(self) -> Mapping[str, ReplicaInfo]:
        return self.replication.statuses()

    def set_replica_orders(self, orders: SetReplicaOrders) -> None:
        self.replication.bridge.set_orders(orders)

    def start_task(self, work: Coroutine[Any, Any, None]) -> None:
        """Run a coroutine as a background task. If it fails, the daemon ends."""
        self._tasks.start_task(work)

    def _read_states_if_older(self, at: float, then: Callable[[], None]) -> bool:
        """Return whether the states of the units, or of the host's services, are older than `at` and are read again."""
        is_polling = self.execution.poller.poll_if_older(at, then)
        return self.host_services.read_if_older(at, then) or is_polling

    # ---- operations of the control socket

    async def permit(self, group: str, resource: str) -> Answer:
        """Return the permit to start a resource, or a refusal if its restart is withheld. Raises SundogError."""
        withheld = await self.permits.restart_gate.refusal(group, resource)
        if withheld:
            self.strays.probes.notice_suspended_ends()
            return {
                "ok": False,
                "code": "withheld",
                "withheld": True,
                "error": f"{resource} is not restarted: {withheld}",
                "remedy": f"see 'sundog status {group}'",
            }
        await self.confirmer.before_start(group, resource)
        permit = await self.permits.permit(group, resource)
        self.execution.record_permit(group, resource)
        self._durations.record_begin(group, resource)
        self.health_tracker.record_start(group, resource)
        return {
            "ok": True,
            "epoch": permit.epoch,
            "force": permit.force,
            "why": permit.reason,
            "known": dict(permit.identities),
            **({} if permit.replica is None else {"replica": dataclasses.asdict(permit.replica)}),
        }

    def lease(self) -> Optional[float]:
        """Return when this node's lease ends, or None if this node's ledger does not list this boot as a member."""
        return self.node.lease_until if join.is_member(self.name, self.boot.boot_id, self.node.ledger) else None

    def members(self) -> list[str]:
        """Return the nodes that have joined the cluster, according to this node's ledger."""
        return [name for name, member in self.node.ledger.members.items() if member.joined]

    def record_outcome(self, unit_name: str, group: str, method: str, ok: bool, error: str, refused: bool) -> bool:
        """Record the result of a method. Return False if a failed method must not be retried."""
        if not ok:
            self.log("METHOD-FAILED", "warning", f"{unit_name}: {method} method: {error}", group=group)
        unit = self.execution.find_unit(unit_name)
        if method == "start":
            self.health_tracker.reset_checks(group, unit.resource)
        self._durations.record_end(group, unit)
        may_retry = self.execution.record_outcome(unit, group, method, ok, error, refused)
        self.control.notify_watchers()
        return may_retry

    def record_identities(self, group: str, known: dict[str, str]) -> None:
        """Record the identities of resources of the group, such as the GUID of a pool."""
        self.submit(events.IdentitiesFound(group, known))

    async def record_devices(self, group: str, unit_name: str) -> None:
        """If the unit is a pool with redundancy, update the ledger's record of its current devices."""
        await self.pools.record_now(group, self.execution.find_unit(unit_name))

    def status(self) -> ClusterStatus:
        with self.defects.convert(HEALTH):
            assessment = self.board.assess()
            return {
                **build_status(self, assessment, self.strays.probes.untrusted_resources, self.replica_statuses()),
                **self.board.as_status(assessment),
            }

    async def explain(self, group: str) -> GroupExplanation:
        return await explain_group(self, group)

    async def quorum(self) -> QuorumStatus:
        return await build_quorum_status(self)

    async def links(self) -> LinkMatrix:
        return await build_link_matrix(self)

    async def standbys(self) -> Answer:
        """Return the groups that no other node could take over, each with the reason."""
        return dict((await self.request(QueryStandbys()))["verdicts"])

    async def check_strays_before(self, request: str, group: str) -> str:
        """Have all nodes check for strays if the request lets groups start. Return a note for the operator, or ""."""
        self._method_server.handle_request(request, group)
        return await self.survey.check_before_request(request, group)

    async def request(self, request: LeaderRequest) -> Answer:
        """Send a request to the leader and return the reply. Raises NotPermitted if the leader refuses."""
        reply = await self.requests.request(request)
        return {"ok": True, "text": reply.text, **(vars(reply.findings) if reply.findings else {})}

    async def fence(self, request: str, node: str) -> Answer:
        """Fence `node` for an operator, or confirm that it is off.

        The request applies to the boot of `node` that this node's ledger names now, and to no later boot.
        """
        member = self.node.ledger.members.get(node)
        boot_id = member.boot_id if member is not None else ""
        if request == "fence-confirm":
            return await self.request(ConfirmFence(node, boot_id))
        return await self.request(FenceNode(node, boot_id, force=request == "fence-forced"))

    async def test_fence_devices(self, node: str) -> Answer:
        return {"ok": True, "fence": await self.fencer.test(node)}

    # ---- shutdown

    async def shut_down_gracefully(self) -> None:
        """Switch over or stop the groups on this node while the lease is still renewed, and then disarm failfast.

        Failfast also has a deadline for the shutdown itself, until this method clears it: a host that hangs while it
        stops its groups is reset, so that other nodes may start them. The lease's deadline stays armed if the vote file
        was lost or old, and no ledger has yet shown what else may run here.
        """
        await hand_over_groups(self)
        self.is_shutting_down = True
        if not can_exit_detached(self):
            await self._stop_and_disarm()
        elif self.node.detached:
            await self.deadline.wait_for_acknowledgement(self.cluster.timing.timeout_s)  # the core has disarmed it
        else:
            self._effects.is_disarmed = True  # failfast stays as an earlier run left it
        self.failfast_settings.set_shutdown_deadline(None)
        await self.failfast_settings.wait_for_acknowledgement(_FAILFAST_TIMEOUT_S)
        await keep_quorum_at_shutdown.keep_voting_while_needed(self)

    async def _stop_and_disarm(self) -> None:
        await self.execution.stop_all()
        await hand_over_groups(self)  # groups that were assigned just now, or that stopped on their own
        self._effects.is_disarmed = True  # the core did not order these stops, so a new lease must not arm failfast
        if not self._may_have_unknown_groups:
            self.deadline.set(None)
            await self.deadline.wait_for_acknowledgement(_FAILFAST_TIMEOUT_S)

    async def close(self) -> None:
        self._closed = True  # ignore events that are still in transit
        if self._tick is not None:
            self._tick.cancel()
        self._tasks.cancel()
        self._method_server.close()
        self.host_health.close()
        self.failfast_settings.close()
        await self.rollout.close()
        await self.control.close()
        self.fencer.close()
        self.health_tracker.close()
        self.execution.close()
        self.lan.close()
        self.pinger.close()
        self.quorum_devices.close()
        self.deadline.close()
        self.store.close()
        self.journal.close()
        self.history_recorder.close()

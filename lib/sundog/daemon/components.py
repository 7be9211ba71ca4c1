"""Holds the components of one node's coordinator, and connects them to each other.

Nothing here decides anything. No component imports this module: each declares the members that it uses as a protocol
of its own (daemon/coordinator_interface.py).
"""

import asyncio
import os
from collections.abc import Callable, Mapping

from sundog.alertd.status_report import LatestReport
from sundog.config.model import Cluster
from sundog.control.replies.groups import GroupExplanation, ServiceStatus
from sundog.control.replies.quorum import LinkMatrix, QuorumStatus
from sundog.control.replies.replicas import ReplicaInfo
from sundog.control.replies.status import ClusterStatus
from sundog.core.group.readiness import Finding
from sundog.core.group.service_verdict import Verdict
from sundog.core.messages import events
from sundog.core.messages.effects import SetReplicaOrders
from sundog.core.node import Node
from sundog.daemon._history.cluster_history import HistoryRecorder
from sundog.daemon._history_feeds.history_feed import HistoryFeed
from sundog.daemon._history_feeds.history_sync import HistorySync
from sundog.daemon._history_feeds.quorum_loss_reports import QuorumLossReporter
from sundog.daemon._patching.scheduler import PatchScheduler
from sundog.daemon._readiness.standby_readiness import Readiness
from sundog.daemon._resource_stops import ResourceStops
from sundog.daemon._shared_samples import SharedSamples
from sundog.daemon._vote_file.vote_store import VoteStore
from sundog.daemon.cluster_rights import ClusterRights
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.config.secret_replication import SecretReplicator
from sundog.daemon.config.unit_setup_failures import LayoutReports
from sundog.daemon.config_changes._release import Releases
from sundog.daemon.config_changes.access_migration import AccessMigration
from sundog.daemon.config_propagation import propagate_config
from sundog.daemon.coordinator_interface import ControlSocket
from sundog.daemon.drills.controller import DrillController
from sundog.daemon.effect_handlers import EffectRunner
from sundog.daemon.failback_windows import FailbackWindows
from sundog.daemon.fencing import Fencer
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.pool_device_tracking import PoolDeviceRecorder
from sundog.daemon.groups.requested_restarts import RequestedRestarts
from sundog.daemon.groups.unknown_groups import UnknownGroups
from sundog.daemon.handover.detach_leaving_groups_running import Reattacher
from sundog.daemon.handover.graceful_shutdown import shut_down_gracefully
from sundog.daemon.handover.host_shutdown import HostShutdown
from sundog.daemon.health_reports._application_availability import ApplicationAvailability
from sundog.daemon.health_reports.aggregator import HealthAggregator
from sundog.daemon.health_reports.exception_guard import InternalErrors
from sundog.daemon.health_reports.exchange import HealthExchange
from sundog.daemon.health_reports.full_status import build_full_status
from sundog.daemon.health_reports.pool_data_errors import DataErrorMonitor
from sundog.daemon.local_node import LocalNode
from sundog.daemon.maintenance_expiry import MaintenanceExpiry
from sundog.daemon.methods import method_requests
from sundog.daemon.methods.host_service_restarts import HostServices
from sundog.daemon.methods.permits import Permits
from sundog.daemon.methods.suspensions import Suspensions
from sundog.daemon.methods.timeout_multipliers import TimeoutMultipliers
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.daemon.offload.child_process import ChildRunner
from sundog.daemon.offload.monitor_history_and_tests import MonitorQueries
from sundog.daemon.owed_stops import OwedStops
from sundog.daemon.protection.failfast_deadline import DeadlineKeeper
from sundog.daemon.protection.failfast_settings import FailfastSettings
from sundog.daemon.protection.host_health import HostHealth
from sundog.daemon.protection.log_transfer_before_reset import FinalLog
from sundog.daemon.protection.reset_reason import ResetReasonRecorder
from sundog.daemon.quorum.pinger import Pinger
from sundog.daemon.quorum.worker_manager import QuorumDevices
from sundog.daemon.reachability.network_watch import NetworkWatch
from sundog.daemon.remote_events.service import RemoteEventService
from sundog.daemon.replication.component import ReplicationComponent
from sundog.daemon.scsi_reservations import ScsiReservations
from sundog.daemon.service_verdicts import ServiceVerdicts
from sundog.daemon.status.cluster_status import explain_group
from sundog.daemon.status.disk_heartbeats import DiskHeartbeatWatch
from sundog.daemon.status.link_matrix import build_link_matrix
from sundog.daemon.status.quorum import build_quorum_status, explain_election, explain_no_leader
from sundog.daemon.step_dispatch import StepDispatcher
from sundog.daemon.strays._early_copies import EarlyCopies
from sundog.daemon.strays.cluster_scan import StraySurvey
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.daemon.strays.stop_confirmation import StopConfirmer
from sundog.daemon.timestamps.group_state_times import GroupTimestamps
from sundog.daemon.timestamps.node_state_times import NodeTimestamps
from sundog.errors import SundogError
from sundog.health.assessment import Assessment
from sundog.health.evidence import StartError
from sundog.health.service_state import is_stopped_on_request
from sundog.incident import cluster_clock
from sundog.journal.audit_journal import AuditedJournal
from sundog.json_types import Answer
from sundog.net.heartbeat_links import HeartbeatLinks
from sundog.peer_requests import PeerClient


class Daemon(LocalNode):
    """The coordinator of one node. daemon/_assembly.py passes its components to `attach` before `start`."""

    data_error_monitor: DataErrorMonitor
    health_aggregator: HealthAggregator
    health_exchange: HealthExchange
    layout_reports: LayoutReports
    secret_replicator: SecretReplicator
    cluster_rights: ClusterRights
    peers: PeerClient
    remote_events: RemoteEventService
    child_runner: ChildRunner
    history_sync: HistorySync
    final_log: FinalLog
    pool_device_recorder: PoolDeviceRecorder
    replication: ReplicationComponent
    drills: DrillController
    monitor_queries: MonitorQueries
    network_watch: NetworkWatch
    host_shutdown: HostShutdown
    timeout_multipliers: TimeoutMultipliers
    readiness: Readiness
    stray_scanner: StrayScanner
    stray_survey: StraySurvey
    stop_confirmer: StopConfirmer
    early_copies: EarlyCopies
    access_migration: AccessMigration
    owed_stops: OwedStops
    releases: Releases
    resource_stops: ResourceStops
    patching: PatchScheduler
    reset_reason_recorder: ResetReasonRecorder
    _history_feed: HistoryFeed

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        node: Node,
        cluster: Cluster,
        name: str,
        boot: events.Boot,
        store: VoteStore,
        journal: AuditedJournal,
        terminate: Callable[[SundogError | None], None],
        before_effects: Callable[[], None],
    ) -> None:
        super().__init__(
            loop,
            node,
            cluster,
            name,
            boot,
            journal,
            lambda entry: self._history_feed.record_journal_entry(entry),
            before_effects,
        )
        self.store = store
        self.terminate = terminate
        self.internal_errors = InternalErrors(name, loop.time, journal.log_line)
        self.node_timestamps = NodeTimestamps(cluster.timing.timeout_s, loop.time())
        self.alerting = LatestReport(lambda: self.cluster.alerts, loop.time)
        self.forecast_lock = asyncio.Lock()  # one thread at a time, so that the loop keeps its share of the CPU
        self.running_forces = 0  # the requests to force quorum that this node is handling, without dry runs
        self.is_shutting_down = False
        self.identity_problem = ""  # a problem with this host's name or key file; the coordinator continues despite it
        self.shutdown_wait_reason = ""  # what the shutdown of a disabled coordinator is waiting for
        self.samples = SharedSamples(loop)
        self.permits = Permits(self)
        self.application_availability = ApplicationAvailability(self)
        self._effects = EffectRunner(self, self.permits, self.leader_client)

    def attach(
        self,
        lan: HeartbeatLinks,
        deadline: DeadlineKeeper,
        execution: GroupRunner,
        rollout: ConfigRollout,
        control: ControlSocket,
        quorum_devices: QuorumDevices,
        failfast_settings: FailfastSettings,
        host_health: HostHealth,
        fencer: Fencer,
        pinger: Pinger,
        reservations: ScsiReservations,
    ) -> None:
        self.heartbeat_links = lan
        self.deadline = deadline
        self.group_runner = execution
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
            lambda key: self.network_watch.find_silence_s(key),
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
            failing_for_s=self.health_tracker.failing_for_s,
            bad_monitors=lambda: self.health_tracker.failed_host_monitors,
            last_round_at=lambda group: self.replication.bridge.last_round_at(group),
            describe_proof=lambda *loss: self.health_aggregator.describe_proof(*loss),
            is_stopped=lambda group: is_stopped_on_request(self.cluster, self.node.ledger, group),
        )
        self.service_verdicts = ServiceVerdicts(
            self,
            execution,
            self.health_tracker,
            self.history_recorder,
            self.internal_errors,
            lambda: self.deadline.enforced_at,
        )
        self._unknown_groups = UnknownGroups(self.node, execution)
        self._connect_event_loop()

    def _connect_event_loop(self) -> None:
        history_feed = self._history_feed = HistoryFeed(
            self,
            self.history_recorder,
            self.node_timestamps,
            self.group_timestamps,
            self.internal_errors,
            lambda: explain_no_leader(self) or explain_election(self),
            lambda: self.deadline.at,
            check_quorum=lambda now, is_resetting: quorum_losses.check_quorum(now, is_resetting),
        )
        quorum_losses: QuorumLossReporter = QuorumLossReporter(self, self.history_recorder, history_feed.contacts)
        self.journal.follow(history_feed.record_journal_entry)
        disk_heartbeats = DiskHeartbeatWatch(self.node, self.log)
        maintenance_expiry = MaintenanceExpiry(self, lambda group: self.stray_survey.check_all(group))
        reattacher = Reattacher(self)
        self.event_loop.listener = StepDispatcher(
            self,
            self._effects,
            self._unknown_groups,
            history_feed,
            lambda old: propagate_config(self, old),
            tick_handlers=(
                lambda now: disk_heartbeats.check_heartbeats(now, self.cluster),
                self.attempts.release_due,
                history_feed.check_leader,
                lambda now: maintenance_expiry.end_expired(),
                lambda now: reattacher.attach_if_needed(),
                FailbackWindows(self).check_windows,
                lambda now: self.patching.check_run(now),
                self.application_availability.refresh_if_due,
            ),
        )

    def _read_states_if_older(self, at: float, then: Callable[[], None]) -> bool:
        """Return whether the states of the units, or of the host's services, are older than `at` and are read again."""
        is_polling = self.group_runner.poller.poll_if_older(at, then)
        return self.host_services.read_if_older(at, then) or is_polling

    def start(self, adopted: dict[str, str]) -> None:
        """Open the heartbeat links, report the adopted groups to the core, and run the first tick."""
        self.pinger.start()
        self.event_loop.propagate_config()
        self.heartbeat_links.open()
        self.reservations.adopt(adopted)
        self.start_task(self.reservations.check_periodically())
        self.start_task(self.fencer.watch())
        self._unknown_groups.start()
        self.event_loop.start(events.Adopted(adopted, self.deadline.inherited))

    async def close(self) -> None:
        await super().close()
        self.host_health.close()
        self.failfast_settings.close()
        await self.rollout.close()
        await self.control.close()
        self.fencer.close()
        self.health_tracker.close()
        self.group_runner.close()
        self.heartbeat_links.close()
        self.pinger.close()
        self.quorum_devices.close()
        self.deadline.close()
        self.store.close()
        self.journal.close()
        self.history_recorder.close()

    # ---- calls that are passed on to the responsible component

    def ledger_changed(self) -> None:
        self.readiness.ledger_changed()

    def network_changed(self) -> None:
        self.readiness.network_changed()

    def find_verdict(self, group: str) -> Verdict | None:
        return self.service_verdicts.find_verdict(group)

    def list_start_errors(self, group: str) -> Mapping[str, StartError]:
        return self.service_verdicts.list_start_errors(group)

    def describe_outage(self, group: str) -> str:
        return self.service_verdicts.describe_failure(group)

    def replica_statuses(self) -> Mapping[str, ReplicaInfo]:
        return self.replication.statuses()

    def list_network_warnings(self) -> list[Finding]:
        return self.network_watch.list_warnings()

    def list_lossy_addresses(self) -> frozenset[str]:
        return self.peers.paths.lossy.union(self.replication.bridge.report.lossy_addresses)

    def set_replica_orders(self, orders: SetReplicaOrders) -> None:
        self.replication.bridge.set_orders(orders)

    async def permit(self, group: str, resource: str) -> Answer:
        return await method_requests.grant_permit(self, group, resource)

    def record_outcome(self, unit_name: str, group: str, method: str, ok: bool, error: str, refused: bool) -> bool:
        return method_requests.record_outcome(self, unit_name, group, method, ok, error, refused)

    def record_identities(self, group: str, known: dict[str, str]) -> None:
        """Record the identities of resources of the group, such as the GUID of a pool."""
        self.submit(events.IdentitiesFound(group, known))

    async def record_devices(self, group: str, unit_name: str) -> None:
        """If the unit is a pool with redundancy, update the ledger's record of its current devices."""
        await self.pool_device_recorder.record_now(group, self.group_runner.find_unit(unit_name))

    def find_device_refusal(self, device: str) -> str:
        return self.health_aggregator.find_device_refusal(device)

    def assess_health(self) -> Assessment:
        return self.health_aggregator.assess()

    def describe_service(self, group: str) -> ServiceStatus:
        return self.health_aggregator.services.describe(group, self.loop.time())

    def status(self, brief: bool = False) -> ClusterStatus:
        return build_full_status(self, brief)

    async def explain(self, group: str) -> GroupExplanation:
        return await explain_group(self, group, self.health_aggregator.current_reports())

    async def quorum(self) -> QuorumStatus:
        status = await build_quorum_status(self)
        status["todo"] = self.health_aggregator.list_quorum_remedies()
        return status

    async def links(self) -> LinkMatrix:
        return await build_link_matrix(self)

    async def check_strays_before(self, request: str, group: str) -> str:
        """Have all nodes check for strays if the request lets groups start. Return a note for the operator, or ""."""
        return await self.stray_survey.check_before_request(request, group)

    async def test_fence_devices(self, node: str) -> Answer:
        return {"ok": True, "fence": await self.fencer.test(node)}

    async def shut_down_gracefully(self) -> None:
        await shut_down_gracefully(self, self._effects, self._unknown_groups)

"""Creates the components of a coordinator, and connects them with each other. main.py starts them."""

import functools
import os
from collections.abc import Callable, Mapping
from concurrent.futures import Executor
from typing import Protocol

from sundog.config.model import Cluster
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE, STOPPING
from sundog.daemon._history.history_store import HistoryStore
from sundog.daemon._history_feeds.history_sync import HistorySync
from sundog.daemon._panic_report import report_panic
from sundog.daemon._patching.scheduler import PatchScheduler
from sundog.daemon._resource_stops import ResourceStops
from sundog.daemon.cluster_rights import ClusterRights
from sundog.daemon.components import Daemon
from sundog.daemon.config.bundle_store_and_transfer import BundleStore
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.config.secret_replication import SecretReplicator
from sundog.daemon.config.unit_setup_failures import LayoutReports
from sundog.daemon.config_changes._release import Releases
from sundog.daemon.config_changes.access_migration import AccessMigration
from sundog.daemon.config_changes.target_checks import TargetChecker
from sundog.daemon.control_server import ControlServer
from sundog.daemon.drills.controller import DrillController
from sundog.daemon.failure_output import FailureOutputRecorder
from sundog.daemon.fence_devices.delegation import fence_through_neighbours
from sundog.daemon.fence_devices.shared_findings import SharedFindings
from sundog.daemon.fencing import Fencer
from sundog.daemon.groups._collaborators import Collaborators
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.host_operations import HostOperations
from sundog.daemon.groups.pool_device_tracking import PoolDeviceRecorder
from sundog.daemon.handover.host_shutdown import HostShutdown
from sundog.daemon.health_reports.aggregator import HealthAggregator
from sundog.daemon.health_reports.disk_space import DiskSpaceMonitor
from sundog.daemon.health_reports.exchange import HealthExchange
from sundog.daemon.health_reports.local_report import LocalReportBuilder
from sundog.daemon.health_reports.pool_data_errors import DataErrorMonitor
from sundog.daemon.host_fault_watch import HostFaultWatch
from sundog.daemon.host_rights import HostRights
from sundog.daemon.host_traits import HostIdentifier
from sundog.daemon.methods.timeout_multipliers import TimeoutMultipliers
from sundog.daemon.offload.child_process import ChildRunner
from sundog.daemon.offload.monitor_history_and_tests import MonitorQueries
from sundog.daemon.owed_stops import OwedStops
from sundog.daemon.protection.failfast_deadline import DeadlineKeeper
from sundog.daemon.protection.failfast_settings import FailfastSettings
from sundog.daemon.protection.host_health import HostHealth
from sundog.daemon.protection.log_transfer_before_reset import FinalLog
from sundog.daemon.quorum.device_locations_file import QuorumDeviceRegistry
from sundog.daemon.quorum.duplicate_devices import DuplicateDeviceGuard
from sundog.daemon.quorum.pinger import Pinger
from sundog.daemon.quorum.worker_manager import QuorumDevices, worker_factory
from sundog.daemon.reachability.network_watch import NetworkWatch
from sundog.daemon.remote_events.service import RemoteEventService
from sundog.daemon.replication.component import ReplicationComponent
from sundog.daemon.reset_announcement import announce_and_reset
from sundog.daemon.rpc.peer_relay import PeerRelay
from sundog.daemon.scsi_reservations import ScsiReservations
from sundog.daemon.strays._early_copies import EarlyCopies
from sundog.daemon.strays.cluster_scan import StraySurvey
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.daemon.strays.probe_commands import StandbyProbes
from sundog.daemon.strays.stop_confirmation import StopConfirmer
from sundog.directories import PRIVATE, make_directory, make_files_private, make_run_directory
from sundog.failfast.server import read_lease_deadline
from sundog.messages import msg
from sundog.monitord import check_fingerprints
from sundog.net.heartbeat_links import HeartbeatLinks
from sundog.net.key_files import ClusterKey
from sundog.peer_requests import PeerClient
from sundog.records import dataclass
from sundog.scripts.variables import ScriptVariables
from sundog.secret.store import SecretStore


@dataclass(frozen=True)
class DaemonPaths:
    etc: str = "/etc/sundog"
    var: str = "/var/sundog"
    run: str = "/var/run/sundog"

    def create_directories(self) -> None:
        os.makedirs(self.etc, 0o755, exist_ok=True)
        make_directory(self.var, 0o700)
        make_run_directory(self.run)
        make_files_private(self.run)


class OpenedRun(Protocol):
    """The objects that a run of the coordinator opens before its components exist."""

    paths: DaemonPaths
    host: HostOperations
    types: Mapping[str, type]
    cluster: Cluster  # the configuration at the start
    key: ClusterKey
    bundle_store: BundleStore
    device_registry: QuorumDeviceRegistry
    manager_pool: Executor
    slow_pool: Executor


def attach_components(
    run: OpenedRun, daemon: Daemon, write_units: Callable[[Cluster], None], reset_host: Callable[[str], None]
) -> None:
    """Create the components, and give them to the daemon."""
    loop = daemon.loop
    paths = run.paths
    cluster = run.cluster
    boot = (daemon.boot.boot_id, daemon.boot.incarnation)
    lan = HeartbeatLinks(loop, cluster, daemon.name, boot, run.key, daemon.submit, daemon.log)
    deadline = DeadlineKeeper(
        loop,
        os.path.join(paths.run, "coordinator"),
        os.path.join(paths.run, "failfast"),
        daemon.boot.incarnation * 1_000_000,
        daemon.log,
        lambda: reset_host(daemon.failfast_settings.expiry_action),
        lambda words: daemon.failfast_settings.handle_reply(words),
    )
    deadline.inherited = read_lease_deadline(os.path.join(paths.run, "deadline"))
    failfast_settings = FailfastSettings(loop, daemon.name, deadline.send, daemon.log)
    failfast_settings.configure(cluster.protection)
    final_log = daemon.final_log = FinalLog(lan, daemon.journal)
    daemon.start_task(final_log.watch(lambda: deadline.enforced_at))
    reset = functools.partial(announce_and_reset, daemon)
    reset_if_unhealthy = final_log.with_announcement(reset, lambda: daemon.host_health.unready_reason)
    reset_if_fenced = final_log.with_announcement(
        reset, lambda: msg("its reservation key was removed from a shared disk")
    )
    host_health = HostHealth(
        loop,
        lambda: daemon.rollout.cluster.protection,
        paths.var,
        daemon.log,
        lambda: deadline.at is not None,
        reset_if_unhealthy,
        daemon.readiness.report,
        lambda: daemon.reset_reason_recorder.arm(),
    )
    execution = _create_group_runner(run, daemon, cluster)
    daemon.peers = PeerClient(
        lambda: daemon.rollout.cluster,
        daemon.name,
        run.key,
        daemon.members,
        message_ids=True,
        is_down=daemon.is_down,
        list_relayed_nodes=daemon.list_relayed_nodes,
        list_forwarders=lan.list_forwarders,
    )
    control_path = os.path.join(paths.run, "control")
    rollout = ConfigRollout(
        loop,
        run.slow_pool,
        cluster,
        daemon.name,
        run.key,
        run.bundle_store,
        run.types,
        execution,
        lambda: daemon.node.ledger,
        daemon.request,
        write_units,
        daemon.submit,
        daemon.log,
        link_states=lambda peer: daemon.node.link_states(loop.time(), peer),
        list_forwarders=lan.list_forwarders,
        list_added_endpoints=lan.list_added_endpoints,
        on_failures_changed=functools.partial(_layout_failures_changed, daemon),
        on_groups_changed=daemon.readiness.recheck_groups,
        serve_request=PeerRelay(control_path, daemon.peers).serve,
    )
    control = ControlServer(loop, control_path, daemon, daemon.journal)
    fencer = Fencer(
        loop,
        daemon.name,
        lambda: rollout.cluster,
        daemon.node.is_fence_wanted,
        daemon.node.last_heard_by_link,
        daemon.submit,
        daemon.log,
        daemon.start_task,
        verification_of=daemon.node.fence_verification,
        is_ordered=daemon.node.is_fence_ordered,
        reports=lambda: daemon.health_aggregator.current_reports(),
        node_uuids=lambda: daemon.health_aggregator.node_uuids(),
        delegate=lambda order: fence_through_neighbours(daemon, order),
        findings=SharedFindings(lambda: daemon.node.ledger, daemon.request),
        has_quorum=lambda: daemon.node.leader is not None,
    )
    quorum_devices = QuorumDevices(
        run.device_registry,
        worker_factory(
            loop,
            cluster,
            daemon.name,
            run.key,
            lambda: daemon.node.ledger,
            DuplicateDeviceGuard(run.device_registry),
            daemon.submit,
            daemon.log,
            lambda: daemon.node.cluster.timing,
        ),
    )
    arbiter = daemon.node.voting.arbiter
    pinger = Pinger(
        loop,
        cluster,
        daemon.submit,
        daemon.log,
        lambda: arbiter.absent or loop.time() >= arbiter.silent_from(),
        execution.active,
        lambda: daemon.node.voting.roll.locator.arbiter,
    )

    def handle_disk_change() -> None:
        fencer.test_soon()
        daemon.readiness.report()

    reservations = ScsiReservations(
        loop,
        daemon.name,
        lambda: rollout.cluster,
        daemon.lease,
        lambda: daemon.node.leased_from,
        lambda: {*daemon.members(), *daemon.node.ledger.detached},
        execution.active,
        reset_if_fenced,
        handle_disk_change,
        daemon.log,
    )
    daemon.attach(
        lan,
        deadline,
        execution,
        rollout,
        control,
        quorum_devices,
        failfast_settings,
        host_health,
        fencer,
        pinger,
        reservations,
    )
    daemon.timeout_multipliers = TimeoutMultipliers(daemon, run.host.manager, run.slow_pool, paths.run, paths.var)
    daemon.pool_device_recorder = PoolDeviceRecorder(
        loop, run.host.pool_commands(), execution, lambda: daemon.node.ledger, daemon.submit, daemon.log
    )
    daemon.child_runner = ChildRunner(loop)
    run_replication = functools.partial(run.host.manager.set_daemon_running, "replication")
    daemon.replication = ReplicationComponent(daemon, daemon.peers, run_replication, paths.var)
    daemon.network_watch = NetworkWatch(daemon, run.host.list_next_hops, paths.var, run.host.list_links_down)
    daemon.drills = DrillController(daemon, run.host.has_drill_leftovers, paths.var)
    daemon.host_shutdown = HostShutdown(daemon, daemon.peers, run.host.shut_down, paths.run, paths.var)
    daemon.patching = PatchScheduler(daemon, daemon.control.path, run.host.get_update_host)
    daemon.layout_reports = LayoutReports(rollout, daemon.peers, str(daemon.boot.incarnation), daemon.start_task)
    daemon.cluster_rights = ClusterRights(
        daemon, HostRights(run.host.get_accounts(), f"{paths.var}-rights"), daemon.control.forget_callers
    )
    daemon.secret_replicator = SecretReplicator(
        loop,
        SecretStore(paths.etc, paths.var),
        daemon.peers,
        lambda: daemon.node.ledger.members,
        daemon.log,
        daemon.readiness.start_preflight,
    )
    output = FailureOutputRecorder(daemon, daemon.group_runner.manager, daemon.history_recorder, daemon.internal_errors)
    daemon.journal.follow(output.on_journal_entry)
    daemon.history_sync = HistorySync(
        loop,
        HistoryStore(paths.var, cluster.name, daemon.node.former.is_abandoned),
        daemon.history_recorder,
        daemon.peers,
        lambda: daemon.node.ledger,
        lambda: daemon.node.leader,
        daemon.internal_errors,
        lambda: daemon.cluster.timing.timeout_s,
    )
    daemon.remote_events = RemoteEventService(daemon, daemon.peers, paths.var)
    daemon.monitor_queries = MonitorQueries(loop, daemon.name, daemon.peers.ask_all, daemon.health_tracker.is_verified)
    daemon.health_tracker.attach_verified(cluster, os.path.join(paths.var, check_fingerprints.FILE), daemon.peers)
    daemon.health_tracker.attach(cluster, daemon.monitor_queries.test_on_nodes, reset, daemon.journal.last(1000))
    _attach_strays(run, daemon)
    _attach_reports(run, daemon)
    HostFaultWatch(daemon, run.host.find_lost_storage)


def _attach_reports(run: OpenedRun, daemon: Daemon) -> None:
    space = DiskSpaceMonitor(daemon.loop, run.paths.var)
    daemon.start_task(space.run())
    daemon.data_error_monitor = DataErrorMonitor(
        daemon.name, lambda: daemon.rollout.cluster, daemon.group_runner.active
    )
    daemon.start_task(daemon.data_error_monitor.watch(run.host.pool_commands()))
    identifier = HostIdentifier(daemon)
    local_report = LocalReportBuilder(daemon, space, daemon.readiness.warnings, lambda: identifier.machine)
    if not daemon.cluster.single:
        daemon.start_task(identifier.identify())
        daemon.start_task(report_panic(daemon, run.host.has_panicked))
    daemon.health_aggregator = HealthAggregator(daemon, local_report, daemon.internal_errors)
    daemon.health_exchange = HealthExchange(
        daemon, daemon.health_aggregator, daemon.peers, daemon.control.notify_watchers, daemon.internal_errors
    )
    daemon.journal.follow(lambda entry: daemon.health_exchange.assess_soon())


def _create_group_runner(run: OpenedRun, daemon: Daemon, cluster: Cluster) -> GroupRunner:
    variables = ScriptVariables(daemon.name, lambda: daemon.rollout.cluster, lambda: daemon.node.ledger)
    stops = daemon.resource_stops = ResourceStops(daemon, run.host)
    # The components that answer are created later, because they need the runner.
    collaborators = Collaborators(
        has_leader=lambda: daemon.node.leader is not None,
        is_wanted=lambda group: daemon.node.ledger.groups.get(group, NEW_ENTRY).wanted == ONLINE,
        list_stopping=lambda: [name for name, entry in daemon.node.ledger.groups.items() if entry.state == STOPPING],
        is_failing=lambda group: daemon.health_tracker.is_failing(group),
        check_target=TargetChecker(daemon).find_objection,
        confirm_stop=lambda group, is_graceful: daemon.stop_confirmer.after_stop(group, is_graceful),
        without_released=lambda group: daemon.releases.without_released(group),
        list_stopped=stops.list_stopped,
        take_disable=stops.take_disable,
        record_commands=stops.catch_up,
        list_halted=stops.list_halted,
        has_newest_ledger=lambda: daemon.node.has_newest_ledger,
        watched_path=os.path.join(run.paths.run, PRIVATE, "watched-units"),
    )
    runner = GroupRunner(
        daemon.loop,
        run.manager_pool,
        run.host,
        cluster,
        daemon.submit,
        daemon.log,
        functools.partial(_stop_resource_directly, run, daemon),
        variables,
        collaborators,
    )
    run.host.use_variables(runner.command_variables, variables.for_probe)
    return runner


def _attach_strays(run: OpenedRun, daemon: Daemon) -> None:
    daemon.owed_stops = OwedStops(daemon, run.host)
    trust_path = os.path.join(run.paths.var, "probe-trust")
    probes = StandbyProbes(daemon, run.host, daemon.peers, trust_path, daemon.owed_stops.is_owed)
    daemon.stray_scanner = StrayScanner(
        daemon, run.host, probes, os.path.join(run.paths.run, PRIVATE, "strays"), daemon.readiness.start_preflight
    )
    daemon.stray_survey = StraySurvey(daemon, daemon.stray_scanner, daemon.peers)
    daemon.early_copies = EarlyCopies(daemon, daemon.stray_scanner)
    daemon.stop_confirmer = StopConfirmer(daemon, daemon.stray_scanner)
    daemon.access_migration = AccessMigration(daemon)
    daemon.releases = Releases(daemon, run.host, run.paths.run, run.paths.var)


def _layout_failures_changed(daemon: Daemon) -> None:
    daemon.readiness.report()
    daemon.layout_reports.notify_local_change()
    daemon.control.notify_watchers()


def _stop_resource_directly(run: OpenedRun, daemon: Daemon, group: str, name: str) -> None:
    """This runs in a thread."""
    if not daemon.releases.is_released(group, name):
        run.host.stop_directly(daemon.rollout.cluster.groups[group], name)

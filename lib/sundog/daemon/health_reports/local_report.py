"""Builds this node's health report from its core, its host probes, its daemons and its health checks."""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from itertools import islice
from typing import Protocol

from sundog import platforms
from sundog.alertd import status_report
from sundog.alertd.status_report import LatestReport
from sundog.config.hypervisors import VirtualMachine
from sundog.control.replies.replicas import ReplicaInfo
from sundog.core.cause import codes
from sundog.core.group.service_verdict import FAILED, UNVERIFIED, Verdict
from sundog.core.lead.abandoned_takeover import record_abandoned
from sundog.core.ledger.ledger import ONLINE
from sundog.core.vote import voters
from sundog.daemon._readiness.node_findings import HostFindingsContext, list_fence_tests, list_host_findings
from sundog.daemon._readiness.standby_readiness import Readiness
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.drills.controller import DrillController
from sundog.daemon.fencing import Fencer
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.pool_device_tracking import PoolDeviceRecorder
from sundog.daemon.groups.state_machine import ACTIVE
from sundog.daemon.health_reports import disk_space
from sundog.daemon.health_reports._lossy_links import find_lossy_link_problems
from sundog.daemon.health_reports.pool_data_errors import DataErrorMonitor
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.daemon.owed_stops import OwedStops
from sundog.daemon.protection.failfast_settings import FailfastSettings
from sundog.daemon.protection.host_health import HostHealth
from sundog.daemon.quorum.pinger import Pinger
from sundog.daemon.quorum.worker_manager import QuorumDevices
from sundog.daemon.reachability.network_watch import NetworkWatch
from sundog.daemon.timestamps.group_state_times import GroupTimestamps
from sundog.health import core_evidence, health_check_problems, replica_problems
from sundog.health._impaired_networks import find_network_problems
from sundog.health._slow_disks import find_limit_s
from sundog.health.evidence import NodeReport, SlowDisk, StartError
from sundog.health.problem import Problem, sort_worst_first
from sundog.health.redundancy import find_ping_target_problems
from sundog.json_types import Plain
from sundog.messages import join, msg
from sundog.quorum.device import QuorumDeviceRefused
from sundog.text import clean

#: The reports of all nodes travel in one message. Each node gets an equal share of this many problems.
MAX_PROBLEMS = 1000
_MAX_MESSAGE_CHARS = 400


class LocalReportContext(HostFindingsContext, Protocol):
    alerting: LatestReport
    data_error_monitor: DataErrorMonitor
    drills: DrillController
    group_runner: GroupRunner
    failfast_settings: FailfastSettings
    fencer: Fencer
    group_timestamps: GroupTimestamps
    health_tracker: HealthTracker
    host_health: HostHealth
    network_watch: NetworkWatch
    owed_stops: OwedStops
    pinger: Pinger
    pool_device_recorder: PoolDeviceRecorder
    quorum_devices: QuorumDevices
    readiness: Readiness
    rollout: ConfigRollout
    shutdown_wait_reason: str

    def find_verdict(self, group: str) -> Verdict | None: ...

    def list_start_errors(self, group: str) -> Mapping[str, StartError]: ...

    def replica_statuses(self) -> Mapping[str, ReplicaInfo]: ...

    def list_lossy_addresses(self) -> frozenset[str]: ...


class LocalReportBuilder:
    def __init__(
        self,
        daemon: LocalReportContext,
        space_watch: disk_space.DiskSpaceMonitor,
        standby_warnings: Callable[[], list[Problem]],
        find_machine: Callable[[], VirtualMachine | None],
    ) -> None:
        self._standby_warnings = standby_warnings
        self._daemon = daemon
        self._space = space_watch
        self._name = daemon.name
        self._find_machine = find_machine

    def build(self) -> NodeReport:
        daemon = self._daemon
        report = core_evidence.core_report(daemon.node, daemon.loop.time())
        resources: dict[str, dict[str, str]] = {}
        verdicts = self._list_verdicts()
        replicas = daemon.replica_statuses().values()
        problems = [
            *self._group_problems(resources),
            *self._standby_warnings(),
            *self._host_problems(),
            *self._daemon_problems(),
            *self._alert_problems(),
            *find_ping_target_problems(self._name, daemon.pinger.state()),
            *find_lossy_link_problems(daemon.cluster, self._name, daemon.list_lossy_addresses()),
            *find_network_problems(self._name, daemon.network_watch.list_impaired()),
            *daemon.data_error_monitor.problems(),
            *daemon.pool_device_recorder.list_problems(self._name),
            *daemon.drills.problems(),
            *daemon.owed_stops.list_problems(),
            *replica_problems.find_node_problems(self._name, replicas, daemon.node.ledger),
        ]
        report = report._replace(
            problems=self._limit_problems(list(health_check_problems.promote_pool_warnings(problems))),
            resources=resources,
            verdicts=verdicts,
            last_rounds=replica_problems.list_last_rounds(
                self._name, replicas, record_abandoned(daemon.node.ledger, daemon.node.former.abandoned)
            ),
            awaited_services={
                name: tuple(snapshot.awaited_services)
                for name, snapshot in daemon.group_runner.snapshots.latest.items()
                if snapshot.awaited_services
            },
            fence_tests=list_fence_tests(self._name, daemon.fencer.device_states()),
            system_uuid=daemon.fencer.guests.own_uuid,
            refused_accounts=daemon.fencer.refused_accounts(),
            failed_services={
                group: dict(by_check) for group, by_check in daemon.health_tracker.failed_services.items() if by_check
            },
            start_errors={group: errors for group in verdicts if (errors := self._list_start_errors(group))},
            unchecked_groups=daemon.readiness.of_owner.list_unchecked(),
            slow_disks=self._list_slow_disks(),
            device_refusals={
                name: clean(str(error), _MAX_MESSAGE_CHARS)
                for name, error in daemon.quorum_devices.list_errors().items()
                if isinstance(error, QuorumDeviceRefused) and name not in report.reached
            },
            awaited_devices={
                group: clean(text, _MAX_MESSAGE_CHARS)
                for group, text in islice(daemon.readiness.awaited_devices.items(), self._share)
            },
            drill_results=dict(daemon.drills.stored.results),
            running_drill=daemon.drills.running.group if daemon.drills.running else "",
        )
        if (machine := self._find_machine()) is not None:
            uuid = report.system_uuid or machine.uuid
            report = report._replace(hypervisor=machine.hypervisor, system_uuid=uuid)
        arbiter = daemon.pinger.state()
        if arbiter and arbiter["reached"]:
            return report._replace(reached=(*report.reached, voters.ARBITER))
        if arbiter:
            return report._replace(unreached=(*report.unreached, voters.ARBITER))
        return report

    def daemon_ages(self) -> dict[str, float | None]:
        """Return the time since each daemon last responded, or None for one that has not responded yet."""
        daemon = self._daemon
        failfast_at = daemon.failfast_settings.replied_at
        return {
            "monitord": daemon.health_tracker.liveness.age_s,
            "failfast": None if failfast_at is None else daemon.loop.time() - failfast_at,
            **({"alertd": daemon.alerting.summary()["age_s"]} if daemon.cluster.alerts else {}),
        }

    @property
    def _share(self) -> int:
        """The number of problems that this node may report."""
        return MAX_PROBLEMS // len(self._daemon.cluster.nodes)

    def _limit_problems(self, problems: list[Problem]) -> tuple[Problem, ...]:
        """Keep the worst problems, as many as this node's share, and make their texts safe."""
        share = self._share
        kept = sort_worst_first(problems)
        if len(kept) > share:
            kept[share:] = [
                Problem(
                    "report-missing",
                    self._name,
                    self._name,
                    msg(
                        "{node} has {count} more problems than its report can hold",
                        node=self._name,
                        count=len(kept) - share,
                    ),
                    msg("see 'sundog status --all' on {node}", node=self._name),
                )
            ]
        return tuple(problem._replace(message=clean(problem.message, _MAX_MESSAGE_CHARS)) for problem in kept)

    def _list_verdicts(self) -> dict[str, Verdict]:
        """Return the verdict on each group that is online or partly started here, or has failed and stops or starts."""
        daemon = self._daemon
        verdicts = {}
        for name, entry in daemon.node.ledger.groups.items():
            if entry.owner != self._name:
                continue
            if entry.state == ONLINE and entry.boot_id != daemon.boot.boot_id:
                verdicts[name] = Verdict(FAILED, codes.Cause(codes.NODE_REBOOTED, self._name), entry.epoch)
                continue
            verdict = daemon.find_verdict(name)
            snapshot = daemon.group_runner.snapshots.latest.get(name)
            is_partly_started = snapshot is not None and snapshot.phase == ACTIVE != snapshot.awaited_phase
            if entry.state != ONLINE and (verdict is None or not (verdict.state == FAILED or is_partly_started)):
                continue
            if verdict is None:  # the coordinator has yet to adopt the group
                verdict = Verdict(UNVERIFIED, codes.Cause(codes.CHECK_PENDING), entry.epoch)
            elif verdict.cause.detail:
                detail = clean(verdict.cause.detail, _MAX_MESSAGE_CHARS)
                verdict = verdict._replace(cause=replace(verdict.cause, detail=detail))
            verdicts[name] = verdict
        return verdicts

    def _list_slow_disks(self) -> dict[str, SlowDisk]:
        daemon = self._daemon
        findings = {}
        for name, meter in daemon.quorum_devices.list_meters().items():
            limit_s = find_limit_s(daemon.cluster, name)
            finding = None if limit_s is None else meter.judge(limit_s)
            if finding is not None:
                findings[name] = finding
        return findings

    def _list_start_errors(self, group: str) -> dict[str, StartError]:
        daemon = self._daemon
        return {
            name: StartError(clean(error.text, _MAX_MESSAGE_CHARS), clean(error.remedy, _MAX_MESSAGE_CHARS))
            for name, error in daemon.list_start_errors(group).items()
        }

    def _group_problems(self, resources: dict[str, dict[str, str]]) -> Iterator[Problem]:
        """Yield the problems of the checks of online groups, and add resources that are not online to `resources`."""
        daemon = self._daemon
        ledger = self._daemon.node.ledger
        now = self._daemon.loop.time()
        groups = daemon.rollout.cluster.groups
        is_checked = self._is_checking()
        for name, snapshot in daemon.group_runner.snapshots.latest.items():
            entry = ledger.groups.get(name)
            if name not in groups or entry is None or (entry.state, entry.owner) != (ONLINE, self._name):
                continue
            group = groups[name]
            states = daemon.group_runner.states(name)
            not_online = {item: state for item, state in states.items() if state != "online" or item in snapshot.off}
            if not_online:
                resources[name] = not_online
            if is_checked and snapshot.phase == ACTIVE:
                rows = {**daemon.health_tracker.resource_rows(group), **daemon.health_tracker.monitor_rows(group)}
                if any(row["state"] == "unknown" for row in rows.values()):
                    rows = self._omit_warm_ups(name, rows)
                online_s = daemon.group_timestamps.status_fields(now, name)["since_s"] or 0.0
                yield from health_check_problems.find_result_problems(group, self._name, ledger, rows, online_s)

    def _omit_warm_ups(self, group: str, rows: dict[str, Plain]) -> dict[str, Plain]:
        """Leave out the checks that still have time to pass after a start, because the verdict reports them."""
        starting = {check.name for check in self._daemon.health_tracker.list_evidence(group) if check.is_starting}
        return {
            name: row
            for name, row in rows.items()
            if name not in starting or row["state"] != "unknown" or row.get("warning")
        }

    def _is_checking(self) -> bool:
        """Return whether monitord works.

        If not, all checks are unknown, and only the problem of monitord is reported.
        """
        liveness = self._daemon.health_tracker.liveness
        return liveness.is_connected and not liveness.is_hung

    def _host_problems(self) -> Iterator[Problem]:
        daemon = self._daemon
        name = self._name
        if self._is_checking():
            yield from health_check_problems.find_host_monitor_problems(
                daemon.rollout.cluster, name, daemon.node.ledger, daemon.health_tracker.host_rows()
            )
        reasons = [
            *(problem.text for problem in daemon.host_health.problems.values()),
            *map(str, list_host_findings(daemon)),
            daemon.shutdown_wait_reason,
        ]
        if daemon.failfast_settings.state.get("watchdog") == "failing":
            reasons.append(msg("the watchdog of its management controller does not accept commands"))
        if any(reasons):
            yield Problem(
                "host-unhealthy",
                name,
                name,
                msg("{node} is unhealthy: {reasons}", node=name, reasons=join("; ", filter(None, reasons))),
                msg("see 'sundog log --local' on {node}", node=name),
            )
        directory = self._space.directory
        if self._space.state == disk_space.FULL:
            yield Problem(
                "state-disk-full",
                name,
                name,
                msg(
                    "{directory} is full on {node}: the node cannot store its vote, its journal or alerts",
                    directory=directory,
                    node=name,
                ),
                msg("free space there before its coordinator restarts: 'df -h {directory}'", directory=directory),
            )
        elif self._space.state == disk_space.LOW:
            yield Problem(
                "state-disk-low",
                name,
                name,
                msg("{directory} is nearly full on {node}", directory=directory, node=name),
                msg("free space there: 'df -h {directory}'", directory=directory),
            )

    def _daemon_problems(self) -> Iterator[Problem]:
        daemon = self._daemon
        name = self._name
        commands = platforms.current().commands
        liveness = self._daemon.health_tracker.liveness
        if not liveness.is_connected:
            yield Problem(
                "monitord-down",
                "monitord",
                name,
                msg("health checks are not running on {node}", node=name),
                self._enable_monitor_remedy(),
            )
        elif liveness.is_hung:
            yield Problem(
                "monitord-hung",
                "monitord",
                name,
                msg("monitord on {node} does not respond, so the health of its resources is unknown", node=name),
                msg(
                    "run '{restart}' on {node}",
                    restart=commands.restart(commands.short_daemon_name("monitor")),
                    node=name,
                ),
            )
        if daemon.failfast_settings.is_silent():
            yield Problem(
                "failfast-down",
                "failfast",
                name,
                msg("failfast on {node} does not answer, so no group can start there", node=name),
                msg(
                    "see '{command}' on {node}; if it is online, it hangs, and 'kill -9' of those "
                    "processes makes {manager_name} restart it, while the groups keep running",
                    command=commands.show_processes(commands.short_daemon_name("failfast")),
                    node=name,
                    manager_name=platforms.current().manager_name,
                ),
            )

    def _enable_monitor_remedy(self) -> str:
        commands = platforms.current().commands
        monitor = commands.short_daemon_name("monitor")
        return msg(
            "run '{enable_command}' on {node}; see '{explain_command}'",
            enable_command=commands.enable(monitor),
            node=self._name,
            explain_command=commands.explain(monitor),
        )

    def _alert_problems(self) -> Iterator[Problem]:
        name = self._name
        summary = self._daemon.alerting.summary()
        if summary["state"] in (status_report.SILENT, status_report.FAILING):
            message = (
                msg("alertd on {node} cannot work: {error}", node=name, error=summary["error"])
                if summary["state"] == status_report.FAILING
                else msg("alertd on {node} is absent or hangs", node=name)
            )
            # alertd is a process of monitord's service, and a restart does nothing while that is disabled.
            service = platforms.current().commands.short_daemon_name("monitor")
            remedy = (
                msg("see the log of {service} on {node}, and restart that service", service=service, node=name)
                if self._daemon.health_tracker.liveness.is_connected
                else self._enable_monitor_remedy()
            )
            yield Problem(
                "alertd-down",
                "alertd",
                name,
                message,
                remedy,
            )
            return
        yield from status_report.find_channel_problems(name, summary)

"""Finds the reasons why a group does not serve, and words the meter's records as history entries."""

from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from sundog.core.cause import codes, sentences
from sundog.core.cause.codes import Cause
from sundog.core.group.service_verdict import CheckEvidence
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.core.recovery.failure_records import recheck_period_s
from sundog.daemon._downtime.metering import Finding, Record
from sundog.daemon._downtime.planned_waits import PlannedWait, find_planned_wait
from sundog.daemon._history.cluster_history import HistoryRecorder
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups._phases import DEACTIVATING
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.incident.entry_fields import SERVICE_DOWN, SERVICE_STOPS, SERVICE_UP, SERVICE_WAITS
from sundog.journal.writer import Entry, make_entry
from sundog.messages import join, msg
from sundog.scripts.variables import GROUP_RESTART, RECONFIGURED, RESOURCE_RESTART


class OwnerContext(NamedTuple):
    daemon: Coordinator
    group_runner: GroupRunner
    health_tracker: HealthTracker
    history_recorder: HistoryRecorder
    reset_at: Callable[[], float | None]  # the end of the lease
    inherited_reset_at: float | None = None


class OutageFindings:
    def __init__(self, owner: OwnerContext, group: str) -> None:
        self._owner = owner
        self._group = group
        self._node = owner.daemon.name
        self._waits: dict[str, PlannedWait | None] = {}  # by check, for the open outage

    def list_present(self, assessment: ServiceAssessment, checks: Sequence[CheckEvidence]) -> Iterator[Finding]:
        """Yield each reason that holds now. The meter chooses those that it writes."""
        for check in checks:
            run = self._owner.health_tracker.bad_results.find(self._group, check.name)
            if check.name in assessment.failures and check.failure and not check.is_ignored:
                cause = assessment.failures[check.name]
                unavailable = check.result.unavailable.code if check.result and check.result.unavailable else ""
                yield Finding(SERVICE_DOWN, check.name, unavailable, self._find_wait(check, cause), cause)
            elif run and check.name in assessment.warming_up and check.was_last_bad:
                reason = msg("health check {check} has not passed since it failed", check=check.name)
                cause = Cause(codes.OTHER, detail=join(": ", filter(None, (reason, run.message))))
                yield Finding(SERVICE_WAITS, check.name, cause=cause)
        stoppage = assessment.stoppage or codes.NO_CAUSE
        if stoppage.code == codes.RESOURCE_FAILED:
            yield Finding(SERVICE_DOWN, cause=stoppage)
        elif stoppage.code == codes.RESOURCES_CHANGING and stoppage.resource:
            yield self._explain_planned_stop()

    def _explain_planned_stop(self) -> Finding:
        execution = self._owner.group_runner
        if execution.snapshots.latest[self._group].phase == DEACTIVATING:  # the ledger has the cause
            return Finding(SERVICE_STOPS, cause=Cause(codes.OTHER, detail=msg("its resources stop")))
        if execution.variables.return_cause(self._group) == RECONFIGURED:
            cause = Cause(codes.OTHER, detail=msg("its resources are being changed"))
            return Finding(SERVICE_STOPS, cause=cause, is_change=True)
        return Finding(SERVICE_STOPS, cause=Cause(codes.RESTART_REQUESTED))

    def _find_wait(self, check: CheckEvidence, cause: Cause) -> str:
        """Return the group whose planned work explains the failure, until the check has had time to notice its end."""
        daemon = self._owner.daemon
        earlier = self._waits.get(check.name)
        if earlier is not None or check.name not in self._waits:
            wait = find_planned_wait(daemon, self._group, cause, earlier)
            group = self._owner.group_runner.snapshots.latest[self._group].group
            periods = (recheck_period_s(group, item) for item in group.resources if item.name == cause.resource)
            if wait or not earlier or daemon.loop.time() > earlier.seen_at + max(periods, default=0.0):
                self._waits[check.name] = earlier = wait
        return "" if earlier is None else earlier.group

    def forget_waits(self) -> None:
        self._waits = {}

    def describe(self, record: Record) -> Entry:
        """Return the history entry for a record, without its figures."""
        if record.finding is not None:
            return self._describe_finding(record.finding)
        if record.code == SERVICE_UP:
            text = msg("group {group} serves again on {node}", group=self._group, node=self._node)
            fields = {"cause": Cause(codes.RECOVERED).as_json(), "checks": sorted(record.passed_checks)}
            return make_entry(SERVICE_UP, "notice", text, self._group, self._node, fields)
        text = msg("{node} records the downtime of group {group}", group=self._group, node=self._node)
        return make_entry(record.code, "notice", text, self._group, self._node)

    def _is_restarted_for_recovery(self, resource: str) -> bool:
        snapshot = self._owner.group_runner.snapshots.latest[self._group]
        if not snapshot.group.applications or resource not in snapshot.restarting:
            return False
        return self._owner.group_runner.variables.return_cause(self._group) in (RESOURCE_RESTART, GROUP_RESTART)

    def _describe_finding(self, finding: Finding) -> Entry:
        code, cause = finding.code, finding.cause
        names = {"group": self._group, "node": self._node}
        reason = sentences.render_check_result(cause) if code == SERVICE_DOWN else cause.detail
        text = msg("group {group} does not serve on {node}: {reason}", reason=reason, **names)
        if code == SERVICE_STOPS:
            text = msg("group {group} stops serving on {node}", **names)
        fields: dict[str, object] = {"cause": cause.as_json(), "checks": [finding.check] if finding.check else []}
        ledger = self._owner.daemon.node.ledger
        is_change = finding.is_change or ledger.groups[self._group].probation.endswith(f"/{ledger.config_version - 1}")
        version = ledger.config_version if is_change else 0
        more = {"unavailable": finding.unavailable, "waits_for": finding.waits_for, "config_version": version}
        if code == SERVICE_DOWN and not finding.check and self._is_restarted_for_recovery(cause.resource):
            fields["follows_restart"] = 1
        fields.update({name: value for name, value in more.items() if value})
        return make_entry(code, "notice", text, self._group, self._node, fields)

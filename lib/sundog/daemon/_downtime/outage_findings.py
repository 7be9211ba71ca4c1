"""Turns a group's verdicts into the entries that say why it does not serve. Each is written once for an outage."""

from typing import Callable, Iterator, NamedTuple, Optional, Sequence

from sundog.core.cause import codes, sentences
from sundog.core.cause.codes import Cause
from sundog.core.group.service_verdict import CheckEvidence
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.core.recovery.failure_records import recheck_period_s
from sundog.daemon._downtime.planned_waits import PlannedWait, find_planned_wait
from sundog.daemon._history.cluster_history import HistoryRecorder
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups._phases import DEACTIVATING
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.incident.entry_fields import SERVICE_DOWN, SERVICE_STOPS, SERVICE_UP, SERVICE_WAITS
from sundog.journal.writer import Entry, make_entry
from sundog.messages import join, msg
from sundog.scripts.variables import RECONFIGURED


class OwnerContext(NamedTuple):
    daemon: Coordinator
    execution: GroupRunner
    checks: HealthTracker
    history: HistoryRecorder
    reset_at: Callable[[], Optional[float]] = lambda: None  # the end of the lease
    inherited_reset_at: Optional[float] = None


class OutageFindings:
    def __init__(self, owner: OwnerContext, group: str) -> None:
        self._owner = owner
        self._group = group
        self._node = owner.daemon.name
        #: The code, the check, the reason why clients cannot work, and the group whose planned work explains that.
        self.written: set[tuple[str, str, str, str]] = set()
        self._waits: dict[str, Optional[PlannedWait]] = {}

    def close(self, checks: Sequence[CheckEvidence]) -> Entry:
        """Return the entry that ends the outage. Earlier releases wait until it names each check that has failed."""
        passed = {check for _, check, _, _ in self.written if check}.union(one.name for one in checks)
        self.written = set()
        self._waits = {}
        text = msg("group {group} serves again on {node}", group=self._group, node=self._node)
        fields = {"cause": Cause(codes.RECOVERED).as_json(), "checks": sorted(passed)}
        return make_entry(SERVICE_UP, "notice", text, self._group, self._node, fields)

    def describe_record(self) -> Entry:
        text = msg("{node} records the downtime of group {group}", group=self._group, node=self._node)
        return make_entry("SERVICE-RECORD", "notice", text, self._group, self._node)

    def list_new(self, assessment: ServiceAssessment, checks: Sequence[CheckEvidence], served: bool) -> Iterator[Entry]:
        """If the group has `served` since its start, one bad result is no finding, even from a new monitord."""
        for check in checks:
            run = self._owner.checks.bad_results.find(self._group, check.name)
            if check.name in assessment.failures and check.failure and not check.is_ignored:
                cause = assessment.failures[check.name]
                unavailable = check.result.unavailable.code if check.result and check.result.unavailable else ""
                yield from self._describe(SERVICE_DOWN, cause, check.name, unavailable, self._find_wait(check, cause))
            elif run and check.name in assessment.warming_up and check.was_last_bad and not served:
                reason = msg("health check {check} has not passed since it failed", check=check.name)
                cause = Cause(codes.OTHER, detail=join(": ", filter(None, (reason, run.message))))
                yield from self._describe(SERVICE_WAITS, cause, check.name)
        stoppage = assessment.stoppage or codes.NO_CAUSE
        is_unplanned = any(code == SERVICE_DOWN and not waits_for for code, _, _, waits_for in self.written)
        if stoppage.code == codes.RESOURCE_FAILED and not is_unplanned:
            yield from self._describe(SERVICE_DOWN, stoppage)
        elif stoppage.code == codes.RESOURCES_CHANGING and stoppage.resource and not self.written:
            execution = self._owner.execution
            if execution.snapshots.latest[self._group].phase == DEACTIVATING:  # the ledger has the cause
                yield from self._describe(SERVICE_STOPS, Cause(codes.OTHER, detail=msg("its resources stop")))
            elif execution.variables.return_cause(self._group) == RECONFIGURED:
                cause = Cause(codes.OTHER, detail=msg("its resources are being changed"))
                yield from self._describe(SERVICE_STOPS, cause, is_change=True)
            else:
                yield from self._describe(SERVICE_STOPS, Cause(codes.RESTART_REQUESTED))

    def _find_wait(self, check: CheckEvidence, cause: Cause) -> str:
        """Return the group whose planned work explains the failure, until the check has had time to notice its end."""
        daemon = self._owner.daemon
        earlier = self._waits.get(check.name)
        if earlier is not None or check.name not in self._waits:
            wait = find_planned_wait(daemon, None, self._group, cause, earlier)
            group = self._owner.execution.snapshots.latest[self._group].group
            periods = (recheck_period_s(group, one) for one in group.resources if one.name == cause.resource)
            if wait or not earlier or daemon.loop.time() > earlier.seen_at + max(periods, default=0.0):
                self._waits[check.name] = earlier = wait
        return "" if earlier is None else earlier.group

    def _describe(
        self, code: str, cause: Cause, check: str = "", unavailable: str = "", wait: str = "", is_change: bool = False
    ) -> Iterator[Entry]:
        if (code, check, unavailable, wait) in self.written:
            return
        self.written.add((code, check, unavailable, wait))
        ledger = self._owner.daemon.node.ledger
        is_change = is_change or ledger.groups[self._group].probation.endswith(f"/{ledger.config_version - 1}")
        names = {"group": self._group, "node": self._node}
        reason = sentences.render_check_result(cause) if code == SERVICE_DOWN else cause.detail
        text = msg("group {group} does not serve on {node}: {reason}", reason=reason, **names)
        if code == SERVICE_STOPS:
            text = msg("group {group} stops serving on {node}", **names)
        more = {"unavailable": unavailable, "waits_for": wait, "config_version": is_change * ledger.config_version}
        fields: dict[str, object] = {"cause": cause.as_json(), "checks": [check] if check else []}
        fields.update({name: value for name, value in more.items() if value})
        yield make_entry(code, "notice", text, self._group, self._node, fields)

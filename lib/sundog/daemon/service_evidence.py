"""Writes the changes of a group's verdict to the cluster history, and dates them.

The ledger lacks them: a stop may be refused, a restart changes nothing in it, and a group that is online may still
fail the check that moved it. incident/outage_record.py turns them into outages. Times are on the loop's clock.
"""

from typing import Any, Callable, Collection, Optional, Sequence

from sundog.core.cause import codes, sentences
from sundog.core.cause.codes import Cause
from sundog.core.group.service_verdict import SERVING, CheckEvidence
from sundog.core.ledger.ledger import STARTING
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.core.recovery.failure_records import check_settings, recheck_period_s
from sundog.daemon.cluster_history import HistoryRecorder
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups._phases import DEACTIVATING
from sundog.daemon.groups.execution import GroupExecutor
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.daemon.planned_waits import PlannedWait, find_planned_wait
from sundog.incident.outage_record import Outage
from sundog.journal.writer import make_entry
from sundog.messages import join, msg
from sundog.scripts.variables import RECONFIGURED
from sundog.system import host_speed

#: A leader registers the end of a start within this time.
_LEDGER_DELAY_S = 0.5
#: If a check is still inconclusive this long after a start, nobody knows when the group began to answer.
_FIRST_RESULT_S = 2.0


class VerdictRecorder:
    """Records one epoch of one group. `examine` has the group assessed and recorded again."""

    def __init__(
        self,
        daemon: Coordinator,
        group: str,
        execution: GroupExecutor,
        checks: HealthTracker,
        history: HistoryRecorder,
        examine: Callable[[str], None],
    ) -> None:
        self._daemon = daemon
        self._group = group
        self._execution = execution
        self._checks = checks
        self._history = history
        self._examine = examine
        self._runs_since: Optional[float] = None  # all resources run
        self._up_at = daemon.loop.time()  # bad results from before this time belong to an earlier outage
        self._stop_began_at = float("-inf")  # the group's own unit, which stops first, last stopped
        self._unverified_since: Optional[float] = None  # an outage has ended with a start, ahead of the checks
        self._unwatched_since: Optional[float] = None  # monitord went away, and its checks have had no result since
        self._was_excused = False  # a suspension came before that outage
        self._answered: object = None  # the open outage whose end was last recorded
        self._reset_outage()

    def _reset_outage(self) -> None:
        self.is_open = False  # the history awaits the end of an outage
        self.first_results: dict[str, str] = {}  # the messages of the checks that failed right after their start
        self._is_unplanned = False
        self._awaited: set[str] = set()  # the checks that have kept it open
        # the failed checks that this node has recorded, each with the planned work that explains it
        self._recorded: dict[str, Optional[PlannedWait]] = {}
        self._findings: set[tuple[str, str]] = set()  # those checks, with each code of `unavailable` that they gave

    def find_unanswered_outage(self) -> Optional[Outage]:
        """Return the outage of the history that lasts until this node records its end."""
        outage = self._history.outages.find_open(self._group)
        is_awaited = outage is not None and outage.awaits_owner and _identify(outage) != self._answered
        return outage if is_awaited else None

    def record(
        self,
        assessment: ServiceAssessment,
        checks: Sequence[CheckEvidence],
        stopped_s: float,
        is_unseen: bool,
        unchecked_s: float,
    ) -> None:
        """Record what is new in the assessment. Its stoppage began `stopped_s` ago, or earlier if it `is_unseen`.

        If a stoppage has just ended, all resources had already run for `unchecked_s`.
        """
        self._follow_monitord(checks)
        for check in checks:
            if check.name in assessment.failures and check.failure and not check.is_ignored:
                self._record_failed_check(check, assessment.failures[check.name], stopped_s)
            elif check.name in assessment.warming_up and check.was_last_bad and check.name not in self._awaited:
                self._record_warm_up(check.name)
        self._awaited |= assessment.awaited_checks
        if assessment.stoppage is not None:
            self._runs_since = None
            self._record_stoppage(assessment.stoppage, stopped_s, is_unseen)
        elif self._runs_since is None:
            self._runs_since = self._unverified_since = self._daemon.loop.time()
            self._was_excused = bool(assessment.excused)
            if unchecked_s > host_speed.scale(_FIRST_RESULT_S):
                self._unverified_since -= unchecked_s
            self._daemon.loop.call_later(_LEDGER_DELAY_S, self._examine, self._group)
        if not assessment.is_down:
            self._record_return()
            self._record_verification(assessment, checks)

    # ---- the beginning of an outage

    def _follow_monitord(self, checks: Sequence[CheckEvidence]) -> None:
        counted = [one for one in checks if not one.is_ignored]
        if self._unwatched_since is None and any(not one.is_running for one in counted):
            self._unwatched_since = self._daemon.loop.time()
        elif checks and all(one.is_running and (one.result is not None or one.was_last_bad) for one in counted):
            self._unwatched_since = None

    def _may_have_failed_unwatched(self) -> bool:
        """Return whether the group has probably missed a check, so that it may have been down before a stop."""
        if self._unwatched_since is None or self.unconfirmed_failure_s():
            return False
        unwatched_s = self._daemon.loop.time() - self._unwatched_since
        settings = check_settings(self._execution.snapshots.latest[self._group].checked_group)
        return any(unwatched_s > watch.every_s / 2 for watch, _ in settings.values())

    def _record_stoppage(self, cause: Cause, ago_s: float, is_unseen: bool) -> None:
        if cause.code == codes.RESOURCE_FAILED and not self._is_unplanned:
            self._write_down(cause, ago_s, is_unseen or self._may_have_failed_unwatched())
        elif cause.code == codes.RESOURCES_CHANGING and cause.resource and not self.is_open:
            self._record_ordered_stop(ago_s)

    def _record_ordered_stop(self, ago_s: float) -> None:
        fields: dict[str, Any] = {"checks": []}
        if self._execution.snapshots.latest[self._group].phase == DEACTIVATING:
            cause = Cause(codes.OTHER, detail=msg("its resources stop"))  # the ledger has the cause
        elif self._execution.variables.return_cause(self._group) == RECONFIGURED:
            cause = Cause(codes.OTHER, detail=msg("its resources are being changed"))
            fields["config_version"] = self._daemon.node.ledger.config_version
        else:
            cause = Cause(codes.RESTART_REQUESTED)
        text = msg("group {group} stops serving on {node}", group=self._group, node=self._daemon.name)
        self._open_outage("SERVICE-STOPS", text, cause, fields, ago_s, self._may_have_failed_unwatched())

    def _record_failed_check(self, check: CheckEvidence, cause: Cause, stopped_s: float) -> None:
        name = check.name
        finding = check.result.unavailable.code if check.result and check.result.unavailable else ""
        if name not in self._recorded:
            failing_s, is_unseen = self._checks.date_failure(self._group, cause)
            ago_s = max(self._history.exclude_suspension(self._group, failing_s), stopped_s)
            wait = self._recorded[name] = find_planned_wait(self._daemon, self._history.outages, self._group, cause)
            self._write_down(cause, ago_s, is_unseen, [name], wait, finding)
        elif (wait := self._recorded[name]) is not None:
            self._follow_wait(name, cause, wait)
        elif finding and (name, finding) not in self._findings:
            self._write_down(cause, 0.0, False, [name], finding=finding)
        self._findings.add((name, finding))

    def _follow_wait(self, name: str, cause: Cause, earlier: PlannedWait) -> None:
        """Make the outage unplanned if a check still fails when it has had time to notice the end of the work."""
        wait = find_planned_wait(self._daemon, self._history.outages, self._group, cause, earlier)
        group = self._execution.snapshots.latest[self._group].group
        periods = (recheck_period_s(group, one) for one in group.resources if one.name == cause.resource)
        if wait is not None or self._daemon.loop.time() > earlier.seen_at + max(periods, default=0.0):
            self._recorded[name] = wait
            if wait is None and not self._is_unplanned:
                self._write_down(cause, 0.0, False)

    def _write_down(
        self,
        cause: Cause,
        ago_s: float,
        is_unseen: bool,
        checks: Collection[str] = (),
        wait: Optional[PlannedWait] = None,
        finding: str = "",
    ) -> None:
        self._is_unplanned = self._is_unplanned or wait is None
        text = msg(
            "group {group} does not serve on {node}: {check_result}",
            group=self._group,
            node=self._daemon.name,
            check_result=sentences.render_check_result(cause),
        )
        fields = {"checks": list(checks), **({"waits_for": wait.group} if wait else {})}
        if finding:
            fields["unavailable"] = finding
        self._open_outage("SERVICE-DOWN", text, cause, fields, ago_s, is_unseen)

    def _open_outage(
        self, code: str, text: str, cause: Cause, fields: dict[str, Any], ago_s: float, is_unseen: bool
    ) -> None:
        self.is_open = True
        self._answered = None  # the history leaves out the end of an outage that resumes at once
        self._runs_since = None
        if not is_unseen:
            ago_s = max(ago_s, self.unconfirmed_failure_s())
        ledger = self._daemon.node.ledger
        base_version = ledger.config_version - 1
        if ledger.groups[self._group].probation.endswith(f"/{base_version}"):
            fields["config_version"] = ledger.config_version
        self._write(code, text, cause, fields, silent_s=round(ago_s, 3), unseen=int(is_unseen))

    def record_stop_begun(self) -> None:
        """Record that the service manager has begun to stop resources, on an order or after a crash."""
        self._stop_began_at = self._daemon.loop.time()

    def unconfirmed_failure_s(self) -> float:
        """Return the seconds since a check that has just failed was last good. A stop prevents its confirmation.

        A stop that began before the first bad result explains that result, and dates the failure more exactly.
        """
        names = (one.name for one in self._checks.list_evidence(self._group) if not one.is_ignored)
        runs = filter(None, (self._checks.bad_results.find(self._group, name) for name in names))
        onsets = [one.onset for one in runs if one.onset and not one.is_over]
        times = [
            self._stop_began_at if good_at < self._stop_began_at < bad_at else good_at
            for good_at, bad_at in onsets
            if bad_at > self._up_at
        ]
        now = self._daemon.loop.time()
        return self._history.exclude_suspension(self._group, now - min(times, default=now))

    def _record_warm_up(self, check: str) -> None:
        """Record that a check fails after a start. The outage before that start then lasts until the check passes."""
        run = self._checks.bad_results.find(self._group, check)
        assert run is not None
        self._answered = None  # this may reopen the outage whose end was recorded
        self.first_results[check] = run.message
        reason = msg("health check {check} has not passed since it failed", check=check)
        reason = join(": ", filter(None, (reason, run.message)))
        node = self._daemon.name
        text = msg("group {group} does not serve on {node}: {reason}", group=self._group, node=node, reason=reason)
        cause = Cause(codes.OTHER, detail=reason)
        self._write("SERVICE-WAITS", text, cause, {"checks": [check]}, silent_s=round(run.first_at - run.since, 3))

    # ---- the end of an outage

    def _record_return(self) -> None:
        assert self._runs_since is not None
        now = self._daemon.loop.time()
        outage = self.find_unanswered_outage()
        if not (self.is_open or self._awaited or outage or self._is_start_unregistered(now - self._runs_since)):
            return
        awaited = self._awaited.union(outage.failed_checks if outage else ())
        since = max([self._runs_since, *(self._checks.passed_at(self._group, name) or now for name in awaited)])
        runs = filter(None, (self._checks.bad_results.find(self._group, name) for name in awaited))
        down_at = max([self._runs_since, *(one.last_at for one in runs)])
        if outage is not None:
            self._answered = _identify(outage)
        self._up_at = now
        self._unverified_since = None if awaited else self._unverified_since
        self._reset_outage()
        text = msg("group {group} serves again on {node}", group=self._group, node=self._daemon.name)
        ages = {"silent_s": round(now - since, 3), "down_s": round(now - down_at, 3)}
        self._write("SERVICE-UP", text, Cause(codes.RECOVERED), {"checks": sorted(awaited)}, **ages)

    def _is_start_unregistered(self, running_s: float) -> bool:
        """Return whether the ledger is slow to register that the group runs, as during an election."""
        if self._daemon.node.ledger.groups[self._group].state != STARTING or round(running_s, 3) < _LEDGER_DELAY_S:
            return False
        is_recorded = self._up_at > self._daemon.loop.time() - running_s
        return not is_recorded

    def _record_verification(self, assessment: ServiceAssessment, checks: Sequence[CheckEvidence]) -> None:
        """Make the downtime a lower bound if it has ended with a start that no prompt check has confirmed."""
        code = assessment.cause.code
        if code == codes.PART_SUSPENDED and self._was_excused:
            self._unverified_since = None
        if self._unverified_since is None or code == codes.CHECK_PENDING:
            return
        # A failure that follows will date from the end of the suspension, so a doubt must be recorded before that.
        if code == codes.PART_SUSPENDED and all(one.result is None or one.passes for one in checks):
            return
        waited_s = self._daemon.loop.time() - self._unverified_since
        is_late = code == codes.CHECKS_NOT_RUNNING or waited_s > host_speed.scale(_FIRST_RESULT_S)
        if is_late and assessment.state == SERVING:
            is_late = self._has_passed_late(self._unverified_since)
        if is_late and round(waited_s, 3) < _LEDGER_DELAY_S:
            return  # the ledger has yet to end the outage
        if is_late or assessment.state == SERVING:
            self._unverified_since = None
        if is_late and self._history.outages.find_latest(self._group) is not None:
            node = self._daemon.name
            text = msg(
                "no health check shows when group {group} began to serve on {node}", group=self._group, node=node
            )
            self._write("SERVICE-UP", text, assessment.cause, {"checks": []}, silent_s=round(waited_s, 3), unseen=1)

    def _has_passed_late(self, started_at: float) -> bool:
        """Return whether a check needed more than its interval to pass. No downtime is more precise than that."""
        settings = check_settings(self._execution.snapshots.latest[self._group].checked_group)
        return any(
            (self._checks.passed_at(self._group, one.name) or started_at) - started_at
            > host_speed.scale(max(_FIRST_RESULT_S, settings[one.name][0].every_s))
            for one in self._checks.list_evidence(self._group)
            if one.name in settings
        )

    def _write(self, code: str, text: str, cause: Cause, fields: dict[str, Any], **ages: float) -> None:
        entry = make_entry(code, "notice", text, self._group, self._daemon.name, {"cause": cause.as_json(), **fields})
        self._history.record_evidence({**entry, **ages})


def _identify(outage: Outage) -> object:
    return outage.began, outage.failed_checks

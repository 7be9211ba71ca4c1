"""Evaluates core/group/service_verdict.py for the groups of this node, whenever their evidence may have changed.

The core and the history (daemon/_downtime/service_meter.py) are told of each change, and the health report asks for the
verdict. Times are on the loop's clock.
"""

import math
from collections.abc import Callable
from dataclasses import replace

from sundog.core.cause import codes, sentences
from sundog.core.cause.codes import Cause
from sundog.core.group.service_verdict import FAILED, SERVING, CheckEvidence, Stoppage, Verdict, assess_service
from sundog.core.ledger import maintenance
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STARTING, GroupEntry
from sundog.core.messages.events import ServiceAssessed
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.daemon._downtime.application_verdicts import ApplicationVerdicts
from sundog.daemon._downtime.outage_findings import OwnerContext
from sundog.daemon._downtime.service_meter import ServiceMeter
from sundog.daemon._history.cluster_history import HistoryRecorder
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups import stoppages
from sundog.daemon.groups._phases import ACTIVATING, ACTIVE, DEACTIVATING
from sundog.daemon.groups._snapshots import GroupSnapshot, Step
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.state_machine_types import with_dependents
from sundog.daemon.health_reports.exception_guard import HEALTH, HISTORY, InternalErrors
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.health.evidence import StartError
from sundog.incident._service_records import SERVES
from sundog.messages import msg

#: An assessment costs time for each resource, and a switchover brings several events for each. Those that only show
#: progress therefore share an assessment, which they await for at most this long for each resource of the group.
_PACE_S = 0.001
_MIN_PACED_RESOURCES = 10


class _Assignment:
    """One epoch of a group on this node."""

    def __init__(self, owner: OwnerContext, group: str, entry: GroupEntry, assessment: ServiceAssessment) -> None:
        self.epoch = entry.epoch
        self.units = stoppages.StoppageFinder(has_run=entry.state == ONLINE)
        self.meter = ServiceMeter(owner, group, "", owner.history_recorder.record_evidence)
        self.applications = ApplicationVerdicts(owner, group, assessment)
        self.assessment = assessment
        self.verdict: Verdict | None = None
        self.start_errors: dict[str, StartError] = {}  # by resource, until it has started
        self.examined_at = -math.inf
        self.examined_phase = ""
        self.is_examination_due = False
        self.quiet_inputs: object = None  # the inputs of the assessment, if time alone cannot change it

    def add_start_error(self, check: CheckEvidence) -> CheckEvidence:
        error = self.start_errors.get(check.name)
        return check._replace(start_error=error.text) if error else check


class ServiceVerdicts:
    def __init__(
        self,
        daemon: Coordinator,
        execution: GroupRunner,
        checks: HealthTracker,
        recorder: HistoryRecorder,
        defects: InternalErrors,
        reset_at: Callable[[], float | None],
    ) -> None:
        self._daemon = daemon
        self._group_runner = execution
        self._health_tracker = checks
        self._owner = OwnerContext(daemon, execution, checks, recorder, reset_at, reset_at())
        self._internal_errors = defects
        self._assignments: dict[str, _Assignment] = {}
        self._groups = execution.snapshots.latest
        # A step may end health checks, whose last results date the outage.
        execution.snapshots.listeners.insert(0, self._follow_step)
        checks.on_result.append(self.examine)
        checks.on_good_result.append(self._follow_progress)
        checks.on_restart.append(self.record_restart)

    def find_verdict(self, group: str) -> Verdict | None:
        """Return the present verdict, or None if the group is not assigned to this boot."""
        self.examine(group)
        assignment = self._assignments.get(group)
        if assignment is None or assignment.verdict is None:
            return None
        return assignment.applications.add_to(assignment.verdict._replace(proof=assignment.meter.proof))

    def describe_failure(self, group: str) -> str:
        """Return the cause of the verdict FAILED as a sentence, or "" for any other verdict."""
        verdict = self.find_verdict(group)
        return sentences.render_cause(verdict.cause) if verdict is not None and verdict.state == FAILED else ""

    def list_start_errors(self, group: str) -> dict[str, StartError]:
        """Return the error of each failed resource whose last start here has failed."""
        assignment = self._assignments.get(group)
        if assignment is None:
            return {}
        states = assignment.assessment.resource_states
        return {name: error for name, error in assignment.start_errors.items() if states.get(name) == FAILED}

    # ---- new evidence

    def record_start_error(self, group: str, resource: str, error: StartError) -> None:
        """Record why a start has failed. Its outcome follows, in which the error and the remedy are one text."""
        assignment = self._find_assignment(group)
        if assignment is not None and resource:
            assignment.start_errors[resource] = error

    def _follow_step(self, step: Step) -> None:
        group = step.snapshot.group.name
        report = step.report
        if report is None and not step.stopping_s and step.snapshot.phase in (ACTIVATING, DEACTIVATING):
            self._follow_progress(group)
        elif report is None:
            self.examine(group, step.stopping_s)
        elif report.ok is None:
            self.record_permit(group, report.resource)
        else:
            self.record_outcome(group, report.resource, report.method, report.ok, report.error, report.refused)

    def record_permit(self, group: str, resource: str) -> None:
        """Record that a start method begins. In an active group, its resource is down until that has succeeded."""
        assignment = self._find_assignment(group)
        if assignment is not None:
            assignment.meter.note_method(resource, has_started=False)
            assignment.applications.note_method(resource, has_started=False)
        if assignment is not None and self._is_expected_to_run(group, resource):
            self.record_restart(group, resource)
            assignment.units.stopped_at.setdefault(resource, self._daemon.loop.time())

    def record_restart(self, group: str, resource: str) -> None:
        """Record that the service manager restarts a resource."""
        if self._is_expected_to_run(group, resource):
            self.examine(group, failure=stoppages.describe_crash(resource))
            self._daemon.loop.call_soon(self.examine, group)

    def record_outcome(
        self, group: str, resource: str, method: str, ok: bool, error: str, refused: bool = False
    ) -> None:
        """Record the end of a method. Only what follows a stop without an order shows whether it was planned."""
        assignment = self._find_assignment(group)
        if assignment is not None and (resource, method) == ("", "stop"):
            assignment.meter.stop_began_at = self._daemon.loop.time()
        if assignment is None or not resource:
            return
        is_down = assignment.meter.has_findings
        has_started = method == "start" and ok
        assignment.meter.note_method(resource, has_started)
        assignment.applications.note_method(resource, has_started)
        if has_started:
            assignment.start_errors.pop(resource, None)
            assignment.units.record_start(self._daemon.loop.time(), resource)
            self._follow_progress(group)
        elif method == "start" and is_down and not (refused and self._groups[group].phase == DEACTIVATING):
            known = assignment.assessment.stoppage
            if known is not None and known.resource == resource and not refused:
                assignment.assessment = assignment.assessment._replace(stoppage=None)  # the newer error replaces it
            if not refused:
                assignment.applications.note_failed_start(resource)
            self.examine(group, failure=stoppages.describe_failure(resource, error))
        elif method == "stop" and self._is_expected_to_run(group, resource):
            assignment.units.stopped_at.setdefault(resource, self._daemon.loop.time())

    def _is_expected_to_run(self, group: str, resource: str) -> bool:
        snapshot = self._groups.get(group)
        if snapshot is None or snapshot.find_phase(resource) != ACTIVE or resource in self._list_suspended(snapshot):
            return False
        return resource in snapshot.names.values() and resource not in snapshot.absent

    def _list_suspended(self, snapshot: GroupSnapshot) -> set[str]:
        """Return the resources that are suspended, and those that stop with them."""
        records = self._daemon.node.ledger.maintenance
        if not records:
            return set()
        if maintenance.find_suspension(records, snapshot.group.name) is not None:
            return set(snapshot.names.values())
        parts = maintenance.suspended_parts(records, snapshot.group.name)
        return parts.union(*(with_dependents(snapshot.group, name) for name in parts))

    # ---- the evaluation

    def _follow_progress(self, group: str) -> None:
        """Assess the group after news that is no failure: at once, unless it is large and has just been assessed."""
        assignment = self._find_assignment(group)
        if assignment is None:
            return
        snapshot = self._groups[group]
        size = len(snapshot.names)
        wait_s = assignment.examined_at + size * _PACE_S - self._daemon.loop.time()
        if size < _MIN_PACED_RESOURCES or wait_s <= 0 or snapshot.phase != assignment.examined_phase:
            self.examine(group)
        elif not assignment.is_examination_due:
            assignment.is_examination_due = True
            self._daemon.loop.call_later(wait_s, self.examine, group)

    def examine(self, group: str, stopping_s: float = 0.0, failure: Cause | None = None) -> None:
        """Assess the group again. Called after each order, poll, method and check result.

        `stopping_s` is the age of a request to stop that has just proved to be accepted. `failure` is one that a method
        has just revealed, and that no polled state need show.
        """
        with self._internal_errors.suppress(HEALTH):
            assignment = self._find_assignment(group)
            if assignment is None:
                return
            snapshot = self._groups[group]
            units = assignment.units
            now = self._daemon.loop.time()
            assignment.examined_at = now
            assignment.examined_phase = snapshot.phase
            assignment.is_examination_due = False
            stopped = self._list_stoppages(snapshot, assignment, failure)
            inputs = self._health_tracker.identify_evidence(group), self._daemon.node.ledger.version
            is_quiet = inputs == assignment.quiet_inputs and not stopped
            if is_quiet and assignment.meter.extend_proof(now) and assignment.applications.extend_proofs(now):
                return  # an idle node comes here twice a second for each group
            checks = [assignment.add_start_error(check) for check in self._health_tracker.list_evidence(group)]
            assessment = assess_service(assignment.assessment, stopped, checks, units.has_just_started(now))
            for name in assignment.start_errors.keys() - assessment.resource_states.keys():
                del assignment.start_errors[name]  # it serves, so its start has ended after the method
            assignment.quiet_inputs = inputs if assessment.state == SERVING and not assessment.unsettled else None
            self._publish(group, assignment, assessment)
            stopped_at = min([now - stopping_s, *units.stopped_at.values()]) if units.has_run else None
            assignment.applications.assess(stopped, checks)
            with self._internal_errors.suppress(HISTORY):
                dates = units.stopped_at if units.has_run else None
                assignment.applications.sample(now, assignment.meter.stop_began_at, dates, now - stopping_s)
                assignment.meter.sample(now, assessment, checks, stopped_at)
            # Every check runs at once after a start, because its first pass proves the end of the outage.
            is_unproven = assignment.meter.state != SERVES and assessment.stoppage is None
            unproven = [check.name for check in checks if is_unproven and not check.passes]
            self._health_tracker.await_checks(
                group, assessment.awaited_checks.union(unproven, assignment.applications.list_unproven())
            )

    def _find_assignment(self, group: str) -> _Assignment | None:
        daemon = self._daemon
        entry = daemon.node.ledger.groups.get(group, NEW_ENTRY)
        is_here = entry.state != OFFLINE and entry.owner == daemon.name and entry.boot_id == daemon.boot.boot_id
        if not is_here or group not in self._groups:
            self._assignments.pop(group, None)
            return None
        if group not in self._assignments or self._assignments[group].epoch != entry.epoch:
            self._assignments[group] = _Assignment(self._owner, group, entry, self._begin_assessment(group, entry))
        return self._assignments[group]

    def _begin_assessment(self, group: str, entry: GroupEntry) -> ServiceAssessment:
        """Take over the failures that the ledger has from a former owner or coordinator."""
        cause = entry.cause
        is_failover = (
            entry.state == STARTING and cause.code == codes.FAILOVER and self._health_tracker.liveness.is_connected
        )
        unproven = msg("it has not passed its health check since the outage began")
        causes = [replace(failure, detail=unproven) for failure in entry.open_failures]
        causes += [cause] if is_failover or entry.awaits_recovery else []
        return ServiceAssessment(
            failures={
                failure.monitor or failure.resource: failure.with_code(codes.RESOURCE_FAILED) for failure in causes
            },
            excused=frozenset(check.name for check in self._health_tracker.list_evidence(group) if check.is_ignored),
        )

    def _list_stoppages(
        self, snapshot: GroupSnapshot, assignment: _Assignment, failure: Cause | None
    ) -> list[Stoppage]:
        group = snapshot.group.name
        suspended = self._list_suspended(snapshot)
        has_begun = snapshot.is_stopping and (
            self._group_runner.requests.is_stop_accepted(group) or bool(assignment.assessment.awaited_checks)
        )
        reason = self._group_runner.variables.return_cause(group) if snapshot.is_stopping else ""
        found = assignment.units.list_stoppages(self._daemon.loop.time(), snapshot, suspended, reason, has_begun)
        start = snapshot.activation
        if start is not None and not start.ok and start.epoch == assignment.epoch and not assignment.units.has_run:
            failure = stoppages.describe_failure(start.resource, start.detail or start.reason)
        return found if failure is None else [Stoppage(failure, failure.resource in suspended), *found]

    def _publish(self, group: str, assignment: _Assignment, assessment: ServiceAssessment) -> None:
        if assignment.verdict is not None and assessment == assignment.assessment:
            return
        assignment.assessment = assessment
        assignment.verdict = Verdict(assessment.state, assessment.cause, assignment.epoch, assessment.resource_states)
        if assignment.units.has_run:
            self._daemon.loop.call_soon(self._daemon.submit, ServiceAssessed(group, assignment.epoch, assessment))

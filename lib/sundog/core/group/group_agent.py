"""Starts and stops this node's groups as the ledger prescribes, and reports their state to the leader.

The agent keeps a local record for every group that is, or may be, active on this node. It keeps the record of a stopped
group until the ledger has registered the stop. `reconcile` compares these records with the ledger and returns the
effects that close the gap. The records also go to the leader in every heartbeat, and the leader advances the ledger on
their evidence (core/placement/state_transitions.py).

A coordinator that restarts adopts the groups that are already running (rule 8). If a resource of an online group
becomes unhealthy, the agent restarts it locally, and reports the failure to the leader when restarts do not help
(core/recovery/local.py).
"""

from collections.abc import Mapping
from dataclasses import field, replace
from typing import Final, Literal

from sundog.config.diff import resources_to_stop
from sundog.config.model import Cluster
from sundog.core.cause import codes, sentences
from sundog.core.cause.codes import NO_CAUSE, Cause
from sundog.core.cause.truncation import truncate_details
from sundog.core.group import _agent_journal, dependencies, permits, pool_device_records
from sundog.core.group.readiness import limit_hints
from sundog.core.group.service_verdict import FAILED, SERVING
from sundog.core.ledger import failure_causes, formats, lease
from sundog.core.ledger._features import is_newest
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE, STARTING, STOP_FAILED, STOPPING, GroupEntry, Ledger
from sundog.core.ledger.maintenance import find_suspension, suspended_parts
from sundog.core.messages.effects import (
    COPY_ELSEWHERE,
    RESTART_LIMIT_REACHED,
    SUSPENDED,
    Activate,
    AnswerRestart,
    Deactivate,
    Effect,
    Restart,
)
from sundog.core.messages.events import (
    Activated,
    Deactivated,
    DevicesChecked,
    GroupFailed,
    HostFaultChecked,
    IdentitiesFound,
    ProofsMissing,
    ResourceHealthy,
    ResourceUnhealthy,
    Restarted,
    RestartRequested,
    ServiceAssessed,
)
from sundog.core.messages.frames import GroupReport, ReportedState
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.core.placement import state_transitions
from sundog.core.recovery import _applications, _host_losses
from sundog.core.recovery.local import WAIT, LocalRecovery
from sundog.kinds import BOOT_PREFIX
from sundog.messages import msg
from sundog.records import dataclass

#: The group was adopted, not started by this coordinator, and only part of it is running.
PARTIAL: Final = "partial"
#: A graceful stop was aborted, as in GroupReport. The state lasts until the ledger shows the group online again.
STOP_ABORTED: Final = "kept"
LocalState = ReportedState | Literal["partial"]
#: The next owner waits for the others only as for any check that has yet to pass.
_MAX_FAILED_CHECKS = 2
_RUNNING_STATES = ("starting", "online", PARTIAL, STOP_ABORTED)
_ADOPTED_STATES = ("online", PARTIAL, "stop-failed")
#: A group with an unproven stop is blocked, or starts again in place.
_WAITING_STATES = ("stop-failed", "starting")
_FOUND_AT_STARTUP = Cause(codes.ADOPTED, detail=msg("found in this state when the coordinator started"))
_CONFIGURATION_DIFFERS = Cause(
    codes.RESOURCE_FAILED,
    detail=msg("this node's configuration lists different pools, zones, addresses or services for it"),
)


@dataclass(frozen=True)
class LocalGroup:
    """The state of one group on this node."""

    epoch: int
    state: LocalState
    finding: Cause = NO_CAUSE  # as in GroupReport
    blocked: bool = False  # the stop has failed, and the ledger has recorded that
    action: str = ""  # as in GroupReport
    graceful: bool = False  # while stopping: the stop may be aborted, so stopped resources may start again
    identities: Mapping[str, str] = field(default_factory=dict)  # the identities of the group's resources on this node
    cause: str = ""  # as in GroupReport
    outage: str = ""  # as in GroupReport
    has_served: bool = False  # as in GroupReport
    # Online here, so that its applications are checked, but reported as starting (`Activated.is_partial`).
    is_partly_started: bool = False

    def to_report(self, group: str) -> GroupReport:
        state: ReportedState = "starting" if self.state == "partial" else self.state
        finding = None if self.finding == NO_CAUSE else truncate_details((self.finding,))[0]
        return GroupReport(
            group,
            self.epoch,
            state,
            "",
            self.action,
            self.identities,
            finding,
            self.cause,
            outage=self.outage,
            has_served=self.has_served,
        ).with_sentence()


def adopted_state(found_state: str) -> LocalState:
    """Return the local state of a group found at startup (rule 8).

    A running group is kept, and a failed stop is retried.
    """
    states: dict[str, LocalState] = {"online": "online", "partial": PARTIAL}
    return states.get(found_state, "stop-failed")


def _has_new_identities(entry: GroupEntry | None, known: Mapping[str, str]) -> bool:
    """Return whether any of these identities is missing from the ledger's entry, or has changed."""
    return entry is not None and bool(state_transitions.new_identities(entry, known))


class GroupAgent:
    """Manages the groups of one node during one run of its coordinator."""

    def __init__(self, name: str, boot_id: str, cluster: Cluster, sure: bool) -> None:
        """`sure` says whether all groups that earlier runs of the coordinator may have left active are known."""
        self.name = name
        self.boot_id = boot_id
        self._cluster = cluster
        self.local: dict[str, LocalGroup] = {}
        self.active = False  # some group is, or may be, active on this node
        self.reports: tuple[GroupReport, ...] = ()  # the group reports for the next heartbeat
        self.has_adopted = False  # the coordinator has reported which groups were running at startup
        self.unsure = not sure  # a newer ledger may assign more groups to this boot than the local one
        self._reconciled: tuple[Ledger, tuple[GroupReport, ...], bool, bool] | None = None
        # the last inputs and result of `reports_to_send`
        self._sent: tuple[Ledger, tuple[GroupReport, ...], tuple[GroupReport, ...]] | None = None
        self.fenced = False  # rule 10: this host must reset itself
        self._recovery = LocalRecovery(cluster.timing.timeout_s)
        # These five are no fields of `LocalGroup`: they may precede a group's record, or outlast a change of state.
        # The groups whose failures are explained by a host fault or by a failing dependency.
        self._explained: dict[str, bool] = {}  # False if the only sign is that a dependency is in maintenance
        self._assessed: dict[str, ServiceAssessed] = {}
        self._interrupted: set[str] = set()  # their dependents wait
        self._unproven: dict[str, tuple[str, ...]] = {}  # as in GroupEntry
        self._on_faulty_host: set[str] = set()  # as in HostFaultChecked
        self._devices = pool_device_records.DeviceObservations()
        self.cut_off_groups: set[str] = set()  # this node misses their networks, if only at times
        self._held_stops: set[str] = set()  # groups whose graceful stop waits for a replica to catch up

    def _set_record(self, group: str, record: LocalGroup | None) -> None:
        """Replace or delete the record of a group, and update `active` and `reports`."""
        if record is None:
            del self.local[group]
            self._devices.forget(group)
            self._assessed.pop(group, None)
        else:
            self.local[group] = record
        self.active = any(other.state != "stopped" for other in self.local.values())
        unchanged = {report.group: report for report in self.reports if report.group != group}
        self.reports = tuple(
            unchanged.get(name) or self._build_report(name, other) for name, other in sorted(self.local.items())
        )

    def is_partly_started(self, group: str) -> bool:
        return group in self.local and self.local[group].is_partly_started

    def _build_report(self, group: str, record: LocalGroup) -> GroupReport:
        report = self._devices.attach(record.to_report(group))
        if self._unproven.get(group):
            report = replace(report, unproven=self._unproven[group])
            if group in self._on_faulty_host and (record.is_partly_started or record.state in _WAITING_STATES):
                report = replace(report, cause=failure_causes.HOST_FAULT)
        if record.is_partly_started:
            return replace(report, state="starting")
        return replace(report, is_interrupted=True) if group in self._interrupted else report

    def handle_assessed(self, event: ServiceAssessed) -> None:
        """Record the verdict on a group, and have its dependents wait while a critical resource is unsettled."""
        self._assessed[event.group] = event
        self._sent = None
        group = self._cluster.groups.get(event.group)
        is_interrupted = (
            group is not None
            and bool(group.rules.before)
            and any(_applications.is_critical(group, name) for name in event.assessment.unsettled)
        )
        if is_interrupted != (event.group in self._interrupted):
            self.set_interrupted(event.group, is_interrupted)

    def _find_assessment(self, group: str) -> ServiceAssessment | None:
        event = self._assessed.get(group)
        return event.assessment if event is not None and event.epoch == self.local[group].epoch else None

    def _add_verdict(self, report: GroupReport, entry: GroupEntry) -> GroupReport:
        """Add a verdict that is FAILED or awaited. While the group is unsettled, repeat the ledger's failure."""
        if report.state != "online" or report.finding != NO_CAUSE:
            return report
        found = self._find_assessment(report.group)
        if not entry.awaits_recovery:
            return replace(report, verdict=FAILED) if found is not None and found.state == FAILED else report
        if found is not None and (
            found.state == SERVING or found.cause.code == codes.PART_SUSPENDED or not found.unsettled
        ):
            return replace(report, verdict=found.state)
        finding = entry.cause.with_code(codes.RESOURCE_FAILED)
        return replace(report, stored_finding=finding, action=WAIT).with_sentence()

    def _add_failed_checks(self, report: GroupReport, entry: GroupEntry) -> GroupReport:
        """Add the checks that must pass again, so that the next owner or coordinator waits for them too."""
        found = self._find_assessment(report.group)
        failures = [] if found is None else [failure for _, failure in sorted(found.failures.items())]
        if found and found.stoppage and found.stoppage.code == codes.RESOURCE_FAILED and report.state != "online":
            failures = failures or [found.stoppage]
        if found is None or (report.state != "online" and not failures):
            return report
        causes = tuple(
            Cause(codes.RESOURCE_FAILED, resource=failure.resource, monitor=failure.monitor)
            for failure in failures[:_MAX_FAILED_CHECKS]
        )
        return report if causes == entry.open_failures else replace(report, open_failures=causes)

    def set_interrupted(self, group: str, is_interrupted: bool) -> None:
        (self._interrupted.add if is_interrupted else self._interrupted.discard)(group)
        if group in self.local:
            self._set_record(group, self.local[group])

    def handle_proofs_missing(self, event: ProofsMissing) -> None:
        self._unproven[event.group] = event.resources
        if event.group in self.local:
            self._set_record(event.group, self.local[event.group])

    def handle_host_fault_checked(self, event: HostFaultChecked) -> None:
        (self._on_faulty_host.add if event.has_fault else self._on_faulty_host.discard)(event.group)
        if event.group in self.local:
            self._set_record(event.group, self.local[event.group])

    def count_restarts(self, now: float) -> dict[str, dict[str, int]]:
        return self._recovery.count_restarts(now, self._cluster.groups)

    def reports_to_send(self, ledger: Ledger) -> tuple[GroupReport, ...]:
        """Return the reports as they are sent: in the ledger's format, and without data that the ledger already has."""
        sent = self._sent
        if sent is None or sent[0] is not ledger or sent[1] is not self.reports:
            sent = self._sent = (ledger, self.reports, self._shorten_reports(ledger))
        return sent[2]

    def _shorten_reports(self, ledger: Ledger) -> tuple[GroupReport, ...]:
        reports = tuple(pool_device_records.without_recorded(report, ledger) for report in self.reports)
        reports = tuple(self._add_verdict(report, ledger.groups.get(report.group, NEW_ENTRY)) for report in reports)
        reports = tuple(
            self._add_failed_checks(report, ledger.groups.get(report.group, NEW_ENTRY)) for report in reports
        )
        if not is_newest(ledger.format):
            reports = tuple(formats.reduce_to_format(report, ledger.format) for report in reports)
        return tuple(
            report
            if not report.identities or _has_new_identities(ledger.groups.get(report.group), report.identities)
            else replace(report, identities={})
            for report in reports
        )

    def set_configuration(self, cluster: Cluster) -> None:
        """Switch to a new configuration. A group that the change partly restarts begins its recovery afresh."""
        old = self._cluster
        self._cluster = cluster
        self._reconciled = None

        def replaced(name: str) -> list[str]:
            is_kept = name in old.groups and name in cluster.groups
            return resources_to_stop(old, cluster, name, self.name) if is_kept else []

        for event in list(self._assessed.values()):
            self.handle_assessed(event)  # its dependents may have changed
        self._recovery.forget_restarts(lambda name, resource: resource in replaced(name))
        for name, record in list(self.local.items()):
            if record.state == "online" and replaced(name):
                removed = set(old.groups[name].holds) - set(cluster.groups[name].holds)
                identities = {key: identity for key, identity in record.identities.items() if key not in removed}
                self._recovery.forget(name)
                self._set_record(
                    name, replace(record, finding=NO_CAUSE, action="", identities=identities, cause="", outage="")
                )

    @property
    def has_online_group(self) -> bool:
        return any(record.state == "online" for record in self.local.values())

    def is_stopping(self, group: str) -> bool:
        """Return whether the group is stopped or stopping for good, so that none of its resources may start."""
        record = self.local.get(group)
        return record is None or record.state not in _RUNNING_STATES and not record.graceful

    def deadline(self, now: float, lease_until: float | None, current_deadline: float | None) -> float | None:
        """Return the deadline for failfast: the expiry of the lease, or the current time if the host must
        reset itself.
        """
        if self.fenced:
            return now if current_deadline is None else min(now, current_deadline)
        if self._cluster.single and self.active:
            return float("inf")  # in a single-node cluster, no other host waits for the lease to expire
        return lease.failfast_deadline(self.active, lease_until, current_deadline)

    # ---- local events

    def assumed_states(self, ledger: Ledger) -> dict[str, str]:
        """Return the states to assume for the groups that the ledger assigns to this boot, in the form that `adopt`
        takes.

        These groups count as active whatever their units show. No stop method follows a failed start, so a
        resource can be disabled and still active, and the coordinator that knew of it has exited.
        """
        return {
            group: "stop-failed" if entry.state == STOP_FAILED else PARTIAL
            for group, entry in ledger.groups_assigned_to(self.name, self.boot_id).items()
        }

    def adopt(self, groups: Mapping[str, str], ledger: Ledger) -> None:
        """Record the groups that are running at startup, and those that the ledger assigns to this boot (rule 8)."""
        self.has_adopted = True
        for group, found_state in {**self.assumed_states(ledger), **groups}.items():
            self._adopt_group(group, found_state, ledger)

    def adopt_from_ledger(self, ledger: Ledger) -> None:
        """Adopt further groups that a newer ledger assigns to this boot.

        The local vote file may be lost or out of date.
        """
        if self.unsure and self.has_adopted:
            for group, found_state in self.assumed_states(ledger).items():
                if group not in self.local:
                    self._adopt_group(group, found_state, ledger)

    def _adopt_group(self, group: str, found_state: str, ledger: Ledger) -> None:
        entry = ledger.groups.get(group, NEW_ENTRY)
        state = adopted_state(found_state)
        self._set_record(
            group,
            LocalGroup(
                entry.epoch, state, NO_CAUSE if state == "online" else _FOUND_AT_STARTUP, identities=entry.identities
            ),
        )

    def handle_activated(self, event: Activated, now: float = float("-inf")) -> list[Effect]:
        """Record the result of a group's start."""
        record = self.local.get(event.group)
        if record is None or record.epoch != event.epoch or record.state != "starting":
            return self._finish_start(event.group) if record is not None and record.epoch == event.epoch else []
        if event.ok:
            self._set_record(event.group, replace(record, state="online", is_partly_started=True))
            self._recovery.record_online(now, event.group)
            return [] if event.is_partial else self._finish_start(event.group)
        finding = Cause(codes.RESOURCE_FAILED, resource=event.resource, detail=event.detail or event.reason)
        return self._fail_group(event.group, record, finding)

    def _finish_start(self, group: str) -> list[Effect]:
        """Report the group as online. The failure of an application that has run does so too, to allow its recovery."""
        if not self.is_partly_started(group):
            return []
        self._set_record(group, replace(self.local[group], is_partly_started=False))
        return [_agent_journal.group_online(group, self.name)]

    def handle_group_failed(self, now: float, event: GroupFailed) -> list[Effect]:
        """Record that the service manager has given up on a resource.

        An online group stays up until a better node is found. Any other group is stopped at once.
        """
        record = self.local.get(event.group)
        if record is None or record.state not in _RUNNING_STATES:
            return []
        finding = Cause(codes.RESOURCE_FAILED, resource=event.resource, detail=event.reason)
        if record.state in ("online", STOP_ABORTED) and self._has_resource(event.group, event.resource):
            self._recovery.record_unit_failure(now, event)
            online = [] if event.at_start else self._finish_start(event.group)
            return [*online, _agent_journal.resource_unhealthy(event.group, self.name, finding)]
        return self._fail_group(event.group, record, finding)

    def handle_identities(self, event: IdentitiesFound) -> list[Effect]:
        """Record the identities of a group's resources, and log each pool whose GUID has changed."""
        event = IdentitiesFound(event.group, limit_hints(event.identities, len(self._cluster.groups)))
        record = self.local.get(event.group)
        if (
            record is None
            or record.state not in _RUNNING_STATES
            or event.identities.items() <= record.identities.items()
        ):
            return []
        self._set_record(event.group, replace(record, identities={**record.identities, **event.identities}))
        for key, zone_id in event.identities.items() if event.group in self._cluster.groups else ():
            if key.startswith(BOOT_PREFIX) and record.identities.get(key, zone_id) != zone_id:
                self._recovery.record_zone_boot(self._cluster.groups[event.group], key.removeprefix(BOOT_PREFIX))
        return [
            _agent_journal.pool_guid_changed(event.group, self.name, key, guid, record.identities[key])
            for key, guid in event.identities.items()
            if key.startswith("pool ") and record.identities.get(key, guid) != guid
        ]

    def handle_devices_checked(self, event: DevicesChecked) -> None:
        """Record the current devices of a pool for the group's reports."""
        record = self.local.get(event.group)
        if record is not None and record.epoch == event.epoch and self._devices.add(event):
            self._set_record(event.group, record)

    # ---- unhealthy resources

    def _has_resource(self, group: str, resource: str) -> bool:
        return group in self._cluster.groups and any(
            configured.name == resource for configured in self._cluster.groups[group].resources
        )

    def handle_unhealthy(self, event: ResourceUnhealthy) -> list[Effect]:
        """Record a failed health check, and log it if the resource was healthy before."""
        is_local = event.group in self.local and self._has_resource(event.group, event.resource)
        finding = Cause(
            codes.RESOURCE_FAILED, resource=event.resource, monitor=event.monitor, detail=event.result.message
        )
        if not (is_local and self._recovery.record_failure(event)):
            return []
        return [*self._finish_start(event.group), _agent_journal.resource_unhealthy(event.group, self.name, finding)]

    def handle_healthy(self, event: ResourceHealthy) -> list[Effect]:
        """Record a good health check, and log it if the resource was unhealthy before."""
        if not self._recovery.record_healthy(event):
            return []
        return [_agent_journal.resource_healthy(event.group, self.name, event.resource)]

    def handle_restarted(self, now: float, event: Restarted) -> list[Effect]:
        """Record the result of a local restart, and log a failure."""
        if not self._recovery.record_restart_result(now, event, self._cluster.groups.get(event.group)) or event.ok:
            return []
        reasons = {event.neighbour: event.neighbour_reason, event.resource: event.reason}
        return [_agent_journal.restart_failed(event.group, self.name, name, reasons[name]) for name in reasons if name]

    def handle_restart_request(self, now: float, event: RestartRequested, ledger: Ledger) -> AnswerRestart:
        """Decide whether the service manager may restart a resource on its own, by the rules of Sundog's restarts.

        A restart in a stopping group is not counted, because its permit is refused anyway.
        """
        group = event.group
        resource = event.resource
        refusal = ""
        if find_suspension(ledger.maintenance, group) is not None or resource in suspended_parts(
            ledger.maintenance, group
        ):
            refusal = SUSPENDED
        elif ledger.groups.get(group, NEW_ENTRY).find_copy(resource):
            refusal = COPY_ELSEWHERE
        elif (
            self._has_resource(group, resource)
            and not self.is_stopping(group)
            and not self._recovery.take_restart(now, self._cluster.groups[group], resource)
        ):
            refusal = RESTART_LIMIT_REACHED
        return AnswerRestart(group, resource, refusal)

    @property
    def needs_recovery(self) -> bool:
        """Whether a resource is unhealthy, or was at the last call of `recover`."""
        return self._recovery.has_failures or bool(self._explained)

    def recover(self, now: float, ledger: Ledger, may_start: bool) -> list[Effect]:
        """Restart unhealthy resources if their start methods would get permits, and update the reports for
        the leader.
        """
        groups = dict.fromkeys([*self._recovery.groups, *sorted(self._explained)])
        return [effect for group in groups for effect in self._recover_group(now, group, ledger, may_start)]

    def _recover_group(self, now: float, group: str, ledger: Ledger, may_start: bool) -> list[Effect]:
        record = self.local.get(group)
        entry = ledger.groups.get(group, NEW_ENTRY)
        if record is not None and record.state == STOP_ABORTED:
            return []  # check results that arrive now count when the group is online again
        if record is None or record.state != "online" or group not in self._cluster.groups:
            self._track_external_fault(now, group, False)
            self._recovery.forget(group)
            return []
        configured = entry.without_stopped(self._cluster.groups[group])
        self._recovery.forget_resources(group, entry.find_stopped(self._cluster.groups[group]))
        assessment = self._find_assessment(group)
        if assessment is not None:
            self._recovery.end_waits(group, assessment.unsettled)
        host_faults = self._recovery.host_faults(group)
        suspect = dependencies.find_awaited(configured, ledger, self._cluster.groups, is_monitor_failure=True)
        certain = suspect and dependencies.find_awaited(configured, ledger, self._cluster.groups, False)
        failing_dependency = suspect if self._recovery.has_only_monitor_failures(group) else certain
        is_suspended = find_suspension(ledger.maintenance, group) is not None
        parts = suspended_parts(ledger.maintenance, group)
        copied = {resource.name for resource in configured.resources if entry.find_copy(resource.name)}
        moved = self._recovery.find_failure(configured, copied, parts)
        is_moved_critical = moved is not None and _applications.is_critical(configured, moved.resource)
        self._track_external_fault(now, group, bool(host_faults or certain or is_moved_critical), bool(suspect))
        self._recovery.record_suspension(now, group, is_suspended, parts)
        may_restart = (
            may_start
            and entry.state == ONLINE
            and entry.is_assigned_to(self.name, self.boot_id)
            and not is_suspended
            and not entry.probation
        )
        if may_restart and failing_dependency is not None and not failing_dependency.allows_restarts:
            may_restart = False
            # An earlier report has no cause, and would start a failover.
            self._recovery.report_failures(group)
        decision = self._recovery.decide(
            now,
            configured,
            may_restart,
            entry.is_unhealthy,
            parts | copied,
            keeps_pools=any(map(self._is_using_replica, configured.pool_users)),
            is_explained=failing_dependency is not None,
        )
        subject = decision.finding.resource
        cause = ""
        if subject in host_faults:
            cause = failure_causes.HOST_FAULT
        elif subject and failing_dependency:
            cause = failure_causes.DEPENDENCY
        outage, has_served = self._recovery.assess_outage(now, configured, decision)
        updated = replace(
            record,
            finding=decision.finding,
            action=decision.action,
            cause=cause,
            outage=outage,
            has_served=has_served,
        )
        if moved is not None and (is_moved_critical or not subject):
            updated = replace(updated, finding=moved, action=WAIT, cause=failure_causes.COPY_ELSEWHERE, outage="")
        if updated != record:
            self._set_record(group, updated)
        if not decision.restart:
            return []
        reason = sentences.render_check_result(decision.restart_cause)
        restarted = "" if decision.group_resources else decision.restart
        return [
            _agent_journal.restarting(group, self.name, restarted, reason, decision.restart_cause),
            Restart(
                group, record.epoch, decision.restart, reason, decision.restart_cause.monitor, decision.group_resources
            ),
        ]

    def _is_using_replica(self, group: str) -> bool:
        """Return whether an export of the shared pool would take a working dataset from this group."""
        replica = self._cluster.groups[group].replica
        is_active = group in self.local and self.local[group].state != "stopped"
        return is_active and replica is not None and not self._recovery.has_failed(group, replica.resource)

    def _track_external_fault(self, now: float, group: str, is_certain: bool, is_possible: bool = False) -> None:
        """Track whether a fault outside the group explains its failures.

        Reset the restart limit when the fault ends or the group leaves. A fault that is only possible lasts as long as
        the maintenance of the dependency, so that the group's own failures reach the limit in that time.
        """
        was_certain = self._explained.pop(group, None)
        if is_certain or is_possible:
            self._explained[group] = is_certain
        has_ended = was_certain is not None and not is_certain and (was_certain or not is_possible)
        if has_ended and group in self._cluster.groups:
            self._recovery.reset_after_external_fault(now, self._cluster.groups[group])

    def _fail_group(self, group: str, record: LocalGroup, finding: Cause) -> list[Effect]:
        """Mark a group as failed, and stop the rest of it at once.

        The leader learns of the failure first, then of the stop.
        """
        self._set_record(group, LocalGroup(record.epoch, "failed", finding))
        reason = sentences.render_cause(finding)
        return [
            _agent_journal.group_failed(group, self.name, reason, finding),
            Deactivate(group, record.epoch, msg("it failed: {reason}", reason=reason)),
        ]

    def handle_deactivated(self, event: Deactivated) -> list[Effect]:
        """Record the result of a group's stop: completed, aborted or failed."""
        record = self.local.get(event.group)
        if record is None or record.epoch != event.epoch or record.state not in ("stopping", "failed"):
            return []
        if event.aborted and not record.graceful:
            return []  # this result belongs to an earlier, graceful stop; the current stop cannot be aborted
        finding = Cause(codes.OTHER, detail=event.reason)
        if event.aborted:
            self._set_record(event.group, replace(record, state=STOP_ABORTED, finding=finding, graceful=False))
            return [_agent_journal.stop_aborted(event.group, self.name, finding.with_code(codes.STOP_ABORTED))]
        if event.ok:
            self._set_record(event.group, replace(record, state="stopped", graceful=False))
            return [_agent_journal.group_stopped(event.group, self.name)]
        if event.is_unproven:
            finding = finding.with_code(codes.STOP_UNPROVEN)
        self._set_record(event.group, LocalGroup(record.epoch, "stop-failed", finding))
        return [_agent_journal.stop_failed(event.group, self.name, finding)]

    # ---- following the ledger

    def hold_stops(self, groups: set[str]) -> None:
        """Keep these groups running although their graceful stop is due, and let all other stops begin."""
        if groups != self._held_stops:
            self._held_stops = groups
            self._reconciled = None

    def abort_held_stop(self, group: str, target: str, reason: str) -> list[Effect]:
        """Abort a graceful stop that has not begun. The leader learns of it as of a stop that was blocked."""
        finding = Cause(codes.OTHER, target, detail=reason)
        self._set_record(
            group, replace(self.local[group], state=STOP_ABORTED, finding=finding, is_partly_started=False)
        )
        return [_agent_journal.stop_aborted(group, self.name, finding.with_code(codes.STOP_ABORTED, target))]

    def self_fence(self, reason: str) -> list[Effect]:
        """Reset this host at once if a group is active.

        Another node may already run the group, and an orderly stop would write.
        """
        if self.fenced or not self.active:
            return []
        self.fenced = True
        return [_agent_journal.self_fencing(self.name, reason)]

    def stop_all(self, reason: str, may_have_paused: bool) -> list[Effect]:
        """Stop all groups, because the cluster does not admit this node.

        If the host may have been paused, reset it instead.
        """
        if self.fenced:
            return []
        if may_have_paused and self.active:
            return self.self_fence(msg("it was paused, and the cluster does not admit it: {reason}", reason=reason))
        return [
            effect
            for group, record in list(self.local.items())
            if record.state in (*_RUNNING_STATES, "stop-failed")
            for effect in self._stop_group(group, record.epoch, reason)
        ]

    def reconcile(self, ledger: Ledger, may_start: bool, lags: bool = False) -> list[Effect]:
        """Return the effects that bring the local groups in line with the ledger.

        `may_start` means that the node holds a lease and its ledger is up to date. `lags` means that the active
        configuration has not reached this node yet. Groups that the new configuration changes wait for it, because a
        group that was started with the old one would block its installation.
        """
        if self.fenced:
            return []  # a stop method would write
        self.unsure = self.unsure and not may_start
        last = self._reconciled
        if last is not None and last[0] is ledger and last[1] is self.reports and last[2:] == (may_start, lags):
            return []
        self._reconciled = (ledger, self.reports, may_start, lags)
        effects: list[Effect] = []
        for group in {**self.local, **ledger.groups}:
            entry = ledger.groups.get(group, NEW_ENTRY)
            if entry.owner == self.name or group in self.local:
                effects += self._reconcile_group(group, entry, may_start, lags)
        return effects

    def _reconcile_group(self, group: str, entry: GroupEntry, may_start: bool, lags: bool) -> list[Effect]:
        record = self.local.get(group)
        if not entry.is_assigned_to(self.name, self.boot_id):
            return self._reconcile_unassigned(group, record, may_start)
        if may_start and record is not None and record.state in _ADOPTED_STATES and record.epoch < entry.epoch:
            # The group was adopted without an up-to-date ledger, so the running instance is the one that the ledger
            # refers to.
            record = replace(record, epoch=entry.epoch)
            self._set_record(group, record)
        if entry.state in (STARTING, ONLINE):
            # A newly configured group waits until this node has that configuration.
            return (
                self._reconcile_start(group, entry, record, lags) if may_start and group in self._cluster.groups else []
            )
        if record is None or (record.state == "stopped" and record.epoch < entry.epoch):
            # Nothing runs here, and nothing ran in this epoch: the assignment was withdrawn before this node learned of
            # it.
            self._set_record(group, LocalGroup(entry.epoch, "stopped"))
            return []
        if entry.state == STOPPING and entry.stops_by_reset and record.state in _RUNNING_STATES:
            return self.self_fence(entry.reason) if may_start else []
        if entry.state == STOPPING and may_start and self._has_host_fault_ended(group, entry, record):
            return self.abort_held_stop(group, "", msg("the fault of its host has ended, so it needs no failover"))
        if entry.state == STOPPING:
            # A new coordinator does not know why a stop has failed, and so whether that justifies a reset.
            is_outdated = record.state == "stop-failed" and (record.blocked or record.finding.code == codes.ADOPTED)
            retried = is_outdated or (record.graceful and not entry.graceful)
            # An outdated ledger may show a graceful stop that an earlier run of the coordinator has aborted. A stop
            # that is half done goes on even without a lease, which may spare the host a reset.
            may_be_aborted = record.state == STOP_ABORTED or (
                record.state == "online" and entry.graceful and not may_start
            )
            due = (
                record.state in _RUNNING_STATES
                and not (may_be_aborted and entry.may_abort_stop)
                and not entry.waits_for
                and group not in self._held_stops
            )
            return (
                self._stop_group(group, entry.epoch, entry.reason, entry.graceful, entry.cause)
                if due or retried
                else []
            )
        return self._reconcile_stop_failed(group, entry, record)

    def _has_host_fault_ended(self, group: str, entry: GroupEntry, record: LocalGroup) -> bool:
        """Return whether the group serves again since the report for which the leader has ordered its failover."""
        if entry.graceful or not entry.may_abort_stop or record.state != "online" or group in self.cut_off_groups:
            return False
        causes = {failure.cause for failure in entry.failures if failure.node == self.name}
        assessment = self._find_assessment(group)
        return causes == {failure_causes.HOST_FAULT} and assessment is not None and assessment.state == SERVING

    def _reconcile_unassigned(self, group: str, record: LocalGroup | None, may_start: bool) -> list[Effect]:
        """Handle a group that the ledger does not assign to this boot: drop its record, stop it, or self-fence."""
        if record is None:
            return []
        if record.state == "stopped":
            self._set_record(group, None)
        elif may_start and (
            record.state in _RUNNING_STATES or (record.state == "stop-failed" and record.finding.code == codes.ADOPTED)
        ):
            return self._stop_group(
                group, record.epoch, msg("the cluster has not assigned it to {node}", node=self.name)
            )
        elif record.state == "stop-failed" and record.finding.code != codes.ADOPTED and not self.fenced:
            return self._fence_after_failed_stop(group)
        return []

    def _reconcile_start(self, group: str, entry: GroupEntry, record: LocalGroup | None, lags: bool) -> list[Effect]:
        """Handle a group that the ledger has as starting or online on this node."""
        is_restarted = record is not None and record.blocked and entry.cause.code == codes.RESTARTED_IN_PLACE
        if record is not None and record.epoch == entry.epoch and record.state == "stop-failed" and not is_restarted:
            self._set_record(group, LocalGroup(entry.epoch, "failed", record.finding))
            return [Deactivate(group, entry.epoch, msg("it was found in a failed state"))]
        if record is not None and record.state == STOP_ABORTED:
            self._set_record(group, replace(record, state="online", finding=NO_CAUSE))
            return []
        if record is not None and not (
            is_restarted or record.state == PARTIAL or (record.state == "stopped" and record.epoch != entry.epoch)
        ):
            return []
        holds = self._cluster.groups[group].holds
        # The ledger lists what a change has taken from a running group until the owner reports that group as online.
        has_shrunk = not lags and entry.state == ONLINE and set(holds) < set(entry.exclusive_resources)
        if (lags and entry.changed) or (holds != entry.exclusive_resources and not has_shrunk):
            # The active configuration defines this group differently. A group that is only assumed to be active would
            # also block the installation of that configuration, so it is failed and stopped.
            return (
                self._fail_group(group, record, _CONFIGURATION_DIFFERS)
                if record is not None and record.state == PARTIAL
                else []
            )
        self._set_record(group, LocalGroup(entry.epoch, "starting", identities=entry.identities))
        return [
            _agent_journal.group_starting(group, self.name, entry),
            Activate(
                group,
                permits.make_permit(group, self.name, entry),
                _applications.list_optional_resources(self._cluster.groups[group]),
            ),
        ]

    def _stop_group(
        self, group: str, epoch: int, reason: str, gentle: bool = False, cause: Cause = NO_CAUSE
    ) -> list[Effect]:
        identities = self.local[group].identities if gentle else {}
        self._set_record(group, LocalGroup(epoch, "stopping", graceful=gentle, identities=identities))
        return [
            _agent_journal.group_stopping(group, self.name, reason, cause),
            Deactivate(group, epoch, reason, gentle, cause),
        ]

    def _reconcile_stop_failed(self, group: str, entry: GroupEntry, record: LocalGroup) -> list[Effect]:
        """Apply rule 10 once the ledger has recorded the failed stop."""
        if entry.state != STOP_FAILED or record.state != "stop-failed":
            return []
        if record.blocked and entry.cause.code != codes.STOP_FAILED_RESET:  # the leader may order the reset later
            return []
        if not record.blocked:
            self._set_record(group, replace(record, blocked=True))
        return [] if _host_losses.is_reset_withheld(entry) else self._fence_after_failed_stop(group)

    def _fence_after_failed_stop(self, group: str) -> list[Effect]:
        """Reset this host to end a group that failed to stop, if `recovery.on_stop_failed` says so (rule 10)."""
        if not state_transitions.should_self_fence(self._cluster.recovery.on_stop_failed):
            return []
        self.fenced = True
        return [_agent_journal.self_fencing_after_failed_stop(group, self.name)]

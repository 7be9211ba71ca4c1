"""Reads the state of a group's service. Health, the commands, the metrics and the console all repeat this result.

The owner decides whether a running group serves (core/group/service_verdict.py). The ledger says why a group does not
run. This module only chooses between the two, and answers "unknown" if neither is current.
"""

from collections.abc import Mapping
from typing import NamedTuple

from sundog.config.model import Cluster, Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.cause.sentences import render_cause
from sundog.core.group.dependencies import has_stopped_all_applications
from sundog.core.group.permits import stop_refusal
from sundog.core.group.service_verdict import FAILED, INTERRUPTED, SERVING, UNVERIFIED, Verdict
from sundog.core.lead import config_change_probation
from sundog.core.ledger import maintenance
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STARTING, STOP_FAILED, GroupEntry, Ledger
from sundog.core.recovery.retries import transitive_dependencies
from sundog.health._application_sentence import DOWN, describe_applications
from sundog.health.evidence import Evidence
from sundog.messages import join, msg

#: The states that no owner reports.
STOPPED = "stopped"
UNKNOWN = "unknown"

#: The causes that are neither in the ledger nor in a verdict.
NO_QUORUM = "no-quorum"
OWNER_DOWN = "owner-down"
NO_REPORT = "no-report"
PROBATION = "probation"  # the verdict is SERVING, and a configuration change waits to see it last

#: The label of an unverified group whose checks are expected to pass soon.
VERIFYING = "verifying"
#: Among the applications of a group, this name stands for its critical resources.
CRITICAL = ""

_PLANNED_IN_LEDGER = codes.PLANNED | {codes.NONE, codes.FIRST_START, codes.CLUSTER_STARTED, codes.FAILBACK}
_STARTS_AFTER_FAILURE = (codes.FAILOVER, codes.FAILED, codes.FINAL_RESET, codes.RETRIED)
_LABELS = {SERVING: "online", UNVERIFIED: "unverified", INTERRUPTED: "restarting", FAILED: "unhealthy"}
_LABELS_BY_CAUSE = {codes.CHECK_PENDING: VERIFYING, codes.NODE_REBOOTED: "down"}


class ServiceState(NamedTuple):
    """The state of a group's service. `label` is its word in tables; `code` and `reason` give the present cause."""

    state: str
    label: str
    code: str = codes.NONE
    reason: str = ""
    is_planned: bool = False
    resource: str = ""  # the resource that the owner's verdict names
    applications: Mapping[str, str] = {}  # the state of each, if the group has several and does not serve as a whole
    only_reports: bool = False  # of an application: the cause is a monitor that has no recovery action


NOT_ASSESSED = ServiceState(UNKNOWN, UNKNOWN, NO_REPORT, msg("an internal error keeps its health from being assessed"))
_SERVING = ServiceState(SERVING, _LABELS[SERVING])


def read_service(group: str, evidence: Evidence) -> ServiceState:
    """Return the state of the group's service, as the node that has this evidence can know it."""
    if not evidence.has_quorum:
        reason = describe_lost_quorum(evidence)
        if has_owner_rebooted(group, evidence):
            reason += "; " + msg("it is down unless other nodes have quorum")
        return _unknown(NO_QUORUM, reason)
    if evidence.leader is None:
        return _unknown(codes.NO_LEADER, msg("the cluster is electing a leader"))
    return read_with_quorum(group, evidence)


def read_with_quorum(group: str, evidence: Evidence) -> ServiceState:
    """Return the state if the ledger is taken as current. Problems use it, so that an election does not end them."""
    entry = evidence.ledger.groups.get(group, NEW_ENTRY)
    if is_owner_down(entry, evidence):
        waits = entry.reason if entry.cause.code == codes.WAITS_FOR_FENCE else msg("the failover is waiting")
        return _unknown(OWNER_DOWN, join("; ", (msg("its owner {owner} is down", owner=entry.owner), waits)))
    if entry.state not in (STARTING, ONLINE):
        return _read_transition(group, entry, evidence)
    service = (_read_online_group if entry.state == ONLINE else _read_transition)(group, entry, evidence)
    if service.state == SERVING and is_stopped_on_request(evidence.cluster, evidence.ledger, group):
        configured = evidence.cluster.groups[group]
        return _describe_stop(configured, entry, min(entry.find_stopped(configured)))
    verdict = _find_verdict(group, entry, evidence)
    if verdict is None or service.state in (SERVING, UNKNOWN) or group not in evidence.cluster.groups:
        return service
    if is_blame_uncertain(evidence.cluster.groups[group], verdict.cause):
        return service
    applications = _assess_applications(entry.without_stopped(evidence.cluster.groups[group]), verdict.resource_states)
    if entry.state == STARTING and set(applications.values()) <= {DOWN}:
        return service
    reason = join("; ", filter(None, (service.reason, describe_applications(applications))))
    return service._replace(reason=reason, applications=applications) if applications else service


def is_stopped_on_request(cluster: Cluster, ledger: Ledger, group: str) -> bool:
    """Return whether operators have stopped all applications of the group, so that being online is no service."""
    entry = ledger.groups.get(group, NEW_ENTRY)
    if not entry.stop_records or group not in cluster.groups:
        return False
    return has_stopped_all_applications(cluster.groups[group], entry)


def read_applications(group: Group, service: ServiceState, evidence: Evidence) -> dict[str, ServiceState]:
    """Return the state of each application, given the group's. CRITICAL is missing if it would be the whole group."""
    states = _read_running_applications(group, service, evidence)
    entry = evidence.ledger.groups.get(group.name, NEW_ENTRY)
    verdict = _find_verdict(group.name, entry, evidence)
    stopped = entry.find_stopped(group)
    if verdict is not None and verdict.applications:  # the owner judges a new application only once it has started
        not_online = evidence.reports[entry.owner or ""].resources.get(group.name, {})
        for name in (states.keys() & not_online.keys()) - verdict.applications.keys():
            if states[name].state == SERVING:
                reason = msg("it has not started yet")
                states[name] = ServiceState(UNVERIFIED, OFFLINE, codes.CHECK_PENDING, reason, resource=name)
    for name in stopped.keys() & states.keys():
        has_failed_stop = verdict is not None and verdict.resource_states.get(name) == FAILED
        if states[name].state != UNKNOWN and not has_failed_stop:
            states[name] = _describe_stop(group, entry, name)
    critical = [resource.name for resource in group.resources if resource.critical and resource.name in stopped]
    if critical and states.get(CRITICAL, service).state == SERVING:
        states[CRITICAL] = _describe_stop(group, entry, critical[0])
    return states


def _describe_stop(group: Group, entry: GroupEntry, name: str) -> ServiceState:
    return ServiceState(STOPPED, "off", codes.OFFLINE_REQUESTED, stop_refusal(entry, group, name) or "", True, name)


def _read_running_applications(group: Group, service: ServiceState, evidence: Evidence) -> dict[str, ServiceState]:
    names = list(group.applications)
    if group.reporting_monitors or not all(resource.critical for resource in group.resources):
        names.append(CRITICAL)
    if not names or service.state in (UNKNOWN, SERVING):
        return dict.fromkeys(names, service)
    entry = evidence.ledger.groups.get(group.name, NEW_ENTRY)
    verdict = _find_verdict(group.name, entry, evidence) if entry.state in (STARTING, ONLINE) else None
    parts = {**verdict.applications, CRITICAL: verdict.critical} if verdict else {}
    if entry.state != ONLINE:
        others = read_ledger_entry(entry, evidence.ledger)
        parts = {name: part for name, part in parts.items() if part and part.state in (SERVING, FAILED)}
    elif (reported := _read_owners_report(group.name, entry, evidence)).state == UNKNOWN:
        return dict.fromkeys(names, reported)
    elif verdict is None or any(parts.values()):
        others = _describe_pending(entry.owner or "")
    else:  # the owner has rebooted
        others = service._replace(applications={})
    states = {}
    for name in names:
        if part := parts.get(name):
            states[name] = read_verdict(part)._replace(only_reports=part.cause.monitor in group.reporting_monitors)
        else:
            states[name] = _SERVING if service.applications.get(name) == SERVING else others
    return states


def _read_online_group(group: str, entry: GroupEntry, evidence: Evidence) -> ServiceState:
    service = _read_owners_report(group, entry, evidence)
    # Heartbeats bring the owner's verdict to the ledger even if its reports do not arrive. The leader adds why the
    # group stays on its node.
    if entry.is_unhealthy and maintenance.find_suspension(evidence.ledger.maintenance, group) is None:
        if service.state != FAILED:
            return read_ledger_entry(entry, evidence.ledger)
        return service._replace(reason=join("; ", (service.reason, *map(render_cause, entry.causes[1:]))))
    if entry.probation and service.state in (SERVING, UNVERIFIED):
        reason = join("; ", filter(None, (config_change_probation.REASON, service.reason)))
        code = service.code if service.state == UNVERIFIED else PROBATION
        return ServiceState(UNVERIFIED, VERIFYING, code, reason, is_planned=True, resource=service.resource)
    return service


def find_failure(group: str, evidence: Evidence, resource: str = "") -> codes.Cause:
    """Return the cause that names the group's failed resource and monitor: the owner's, or else the ledger's.

    `resource` selects one of `list_contained_failures` instead.
    """
    if resource:
        return list_contained_failures(group, evidence)[resource]
    entry = evidence.ledger.groups.get(group, NEW_ENTRY)
    verdict = _find_verdict(group, entry, evidence)
    return verdict.cause if verdict is not None and verdict.state == FAILED else entry.cause


def list_contained_failures(group: str, evidence: Evidence) -> dict[str, codes.Cause]:
    """Return the cause of each failed application by its resource, if that resource is not critical."""
    verdict = _find_verdict(group, evidence.ledger.groups.get(group, NEW_ENTRY), evidence)
    causes = [part.cause for part in verdict.applications.values() if part.state == FAILED] if verdict else []
    resources = (evidence.cluster.groups[group].find_resource(cause.resource) for cause in causes)
    return {cause.resource: cause for cause, found in zip(causes, resources) if found and not found.critical}


def _find_verdict(group: str, entry: GroupEntry, evidence: Evidence) -> Verdict | None:
    """Return the owner's verdict on the present epoch, if a current report has it."""
    report = evidence.reports.get(entry.owner or "")
    verdict = report.verdicts.get(group) if report is not None else None
    return verdict if verdict is not None and verdict.epoch == entry.epoch else None


def is_serving(state: str) -> bool | None:
    """Return the field `serving` of the status for this state."""
    return None if state in (UNVERIFIED, UNKNOWN) else state == SERVING


def describe_lost_quorum(evidence: Evidence) -> str:
    return msg("no quorum: {detail}", detail=evidence.waits or msg("no leader is elected"))


def is_owner_down(entry: GroupEntry, evidence: Evidence) -> bool:
    """Return whether the ledger assigns the group to a node that is down.

    The assignment stays until that node is fenced, or until a timeout that was lengthened by a multiplier ends.
    """
    if entry.state == OFFLINE or entry.owner is None:
        return False
    return not evidence.is_up(entry.owner) and not evidence.ledger.is_detached(entry.owner, entry.boot_id)


def has_owner_rebooted(group: str, evidence: Evidence) -> bool:
    """Return whether the owner reports that it has lost the group. Without quorum the ledger cannot record that."""
    entry = evidence.ledger.groups.get(group, NEW_ENTRY)
    return entry.state == ONLINE and _read_owners_report(group, entry, evidence).code == codes.NODE_REBOOTED


def read_verdict(verdict: Verdict) -> ServiceState:
    """Return the state that an owner's verdict stands for."""
    if verdict.state == SERVING:
        return _SERVING
    code = verdict.cause.code
    reason = render_cause(verdict.cause)
    if verdict.state not in _LABELS:  # it is of a later version
        return _unknown(code, reason)
    label = _LABELS_BY_CAUSE.get(code, _LABELS[verdict.state])
    return ServiceState(verdict.state, label, code, reason, verdict.is_planned, verdict.cause.resource)


def read_ledger_entry(entry: GroupEntry, ledger: Ledger) -> ServiceState:
    """Return the state that follows from the ledger alone, which never proves that a group serves."""
    code = entry.cause.code
    reason = entry.reason or msg("it has not been started yet")
    if entry.is_unhealthy:
        return ServiceState(FAILED, _LABELS[FAILED], code, reason)
    if entry.state in (ONLINE, STOP_FAILED):
        return ServiceState(UNVERIFIED if entry.state == ONLINE else FAILED, entry.state, code, reason)
    label = "off" if entry.state == OFFLINE and entry.wanted != ONLINE else entry.state
    if entry.wanted != ONLINE and not entry.restarter:
        has_failed = code in (codes.FINAL_STOP, codes.SPLIT_BRAIN)
        return ServiceState(FAILED if has_failed else STOPPED, label, code, reason, not has_failed)
    is_planned = _is_planned(entry, ledger)
    return ServiceState(INTERRUPTED if is_planned else FAILED, label, code, reason, is_planned)


def _read_transition(group: str, entry: GroupEntry, evidence: Evidence) -> ServiceState:
    """Return the state of a group that is not online. A planned stop or start does not hide the owner's failure."""
    service = read_ledger_entry(entry, evidence.ledger)
    if service.state != INTERRUPTED:
        return service
    if entry.state != OFFLINE and entry.owner in evidence.rebooted:
        return read_verdict(Verdict(FAILED, codes.Cause(codes.NODE_REBOOTED, entry.owner or ""), entry.epoch))
    reported = _read_owners_report(group, entry, evidence)
    if reported.state != FAILED and entry.open_failures:
        reported = _recall_failure(entry.open_failures[0], entry)
    return reported._replace(label=service.label) if reported.state == FAILED else service


def _recall_failure(failure: codes.Cause, entry: GroupEntry) -> ServiceState:
    if entry.is_unhealthy:  # the ledger has a newer failure, to which `_read_online_group` adds the other causes
        reason = render_cause(entry.cause)
    else:
        reason = join("; ", filter(None, (entry.reason, _describe_open_failure(failure))))
    return ServiceState(FAILED, _LABELS[FAILED], codes.RECOVERY_UNVERIFIED, reason, resource=failure.resource)


def _describe_open_failure(failure: codes.Cause) -> str:
    if failure.code == codes.RESOURCE_FAILED and not failure.detail:  # an owner reports only the name of the check
        return msg("it has not served since {check} failed", check=failure.monitor or failure.resource)
    return msg("it has not served since this failure: {failure}", failure=render_cause(failure))


def _is_planned(entry: GroupEntry, ledger: Ledger) -> bool:
    """Return whether a group is down for planned work. A group that only follows another is treated like that group."""
    if entry.cause.code in (codes.DEPENDENCY_OFFLINE, codes.FOLLOWS_PARTNER):
        other = ledger.groups.get(entry.cause.group, NEW_ENTRY)
        return other.state == ONLINE or other.cause.code in _PLANNED_IN_LEDGER
    has_lost_owner = entry.force and not ledger.chosen_alone_by  # a node that is alone forces every start
    if has_lost_owner and entry.cause.code in (codes.RESTART_REQUESTED, codes.NODE_REQUESTED):
        return False
    return entry.graceful or entry.cause.code in _PLANNED_IN_LEDGER


def _read_owners_report(group: str, entry: GroupEntry, evidence: Evidence) -> ServiceState:
    owner = entry.owner or ""
    if owner in evidence.ledger.detached:
        return _unknown(NO_REPORT, msg("{node} runs it without a coordinator", node=owner))
    report = evidence.reports.get(owner)
    if report is None:
        return _unknown(NO_REPORT, msg("there is no current health report from {node}", node=owner))
    if any(problem.code == "health-failed" for problem in report.problems):
        return NOT_ASSESSED
    verdict = report.verdicts.get(group)
    if verdict is not None and verdict.epoch == entry.epoch:
        return read_verdict(verdict)
    # The ledger has the start before the owner's next report arrives.
    if entry.cause.code in _STARTS_AFTER_FAILURE:
        return ServiceState(FAILED, _LABELS[FAILED], entry.cause.code, entry.reason)
    if entry.open_failures:
        return _recall_failure(entry.open_failures[0], entry)
    return _describe_pending(owner)


def _describe_pending(owner: str) -> ServiceState:
    reason = msg("{node} has not reported its health checks yet", node=owner)
    return ServiceState(UNVERIFIED, VERIFYING, codes.CHECK_PENDING, reason, is_planned=True)


def _unknown(code: str, reason: str) -> ServiceState:
    return ServiceState(UNKNOWN, UNKNOWN, code, reason)


def _assess_applications(group: Group, resource_states: Mapping[str, str]) -> dict[str, str]:
    """Return SERVING, DOWN or UNVERIFIED for each application. Return {} if the group's own state says as much.

    `resource_states` is that of a `Verdict`. An application serves only if everything that it needs does.
    """
    applications = [resource for resource in group.resources if resource.has_clients]
    if len(applications) < 2 or not resource_states:
        return {}
    states = {}
    for application in applications:
        names = {"", application.name, *transitive_dependencies(group, application)}
        found = {resource_states[name] for name in names if name in resource_states}
        if found.isdisjoint((FAILED, INTERRUPTED)):
            states[application.name] = UNVERIFIED if found else SERVING
        else:
            states[application.name] = DOWN
    return states


def is_blame_uncertain(group: Group, failure: Cause) -> bool:
    """Return whether the failure is that of a monitor which restarts nothing, because it may check any application."""
    return any(
        monitor.name == failure.monitor and monitor.is_resource_guessed and not monitor.steps.restarts
        for monitor in group.monitors
    )

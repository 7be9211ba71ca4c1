"""Decides from the status of a group's owner whether a configuration change may stay. All functions are pure.

Only the owner's verdict makes a group healthy. The single results add what no verdict can tell: whether this change is
to blame, and how long a check may still take.
"""

from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from sundog.config.model import Group
from sundog.core.cause.codes import CHECK_PENDING, CHECKS_NOT_RUNNING, Cause
from sundog.core.cause.sentences import render_cause
from sundog.core.group import service_verdict
from sundog.core.messages.check_result import BAD, GOOD, UNKNOWN
from sundog.core.recovery import failure_records
from sundog.daemon.groups.progress import describe_unit_state
from sundog.daemon.monitors.specs_and_status_rows import OFF, WAITING
from sundog.health import service_state
from sundog.messages import join, msg
from sundog.units import FAILED, RUNNING

#: The time that a server may take to come up, unless its resource allows more. Also the longest wait for a check's
#: first run.
STARTUP_GRACE_S = 60.0
#: A new monitor fails when it has used up its tries, or has had no good result for this long without `retry_every`.
_NEW_MONITOR_GRACE_S = 20.0
#: The longest wait for a check that had no result before the change either. It may still turn bad.
_UNDECIDED_WAIT_S = 120.0
#: Among the ignored checks, this means that monitord did not run before the change.
_ALL_CHECKS = "*"

#: A group's entry in the status of its owner.
OwnerStatus = Mapping[str, Any]


class GroupHealth(NamedTuple):
    """`failure` says why the group is unhealthy, and `pending` what is still awaited.

    `doubt` says why it stays unverified, through no fault of the change. If all are empty, it is healthy.
    """

    failure: str = ""
    pending: str = ""
    doubt: str = ""


def read_wanted_states(status: OwnerStatus) -> dict[str, str]:
    """Return the state of each resource that is not off on request."""
    stopped = status.get("stopped_resources", {})
    return {name: state for name, state in status.get("resources", {}).items() if name not in stopped}


def is_healthy(status: OwnerStatus) -> bool:
    """Return whether all resources are online and no check has failed. This is the test before a change."""
    if _read_outage(status):
        return False
    return all(state == RUNNING.label for state in read_wanted_states(status).values()) and all(
        row["state"] != BAD for _, row in _effective_checks(status)
    )


def unknown_checks(status: OwnerStatus) -> set[str]:
    """Return the checks whose result is unknown.

    If it was unknown before a change, it says nothing about the change.
    """
    names = {name for name, row in _effective_checks(status) if row["state"] == UNKNOWN}
    return names | {_ALL_CHECKS} if status.get("service", {}).get("code") == CHECKS_NOT_RUNNING else names


def retry_time_s(group: Group) -> float:
    """Return how long the checks that have retry settings may leave the group's health undecided."""
    monitored = {monitor.resource for monitor in group.monitors if monitor.watch.retry_settings}
    resources = [item for item in group.resources if item.watch.retry_settings or item.name in monitored]
    return max((failure_records.verification_period_s(group, item) for item in resources), default=0.0)


def evaluate_group(
    group: Group, status: OwnerStatus, online_s: float, has_started: bool, ignored: set[str]
) -> GroupHealth:
    """Evaluate a group after a change.

    `online_s` is the time since all its resources came online. `has_started` is true if some of them started for this
    change. The checks in `ignored` count only if their result is bad.
    """
    states = read_wanted_states(status)
    broken = [name for name, state in states.items() if state == FAILED.label]
    if broken:
        return GroupHealth(failure=msg("{broken} does not start", broken=", ".join(broken)))
    results = [
        _evaluate_check(group, name, row, online_s, has_started)
        for name, row in _effective_checks(status)
        if row["state"] == BAD or row["state"] not in (GOOD, OFF) and name not in ignored
    ]
    pending: list[str] = [
        msg("{name} is {state}", name=name, state=describe_unit_state(state))
        for name, state in states.items()
        if state != RUNNING.label
    ]
    pending += [result.pending for result in results if result.pending]
    failure = join("; ", (result.failure for result in results if result.failure))
    if failure or pending or _read_outage(status):
        return GroupHealth(failure, _read_outage(status) or join(", ", pending))
    if "service" in status:
        return _evaluate_verdict(status["service"], online_s, was_checked=_ALL_CHECKS not in ignored)
    unproven = ", ".join(name for name, row in _effective_checks(status) if row["state"] not in (GOOD, OFF))
    return GroupHealth(doubt=msg("{check} has no good result yet", check=unproven) if unproven else "")


def _evaluate_verdict(service: OwnerStatus, online_s: float, was_checked: bool) -> GroupHealth:
    """Evaluate a group that is not down, and in which no single check is awaited."""
    code = service["code"]
    reason = service["reason"]
    if service["state"] == service_verdict.SERVING or code == service_state.PROBATION:
        return GroupHealth()
    if code == CHECKS_NOT_RUNNING:
        reason = render_cause(Cause(code))
        if was_checked:
            return GroupHealth(pending=reason) if online_s < STARTUP_GRACE_S else GroupHealth(failure=reason)
    may_change = code == CHECK_PENDING or service["state"] == service_state.UNKNOWN
    return GroupHealth(pending=reason) if may_change and online_s < _UNDECIDED_WAIT_S else GroupHealth(doubt=reason)


def _read_outage(status: OwnerStatus) -> str:
    """Return the cause if the group is down. After a rollback, that may still be the failure of the undone change."""
    service = status.get("service", {})
    return service["reason"] if service.get("state") in (service_verdict.FAILED, service_verdict.INTERRUPTED) else ""


def _effective_checks(status: OwnerStatus) -> Iterator[tuple[str, OwnerStatus]]:
    """Yield the name and status row of each health check, and of each monitor that can trigger recovery.

    A check that finds that clients cannot work counts as bad. Errors that its settings tolerate get their retries.
    """
    for name, row in {**status.get("watch", {}), **status.get("monitors", {})}.items():
        if row.get("acts", True):
            blocked = row.get("unavailable")
            is_bad = blocked and blocked["code"] != "failing"
            yield name, {**row, "state": BAD, "said": blocked["detail"]} if is_bad else row


def _evaluate_check(group: Group, name: str, row: OwnerStatus, online_s: float, has_started: bool) -> GroupHealth:
    monitor = next((item for item in group.monitors if item.name == name), None)
    resource = group.find_resource(monitor.resource if monitor else name)
    if resource is None:
        return GroupHealth()  # the check belongs to a later configuration
    check = msg("monitor {name}", name=name) if monitor else msg("the health check of {name}", name=name)
    failed = GroupHealth(
        failure=msg("{check} fails: {result}", check=check, result=row["said"] or msg("it has no result"))
    )
    if row["state"] == BAD:
        return failed
    if row["state"] == WAITING:
        # A waiting check has a text only if sundog-monitord is not running. The verdict decides on that, and on a
        # check with a long interval whose settings do not say how long to wait.
        watch = (monitor or resource).watch
        is_rare = watch.every_s > STARTUP_GRACE_S and not watch.retry_settings
        if row["said"] or is_rare and online_s >= STARTUP_GRACE_S:
            return GroupHealth()
    if monitor is not None and row.get("unverified"):
        tries_s = min((monitor.tries - 1) * monitor.watch.every_s, _NEW_MONITOR_GRACE_S)
        tries_s = max(tries_s, monitor.watch.tolerance_s(monitor.tries))
        if row["for_s"] >= tries_s and (not has_started or online_s >= monitor.start_wait_s):
            return failed
    if online_s >= STARTUP_GRACE_S + failure_records.verification_period_s(group, resource):
        return failed
    return GroupHealth(pending=msg("{check} has no good result yet", check=check))

"""The problems that a node finds in the results of its own health checks. The rows are those of the status."""

from typing import Any, Iterator, Mapping, Optional, Union

from sundog.config.model import Cluster, Group, Monitor, Resource
from sundog.core.ledger import upkeep
from sundog.core.ledger.ledger import Ledger
from sundog.health.problem import Problem

Row = Mapping[str, Any]

#: A first result is overdue this long after the check's interval and timeout have passed.
_SPARE_S = 15.0
#: SMF starts an instance in another state again by itself, as after `svcadm restart`.
_STOPPED_STATES = ("maintenance", "disabled")


def of_group(
    group: Group, node: str, ledger: Ledger, states: Mapping[str, str], rows: Mapping[str, Row], online_s: float
) -> Iterator[Problem]:
    """Judge a group that has been online on `node` for `online_s`.

    `states` are the SMF states of its resources, and `rows` the results of its checks by resource or monitor.
    """
    frozen = upkeep.parts(ledger.upkeep, group.name)
    is_suspended = upkeep.suspended(ledger.upkeep, group.name) is not None
    not_online = {
        name: state for name, state in states.items() if state != "online" and name not in frozen and not is_suspended
    }
    failures = [f"{name} is {state}" for name, state in not_online.items() if state in _STOPPED_STATES]
    checks: list[Union[Resource, Monitor]] = [*group.resources, *group.monitors]
    for check in (one for one in checks if one.name in rows):
        row = rows[check.name]
        name = f"{group.name}.{check.name}"
        is_monitor = isinstance(check, Monitor)
        is_paused = is_suspended or check.name in frozen or getattr(check, "resource", "") in frozen
        if row["state"] == "bad" and row.get("acts", True) and not is_paused:
            said = row["said"] or "it does not serve"
            failures.append(f"{check.name} says: {said}" if is_monitor else f"{check.name} ill: {said}")
            continue
        is_starting = online_s < (check.start_wait_s if isinstance(check, Monitor) else check.settles_s)
        remedy = f"run 'sundog monitor test {name}'" if is_monitor else f"see 'sundog status {group.name}' on {node}"
        problem = _of_row(name, node, check, {**row, "for_s": min(row["for_s"], online_s)}, remedy)
        if problem is not None:
            is_planned = is_paused or (is_starting and problem.code == "check-unknown")
            yield problem._replace(group=group.name, planned=is_planned)
    if failures:
        yield Problem(
            "group-unhealthy",
            group.name,
            node,
            f"group {group.name} is unhealthy on {node}: {', '.join(failures)}",
            f"see 'sundog explain {group.name}'",
            group.name,
        )
    elif not_online:
        yield Problem(
            "group-in-transition",
            group.name,
            node,
            f"SMF restarts {', '.join(not_online)} of group {group.name} on {node}",
            f"if this lasts, see 'svcs -x' on {node}",
            group.name,
        )


def of_host(cluster: Cluster, node: str, ledger: Ledger, rows: Mapping[str, Row]) -> Iterator[Problem]:
    """Judge the monitors of the host itself."""
    frozen = upkeep.parts(ledger.upkeep, "")
    members = {name for monitor in cluster.monitors for name in monitor.members}
    for monitor in (one for one in cluster.monitors if one.name in rows):
        name = monitor.name
        row = rows[monitor.name]
        remedy = f"run 'sundog monitor test {name} --node {node}'"
        if row["state"] == "bad" and name not in frozen and name not in members:
            yield Problem("host-monitor-failed", name, node, f"{node}: {name} says: {row['said']}", remedy)
            continue
        problem = _of_row(name, node, monitor, row, remedy)
        if problem is not None:
            yield problem._replace(planned=name in frozen)


def _of_row(name: str, node: str, check: Union[Resource, Monitor], row: Row, remedy: str) -> Optional[Problem]:
    """A check that is waiting for its first result has no problem yet: the start has just succeeded."""
    subject = f"health check {name} on {node}"
    state = row["state"]
    if state == "bad":
        return Problem("check-failed", name, node, f"{subject} fails: {row['said']}", remedy)
    if state == "unknown":
        return Problem(
            "check-unknown", name, node, f"{subject} has no result: {row.get('warning') or row['said']}", remedy
        )
    if state == "waiting" and row["for_s"] > check.watch.every_s + check.watch.within_s + _SPARE_S:
        return Problem("check-unknown", name, node, f"{subject} has no result: the first one is overdue", remedy)
    if row.get("warning"):
        return Problem("check-warning", name, node, f"{subject} warns: {row['warning']}", remedy)
    return None

"""Finds problems in the results of a node's own health checks. The rows have the same form as in the status."""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Any

from sundog import kinds
from sundog._warning_codes import POOL_FILLING
from sundog.config.model import Cluster, Group, Monitor, Resource
from sundog.core.group.readiness import FAILS_HERE, SWITCHOVER, Finding
from sundog.core.ledger import maintenance
from sundog.core.ledger._patch_run import find_running
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.check_result import BAD
from sundog.health.problem import Problem, join_names
from sundog.messages import join, msg

Row = Mapping[str, Any]

#: A first result is overdue this long after the check's interval and timeout have passed.
_GRACE_S = 15.0


def find_result_problems(
    group: Group, node: str, ledger: Ledger, rows: Mapping[str, Row], online_s: float
) -> Iterator[Problem]:
    """Yield the problems of single checks, for a group that has been online on `node` for `online_s` seconds."""
    checks: list[Resource | Monitor] = [*group.resources, *group.monitors]
    for check in (configured for configured in checks if configured.name in rows):
        row = rows[check.name]
        name = f"{group.name}.{check.name}"
        is_paused = is_check_paused(group, check.name, ledger)
        if (row["state"] == BAD or row.get("unavailable")) and row.get("acts", True) and not is_paused:
            continue  # the group's verdict has this failure
        is_starting = online_s < (check.start_wait_s if isinstance(check, Monitor) else check.startup_timeout_s)
        remedy = (
            _describe_results(name)
            if isinstance(check, Monitor)
            else msg("to see when it began, run 'sundog log --group {group}'", group=group.name)
        )
        problem = _problem_of_result(name, node, check, {**row, "for_s": min(row["for_s"], online_s)}, remedy)
        if problem is not None:
            is_planned = is_paused or (is_starting and problem.code == "check-unknown")
            yield problem._replace(group=group.name, planned=is_planned)


def _describe_results(monitor: str) -> str:
    return msg("to see when it began, run 'sundog monitor answers {monitor}'", monitor=monitor)


def is_check_paused(group: Group, name: str, ledger: Ledger) -> bool:
    """Return whether a resource or monitor is suspended: by itself, with its resource or with the group."""
    records = ledger.maintenance
    if not records:
        return False
    names = {name, *(monitor.resource for monitor in group.monitors if monitor.name == name)}
    is_suspended = maintenance.find_suspension(records, group.name) is not None
    return is_suspended or not names.isdisjoint(maintenance.suspended_parts(records, group.name))


def find_host_monitor_problems(
    cluster: Cluster, node: str, ledger: Ledger, rows: Mapping[str, Row]
) -> Iterator[Problem]:
    """Yield the problems that the host monitors report."""
    frozen = maintenance.suspended_parts(ledger.maintenance, "")
    members = {name for monitor in cluster.monitors for name in monitor.members}
    for monitor in (configured for configured in cluster.monitors if configured.name in rows):
        name = monitor.name
        row = rows[monitor.name]
        remedy = _describe_results(name)
        if row["state"] == "bad" and name not in frozen and name not in members:
            yield Problem(
                "host-monitor-failed",
                name,
                node,
                msg("host monitor '{name}' failed on {node}: {reason}", name=name, node=node, reason=row["said"]),
                remedy,
            )
            continue
        problem = _problem_of_result(name, node, monitor, row, remedy)
        if problem is not None:
            yield problem._replace(planned=name in frozen)


def find_standby_problems(
    node: str, ledger: Ledger, found: Mapping[str, Sequence[Finding]], unready: Collection[str]
) -> Iterator[Problem]:
    """Yield what a standby lacks for single resources. The leader reports the groups for which it is `unready`."""
    is_planned = maintenance.find_drain(ledger.maintenance, node) is not None or bool(find_running(ledger.patch))
    for group, findings in found.items():
        failing = [candidate for candidate in findings if _fails_resource(candidate) and group not in unready]
        if failing:
            yield _describe_failing_resources(group, node, failing)._replace(planned=is_planned)
        by_resource: dict[str, list[kinds.Problem]] = {}
        for finding in (candidate for candidate in findings if candidate not in failing):
            by_resource.setdefault(finding.resource, []).append(kinds.Problem(finding.text, finding.remedy))
        for resource, problems in by_resource.items():
            yield describe_standby_warning(group, resource, node, problems)


def _fails_resource(finding: Finding) -> bool:
    return finding.resource_start == FAILS_HERE or finding.prevents(SWITCHOVER)


def _describe_failing_resources(group: str, node: str, findings: Sequence[Finding]) -> Problem:
    names = join_names(list(dict.fromkeys(f"{group}.{finding.resource}" for finding in findings)))
    text = join("; ", (finding.text for finding in findings))
    remedies = list(dict.fromkeys(finding.remedy for finding in findings))
    is_one_repair = len(remedies) == 1 and remedies[0]
    return Problem(
        "standby-not-ready",
        group,
        node,
        msg("standby {node} cannot start {names}: {reason}", node=node, names=names, reason=text),
        remedies[0] if is_one_repair else msg("see 'sundog preflight {group}'", group=group),
        group,
    )


def describe_standby_warning(group: str, resource: str, node: str, found: Sequence[kinds.Problem]) -> Problem:
    """Return the problem of a standby that lacks something, and could take the group over all the same.

    Only its name has the group, because a check's problem with `group` counts only on the group's owner.
    """
    name = f"{group}.{resource}"
    text = join("; ", (problem.what for problem in found))
    return Problem(
        "check-warning",
        name,
        node,
        msg("health check {name} on {node} warns: {text}", name=name, node=node, text=text),
        found[0].remedy,
    )


def describe_zone_edit(group: str, node: str, found: Finding) -> Problem:
    return Problem("zone-edited", f"{group}.{found.resource}", node, found.text, found.remedy, group)


def _problem_of_result(name: str, node: str, check: Resource | Monitor, row: Row, remedy: str) -> Problem | None:
    """Return the problem in one check result, if any.

    A check that is waiting for its first result has no problem yet, because the start has just succeeded.
    """
    subject = msg("health check {name} on {node}", name=name, node=node)
    state = row["state"]
    if state == "bad":
        return Problem(
            "check-failed", name, node, msg("{subject} fails: {reason}", subject=subject, reason=row["said"]), remedy
        )
    if state == "unknown":
        return Problem(
            "check-unknown",
            name,
            node,
            msg("{subject} has no result: {warning}", subject=subject, warning=row.get("warning") or row["said"]),
            remedy,
        )
    if state == "waiting" and row["for_s"] > check.watch.every_s + check.watch.within_s + _GRACE_S:
        return Problem(
            "check-unknown",
            name,
            node,
            msg("{subject} has no result: its first check is overdue", subject=subject),
            remedy,
        )
    if row.get("warning"):
        message = msg("{subject} warns: {warning}", subject=subject, warning=row["warning"])
        pool = _describe_filling_pool(node, check, row["warning"]) if row.get("warning_code") == POOL_FILLING else None
        return Problem("check-warning", name, node, message, remedy, filling_pool=pool)
    return None


def _describe_filling_pool(node: str, check: Resource | Monitor, warning: str) -> Problem:
    pool = str(getattr(check.params, "pool", "") or getattr(check.params, "dataset", check.name)).partition("/")[0]
    remedy = msg("to see what uses the space, run 'zfs list -r -o space {pool}' on {node}", pool=pool, node=node)
    return Problem("pool-filling", pool, node, warning, remedy)


def promote_pool_warnings(problems: Iterable[Problem]) -> Iterator[Problem]:
    """Yield the problems, with `pool-filling` in place of the first warning about the space of each pool."""
    promoted = set()
    for problem in problems:
        pool = problem.filling_pool
        if pool is None or problem.planned or pool.name in promoted:
            yield problem
        else:
            promoted.add(pool.name)
            yield pool._replace(group=problem.group)

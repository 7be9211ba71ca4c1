"""Runs the preflight of every group for which this node is a standby, on request and every night.

The preflight performs the harmless steps of a failover: it queries the owner's fence devices, looks up the SMF
instances, and checks each resource and monitor. Nothing is powered off, imported, mounted or started. A group that runs
here is checked for its next start.
"""

import asyncio
from collections.abc import Collection, Sequence
from datetime import datetime, timedelta
from typing import Any, Protocol

from sundog import runtime
from sundog.core.group import readiness
from sundog.core.group.readiness import Finding
from sundog.core.placement import _start_outlook
from sundog.core.placement.survivor_forecast import ClusterCondition, find_fence_obstacle
from sundog.daemon._readiness.node_findings import list_fence_tests
from sundog.daemon._readiness.standby_readiness import Readiness, ReadinessContext
from sundog.daemon.config_changes.impact import owner
from sundog.daemon.config_changes.node_checks import CHECK_TIMEOUT_S, NodeCheckContext, limit_check_time
from sundog.daemon.fencing import Fencer
from sundog.errors import SundogError
from sundog.health.redundancy import collect_fence_errors
from sundog.messages import join, msg

READY = "ready"
NOT_READY = "unfit"
ACTIVE = "active"
UNKNOWN = "unknown"
NIGHTLY_HOUR = 3
_POLL_S = 30.0
#: With multihost, the check of a target may take a minute, and wait as long for a periodic check.
TARGET_TIMEOUT_S = 150.0
#: An owner whose check hangs must reply with its earlier findings before the asking node gives up. Planned work and
#: its previews wait less than a preflight.
_OWNER_TIMEOUT_S = 15.0
OWNER_PLANNING_TIMEOUT_S = 5.0
#: Together with the check of the target and the search for blocking processes, this must fit into a client's timeout.
_PREVIEW_TIMEOUT_S = 7.0

ResultRow = dict[str, Any]


class PreflightContext(NodeCheckContext, ReadinessContext, Protocol):
    fencer: Fencer
    readiness: Readiness


def make_row(
    group: str, node: str, state: str, problems: Sequence[str] = (), findings: Sequence[Finding] = ()
) -> ResultRow:
    plain = [finding._asdict() for finding in findings]
    return {"group": group, "node": node, "state": state, "problems": list(problems), "findings": plain}


def _make_unchecked_row(group: str, node: str, reason: str, remedy: str = "") -> ResultRow:
    finding = readiness.not_checked(reason, remedy)
    return make_row(group, node, UNKNOWN, [finding.advice], [finding])


async def run_local_preflight(
    daemon: PreflightContext,
    names: Sequence[str],
    tests_fencing: bool = True,
    within_s: float | None = None,
    reuses_recent: bool = False,
) -> list[ResultRow]:
    """Return one result for each of the named groups that may run on this node."""
    groups = daemon.rollout.cluster.groups
    local = [name for name in groups if name in names and daemon.name in groups[name].nodes]
    try:
        if tests_fencing:
            await daemon.fencer.test(by_operator=False)
        check = daemon.readiness.check_now(local, reuses_recent)
        owner_timeout_s = _OWNER_TIMEOUT_S if tests_fencing else OWNER_PLANNING_TIMEOUT_S
        found, of_owner, edits = await asyncio.gather(
            limit_check_time(daemon.name, check, within_s, None if tests_fencing else TARGET_TIMEOUT_S),
            daemon.readiness.check_own_groups(local, owner_timeout_s, reuses_recent),
            daemon.readiness.zone_edits.check_now(local),
        )
    except SundogError as error:
        return [_make_unchecked_row(name, daemon.name, str(error)) for name in local]

    tests = list_fence_tests(daemon.name, daemon.fencer.device_states())
    present = ClusterCondition(fence_errors=collect_fence_errors({daemon.name: tests}))
    for name, findings in found.items():
        findings += edits[name]
        target = owner(daemon.node.ledger, name)
        if target is not None and target in present.fence_errors:
            findings.append(_describe_fence_error(daemon, present, target))

    def result_for(name: str) -> ResultRow:
        if name not in found:
            risks = [*of_owner.get(name, ()), *edits[name]]
            return make_row(name, daemon.name, ACTIVE, list(map(str, risks)), risks)
        problems = [str(finding) for finding in found[name] if finding.severity != readiness.NOTICE]
        return make_row(name, daemon.name, NOT_READY if problems else READY, problems, found[name])

    return list(map(result_for, local))


def _describe_fence_error(daemon: PreflightContext, present: ClusterCondition, target: str) -> Finding:
    error = present.fence_errors[target][daemon.name]
    return Finding(
        readiness.CANNOT_FENCE,
        "",
        readiness.ERROR if find_fence_obstacle(daemon.rollout.cluster, present, target) else readiness.WARNING,
        msg("no fence device of {node} is reachable from this node: {errors}", node=target, errors=error),
        msg("repair the device or the path to it, then run 'sundog preflight'"),
        readiness.FAILOVER,
    )


async def request_preflight(
    daemon: PreflightContext,
    node: str,
    names: Sequence[str],
    within_s: float,
    tests_fencing: bool = True,
    reuses_recent: bool = False,
) -> list[ResultRow]:
    """Check any node afresh, and return a result for each named group."""
    reply: ResultRow
    if node == daemon.name:
        reply = {"preflight": await run_local_preflight(daemon, names, tests_fencing, within_s, reuses_recent)}
    elif node not in daemon.peers.up():
        reply = {"error": msg("it is not up"), "unreachable": True}
    else:
        options = {} if tests_fencing else {"skip_fencing": True, "reuse_recent": reuses_recent}
        request = {"op": "preflight", "groups": list(names), "here": True, **options}
        reply = (await daemon.peers.ask_all(request, [node], within_s))[node]
    rows = {row["group"]: row for row in reply.get("preflight", ())}
    reason = reply.get("error", msg("it has a different configuration"))
    remedy = ""
    if reply.get("unreachable") and node not in daemon.list_relayed_nodes():
        remedy = msg("boot {node} if it is off, else check the network and run 'svcs -x sundog' there", node=node)
    return [rows.get(name) or _make_unchecked_row(name, node, reason, remedy) for name in names]


async def check_node(
    daemon: PreflightContext,
    node: str,
    names: Sequence[str],
    within_s: float = CHECK_TIMEOUT_S,
    tests_fencing: bool = True,
    reuses_recent: bool = False,
) -> dict[str, tuple[Finding, ...]]:
    """Check a node afresh, and return the findings for each named group. A failure to check is a finding too."""
    rows = await request_preflight(daemon, node, names, within_s, tests_fencing, reuses_recent)
    return {row["group"]: tuple(map(readiness.read_finding, row["findings"])) for row in rows}


def night_number(now: float, minutes: int) -> int:
    """Return a number that grows by one each night, `minutes` after NIGHTLY_HOUR in local time."""
    return (datetime.fromtimestamp(now) - timedelta(hours=NIGHTLY_HOUR, minutes=minutes)).toordinal()


async def run_nightly(daemon: PreflightContext) -> None:
    """Run the preflight every night. The nodes start a minute apart, because a fence device has few sessions."""
    position = list(daemon.cluster.nodes).index(daemon.name)
    last = night_number(runtime.current().time(), position)
    while True:
        await asyncio.sleep(_POLL_S)
        before = last
        last = night_number(runtime.current().time(), position)
        if last > before:
            log_results(daemon, await run_local_preflight(daemon, list(daemon.rollout.cluster.groups)))


def _describe_problems(row: ResultRow) -> str:
    if row["state"] == ACTIVE:
        text = msg("the next start of group {group}, which runs on {node}, is at risk: {problems}")
    elif all(readiness.read_finding(finding).is_tolerated for finding in row["findings"]):
        text = msg("{node}, a standby of group {group}, needs a repair: {problems}")
    else:
        text = msg("group {group} could not fail over to {node}: {problems}")
    return text.format(group=row["group"], node=row["node"], problems=join("; ", row["problems"]))


def log_results(daemon: PreflightContext, rows: Sequence[ResultRow]) -> None:
    """Log each group's problems, and a summary, to the journal."""
    for result in rows:
        if result["problems"]:
            daemon.log("PREFLIGHT-FAILED", "warning", _describe_problems(result), result["group"])
    ready = sum(result["state"] == READY for result in rows)
    standing_by = sum(result["state"] != ACTIVE for result in rows)
    if standing_by:
        daemon.log(
            "PREFLIGHT-DONE",
            "notice",
            msg(
                "{node} is ready for {ready} of {standing_by} groups",
                node=daemon.name,
                ready=ready,
                standing_by=standing_by,
            ),
        )


async def add_preview_warnings(
    daemon: PreflightContext, previews: Sequence[dict[str, Any]], unchecked: Collection[str]
) -> None:
    """Add to each preview what its owner has found for the next start, and what its target lacks for the group."""
    changes = [
        switchover
        for first in previews
        for switchover in (first, *first["others"])
        if switchover["stops"] and not switchover["refusal"]
    ]
    asked: dict[str, list[str]] = {}
    for change in changes:
        for node in (change["from"], change["to"]):
            if node is not None and node not in unchecked:
                asked.setdefault(node, []).append(change["group"])
    checks = (
        check_node(daemon, node, names, _PREVIEW_TIMEOUT_S, tests_fencing=False, reuses_recent=True)
        for node, names in asked.items()
    )
    found = dict(zip(asked, await asyncio.gather(*checks)))
    for change in changes:
        of_target = found.get(change["to"], {}).get(change["group"], ())
        lacking = [
            finding for finding in of_target if finding.is_resource_warning or finding.code == "network-unusable"
        ]
        of_owner = found.get(change["from"], {}).get(change["group"], ())
        is_move = change["from"] is not None and change["to"] not in (None, change["from"])
        edits = [finding for finding in (*of_owner, *lacking) if is_move and finding.code == readiness.ZONE_EDITED]
        change["obstacles"] = [*change["obstacles"], *(finding.advice for finding in edits)]
        change["warnings"] = [
            msg("{node}: {text}", node=node, text=str(finding))
            for node, findings in ((change["from"], of_owner), (change["to"], lacking))
            for finding in findings
            if finding not in edits
        ]
        group = daemon.cluster.groups.get(change["group"])
        if is_move and group is not None and change["to"] in found:
            facts = map(readiness.collect_facts, (of_target, of_owner))
            outlooks = _start_outlook.judge_starts(group, *facts)
            change["applications"] = [{"name": name, **outlook._asdict()} for name, outlook in outlooks.items()]

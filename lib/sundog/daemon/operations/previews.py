"""Operations that predict an outcome and change nothing: preview, preflight, rehearse."""

import asyncio
from collections.abc import Sequence
from dataclasses import replace

from sundog.config.model import Group
from sundog.control.operation_table import BadRequest
from sundog.core.group import readiness
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE
from sundog.core.ledger.maintenance import find_drain, find_failover_block
from sundog.core.vote import site_votes
from sundog.daemon.components import Daemon
from sundog.daemon.config_changes import (
    group_request_preview,
    node_checks,
    past_versions_and_durations,
    preflight,
    target_checks,
)
from sundog.daemon.config_changes.impact import owner
from sundog.daemon.config_changes.preflight import add_preview_warnings
from sundog.daemon.operations import Answer, ClientCall
from sundog.daemon.status.cluster_status import UnknownGroup
from sundog.daemon.status.forecast_inputs import apply_obstacles, query_placement
from sundog.errors import SundogError
from sundog.health.redundancy import read_faults
from sundog.messages import msg

REHEARSAL_TIMEOUT_S = 50.0


async def preview_request(call: ClientCall, group: str, request: str, node: str, accept_outage: bool = False) -> Answer:
    unchecked = await target_checks.check_before_request(call.daemon, request, group, node)
    definition = _require_group(call, group)
    result = await group_request_preview.preview_request(call.daemon, definition, request, node, accept_outage)
    target_checks.note_unchecked([result], unchecked, call.daemon.list_relayed_nodes())
    await add_preview_warnings(call.daemon, [result], unchecked)
    rights = call.caller.rights
    others = [other for other in result["others"] if rights.read or other["group"] in rights.groups]
    return {"ok": True, "preview": {**result, "others": others}}


async def find_blockers(call: ClientCall, group: str, resources: list[str], stopping: Sequence[str] = ()) -> Answer:
    return {
        "ok": True,
        "obstacles": await group_request_preview.local_blockers(
            call.daemon, _require_group(call, group), resources, stopping
        ),
    }


async def run_preflight(
    call: ClientCall, groups: list[str], node: str, here: bool, skip_fencing: bool = False, reuse_recent: bool = False
) -> Answer:
    daemon = call.daemon
    cluster = call.daemon.rollout.cluster
    names = list(dict.fromkeys(groups or cluster.groups))
    if here:
        local = await preflight.run_local_preflight(daemon, names, not skip_fencing, reuses_recent=reuse_recent)
        return {"ok": True, "preflight": local}
    if node and node not in cluster.nodes:
        raise SundogError(msg("there is no node {node}", node=node), msg("see 'sundog node list'"))
    wanted = [(name, host) for name in names for host in _require_group(call, name).nodes if node in ("", host)]
    hosts = dict.fromkeys(host for _, host in wanted)
    within_s = 2 * node_checks.CHECK_TIMEOUT_S
    replies = await asyncio.gather(
        *(preflight.request_preflight(daemon, host, names, within_s, not skip_fencing, reuse_recent) for host in hosts)
    )
    results = {(row["group"], row["node"]): row for rows in replies for row in rows}
    return {"ok": True, "preflight": await _add_forecast(daemon, [results[key] for key in wanted])}


async def _add_forecast(daemon: Daemon, rows: list[preflight.ResultRow]) -> list[preflight.ResultRow]:
    """Add to the nodes' own findings why the cluster would not fail a running group over to them."""
    ledger = daemon.node.ledger
    passed = [
        row
        for row in rows
        if row["state"] in (preflight.READY, preflight.NOT_READY)
        and ledger.groups.get(row["group"], NEW_ENTRY).state == ONLINE
        and not any(finding["severity"] in (readiness.ERROR, readiness.UNKNOWN) for finding in row["findings"])
    ]
    if not passed:
        return rows
    # These fence tests have just passed, which the health reports may not show yet.
    working = {
        (owner(ledger, row["group"]), row["node"])
        for row in passed
        if all(finding["code"] != readiness.CANNOT_FENCE for finding in row["findings"])
    }
    present = read_faults(daemon.assess_health().evidence)
    errors = {
        target: {node: error for node, error in by_node.items() if (target, node) not in working}
        for target, by_node in present.fence_errors.items()
    }
    placed = await query_placement(daemon, sorted({row["group"] for row in passed}))
    standbys = apply_obstacles(daemon, placed, replace(present, fence_errors=errors))
    has_two_votes = len(site_votes.wanted_names(daemon.cluster, ledger)) == 2
    for row in passed:
        reason = standbys[row["group"]]["not_ready"].get(row["node"]) if row["group"] in standbys else None
        if not reason:
            continue
        # An operator runs a preflight to see whether the maintenance may end.
        is_planned = find_drain(ledger.maintenance, row["node"]) or find_failover_block(
            ledger.maintenance, row["group"]
        )
        code = "in-maintenance" if is_planned else "no-failover"
        if has_two_votes and row["node"] in placed[row["group"]]["ready"]:
            code = readiness.NO_TIE_BREAKER  # a limit of the configuration, and no fault of the standby
        has_obstacle = not all(readiness.read_finding(finding).is_tolerated for finding in row["findings"])
        row["findings"].append(readiness.Finding(code, "", readiness.ERROR, reason, "", readiness.FAILOVER)._asdict())
        if code == "no-failover" and not has_obstacle:
            row.update(state=preflight.NOT_READY, problems=[reason, *row["problems"]])
    return rows


async def run_rehearsal(call: ClientCall, faults: int) -> Answer:
    daemon = call.daemon
    cluster = call.daemon.rollout.cluster
    if faults < 1:
        raise BadRequest(msg("faults must be at least 1"))
    return {
        "ok": True,
        "rehearsal": await daemon.child_runner.call(
            "sundog.rehearsal.report:of_texts",
            2 * REHEARSAL_TIMEOUT_S,
            source=cluster.source,
            files=dict(cluster.files),
            times=await past_versions_and_durations.group_durations(daemon, cluster.groups),
            faults=faults,
            within_s=REHEARSAL_TIMEOUT_S,
        ),
    }


def _require_group(call: ClientCall, name: str) -> Group:
    groups = call.daemon.rollout.cluster.groups
    if name not in groups:
        raise UnknownGroup(msg("there is no group {group}", group=name), msg("see 'sundog group list'"))
    return groups[name]


HANDLERS = {
    "preview": preview_request,
    "obstacles": find_blockers,
    "preflight": run_preflight,
    "rehearse": run_rehearsal,
}

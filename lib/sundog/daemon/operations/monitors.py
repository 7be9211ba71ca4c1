"""Operations on monitors: their health states, their stored results, tests and suspension.

A host monitor has "" as its group.
"""

import asyncio
import math
import os
from collections.abc import Awaitable, Iterable, Sequence
from dataclasses import replace
from typing import Any

from sundog.config.fields import quoted
from sundog.config.model import Monitor
from sundog.config.sections.monitors import MAX_TRIES
from sundog.config.sections.recovery import MAX_QUICK_TRIES, CheckTimeout
from sundog.control.operation_table import BadRequest
from sundog.core.ledger import maintenance
from sundog.core.ledger._suspensions import OWN
from sundog.core.messages.check_result import UNKNOWN
from sundog.core.messages.requests import BeginMaintenance, EndMaintenance
from sundog.core.recovery._applications import is_critical
from sundog.core.recovery.restart_limit import extend_window
from sundog.daemon.monitors.specs_and_status_rows import OFF, retry_fields
from sundog.daemon.offload.monitor_history_and_tests import EXTRA_TIME_S
from sundog.daemon.operations import Answer, ClientCall, one_line
from sundog.daemon.operations._maintenance_requests import build_record, request_end
from sundog.daemon.operations.suspension_wait import await_owners
from sundog.daemon.request_labels import describe_request
from sundog.daemon.status.cluster_status import UnknownGroup
from sundog.messages import join, msg
from sundog.monitord import result_replay, single_check

YEAR_S = 366 * 86400
MAX_POINTS = 2000
LIST_TIMEOUT_S = 5.0


def _configured_monitors(call: ClientCall, group: str) -> Sequence[Monitor]:
    cluster = call.daemon.rollout.cluster
    if group and group not in cluster.groups:
        raise UnknownGroup(msg("there is no group {group}", group=quoted(group)), msg("see 'sundog group list'"))
    return cluster.groups[group].monitors if group else cluster.monitors


def _require_monitor(call: ClientCall, group: str, name: str) -> Monitor:
    configured = next((monitor for monitor in _configured_monitors(call, group) if monitor.name == name), None)
    if configured is None:
        raise BadRequest(
            msg("group {group} has no monitor {name}", group=group, name=quoted(name))
            if group
            else msg("the host has no monitor {name}", name=quoted(name)),
            msg("see 'sundog monitor list'"),
        )
    return configured


def _check_range(name: str, value: float, minimum: float, maximum: float) -> None:
    if not minimum <= value <= maximum:
        raise BadRequest(
            msg("{name} is out of range", name=name),
            msg("use a value from {minimum:.0f} to {maximum:.0f}", minimum=minimum, maximum=maximum),
        )


async def _gather_replies(
    call: ClientCall, local: Awaitable[Answer], nodes: Iterable[str], wait_s: float, **request: Any
) -> tuple[dict[str, Answer], dict[str, str]]:
    """Return the replies of this node and of `nodes`, and the error of each node that gave none."""
    daemon = call.daemon
    others = [item for item in nodes if item != daemon.name]
    up = daemon.peers.up()
    local_reply, peer_replies = await asyncio.gather(
        local,
        daemon.peers.ask_all({**request, "here": True}, nodes=[item for item in others if item in up], within_s=wait_s),
    )
    replies = {daemon.name: local_reply, **{node: item for node, item in peer_replies.items() if item.get("ok")}}
    return replies, {
        node: str(peer_replies.get(node, {}).get("error", msg("it is down"))) for node in others if node not in replies
    }


async def _local_rows(call: ClientCall, only: str) -> Answer:
    """Return a row for every monitor, as this node knows it."""
    daemon = call.daemon
    rows = []
    groups = daemon.rollout.cluster.groups
    for group in [only] if only else [*groups, ""]:
        states = daemon.health_tracker.monitor_rows(groups[group]) if group else daemon.health_tracker.host_rows()
        suspended = maintenance.suspended_parts(daemon.node.ledger.maintenance, group)
        for monitor in (monitor for monitor in _configured_monitors(call, group) if monitor.name in states):
            is_running = states[monitor.name]["state"] != OFF
            took_s, slowest_s = (daemon.health_tracker.timings if is_running else {}).get(
                f"{group}.{monitor.name}", (None, None)
            )
            rows.append(
                {
                    "group": group,
                    "monitor": monitor.name,
                    "resource": "",
                    **states[monitor.name],
                    "node": daemon.name if is_running else None,
                    "frozen": monitor.name in suspended,
                    "within_s": monitor.watch.within_s,
                    "took_s": took_s,
                    "slowest_s": slowest_s,
                }
            )
    return {"ok": True, "monitors": rows}


async def list_monitors(call: ClientCall, group: str, here: bool) -> Answer:
    _configured_monitors(call, group)
    if here:
        return {"ok": True, "monitors": [row for row in (await _local_rows(call, group))["monitors"] if row["node"]]}
    cluster = call.daemon.rollout.cluster
    owners = {
        name: entry.owner
        for name, entry in call.daemon.node.ledger.groups.items()
        if entry.owner and group in ("", name) and name in cluster.groups and cluster.groups[name].monitors
    }
    nodes = cluster.nodes if cluster.monitors and not group else set(owners.values())
    replies, unreached = await _gather_replies(
        call, _local_rows(call, group), nodes, LIST_TIMEOUT_S, op="monitors", group=group
    )
    rows = {
        (row["group"] or node, bool(row["group"]), row["monitor"]): row
        for node, reply in replies.items()
        for row in reply["monitors"]
    }
    stopped = {name: call.daemon.node.ledger.groups[name].find_stopped(cluster.groups[name]) for name in owners}
    for row in (row for row in rows.values() if row["node"] is None):
        owner = owners.get(row["group"])
        if owner in unreached:
            row.update(state=UNKNOWN, said=msg("{owner} does not respond", owner=owner))
        elif row["resource"] in stopped.get(row["group"], ()):
            row["said"] = msg("it is stopped on request")
        else:
            row["said"] = msg("{group} is not online", group=row["group"])
    return {"ok": True, "monitors": list(rows.values()), "unreached": unreached}


def _result_location(call: ClientCall, group: str, monitor: Monitor, since_s: int) -> dict[str, Any]:
    """Return the location of the monitor's stored results, as arguments for monitord/history_and_test_queries.py."""
    _check_range("since_s", since_s, 1, YEAR_S)
    if monitor.members:
        raise BadRequest(
            msg("{monitor} only combines other monitors, and has no check results of its own", monitor=monitor.name),
            msg("ask for {members}", members=join(msg(" or "), monitor.members)),
        )
    return {
        "folder": os.path.join(os.path.dirname(call.daemon.journal.path), "answers"),
        "name": f"{group}.{monitor.name}",
        "since_s": since_s,
    }


def _monitor_nodes(call: ClientCall, group: str) -> tuple[str, ...]:
    cluster = call.daemon.rollout.cluster
    return tuple(cluster.groups[group].nodes if group else cluster.nodes)


async def read_results(call: ClientCall, group: str, monitor: str, since_s: int, points: int, here: bool) -> Answer:
    configured = _require_monitor(call, group, monitor)
    stored = _result_location(call, group, configured, since_s)
    _check_range("points", points, 1, MAX_POINTS)
    step_s = math.ceil(since_s / points)
    replies, unreached = await _gather_replies(
        call,
        call.daemon.monitor_queries.run("answers", **stored, step_s=step_s),
        () if here else _monitor_nodes(call, group),
        EXTRA_TIME_S,
        op="monitor-answers",
        group=group,
        monitor=monitor,
        since_s=since_s,
        points=points,
    )
    all_points = [{**point, "node": node} for node, reply in replies.items() for point in reply["points"]]
    return {
        "ok": True,
        "within_s": configured.watch.within_s,
        "step_s": step_s,
        "unreached": unreached,
        "points": sorted(all_points, key=lambda point: point["time"]),
    }


async def replay_results(
    call: ClientCall, group: str, monitor: str, within_s: float, tries: int, since_s: int, here: bool
) -> Answer:
    configured = _require_monitor(call, group, monitor)
    hosts = _monitor_nodes(call, group)
    steps_window_s = call.daemon.rollout.cluster.recovery.window_s
    within_s = within_s or configured.watch.within_s
    tries = tries or configured.tries
    _check_range("within_s", within_s, CheckTimeout.least_s, CheckTimeout.most_s)
    _check_range("tries", tries, 1, MAX_TRIES if configured.watch.retry_every_s else MAX_QUICK_TRIES)
    settings = [(configured.watch.within_s, configured.tries), (within_s, tries)]
    local = call.daemon.monitor_queries.run(
        "replayed",
        **_result_location(call, group, configured, since_s),
        settings=settings,
        **retry_fields(configured.watch),
    )
    if here:
        return {"ok": True, **await local}
    acting, alone = result_replay.acting_monitor(configured, _configured_monitors(call, group))
    may_move = group and len(hosts) > 1 and is_critical(call.daemon.rollout.cluster.groups[group], acting.resource)
    steps = acting.steps if may_move else replace(acting.steps, moves=0)
    if group:
        steps = extend_window(steps, acting.watch, acting.tries)
    elif not steps.script:
        steps = replace(steps, restarts=0)
    replies, unreached = await _gather_replies(
        call,
        local,
        hosts,
        EXTRA_TIME_S,
        op="monitor-replay",
        group=group,
        monitor=monitor,
        within_s=within_s,
        tries=tries,
        since_s=since_s,
    )
    present, proposed = (
        {
            "within_s": limit_s,
            "tries": count,
            "failures": result_replay.predict_actions(
                (
                    result_replay.ReplayedFailure(*item)._replace(node=node)
                    for node, reply in replies.items()
                    for item in reply["failures"][index]
                ),
                steps,
                steps_window_s,
                "" if alone else acting.name,
            ),
        }
        for index, (limit_s, count) in enumerate(settings)
    )
    return {
        "ok": True,
        "answers": sum(item["answers"] for item in replies.values()),
        "unreached": unreached,
        "first": min((item["first"] for item in replies.values() if item["first"]), default=None),
        "slowest_s": max(item["slowest_s"] for item in replies.values()),
        "present": present,
        "proposed": proposed,
    }


async def run_monitor_test(call: ClientCall, group: str, monitor: str, node: str, standby: bool) -> Answer:
    daemon = call.daemon
    configured = _require_monitor(call, group, monitor)
    if standby:
        if not configured.compared:
            raise BadRequest(msg("a monitor of type {type} is not compared with standbys", type=configured.type))
        return {"ok": True, **await daemon.monitor_queries.test(replace(configured, zone=""))}
    members = [_require_monitor(call, group, name) for name in configured.members] or [configured]
    if node and node not in _monitor_nodes(call, group):
        raise BadRequest(
            msg("{monitor} does not run on {node}", monitor=monitor, node=quoted(node)),
            msg("name one of {nodes}", nodes=", ".join(_monitor_nodes(call, group))),
        )
    entry = daemon.node.ledger.groups.get(group)
    node = node or (entry and entry.owner) or daemon.name
    if node != daemon.name:
        return await daemon.peers.ask(
            node,
            {"op": "monitor-test", "group": group, "monitor": monitor, "node": node},
            within_s=max(member.watch.within_s for member in members) + EXTRA_TIME_S,
        )
    replies = await asyncio.gather(
        *(
            daemon.monitor_queries.test(
                member,
                daemon.health_tracker.is_verified(group, member),
                daemon.group_runner.variables.for_monitor(group, member),
            )
            for member in members
        )
    )
    return {
        "ok": True,
        "node": node,
        **single_check.overall_result(configured, {member.name: result for member, result in zip(members, replies)}),
    }


async def change_suspension(
    call: ClientCall,
    request: str,
    group: str,
    name: str,
    reason: str,
    for_s: int,
    by: str,
    caller: str = "",
    which: str = OWN,
) -> Answer:
    _configured_monitors(call, group)
    if f"{group}.{name}" not in call.daemon.rollout.cluster.parts:
        raise BadRequest(
            msg("group {group} has no resource or monitor {name}", group=group, name=quoted(name))
            if group
            else msg("the host has no resource or monitor {name}", name=quoted(name))
        )
    if request == "suspend" and not for_s:
        raise BadRequest(msg("for_s must be from one second to one year"))
    if request == "suspend" and not one_line(reason):
        raise BadRequest(
            msg("the reason is missing"), msg("give a reason, which the status shows during the suspension")
        )
    call.log_request(
        by,
        describe_request(request, maintenance.describe_subject(maintenance.record_key(f"{group}.{name}"))),
        group,
    )
    entry = build_record(call.daemon, reason, by, for_s, False, caller)
    if group:
        await call.daemon.check_strays_before(request, group)
    if request == "resume":
        ending = EndMaintenance(f"{group}.{name}", "", None, entry, which, call.caller.rights.manage)
        return await request_end(call.daemon, ending)
    reply = await call.daemon.request(BeginMaintenance(entry, f"{group}.{name}"))
    if group:
        await await_owners(call.daemon, f"{group}.{name}")
    return reply


async def receive_timings(call: ClientCall, took: dict[str, str]) -> Answer:
    try:
        pairs = {name: text.split() for name, text in took.items()}
        call.daemon.health_tracker.timings = {
            name: (float(last), float(slowest)) for name, (last, slowest) in pairs.items()
        }
    except ValueError:
        raise BadRequest(msg("took must have two numbers for each monitor")) from None
    return {"ok": True}


async def exchange_verified(call: ClientCall, keys: list[str]) -> Answer:
    verified = call.daemon.health_tracker.verified
    return {"ok": True, "keys": verified.exchange(keys) if verified is not None else []}


HANDLERS = {
    "monitors": list_monitors,
    "monitor-answers": read_results,
    "monitor-replay": replay_results,
    "monitor-test": run_monitor_test,
    "freeze": change_suspension,
    "timings": receive_timings,
    "verified-monitors": exchange_verified,
}

"""Operations that predict an outcome and change nothing: preview, preflight, rehearse."""

import asyncio

from sundog.config.model import Group
from sundog.control.operations import BadRequest
from sundog.daemon.answers.status import UnknownGroup
from sundog.daemon.changes import checks, past, preflight, preview
from sundog.daemon.operations import Answer, Call
from sundog.errors import SundogError

REHEARSED_WITHIN_S = 50.0


async def foretell(call: Call, group: str, request: str, node: str) -> Answer:
    result = await preview.preview(call.daemon, _group(call, group), request, node)
    rights = call.caller.rights
    others = [other for other in result["others"] if rights.read or other["group"] in rights.groups]
    return {"ok": True, "preview": {**result, "others": others}}


async def obstacles(call: Call, group: str, resources: list[str]) -> Answer:
    return {"ok": True, "obstacles": await preview.obstacles(call.daemon, _group(call, group), resources)}


async def dry_start(call: Call, groups: list[str], node: str, here: bool) -> Answer:
    daemon = call.daemon
    cluster = call.daemon.settlement.cluster
    names = list(dict.fromkeys(groups or cluster.groups))
    if here:
        return {"ok": True, "preflight": await preflight.on_this_host(daemon, names)}
    if node and node not in cluster.nodes:
        raise SundogError(f"there is no node {node}", "see 'sundog node list'")
    wanted = [(name, host) for name in names for host in _group(call, name).nodes if node in ("", host)]
    hosts = {host for _, host in wanted}
    local, replies = await asyncio.gather(
        preflight.on_this_host(daemon, names if daemon.name in hosts else ()),
        daemon.peers.ask_all(
            {"op": "preflight", "groups": names, "here": True},
            [host for host in daemon.peers.up() if host in hosts],
            2 * checks.WITHIN_S,
        ),
    )
    results = {
        (row["group"], row["node"]): row
        for rows in (local, *(peer_reply.get("preflight", ()) for peer_reply in replies.values()))
        for row in rows
    }
    errors = {host: reply.get("error", "it has a different configuration") for host, reply in replies.items()}
    return {
        "ok": True,
        "preflight": [
            results.get((name, host))
            or preflight.row(name, host, preflight.UNKNOWN, [errors.get(host, "it is not up")])
            for name, host in wanted
        ],
    }


async def rehearse(call: Call, faults: int) -> Answer:
    daemon = call.daemon
    cluster = call.daemon.settlement.cluster
    if faults < 1:
        raise BadRequest("faults must be at least 1")
    return {
        "ok": True,
        "rehearsal": await daemon.children.call(
            "sundog.rehearsal.report:of_texts",
            2 * REHEARSED_WITHIN_S,
            source=cluster.source,
            files=dict(cluster.files),
            times=await past.times(daemon, cluster.groups),
            faults=faults,
            within_s=REHEARSED_WITHIN_S,
        ),
    }


def _group(call: Call, name: str) -> Group:
    groups = call.daemon.settlement.cluster.groups
    if name not in groups:
        raise UnknownGroup(f"there is no group {name}", "see 'sundog group list'")
    return groups[name]


HANDLERS = {"preview": foretell, "obstacles": obstacles, "preflight": dry_start, "rehearse": rehearse}

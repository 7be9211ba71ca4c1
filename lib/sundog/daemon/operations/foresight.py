"""Operations that look ahead and change nothing: preview, preflight, rehearse."""

import asyncio

from sundog.config.model import Group
from sundog.control.operations import BadRequest
from sundog.daemon.answers.status import UnknownGroup
from sundog.daemon.changes import checks, past, preflight, preview
from sundog.daemon.operations import Answer, Call
from sundog.errors import SundogError

REHEARSED_WITHIN_S = 50.0


async def foretell(call: Call, group: str, request: str, node: str) -> Answer:
    found = await preview.preview(call.daemon, _group(call, group), request, node)
    rights = call.caller.rights
    others = [one for one in found["others"] if rights.read or one["group"] in rights.groups]
    return {"ok": True, "preview": {**found, "others": others}}


async def obstacles(call: Call, group: str, resources: list[str]) -> Answer:
    return {"ok": True, "obstacles": await preview.obstacles(call.daemon, _group(call, group), resources)}


async def dry_start(call: Call, groups: list[str], node: str, here: bool) -> Answer:
    daemon = call.daemon
    cluster = call.daemon.settlement.cluster
    names = list(dict.fromkeys(groups or cluster.groups))
    if here:
        return {"ok": True, "preflight": await preflight.on_this_host(daemon, names)}
    if node and node not in cluster.nodes:
        raise SundogError(f"there is no node {node}", "sundog node list")
    wanted = [(name, host) for name in names for host in _group(call, name).nodes if node in ("", host)]
    hosts = {host for _, host in wanted}
    own, answers = await asyncio.gather(
        preflight.on_this_host(daemon, names if daemon.name in hosts else ()),
        daemon.peers.ask_all(
            {"op": "preflight", "groups": names, "here": True},
            [host for host in daemon.peers.up() if host in hosts],
            2 * checks.WITHIN_S,
        ),
    )
    found = {
        (row["group"], row["node"]): row
        for rows in (own, *(one.get("preflight", ()) for one in answers.values()))
        for row in rows
    }
    errors = {host: answer.get("error", "it has another configuration") for host, answer in answers.items()}
    return {
        "ok": True,
        "preflight": [
            found.get((name, host)) or preflight.row(name, host, preflight.UNKNOWN, [errors.get(host, "it is not up")])
            for name, host in wanted
        ],
    }


async def rehearse(call: Call, faults: int) -> Answer:
    daemon = call.daemon
    cluster = call.daemon.settlement.cluster
    if faults < 1:
        raise BadRequest("faults is at least 1")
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
        raise UnknownGroup(f"there is no group {name}", "sundog status lists the groups")
    return groups[name]


HANDLERS = {"preview": foretell, "obstacles": obstacles, "preflight": dry_start, "rehearse": rehearse}

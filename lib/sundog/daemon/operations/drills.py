"""The operations of `sundog drill`. Any node takes them, and forwards them to the standby."""

from sundog.config.fields import quoted
from sundog.config.model import Group
from sundog.control.operation_table import BadRequest
from sundog.daemon.operations import Answer, ClientCall, one_line
from sundog.daemon.operations.replicas import locate_kept, require_replica
from sundog.daemon.request_labels import describe_request
from sundog.errors import NotPermitted, SundogError
from sundog.messages import msg

_FORWARDING_TIMEOUT_S = 15.0


async def begin_drill(call: ClientCall, group: str, node: str, by: str) -> Answer:
    configured = _require_group(call, group, node)
    node = node or _choose_standby(call, configured)
    if node != call.daemon.name:
        return await _forward(call, node)
    drill = call.daemon.drills.begin(configured)
    call.log_request(by, describe_request("drill", group), group)
    return dict(drill.as_reply())


async def begin_kept_drill(call: ClientCall, group: str, name: str, node: str, hold: bool, by: str) -> Answer:
    configured = _require_group(call, group, node)
    keeper, kept = await locate_kept(call.daemon, configured, name, node)
    if keeper != call.daemon.name:
        return await _forward(call, keeper)
    drill = call.daemon.drills.begin(configured, kept.name, hold)
    call.log_request(by, describe_request("drill", group, "--kept", kept.name), group)
    return dict(drill.as_reply())


async def show_progress(call: ClientCall, group: str, node: str, id: str) -> Answer:
    if node != call.daemon.name:
        return await _forward(call, node)
    drill = call.daemon.drills.latest.get(group)
    if drill is None or id not in ("", drill.id):
        raise SundogError(
            msg("the drill is not known: the coordinator has restarted, or a later drill has begun"),
            msg("see 'sundog status {group}'", group=one_line(group)),
        )
    return dict(drill.as_reply())


async def abort_drill(call: ClientCall, group: str, node: str, by: str) -> Answer:
    configured = _require_group(call, group, node)
    changed = False
    if node in ("", call.daemon.name) and call.daemon.drills.abort(group, msg("an operator has ended it")):
        changed = True
        call.log_request(by, describe_request("drill", group, "--abort"), group)
    return {"ok": True, "changed": await _change_others(call, configured, node) or changed}


async def clear_result(call: ClientCall, group: str, node: str, by: str) -> Answer:
    configured = _require_group(call, group, node)
    stored = call.daemon.drills.stored
    changed = False
    if node in ("", call.daemon.name) and group in stored.results:
        del stored.results[group]
        changed = True
        call.log_request(by, describe_request("drill", group, "--clear"), group)
        await stored.save()
    return {"ok": True, "changed": await _change_others(call, configured, node) or changed}


def _require_group(call: ClientCall, name: str, node: str) -> Group:
    remedy = msg("test it with 'sundog preflight {name}', or with a switchover", name=name)
    group, _ = require_replica(call.daemon, name, remedy)
    if node and node not in group.nodes:
        raise BadRequest(
            msg("{node} is not among the nodes of group {name}", node=quoted(node), name=name),
            msg("choose one of {nodes}", nodes=", ".join(group.nodes)),
        )
    return group


def _choose_standby(call: ClientCall, group: Group) -> str:
    """Return the first standby that is up, preferably one that is in step, or else one with a complete copy."""
    copies = call.daemon.replication.status(group.name)["copies"]
    standbys = [node for node in copies if copies[node]["role"] == "standby" and node in call.daemon.members()]
    if not standbys:
        raise NotPermitted(
            msg("group {group} has no standby that is up", group=group.name),
            msg("see 'sundog replica list {group}'", group=group.name),
        )
    in_step = [node for node in standbys if copies[node]["in_step"]]
    complete = [node for node in standbys if copies[node]["state"] == "complete"]
    return (in_step or complete or standbys)[0]


async def _change_others(call: ClientCall, group: Group, node: str) -> bool:
    """Forward the request to `node`, or to all nodes of the group that are up. Return whether any has changed."""
    nodes = [node] if node else [other for other in call.daemon.peers.up() if other in group.nodes]
    replies = [await _forward(call, other) for other in nodes if other != call.daemon.name]
    return any(reply["changed"] for reply in replies)


async def _forward(call: ClientCall, node: str) -> Answer:
    if node not in call.daemon.peers.up():
        raise NotPermitted(
            msg("{node}, which has to carry out the request, is down", node=one_line(node)),
            msg("see 'sundog status'"),
        )
    return await call.daemon.peers.ask(node, {**call.params, "op": call.name, "node": node}, _FORWARDING_TIMEOUT_S)


HANDLERS = {
    "drill": begin_drill,
    "drill-kept": begin_kept_drill,
    "drill-progress": show_progress,
    "drill-abort": abort_drill,
    "drill-clear": clear_result,
}

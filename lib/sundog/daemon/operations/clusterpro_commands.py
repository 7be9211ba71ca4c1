"""Operations that only CLUSTERPRO's commands need."""

from dataclasses import replace

from sundog.config.fields import quoted
from sundog.control.operation_table import BadRequest
from sundog.daemon.operations import Answer, ClientCall
from sundog.daemon.status.clusterpro_names import describe_objects
from sundog.daemon.status.resource_settings import group_at_owner
from sundog.messages import msg

_STATUS_TIMEOUT_S = 3.0


async def list_names(call: ClientCall) -> Answer:
    cluster = call.daemon.rollout.cluster
    groups = {name: group_at_owner(cluster, call.daemon.node.ledger, name) for name in cluster.groups}
    return {"ok": True, **describe_objects(replace(cluster, groups=groups), call.daemon.name)}


async def gather_statuses(call: ClientCall, nodes: list[str]) -> Answer:
    daemon = call.daemon
    for node in nodes:
        _require_node(call, node)
    status = daemon.status()
    up = [node for node in set(nodes) if status["nodes"].get(node, {"state": ""})["state"] == "up"]
    replies = await daemon.peers.ask_all({"op": "status"}, up, _STATUS_TIMEOUT_S)
    statuses = {daemon.name: status, **{node: reply["status"] for node, reply in replies.items() if reply.get("ok")}}
    unreached = {node: replies.get(node, {}).get("error", msg("it is down")) for node in nodes if node not in statuses}
    return {"ok": True, "statuses": statuses, "unreached": unreached}


async def shut_down_host(call: ClientCall, node: str, reboot: bool, step: str, by: str) -> Answer:
    daemon = call.daemon
    if node not in ("", daemon.name):
        _require_node(call, node)
        return await daemon.peers.ask(node, {**call.params, "op": call.name})
    if step == "announce":
        await daemon.host_shutdown.announce(reboot)
    elif step == "cancel":
        daemon.host_shutdown.cancel()
    else:
        action = msg("reboot {node}") if reboot else msg("power off {node}")
        call.log_request(by, action.format(node=daemon.name))
        daemon.start_task(daemon.host_shutdown.shut_down_host(reboot, starts_cluster=step == "last"))
    return {"ok": True}


async def shut_down_cluster(call: ClientCall, reboot: bool, by: str) -> Answer:
    call.log_request(
        by,
        msg("stop the cluster, and reboot all nodes") if reboot else msg("stop the cluster, and power off all nodes"),
    )
    await call.daemon.host_shutdown.shut_down_cluster(reboot, by)
    return {"ok": True}


def _require_node(call: ClientCall, node: str) -> None:
    if node not in call.daemon.rollout.cluster.nodes:
        raise BadRequest(msg("there is no node {node}", node=quoted(node)), msg("see 'sundog node list'"))


HANDLERS = {
    "clusterpro-names": list_names,
    "node-statuses": gather_statuses,
    "host-shutdown": shut_down_host,
    "cluster-shutdown": shut_down_cluster,
}

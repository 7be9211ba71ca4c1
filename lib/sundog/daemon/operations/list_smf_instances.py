"""The operation that lists a group's SMF instances on each of its nodes, with the explanation of `svcs -x`."""

from functools import partial

from sundog.daemon.operations import Answer, ClientCall
from sundog.daemon.status.cluster_status import UnknownGroup
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.solaris.smf import DISABLED


async def list_instances(call: ClientCall, group: str, here: bool) -> Answer:
    daemon = call.daemon
    configured = daemon.rollout.cluster.groups.get(group)
    if configured is None:
        raise UnknownGroup(f"there is no group {group}", "see 'sundog group list'")
    entry = daemon.node.ledger.groups.get(group)
    hosts = [daemon.name] if here else [*configured.nodes, *([entry.owner] if entry and entry.owner else [])]
    states = daemon.execution.states(group)
    unhealthy = {
        name: item["said"]
        for name, item in daemon.health_tracker.resource_rows(configured).items()
        if item["state"] == "bad"
    }
    # All instances on a standby are disabled, so an open console page starts no process there.
    fmris = [item.instance(group) for item in configured.resources if states.get(item.name, DISABLED) != DISABLED]
    try:
        explanation = await in_thread(daemon.loop, partial(daemon.execution.smf.explanation, fmris)) if fmris else ""
    except SundogError as error:
        explanation = str(error)
    by_node = {daemon.name: {"resources": states, "ill": unhealthy, "explanation": explanation}}
    replies = await daemon.peers.ask_all(
        {"op": "instances", "group": group, "here": True}, nodes=[node for node in daemon.peers.up() if node in hosts]
    )
    for reply in replies.values():
        by_node.update(reply.get("instances", {}))
    return {
        "ok": True,
        "instances": {node: by_node[node] for node in hosts if node in by_node},
        "missing": {
            node: replies.get(node, {}).get("error", "it is not in the cluster now")
            for node in hosts
            if node not in by_node
        },
    }


HANDLERS = {"instances": list_instances}

"""A group's SMF instances on each of its hosts, with what `svcs -x` says of them."""

from functools import partial

from sundog.daemon.answers.status import UnknownGroup
from sundog.daemon.operations import Answer, Call
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.solaris.smf import DISABLED


async def instances(call: Call, group: str, here: bool) -> Answer:
    daemon = call.daemon
    found = daemon.settlement.cluster.groups.get(group)
    if found is None:
        raise UnknownGroup(f"there is no group {group}", "sundog status lists the groups")
    entry = daemon.node.ledger.groups.get(group)
    hosts = [daemon.name] if here else [*found.nodes, *([entry.owner] if entry and entry.owner else [])]
    states = daemon.execution.states(group)
    ill = {name: one["said"] for name, one in daemon.watched.told(found).items() if one["state"] == "bad"}
    # A standby's instances are all disabled, so an open page costs it no process.
    fmris = [one.instance(group) for one in found.resources if states.get(one.name, DISABLED) != DISABLED]
    try:
        explanation = await in_thread(daemon.loop, partial(daemon.execution.smf.explanation, fmris)) if fmris else ""
    except SundogError as error:
        explanation = str(error)
    told = {daemon.name: {"resources": states, "ill": ill, "explanation": explanation}}
    answers = await daemon.peers.ask_all(
        {"op": "instances", "group": group, "here": True}, nodes=[node for node in daemon.peers.up() if node in hosts]
    )
    for answer in answers.values():
        told.update(answer.get("instances", {}))
    return {
        "ok": True,
        "instances": {node: told[node] for node in hosts if node in told},
        "missing": {
            node: answers.get(node, {}).get("error", "it is not in the cluster now")
            for node in hosts
            if node not in told
        },
    }


HANDLERS = {"instances": instances}

"""Operations that report the downtime of each group, and the readiness of its standbys."""

import os
from typing import Optional

from sundog import runtime
from sundog.config.model import Group
from sundog.core.lead import ledger_planner
from sundog.core.ledger.ledger import NEW_ENTRY, Ledger
from sundog.core.placement import constraints
from sundog.core.placement.constraints import NodeConditions
from sundog.daemon.operations import Answer, ClientCall, SharedCall
from sundog.errors import NotPermitted
from sundog.json_types import Plain
from sundog.messages import edit, msg

_LEADER_TIMEOUT_S = 4.0


async def report_availability(call: ClientCall) -> Answer:
    await call.daemon.history.catch_up()
    return await read_figures(call, list(call.daemon.cluster.groups), await _query_standbys(call))


async def read_figures(call: SharedCall, groups: list[str], standbys: dict[str, Plain]) -> Answer:
    daemon = call.daemon
    past = await daemon.child_runner.call(
        "sundog.incident.availability:read_availability", folder=os.path.dirname(daemon.journal.path), groups=groups
    )
    return {
        "ok": True,
        "until": runtime.current().time(),
        "groups": [{"group": name, **past["groups"][name], "standbys": standbys.get(name)} for name in groups],
        "skipped": past["skipped"],
    }


async def report_standby_readiness(call: ClientCall) -> Answer:
    standbys = _assess_as_leader(call)
    if standbys is None:
        raise NotPermitted(msg("this node is not the leader"), msg("see 'sundog status'"))
    return {"ok": True, "standbys": standbys}


async def _query_standbys(call: ClientCall) -> dict[str, Plain]:
    """Return the leader's view of the standbys, or nothing if no leader of this version replies."""
    standbys = _assess_as_leader(call)
    leader = call.daemon.node.leader
    if standbys is not None or leader is None:
        return standbys or {}
    replies = await call.daemon.peers.ask_all({"op": "standby-readiness"}, [leader], _LEADER_TIMEOUT_S)
    return dict(replies.get(leader, {}).get("standbys", {}))


def _assess_as_leader(call: ClientCall) -> Optional[dict[str, Plain]]:
    node = call.daemon.node
    view = node.leader_view(call.daemon.loop.time())
    if view is None:
        return None
    nodes = ledger_planner.node_availability(view, node.ledger)
    return {name: assess_standbys(group, nodes, node.ledger) for name, group in view.cluster.groups.items()}


def assess_standbys(group: Group, nodes: NodeConditions, ledger: Ledger) -> Plain:
    """Return the nodes, other than the owner, that could take the group over now, and why the others could not."""
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    standbys = [node for node in group.nodes if node != entry.owner]
    reasons = {node: constraints.standby_objection(group, node, nodes, ledger) for node in standbys}
    return {
        "ready": [node for node, reason in reasons.items() if not reason],
        "not_ready": {
            node: edit(reason, lambda text: " ".join(text.split())) for node, reason in reasons.items() if reason
        },
    }


HANDLERS = {"availability": report_availability, "standby-readiness": report_standby_readiness}

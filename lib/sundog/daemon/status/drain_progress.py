"""Derives the progress of a drain, and whether the node can be switched off without harm. Pure."""

from collections.abc import Iterator, Mapping

from sundog.config.model import Cluster, Group
from sundog.control.replies.nodes import DrainedGroup, SwitchOffHazard
from sundog.core.cause import codes
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STOP_FAILED, GroupEntry, Ledger
from sundog.core.ledger.maintenance import find_drain, find_suspension
from sundog.core.placement import survivor_forecast
from sundog.core.placement.constraints import NodeConditions, assume_switchover, node_objection
from sundog.messages import join, msg

BLOCKED = "blocked"
MOVING = "moving"
WAITING = "waiting"
DONE = "done"
_ORDER = (BLOCKED, MOVING, WAITING, DONE)


def list_groups(
    cluster: Cluster, ledger: Ledger, nodes: NodeConditions, node: str, stays: Mapping[str, str]
) -> list[DrainedGroup]:
    """Return the groups that are on the node or have left it by a drain, the blocked ones first.

    `stays` has the reason for each group that a forecast leaves on the node.
    """
    rows: list[DrainedGroup] = []
    for name, group in cluster.groups.items():
        entry = ledger.groups.get(name, NEW_ENTRY)
        if not _concerns_node(entry, node):
            continue
        obstacle = _find_obstacle(group, entry, ledger, nodes, node) or _stay_reason(entry, stays.get(name))
        code, reason = obstacle or ("", "")
        rows.append(
            {
                "group": name,
                "step": BLOCKED if obstacle else _step(entry, node),
                "to": entry.target if entry.owner == node else entry.owner,
                "code": code,
                "reason": reason,
            }
        )
    return sorted(rows, key=lambda row: _ORDER.index(row["step"]))


def _concerns_node(entry: GroupEntry, node: str) -> bool:
    if entry.state == OFFLINE and entry.wanted != ONLINE:
        return False
    return node in (entry.owner, entry.target) or any(
        (cause.code, cause.node) == (codes.DRAINED, node) for cause in entry.causes
    )


def _step(entry: GroupEntry, node: str) -> str:
    if entry.state != ONLINE:
        return MOVING
    return WAITING if entry.owner == node else DONE


def _stay_reason(entry: GroupEntry, reason: str | None) -> tuple[str, str] | None:
    return ("no-node", reason) if reason is not None and entry.state == ONLINE else None


def _find_obstacle(
    group: Group, entry: GroupEntry, ledger: Ledger, nodes: NodeConditions, node: str
) -> tuple[str, str] | None:
    """Return the code and the reason of an obstacle that does not depend on where the other groups go, or None."""
    if entry.state == STOP_FAILED:
        return "stop-failed", entry.reason
    if entry.state == OFFLINE and not entry.target and entry.cause.code != codes.DRAINED:
        return "not-running", entry.reason
    if entry.state != ONLINE or entry.owner != node:
        return None
    if find_suspension(ledger.maintenance, group.name) is not None:
        return "suspended", msg("it is suspended")
    nodes = assume_switchover(nodes)
    objections = {other: node_objection(group, other, nodes, ledger) for other in group.nodes if other != node}
    if all(objections.values()):
        return "no-node", join(
            "; ", (msg("{other}: {text}", other=other, text=text) for other, text in objections.items())
        ) or msg("it has no other node")
    return ("in-use", entry.reason) if entry.cause.code == codes.STOP_ABORTED else None


def find_hazards(
    cluster: Cluster,
    ledger: Ledger,
    present: survivor_forecast.ClusterCondition,
    node: str,
    groups: list[DrainedGroup],
) -> list[SwitchOffHazard]:
    """Return every reason against cutting the node's power now."""
    hazards = []
    if find_drain(ledger.maintenance, node) is None:
        text = msg("groups may start on {node} at any time", node=node)
        hazards.append(_hazard("not-drained", text, msg("run 'sundog node drain {node} --reason TEXT'", node=node)))
    left = [row["group"] for row in groups if row["step"] != DONE]
    # The ledger may have groups that this node's configuration has no longer, or not yet.
    left += [name for name, entry in ledger.groups.items() if name not in cluster.groups and _is_on(entry, node)]
    if left:
        text = msg("not yet online on another node: {left}", left=", ".join(left))
        hazards.append(_hazard("groups-left", text, msg("see 'sundog status'")))
    for name, group in cluster.groups.items():
        entry = ledger.groups.get(name, NEW_ENTRY)
        if any(stray.node == node for stray in entry.strays):
            text = msg("resources of {name} are active outside the cluster on {node}", name=name, node=node)
            hazards.append(_hazard("stray", text, msg("see 'sundog explain {name}'", name=name)))
        if name not in left and _needs_copy_on(group, entry, node):
            text = msg("no other node is known to have the newest data of {name}", name=name)
            hazards.append(_hazard("replica-source", text, msg("see 'sundog replica list'")))
    return [*hazards, *_quorum_hazards(cluster, ledger, present, node)]


def _is_on(entry: GroupEntry, node: str) -> bool:
    return entry.owner == node and entry.state != OFFLINE


def _needs_copy_on(group: Group, entry: GroupEntry, node: str) -> bool:
    """Return whether the group could not start without loss while the node is off."""
    record = entry.replica
    if group.replica is None or record is None or node not in (*group.nodes, record.source):
        return False
    if record.is_shared(node):
        return False  # the pool's group is a hazard for as long as it is on the node
    return not {record.source, *record.final} - {"", node}


def _quorum_hazards(
    cluster: Cluster, ledger: Ledger, present: survivor_forecast.ClusterCondition, node: str
) -> Iterator[SwitchOffHazard]:
    remedy = msg("bring back the missing nodes or quorum devices; see 'sundog quorum status'")
    if ledger.next_voters:
        yield _hazard("voters-changing", msg("the voters are changing"), msg("see 'sundog quorum status'"))
    after = survivor_forecast.forecast_outage(cluster, ledger, present, [node])
    cut_off = [name for name, state in after.states.items() if state == survivor_forecast.CUT_OFF]
    if not after.has_quorum:
        yield _hazard("vote-needed", survivor_forecast.describe_needed_vote(node, after), remedy)
    elif cut_off:
        yield _hazard(
            "cut-off",
            msg("cut off from the leader without {node}: {cut_off}", node=node, cut_off=", ".join(cut_off)),
            msg("see 'sundog link list'"),
        )
    else:
        # Each drained node may be switched off on its own verdict, so the verdicts must hold together.
        drained = [name for name in cluster.nodes if name == node or find_drain(ledger.maintenance, name)]
        together = survivor_forecast.forecast_outage(cluster, ledger, present, drained)
        if not together.has_quorum:
            text = msg("quorum would be lost if all drained nodes were off: {drained}", drained=", ".join(drained))
            yield _hazard("other-drains", text, msg("run 'sundog node resume NODE' for a node that stays on"))


def _hazard(code: str, message: str, remedy: str) -> SwitchOffHazard:
    return {"code": code, "message": message, "remedy": remedy}

"""What an operator asks for, as changes of the ledger, or a refusal that says why. Pure."""

from dataclasses import dataclass, replace
from typing import Iterable, Mapping, Optional

from sundog.config.model import Group
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group import holdings, moves, objections, placement, recovery
from sundog.core.ledger import formats
from sundog.core.ledger.findings import Findings, as_text
from sundog.core.ledger.frames import Ask
from sundog.core.ledger.ledger import OFFLINE, ONLINE, STARTING, STOP_FAILED, STOPPING, GroupEntry, Ledger
from sundog.core.ledger.upkeep import drained, suspended
from sundog.core.place import restarts, stops
from sundog.core.vote import electorate, voters

#: With the first the group goes on if somebody uses it, with the second it stops all the same.
APPLY = "apply"
#: The same with other nodes than before: a leader of the first version does not know it, and could not judge that.
MEMBERS = "apply-members"
#: Move the groups away from nodes that are about to leave the cluster. Its `node` names them, with commas.
VACATE = "vacate"
#: A question: which nodes could take which groups?
FITNESS = "fitness"
#: One request for many groups, in one change of the ledger: its `group` and `node` name them in turn, with commas.
EACH = {"offline-each": "offline", "online-each": "online", "clear-each": "clear"}
_OFFLINE = ("offline", "offline-anyway")
_MOVE = ("move", "move-anyway")
_LEAVE = ("leave-gently", "leave")


@dataclass(frozen=True)
class Outcome:
    ledger: Ledger
    ok: bool
    text: str
    remedy: str = ""
    findings: Optional[Findings] = None
    code: str = ""  # of a refusal


def answered(ask: Ask, ledger: Ledger, found: Findings) -> Outcome:
    """The answer to a question, in the format that every node reads."""
    if ledger.format < formats.SECOND:
        return Outcome(ledger, True, as_text(ask.op, found))
    return Outcome(ledger, True, "", findings=found)


def carry_out(
    ask: Ask,
    ledger: Ledger,
    group: Optional[Group],
    nodes: placement.Nodes,
    present: electorate.Present = electorate.NOTHING_KNOWN,
) -> Outcome:
    """The ledger after the request; the same one when it is refused or changes nothing."""
    if ask.op in (APPLY, MEMBERS):
        return _apply(ask, ledger, present)
    if ask.op == "quorum":
        return answered(ask, ledger, present.findings)
    if group is None and (ask.op not in _OFFLINE or ask.group not in ledger.groups):
        return Outcome(
            ledger, False, f"there is no group {ask.group}", "sundog status lists the groups", code=codes.UNKNOWN_GROUP
        )
    entry = ledger.groups.get(ask.group, GroupEntry())
    if ask.op in _OFFLINE or group is None:
        return _offline(ask, ledger, entry)  # also one that has left the configuration while it ran
    if ask.op == "explain":
        return answered(ask, ledger, Findings(placement.place(group, nodes, ledger).verdicts))
    if ask.op == "online":
        return _online(ask, ledger, group, entry, nodes)
    if ask.op == "restart":
        return _restart(ledger, group, entry, nodes)
    if ask.op in _MOVE:
        return _move(ask, ledger, group, entry, nodes)
    if ask.op in _LEAVE:
        return _leave(ask, ledger, group, entry, nodes)
    if ask.op == "clear":
        return _clear(ask, ledger, entry)
    if ask.op == "accept":
        return _accept(ask, ledger, entry)
    return Outcome(
        ledger,
        False,
        f"{ask.op} is no request",
        "online, offline, move, restart, clear, accept, explain, quorum or apply",
        code=codes.UNKNOWN_REQUEST,
    )


def for_each(ask: Ask, ledger: Ledger, groups: Mapping[str, Group], nodes: placement.Nodes) -> Outcome:
    """As if the groups were asked for one after another. The verdicts name those that are refused."""
    refused = {}
    for name, node in zip(ask.group.split(","), ask.node.split(",")):
        outcome = carry_out(replace(ask, op=EACH[ask.op], group=name, node=node), ledger, groups.get(name), nodes)
        ledger = stops.taken_along(groups, ledger, outcome.ledger)
        if not outcome.ok:
            refused[name] = ""  # hundreds of reasons might not fit into a frame
    return answered(ask, ledger, Findings(refused))


def _apply(ask: Ask, ledger: Ledger, present: electorate.Present) -> Outcome:
    if ask.digest == ledger.config_digest:
        return Outcome(ledger, True, f"configuration {ledger.config_version} is in force already")
    if ask.base not in (ledger.config_digest, ask.digest):
        # What it changes was worked out from another one; or it is the node's own, which was changed by hand.
        return Outcome(
            ledger,
            False,
            f"configuration {ledger.config_version} has come into force, and the node where "
            "this one was applied has not got it",
            "apply it again in a moment, with what has changed "
            "meanwhile; a cluster.yaml that was changed by hand on that node is applied first",
        )
    changed = [name for name in ask.group.split(",") if name]
    extends = holdings.extensible(ask.extends, ledger)
    refused = still_active([name for name in changed if name not in extends], ledger) or _still_there(
        gone(ask.node, ledger), ledger
    )
    if refused is not None:
        return refused
    why = electorate.refusal(ledger, ask.voters, present.answering) if ask.voters else None
    if why is not None:
        return Outcome(
            ledger,
            False,
            f"with these vote holders the cluster would stop: {why}",
            "sundog quorum status; bring back those that are silent, or add others first",
        )
    if ask.op == MEMBERS and voters.ARBITER in {*ledger.voters, *ledger.next_voters, *ask.voters}:
        return Outcome(
            ledger,
            False,
            "nodes cannot come or go while ping targets vote: they break the tie of two that stay the same",
            "apply 'arbiter: none' alone first; sundog quorum status tells when it is done",
        )
    if is_forgetful(ask, ledger, present):
        return Outcome(
            ledger,
            False,
            "none of its vote holders votes now, and a new node could begin a second cluster with them",
            "change who votes when every node has been in the cluster: sundog node list",
        )
    version = ledger.config_version + 1
    ledger = holdings.extended(extends, ledger)
    return Outcome(
        replace(
            holdings.changes(changed, without(gone(ask.node, ledger), ledger)),
            config_version=version,
            config_digest=ask.digest,
        ),
        True,
        f"configuration {version} is accepted",
    )


def is_forgetful(ask: Ask, ledger: Ledger, present: electorate.Present) -> bool:
    """Would a node that comes anew find no holder that knows the ledger? All must promise before a cluster begins.

    One that was added before, and has yet to start for the first time, comes anew as well.
    """
    nodes = ask.node.split(",") if ask.node else present.nodes if ask.voters else ()
    return any(name not in ledger.members for name in nodes) and not any(
        ledger.voters.get(name) == life for name, life in present.answering.items() if name in ask.voters
    )


def gone(nodes: str, ledger: Ledger) -> tuple[str, ...]:
    """The nodes in the ledger that are not among those of a new configuration; "": it has the same as before."""
    return tuple(name for name in ledger.members if nodes and name not in nodes.split(","))


def without(nodes: tuple[str, ...], ledger: Ledger) -> Ledger:
    """Nobody admits them again but a leader whose configuration is in force, and has them (plan.py)."""
    members = {name: member for name, member in ledger.members.items() if name not in nodes}
    return replace(ledger, members=members) if nodes else ledger


def ties(node: str, ledger: Ledger) -> str:
    """What keeps a node in the cluster that is to leave it, as a sentence; "": nothing does."""
    has = [name for name, entry in ledger.groups.items() if entry.owner == node and entry.state != OFFLINE]
    if has:
        return f"{node} has group {', '.join(has)}: {ledger.groups[has[0]].why}"
    return f"{node} votes" if node in ledger.voters or node in ledger.next_voters else ""


def _still_there(nodes: Iterable[str], ledger: Ledger) -> Optional[Outcome]:
    """The refusal of a configuration without these nodes. Who is in no configuration has no lease, vote or device."""
    why = next(filter(None, (ties(node, ledger) for node in nodes)), "")
    return (
        Outcome(
            ledger,
            False,
            f"it cannot leave the cluster yet: {why}",
            "sundog node remove NAME takes groups and vote from it first",
        )
        if why
        else None
    )


def still_active(groups: Iterable[str], ledger: Ledger) -> Optional[Outcome]:
    """The refusal of a configuration that changes the resources of these groups; None: all of them are offline."""
    active = [name for name in groups if ledger.groups.get(name, GroupEntry()).state != OFFLINE]
    return (
        Outcome(
            ledger,
            False,
            f"group {', '.join(active)}: its resources change while it is not offline",
            f"sundog group offline {active[0]} first, and online after; 'sundog apply --yes' does both",
        )
        if active
        else None
    )


def _offline(ask: Ask, ledger: Ledger, entry: GroupEntry) -> Outcome:
    """`digest`: the node that restarts the group for a change. An earlier leader ignores that."""
    gentle = ask.op == _OFFLINE[0]
    requested = Cause(codes.OFFLINE_REQUESTED)
    new = replace(moves.stop(entry, requested, None, gentle), wanted=OFFLINE, target=None)
    if not gentle:
        new = replace(new, gentle=False)
    if entry.state == OFFLINE and entry.wanted != OFFLINE:
        new = new.because(requested)
    if ask.digest and ledger.format >= formats.SECOND:
        new = restarts.begun(entry, ask.digest) if entry.wanted == ONLINE or entry.restarter else entry
    elif entry.restarter:
        causes = [requested if one.code == codes.RESTART_REQUESTED else one for one in new.causes]
        new = replace(new, restarter="").because(*causes)
    where = "is offline" if entry.state == OFFLINE else f"is stopping on {entry.owner}"
    return Outcome(_with(ledger, ask.group, entry, new), True, f"group {ask.group} {where}")


def _restart(ledger: Ledger, group: Group, entry: GroupEntry, nodes: placement.Nodes) -> Outcome:
    name = group.name
    if ledger.format < formats.SECOND:
        return Outcome(
            ledger,
            False,
            "not every host has shown yet that its version of Sundog knows of restarts",
            f"sundog group offline {name}, then online",
        )
    if entry.state != ONLINE:
        return Outcome(
            ledger,
            False,
            f"group {name} is {entry.state}: {entry.why}",
            f"sundog group online {name}",
            code=_maintenance_or(codes.WRONG_STATE, name, "", ledger),
        )
    later = placement.place(group, nodes, ledger.with_group(name, restarts.due(entry)))
    if later.node is None:
        return Outcome(
            ledger,
            False,
            f"group {name} would not start again: {later.reasons}",
            f"sundog explain {name}",
            code=_maintenance_or(codes.CANNOT_PLACE, name, "", ledger),
        )
    if later.node != entry.owner and group.rules.together:
        return Outcome(
            ledger,
            False,
            f"group {name} would not start again on {entry.owner}, and its partners would have to move",
            f"sundog group move {name}",
        )
    return Outcome(
        ledger.with_group(name, restarts.begun(entry, restarts.LEADER)), True, f"group {name} restarts on {later.node}"
    )


def _online(ask: Ask, ledger: Ledger, group: Group, entry: GroupEntry, nodes: placement.Nodes) -> Outcome:
    """`digest`: the node whose restart this ends."""
    if ask.digest and ledger.format >= formats.SECOND and not entry.restarter:
        return Outcome(ledger, True, f"group {ask.group} is {entry.state}: {entry.why}")  # a later request counts
    if ask.node and entry.state in (STARTING, ONLINE) and ask.node != entry.owner:
        return _move(ask, ledger, group, entry, nodes)
    if ask.node and ask.node != entry.owner or entry.state == OFFLINE and ask.node:
        why = placement.objection(group, ask.node, nodes, ledger)
        if why is not None:
            return _refused(ask, ledger, why)
    new = replace(
        entry,
        wanted=ONLINE,
        target=ask.node or entry.target,
        reconfigured=entry.reconfigured and entry.state != OFFLINE,
    )
    if entry.wanted != ONLINE and entry.state == OFFLINE:
        new = new.because(Cause(codes.ONLINE_REQUESTED))
    if entry.state == STOP_FAILED:
        return Outcome(
            _with(ledger, ask.group, entry, replace(new, target=None)),
            True,
            f"group {ask.group} will start when its stop on {entry.owner} is over: {entry.why}",
        )
    if entry.state in (STARTING, ONLINE):
        new = replace(new, target=None)
    where = (
        f"is {entry.state} on {entry.owner}"
        if entry.state in (STARTING, ONLINE)
        else f"starts on {ask.node}"
        if ask.node
        else "starts"
    )
    if entry.cause.code == codes.WAITS_FOR_FENCE:
        where = f"starts when {entry.owner} is fenced"
    if objections.is_lost(entry, ledger):
        where = f"is not serving: its owner {entry.owner} is down, and the failover has to wait"
    return Outcome(_with(ledger, ask.group, entry, new), True, f"group {ask.group} {where}")


def _move(ask: Ask, ledger: Ledger, group: Group, entry: GroupEntry, nodes: placement.Nodes) -> Outcome:
    gentle = ask.op not in (_MOVE[1], _LEAVE[1])
    if group.rules.together and gentle and entry.state == STOPPING and entry.target and ask.node in ("", entry.target):
        return Outcome(ledger, True, f"group {ask.group} is on its way to {entry.target}")
    if entry.state not in (STARTING, ONLINE) and (gentle or not entry.gentle):
        return Outcome(
            ledger,
            False,
            f"group {ask.group} is {entry.state}: {entry.why}",
            f"sundog group online {ask.group}",
            code=_maintenance_or(codes.WRONG_STATE, ask.group, "", ledger),
        )
    if ask.node == entry.owner:
        return Outcome(ledger, True, f"group {ask.group} is on {entry.owner} already")
    others = [ask.node] if ask.node else placement.others(group, nodes, ledger)
    reasons = [(node, placement.objection(group, node, nodes, ledger)) for node in others]
    target = next((node for node, why in reasons if why is None), None)
    if target is None:
        return _refused(ask, ledger, "; ".join(f"{node}: {why}" for node, why in reasons) or "it has no other node")
    cause = Cause(codes.SHUTDOWN, entry.owner or "") if ask.op in _LEAVE else Cause(codes.MOVE_REQUESTED, target)
    new = replace(moves.stop(entry, cause, target, gentle), wanted=ONLINE)
    if not gentle:
        new = replace(new, gentle=False)
    text = f"group {ask.group} moves from {entry.owner} to {target}"
    partners = [name for name in group.rules.together if ledger.groups.get(name, GroupEntry()).state != OFFLINE]
    text += f", together with {', '.join(partners)}" if partners else ""
    return Outcome(_with(ledger, ask.group, entry, new), True, text)


def _leave(ask: Ask, ledger: Ledger, group: Group, entry: GroupEntry, nodes: placement.Nodes) -> Outcome:
    """Its owner's coordinator ends: it goes to another node, or stops where none takes it, and is wanted as before.

    What stopped without the ledger's knowledge would be taken to run there still, and the node be fenced for it.
    """
    moved = _move(ask, ledger, group, entry, nodes)
    if not moved.ok and entry.state == STOPPING and entry.cause.code in codes.SHUTDOWNS:
        return Outcome(ledger, True, f"group {ask.group} is stopping with another group")
    if moved.ok or entry.state not in (STARTING, ONLINE):
        return moved
    new = moves.stop(entry, Cause(codes.SHUTDOWN_NO_NODE, entry.owner or ""), None, ask.op == _LEAVE[0])
    text = f"group {ask.group} stops on {entry.owner}: {moved.text}"
    return Outcome(_with(ledger, ask.group, entry, new), True, text)


def _clear(ask: Ask, ledger: Ledger, entry: GroupEntry) -> Outcome:
    new = recovery.cleared(entry, ask.node)
    if entry.state == STOP_FAILED:
        new = replace(new, state=STOPPING, gentle=False).because(Cause(codes.STOP_RETRIED))
    return Outcome(_with(ledger, ask.group, entry, new), True, f"failures of group {ask.group} are forgotten")


def _accept(ask: Ask, ledger: Ledger, entry: GroupEntry) -> Outcome:
    """Its pools are not those that they were, on purpose: what its owner has counts, or what its next one finds."""
    what = ", ".join(one for one in entry.known if one in entry.holds) or "its pools"
    text = (
        f"group {ask.group} is known by what it has on {entry.owner}"
        if entry.state == ONLINE
        else f"group {ask.group} takes what its next start finds as {what}"
    )
    return Outcome(_with(ledger, ask.group, entry, replace(entry, known={})), True, text)


def _refused(ask: Ask, ledger: Ledger, why: str) -> Outcome:
    return Outcome(
        ledger,
        False,
        f"group {ask.group} cannot go there: {why}",
        f"sundog explain {ask.group}; what is mended there counts half a minute later",
        code=_maintenance_or(codes.CANNOT_PLACE, ask.group, ask.node, ledger),
    )


def _maintenance_or(code: str, group: str, node: str, ledger: Ledger) -> str:
    """Return the code of a refusal: IN_MAINTENANCE if the group is suspended or the node is drained, else `code`."""
    is_held = suspended(ledger.upkeep, group) is not None or bool(node) and drained(ledger.upkeep, node) is not None
    return codes.IN_MAINTENANCE if is_held else code


def _with(ledger: Ledger, name: str, old: GroupEntry, new: GroupEntry) -> Ledger:
    return ledger if new == old else ledger.with_group(name, new)

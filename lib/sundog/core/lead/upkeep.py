"""Maintenance, as the leader sees to it: what is suspended stays as it is, and a drained node is emptied. Pure.

A suspension takes nothing from what keeps two owners apart: owners are deposed, and fenced, as ever. It only keeps the
leader from stopping or placing a group, so whatever it is, and however long, no group runs twice.
"""

from dataclasses import replace
from typing import Callable, Mapping, Union

from sundog.config.model import Cluster
from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group import moves, placement
from sundog.core.lead.draft import Draft, View
from sundog.core.lead.requests import Outcome
from sundog.core.ledger import formats, whys
from sundog.core.ledger.ledger import OFFLINE, ONLINE, STARTING, STOPPING, GroupEntry, Ledger, shortened
from sundog.core.ledger.requests import BeginMaintenance, EndMaintenance
from sundog.core.ledger.upkeep import CLUSTER, done, drained, held, key, subject, suspended

TOO_EARLY = (
    "not every host has shown yet that its version of Sundog knows of maintenance",
    "upgrade those that 'sundog log' names with FORMAT-WAITS; after a start it takes a few seconds",
)
_VACATE_PAUSE_S = 30.0


def carry_out(
    request: Union[BeginMaintenance, EndMaintenance], cluster: Cluster, ledger: Ledger, nodes: placement.Nodes
) -> Outcome:
    name = key(request.group, request.node)
    is_part = request.group in cluster.parts
    unknown = (request.node and request.node not in cluster.nodes) or (
        request.group and not is_part and request.group not in cluster.groups
    )
    if unknown and name not in ledger.upkeep:
        return Outcome(ledger, False, f"there is no {name}", "sundog status lists groups and nodes")
    if isinstance(request, EndMaintenance):
        return _resume(request, name, ledger)
    if ledger.format < formats.SECOND:
        return Outcome(ledger, False, *TOO_EARLY)
    busy = [] if request.node or is_part or unknown else _on_their_way(request.group, cluster, ledger, nodes)
    if busy:
        return Outcome(
            ledger,
            False,
            f"{', '.join(busy)}: on its way, and would stay down",
            "try again when it is online; or 'sundog group offline' it first",
        )
    new = request.record
    if new is None:
        return Outcome(ledger, False, "the request has no valid maintenance record", "sundog suspend --help")
    old = ledger.upkeep.get(name)
    replaced = f"; this replaces: {old}" if old is not None and str(old) != str(new) else ""
    return Outcome(
        replace(ledger, upkeep={**ledger.upkeep, name: new}), True, f"{subject(name)} is {done(name)}: {new}{replaced}"
    )


def try_again(request: BeginMaintenance, view: View, ledger: Ledger) -> None:
    """A drain does not wait out the pause of a group that was in use at an earlier attempt."""
    view.holdups.forget(name for name, entry in ledger.groups.items() if entry.owner == request.node)


def try_soon(view: View, draft: Draft) -> None:
    """An operator waits for the nodes that leave, and asks again and again: not each time may interrupt a group."""
    view.holdups.shorten(
        view.now + _VACATE_PAUSE_S,
        (name for name, entry in draft.ledger.groups.items() if entry.owner in draft.vacated),
    )


def _resume(request: EndMaintenance, name: str, ledger: Ledger) -> Outcome:
    """`expired_at`: the end that has passed; another one that was set since does not end with it."""
    old = ledger.upkeep.get(name)
    left = {one: entry for one, entry in ledger.upkeep.items() if one != name}
    # The operator must not leave in the belief that all is protected again.
    around = (CLUSTER, key(request.group.partition(".")[0]))
    others = [subject(one) for one in sorted(left) if name == CLUSTER or one in around]
    still = shortened(f"; still in maintenance: {', '.join(others)}") if others else ""
    if old is None or request.expired_at not in (None, old.until):
        return Outcome(ledger, True, f"{subject(name)} is not in maintenance{still}")
    return Outcome(replace(ledger, upkeep=left), True, f"{subject(name)} is in service again{still}")


def followed(cluster: Cluster, ledger: Ledger) -> Ledger:
    """Without what the configuration in force has no more."""
    names = {CLUSTER, *map(key, cluster.groups), *(key(node=node) for node in cluster.nodes)}
    names.update(name for name in ledger.upkeep if name.partition(" ")[2] in cluster.parts)
    if ledger.config_digest != cluster.digest or ledger.upkeep.keys() <= names:
        return ledger
    return replace(ledger, upkeep={name: one for name, one in ledger.upkeep.items() if name in names})


def _on_their_way(group: str, cluster: Cluster, ledger: Ledger, nodes: placement.Nodes) -> list[str]:
    """Groups that a suspension would keep offline in the middle of a move or start."""
    found = []
    for name in [group] if group else sorted(cluster.groups):
        entry = ledger.groups.get(name, GroupEntry())
        starts = (
            entry.state == OFFLINE
            and held(ledger.upkeep, name) is None
            and (nodes.awaited or placement.place(cluster.groups[name], nodes, ledger).node is not None)
        )
        if entry.restarter or (entry.wanted == ONLINE and (entry.state in (STARTING, STOPPING) or starts)):
            found.append(name)
    return found


def keeps(ledger: Ledger, groups: Mapping[str, object]) -> dict[str, str]:
    """Group -> why no node takes it, for placement."""
    if not ledger.upkeep:
        return {}
    found = {name: held(ledger.upkeep, name) for name in groups}
    return {
        name: whys.objection(Cause(codes.SUSPENDED, detail=str(one))) for name, one in found.items() if one is not None
    }


def away(ledger: Ledger, nodes: Mapping[str, object]) -> dict[str, str]:
    """Node -> why it takes no group, for placement."""
    found = {name: drained(ledger.upkeep, name) for name in nodes} if ledger.upkeep else {}
    return {name: f"it is drained: {one}" for name, one in found.items() if one is not None}


def empty(view: View, draft: Draft, nodes: placement.Nodes) -> None:
    """The next group goes from each drained node when the one before is online elsewhere, the largest last.

    What no other node takes goes on there: stopped it would serve nobody.
    """
    for node in view.cluster.nodes if draft.ledger.upkeep else ():
        one = drained(draft.ledger.upkeep, node)
        if one is None:
            continue
        if any(_is_being_drained(entry, node) for entry in draft.ledger.groups.values()):
            continue
        draft.ledger = next_leaves(
            view.cluster,
            nodes,
            draft.ledger,
            node,
            Cause(codes.DRAINED, node, detail=str(one)),
            lambda name: view.holdups.waits(view.now, name),
        )


def _is_being_drained(entry: GroupEntry, node: str) -> bool:
    """Is the group on its way from the drained node to the target that it was given?"""
    return (
        entry.state != ONLINE
        and entry.wanted == ONLINE
        and [(one.code, one.node) for one in entry.causes] == [(codes.DRAINED, node)]
    )


def next_leaves(
    cluster: Cluster, nodes: placement.Nodes, ledger: Ledger, node: str, cause: Cause, in_use: Callable[[str], bool]
) -> Ledger:
    """The ledger in which one more group leaves the drained node; the same one if none can."""
    here = [
        cluster.groups[name]
        for name, entry in ledger.groups.items()
        if entry.owner == node
        and entry.state == ONLINE
        and name in cluster.groups
        and suspended(ledger.upkeep, name) is None
        and not any(map(in_use, (name, *cluster.groups[name].rules.together)))
    ]
    for group in placement.smallest_first(here, node, cluster):
        target = placement.place(group, nodes, ledger).node
        if target is not None:
            return ledger.with_group(group.name, moves.stop(ledger.groups[group.name], cause, target, True))
    return ledger

"""Nodes whose coordinators are about to end: when they may go, and whose votes are passed on before. Pure.

Such a node says so in its heartbeats. While others serve it goes when a majority is left without it; where none would
be, the voters first change to those that answer and stay (electorate.py). So disabling one coordinator after the other
takes the lease of nobody who serves, and the last one has the majority that an orderly end needs.
"""

from typing import Iterable, Mapping

from sundog.core.lead.draft import View
from sundog.core.lead.requests import Outcome
from sundog.core.ledger.effects import Effect, Journal
from sundog.core.ledger.ledger import OFFLINE, STOP_FAILED, Ledger
from sundog.core.ledger.requests import QueryShutdown
from sundog.core.member.membership import Membership
from sundog.core.vote import electorate, voters

#: Why a node that is about to end takes no group, by groups; those in no group's nodes say it by the mark alone.
LEAVING = "its coordinator is being stopped"
MARK = "/leaves"
#: Who is told to end within so many seconds of another ends with it: the votes stay as they are, for the next start.
TOGETHER_S = 3.0
#: Seconds that a node which leaves may take to stop its groups before it counts as one that stays.
_PATIENCE_S = 60.0


def since(now: float, peers: Membership, before: Mapping[str, float]) -> dict[str, float]:
    """The nodes that say that they leave, and since when they have been heard to."""
    return {
        node: before.get(node, now)
        for node, peer in peers.peers.items()
        if peer.beat is not None and LEAVING in peer.beat.unfit.values()
    }


def _owners(view: View, ledger: Ledger) -> set[str]:
    """The nodes that need a lease."""
    owners = {entry.owner for entry in ledger.groups.values() if entry.state != OFFLINE and entry.owner is not None}
    return owners - {node for node in ledger.detached if _has_disarmed(view, node, ledger)}


def _has_disarmed(view: View, node: str, ledger: Ledger) -> bool:
    """A detached node needs its lease until it has learned that it is detached."""
    beat = view.peers.peers[node].beat
    one = ledger.detached[node]
    return (
        beat is None
        or not ledger.members[node].joined
        or (beat.incarnation == one.incarnation and beat.version >= one.version)
    )


def _serving(view: View, ledger: Ledger) -> set[str]:
    """Those that need a majority for longer than their own end takes."""
    return {
        owner
        for owner in _owners(view, ledger)
        if view.now >= view.leaving.get(owner, view.now) + _PATIENCE_S or owner not in view.leaving
    }


def passing(view: View, ledger: Ledger) -> frozenset[str]:
    """The nodes whose votes are to go to those that stay, if these need them."""
    idle = view.leaving.keys() - _owners(view, ledger)
    return (
        frozenset(node for node in idle if view.now >= view.leaving[node] + TOGETHER_S)
        if _serving(view, ledger)
        else frozenset()
    )


def answer(request: QueryShutdown, view: View, ledger: Ledger, present: electorate.Present) -> Outcome:
    """May this node end now? The empty text says so."""
    others = _owners(view, ledger) - {request.node}
    going = (view.leaving.keys() - others) | {request.node}
    staying = electorate.without(present.answering, going)
    if request.node not in ledger.detached and any(
        entry.owner == request.node and entry.state not in (OFFLINE, STOP_FAILED) for entry in ledger.groups.values()
    ):
        return Outcome(ledger, True, f"{request.node} has been given a group just then")
    if not others:
        return Outcome(ledger, True, "")
    if not voters.agree(voters.in_force(ledger, {}), staying):
        return Outcome(ledger, True, f"{_listed(others)} would have no majority of votes without {_listed(going)}")
    late = [node for node in others if not _knows(view, node, ledger)]
    return Outcome(ledger, True, f"{_listed(late)} has yet to learn who votes" if late else "")


def told(before: Ledger, after: Ledger, parting: frozenset[str]) -> list[Effect]:
    """An operator must know which hosts the next start needs."""
    gone = before.voters.keys() - after.next_voters.keys()
    if before.next_voters or not after.next_voters or not gone & parting:
        return []
    return [
        Journal(
            "VOTES-PASSED-ON",
            "warning",
            f"{_listed(gone)}: ended, ending or silent. Until they are back "
            f"the cluster decides, and starts, by a majority of {_listed(after.next_voters)}",
        )
    ]


def _knows(view: View, node: str, ledger: Ledger) -> bool:
    """Whoever is to lead alone stands only when it knows that nobody else is needed."""
    peer = view.peers.peers.get(node)
    return peer is None or peer.beat is None or peer.beat.version >= ledger.version


def _listed(nodes: Iterable[str]) -> str:
    return ", ".join(sorted(nodes))

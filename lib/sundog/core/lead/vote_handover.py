"""Decides when a node that is shutting down may exit, and hands its vote over first if necessary.

A node announces its shutdown in its heartbeats. While other nodes run groups, it may exit only if they keep quorum
without it. If they would not, the voters first change to those that respond and stay (core/vote/voter_changes.py).
Disabling one coordinator after another therefore never costs a serving node its lease, and the last node still has the
quorum that it needs for an orderly stop.

Nodes that shut down together also exit together, after the last stop. A power failure takes the quorum devices too, so
only the nodes' own votes can be relied on to record that stop.
"""

from collections.abc import Iterable, Mapping

from sundog.config.model import Group
from sundog.core.lead import fence_requests
from sundog.core.lead.operator_requests import RequestOutcome
from sundog.core.lead.planning_types import LeaderView
from sundog.core.ledger.ledger import OFFLINE, STOP_FAILED, STOPPING, Ledger
from sundog.core.member.membership import NEVER, Membership
from sundog.core.messages.effects import Effect, JournalMessage
from sundog.core.messages.requests import QueryShutdown
from sundog.core.replica import data_placement
from sundog.core.vote import voter_changes, voters
from sundog.messages import msg

#: The reason why a node that shuts down takes no group.
SHUTDOWN_REASON = msg("its coordinator is being stopped")
#: Nodes that are told to shut down within this many seconds of each other exit together. The voters then stay unchanged
#: for the next start.
TOGETHER_S = 3.0
#: Seconds after the start of a source's shutdown for which a final round to a distant standby may delay it.
_DISTANT_ROUND_S = 60.0


def track_shutdowns(now: float, peers: Membership, before: Mapping[str, float]) -> dict[str, float]:
    """Return the nodes that announce their shutdown, each with the time at which the leader first heard that."""
    return {
        node: before.get(node, now)
        for node, peer in peers.peers.items()
        if peer.beat is not None and peer.beat.unfit.is_leaving
    }


def _lease_holders(view: LeaderView, ledger: Ledger) -> set[str]:
    """Return the nodes that need a lease."""
    owners = {entry.owner for entry in ledger.groups.values() if entry.state != OFFLINE and entry.owner is not None}
    gone = {node for node in view.leaving if not _is_heard(view, node, ledger)}
    return owners - gone - {node for node in ledger.detached if _has_disarmed(view, node, ledger)}


def _is_heard(view: LeaderView, node: str, ledger: Ledger) -> bool:
    member = ledger.members.get(node)
    heard_at = NEVER if member is None else view.peers.last_frame_at(node, member.boot_id)
    return view.now < heard_at + view.cluster.timing.timeout_s


def _has_disarmed(view: LeaderView, node: str, ledger: Ledger) -> bool:
    """Return whether a detached node can do without a lease. It needs one until it has learned that it is detached."""
    beat = view.peers.peers[node].beat
    record = ledger.detached[node]
    return (
        beat is None
        or not ledger.members[node].joined
        or (beat.incarnation == record.incarnation and beat.version >= record.version)
    )


def _serving_nodes(view: LeaderView, ledger: Ledger) -> set[str]:
    """Return the nodes that need quorum for longer than their own shutdown takes."""
    return {
        owner
        for owner in _lease_holders(view, ledger) - find_stopping_owners(view.leaving, ledger)
        if owner not in view.leaving or view.now >= view.leaving[owner] + TOGETHER_S
    }


def nodes_handing_over(view: LeaderView, ledger: Ledger) -> frozenset[str]:
    """Return the nodes whose votes are handed over, if the remaining nodes need that for quorum."""
    idle = view.leaving.keys() - _lease_holders(view, ledger)
    return (
        frozenset(node for node in idle if view.now >= view.leaving[node] + TOGETHER_S)
        if _serving_nodes(view, ledger)
        else frozenset()
    )


def pending_final_rounds(node: str, ledger: Ledger) -> list[str]:
    """Return the replicated groups whose final round the node has yet to send or receive."""
    return [
        name
        for name, entry in ledger.groups.items()
        if entry.state in (STOPPING, OFFLINE)
        and entry.replica is not None
        and entry.replica.source
        and not entry.replica.is_final_over
        and node in (entry.replica.source, *entry.replica.following)
    ]


def pending_distant_rounds(node: str, groups: Mapping[str, Group], ledger: Ledger) -> dict[str, str]:
    """Return the source of each of the node's offline groups whose final round is on its way to a distant standby.

    No start waits for that round. But when a whole site shuts down, the distant copy is the only one that remains.
    """
    joined = {name for name, member in ledger.members.items() if member.joined}
    return {
        name: entry.replica.source
        for name, entry in ledger.groups.items()
        if entry.state == OFFLINE
        and entry.replica is not None
        and entry.replica.source in joined
        and not entry.replica.outdated
        and name in groups
        and node in groups[name].nodes
        and joined.intersection(data_placement.served_later(groups[name], entry.replica))
    }


def answer_shutdown_query(
    request: QueryShutdown, view: LeaderView, ledger: Ledger, present: voter_changes.VoterPresence
) -> RequestOutcome:
    """Return the reason why the node may not exit yet, as the text of the reply. An empty text lets it exit."""
    others = _lease_holders(view, ledger) - {request.node}
    going = (view.leaving.keys() - others) | {request.node}
    staying = voter_changes.without_voters(present.answering, going)
    if request.node not in ledger.detached and any(
        entry.owner == request.node
        and entry.state not in (OFFLINE, STOP_FAILED)
        and not (entry.state == STOPPING and entry.waits_for)  # the groups that it waits for decide
        for entry in ledger.groups.values()
    ):
        return RequestOutcome(ledger, True, msg("{node} has just been assigned a group", node=request.node))
    unsent = pending_final_rounds(request.node, ledger)
    unsent += [
        name
        for name, source in pending_distant_rounds(request.node, view.cluster.groups, ledger).items()
        if source in going and view.now < view.leaving.get(source, view.now) + _DISTANT_ROUND_S
    ]
    if unsent:
        return RequestOutcome(
            ledger, True, msg("the final round of group {group} has not been sent yet", group=unsent[0])
        )
    # A long lease that stayed in the ledger would delay the eviction of a node that is off.
    unfinished = (ledger.long_leases.keys() & view.leaving.keys()) - ledger.active_owners()
    unfinished |= others & (view.leaving.keys() - _serving_nodes(view, ledger))
    awaited = [node for node in unfinished if _is_heard(view, node, ledger)]
    if awaited == [request.node]:
        return RequestOutcome(ledger, True, msg("its long lease has not ended yet"))
    if awaited:
        nodes = _join_names([node for node in awaited if node != request.node])
        return RequestOutcome(ledger, True, msg("the shutdown of {nodes} has not finished", nodes=nodes))
    if not others:
        return RequestOutcome(ledger, True, "")
    if targets := fence_requests.list_heard_targets(view):
        return RequestOutcome(ledger, True, msg("{node} is being fenced", node=targets[0]))
    sets = (*voters.active_sets(ledger, {}), voter_changes.voters_to_hand_over(ledger, present.answering))
    if not voters.has_quorum(sets, staying):
        return RequestOutcome(
            ledger,
            True,
            msg("{nodes} would lose quorum without {leaving}", nodes=_join_names(others), leaving=_join_names(going)),
        )
    late = [node for node in others if not _has_newest_ledger(view, node, ledger)]
    return RequestOutcome(
        ledger,
        True,
        msg("{nodes} has not received the new voter set yet", nodes=_join_names(late)) if late else "",
    )


def journal_entries(before: Ledger, after: Ledger, parting: frozenset[str]) -> list[Effect]:
    """Log a handover of votes, because the operator must know which nodes the next cluster start needs."""
    gone = before.admitted_voters.keys() - after.next_voters.keys()
    if before.next_voters or not after.next_voters or not gone & parting or after.set_aside:
        return []
    return [
        JournalMessage(
            "VOTES-PASSED-ON",
            "warning",
            msg(
                "{nodes}: stopped, stopping or silent. Until they are back, the cluster needs a majority of "
                "{voters} to run and to start",
                nodes=_join_names(gone),
                voters=_join_names(after.next_voters),
            ),
        )
    ]


def _has_newest_ledger(view: LeaderView, node: str, ledger: Ledger) -> bool:
    """Return whether the node has the newest ledger.

    A node must know that it needs no other vote before it can lead alone.
    """
    peer = view.peers.peers.get(node)
    return peer is None or peer.beat is None or peer.beat.version >= ledger.version


def _join_names(nodes: Iterable[str]) -> str:
    return ", ".join(sorted(nodes))


def find_stopping_owners(leaving: Iterable[str], ledger: Ledger) -> set[str]:
    """Return those of the nodes in `leaving` that have groups, all of which are stopping."""
    serving = {entry.owner for entry in ledger.groups.values() if entry.state not in (OFFLINE, STOPPING)}
    return {node for node in leaving if node in ledger.active_owners() and node not in serving}

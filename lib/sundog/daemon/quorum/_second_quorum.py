"""Finds out whether the nodes that a forced quorum gives up could form a quorum by themselves.

The result only warns the operator, so it errs towards a warning. The lost side is taken to include every quorum device
that is attached to one of its nodes, even one that the survivors read, and the ping tie-breaker.

The lost nodes may have a newer ledger than the survivors. To choose one, they needed a majority of a voter set that
the survivors know, or the vote of a survivor. A survivor remembers its vote, unless its vote file was lost or restored
from an older copy. A lost file shows in the store ID, but a restored one may not. Half of the votes therefore gets a
warning whenever a vote of the other half could have been set aside.
"""

from collections.abc import Collection, Sequence

from sundog.config._dispensable_votes import list_dispensable
from sundog.config.model import Cluster
from sundog.control.replies.quorum import SecondQuorum
from sundog.core.lead.forced_quorum import Survivor
from sundog.core.ledger.ledger import Ledger
from sundog.core.vote import voters


def find_second_quorum(
    cluster: Cluster, ledger: Ledger, survivors: Sequence[Survivor], lost: Collection[str]
) -> SecondQuorum | None:
    """Return the voters of the lost side and why they may suffice, or None. `ledger` is the survivors' newest."""
    if not lost:
        return None
    known = {*voters.configured_names(cluster), *ledger.admitted_voters, *ledger.next_voters}
    nodes = known.intersection(lost)
    devices = {
        name
        for name in known.difference(lost, (survivor.node for survivor in survivors))
        if any(cluster.is_attached(node, name) for node in lost)
    }
    cause = _find_cause(cluster, ledger, survivors, nodes | devices)
    if cause is None:
        return None
    # Quorum devices cannot lead. If they have all the votes of that side, a node without a vote uses them.
    return {"nodes": sorted(nodes or lost), "devices": sorted(devices), "cause": cause}


def _find_cause(cluster: Cluster, ledger: Ledger, survivors: Sequence[Survivor], side: set[str]) -> str | None:
    """Return the code of the reason why these voters may be a quorum, or None if there is no such reason."""
    configured = voters.configured_set(cluster)
    # One set is enough: a change of voters may have been completed or undone without the survivors.
    sets = voters.active_sets(ledger, configured)
    has_majority = any(_is_majority(side, voting) for voting in sets)
    # Nodes that an earlier forced quorum has given up still count on the voters from before it.
    is_left_behind = not side.isdisjoint(ledger.written_off)
    if (has_majority or is_left_behind) and _is_majority(side, configured):
        return "majority"
    if has_majority:
        is_set_aside_decisive = ledger.set_aside and not _is_majority(side, ledger.admitted_voters)
        return "set-aside" if is_set_aside_decisive else "moved-votes"
    forgetful = {report.node for report in survivors if not _remembers_votes(ledger, report)}
    if is_left_behind or any(_is_majority(side | forgetful, voting) for voting in sets):
        return "unknown-votes"
    if _could_gain_majority(cluster, ledger, side):
        return "possibly-set-aside"
    return None


def _is_majority(side: set[str], voting: Collection[str]) -> bool:
    return 2 * len(side.intersection(voting)) > len(voting)


def _remembers_votes(ledger: Ledger, survivor: Survivor) -> bool:
    """Return whether the survivor still has the vote file with which it has voted."""
    named = {**ledger.admitted_voters, **ledger.next_voters}.get(survivor.node)
    return named in (survivor.life, voters.NO_STORE) and ledger.distrusted.get(survivor.node) != named


def _could_gain_majority(cluster: Cluster, ledger: Ledger, side: set[str]) -> bool:
    """Return whether these voters become a majority if another voter's vote is set aside."""
    admitted = ledger.admitted_voters.keys()
    return any(_is_majority(side, admitted - {name}) for name in list_dispensable(cluster, admitted))

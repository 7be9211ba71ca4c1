"""Voter sets and majorities (rule 1; the section on voters in docs/developer/timing.md).

The ledger itself names its voters. A voter set maps each voter's name to its store ID, the random ID that its vote file
or partition label received when it was created. A voter that has lost its store has a new store ID and counts as a
different voter, because it no longer remembers what it promised.
"""

from collections.abc import Container, Iterable, Mapping
from typing import Any

from sundog.config.model import Cluster
from sundog.core.ledger.ledger import Ledger

VoterSet = Mapping[str, str]  # voter -> store ID

#: The store ID in the configuration's voter set, which applies until a ledger names store IDs.
ANY_STORE = "*"
#: The store ID of a voter that has not responded yet. It counts towards the size of the set, but cannot vote.
NO_STORE = ""
#: The name of the ping tie-breaker's vote, and its only store ID: it stores nothing that could be lost
#: (core/vote/ping_tie_breaker.py).
ARBITER = "arbiter"
PING = "ping"
#: The suffix of a store ID that replaced a lost store. Such a store votes only if the ledger names it.
AFTER_LOSS_SUFFIX = "+"


def configured_names(cluster: Cluster) -> tuple[str, ...]:
    """Return the configuration's voters: the voting nodes by name, then the quorum devices by name, then
    the tie-breaker.
    """
    return (
        *sorted(node.name for node in cluster.nodes.values() if node.votes),
        *sorted(cluster.holders),
        *((ARBITER,) if cluster.arbiter is not None else ()),
    )


def configured_set(cluster: Cluster) -> VoterSet:
    """Return the voter set of a new cluster, whose ledger names none yet."""
    return dict.fromkeys(configured_names(cluster), ANY_STORE)


def active_sets(ledger: Ledger | None, before: VoterSet) -> tuple[VoterSet, ...]:
    """Return the voter sets in each of which a majority must accept `ledger`. `before` applies while no ledger names a
    set.

    There are two sets during a change of voters, which both the old and the new set must choose (Ongaro & Ousterhout,
    2014, In Search of an Understandable Consensus Algorithm, section 6: joint consensus).
    """
    if ledger is None or not ledger.voters:
        return (before,)
    return (ledger.voters, ledger.next_voters) if ledger.next_voters else (ledger.voters,)


def is_valid_store(named: str, store_id: str) -> bool:
    """Return whether a reply from this store ID is a vote, if the voter set has the store ID `named` for the voter."""
    return not store_id.endswith(AFTER_LOSS_SUFFIX) if named == ANY_STORE else named == store_id != NO_STORE


def majority(voters: VoterSet) -> int:
    return len(voters) // 2 + 1


def majority_value[Value](sets: Iterable[VoterSet], values: Mapping[str, tuple[str, Value]]) -> Value | None:
    """Return the highest value that a majority of every set has reached, or None if some set has no majority.

    `values` maps each voter to the store ID that replied and its value.
    """
    lowest: Any = None
    for voters in sets:
        counted: list[Any] = [
            values[voter][1]
            for voter, named in voters.items()
            if voter in values and is_valid_store(named, values[voter][0])
        ]
        counted.sort(reverse=True)
        if len(counted) < majority(voters):
            return None
        value = counted[majority(voters) - 1]
        lowest = value if lowest is None else min(lowest, value)
    result: Value | None = lowest
    return result


def has_quorum(sets: Iterable[VoterSet], store_ids: VoterSet) -> bool:
    """Return whether these voters, with their store IDs, are a majority of every set."""
    return majority_value(sets, {voter: (store_id, 0) for voter, store_id in store_ids.items()}) is not None


def can_reach_quorum(sets: Iterable[VoterSet], without: Iterable[str]) -> bool:
    """Return whether every set can still reach a majority without these voters."""
    out = set(without)
    return all(len(set(voters) - out) >= majority(voters) for voters in sets)


def is_any_required(sets: Iterable[VoterSet], names: Container[str]) -> bool:
    """Return whether, in some set, every majority includes at least one of these voters."""
    return any(sum(voter not in names for voter in voter_set) < majority(voter_set) for voter_set in sets)


def has_vote(sets: Iterable[VoterSet], voter: str, store_id: str) -> bool:
    """Return whether this store ID of the voter has a vote in any of the sets."""
    return any(voter in voters and is_valid_store(voters[voter], store_id) for voters in sets)


def ballot_owner(node: str, store_id: str) -> str:
    """Return the name under which a node begins ballots.

    The name includes the store ID, so that a node that has lost its store never reuses a ballot.
    """
    return f"{node}/{store_id}"

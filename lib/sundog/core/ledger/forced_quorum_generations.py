"""Generations of the ledger. Each `sundog quorum force` begins a new one, which voids all earlier ones (rule 16).

A cluster that was never forced is in generation 0. A ballot's number contains its generation. Every comparison of
ballots, including those in the slots of quorum disks and witnesses, therefore ranks a later generation above any
history of an earlier one. Ledger versions are comparable only within one generation.
"""

from collections.abc import Mapping

from sundog.records import dataclass

#: Number of timeouts for which every survivor must have run without a leader, before quorum can be forced.
LISTEN_TIMEOUTS = 2
_BALLOTS_PER_GENERATION = 1 << 64
_MICROSECONDS = 1_000_000
#: The number of abandoned generations that ledgers and nodes remember.
MAX_ABANDONED = 4


@dataclass(frozen=True)
class ForcedQuorum:
    """The record of the forced quorum that began a ledger's generation."""

    generation: int
    version: int  # of the generation's first ledger, which no ballot has chosen
    at: int  # seconds since 1970, by the clock of the node where the command was run
    by: str
    survivors: Mapping[str, int]  # node -> the incarnation of the coordinator that took part
    #: The members whose recorded boot the operator has declared ended. Each stays listed until it is admitted again.
    written_off: tuple[str, ...] = ()


@dataclass(frozen=True)
class Abandonment:
    """The fact that a generation was given up, and so supersedes no other (core/lead/abandoned_takeover.py)."""

    generation: int
    survivors: tuple[str, ...] = ()  # empty if it was learned from a ledger that has dealt with their copies


def next_generation(known: int, now_us: int) -> int:
    """Return a generation above `known` for a quorum that is forced at the wall-clock time `now_us`, in microseconds.

    Two partitions that are forced independently get different numbers, in the order of their wall clocks.
    """
    return now_us if now_us > known else known + 1 + now_us % _MICROSECONDS


def ballot_generation(ballot: tuple[int, str]) -> int:
    return ballot[0] // _BALLOTS_PER_GENERATION


def ballot_number(ballot: tuple[int, str]) -> int:
    """Return the number of a ballot within its generation."""
    return ballot[0] % _BALLOTS_PER_GENERATION


def first_ballot(generation: int) -> tuple[int, str]:
    """Return the ballot under which survivors store the first ledger.

    It belongs to no node, and is below all that nodes begin.
    """
    return generation * _BALLOTS_PER_GENERATION, ""


def is_outdated(theirs: int, ours: int) -> bool:
    """Return whether a frame or block belongs to an earlier generation, and must be ignored (rule 16)."""
    return theirs < ours


def supersedes(theirs: int, ours: int) -> bool:
    """Return whether a frame or block shows a later generation, so that this node must leave its own (rule 16)."""
    return theirs > ours

"""Generations of the ledger: each `sundog quorum force` begins one, and nothing of an earlier one counts (rule 16).

A cluster that was never forced is in generation 0. A ballot's number contains its generation, so that every comparison
of ballots, also in the slots of disks and witnesses, ranks a later generation above any history of an earlier one.
Ledger versions are comparable only within one generation.
"""

from dataclasses import dataclass
from typing import Mapping

_BALLOTS = 1 << 64  # in one generation
_MICROSECONDS = 1_000_000


@dataclass(frozen=True)
class Forced:
    """How the generation of a ledger began."""

    generation: int
    version: int  # of its first ledger, which no ballot has chosen
    at: int  # seconds since 1970, by the clock of the node where the command was typed
    by: str
    survivors: Mapping[str, int]  # node -> the incarnation of the coordinator that took part
    #: Members whose boot in the ledger the operator has declared to be over, until they are admitted again.
    written_off: tuple[str, ...] = ()


def following(known: int, now_us: int) -> int:
    """The generation of a forced quorum at this time of day, in microseconds, above every one that is `known`.

    Two sides that are forced without knowing of each other are ordered by their wall clocks, and get different numbers.
    """
    return now_us if now_us > known else known + 1 + now_us % _MICROSECONDS


def of_ballot(ballot: tuple[int, str]) -> int:
    return ballot[0] // _BALLOTS


def ballot_number(ballot: tuple[int, str]) -> int:
    """The number of a ballot within its generation."""
    return ballot[0] % _BALLOTS


def first_ballot(generation: int) -> tuple[int, str]:
    """The ballot under which survivors keep the first ledger. It is no node's, and below all that nodes begin."""
    return generation * _BALLOTS, ""


def is_outdated(theirs: int, ours: int) -> bool:
    """Rule 16: is a frame or a block of an earlier generation, so that it must be ignored?"""
    return theirs < ours


def supersedes(theirs: int, ours: int) -> bool:
    """Rule 16: does a frame or a block show a later generation, so that this node must leave its own?"""
    return theirs > ours

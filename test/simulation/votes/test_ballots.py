"""The simulator's Paxos checker reports a diverged ledger, and raises no false alarm."""

from dataclasses import replace

import pytest

from simulation.checks.chosen_ledgers import LedgerChain, LedgerDiverged
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.frames import Block

ONE = Ledger(version=1, config_version=1)
OTHER = Ledger(version=1, config_version=2)


def block(writer: str, number: int, ledger: Ledger) -> Block:
    return Block(writer, (number, writer), (number, writer), ledger, ledger.version)


@pytest.fixture
def chosen() -> list[tuple[Ledger, Ledger]]:
    return []


@pytest.fixture
def ballots(chosen: list[tuple[Ledger, Ledger]]) -> LedgerChain:
    return LedgerChain(("a", "b", "c"), lambda before, after: chosen.append((before, after)))


def accept(ballots: LedgerChain, holder: str, one: Block, begun: tuple[int, str] = (0, "")) -> None:
    ballots.accept(holder, f"{holder}.1", one, max(begun, one.mbal))


def test_a_value_is_chosen_by_a_majority_under_one_ballot(
    ballots: LedgerChain, chosen: list[tuple[Ledger, Ledger]]
) -> None:
    accept(ballots, "a", block("n1", 1, ONE))
    assert chosen == []
    accept(ballots, "b", block("n1", 1, ONE))
    assert chosen == [(Ledger(), ONE)]
    assert ballots.latest is ONE


def test_votes_under_different_ballots_do_not_add_up(ballots: LedgerChain, chosen: list[tuple[Ledger, Ledger]]) -> None:
    accept(ballots, "a", block("n1", 1, ONE))
    accept(ballots, "b", block("n2", 2, OTHER))
    assert chosen == []


def test_a_write_below_a_begun_ballot_is_not_accepted(
    ballots: LedgerChain, chosen: list[tuple[Ledger, Ledger]]
) -> None:
    accept(ballots, "a", block("n1", 1, ONE))
    accept(ballots, "b", block("n1", 1, ONE), begun=(2, "n2"))
    assert chosen == []


def test_second_value_for_a_chosen_version_is_a_divergence(ballots: LedgerChain) -> None:
    for holder in ("a", "b"):
        accept(ballots, holder, block("n1", 1, ONE))
    accept(ballots, "b", block("n2", 2, OTHER))
    with pytest.raises(LedgerDiverged):
        accept(ballots, "c", block("n2", 2, OTHER))


def test_same_value_under_a_higher_ballot_is_no_divergence(ballots: LedgerChain) -> None:
    for holder in ("a", "b"):
        accept(ballots, holder, block("n1", 1, ONE))
    for holder in ("b", "c"):
        accept(ballots, holder, block("n2", 2, replace(ONE)))


def test_two_values_under_one_ballot_are_a_divergence(ballots: LedgerChain) -> None:
    accept(ballots, "a", block("n1", 1, ONE))
    with pytest.raises(LedgerDiverged):
        accept(ballots, "b", block("n1", 1, OTHER))


def test_ledger_without_a_majority_does_not_count_as_chosen(ballots: LedgerChain) -> None:
    accept(ballots, "a", block("n1", 1, ONE))
    assert ballots.why_not_chosen(ONE)
    accept(ballots, "b", block("n1", 1, ONE))
    assert ballots.why_not_chosen(ONE) is None and ballots.why_not_chosen(OTHER)


def test_ledger_accepted_by_one_voter_stays_open_until_it_is_chosen(ballots: LedgerChain) -> None:
    accept(ballots, "a", block("n1", 1, ONE))
    assert ballots.possible_ledgers() == [Ledger(), ONE]
    accept(ballots, "b", block("n1", 1, ONE))
    assert ballots.possible_ledgers() == [ONE]


def test_ballot_binds_when_the_first_other_voter_accepts_it() -> None:
    bound: list[str] = []
    ballots = LedgerChain(("a", "b", "c"), lambda before, after: None, binds=bound.append)
    ballots.accept("a", "a.1", Block("x", (2, "x"), (1, "x"), ONE, 1), (2, "x"))
    accept(ballots, "x", block("x", 2, ONE))
    assert not bound  # only begun, and accepted only by its own writer
    accept(ballots, "a", block("x", 2, ONE))
    accept(ballots, "b", block("x", 2, ONE))
    accept(ballots, "b", block("y", 3, ONE))
    assert bound == ["x", "y"]

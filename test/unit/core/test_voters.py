"""Voters: which responses form a majority, and the steps by which the leader changes the set of voters."""

from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from simulation.world import World
from sundog.config._dispensable_votes import list_dispensable
from sundog.config.model import Cluster
from sundog.core.lead.operator_requests import removal_obstacle
from sundog.core.ledger import formats, incarnation
from sundog.core.ledger.ledger import Ledger, Member
from sundog.core.member import join
from sundog.core.messages.frames import Block
from sundog.core.vote import voter_changes, voters
from sundog.core.vote.paxos import merge_blocks, required_sets
from sundog.core.vote.voter_changes import VoterPresence

ABC = {"a": "1", "b": "1", "c": "1"}
LEDGER = Ledger(4, 1, "d", voters=ABC)


def step(ledger: Ledger, wanted: tuple[str, ...], **present: object) -> voter_changes.ReconfigurationStep:
    return voter_changes.next_step(ledger, wanted, VoterPresence(**present))  # type: ignore[arg-type]


def test_response_with_another_store_id_is_not_a_vote() -> None:
    assert voters.has_quorum((ABC,), {"a": "1", "b": "1"})
    assert not voters.has_quorum((ABC,), {"a": "1", "b": "2"})
    assert not voters.has_quorum(({"a": "1", "b": ""},), {"a": "1", "b": ""})


def test_configured_voters_accept_any_store_id_except_one_created_after_a_loss() -> None:
    new = dict.fromkeys(ABC, voters.ANY_STORE)
    assert voters.has_quorum((new,), {"a": "7", "b": "8"})
    assert not voters.has_quorum((new,), {"a": "7", "b": "8+"})


def test_during_a_change_both_sets_must_have_a_majority() -> None:
    sets = voters.active_sets(replace(LEDGER, next_voters={"c": "1", "d": "1", "e": "1"}), {})
    assert not voters.has_quorum(sets, dict.fromkeys("ab", "1"))
    assert not voters.has_quorum(sets, dict.fromkeys("de", "1"))
    assert voters.has_quorum(sets, dict.fromkeys("acd", "1"))


def test_a_candidate_needs_the_sets_of_the_newest_ledger_that_it_has_found() -> None:
    older = Block("n1", (3, "n1"), (1, "n1"), LEDGER, 4)
    newer = Block("n2", (2, "n2"), (2, "n2"), replace(LEDGER, voters={"d": "1"}), 4)
    assert required_sets((older,), {}) == (ABC,)
    assert required_sets((older, newer), {}) == ({"d": "1"},)
    assert required_sets((Block("n3", (9, "n3")),), {"x": voters.ANY_STORE}) == ({"x": voters.ANY_STORE},)


@given(
    st.dictionaries(st.sampled_from("abcdefg"), st.integers(0, 9)),
    st.lists(st.sets(st.sampled_from("abcdefg"), min_size=1), min_size=1, max_size=2),
)
def test_reached_value_is_the_highest_that_a_majority_of_each_set_has(
    values: dict[str, int], sets: list[set[str]]
) -> None:
    answers = {name: ("1", value) for name, value in values.items()}
    found = voters.majority_value([dict.fromkeys(one, "1") for one in sets], answers)
    least = [
        value
        for value in range(10)
        if all(2 * sum(values.get(name, -1) >= value for name in one) > len(one) for one in sets)
    ]
    assert found == (max(least) if least else None)


def test_the_first_ledger_names_a_set_of_the_configurations_size() -> None:
    first = step(Ledger(), ("a", "b", "c"), answering={"a": "1", "b": "1"}).ledger
    assert first.voters == {"a": "1", "b": "1", "c": ""}


def test_a_change_goes_through_both_sets_and_ends_with_the_new_one() -> None:
    answering = {**ABC, "d": "1"}
    both = step(LEDGER, ("b", "c", "d"), answering=answering).ledger
    assert (both.voters, set(both.next_voters)) == (ABC, {"b", "c", "d"})
    after = step(both, ("b", "c", "d"), answering=answering).ledger
    assert (after.voters, after.next_voters) == (both.next_voters, {})
    assert step(after, ("b", "c", "d"), answering=answering).ledger is after


def test_a_change_waits_for_the_configuration_the_newcomer_and_a_majority_and_says_so() -> None:
    assert "configuration" in step(LEDGER, ("a", "b"), answering=ABC, agreed=False).waits
    assert "no contact yet with d" in step(LEDGER, ("b", "c", "d"), answering=ABC).waits
    assert "silent: b, c" in step(LEDGER, ("a", "b"), answering={"a": "1"}).waits


def test_voter_with_a_new_store_id_is_readmitted_but_a_distrusted_one_is_not() -> None:
    answering = {**ABC, "c": "2+"}
    assert step(LEDGER, ("a", "b", "c"), answering=answering).ledger.next_voters == answering
    out = step(LEDGER, ("a", "b", "c"), answering={"a": "1", "b": "1"}, suspects={"c": "1"}).ledger
    assert out.distrusted == {"c": "1"} and out.next_voters == {"a": "1", "b": "1"}
    done = step(out, ("a", "b", "c"), answering=ABC).ledger
    assert step(done, ("a", "b", "c"), answering=ABC).ledger.next_voters == {}
    assert step(done, ("a", "b", "c"), answering=answering).ledger.next_voters == answering


def test_last_node_does_not_depend_on_a_quorum_disk_until_another_node_returns() -> None:
    names = ("n1", "n2", "n3", "disk1")
    there = {"n1": "a", "n2": "b", "disk1": "d"}
    kinds = {"devices": frozenset({"disk1"}), "leaving": frozenset({"n2"}), "handing_over": frozenset({"n2"})}
    whole = Ledger(1, voters={**there, "n3": "c"})
    assert step(whole, names, answering=there, **kinds).ledger.next_voters == {"n1": "a"}
    alone = Ledger(1, voters={"n1": "a"})
    assert not step(alone, names, answering=there, **kinds).ledger.next_voters
    assert step(alone, names, answering=there, devices=frozenset({"disk1"})).ledger.next_voters == there


def build_cluster(nodes: str, disks: str = "", **sites: tuple[str, ...]) -> Cluster:
    world = World().nodes(*nodes)
    for disk in disks:
        world.disk(disk)
    return (world.sites(sites) if sites else world).cluster


@pytest.mark.parametrize(
    ("nodes", "disks", "sites", "dispensable"),
    [
        ("ab", "", {}, ""),
        ("abc", "", {}, ""),
        ("abcd", "", {}, "abcd"),
        ("abc", "x", {}, "abcx"),
        ("abcd", "x", {}, ""),
        ("abcd", "xy", {}, "xy"),
        ("abcd", "", {"east": ("a", "b"), "west": ("c", "d")}, ""),
        ("abcd", "", {"east": ("a", "b"), "west": ("c",), "north": ("d",)}, "ab"),
        ("abc", "x", {"east": ("a", "b"), "west": ("c", "x")}, ""),
    ],
)
def test_only_an_even_set_has_votes_to_spare_and_no_side_gains_a_majority(
    nodes: str, disks: str, sites: dict[str, tuple[str, ...]], dispensable: str
) -> None:
    assert list_dispensable(build_cluster(nodes, disks, **sites), [*nodes, *disks]) == [*dispensable]


def test_the_vote_of_a_silent_voter_is_set_aside() -> None:
    ledger = replace(LEDGER, voters={**ABC, "d": "1"})
    present = VoterPresence(ABC, silent=frozenset("d"))
    after = voter_changes.next_step(ledger, (*"abcd",), present, build_cluster("abcd")).ledger
    assert (after.set_aside, after.next_voters) == ({"d": "1"}, ABC)


def test_no_vote_is_set_aside_beside_the_ping_tie_breaker() -> None:
    assert list_dispensable(build_cluster("ab", "x"), [*"abx", voters.ARBITER]) == []


D_ASIDE = replace(LEDGER, set_aside={"d": "1"}, format=formats.NEWEST)


def step_among_four(ledger: Ledger, answering: str, silent: str = "") -> Ledger:
    present = VoterPresence(dict.fromkeys(answering, "1"), silent=frozenset(silent))
    return voter_changes.next_step(ledger, (*"abcd",), present, build_cluster("abcd")).ledger


def test_a_voter_that_is_set_aside_keeps_its_store_id_while_another_falls_silent() -> None:
    assert step_among_four(D_ASIDE, "ab", silent="c") == D_ASIDE
    assert removal_obstacle("d", D_ASIDE)


def test_a_voter_that_is_set_aside_delays_no_removal_of_another() -> None:
    assert step(D_ASIDE, (*"abd",), answering=ABC).ledger.next_voters == dict.fromkeys("abd", "1")


def test_a_returning_voter_takes_the_place_of_a_silent_one_by_a_joint_change() -> None:
    joint = step_among_four(D_ASIDE, "abd", silent="c")
    assert (joint.voters, sorted(joint.next_voters), sorted(joint.set_aside)) == (ABC, [*"abd"], [*"cd"])
    final = step_among_four(joint, "abd", silent="c")
    assert (sorted(final.voters), final.next_voters, final.set_aside) == ([*"abd"], {}, {"c": "1"})


def test_the_ping_tie_breaker_waits_for_a_voter_that_is_set_aside() -> None:
    voting = {"a": "1", "x": "1", "y": "1"}
    ledger = replace(LEDGER, voters=voting, set_aside={"b": "1"}, format=formats.NEWEST)
    present = VoterPresence({**voting, voters.ARBITER: voters.PING})
    result = voter_changes.next_step(ledger, ("a", "b", voters.ARBITER), present, build_cluster("ab"))
    assert result.ledger is ledger and "silent: b" in result.waits


def test_configuration_with_silent_voters_is_refused_unless_they_are_new() -> None:
    assert "silent: b" in (voter_changes.check_configuration(LEDGER, ("a", "b"), {"a": "1", "c": "1"}) or "")
    assert voter_changes.check_configuration(LEDGER, ("a", "d", "e"), {"a": "1"}) is None
    assert voter_changes.check_configuration(LEDGER, ("a", "b", "c"), {}) is None


def test_voter_keeps_the_newer_ledger_and_the_higher_ballot_of_a_writer() -> None:
    kept = Block("n1", (5, "n1"), (5, "n1"), LEDGER, 4, 10, timeout_s=6.0)
    blank = Block("n1", counter=11)
    assert merge_blocks(kept, blank) == replace(kept, counter=11)
    begun = merge_blocks(kept, Block("n1", (6, "n1")))
    assert (begun.mbal, begun.bal, begun.version, begun.ledger) == ((6, "n1"), (5, "n1"), 4, LEDGER)
    assert merge_blocks(None, blank) is blank


def test_new_boot_without_a_higher_start_count_is_a_restored_host() -> None:
    backed_up = incarnation.next_incarnation(0, booted=True)
    admitted = incarnation.next_incarnation(backed_up, booted=False)
    ledger = LEDGER.with_member("n1", Member("boot2", admitted, "host"))
    assert not join.is_restored("n1", "boot3", incarnation.next_incarnation(admitted, booted=True), ledger)
    put_back = incarnation.next_incarnation(backed_up, booted=True)
    for _ in range(9):  # however often its coordinator is restarted
        assert join.is_restored("n1", "boot3", put_back, ledger)
        put_back = incarnation.next_incarnation(put_back, booted=False)
    assert not join.is_restored("n1", "boot2", admitted, ledger) and not join.is_restored("n2", "boot", 1, ledger)


def test_nodes_are_needed_if_quorum_devices_are_not_a_majority_of_every_set() -> None:
    assert voters.is_any_required(({"n1": "1", "d1": "1"},), ("n1",))
    assert not voters.is_any_required(({"n1": "1", "d1": "1", "d2": "1"},), ("n1",))
    assert voters.is_any_required(({"d1": "1"}, {"n1": "1", "n2": "1"}), ("n1", "n2"))

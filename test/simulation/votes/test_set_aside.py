"""An even set of voters does without a silent one, and loses no majority by that."""

from dataclasses import replace
from itertools import combinations

import pytest

from simulation.checks.liveness import LivenessChecker
from simulation.groups.test_shutdown import shut_down
from simulation.scenarios import backup
from simulation.votes.test_forced_quorum import L, force, lose_all_but
from simulation.world import World
from sundog.core.messages.requests import ReplaceNode

FOUR = ("n1", "n2", "n3", "n4")


def build(count: int = 4, has_disk: bool = False, seed: int = 1) -> World:
    world = World(seed).nodes(*(f"n{number + 1}" for number in range(count)))
    return (world.disk() if has_disk else world).group("web", on="n1").group("db", on="n2").settle().run(3)


def fail(world: World, voter: str) -> World:
    return (world.disk_fails(voter) if voter in world.partitions else world.power_off(voter)).run(2 * L)


def list_aside(world: World) -> list[str]:
    return sorted(world.invariants.latest.set_aside)


def await_groups(world: World) -> World:
    return world.run(until=lambda: all(map(world.online, world.cluster.groups)), within_s=60)


@pytest.mark.parametrize(
    ("count", "has_disk", "failures"),
    [
        (4, False, ("n4", "n3")),
        (4, False, ("n1", "n2")),
        (3, True, ("n1", "n2")),
        (3, True, ("n3", "disk1")),
        (3, True, ("disk1", "n1")),
        (6, False, ("n1", "n2", "n3")),
    ],
)
def test_half_of_the_voters_may_fail_in_a_row(count: int, has_disk: bool, failures: tuple[str, ...]) -> None:
    world = build(count, has_disk)
    for voter in failures:
        fail(world, voter)
    assert list_aside(await_groups(world)) == [failures[0]]
    assert world.run(10 * L).resets == 0
    world.heal()
    for node in world.machines:
        world.boot(node)
    assert list_aside(world.run(until=world.has_all_voters)) == []


@pytest.mark.parametrize("returning", list(combinations(FOUR, 3)))
def test_any_configured_majority_starts_the_cluster_after_a_total_outage(returning: tuple[str, ...]) -> None:
    world = fail(fail(build(), "n4"), "n3")
    assert list_aside(world) == ["n4"]
    world.power_off("n1").power_off("n2").run(L)
    for node in returning:
        world.boot(node)
    await_groups(world).run(until=lambda: set(world.voters()) == set(returning))


def test_voters_that_fail_and_return_in_turn_cost_no_healthy_host() -> None:
    world = build()
    LivenessChecker(world)
    for pause_s in (0.0, 0.05, 0.2, 0.5, 1.0, 3.0):
        for first, second in (("n4", "n3"), ("n3", "n4")):
            assert list_aside(fail(world, first)) == [first]
            fail(world.boot(first).run(until=lambda node=first: world.joined(node)).run(pause_s), second)
            assert list_aside(world) == [second]
            world.boot(second).run(until=world.has_all_voters).run(L)
    assert world.resets == 0 and (world.online("web"), world.online("db")) == ("n1", "n2")


def test_an_odd_set_keeps_its_silent_voters() -> None:
    assert len(fail(fail(build(5), "n5"), "n4").run(10 * L).voters()) == 5


def test_no_site_gains_a_majority() -> None:
    world = World(1).nodes(*FOUR).group("web", on="n1").sites({"east": FOUR[:2], "west": FOUR[2:]}).settle().run(3)
    assert set(fail(world, "n4").run(10 * L).voters()) == set(FOUR)


def test_a_host_that_is_restored_meanwhile_still_loses_its_vote() -> None:
    world = build()
    put_back = backup(world, "n4")
    fail(world.run(5).power_off("n4").boot("n4").run(10), "n4")
    assert list_aside(world) == ["n4"]
    put_back()
    world.boot("n4").run(10 * L)
    assert "n4" in world.invariants.latest.distrusted and "n4" not in world.invariants.latest.voter_names


def test_a_replacement_revokes_the_vote_that_is_set_aside() -> None:
    world = fail(build(), "n4").run(5 * L)
    assert world.await_reply(world.submit(ReplaceNode("n4", world.invariants.latest.config_version), at="n1")).ok
    assert world.run(L).boot("n4").run(10 * L).invariants.latest.voter_names == set(FOUR[:3])


def test_a_configuration_that_depends_on_that_vote_is_refused() -> None:
    world = fail(build(), "n4")
    nodes = {name: replace(node, votes=int(name in ("n1", "n4"))) for name, node in world.cluster.nodes.items()}
    assert not world.await_reply(world.apply(replace(world.cluster, nodes=nodes), "n1")).ok


def test_the_last_node_needs_no_disk_after_a_shutdown() -> None:
    world = fail(build(3, has_disk=True), "n3")
    shut_down(world, "n2")
    assert set(world.run(L).voters()) == {"n1"} and list_aside(world) == []
    assert world.codes["VOTES-PASSED-ON"] == 1


def test_a_node_that_is_set_aside_after_its_shutdown_has_handed_nothing_over() -> None:
    world = build()
    shut_down(world, "n4")
    assert list_aside(world.run(3 * L)) == ["n4"] and "VOTES-PASSED-ON" not in world.codes


def test_a_forced_quorum_begins_with_no_vote_set_aside() -> None:
    world = force(lose_all_but(fail(build(), "n4"), "n2"), "n2")
    assert await_groups(world).invariants.latest.voter_names == {"n2"}


@pytest.mark.parametrize(("named", "is_complete"), [("new+", True), ("other", False)])
def test_a_store_that_replaced_a_lost_one_has_its_history_while_its_vote_is_set_aside(named, is_complete):
    roll = fail(build(), "n4").machines["n1"].node.voting.roll
    roll.store_id = "new+"
    others = {"n2": "b", "n3": "c", "n4": "d"}
    roll.learn_ledger(replace(roll.ledger, voters=others, next_voters={}, set_aside={"n1": named}))
    assert (roll.has_vote, roll.has_complete_history) == (False, is_complete)

"""The votes stay at a site that has taken over, move on request, and return with the groups."""

import pytest

from simulation.site_layouts import LAYOUTS, Layout, add_hosts
from simulation.votes.test_forced_quorum import L, lose_all_but, try_force
from simulation.world import World
from sundog.core.messages.requests import MoveVotes
from sundog.core.vote import voters

CASES = {
    **LAYOUTS,
    "a node at each of three sites": Layout({"east": ("n1",), "west": ("n2",), "north": ("n3",)}),
    "one vote each": Layout({"east": ("n1",), "west": ("n2",)}),
}


def build(name: str, own_group: str = "") -> World:
    layout = CASES[name]
    world = add_hosts(World(1), layout).group("db", on=layout.sites["east"][0])
    if own_group:
        world.group("own", on=own_group)
    return world.sites(layout.sites).settle().run(3 * L)


def place(world: World, node: str, command: str = "move") -> World:
    assert world.await_reply(world.ask(command, "db", node, at=node)).ok
    return world.run(until=lambda: world.online("db") == node)


def take_over(world: World, site: str) -> World:
    nodes = world.cluster.sites[site]
    assert try_force(lose_all_but(world, *nodes).run(2 * L), nodes[0]) == ""
    world.run(until=lambda: world.entry("db").state == "offline", within_s=120).run(2 * L)
    place(world, nodes[0], "online").heal()
    for key in world.machines:
        world.boot(key)
    return world.run(until=lambda: all(map(world.joined, world.machines))).run(5 * L)


def has_configured_voters(world: World) -> bool:
    return set(world.voters()) == set(voters.configured_names(world.cluster))


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("remote standby", {"n3"}),
        ("remote pair", {"n3", "n4", "w1"}),
        ("remote voter", {"n1"}),
        ("three sites", {"n3"}),
        ("one vote each", {"n2"}),
    ],
)
def test_the_surviving_site_outlasts_a_wan_cut_until_the_failback(name: str, expected: set[str]) -> None:
    world = take_over(build(name), "west")
    west = world.cluster.sites["west"]
    assert set(world.voters()) == expected
    resets = world.resets
    for node in west:
        world.cut(node, *sorted(world.machines.keys() - set(west)))
    for device in world.partitions.values():
        device.unreachable.update(west)
    assert (world.run(10 * L).resets, world.online("db")) == (resets, west[0])
    place(world.heal().run(5 * L), world.cluster.sites["east"][0])
    assert has_configured_voters(world.run(10 * L)) and world.resets == resets


@pytest.mark.parametrize("name", ["third place", "a node at each of three sites"])
def test_votes_that_survive_the_loss_of_any_site_return_at_once(name: str) -> None:
    assert has_configured_voters(take_over(build(name), "west"))


def test_the_main_site_takes_over_from_the_site_that_has_the_votes() -> None:
    assert has_configured_voters(take_over(take_over(build("remote standby"), "west"), "east"))


def test_a_group_of_the_remote_site_does_not_keep_the_votes_there() -> None:
    world = place(build("remote standby", own_group="n3"), "n3")
    world.submit(MoveVotes("west"))
    assert set(world.run(10 * L).voters()) == {"n3"}
    assert has_configured_voters(place(world, "n1").run(10 * L)) and world.online("own") == "n3" and not world.resets


@pytest.mark.parametrize("after_s", [0.05, 0.2, 0.5, 1.0])
def test_the_move_survives_the_death_of_the_leader(after_s: float) -> None:
    world = place(build("remote pair"), "n3")
    leader = world.leader()
    world.submit(MoveVotes("west"), at="n3")
    world.run(after_s).power_off(leader).run(15 * L)
    assert set(world.voters()) == {"n3", "n4", "w1"} and world.online("db") in ("n3", "n4")

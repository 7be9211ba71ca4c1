"""Two hosts with the same name or hostid: the second takes nothing from the first, and is refused."""

import pytest

from simulation.world import World


@pytest.fixture
def world() -> World:
    return World(seed=1).nodes("n1", "n2", "n3").group("web", on="n1").group("db", on="n2")


@pytest.mark.parametrize("name", ["n1", "n2", "n3"])
def test_a_second_host_with_a_nodes_name_leaves(world: World, name: str) -> None:
    world.settle().run(5)
    thief = world.add_machine("thief", name, "hostid-thief")
    thief.power_on()
    world.run(until=lambda: bool(thief.left))
    world.run(10)
    assert (world.online("web"), world.online("db")) == ("n1", "n2") and world.resets == 0


@pytest.mark.parametrize("name", ["n1", "n2"])
def test_clone_of_a_live_host_takes_nothing_from_it(world: World, name: str) -> None:
    """A virtual machine was cloned, so even its hostid is the same, as it would be after a reboot."""
    world.settle().run(5)
    copy = world.add_machine("copy", name, f"hostid-{name}")
    copy.power_on()
    world.run(until=lambda: bool(copy.left))
    world.run(10)
    assert (world.online("web"), world.online("db")) == ("n1", "n2") and world.resets == 0


@pytest.mark.parametrize("incarnation", [0, 1 << 20])
def test_another_host_with_a_silent_owners_name_does_not_prove_that_the_owner_is_down(
    world: World, incarnation: int
) -> None:
    world.settle().run(5)
    owner = next(node for node in ("n1", "n2") if node != world.leader())
    group = "web" if owner == "n1" else "db"
    world.freeze(owner)
    thief = world.add_machine("thief", owner, "hostid-thief")
    thief.incarnation = incarnation
    thief.power_on()
    world.run(until=lambda: world.online(group) not in (None, owner))
    assert world.stopped(owner, group) == float("-inf"), "it is frozen, and past its deadline"


def test_a_second_host_with_a_nodes_hostid_leaves() -> None:
    world = World(seed=5).nodes("n1", "n2", "n3").nodes("n4", votes=0).group("web", on="n1").build()
    world.machines["n4"].hostid = world.machines["n1"].hostid
    for node in ("n1", "n2", "n3"):
        world.boot(node)
    world.run(until=lambda: world.online("web") == "n1").run(5)
    world.boot("n4").run(until=lambda: bool(world.machines["n4"].left))
    assert world.online("web") == "n1"


@pytest.mark.parametrize("seed", [1, 2, 3, 4, 5, 6])
def test_one_of_two_hosts_with_the_same_hostid_leaves_even_if_it_was_elected(seed: int) -> None:
    world = World(seed).nodes("n1", "n2", "n3").group("web", on="n1").group("db", on="n3").build()
    world.machines["n2"].hostid = world.machines["n1"].hostid
    for node in ("n1", "n2", "n3"):
        world.boot(node)
    twins = world.machines["n1"], world.machines["n2"]
    world.run(until=lambda: any(one.left for one in twins))
    world.run(until=lambda: bool(world.online("web") and world.online("db"))).run(5)
    assert [one.left for one in twins].count("") == 1 and world.codes["REFUSED"] == 1


def test_renamed_host_waits_until_its_old_name_is_evicted() -> None:
    world = World(seed=1).nodes("n1", "n2", "n3").nodes("n4", votes=0).group("web", on="n2").build()
    world.machines["n4"].hostid = world.machines["n1"].hostid
    world.boot("n1").boot("n2").boot("n3").run(until=lambda: world.online("web") == "n2").run(5)
    world.power_off("n1").boot("n4").run(5)
    assert world.entry("web").owner == "n2" and world.joined("n4") and not world.machines["n4"].left

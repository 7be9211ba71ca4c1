"""An owner that boots again within its lease gets its groups back only if no node has stayed up for them."""

import pytest

from simulation.votes.test_split_pair import pair
from simulation.world import World


@pytest.mark.parametrize("owner, other", [("n1", "n2"), ("n2", "n1")])
@pytest.mark.parametrize("down_s", (0.5, 3.0, 7.0, 20.0))
def test_groups_go_to_the_node_that_stayed_up_however_soon_their_owner_boots(down_s, owner, other):
    world = pair(owners=(owner, owner)).run(10).power_off(owner).run(down_s).boot(owner).run(20)
    assert (world.online("web"), world.online("db")) == (other, other)


def test_owner_that_boots_within_its_long_lease_does_not_get_its_group_back():
    world = pair().cut("n1", "n2").run(15).power_off("n2").run(20).heal().boot("n2").run(10)
    assert world.online("db") == "n1"


def test_group_returns_to_its_owner_if_no_other_node_can_run_it():
    world = pair().run(10)
    world.failing.add(("n1", "db", "start"))
    assert world.power_off("n2").run(1).boot("n2").run(30).online("db") == "n2"


@pytest.mark.parametrize("first, second", [("n1", "n2"), ("n2", "n1")])
@pytest.mark.parametrize("apart_s", (0.0, 7.0))
def test_groups_return_to_their_nodes_after_a_power_cut_of_all(apart_s, first, second):
    world = pair().run(10).power_off("n1").power_off("n2").run(20).boot(first).run(apart_s).boot(second).run(30)
    assert (world.online("web"), world.online("db")) == ("n1", "n2")


def test_node_that_stayed_up_comes_before_another_that_has_rebooted_too():
    world = World(1, 10.0).nodes("n1", "n2", "n3").disk().disk("disk2").group("web", on="n1").group("db", on="n2")
    world.settle().run(20)
    world.power_off("n1").power_off("n2").run(1).boot("n1").boot("n2").run(30)
    assert (world.online("web"), world.online("db")) == ("n3", "n3")

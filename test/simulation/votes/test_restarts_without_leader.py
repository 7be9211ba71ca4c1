"""A coordinator that restarts while its lease cannot be renewed loses no more time than the restart takes."""

import pytest

from simulation.votes.test_split_pair import assert_unharmed, led_by_n1, pair
from simulation.world import World

RESTART_S = 0.4
#: The times from the first fault to the restart. They cover the election, or the first exchange of notes.
DELAYS_S = [round(0.4 + 0.55 * step, 2) for step in range(11)]


def three_nodes(seed):
    world = World(seed, 10.0).nodes("n1", "n2", "n3").group("web", on="n3").group("db", on="n2")
    return led_by_n1(world, seed)


@pytest.mark.parametrize("device", ("disk", "witness"))
@pytest.mark.parametrize("seed, delay_s", list(enumerate(DELAYS_S)))
def test_member_of_a_pair_restarts_after_the_death_of_the_leader(seed, delay_s, device):
    world = pair(device, seed=seed).power_off("n1").run(delay_s).kill_daemon("n2", RESTART_S).run(15)
    assert (world.resets, world.online("web"), world.online("db")) == (0, "n2", "n2")


@pytest.mark.parametrize("node", ("n2", "n3"))
@pytest.mark.parametrize("seed, delay_s", list(enumerate(DELAYS_S)))
def test_one_of_two_remaining_voters_restarts_after_the_death_of_the_leader(seed, delay_s, node):
    world = three_nodes(seed).power_off("n1").run(delay_s).kill_daemon(node, RESTART_S).run(12)
    assert (world.resets, world.online("web"), world.online("db")) == (0, "n3", "n2")


def test_member_restarts_again_and_again_after_the_death_of_the_leader():
    world = pair().power_off("n1")
    for _ in range(4):
        world.run(1.1).kill_daemon("n2", RESTART_S)
    assert world.run(12).resets == 0


@pytest.mark.parametrize("nodes", (["n1"], ["n2"], ["n1", "n2"]), ids="+".join)
@pytest.mark.parametrize("device", ("disk", "witness"))
@pytest.mark.parametrize("seed, delay_s", list(enumerate(DELAYS_S)))
def test_coordinator_of_a_pair_restarts_after_all_links_have_failed(seed, delay_s, device, nodes):
    world = pair(device, seed=seed).cut("n1", "n2").run(delay_s)
    for node in nodes:
        world.kill_daemon(node, RESTART_S)
    assert_unharmed(world.run(12), ("n1", "n2"))


@pytest.mark.parametrize("down_s", (1.0, 2.5, 3.5, 4.0))
@pytest.mark.parametrize("seed, delay_s", list(enumerate(DELAYS_S[:5])))
def test_member_restarts_after_the_leader_has_rebooted_without_links(seed, delay_s, down_s):
    world = pair(seed=seed).power_off("n1").cut("n1", "n2").run(down_s).boot("n1").run(delay_s)
    world.kill_daemon("n2", RESTART_S).run(12)
    assert (world.resets, world.online("db")) == (0, "n2")

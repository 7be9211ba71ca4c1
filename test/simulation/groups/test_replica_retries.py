"""The retries of a replicated group reach every node, and give up no write."""

import pytest

from simulation.groups.test_replicas import await_online, in_step, losses


def break_on(world, node):
    world.failing.add((node, "db", "start"))
    world.smf(node).fail("db")
    return world


@pytest.mark.parametrize("repaired", ["n1", "n2"])
def test_group_starts_on_whichever_node_is_repaired(repaired):
    world = in_step()
    world.failing |= {(node, "db", "start") for node in world.machines}
    break_on(world, "n1").run(50).failing.remove((repaired, "db", "start"))
    world.run(until=lambda: world.online("db") == repaired, within_s=60)
    assert not any(losses(world))


def test_retry_whose_final_round_fails_returns_to_the_source():
    world = await_online(break_on(in_step(max_loss_s=600.0), "n1"), "n2")
    world.failing.clear()
    world.run(20).replication.cut.add("n2")
    break_on(world.run(1), "n2").run(90)
    assert world.codes["REPLICA-FINAL-FAILED"] and not any(losses(world))
    world.failing.clear()
    world.run(until=lambda: world.online("db") == "n2", within_s=60)


def test_former_owner_is_retried_while_the_takeover_keeps_failing():
    world = in_step()
    world.failing |= {(node, "db", "start") for node in world.machines}
    world.power_off("n1").run(30).boot("n1").run(60).failing.remove(("n1", "db", "start"))
    assert not any(losses(await_online(world, "n1", within_s=60)))

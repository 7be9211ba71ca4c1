"""A failover goes to the newest of the copies that are within `max_loss`."""

import pytest

from simulation.groups.test_replicas import await_online, losses, record
from simulation.world import World
from sundog.core.messages.requests import OnlineGroup


def with_older_copy_on_n2(older_s=20):
    world = World(1).nodes("n1", "n2", "n3").disk().witness().group("db").replicate("db", max_loss_s=300.0).settle()
    world.run(until=lambda: record(world).in_step == ("n2", "n3"))
    world.replication.cut.add("n2")
    return world.run(older_s)


def test_a_failover_passes_over_a_preferred_node_with_an_older_copy():
    world = await_online(with_older_copy_on_n2().power_off("n1"), "n3")
    assert max(losses(world)) < 2


def test_a_standby_that_boots_after_the_failure_does_not_win_with_an_older_copy():
    await_online(with_older_copy_on_n2().power_off("n2").run(10).power_off("n1").boot("n2"), "n3")


def test_the_older_copy_takes_over_if_the_newer_one_is_down():
    await_online(with_older_copy_on_n2().power_off("n3").run(5).power_off("n1"), "n2")


def test_a_switchover_whose_source_dies_ends_on_the_newest_copy():
    world = with_older_copy_on_n2(1.2)  # The leader chooses no target whose rounds have failed for long.
    world.ask("move", "db")
    world.run(until=lambda: world.entry("db").target == "n2")
    await_online(world.power_off("n1"), "n3")


def test_an_operator_may_name_the_older_copy():
    world = with_older_copy_on_n2()
    world.replication.hung.add("n1")
    world.ask("offline", "db")
    world.run(until=lambda: world.entry("db").state == "offline").power_off("n1").run(8)
    assert world.await_reply(world.submit(OnlineGroup("db", "n2"), "n2")).ok
    await_online(world, "n2")


@pytest.mark.parametrize("silent_s, owner", [(6, "n3"), (20, "n2")])
def test_a_failover_waits_a_limited_time_for_the_report_of_a_standby_that_has_just_booted(silent_s, owner):
    world = with_older_copy_on_n2().power_off("n3").run(4)
    world.replication.hung.add("n3")
    world.boot("n3").run(2).power_off("n1").run(silent_s)
    world.replication.hung.clear()
    await_online(world, owner)

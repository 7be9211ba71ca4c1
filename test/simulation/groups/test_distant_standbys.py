"""A standby with its own interval and bound, behind a WAN that must not delay the local nodes."""

from dataclasses import replace

import pytest

from simulation.groups.test_replicas import await_online, await_stop, losses, record
from simulation.world import World
from sundog.config.model import ReplicaRoute

FAR = ReplicaRoute(30.0, 100.0, is_distant=True)


def with_remote(remote=("n3",), route=FAR):
    nodes = ("n1", "n2", *remote)
    world = World(1).nodes(*nodes).disk().witness().group("db").replicate("db")
    group = world.cluster.groups["db"]
    routes = {(one, other): route for one in nodes for other in nodes if (one in remote) != (other in remote)}
    world.cluster = replace(world.cluster, groups={"db": replace(group, replica=replace(group.replica, routes=routes))})
    return world.settle().run(until=lambda: len(record(world).following) == len(nodes) - 1, within_s=40).run(10)


def test_each_standby_is_dropped_at_its_own_bound():
    world = with_remote()
    world.replication.cut.add("n1")
    assert record(world.run(8)).in_step == ("n3",)
    assert record(world.run(90)).in_step == () and world.entry("db").epoch == 1


def test_a_takeover_states_the_bound_of_its_standby():
    world = await_online(with_remote().power_off("n2").run(8).power_off("n1"), "n3")
    assert 6 < losses(world)[0] < record(world).max_loss_of("n3") == 100


def test_a_bound_of_zero_affects_only_its_standby():
    assert record(with_remote(route=replace(FAR, max_loss_s=0.0))).in_step == ("n2",)


def test_a_standby_within_the_bound_of_the_wan_is_not_in_step_with_a_new_local_source():
    world = with_remote(("n3", "n4")).power_off("n2").run(8).power_off("n1")
    world.run(until=lambda: record(world).source == "n3", within_s=30)
    assert "n4" not in (*record(world).in_step, *record(world).fallback)
    world.run(until=lambda: "n4" in record(world).in_step)
    assert record(world).max_loss_of("n4") == 6


@pytest.mark.parametrize("action", ["move", "offline", "power"])
def test_a_hung_wan_delays_nothing_at_the_main_site(action):
    def measure(hung):
        world = with_remote()
        world.replication.hung.update(hung)
        began_at = world.now
        world.power_off("n1") if action == "power" else world.ask(action, "db")
        if action == "offline":
            world.run(until=lambda: record(world).is_final_over and "n2" in record(world).final)
        else:
            await_online(world, "n2")
        return world.now - began_at

    assert measure(["n3"]) < measure([]) + 0.2


def test_the_remote_standby_gets_the_final_round_afterwards():
    world = with_remote()
    world.replication.slow["n3"] = 4.0
    world.ask("offline", "db")
    assert list(record(await_stop(world).run(1)).final) == ["n2"]
    assert sorted(record(world.run(5)).final) == ["n2", "n3"]


def test_a_returning_local_standby_does_not_wait_for_the_remote_final_round():
    world = with_remote().power_off("n2").run(8)
    world.replication.hung.add("n3")
    world.ask("offline", "db")
    await_stop(world).run(12).boot("n2")
    world.run(until=lambda: "n2" in record(world).final, within_s=15)


@pytest.mark.parametrize("pause_s", [0.0, 1.0])
def test_a_start_on_the_remote_standby_just_after_a_stop_waits_for_its_final_round(pause_s):
    world = with_remote()
    world.replication.slow["n3"] = 4.0
    world.ask("offline", "db")
    assert await_stop(world).run(pause_s).await_reply(world.ask("online", "db", "n3")).ok
    assert not losses(await_online(world, "n3"))


def test_a_switchover_runs_on_while_its_rounds_get_shorter():
    world = with_remote()
    world.replication.slow["n3"] = 16.0
    world.ask("move", "db", "n3")
    world.run(10).replication.slow["n3"] = 6.0
    world.run(10).replication.slow["n3"] = 0.5
    assert world.stopped("n1", "db") < 0
    await_online(world, "n3")
    assert world.started("n3", "db") - world.stopped("n1", "db") < 1.5 and not losses(world)


def test_a_switchover_goes_ahead_once_its_rounds_get_no_shorter():
    world = with_remote()
    world.replication.slow["n3"] = 12.0
    world.ask("move", "db", "n3")
    assert not losses(await_online(world, "n3", within_s=40))

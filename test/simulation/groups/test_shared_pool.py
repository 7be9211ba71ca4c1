"""n1 and n2 share the pool of a replicated dataset, and n3 has a copy on its own."""

import pytest

from simulation.hardware.health_checks import ResourceFault
from simulation.world import World
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.messages.events import PreflightChecked
from sundog.core.messages.requests import BeginMaintenance, QueryStandbys
from sundog.core.placement import forecast
from sundog.kinds import RESTART


def cluster(*groups):
    """Nothing keeps the groups off n3 but their data."""
    world = World(1).nodes("n1", "n2", "n3").witness("w1").witness("w2")
    for name in groups or ("db",):
        world.group(name).replicate(name)
    return in_step(world.share_pool("n1", "n2").settle())


def in_step(world):
    return world.run(2).run(until=lambda: not world.replication.lagging_standbys(), within_s=30)


def arrive(world, within_s=30, **owners):
    return world.run(until=lambda: all(world.online(name) == node for name, node in owners.items()), within_s=within_s)


def ask(world, *request):
    reply = world.await_reply(world.ask(*request))
    assert reply.ok, reply
    return world


def assert_no_loss(world):
    assert not any(history.losses_s for history in world.replication.histories.values())
    assert not world.replication.exports_in_use


def test_the_node_without_the_pool_has_no_copy_and_is_a_ready_standby():
    world = cluster()
    record = world.entry("db").replica
    assert (record.source, record.in_step, record.sharers) == ("n1", ("n3",), {"n2": "n1"})
    assert world.replication.orders_of(world.machines["n2"]) == ()
    world.power_off("n3").run(20)
    assert not world.await_reply(world.submit(QueryStandbys())).findings.verdicts


@pytest.mark.parametrize("is_wan_up", [True, False])
def test_a_local_failover_loses_nothing(is_wan_up):
    world = cluster("db", "web")
    if not is_wan_up:
        world.power_off("n3").run(20)
    arrive(world.power_off("n1"), 10, tank="n2", db="n2", web="n2")
    assert world.entry("db").replica.basis == "source"
    assert_no_loss(in_step(world if is_wan_up else world.boot("n3")))


@pytest.mark.parametrize("named", ["db", "tank"])
def test_a_local_move_takes_the_pool_and_its_users_and_waits_for_no_round(named):
    world = cluster("db", "web")
    world.replication.slow["n3"] = 60.0
    assert_no_loss(arrive(ask(world, "move", named, "n2"), 6, tank="n2", db="n2", web="n2"))


@pytest.mark.parametrize("busy", ["db", "web", "tank"])
@pytest.mark.parametrize("is_drain", [False, True])
def test_a_group_in_use_keeps_all_on_their_node(busy, is_drain):
    world = cluster("db", "web")
    world.blocked_stops.add(("n1", busy))
    if is_drain:
        world.submit(BeginMaintenance(node="n1", record=MaintenanceRecord("patching", "ann", 0)))
    else:
        ask(world, "move", "db", "n2")
    assert_no_loss(arrive(world.run(8), tank="n1", db="n1", web="n1"))
    assert world.entry("tank").epoch == 1


def test_the_pool_receives_and_fails_over_while_the_group_runs_remotely():
    world = in_step(arrive(ask(cluster(), "move", "db", "n3"), tank="n1", db="n3"))
    assert not world.await_reply(world.ask("move", "db", "n2")).ok
    epoch = world.entry("db").epoch
    in_step(arrive(world.power_off("n1"), tank="n2"))
    assert (world.entry("db").epoch, world.entry("db").replica.in_step) == (epoch, ("n2",))
    assert_no_loss(arrive(ask(world, "move", "db", "n2"), db="n2"))


def test_the_remote_copy_takes_over_when_both_nodes_are_lost_and_fails_back_to_either():
    world = arrive(cluster().power_off("n1").power_off("n2"), db="n3")
    in_step(arrive(world.boot("n2"), 60, tank="n2"))
    arrive(ask(world, "move", "db", "n2"), db="n2")
    assert len(world.replication.history_of("db").losses_s) <= 1


def test_a_group_that_cannot_run_beside_its_pool_fetches_it():
    world = ask(cluster("db", "web"), "offline", "db").run(5)
    world.machines["n1"].unfit["db"] = "no such user"
    world.machines["n1"].handle_event(PreflightChecked({"db": "no such user"}))
    assert_no_loss(arrive(ask(world.run(2), "online", "db"), tank="n2", db="n2", web="n2"))


def test_a_pool_that_is_taken_offline_sends_the_final_round_and_causes_no_failover():
    world = ask(cluster(), "offline", "tank").run(30)
    assert not world.active_on("db") and not world.active_on("tank")
    assert list(world.entry("db").replica.final) == ["n3"]
    assert_no_loss(arrive(ask(world, "online", "tank", "n2"), tank="n2", db="n2"))


def test_a_forecast_keeps_the_group_with_its_pool():
    groups = forecast.stable_ledger(cluster().cluster, down={"n1": "off"}).groups
    assert {(entry.state, entry.owner) for entry in groups.values()} == {("online", "n2")}


def test_a_host_that_loses_its_path_to_the_pool_is_reset_and_the_group_stays_on_that_pool():
    world = cluster()
    world.replication.pools.kill("n1")
    assert_no_loss(arrive(world, 60, tank="n2", db="n2"))


def test_a_failback_that_the_pool_refuses_is_not_repeated_at_once():
    world = World(1).nodes("n1", "n2", "n3").group("db", failback="automatic").replicate("db")
    arrive(world.share_pool("n1", "n2").settle().power_off("n1"), db="n2")
    world.blocked_stops.add(("n2", "tank"))
    epoch = world.entry("db").epoch
    arrive(world.boot("n1").run(60), tank="n2", db="n2")
    assert epoch < world.entry("db").epoch <= epoch + 3


def make_pool_unhealthy(world):
    pool = next(one.name for one in world.cluster.groups["tank"].resources if one.type == "zpool")
    world.resource_faults.begin(ResourceFault(RESTART, "tank", pool, "n1", True, False))
    return world


def test_an_unhealthy_pool_fails_over_instead_of_restarting_under_its_user():
    assert_no_loss(arrive(make_pool_unhealthy(cluster()), tank="n2", db="n2"))


def test_an_unhealthy_pool_without_a_standby_restarts_once_its_user_has_stopped():
    world = make_pool_unhealthy(cluster().power_off("n2").run(5)).run(15)
    assert world.online("db") == "n1" and "RESTARTING" not in world.codes
    ask(world, "offline", "db").run(until=lambda: not world.resource_faults.active, within_s=15)
    assert_no_loss(world)


def test_an_unhealthy_pool_without_a_standby_restarts_if_its_user_has_lost_the_dataset_too():
    world = make_pool_unhealthy(cluster().power_off("n2").power_off("n3").run(10))
    world.resource_faults.begin(ResourceFault(RESTART, "db", "data", "n1", False, False))
    world.run(until=lambda: len(world.resource_faults.active) == 1, within_s=30)

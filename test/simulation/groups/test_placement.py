"""Rules between groups, priority, failback and manual start, on whole simulated clusters."""

import pytest

from simulation.checks.invariants import InvariantViolation
from simulation.group_rules import with_rules
from simulation.seed_run import run_seed
from simulation.world import World
from sundog.core.cause import codes
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.messages.request_codec import parse_command
from sundog.core.messages.requests import BeginMaintenance
from sundog.core.placement import survivor_forecast, what_if
from sundog.core.placement.constraints import NodeConditions
from sundog.core.placement.node_load import LoadIndex

ONE = {"cpu": 1}
NEVER = float("-inf")


def cluster(cpus=9, **groups):
    world = World(seed=1, links=1).nodes("n1", "n2", "n3")
    world.cluster = with_rules(world.cluster, groups, {"cpu": cpus})
    return world.build().boot("n1").boot("n2").boot("n3").run(10)


def hosts(world):
    return [world.online(name) for name in world.cluster.groups]


def run_command(world, *args):
    return run_request(world, parse_command(*args))


def run_request(world, request):
    answer = world.await_reply(world.submit(request))
    assert answer.ok, answer.text
    return world.run(5)


def apply(world, cpus=9, **groups):
    assert world.await_reply(world.apply(with_rules(world.cluster, groups, {"cpu": cpus}), "n2")).ok
    return world.run(40)


def test_a_higher_priority_displaces_the_lowest_which_starts_again_when_there_is_room():
    world = cluster(1, db={"uses": ONE, "priority": 9}, mail={"uses": ONE, "priority": 5}, test={"uses": ONE})
    assert hosts(world.power_off("n1").run(10)) == ["n3", "n2", None]
    assert "not enough cpu" in world.entry("test").reason and world.codes["DISPLACED"] == 1
    assert hosts(world.boot("n1").run(10)) == ["n3", "n2", "n1"]


def test_a_move_to_a_full_node_is_refused():
    world = cluster(1, db={"uses": ONE, "priority": 9}, test={"uses": ONE})
    assert "not enough cpu" in world.await_reply(world.ask("move", "db", "n2")).text


def test_two_simultaneous_switchovers_do_not_claim_the_same_capacity():
    world = cluster(1, a={"uses": ONE}, b={"uses": ONE})
    asks = [world.ask("move", name, "n3") for name in "ab"]
    assert sorted(world.await_reply(ask).ok for ask in asks) == [False, True]


def test_affinity_partners_move_together_and_follow_one_that_cannot_start():
    world = cluster(db={}, web={"together": ["db"], "after": ["db"]})
    assert hosts(run_command(world, "move", "db", "n3")) == ["n3", "n3"]
    world.failing.add(("n2", "web", "start"))
    assert hosts(run_command(world, "move", "web", "n2").run(10)) == ["n1", "n1"]


def test_partners_stay_together_when_one_is_in_use():
    world = cluster(db={}, web={"together": ["db"]})
    world.blocked_stops.add(("n1", "web"))
    assert hosts(run_command(world, "move", "db", "n2").run(20)) == ["n1", "n1"]


def test_failback_pauses_while_a_partner_is_in_use():
    world = cluster(db={"failback": "automatic"}, web={"together": ["db"]})
    world.power_off("n1").run(until=lambda: hosts(world) == ["n2", "n2"])
    world.blocked_stops.add(("n2", "web"))
    world.boot("n1").run(until=lambda: "GROUP-KEPT" in world.codes, within_s=600).run(10)
    assert hosts(world) == ["n2", "n2"] and world.entry("db").epoch == 3


@pytest.mark.parametrize("delay_s", [0.01, 0.02, 0.04])
def test_drain_does_not_stop_a_group_again_while_it_returns_to_its_busy_partner(delay_s):
    world = cluster(db={}, web={"together": ["db"]})
    world.blocked_stops.add(("n1", "web"))
    world.ask("offline", "web")
    world.run(delay_s).submit(BeginMaintenance(MaintenanceRecord("patching", "ann", 0), node="n1"))
    assert hosts(world.run(10)) == ["n1", "n1"]
    assert world.entry("db").epoch == 2


@pytest.mark.parametrize("words", [("stop-cluster",), ("offline", "db"), ("leave", "db")])
def test_groups_stop_in_the_reverse_order_of_their_start(words):
    world = cluster(web={"after": ["app"]}, app={"after": ["db"]}, db={})
    assert world.started("n1", "db") < world.started("n1", "app") < world.started("n1", "web")
    world.ask(*words)
    world.run(until=lambda: not world.smf("n1").groups["db"].is_serving)
    assert NEVER < world.stopped("n1", "web") < world.stopped("n1", "app")
    assert all(hosts(run_command(run_command(world.run(5), "start-cluster"), "online", "db")))


def test_group_keeps_running_while_its_dependent_is_in_use():
    world = cluster(db={}, web={"after": ["db"]})
    world.blocked_stops.add(("n1", "web"))
    assert hosts(run_command(world, "offline", "db").run(20)) == ["n1", "n1"]
    assert world.stopped("n1", "db") == NEVER and "web has to stop first" in world.entry("db").reason


def test_failover_does_not_restart_dependent_groups():
    world = cluster(db={}, web={"after": ["db"], "apart": ["db"]})
    assert hosts(world.power_off("n1").run(10)) == ["n3", "n2"] and world.entry("web").epoch == 1


def test_a_drain_moves_the_largest_group_last():
    world = cluster(a={"uses": {"cpu": 4}}, b={"uses": ONE}, c={"uses": {"cpu": 2}})
    run_request(world, BeginMaintenance(MaintenanceRecord("patching", "ann", 0), node="n1"))
    assert NEVER < world.started("n2", "b") < world.stopped("n1", "c") < world.stopped("n1", "a")


def test_group_fails_back_only_within_its_window():
    world = cluster(web={"failback": "02:00-04:00"}).power_off("n1").run(10).boot("n1").run(60)
    assert hosts(world) == ["n2"]
    assert hosts(run_command(world, "failback-window", "web")) == ["n1"]


def test_a_manual_group_fails_over_but_waits_for_an_operator_after_all_hosts_were_down():
    world = cluster(web={"start": "manual"}, db={})
    assert hosts(world) == [None, "n1"]
    assert hosts(run_command(world, "online", "web").power_off("n1").run(10)) == ["n2", "n2"]
    world.power_off("n2").power_off("n3").boot("n1").boot("n2").boot("n3").run(15)
    assert world.online("db") and world.entry("web").cause.code == codes.MANUAL_START
    assert run_command(world, "online", "web").online("web")


@pytest.mark.parametrize(
    "change",
    [
        {"a": {"nodes": ["n2", "n3"]}},
        {"a": {"nodes": ["n2", "n1"], "failback": "automatic"}},
        {"a": {"apart": ["b"]}},
        {"a": {"uses": {"cpu": 9}, "priority": 9}},
        {"a": {"after": ["c"]}, "c": {"start": "manual"}},
        {"c": {"nodes": ["n1"], "uses": {"cpu": 9}, "priority": 9}},
        {"c": {"nodes": ["n2"], "together": ["a"]}},
        {"a": {"start": "manual"}},
    ],
    ids=str,
)
def test_no_change_of_the_configuration_moves_a_running_group(change):
    groups = {"a": {}, "b": {"uses": ONE}}
    world = apply(cluster(**groups), **{**groups, **change})
    world.lead_elsewhere(world.leader()).run(30)
    assert world.stopped("n1", "a") == world.stopped("n1", "b") == NEVER


def test_a_new_group_displaces_another_when_an_operator_asks_for_it():
    world = apply(cluster(a={}), a={}, b={"nodes": ["n1"], "apart": ["a"], "priority": 1})
    assert hosts(world) == ["n1", None]
    assert hosts(run_command(world, "online", "b")) == ["n2", "n1"]


def test_a_failback_that_was_due_outlasts_a_change():
    world = cluster(web={"failback": "automatic"}).power_off("n1").run(10).boot("n1").run(5)
    assert hosts(apply(world, web={"failback": "automatic"}, db={}))[0] == "n1"


@pytest.mark.parametrize("node", ["n1", "n2", "n3"])
def test_forecast_matches_the_real_failover(node):
    world = cluster(
        2,
        db={"uses": ONE, "priority": 9},
        web={"uses": ONE, "together": ["db"], "after": ["db"]},
        **{f"g{number}": {"nodes": "any", "uses": ONE, "priority": number} for number in range(4)},
    )
    forecast = what_if.simulate_failures(
        world.cluster, NodeConditions(), world.invariants.latest, survivor_forecast.ClusterCondition(), [node]
    )
    assert hosts(world.power_off(node).run(15)) == [one["to"] for one in forecast["groups"].values()]
    assert forecast["homeless"] == ["g0", "g1"]


def test_p1_detects_a_start_beyond_capacity(monkeypatch):
    monkeypatch.setattr(LoadIndex, "objection", lambda *_: None)
    with pytest.raises(InvariantViolation, match="^P1"):
        cluster(1, a={"uses": ONE}, b={"uses": ONE})


@pytest.mark.parametrize("seed", range(4))
def test_the_rules_hold_in_a_storm(seed):
    run_seed(seed, storm_s=60.0, profile="placement")

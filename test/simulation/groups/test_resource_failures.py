"""Recovery of unhealthy resources: when a group is restarted, fails over, or stays."""

import pytest

from simulation.hardware.health_checks import ResourceFault
from simulation.hardware.smf_group import DEAD, STARTING
from simulation.world import World
from sundog.config.model import Steps
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.messages.events import PreflightChecked
from sundog.core.messages.requests import BeginMaintenance, EndMaintenance
from sundog.kinds import MOVE, RESET, RESTART

NEVER = float("-inf")
STRICT = Steps(restart_window_s=30.0, forbids_retries=True)


def three_nodes(seed: int = 1, **options) -> World:
    return World(seed).nodes("n1", "n2", "n3").group("web", on="n1", **options).group("db", on="n2").settle().run(5)


@pytest.fixture
def world() -> World:
    return three_nodes()


def make_unhealthy(
    world: World,
    cure: str = RESTART,
    host: str = "",
    resource: str = "ip",
    group: str = "web",
    until_restart: bool = False,
    lies: bool = False,
) -> World:
    world.resource_faults.begin(ResourceFault(cure, group, resource, host, until_restart, lies))
    return world


def has_moved(world: World, group: str = "web") -> bool:
    """Return whether the group has ever stopped on its preferred node."""
    return world.stopped(world.cluster.groups[group].nodes[0], group) != NEVER


def test_transient_failure_is_restarted_locally(world: World) -> None:
    make_unhealthy(world, until_restart=True).run(until=lambda: not world.resource_faults.active, within_s=5).run(10)
    assert world.codes["RESTARTING"] == 1 and not has_moved(world)


def test_failure_on_one_host_fails_over_after_the_restart_limit(world: World) -> None:
    make_unhealthy(world, host="n1").run(until=lambda: world.online("web") == "n2", within_s=15).run(60)
    assert world.online("web") == "n2" and world.codes["RESTARTING"] == 2


def test_failure_on_every_host_tries_each_host_and_pauses_ever_longer(world: World) -> None:
    make_unhealthy(world).run(until=lambda: world.online("web") == "n3", within_s=30).run(38)
    assert world.online("web") == "n3" and world.stopped("n3", "web") == NEVER
    world.run(until=lambda: world.entry("web").epoch == 5, within_s=40)
    assert world.run(78).entry("web").epoch == 5


def test_failure_on_every_host_fails_over_only_once_under_strict_limits() -> None:
    world = three_nodes(steps=STRICT)
    make_unhealthy(world).run(until=lambda: world.online("web") == "n2", within_s=15).run(120)
    assert world.online("web") == "n2" and world.stopped("n2", "web") == NEVER


def test_pulled_cable_moves_only_the_affected_group(world: World) -> None:
    make_unhealthy(world, MOVE, "n1", group="").run(until=lambda: world.online("web") == "n2", within_s=5).run(20)
    assert "RESTARTING" not in world.codes and not has_moved(world, "db")


def test_outage_on_all_hosts_moves_no_group_twice_and_stops_none(world: World) -> None:
    make_unhealthy(world, MOVE, group="").run(120)
    assert world.online("web") and world.online("db")
    assert not [host for host in world.machines if world.stopped(host, "web") != NEVER and host != "n1"]


def test_host_that_alone_lost_its_disks_is_reset(world: World) -> None:
    world.failing |= {("n1", "web", "start"), ("n1", "web", "stop")}
    make_unhealthy(world, RESET, "n1", "data").run(until=lambda: world.online("web") == "n2", within_s=10)
    assert world.resets == 1


def test_host_is_not_reset_if_no_other_could_take_its_group(world: World) -> None:
    for host in ("n2", "n3"):
        world.machines[host].unfit = {"web": "a device of the pool is not visible"}
        world.machines[host].handle_event(PreflightChecked(dict(world.machines[host].unfit)))
    make_unhealthy(world.run(2), RESET, "n1", "data").run(30)
    assert world.online("web") == "n1" and world.resets == 0


def test_host_is_not_reset_if_another_of_its_groups_has_no_standby() -> None:
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n1").group("db", nodes=("n1",)).settle().run(5)
    make_unhealthy(world, RESET, "n1", "data").run(30)
    assert (world.online("web"), world.online("db"), world.resets) == ("n1", "n1", 0)


def test_false_alarm_stays_within_strict_limits() -> None:
    world = three_nodes(steps=STRICT)
    make_unhealthy(world, lies=True).run(25)
    assert world.codes["RESTARTING"] <= 4 and world.online("web") == "n2"


def test_hung_check_starts_no_recovery(world: World) -> None:
    world.machines["n1"].monitor.slow_s = 60.0
    make_unhealthy(world, host="n1").run(55)
    assert "RESTARTING" not in world.codes and not has_moved(world)


def test_check_result_from_an_earlier_epoch_is_ignored(world: World) -> None:
    world.machines["n1"].monitor.slow_s = 12.0
    make_unhealthy(world, host="n1").run(3).resource_faults.end(*world.resource_faults.active)
    for node in ("n2", "n1"):
        world.ask("move", "web", node)
        world.run(until=lambda at=node: world.online("web") == at, within_s=5)
    assert "RESOURCE-ILL" not in world.run(20).codes


def test_group_that_starts_nowhere_else_returns_to_the_node_where_it_was_unhealthy(world: World) -> None:
    world.failing |= {(host, "web", "start") for host in ("n2", "n3")}
    make_unhealthy(world, host="n1").run(
        until=lambda: world.entry("web").epoch == 4 and bool(world.online("web")), within_s=20
    )
    assert world.run(30).online("web") == "n1"


def test_resource_in_smf_maintenance_fails_over(world: World) -> None:
    world.smf("n1").fail("web")
    world.run(until=lambda: world.online("web") == "n2")


def test_resource_in_smf_maintenance_is_restarted_if_there_is_no_standby() -> None:
    world = World(1).nodes("n1", "n2", "n3").group("web", nodes=("n1",)).settle().run(5)
    world.smf("n1").fail("web")
    world.run(until=lambda: set(world.smf("n1").groups["web"].states.values()) == {"on"}, within_s=10)
    assert not has_moved(world)


def test_blocked_switchover_keeps_the_group_online_and_names_the_process(world: World) -> None:
    world.blocked_stops.add(("n1", "web"))
    for _ in range(4):  # the process is found either before the stop or when the stop fails
        world.await_reply(world.ask("move", "web", "n2"))
        world.run(until=lambda: world.online("web") == "n1", within_s=10)
        assert "process 312 (sh) of ann" in world.entry("web").reason
    assert world.resets == 0 and world.entry("web").epoch == 1


def test_repeated_switchover_is_not_aborted_by_the_earlier_report(world: World) -> None:
    leader = world.lead_elsewhere("n1").leader() or ""
    world.blocked_stops.add(("n1", "web"))
    world.ask("move", "web", "n2")
    world.run(until=lambda: "process" in world.entry("web").reason).blocked_stops.clear()
    world.cut("n1", leader, one_way=True).ask("move", "web", "n2", at=leader)
    world.run(0.5).heal().run(until=lambda: world.online("web") == "n2", within_s=5)
    assert not world.entry("web").failures


def test_failure_before_an_aborted_stop_is_recorded_is_still_recovered() -> None:
    world = three_nodes(5)
    leader = world.lead_elsewhere("n1").leader() or ""
    world.blocked_stops.add(("n1", "web"))
    world.ask("move", "web")
    world.run(until=lambda: "GROUP-KEPT" in world.codes).power_off(leader)
    make_unhealthy(world, until_restart=True).run(until=lambda: not world.resource_faults.active, within_s=15)


def test_forced_switchover_resets_a_blocked_host(world: World) -> None:
    world.blocked_stops.add(("n1", "web"))
    world.ask("move-anyway", "web", "n2")
    world.run(until=lambda: world.online("web") == "n2", within_s=20)
    assert world.resets == 1


def test_group_is_wanted_online_again_after_an_aborted_offline(world: World) -> None:
    world.blocked_stops.add(("n1", "web"))
    world.ask("offline", "web")
    world.run(3).run(until=lambda: world.online("web") == "n1", within_s=5)
    assert world.entry("web").wanted == "online"


@pytest.mark.parametrize("step", range(8))
def test_group_recovers_if_the_coordinator_dies_during_a_blocked_stop(step: int) -> None:
    world = three_nodes(step)
    world.blocked_stops.add(("n1", "web"))
    world.ask("move", "web", "n2")
    world.run(0.1 + 0.1 * step).kill_daemon("n1").run(2).blocked_stops.clear()
    world.run(until=lambda: bool(world.online("web")), within_s=20)


@pytest.mark.parametrize("verb", ["move", "offline"])
def test_restarted_coordinator_does_not_repeat_an_aborted_stop_from_its_outdated_ledger(world: World, verb) -> None:
    leader = world.lead_elsewhere("n1").leader() or ""
    world.blocked_stops.add(("n1", "web"))
    world.ask(verb, "web")
    world.run(until=lambda: "GROUP-STOPPING" in world.codes).cut(leader, "n1", one_way=True)
    world.run(until=lambda: "process" in world.entry("web").reason).blocked_stops.clear()
    world.kill_daemon("n1").heal().run(10)
    assert world.online("web") == "n1" and "GROUP-STOPPED" not in world.codes and not world.resets


def test_failovers_count_only_within_the_recovery_window() -> None:
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n1", steps=STRICT).recovery(window_s=60.0).settle().run(5)
    make_unhealthy(world, host="n1").run(until=lambda: world.online("web") == "n2", within_s=15)
    world.resource_faults.end(*world.resource_faults.active)
    make_unhealthy(world, host="n2", resource="data").run(40)
    assert world.online("web") == "n2"
    world.run(until=lambda: world.online("web") not in (None, "n2"), within_s=40)


def test_group_that_failed_on_two_hosts_does_not_try_a_third_despite_its_limit() -> None:
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n1", steps=Steps(moves=5)).settle().run(5)
    make_unhealthy(world, MOVE).run(30)
    assert world.online("web") == "n2"


def test_a_suspended_resource_is_left_alone_until_it_is_resumed(world: World) -> None:
    world.submit(BeginMaintenance(MaintenanceRecord("rewiring", "ann", 0), "web.ip"), at="n3")
    make_unhealthy(world.run(2), host="n1").run(20)
    assert "RESTARTING" not in world.codes and not has_moved(world)
    world.submit(EndMaintenance("web.ip"), at="n3")
    world.run(until=lambda: world.online("web") == "n2", within_s=20)


def test_failed_start_does_not_undo_the_failover_that_was_counted_on_that_node() -> None:
    world = World(1).nodes("n1", "n2", "n3").disk("disk1").disk("disk2").group("web", on="n1", steps=STRICT)
    world.settle().run(3)
    make_unhealthy(world, host="n1").run(until=lambda: world.online("web") == "n2").heal().run(2)
    world.failing.add(("n1", "web", "start"))
    world.power_off("n3").power_off("n2").run(until=lambda: not world.entry("web").failures[0].was_online)
    owner = world.boot("n2").boot("n3").run(until=lambda: world.online("web")).run(3).online("web")
    make_unhealthy(world, host=owner, resource="data").run(20)
    assert world.online("web") == owner and world.entry("web").is_unhealthy


def test_dead_pool_is_exported_although_its_new_start_is_refused(world: World) -> None:
    smf = world.smf("n1")
    instance = smf.groups["web"]
    pool = next(one for one in instance.resources if one.type == "zpool")
    instance.states[pool.name] = DEAD
    world.kill_daemon("n1", 0.1).run(until=lambda: instance.states[pool.name] == STARTING, within_s=5)
    world.ask("offline-anyway", "web")
    world.run(until=lambda: world.entry("web").state == "offline", within_s=10)
    assert world.codes["PERMIT-REFUSED"] and world.pools[pool.params[0]].exported


def test_group_without_another_node_is_restarted_soon_after_its_fault() -> None:
    world = World(1).nodes("n1").group("web", on="n1").recovery(window_s=60.0).settle().run(5)
    world.failing.add(("n1", "web", "start"))
    make_unhealthy(world, until_restart=True).run(until=lambda: "RESTART-FAILED" in world.codes).run(5).failing.clear()
    world.run(until=lambda: not world.resource_faults.active, within_s=15)


def group_apart_from_leader() -> World:
    """Return a cluster in which only n2 and n3 can run the group, so that its leader outlives their faults."""
    return World(1).nodes("n1", "n2", "n3").group("web", on="n2", nodes=("n2", "n3")).settle().run(5)


def test_group_returns_each_time_that_its_only_healthy_host_has_rebooted() -> None:
    world = make_unhealthy(group_apart_from_leader(), host="n2")
    for _ in range(4):
        world.run(until=lambda: world.online("web") == "n3", within_s=60).run(3)
        world.power_off("n3").run(until=lambda: world.online("web") == "n2", within_s=60).boot("n3")


def test_pauses_of_a_past_outage_do_not_keep_a_group_from_a_rebooted_host() -> None:
    world = make_unhealthy(make_unhealthy(group_apart_from_leader(), host="n2"), host="n3")
    world.run(until=lambda: world.entry("web").epoch == 5 and world.online("web") == "n2", within_s=600)
    world.resource_faults.end(world.resource_faults.active[0])
    world.run(70).power_off("n2").run(until=lambda: world.online("web") == "n3", within_s=60).boot("n2")
    world.run(until=lambda: world.online("web") == "n2", within_s=60)


def test_failed_restart_of_an_adopted_resource_begins_no_further_round() -> None:
    """The new coordinator has no evidence that the resource has ever worked on its host."""
    world = World(1).nodes("n1", "n2", "n3", "n4", "n5").group("web", on="n1").settle().run(5)
    make_unhealthy(world, resource="data").run(until=lambda: world.online("web") == "n5", within_s=30).run(5)
    world.blocked_stops.add(("n5", "web"))
    world.kill_daemon("n5").run(until=lambda: "RESTART-FAILED" in world.codes, within_s=5).blocked_stops.clear()
    assert world.run(30).entry("web").epoch == 5


def test_round_continues_after_its_target_has_died_before_the_start() -> None:
    world = World(1).nodes("n1", "n2", "n3", "n4", "n5").group("web", on="n1", nodes=("n1", "n2", "n3", "n4")).settle()
    make_unhealthy(world.run(5).power_off("n4")).run(until=lambda: world.entry("web").owner == "n3", within_s=30)
    world.power_off("n3").run(until=lambda: world.online("web") == "n2", within_s=10)
    world.boot("n4").run(until=lambda: world.online("web") == "n4", within_s=20)


def test_new_leader_tries_a_host_that_has_rebooted_since_its_failed_start() -> None:
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n2", nodes=("n1", "n2")).settle().run(5)
    world.failing.add(("n1", "web", "start"))
    make_unhealthy(world, host="n2").run(until=lambda: world.entry("web").epoch == 5, within_s=90).run(5)
    world.power_off("n1").run(1.5).failing.clear()
    world.boot("n1").run(until=lambda: world.online("web") == "n1", within_s=20)

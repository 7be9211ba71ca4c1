"""A failure is cleared when its cause is gone, and does not count against a group if the cluster can explain it."""

from dataclasses import replace

import pytest

from simulation.checks.liveness import LivenessChecker
from simulation.hardware.health_checks import ResourceFault
from simulation.world import World
from sundog.config.model import Rules, Steps, Watch
from sundog.core.ledger import failure_causes
from sundog.core.messages.events import PreflightChecked
from sundog.kinds import MOVE, RESET, RESTART


def two(**group) -> World:
    return World(1).nodes("n1", "n2").disk().group("web", on="n1", **group).settle().run(5)


def three(**group) -> World:
    return World(1).nodes("n1", "n2", "n3").group("web", on="n1", **group).settle().run(5)


def fault(world: World, host: str, cure: str = MOVE, resource: str = "ip", group: str = "web", **more) -> ResourceFault:
    injected = ResourceFault(cure, group, resource, host, **more)
    world.resource_faults.begin(injected)
    return injected


def await_online(world: World, node: str, within_s: float = 15.0, group: str = "web") -> World:
    return world.run(until=lambda: world.online(group) == node, within_s=within_s)


def failures(world: World, group: str = "web") -> dict:
    return {one.node: one.cause for one in world.entry(group).failures}


def crashed_on_n1(world: World) -> World:
    """Fail the group over from n1 with a fault that restarts do not fix, on an otherwise healthy host."""
    injected = fault(world, "n1", RESTART)
    await_online(world, "n2").run(5).resource_faults.end(injected)
    return world


def link_drops_on_one_node_and_later_on_the_other(down_s: float = 18.0) -> None:
    world = two()
    LivenessChecker(world)
    link = fault(world.run(25), "n1")
    await_online(world, "n2").run(down_s).resource_faults.end(link)
    after_repair = failures(world.run(60))
    fault(world, "n2")
    assert world.run(30).online("web") == "n1" and failures(world) == {"n2": failure_causes.PREFLIGHT}
    assert after_repair == {}  # checked last, because the test of R6 needs the whole scene


def check_errs_on_every_node() -> None:
    """The health check reports a lost link on every node, while every preflight passes."""
    world = two()
    fault(world, "", is_false_alarm=True)
    assert world.run(120).entry("web").epoch <= 6


# ---- evidence


@pytest.mark.parametrize("down_s", [0.0, 18.0])
def test_group_returns_to_a_node_whose_link_is_repaired(down_s: float) -> None:
    link_drops_on_one_node_and_later_on_the_other(down_s)


def test_a_group_without_a_link_waits_for_the_other_nodes_link_and_goes_at_once() -> None:
    world = two()
    link = fault(world, "n1")
    fault(await_online(world, "n2"), "n2")
    assert world.run(60).online("web") == "n2" and world.entry("web").epoch == 2
    world.resource_faults.end(link)
    await_online(world, "n1", 8)


def test_a_group_that_arrives_on_a_node_without_a_link_retries_the_node_of_its_crash() -> None:
    world = two()
    fault(world, "n2")
    await_online(crashed_on_n1(world), "n1", 65)


def test_a_node_that_was_reset_for_a_lost_disk_takes_the_group_when_it_sees_the_disk_again() -> None:
    world = two()
    disk = fault(world, "n1", RESET, "data")
    assert failures(await_online(world, "n2").run(60)) == {"n1": failure_causes.PREFLIGHT}, (
        "the boot alone is no evidence"
    )
    world.resource_faults.end(disk)
    fault(world, "n2", RESET, "data")
    assert await_online(world, "n1", 25).resets == 2


def test_a_preflight_that_passed_all_along_is_no_evidence() -> None:
    world = crashed_on_n1(two())
    link = fault(world, "n1")
    world.run(10).resource_faults.end(link)
    assert failures(world.run(120)) == {"n1": failure_causes.UNEXPLAINED}


def test_a_boot_ends_a_failure_and_a_restart_of_the_daemon_does_not() -> None:
    world = crashed_on_n1(three())
    assert failures(world.kill_daemon("n1").run(20)) == {"n1": failure_causes.UNEXPLAINED}
    assert failures(world.power_off("n1").run(10).boot("n1").run(20)) == {}


def test_a_failed_start_ends_when_the_preflight_that_failed_after_it_passes() -> None:
    world = two()
    world.failing.add(("n2", "web", "start"))
    world.machines["n2"].unfit = {"web": "the pool is on no device that this host sees"}  # not reported to the leader
    world.ask("move", "web", "n2")
    assert failures(world.run(20)) == {"n2": failure_causes.PREFLIGHT}
    world.machines["n2"].unfit = {}
    assert failures(world.run(8)) == {}


def test_a_failure_ends_when_a_host_monitor_that_was_bad_then_is_good_again() -> None:
    world = two()
    world.machines["n1"].bad_monitors = ("disk-space", "memory")
    assert failures(crashed_on_n1(world).run(30)) == {"n1": failure_causes.HOST_MONITOR}
    world.machines["n1"].bad_monitors = ("disk-space",)
    assert failures(world.run(8)) == {}


@pytest.mark.parametrize("changed, left", [("ip", {}), ("data", {}), ("", {"n1": failure_causes.UNEXPLAINED})])
def test_a_failure_ends_when_the_resource_or_one_that_it_needs_is_configured_differently(changed, left) -> None:
    world = crashed_on_n1(three())
    web = world.cluster.groups["web"]
    resources = tuple(replace(one, watch=Watch(within_s=60.0)) if one.name == changed else one for one in web.resources)
    new = replace(world.cluster, groups={"web": replace(web, resources=resources)}, source="another")
    assert world.await_reply(world.apply(new, "n2")).ok
    assert failures(world.run(10)) == left


def test_a_new_leader_knows_the_cause_and_how_often_a_node_was_repaired() -> None:
    world = three()
    link = fault(world, "n1")
    await_online(world, "n2").run(5).kill_daemon(world.leader()).run(10).resource_faults.end(link)
    assert failures(world.run(10)) == {}
    assert world.kill_daemon(world.leader()).run(10).entry("web").repairs == {"n1": 1}


# ---- no ping-pong


def test_false_alarm_on_every_node_moves_the_group_less_and_less_often() -> None:
    check_errs_on_every_node()


def test_flapping_link_does_not_cause_a_failback_each_time() -> None:
    world = two(failback="automatic")
    for _ in range(6):
        link = fault(world, "n1")
        world.run(10).resource_faults.end(link)
        world.run(30)
    assert world.online("web") == "n2" and world.entry("web").epoch == 4


def test_failback_waits_until_the_repaired_node_has_been_healthy_for_a_while() -> None:
    world = two(failback="automatic")
    link = fault(world, "n1")
    await_online(world, "n2").run(30).resource_faults.end(link)
    assert world.run(15).online("web") == "n2" and not failures(world)
    await_online(world, "n1")


def test_repairs_are_forgotten_after_a_quiet_window() -> None:
    world = World(1).nodes("n1", "n2").disk().group("web", on="n1").recovery(window_s=60.0).settle().run(5)
    link = fault(world, "n1")
    await_online(world, "n2").resource_faults.end(link)
    assert world.run(50).entry("web").repairs == {"n1": 1}
    assert world.run(25).entry("web").repairs == {}


def test_the_reset_that_is_a_final_action_is_no_evidence() -> None:
    world = three(nodes=("n1",), steps=Steps(restarts=0, final="reset-host"))
    fault(world, "n1", RESTART)
    assert world.run(200).resets == 1 and world.online("web") == "n1"


# ---- failures that do not count against the group


def test_a_group_that_has_lost_the_links_of_two_nodes_goes_to_a_third() -> None:
    world = three()
    fault(world, "n1")
    fault(await_online(world, "n2").run(5), "n2")
    await_online(world, "n3")


def test_switch_failure_seen_by_every_preflight_moves_nothing() -> None:
    world = three()
    for host in ("n2", "n3"):
        world.machines[host].unfit = {"web": "the public link is down"}
        world.machines[host].handle_event(PreflightChecked(dict(world.machines[host].unfit)))
    fault(world, "")
    assert world.run(60).entry("web").epoch == 1


def test_lost_link_fails_over_a_group_that_has_reached_its_limit() -> None:
    world = crashed_on_n1(three())
    fault(world, "n2")
    await_online(world, "n3")


def test_lost_link_does_not_count_towards_the_failover_limit() -> None:
    world = three()
    fault(world, "n1")
    fault(await_online(world, "n2").run(5), "n2", RESTART)
    await_online(world, "n3")


def test_a_group_that_may_never_move_stays_for_a_lost_link_too() -> None:
    world = two(steps=Steps(moves=0))
    fault(world, "n1")
    assert world.run(30).entry("web").epoch == 1


@pytest.mark.parametrize("final", ["stop-group", "reset-host"])
def test_a_lost_link_leads_to_no_final_action(final: str) -> None:
    world = three(nodes=("n1",), steps=Steps(final=final))
    link = fault(world, "n1")
    world.run(30).resource_faults.end(link)
    assert (world.run(10).online("web"), world.entry("web").epoch, world.resets) == ("n1", 1, 0)


def web_after_db() -> World:
    world = World(1).nodes("n1", "n2", "n3").group("db", nodes=("n3",), steps=Steps(restarts=0))
    groups = world.group("web", nodes=("n1", "n2"), steps=Steps(restarts=1, final="stop-group")).cluster.groups
    world.cluster = replace(
        world.cluster,
        groups={
            "db": replace(groups["db"], rules=Rules(before=("web",))),
            "web": replace(groups["web"], rules=Rules(after=("db",), depth=1)),
        },
    )
    return world.settle().run(5)


def test_no_recovery_starts_while_the_node_of_a_required_group_is_down() -> None:
    world = web_after_db().power_off("n3").run(3)
    symptom = fault(world, "", RESTART)
    await_online(world.run(40).boot("n3"), "n3", 30, "db").run(3).resource_faults.end(symptom)
    assert world.run(40).entry("web").epoch == 1 and "RESTARTING" not in world.codes


def test_restart_count_is_reset_when_a_required_group_recovers() -> None:
    world = web_after_db()
    broken = fault(world, "", RESTART, group="db")
    fault(world.run(5), "n1", RESTART)
    assert world.run(40).entry("web").epoch == 1 and world.codes["RESTARTING"] == 1
    world.resource_faults.end(broken)
    assert await_online(world, "n2", 40).codes["RESTARTING"] == 2


def test_failed_start_is_cleared_when_the_required_group_recovers() -> None:
    world = web_after_db()
    broken = fault(world, "", RESTART, group="db")
    world.failing |= {(host, "web", "start") for host in ("n1", "n2")}
    world.run(5).ask("move", "web", "n2")
    assert failures(world.run(15)) == dict.fromkeys(("n1", "n2"), failure_causes.DEPENDENCY)
    world.failing.clear()
    world.resource_faults.end(broken)
    await_online(world, "n1", 10)


def test_clearing_failures_ends_the_failover_backoff() -> None:
    world = two()
    fault(world, "", RESTART)
    await_online(world, "n2").run(20).ask("clear", "web")
    await_online(world, "n1")

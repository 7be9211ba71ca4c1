"""Recovery of unhealthy resources: when a group is restarted, fails over, or stays."""

import pytest

from simulation.hardware.ills import Illness
from simulation.world import World
from sundog.config.model import Steps
from sundog.core.ledger.events import PreflightChecked
from sundog.core.ledger.requests import BeginMaintenance, EndMaintenance
from sundog.core.ledger.upkeep import MaintenanceRecord
from sundog.kinds import MOVE, RESET, RESTART

NEVER = float("-inf")


def three(seed: int = 1) -> World:
    return World(seed).nodes("n1", "n2", "n3").group("web", on="n1").group("db", on="n2").settle().run(5)


@pytest.fixture
def world() -> World:
    return three()


def ill(
    world: World,
    cure: str = RESTART,
    host: str = "",
    resource: str = "ip",
    group: str = "web",
    until_restart: bool = False,
    lies: bool = False,
) -> World:
    world.ills.begin(Illness(cure, group, resource, host, until_restart, lies))
    return world


def moved(world: World, group: str = "web") -> bool:
    """Return whether the group has ever stopped on its preferred node."""
    return world.stopped(world.cluster.groups[group].nodes[0], group) != NEVER


def test_what_a_restart_helps_is_restarted_where_it_is(world: World) -> None:
    ill(world, until_restart=True).run(until=lambda: not world.ills.now, within_s=5).run(10)
    assert world.codes["RESTARTING"] == 1 and not moved(world)


def test_what_no_restart_helps_on_one_host_moves_to_another(world: World) -> None:
    ill(world, host="n1").run(until=lambda: world.online("web") == "n2", within_s=15).run(60)
    assert world.online("web") == "n2" and world.codes["RESTARTING"] == 2


def test_what_no_host_helps_moves_once_and_stays(world: World) -> None:
    ill(world).run(until=lambda: world.online("web") == "n2", within_s=15).run(120)
    assert world.online("web") == "n2" and world.stopped("n2", "web") == NEVER


def test_a_pulled_cable_moves_what_needs_it_and_nothing_else(world: World) -> None:
    ill(world, MOVE, "n1", group="").run(until=lambda: world.online("web") == "n2", within_s=5).run(20)
    assert "RESTARTING" not in world.codes and not moved(world, "db")


def test_an_outage_that_all_hosts_see_moves_nothing_twice_and_stops_nothing(world: World) -> None:
    ill(world, MOVE, group="").run(120)
    assert world.online("web") and world.online("db")
    assert not [host for host in world.machines if world.stopped(host, "web") != NEVER and host != "n1"]


def test_a_path_to_the_disks_that_only_one_host_has_lost_resets_it(world: World) -> None:
    world.failing |= {("n1", "web", "start"), ("n1", "web", "stop")}
    ill(world, RESET, "n1", "data").run(until=lambda: world.online("web") == "n2", within_s=10)
    assert world.resets == 1


def test_a_host_whose_groups_no_other_could_take_is_not_reset(world: World) -> None:
    for host in ("n2", "n3"):
        world.machines[host].unfit = {"web": "a device of the pool is not visible"}
        world.machines[host].happen(PreflightChecked(dict(world.machines[host].unfit)))
    ill(world.run(2), RESET, "n1", "data").run(30)
    assert world.online("web") == "n1" and world.resets == 0


def test_nor_is_one_where_another_group_would_have_nowhere_to_go() -> None:
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n1").group("db", nodes=("n1",)).settle().run(5)
    ill(world, RESET, "n1", "data").run(30)
    assert (world.online("web"), world.online("db"), world.resets) == ("n1", "n1", 0)


def test_a_check_that_lies_restarts_and_moves_no_more_than_its_budget(world: World) -> None:
    ill(world, lies=True).run(25)
    assert world.codes["RESTARTING"] <= 4 and world.online("web") == "n2"


def test_a_check_that_hangs_does_nothing(world: World) -> None:
    world.machines["n1"].monitor.slow_s = 60.0
    ill(world, host="n1").run(55)
    assert "RESTARTING" not in world.codes and not moved(world)


def test_what_a_check_says_of_a_group_that_has_gone_and_come_back_is_not_believed(world: World) -> None:
    world.machines["n1"].monitor.slow_s = 12.0
    ill(world, host="n1").run(3).ills.end(*world.ills.now)
    for node in ("n2", "n1"):
        world.ask("move", "web", node)
        world.run(until=lambda at=node: world.online("web") == at, within_s=5)
    assert "RESOURCE-ILL" not in world.run(20).codes


def test_a_group_that_can_start_nowhere_else_goes_back_to_where_it_was_ill(world: World) -> None:
    world.failing |= {(host, "web", "start") for host in ("n2", "n3")}
    ill(world, host="n1").run(until=lambda: world.entry("web").epoch == 4 and bool(world.online("web")), within_s=20)
    assert world.run(30).online("web") == "n1"


def test_a_dead_process_that_smf_has_given_up_serves_again(world: World) -> None:
    world.smf("n1").fail("web")
    world.run(until=lambda: world.online("web") == "n2")


def test_without_another_host_it_is_restarted_where_it_is() -> None:
    world = World(1).nodes("n1", "n2", "n3").group("web", nodes=("n1",)).settle().run(5)
    world.smf("n1").fail("web")
    world.run(until=lambda: set(world.smf("n1").groups["web"].states.values()) == {"on"}, within_s=10)
    assert not moved(world)


def test_a_move_that_somebody_holds_up_leaves_the_group_where_it_is_and_names_them(world: World) -> None:
    world.held.add(("n1", "web"))
    for _ in range(4):  # the process is found either before the stop or when the stop fails
        world.answered(world.ask("move", "web", "n2"))
        world.run(until=lambda: world.online("web") == "n1", within_s=10)
        assert "process 312 (sh) of ann" in world.entry("web").reason
    assert world.resets == 0 and world.entry("web").epoch == 1


def test_an_operator_who_asks_again_at_once_is_not_told_what_was_so_before(world: World) -> None:
    leader = world.lead_elsewhere("n1").leader() or ""
    world.held.add(("n1", "web"))
    world.ask("move", "web", "n2")
    world.run(until=lambda: "process" in world.entry("web").reason).held.clear()
    world.cut("n1", leader, one_way=True).ask("move", "web", "n2", at=leader)
    world.run(0.5).heal().run(until=lambda: world.online("web") == "n2", within_s=5)
    assert not world.entry("web").failures


def test_what_falls_ill_before_the_cluster_knows_that_its_stop_was_given_up_is_not_forgotten() -> None:
    world = three(5)
    leader = world.lead_elsewhere("n1").leader() or ""
    world.held.add(("n1", "web"))
    world.ask("move", "web")
    world.run(until=lambda: "GROUP-KEPT" in world.codes).power_off(leader)
    ill(world, until_restart=True).run(until=lambda: not world.ills.now, within_s=15)


def test_at_any_price_it_moves_and_the_host_is_reset_for_it(world: World) -> None:
    world.held.add(("n1", "web"))
    world.ask("move-anyway", "web", "n2")
    world.run(until=lambda: world.online("web") == "n2", within_s=20)
    assert world.resets == 1


def test_a_group_that_is_to_go_offline_and_does_not_is_wanted_again(world: World) -> None:
    world.held.add(("n1", "web"))
    world.ask("offline", "web")
    world.run(3).run(until=lambda: world.online("web") == "n1", within_s=5)
    assert world.entry("web").wanted == "online"


@pytest.mark.parametrize("step", range(8))
def test_the_daemon_may_die_while_a_stop_is_held_up(step: int) -> None:
    world = three(step)
    world.held.add(("n1", "web"))
    world.ask("move", "web", "n2")
    world.run(0.1 + 0.1 * step).kill_daemon("n1").run(2).held.clear()
    world.run(until=lambda: bool(world.online("web")), within_s=20)


def test_the_moves_of_a_group_count_for_its_window_and_no_longer() -> None:
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n1").recovery(window_s=60.0).settle().run(5)
    ill(world, host="n1").run(until=lambda: world.online("web") == "n2", within_s=15)
    world.ills.end(*world.ills.now)
    ill(world, host="n2", resource="data").run(40)
    assert world.online("web") == "n2"
    world.run(until=lambda: world.online("web") not in (None, "n2"), within_s=40)


def test_what_has_failed_on_two_hosts_goes_to_no_third_whatever_it_may() -> None:
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n1", steps=Steps(moves=5)).settle().run(5)
    ill(world, MOVE).run(30)
    assert world.online("web") == "n2"


def test_a_suspended_resource_is_left_alone_until_it_is_resumed(world: World) -> None:
    world.submit(BeginMaintenance(MaintenanceRecord("rewiring", "ann", 0), "web.ip"), at="n3")
    ill(world.run(2), host="n1").run(20)
    assert "RESTARTING" not in world.codes and not moved(world)
    world.submit(EndMaintenance("web.ip"), at="n3")
    world.run(until=lambda: world.online("web") == "n2", within_s=20)

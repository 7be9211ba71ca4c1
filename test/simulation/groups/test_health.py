"""The health model reports the right problems for each fault, and H1 detects a model that misses one."""

from collections.abc import Callable

import pytest

from simulation.checks.invariants import InvariantViolation
from simulation.checks.reported_health import HealthChecker, problems_of
from simulation.hardware.health_checks import ResourceFault
from simulation.seed_run import run_seed
from simulation.world import World
from sundog.config.model import Steps
from sundog.core.ledger.maintenance import MaintenanceRecord
from sundog.core.messages.events import PreflightChecked
from sundog.core.messages.requests import (
    BeginMaintenance,
    LeaderRequest,
    MoveGroup,
    OfflineGroup,
    OnlineGroup,
    RestartGroup,
    StartCluster,
    StopCluster,
)
from sundog.health import group_problems, redundancy
from sundog.health.problem import overall_health

SETTLES_S = 8.0


def health(world: World) -> tuple[str, set[tuple[str, str, str]]]:
    problems = problems_of(world, world.machines[world.leader() or ""])
    return overall_health(problems), {problem.key for problem in problems}


def pair() -> World:
    """Two nodes, a witness and fence devices. n1 leads, and web runs on n2."""
    world = World(3).nodes("n1", "n2").witness().fence().group("web", on="n2").settle().lead_elsewhere("n2")
    assert (world.run(SETTLES_S).leader(), world.online("web"), health(world)) == ("n1", "n2", ("ok", set()))
    return world


def trio() -> World:
    return World(4).nodes("n1", "n2", "n3").group("web").settle()


def followers_are_cut_apart(world: World) -> None:
    world.cut(*(node for node in world.machines if node != world.leader()))


def witness_dies(world: World) -> None:
    world.disk_fails("w1")


def leader_loses_the_witness(world: World) -> None:
    world.partitions["w1"].unreachable.add("n1")


def follower_loses_the_witness(world: World) -> None:
    world.partitions["w1"].unreachable.add("n2")


def link_is_cut(world: World) -> None:
    world.cut("n1", "n2", links=("link0",), one_way=True)


def fence_device_fails(world: World) -> None:
    world.devices["n2"].failing = True


def standby_is_not_ready(world: World) -> None:
    world.machines["n1"].unfit = {"web": "no such pool"}
    world.machines["n1"].handle_event(PreflightChecked({"web": "no such pool"}))


def owner_dies_and_cannot_be_fenced(world: World) -> None:
    fence_device_fails(world)
    world.power_off("n2")


def group_fails_everywhere(world: World) -> None:
    world.resource_faults.begin(ResourceFault(group="web", resource="ip"))


@pytest.mark.parametrize(
    ("fault", "expected", "problems"),
    [
        (witness_dies, "degraded", {("vote-lost", "w1", "")}),
        (leader_loses_the_witness, "degraded", {("vote-unreachable", "w1", "n1")}),
        (follower_loses_the_witness, "degraded", {("vote-unreachable", "w1", "n2")}),
        (link_is_cut, "degraded", {("link-lost", "link0", "")}),
        (fence_device_fails, "degraded", {("fence-device-failed", "ipmi", "n2")}),
        (standby_is_not_ready, "degraded", {("no-standby", "web", "")}),
        (
            owner_dies_and_cannot_be_fenced,
            "critical",
            {("group-owner-down", "web", "n2"), ("node-down", "n2", "n2"), ("fence-device-failed", "ipmi", "n2")},
        ),
    ],
)
def test_fault_causes_exactly_the_expected_problems(
    fault: Callable[[World], None], expected: str, problems: set[tuple[str, str, str]]
) -> None:
    world = pair()
    fault(world)
    assert health(world.run(SETTLES_S)) == (expected, problems)
    world.heal().settle()
    world.machines["n1"].unfit = {}
    world.machines["n1"].handle_event(PreflightChecked({}))
    world.run(until=lambda: world.leader() is not None and health(world) == ("ok", set()))


def test_a_link_that_one_of_three_nodes_has_lost_is_blamed_on_that_node() -> None:
    world = trio().cut("n3", links=("link1",))
    assert health(world.run(SETTLES_S)) == ("degraded", {("link-lost", "link1", "n3")})


def test_one_broken_standby_of_two_is_a_problem() -> None:
    world = trio()
    standby = max({"n1", "n2", "n3"} - {world.owner("web")})
    world.machines[standby].unfit = {"web": "no such pool"}
    world.machines[standby].handle_event(PreflightChecked({"web": "no such pool"}))
    assert health(world.run(SETTLES_S)) == ("degraded", {("standby-not-ready", "web", standby)})


def test_cut_between_followers_is_a_problem() -> None:
    world = trio()
    followers_are_cut_apart(world)
    assert health(world.run(SETTLES_S)) == ("degraded", {("link-lost", "link0", ""), ("link-lost", "link1", "")})


def test_a_running_node_that_has_lost_its_vote_is_named() -> None:
    world = pair().kill_daemon("n2", back_in_s=0.1)
    world.machines["n2"].distrusted = "its vote file is older than it was"
    assert health(world.run(SETTLES_S)) == ("degraded", {("vote-lost", "n2", "n2")})


def test_a_group_that_fails_on_every_node_is_critical() -> None:
    world = pair()
    group_fails_everywhere(world)
    found, problems = health(world.run(25))
    assert found == "critical" and ("group-unhealthy", "web", world.owner("web")) in problems


def test_planned_work_causes_only_planned_problems_and_is_never_critical() -> None:
    world = pair()
    seen: set[str] = set()

    def is_planned_until(done: Callable[[], object]) -> bool:
        problems = problems_of(world, world.machines["n1"])
        assert overall_health(problems) != "critical" and all(problem.planned for problem in problems), problems
        seen.update(problem.code for problem in problems)
        return bool(done())

    def carry_out(done: Callable[[], object], request: LeaderRequest) -> None:
        world.submit(request)
        world.run(until=lambda: is_planned_until(done))

    carry_out(lambda: world.online("web") == "n1", MoveGroup("web"))
    epoch = world.entry("web").epoch
    carry_out(lambda: world.online("web") and world.entry("web").epoch > epoch, RestartGroup("web"))
    carry_out(lambda: world.owner("web") is None, OfflineGroup("web"))
    assert health(world.run(1)) == ("ok", set())
    carry_out(lambda: world.online("web"), OnlineGroup("web", "n2"))
    carry_out(lambda: world.owner("web") is None, StopCluster())
    assert health(world.run(1)) == ("stopped", {("cluster-stopped", "sim", "")})
    carry_out(lambda: world.online("web"), StartCluster())
    carry_out(
        lambda: world.online("web") == "n1",
        BeginMaintenance(MaintenanceRecord("patching; stays: for a day", "ann", 1), node="n2"),
    )
    world.power_off("n2").run(SETTLES_S).run(until=lambda: is_planned_until(lambda: True))
    assert seen >= {"group-in-transition", "cluster-stopped", "maintenance", "no-standby", "node-down"}


def test_group_stopped_by_its_final_action_is_critical() -> None:
    world = World(5).nodes("n1", "n2", "n3").group("web", steps=Steps(restarts=0, moves=0, final="stop-group")).settle()
    group_fails_everywhere(world)
    world.run(until=lambda: world.owner("web") is None).run(1)
    assert world.entry("web").wanted == "offline" and health(world) == ("critical", {("group-down", "web", "")})


def nothing(*_: object) -> tuple[()]:
    return ()


@pytest.mark.parametrize(
    ("blinded", "fault"),
    [
        ([(redundancy, "_vote_problems")], witness_dies),
        ([(redundancy, "_vote_problems")], leader_loses_the_witness),
        ([(redundancy, "_link_problems")], followers_are_cut_apart),
        ([(redundancy, "_fence_device_problems")], fence_device_fails),
        ([(redundancy, "_standby_problems")], standby_is_not_ready),
        (
            [
                (group_problems, "find_group_problems"),
                (redundancy, "_standby_problems"),
            ],
            group_fails_everywhere,
        ),
    ],
)
def test_a_model_that_misses_a_fault_breaks_the_invariant(blinded, fault, monkeypatch: pytest.MonkeyPatch) -> None:
    def play() -> HealthChecker:
        world = trio() if fault is followers_are_cut_apart else pair()
        truthful = HealthChecker(world)
        fault(world)
        world.run(40)
        return truthful

    assert "ok" not in play().verdicts
    for module, function in blinded:
        monkeypatch.setattr(module, function, nothing)
    with pytest.raises(InvariantViolation, match=r"^H1"):
        play()


def test_random_run_checks_states_that_are_reported_as_ok() -> None:
    assert run_seed(0, 60.0, profile="calm").verdicts["ok"] >= 2

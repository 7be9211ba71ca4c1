"""The checks R1 to R7 detect each recovery rule that is removed from the core."""

import pytest

from simulation.checks.invariants import InvariantViolation
from simulation.checks.liveness import LivenessChecker
from simulation.groups import test_repaired_hosts, test_resource_failures
from simulation.world import World
from sundog.core.group import group_agent
from sundog.core.lead import failover, failure_clearing
from sundog.core.messages.effects import Restart
from sundog.core.messages.events import PreflightChecked
from sundog.core.recovery import failure_records
from sundog.core.recovery._rounds import Rounds
from sundog.kinds import MOVE, RESET


def checked_world(seed: int = 1, **options) -> World:
    world = test_resource_failures.three_nodes(seed, **options)
    LivenessChecker(world)
    return world.run(25)


def test_r1_detects_an_offline_group_that_a_host_could_start(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(failure_records, "last_resort_nodes", lambda *_: [])
    monkeypatch.setattr(Rounds, "choose_start", lambda *_: None)
    world = checked_world()
    world.failing |= {(host, "web", "start") for host in ("n2", "n3")}
    test_resource_failures.make_unhealthy(world, MOVE, "n1")
    with pytest.raises(InvariantViolation, match="^R1: web is offline"):
        world.run(5).failing.clear()
        world.run(90)


def test_r2_detects_endless_failovers(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(
        failover, "_choose_failover_target", lambda draft, group, entry, *_: ("n3" if entry.owner == "n2" else "n2", "")
    )
    with pytest.raises(InvariantViolation, match="^R2: web fails over 2 times"):
        test_resource_failures.make_unhealthy(checked_world(steps=test_resource_failures.STRICT)).run(60)


def test_r2_detects_endless_retries_of_a_running_group(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Rounds, "choose_target", lambda self, now, entry, able, *_: able[0])
    with pytest.raises(InvariantViolation, match="^R2: web fails over 5 times"):
        test_resource_failures.make_unhealthy(checked_world()).run(90)


def test_r6_detects_a_group_without_a_link_beside_a_repaired_host(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(failure_clearing, "find_evidence", lambda *_: None)
    monkeypatch.setattr(failover, "_choose_retry_target", lambda *_: None)  # a retry would also end the wait
    with pytest.raises(InvariantViolation, match="^R6: web stays on n2"):
        test_repaired_hosts.link_drops_on_one_node_and_later_on_the_other()


def test_r7_detects_a_group_that_bounces_between_two_hosts(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(failure_clearing, "required_evidence_s", lambda _: 0.0)
    with pytest.raises(InvariantViolation, match="^R7: web leaves n1 9 times"):
        test_repaired_hosts.check_errs_on_every_node()


def test_r3_detects_a_restart_beyond_the_limit() -> None:
    world = checked_world()
    with pytest.raises(InvariantViolation, match="^R3: web.ip is restarted on n1 3 times"):
        for _ in range(3):
            world.machines["n1"]._restart(Restart("web", 1, "ip", "it does not answer"))
            world.run(1)


def test_r4_detects_a_group_that_is_not_online_after_an_aborted_stop(monkeypatch: pytest.MonkeyPatch) -> None:
    world = checked_world()
    world.blocked_stops.add(("n1", "web"))
    monkeypatch.setattr(group_agent.GroupAgent, "handle_deactivated", lambda *_: [])
    world.ask("move", "web", "n2")
    with pytest.raises(InvariantViolation, match="^R4: the stop of web on n1 was aborted"):
        world.run(30)


def test_r5_detects_a_useless_reset(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(failover, "_choose_failover_target", lambda *_: ("n2", ""))
    world = checked_world()
    for host in ("n2", "n3"):
        world.machines[host].unfit = {"web": "a device of the pool is not visible"}
        world.machines[host].handle_event(PreflightChecked(dict(world.machines[host].unfit)))
    with pytest.raises(InvariantViolation, match="^R5: n1 is reset for web, and no other host can take web"):
        test_resource_failures.make_unhealthy(world.run(5), RESET, "n1", "data").run(10)


def test_final_check_detects_resources_that_were_never_restarted(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(group_agent.GroupAgent, "recover", lambda *_: [])
    world = test_resource_failures.make_unhealthy(test_resource_failures.three_nodes(), until_restart=True).run(5)
    world.smf("n2").fail("db")
    wrong = world.run(5).invariants.unmet_expectations()
    assert wrong[0] == "web.ip should run on n1, it is unhealthy" and wrong[1].endswith("should run on n2, it is dead")

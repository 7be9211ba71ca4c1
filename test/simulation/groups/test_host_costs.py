"""A group that fails to start and to stop on every host costs one host, and the checks notice a second."""

import pytest

from simulation.checks.invariants import InvariantViolation
from simulation.checks.liveness import LivenessChecker
from simulation.groups.test_resource_failures import make_unhealthy
from simulation.world import World
from sundog.core.ledger.ledger import STOP_FAILED
from sundog.core.recovery import _host_losses
from sundog.kinds import MOVE

NODES = ("n1", "n2", "n3")


def break_everywhere(world: World) -> World:
    world.failing |= {(node, "web", method) for node in NODES for method in ("start", "stop")}
    return make_unhealthy(world, MOVE)


@pytest.fixture
def world() -> World:
    world = World(1).nodes(*NODES).group("web", on="n1").group("db", on="n2").group("mail", on="n3").settle()
    LivenessChecker(world)
    return world.run(25)


def test_second_failed_stop_blocks_without_a_reset(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_host_losses, "_FIRST_PAUSE_S", 30.0)
    break_everywhere(world).run(150)
    assert (world.resets, world.entry("web").state) == (1, STOP_FAILED)
    assert world.codes["STOP-FAILED"] == 4, "once on each of two hosts, and again after 30 and 90 s"


def test_r8_detects_the_reset_of_a_second_host(world: World, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(_host_losses, "must_spare_owner", lambda *_: False)
    with pytest.raises(InvariantViolation, match="^R8: n2 runs db"):
        break_everywhere(world).run(120)

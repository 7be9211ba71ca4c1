"""A host that was evicted during a pause that no clock shows resets itself within one heartbeat, and stops nothing."""

import pytest

from simulation.frame_capture import capture_frames
from simulation.world import World
from sundog.core.lead.leader_state import Leadership
from sundog.core.messages.frames import LedgerIs

ROUND_TRIP_S = 0.03  # to a quorum disk
SHAPES = {
    "disk": lambda world: world.nodes("n1", "n2").disk(),
    "three nodes": lambda world: world.nodes("n1", "n2", "n3"),
    "ping targets": lambda world: world.nodes("n1", "n2").arbiter(),
}


def with_owner(shape: str, leads: bool) -> tuple[World, str]:
    world = SHAPES[shape](World(1, drift=0.0)).group("web").settle().run(3)
    owner = next(key for key in world.machines if (key == world.leader()) == leads)
    world.ask("move", "web", owner)
    return world.run(until=lambda: world.online("web") == owner).run(1), owner


def pause_until_failover(world: World, owner: str) -> World:
    """Pause the owner. Frames to it are dropped until the links are healed."""
    return world.suspend(owner).cut(owner).run(until=lambda: world.online("web") not in (None, owner))


def assert_reset_without_a_stop(world: World, owner: str) -> None:
    stops = world.codes.get("GROUP-STOPPING")
    world.machines[owner].thaw(unseen_s=float("inf"))
    world.run(world.cluster.timing.beat_s + ROUND_TRIP_S)
    assert not world.machines[owner].power and world.codes["SELF-FENCING"] == 1
    assert world.codes.get("GROUP-STOPPING") == stops and "CLOCK-JUMPED" not in world.codes


@pytest.mark.parametrize("later_s", [0.0, 0.25, 0.5])
@pytest.mark.parametrize("leads", [False, True])
@pytest.mark.parametrize("shape", SHAPES)
def test_voter_learns_of_its_eviction_without_an_announcement(shape, leads, later_s, monkeypatch):
    monkeypatch.setattr(Leadership, "announce_to_evicted", lambda *_: None)
    world, owner = with_owner(shape, leads)
    pause_until_failover(world, owner).run(later_s).wire.heal()
    assert_reset_without_a_stop(world, owner)


@pytest.mark.parametrize("later_s", [0.0, 0.25, 0.5])
def test_node_without_a_vote_learns_from_a_leader_that_it_does_not_know(later_s):
    world = World(1, drift=0.0).nodes("n1", "n2", "n3").nodes("n4", votes=0).group("web", on="n4").settle().run(3)
    pause_until_failover(world.power_off(world.leader()), "n4").run(later_s).wire.heal()
    assert_reset_without_a_stop(world, "n4")


def test_leader_without_a_network_learns_from_the_quorum_disk():
    world, owner = with_owner("disk", leads=True)
    assert_reset_without_a_stop(pause_until_failover(world, owner).run(1), owner)


@pytest.mark.parametrize("code", ["GROUP-STARTING", "GROUP-STOPPING"])
def test_host_is_reset_in_the_middle_of_a_start_or_stop(code):
    world = World(1, drift=0.0).nodes("n1", "n2", "n3").group("web", on="n2").settle().run(3)
    before = world.codes.get(code)
    world.slowness = 20.0
    world.ask("move", "web", "n3")
    owner = world.run(until=lambda: world.codes.get(code) != before).run(0.1).owner("web")
    pause_until_failover(world, owner).wire.heal()
    assert_reset_without_a_stop(world, owner)


def test_host_that_was_paused_while_its_coordinator_restarted_is_reset():
    world, owner = with_owner("three nodes", leads=False)
    pause_until_failover(world.kill_daemon(owner), owner).wire.heal()
    assert_reset_without_a_stop(world, owner)


def test_evicted_host_without_groups_just_joins_again():
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n1").settle().run(3).suspend("n3").run(7)
    assert not world.joined("n3")
    world.machines["n3"].thaw(unseen_s=float("inf"))
    assert world.run(5).joined("n3") and world.resets == 0


def test_grant_that_overtakes_the_first_ledger_is_no_eviction():
    world, owner = with_owner("three nodes", leads=False)
    machine = world.kill_daemon(owner, 0.1).machines[owner]
    machine.lose_vote_file()
    with capture_frames(world, lambda _, to, body: to == owner and isinstance(body, LedgerIs), lost=True):
        world.run(until=lambda: machine.node is not None and machine.node.lease_until is not None)
    assert world.run(5).online("web") == owner and world.resets == 0

"""Fencing by disk reservations: when groups may fail over, and what happens to the fenced node."""

import pytest

from simulation.checks.unaided_recovery import await_recovery
from simulation.world import World


@pytest.fixture
def world() -> World:
    world = World(seed=1).nodes("n1", "n2", "n3", "n4", "n5").group("web", on="n1").fence(by="scsi")
    return world.settle().run(5).lead_elsewhere("n1")


def test_group_of_a_frozen_owner_fails_over_once_the_owner_is_fenced_from_its_disks(world: World) -> None:
    world.freeze("n1").run(until=lambda: world.online("web") == "n2")
    n1 = world.machines["n1"]
    assert n1.power and n1.is_disk_fenced
    world.thaw("n1").run(until=lambda: world.joined("n1"))
    assert world.resets == 1 and not n1.is_disk_fenced


def test_paused_owner_cannot_write_when_it_resumes(world: World) -> None:
    """The host's clock was stopped, so it still trusts its lease, but its disks refuse its writes."""
    world.suspend("n1").run(until=lambda: world.online("web") == "n2")
    world.thaw("n1")
    assert not world.machines["n1"].can_write
    world.run(until=lambda: world.resets == 1).run(until=lambda: world.joined("n1"))


def test_groups_wait_while_one_disk_is_out_of_reach(world: World) -> None:
    world.devices["n1"].failing = True
    world.power_off("n1").run(30)
    assert world.owner("web") == "n1" and world.entry("web").reason.startswith("waits for fencing of n1")
    world.devices["n1"].repair()
    world.run(until=lambda: world.online("web") == "n2", within_s=40)


def test_fenced_running_owner_gets_no_lease_and_resets(world: World) -> None:
    assert world.await_reply(world.ask_fence("fence", "n1")).ok
    world.run(until=lambda: world.online("web") == "n2")
    assert "FENCE-WRONG" not in world.codes and world.resets == 1
    world.run(until=lambda: world.joined("n1"))


def test_fenced_idle_node_stays_out_until_it_reboots(world: World) -> None:
    idle = "n5" if world.leader() == "n4" else "n4"
    assert world.await_reply(world.ask_fence("fence", idle)).ok
    world.run(until=lambda: world.machines[idle].is_disk_fenced).run(10)
    assert not world.joined(idle) and world.resets == 0 and world.online("web") == "n1"
    world.machines[idle].reset("an operator boots it")
    world.run(until=lambda: world.joined(idle))


def test_group_fails_over_by_disk_fencing_after_a_failed_stop(world: World) -> None:
    world.failing.add(("n1", "web", "stop"))
    world.ask("move-anyway", "web", "n2")
    world.run(until=lambda: world.online("web") == "n2")


def test_recovery_after_a_storm_reboots_a_host_that_is_fenced_late(world: World) -> None:
    """The fencing was ordered before the storm ended, and the final checks need every node."""
    idle = "n5" if world.leader() == "n4" else "n4"
    assert world.await_reply(world.ask_fence("fence", idle)).ok
    await_recovery(world)
    assert world.joined(idle) and not world.machines[idle].is_disk_fenced

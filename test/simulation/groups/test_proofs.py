"""A failover does not wait for the lease of a host that is read as off, or that has announced its reset."""

import pytest

from simulation.hardware.machine import Machine
from simulation.seed_run import run_seed
from simulation.world import World
from sundog.core.cause import codes
from sundog.core.member import power_readings
from sundog.core.messages import events, frames

L = 2.0


def three_nodes() -> World:
    return World(seed=1).nodes("n1", "n2", "n3").group("web", on="n1")


def verified(owner_leads: bool = False) -> World:
    """Return a cluster in which n1 owns web, and the other nodes have verified its fence device."""
    world = three_nodes().fence(identified=True).settle()
    if not owner_leads:
        world.lead_elsewhere("n1")
    world.run(3 * L)
    assert (world.leader() == "n1") == owner_leads and world.online("web") == "n1"
    return world


def wait_for_takeover(world: World) -> float:
    """Return the seconds until the ledger gives web to another node."""
    began = world.now
    world.run(until=lambda: world.owner("web") not in (None, "n1"))
    return world.now - began


def interrupt(world: World, for_s: float) -> World:
    """Silence n1 for less than its lease."""
    return world.freeze("n1").run(for_s).thaw("n1").run(L)


@pytest.mark.parametrize(("owner_leads", "within_s"), [(False, 0.35 * L), (True, 0.55 * L)])
def test_groups_of_a_host_that_reads_off_fail_over_before_its_lease_ends(owner_leads: bool, within_s: float) -> None:
    world = verified(owner_leads).power_off("n1")
    assert wait_for_takeover(world) < within_s
    assert world.entry("web").cause == codes.Cause(codes.NODE_OFF, "n1", detail="it reads off")
    world.run(until=lambda: world.online("web") == "n2", within_s=1)
    assert world.devices["n1"].orders == 0 and not world.run(30).machines["n1"].power
    assert world.codes["FENCED"] == world.codes["NODE-DOWN"] == 1


@pytest.mark.parametrize("third_vote", ["disk", "witness"])
@pytest.mark.parametrize("dead", ["n1", "n2"])
def test_two_nodes_with_a_quorum_device_fail_over_early(third_vote: str, dead: str) -> None:
    world = getattr(World(seed=1).nodes("n1", "n2"), third_vote)("q").group("web", on=dead)
    world.fence(identified=True).settle().run(3 * L).power_off(dead)
    world.run(until=lambda: world.owner("web") not in (None, dead), within_s=0.7 * L)


def test_two_nodes_with_ping_targets_wait_for_the_lease() -> None:
    world = World(seed=1).nodes("n1", "n2").arbiter().group("web", on="n1").fence(identified=True)
    assert wait_for_takeover(world.settle().run(3 * L).power_off("n1")) > 0.9 * L
    assert world.devices["n1"].readings == 0
    assert world.machines["n2"].node.fence_verification("n1") == (None, "the cluster uses 'arbiter: ping'")


def test_a_device_without_early_failover_only_fences() -> None:
    world = three_nodes().fence(identified=True, early_failover=False).settle().lead_elsewhere("n1").run(3 * L)
    assert world.machines[world.leader()].node.fence_verification("n1").reason.endswith("'early_failover: false'")
    assert wait_for_takeover(world.power_off("n1")) > 0.9 * L and world.devices["n1"].readings == 0


def test_a_silent_host_that_reads_on_keeps_its_groups_until_its_lease_ends() -> None:
    world = interrupt(verified(), 0.6 * L)
    assert world.online("web") == "n1" and world.devices["n1"].orders == 0
    assert wait_for_takeover(world.freeze("n1")) > 0.9 * L and world.devices["n1"].orders == 1


def test_the_controller_of_another_host_is_not_believed() -> None:
    """The device reads "on" while n1 is heard, and "off" just when n1 is silent."""
    world = three_nodes().nodes("n4", "n5").fence(identified=True).build()
    world.devices["n1"].reads_host = "n5"
    world.machines["n1"].controller = "bmc-elsewhere"
    world.settle().lead_elsewhere("n1").run(3 * L).power_off("n5")
    assert interrupt(world, 0.6 * L).online("web") == "n1" and "FENCE-UNVERIFIED" in world.codes


def test_a_controller_that_has_not_read_on_during_this_boot_is_not_believed() -> None:
    world = verified().power_off("n1").run(2 * L)
    world.devices["n1"].stale_state = False
    world.devices["n1"].failing = True
    world.boot("n1").run(until=lambda: world.joined("n1"))
    world.await_reply(world.ask("move", "web", "n1"))
    world.run(until=lambda: world.online("web") == "n1")
    world.devices["n1"].failing = False
    readings = world.devices["n1"].readings
    world.run(until=lambda: world.devices["n1"].readings > readings).run(0.1)
    assert interrupt(world, 0.6 * L).online("web") == "n1"


def test_a_controller_that_reads_off_while_its_host_is_heard_is_never_believed_in_that_boot() -> None:
    world = three_nodes().fence(identified=True).build()
    world.devices["n1"].stale_state = False
    world.settle().run(3 * L)
    assert "FENCE-WRONG" in world.codes
    world.devices["n1"].stale_state = None
    assert wait_for_takeover(world.run(10 * L).power_off("n1")) > 0.9 * L


@pytest.mark.parametrize("owner_leads", [False, True])
@pytest.mark.parametrize("off_s", [0.3, 0.55, 0.7, 0.9])
def test_a_host_that_is_powered_on_again_at_once_rejoins_and_runs_groups(owner_leads: bool, off_s: float) -> None:
    world = verified(owner_leads).power_off("n1").run(off_s).boot("n1")
    world.run(until=lambda: world.joined("n1") and world.online("web") is not None)
    world.await_reply(world.ask("move", "web", "n1"))
    assert world.run(3 * L).online("web") == "n1" and "FENCE-WRONG" not in world.codes


def test_a_late_reading_does_not_apply_to_the_next_boot() -> None:
    world = verified()
    world.devices["n1"].stale_state = False
    world.devices["n1"].reads_s = 15.0
    world.power_off("n1").run(0.4 * L).boot("n1")
    world.devices["n1"].reads_s = 0.05
    world.devices["n1"].failing = True
    world.run(until=lambda: world.online("web") == "n2").ask("move", "web", "n1")
    world.run(until=lambda: world.online("web") == "n1")
    for _ in range(6):
        interrupt(world, 0.6 * L)
    assert world.online("web") == "n1" and "FENCED" not in world.codes


@pytest.mark.parametrize("reads_s", [1.5, 15.0])
def test_a_slow_controller_is_spared_and_does_not_delay_fencing(reads_s: float) -> None:
    world = verified()
    device = world.devices["n1"]
    before = device.readings
    device.reads_s = reads_s
    world.freeze("n1").run(until=lambda: device.orders == 1, within_s=1.2 * L)
    assert device.readings - before <= 2


def test_a_controller_that_loses_power_with_its_host_proves_nothing() -> None:
    world = verified()
    before = world.devices["n1"].readings
    world.devices["n1"].failing = True
    assert world.power_off("n1").run(5 * L).entry("web").cause.code == codes.WAITS_FOR_FENCE
    assert world.devices["n1"].readings - before <= power_readings.MAX_READINGS


def test_flapping_heartbeats_cause_few_readings() -> None:
    world = verified().run(power_readings.READING_WINDOW_S)
    before = world.devices["n1"].readings
    for _ in range(15):
        interrupt(world, 0.6 * L)
    assert world.devices["n1"].readings - before == power_readings.MAX_READINGS
    assert wait_for_takeover(world.run(power_readings.READING_WINDOW_S).power_off("n1")) < 0.35 * L


def test_a_healthy_cluster_reads_each_device_once_from_each_other_node() -> None:
    world = three_nodes().fence(identified=True).settle().run(60)
    assert [device.readings for device in world.devices.values()] == [2, 2, 2]


# ---- announced resets


def announce(machine: Machine) -> None:
    """Announce a reset, as the coordinator does when a host monitor fails. The coordinator dies right after that."""
    assert machine.node is not None
    effect = machine.node.build_reset_announcement()
    assert effect is not None
    machine._effects.append(effect)
    machine._carry_out()
    machine.kill_daemon()


@pytest.mark.parametrize(("owner_leads", "within_s"), [(False, 0.15 * L), (True, 0.55 * L)])
def test_groups_fail_over_a_guard_after_an_announced_reset(owner_leads: bool, within_s: float) -> None:
    world = three_nodes().settle()
    if not owner_leads:
        world.lead_elsewhere("n1")
    announce(world.run(3 * L).machines["n1"])
    assert wait_for_takeover(world) < within_s
    assert world.entry("web").cause == codes.Cause(codes.NODE_RESET, "n1")
    world.run(until=lambda: world.joined("n1") and world.online("web") == "n2")


def test_a_failed_stop_is_announced() -> None:
    world = three_nodes().settle().lead_elsewhere("n1").run(3 * L)
    world.failing.add(("n1", "web", "stop"))
    world.ask("move-anyway", "web", "n2")
    world.run(until=lambda: not world.machines["n1"].power)
    assert wait_for_takeover(world) < 0.15 * L


def test_a_coordinator_that_starts_after_the_announcement_cannot_prevent_the_reset() -> None:
    world = three_nodes().settle().lead_elsewhere("n1").run(3 * L)
    announce(world.machines["n1"])
    world.run(0.002).machines["n1"].start_daemon()
    assert wait_for_takeover(world) < 0.15 * L and world.resets == 1


def test_an_announcement_does_not_replace_required_fencing() -> None:
    world = three_nodes().fence().settle().lead_elsewhere("n1").run(3 * L)
    world.devices["n1"].failing = True
    announce(world.machines["n1"])
    assert world.run(L / 2).entry("web").cause.code == codes.WAITS_FOR_FENCE


def test_a_replayed_announcement_does_not_apply_to_the_next_boot() -> None:
    world = three_nodes().settle().lead_elsewhere("n1").run(3 * L)
    machine = world.machines["n1"]
    replayed = events.FrameReceived("lan0", "n1", machine.boot_id, machine.incarnation, frames.Resetting(0.0))
    announce(machine)
    world.run(L).run(until=lambda: world.joined("n1"))
    world.await_reply(world.ask("move", "web", "n1"))
    world.run(until=lambda: world.online("web") == "n1")
    for name in ("n2", "n3"):
        world.machines[name].handle_event(replayed)
    assert world.run(3 * L).online("web") == "n1" and world.resets == 1


@pytest.mark.parametrize("seed", range(2))
def test_random_faults_with_verified_controllers(seed: int) -> None:
    run_seed(seed, 120.0, profile="power")

"""An owner that no node could succeed has a long lease."""

import pytest

from simulation.world import World
from sundog.core.messages import events

DEVICES = ("disk", "witness", "ensemble")


def pair(device: str = "disk", timeout_s: float = 2.0, seed: int = 1) -> World:
    return getattr(World(seed, timeout_s).nodes("n1", "n2"), device)().group("web", on="n1")


def without_standby(world: World, standby: str = "n2") -> World:
    world.settle().run(5).power_off(standby)
    return world.run(until=lambda: not world.invariants.latest.members[standby].joined).run(1)


def seconds_until_assigned(world: World, node: str) -> float:
    began = world.now
    world.run(until=lambda: world.owner("web") == node, within_s=120)
    return world.now - began


@pytest.mark.parametrize("timeout_s", (2.0, 10.0))
@pytest.mark.parametrize("device", DEVICES)
def test_lone_owner_outlasts_a_minute_without_its_quorum_device(device: str, timeout_s: float) -> None:
    world = without_standby(pair(device, timeout_s))
    world.disk_fails(*world.cluster.holders).run(60)
    assert world.resets == 0
    world.heal().run(40)
    assert (world.resets, world.online("web"), world.leader()) == (0, "n1", "n1")


def test_lone_owner_is_reset_when_its_long_lease_ends() -> None:
    assert without_standby(pair()).disk_fails("disk1").run(77).resets == 1


def test_owner_that_boots_alone_starts_at_once_and_gets_a_long_lease() -> None:
    world = without_standby(pair()).power_off("n1").run(1).boot("n1")
    world.run(until=lambda: world.online("web") == "n1", within_s=10)
    assert world.disk_fails("disk1").run(45).resets == 0


def test_two_of_three_nodes_outlast_a_split() -> None:
    world = without_standby(World(1).nodes("n1", "n2", "n3").group("web", on="n1").group("db", on="n2"), "n3")
    world.cut("n1").run(30).boot("n3").heal().run(5)
    assert (world.resets, world.online("web"), world.online("db")) == (0, "n1", "n2")
    assert not world.invariants.latest.long_leases


@pytest.mark.parametrize("is_leader", (True, False))
@pytest.mark.parametrize("after_s", (10, 100))
def test_long_lease_counts_from_the_owners_loss_if_a_third_node_saw_it(after_s: int, is_leader: bool) -> None:
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n1").settle()
    without_standby(world.lead_elsewhere("n2" if is_leader else "n1"), "n3")
    world.cut("n1").run(after_s).boot("n3")
    assert seconds_until_assigned(world, "n2") == pytest.approx(max(42 - after_s, 2), abs=3)
    assert world.resets == 1


def test_second_host_with_the_owners_name_does_not_shorten_the_wait() -> None:
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n1").settle().lead_elsewhere("n1")
    without_standby(world, "n3").run(80).boot("n3").run(until=lambda: world.joined("n3"))
    namesake = world.add_machine("namesake", "n1", "hostid-namesake")
    world.cut("n1").run(25)
    namesake.power_on()
    assert world.run(10).entry("web").epoch == 1 and world.resets == 0


def test_second_host_with_the_leaders_name_waits_for_the_long_lease_when_it_is_elected() -> None:
    world = World(1).nodes("n1", "n2", "n3").group("web", on="n1").settle().lead_elsewhere("n2")
    assert without_standby(world, "n3").leader() == "n1"
    world.add_machine("namesake", "n1", "hostid-namesake")
    # The voters ignore a host that has started no more often than the member.
    world.cut("namesake").boot("namesake").run(5).power_off("namesake").boot("namesake")
    world.run(50).heal().cut("n1").cut("n2", "n3").boot("n3").run(30)
    assert (world.leader(), world.entry("web").epoch, world.resets) == ("namesake", 1, 0)
    world.run(until=lambda: world.entry("web").epoch > 1, within_s=20)


def test_owner_outlasts_a_minute_without_a_third_node_that_only_votes() -> None:
    world = without_standby(World(1).nodes("n1", "n2", "n3").group("web", on="n1", nodes=("n1", "n2")))
    assert world.power_off("n3").run(60).boot("n3").run(20).resets == 0


def test_failover_stays_fast_while_the_other_nodes_have_a_majority() -> None:
    world = without_standby(World(1).nodes("n1", "n2", "n3", "n4").disk().group("web", on="n1"), "n4")
    assert seconds_until_assigned(world.power_off("n1"), "n2") < 3


@pytest.mark.parametrize("device", DEVICES)
def test_peer_that_returns_to_a_dead_owner_takes_over_after_one_long_lease(device: str) -> None:
    world = without_standby(pair(device)).power_off("n1").boot("n2")
    assert 74 < seconds_until_assigned(world, "n2") < 81


def test_peer_waits_for_the_long_lease_of_a_stalled_owner() -> None:
    world = without_standby(pair())
    world.machines["n1"].stall()
    world.boot("n2").run(60)
    assert (world.resets, world.owner("web")) == (0, "n1")


def test_survivor_of_a_blackout_waits_for_no_long_lease() -> None:
    world = pair().settle().run(5).power_off("n1").power_off("n2").run(5).boot("n2")
    assert seconds_until_assigned(world, "n2") < 4


def test_failover_is_fast_as_soon_as_the_peer_is_back() -> None:
    world = without_standby(pair()).boot("n2")
    world.run(until=lambda: world.joined("n2")).run(0.2)
    assert seconds_until_assigned(world.power_off("n1"), "n2") < 3


def test_wait_stays_long_for_its_own_length_if_failfast_acknowledges_nothing(monkeypatch: pytest.MonkeyPatch) -> None:
    world = without_standby(pair())
    step = world.step_core

    def lose_acknowledgements(machine, node, now, event):
        return step(machine, node, now, events.Tick() if isinstance(event, events.DeadlineAcknowledged) else event)

    monkeypatch.setattr(world, "step_core", lose_acknowledgements)
    assert world.boot("n2").run(70).invariants.latest.wait_s(world.cluster.timing) == 77
    assert world.run(15).invariants.latest.wait_s(world.cluster.timing) == 2


def test_lease_stays_short_while_the_absent_standby_is_in_step() -> None:
    world = without_standby(pair("witness").replicate("web", max_loss_s=30.0))
    assert world.entry("web").replica.in_step == ("n2",) and not world.invariants.latest.long_leases
    world.run(30)
    assert not world.entry("web").replica.in_step and "n1" in world.invariants.latest.long_leases
    world.boot("n2").run(until=lambda: world.entry("web").replica.in_step == ("n2",), within_s=10)


def test_no_long_lease_with_ping_targets() -> None:
    assert not without_standby(pair("arbiter")).run(5).invariants.latest.long_leases

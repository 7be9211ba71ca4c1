"""An owner that no node could succeed has a long lease, and the owner in a pair wins a split against its standby."""

import pytest

from simulation.world import World
from sundog.core.ledger import formats
from sundog.core.messages import events
from sundog.core.placement.survivor_forecast import ClusterCondition, forecast_outage

DEVICES = ("disk", "witness", "ensemble")


def pair(device: str = "disk", timeout_s: float = 2.0, seed: int = 1) -> World:
    return getattr(World(seed, timeout_s).nodes("n1", "n2"), device)().group("web", on="n1")


def without_standby(world: World, standby: str = "n2") -> World:
    world.settle().run(5).power_off(standby)
    return world.run(until=lambda: not world.invariants.latest.members[standby].joined).run(1)


def led_by_standby(world: World) -> tuple[str, str]:
    """Move the group away from the leader. Return the owner and the standby."""
    standby = world.settle().run(5).leader()
    assert standby is not None
    owner = "n2" if standby == "n1" else "n1"
    world.ask("move", "web", owner)
    world.run(until=lambda: world.online("web") == owner)
    assert world.leader() == standby
    return owner, standby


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


def test_no_long_lease_while_a_node_may_have_an_earlier_version(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(formats, "SHOWN", {"/format": str(formats.FOURTH)})
    assert not without_standby(pair()).run(5).invariants.latest.long_leases


@pytest.mark.parametrize("has_fencing", (False, True))
@pytest.mark.parametrize("device", DEVICES)
@pytest.mark.parametrize("seed", range(6))
def test_owner_wins_a_split_against_the_idle_leader(seed: int, device: str, has_fencing: bool) -> None:
    world = pair(device, seed=seed)
    owner, standby = led_by_standby(world.fence() if has_fencing else world)
    world.run(seed * 1.03).cut(owner, standby).run(10)
    assert (world.resets, world.online("web"), world.leader()) == (0, owner, owner)
    world.heal().run(until=lambda: world.joined(standby), within_s=5)
    assert "FENCED" not in world.codes


@pytest.mark.parametrize("device", DEVICES)
@pytest.mark.parametrize("tenths", range(2, 11))
def test_owner_outlasts_a_split_that_heals_at_any_moment(device: str, tenths: int) -> None:
    world = pair(device, 10.0, tenths)
    owner, standby = led_by_standby(world)
    world.cut(owner, standby).run(tenths).heal().run(30)
    assert (world.resets, world.online("web"), world.joined(standby)) == (0, owner, True)


@pytest.mark.parametrize("direction", (1, -1))
@pytest.mark.parametrize("device", DEVICES)
@pytest.mark.parametrize("seed", range(4))
def test_owner_wins_a_split_in_one_direction(seed: int, device: str, direction: int) -> None:
    world = pair(device, 10.0, seed)
    nodes = led_by_standby(world)
    world.run(seed * 5.3).cut(*nodes[::direction], one_way=True).run(40)
    assert (world.resets, world.online("web")) == (0, nodes[0])


@pytest.mark.parametrize("device", DEVICES)
@pytest.mark.parametrize("seed", range(4))
def test_idle_leader_stays_when_the_owner_dies(seed: int, device: str) -> None:
    world = pair(device, seed=seed)
    owner, standby = led_by_standby(world)
    assert seconds_until_assigned(world.run(seed * 1.05).power_off(owner), standby) < 2.4
    assert "LEADER-LOST" not in world.codes


@pytest.mark.parametrize("device", DEVICES)
def test_standby_takes_over_if_the_owner_dies_after_the_resignation(device: str) -> None:
    world = pair(device)
    owner, standby = led_by_standby(world)
    world.cut(owner, standby).run(until=lambda: "LEADER-LOST" in world.codes)
    assert seconds_until_assigned(world.power_off(owner), standby) < 3


def test_forecast_names_the_owner_as_the_winner_of_a_split() -> None:
    world = pair()
    owner, standby = led_by_standby(world)
    forecast = forecast_outage(world.cluster, world.invariants.latest, ClusterCondition(standby), world.cluster.links)
    assert forecast.states == {owner: "up", standby: "cut-off"}

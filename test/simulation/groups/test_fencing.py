"""A node is confirmed to be off before its groups start elsewhere."""

import pytest

from simulation.world import World
from sundog.core.messages.requests import ConfirmFence


@pytest.fixture
def world() -> World:
    return World(seed=1).nodes("n1", "n2", "n3").group("web", on="n1").group("db", on="n2").fence()


def settled(world: World) -> World:
    """Settle with a leader other than n1, the owner of web, so that the leader can fence n1."""
    return world.settle().run(5).lead_elsewhere("n1")


def test_dead_owner_is_fenced_and_fails_over_within_the_timeout_and_a_second(world: World) -> None:
    settled(world).power_off("n1")
    world.run(until=lambda: world.online("web") == "n2", within_s=2.0 + 1.0 + 0.4)
    assert world.devices["n1"].orders == 1


def test_a_frozen_owner_is_switched_off_before_its_group_starts_elsewhere(world: World) -> None:
    settled(world).freeze("n1")
    world.run(until=lambda: world.online("web") == "n2")
    assert world.stopped("n1", "web") < world.started("n2", "web")
    world.run(until=lambda: world.joined("n1"))


def test_no_fencing_begins_before_the_lease_expires(world: World) -> None:
    settled(world).freeze("n1").run(1.0)
    assert world.devices["n1"].orders == 0
    world.thaw("n1").run(10)
    assert world.devices["n1"].orders == 0 and world.online("web") == "n1"


def test_groups_wait_for_a_failed_fence_device_and_report_why(world: World) -> None:
    settled(world).devices["n1"].failing = True
    world.power_off("n1").run(60)
    assert world.owner("web") == "n1" and world.online("db")
    assert world.entry("web").reason == "waits for fencing of n1: no answer"
    assert 3 < world.devices["n1"].orders < 10
    world.devices["n1"].repair()
    world.run(until=lambda: world.online("web") == "n2", within_s=40)


def test_manual_confirmation_releases_the_waiting_groups(world: World) -> None:
    settled(world).devices["n1"].failing = True
    world.power_off("n1").run(10)
    assert world.owner("web") == "n1"
    assert world.await_reply(world.confirm("n1")).text == "n1 is confirmed off; released groups: web"
    world.run(until=lambda: world.online("web") == "n2", within_s=1)


def test_early_confirmation_says_how_long_a_long_lease_lasts(world: World) -> None:
    settled(world).power_off("n2").run(10)
    world.devices["n1"].failing = True
    world.power_off("n1").run(1).boot("n2").run(10)
    text = world.await_reply(world.confirm("n1")).text
    left_s = int(text.removeprefix("n1 may still hold a lease for ").removesuffix(" s"))
    assert left_s > 10 and not world.run(left_s - 3).await_reply(world.confirm("n1")).ok
    assert world.run(3).await_reply(world.confirm("n1")).ok


def test_manual_confirmation_is_not_refuted_later(world: World) -> None:
    leader = settled(world).leader()
    boot_id = world.machines["n1"].boot_id
    world.devices["n1"].failing = True
    world.power_off("n1").run(10).await_reply(world.confirm("n1"))
    world.run(5)
    assert leader is not None and world.leader() == leader and not world.codes.get("FENCE-WRONG")
    node = world.machines[leader].node
    assert (
        node is not None
        and node._state.leadership is not None
        and node._state.leadership.proofs.is_fenced("n1", boot_id)
    )


def test_manual_confirmation_is_refused_for_a_live_node_and_lasts_until_the_next_join(world: World) -> None:
    settled(world)
    answer = world.await_reply(world.ask_fence("fence-confirm", "n1"))
    assert not answer.ok and "still sending heartbeats" in answer.text
    world.power_off("n1").run(until=lambda: world.online("web") == "n2")
    answer = world.await_reply(world.confirm("n1", "n2"))
    assert answer.ok and world.run(1).machines["n2"].node.ledger.is_off("n1")
    world.boot("n1").run(until=lambda: world.joined("n1")).run(1).power_off("n1").run(
        until=lambda: not world.joined("n1")
    )
    assert not world.run(1).machines["n2"].node.ledger.is_off("n1")


def test_manual_confirmation_does_not_apply_to_a_later_boot(world: World) -> None:
    settled(world).devices["n1"].failing = True
    boot = world.machines["n1"].boot_id
    world.power_off("n1").boot("n1").run(until=lambda: world.joined("n1"))
    world.freeze("n1").run(5)
    answer = world.await_reply(world.submit(ConfirmFence("n1", boot), at="n2"))
    assert not answer.ok and "has rebooted since" in answer.text


def test_rebooted_node_needs_no_fencing(world: World) -> None:
    settled(world).devices["n1"].failing = True
    world.power_off("n1").run(5)
    assert world.owner("web") == "n1"
    world.boot("n1").run(until=lambda: world.online("web") is not None)
    orders = world.devices["n1"].orders
    world.run(60)
    assert world.devices["n1"].orders == orders


def test_late_fence_result_does_not_apply_to_a_later_boot(world: World) -> None:
    settled(world).devices["n1"].reads_s = 6.0
    world.power_off("n1").run(until=lambda: world.devices["n1"].orders == 1)
    world.boot("n1").run(until=lambda: world.joined("n1"))
    world.machines["n1"].power_off()
    world.run(until=lambda: "FENCED" in world.codes)
    world.run(until=lambda: world.online("web") is not None)


def test_a_node_that_was_cut_off_with_nothing_active_joins_again_in_the_same_boot(world: World) -> None:
    """The group that was assigned to the node meanwhile waits for fencing, and the device does not answer."""
    leader = settled(world).lead_elsewhere("n3").leader()
    boot_id = world.machines["n3"].boot_id
    world.cut("n3").devices["n3"].failing = True
    world.ask("move", "web", "n3", at=leader or "")
    world.run(8)
    assert world.entry("web").owner == "n3" and not world.joined("n3")
    world.wire.heal()
    world.run(until=lambda: world.joined("n3") and world.online("web") == "n3")
    assert world.machines["n3"].boot_id == boot_id


@pytest.mark.parametrize("after_s", [0.05, 0.6, 1.2])
def test_accepted_confirmation_survives_the_death_of_the_leader(world: World, after_s: float) -> None:
    """A confirmation that comes too soon after an election is refused, and is repeated."""
    world.nodes("n4", "n5")
    settled(world).devices["n1"].failing = True
    world.power_off("n1").run(8)
    before = world.leader() or ""
    world.power_off(before).run(until=lambda: world.leader() not in (None, before)).run(after_s)
    if not world.await_reply(world.confirm("n1")).ok:
        world.run(2)
        assert world.await_reply(world.confirm("n1")).ok
    world.run(0.02).power_off(world.leader() or "")  # one of the last three, so it has a long lease
    world.run(until=lambda: world.online("web") is not None, within_s=90)


def test_the_next_leader_fences_again(world: World) -> None:
    world = World(seed=3).nodes("n1", "n2", "n3", "n4", "n5").group("web", on="n1").fence()
    settled(world).devices["n1"].acts_s = 10.0
    world.freeze("n1").run(until=lambda: world.devices["n1"].orders == 1)
    leader = world.leader()
    assert leader is not None
    world.devices["n1"].acts_s = 0.3
    world.power_off(leader).run(until=lambda: world.online("web") not in (None, "n1"))
    assert world.devices["n1"].orders == 2


def test_optional_fencing_fails_over_at_lease_expiry_despite_a_hung_device(world: World) -> None:
    settled(world.recovery(fencing="tried")).devices["n1"].hanging = True
    world.power_off("n1").run(until=lambda: world.online("web") == "n2", within_s=2.0 + 1.0)
    assert world.devices["n1"].orders == 1


def test_failed_stop_gets_the_node_fenced(world: World) -> None:
    settled(world).failing.add(("n1", "web", "stop"))
    world.ask("move-anyway", "web", "n2")
    world.run(until=lambda: world.online("web") == "n2")
    assert world.devices["n1"].orders == 1


def test_manual_fencing_fails_the_groups_over(world: World) -> None:
    settled(world)
    assert world.await_reply(world.ask_fence("fence", "n1")).ok
    world.run(until=lambda: world.online("web") == "n2", within_s=4)


def test_miswired_fence_device_is_detected_and_releases_nothing(world: World) -> None:
    settled(world).devices["n1"].is_miswired = True
    assert world.await_reply(world.ask_fence("fence", "n1")).ok
    world.run(until=lambda: "FENCE-WRONG" in world.codes).run(20)
    assert world.online("web") == "n1" and world.resets == 0
    # The false result for the running node does not count when the node falls silent later.
    world.devices["n1"].is_miswired = False
    world.devices["n1"].failing = True
    world.freeze("n1").run(20)
    assert world.owner("web") == "n1"


def test_manual_fencing_that_would_lose_quorum_needs_force(world: World) -> None:
    settled(world).power_off("n3").run(5)
    victim = "n1" if world.leader() == "n2" else "n2"
    answer = world.await_reply(world.ask_fence("fence", victim))
    assert not answer.ok and "no quorum" in answer.text
    assert world.await_reply(world.ask_fence("fence-forced", victim)).ok
    world.run(until=lambda: world.devices[victim].orders == 1)


def test_the_leader_does_not_fence_itself_nor_a_node_without_device(world: World) -> None:
    world = World(seed=1).nodes("n1", "n2", "n3").group("web", on="n1").fence("n1").settle().run(5)
    assert "no fence device" in world.await_reply(world.ask_fence("fence", "n2")).text
    leader = world.leader()
    assert leader is not None
    if leader != "n1":
        world.power_off(leader).run(until=lambda: world.leader() not in (None, leader)).boot(leader).run(30)
    if world.leader() == "n1":
        assert "is the leader" in world.await_reply(world.ask_fence("fence", "n1")).text


def test_host_with_the_same_name_does_not_replace_a_node_awaiting_fencing(world: World) -> None:
    settled(world).devices["n1"].failing = True
    world.freeze("n1")
    world.add_machine("twin", "n1", "hostid-twin")
    world.run(10).boot("twin").run(20)
    assert world.owner("web") == "n1" and not world.joined("twin")


def test_fence_device_powers_on_only_a_host_that_it_powered_off(world: World) -> None:
    settled(world).devices["n1"].reads_s = 10.0
    world.ask_fence("fence", "n1")
    world.run(until=lambda: not world.machines["n1"].power)
    world.devices["n1"].failing = True
    world.boot("n1").run(1).power_off("n1").run(30)
    assert not world.machines["n1"].power

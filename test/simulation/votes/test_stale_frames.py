"""Frames from an earlier boot or an earlier leadership cost no node its groups or its vote."""

import pytest

from simulation.frame_capture import FrameFilter, capture_frames, deliver_frame
from simulation.hardware.network import Frame
from simulation.world import World
from sundog.core.messages.frames import NO_BALLOT, Heartbeat, Refused


def beats(node: str, to: str = "") -> FrameFilter:
    """Return a filter for the heartbeats of a node, to one recipient or to any."""
    return lambda sender, other, body: sender.key == node and to in ("", other) and type(body) is Heartbeat


def booted_again(world: World) -> Frame:
    """Run web on the second boot of n3, with n1 as leader.

    Return a heartbeat of the first boot that is still in transit.
    """
    world.group("web", on="n3").settle().run(5)
    assert world.leader() == "n1"
    world.ask("move", "web", "n2", at="n1")
    world.run(8)
    with capture_frames(world, beats("n3")) as kept:
        world.run(1)
    world.power_off("n3").boot("n3").run(10)
    world.ask("move", "web", "n3", at="n1")
    world.run(until=lambda: world.online("web") == "n3").run(2)
    return kept[-1]


def three() -> World:
    return World(seed=1, drift=0.0).nodes("n1", "n2", "n3")


def test_heartbeat_of_an_earlier_boot_does_not_prove_that_the_later_one_has_ended() -> None:
    world = three()
    late = booted_again(world)
    world.cut("n3").run(0.75)
    deliver_frame(world, late, "n1")
    world.run(until=lambda: world.online("web") not in (None, "n3")).heal().run(12)
    assert world.voters().get("n3", "").startswith("n3.") and not world.invariants.latest.distrusted


def test_heartbeat_of_an_earlier_boot_does_not_replace_a_failed_fence() -> None:
    world = three().recovery(fencing="required").fence("n3")
    late = booted_again(world)
    world.devices["n3"].failing = True
    world.freeze("n3").run(8)
    deliver_frame(world, late, "n1")
    world.run(5)
    assert world.entry("web").owner == "n3" and world.entry("web").boot_id != late.boot_id


@pytest.mark.usefixtures("stops_at_once")
def test_a_new_leader_acts_on_no_heartbeat_from_before_it_led() -> None:
    """n2 has a heartbeat that reports web as stopped on n3.

    Since then, web was adopted, restarted, and has run for long.
    """
    world = three().group("web", on="n3").settle().run(5)
    assert world.leader() == "n1"
    world.slowness = 0.2
    world.cut("n1", "n3").run(0.9).smf("n3").fail("web")
    world.run(until=lambda: "web" not in world.smf("n3").active).run(0.1)
    world.machines["n3"].kill_daemon()
    world.heal().cut("n2", "n3").machines["n3"].start_daemon()
    world.run(until=lambda: world.online("web") == "n3").run(3).heal().run(60)
    world.slowness = 3.0
    world.power_off("n1").run(until=lambda: world.leader() == "n2").run(8)
    assert world.online("web") == "n3" and world.entry("web").epoch == 1


@pytest.mark.parametrize("policy", ["fence", "block"])
def test_group_adopted_without_a_vote_file_fails_and_is_cleared_like_any_other(policy: str) -> None:
    world = three().group("web", on="n3").recovery(on_stop_failed=policy).settle().run(5)
    machine = world.machines["n3"]
    machine.kill_daemon()
    machine.lose_vote_file()
    machine.start_daemon()
    world.run(6).failing.update({("n3", "web", "stop")})
    world.smf("n3").fail("web")
    if policy == "fence":
        world.run(until=lambda: world.online("web") not in (None, "n3"))
        return
    world.run(until=lambda: world.entry("web").state == "stop-failed")
    world.failing.clear()
    world.ask("clear", "web", at="n1")
    world.run(until=lambda: bool(world.online("web")))


def test_a_refusal_from_before_a_boot_was_admitted_stops_nothing() -> None:
    world = three().group("web", on="n3", nodes=("n3",)).settle().run(5)
    assert world.leader() == "n1"
    with capture_frames(world, lambda sender, to, body: type(body) is Refused) as kept:
        world.power_off("n3").boot("n3", active=("web",)).run(8)
    assert world.online("web") == "n3"
    epoch = world.entry("web").epoch
    deliver_frame(world, kept[-1], "n3")
    world.run(8)
    assert world.online("web") == "n3" and world.entry("web").epoch == epoch and not world.entry("web").failures


def test_heartbeat_of_an_earlier_boot_does_not_cost_the_evicted_later_boot_its_vote() -> None:
    world = three()
    late = booted_again(world)
    world.ask("move", "web", "n2", at="n1")
    world.run(until=lambda: world.online("web") == "n2").run(2)
    world.cut("n3").run(5)
    deliver_frame(world, late, "n1")
    world.run(2).heal().run(5)
    assert world.joined("n3") and world.voters().get("n3", "").startswith("n3.")


def copy_of_the_owner(world: World) -> None:
    """Freeze n3 while it runs web, and switch on a clone of its host, with all its files, in its place."""
    world.group("web", on="n3").settle().run(5)
    if world.leader() == "n3":
        world.lead_elsewhere("n3")
    world.machines["n3"].kill_daemon()
    world.machines["n3"].start_daemon()
    world.run(5).freeze("n3")
    world.add_machine("copy", "n3", "hostid-n3").power_on()


def test_older_clone_of_a_frozen_owner_does_not_replace_its_fence() -> None:
    world = three().recovery(fencing="required").fence("n3")
    copy_of_the_owner(world)
    world.devices["n3"].failing = True
    world.run(15)
    assert world.entry("web").boot_id == world.machines["n3"].boot_id


def test_older_clone_does_not_replace_a_fence_after_as_many_coordinator_starts() -> None:
    world = three().recovery(fencing="required").fence("n3")
    copy_of_the_owner(world)
    world.devices["n3"].failing = True
    world.run(15)
    for _ in range(4):
        world.machines["copy"].kill_daemon()
        world.run(0.5).machines["copy"].start_daemon()
        world.run(5)
    assert world.entry("web").boot_id == world.machines["n3"].boot_id


def test_heartbeat_meant_for_the_leaders_earlier_term_admits_no_node() -> None:
    """n5 was evicted while it ran web, and is paused.

    If the heartbeat admitted it, n5 would hold a lease when it resumes.
    """
    world = World(seed=1, drift=0.0).nodes("n1", "n2", "n3", "n4", "n5").group("web", on="n2", nodes=("n2", "n5"))
    world.settle().run(5)
    assert world.leader() == "n1"
    with capture_frames(world, beats("n5", to="n1")) as kept:
        world.run(1)
    world.lead_elsewhere("n1").lead_elsewhere("n5")
    world.ask("move", "web", "n5", at="n1")
    world.run(until=lambda: world.online("web") == "n5").run(3)
    world.suspend("n5").cut("n5").run(until=lambda: world.online("web") == "n2").run(3)
    world.kill_daemon("n2", back_in_s=1.3).run(until=lambda: world.machines["n1"].leads)
    deliver_frame(world, kept[-1], "n1")
    world.run(0.3)
    assert not world.joined("n5")


def test_fatal_refusal_from_before_a_node_was_admitted_does_not_make_it_leave() -> None:
    world = three().nodes("n4", votes=0).group("web", on="n4", nodes=("n4",)).build()
    world.machines["n4"].hostid = world.machines["n3"].hostid
    for node in ("n1", "n2", "n3"):
        world.boot(node)
    world.run(until=lambda: world.joined("n3")).run(30)
    with capture_frames(world, lambda sender, to, body: type(body) is Refused and to == "n4", lost=True) as kept:
        world.boot("n4").run(until=lambda: bool(kept))
        world.power_off("n3").run(until=lambda: world.online("web") == "n4").run(10)
    deliver_frame(world, kept[0], "n4")
    world.run(5)
    assert not world.machines["n4"].left


def test_a_late_frame_of_the_boot_before_does_not_make_a_host_leave() -> None:
    """n4 has rebooted while there was no leader, and n1 has heard it for long when n1 is elected.

    The winner is random.
    """
    led = 0
    for apart_s in (2.5, 3.0, 3.5, 4.0, 4.5, 5.0):
        world = three().nodes("n4", votes=0).settle().run(5)
        with capture_frames(world, beats("n4")) as kept:
            world.run(1)
        world.cut("n2").cut("n3").power_off("n4").boot("n4").run(apart_s)
        deliver_frame(world, kept[-1], "n1")
        world.heal().run(20)
        assert world.joined("n4") and not world.machines["n4"].left
        led += world.leader() == "n1"
    assert led


def test_late_heartbeat_of_a_boot_that_was_never_admitted_costs_no_vote() -> None:
    world = three().settle().run(5)
    assert world.leader() == "n1"
    world.power_off("n3").run(5)
    with capture_frames(
        world, lambda sender, to, body: beats("n3")(sender, to, body) and body.ballot > NO_BALLOT, lost=True
    ) as kept:  # the earlier ones tell the leader that n3 is up
        world.boot("n3").run(until=lambda: bool(kept)).power_off("n3")
    late = kept[0]
    world.boot("n3").run(until=lambda: world.joined("n3")).run(5).cut("n3").run(5)
    deliver_frame(world, late, "n1")
    world.run(2).heal().run(20)
    assert not world.invariants.latest.distrusted and world.joined("n3")

"""Timeouts change, and coordinators are detached, while groups run. No host is reset, and no group runs twice."""

from dataclasses import replace

import pytest

from simulation.faults.timing_faults import detach, stretch, suspend
from simulation.seed_run import run_seed
from simulation.world import World
from sundog.config.model import Timing
from sundog.core.messages.requests import AttachNode

L = 2.0
VOTES = ["nodes", "disk", "pings"]


def site(votes="nodes", owner="n1", fence="", timeout_s=L):
    world = World(1, timeout_s, links=1).nodes("n1", "n2")
    {"nodes": lambda: world.nodes("n3"), "disk": world.disk, "pings": lambda: world.arbiter(True)}[votes]()
    if fence:
        world.fence(owner, by=fence)
    return world.group("web", on=owner).settle().run(2 * timeout_s)


def set_multiplier(world, factor):
    assert world.await_reply(stretch(world.machines["n1"], factor)).ok
    return world.run(L / 2)


def has_default_timeouts(world):
    return all(machine.stored.ledger.timeouts is None for machine in world.machines.values())


def detached(world, node):
    """Detach the node, end its coordinator, and then end the suspension."""
    machine = world.machines[node]
    assert world.await_reply(suspend(machine)).ok and world.await_reply(detach(machine)).ok
    world.run(until=lambda: machine.deadline is None).kill_daemon(node, None)
    assert world.await_reply(world.ask("resume")).ok
    return world.run(5 * L)


@pytest.mark.parametrize("votes", VOTES)
@pytest.mark.parametrize("owner, other", [("n1", "n2"), ("n2", "n1")])
def test_host_frozen_for_three_timeouts_keeps_its_group_only_under_the_multiplier(votes, owner, other):
    world = set_multiplier(site(votes, owner), 5)
    world.freeze(owner).run(3 * L).thaw(owner).run(6 * L)
    assert (world.online("web"), world.entry("web").epoch, world.resets) == (owner, 1, 0)
    set_multiplier(world, 1).run(until=lambda: has_default_timeouts(world))
    world.freeze(owner).run(3 * L).thaw(owner)
    assert (world.online("web"), world.resets) == (other, 1)


@pytest.mark.parametrize("leader_restarts", [False, True])
def test_failover_waits_for_a_long_lease_after_the_multiplier_has_ended(leader_restarts):
    world = set_multiplier(site(owner="n3"), 5).cut("n3")
    set_multiplier(world, 1).run(L)
    if leader_restarts:
        world.kill_daemon("n1")
    world.run(until=lambda: world.online("web") in ("n1", "n2"))
    assert world.resets == 1


@pytest.mark.parametrize("votes", VOTES)
@pytest.mark.parametrize("old_s, new_s", [(1.0, 30.0), (20.0, 1.0)])
def test_another_timeout_is_applied_without_a_reset_or_an_election(votes, old_s, new_s):
    world = site(votes, "n2", timeout_s=old_s)
    elections = world.codes["LEADER-ELECTED"]
    assert world.await_reply(world.apply(replace(world.cluster, timing=Timing(new_s)), "n2")).ok
    world.run(until=lambda: has_default_timeouts(world), within_s=120).run(3 * new_s)
    assert (world.online("web"), world.resets, world.codes["LEADER-ELECTED"]) == ("n2", 0, elections)
    began = world.power_off("n2").now
    world.run(until=lambda: world.online("web") == "n1", within_s=2 * new_s + 2)
    assert world.now - began > 0.8 * new_s


def test_a_host_that_was_off_while_the_timeout_changed_gets_the_new_one():
    world = site().power_off("n3").run(2 * L)
    assert world.await_reply(world.apply(replace(world.cluster, timing=Timing(5.0)), "n2")).ok
    world.run(30).boot("n3").run(until=lambda: has_default_timeouts(world))
    assert (world.machines["n3"].timing, world.resets) == (Timing(5.0), 0)


def test_node_running_alone_gives_itself_no_longer_lease():
    world = site("pings").power_off("n2")
    stretch(world.machines["n1"], 5)  # before it has noticed that n2 is down
    world.run(3 * L)
    assert world.machines["n1"].leased_by == Timing(L)
    assert "alone" in world.await_reply(stretch(world.machines["n1"], 3)).text


@pytest.mark.parametrize("votes, fence", [("nodes", ""), ("disk", "ipmi"), ("pings", "")])
def test_detached_group_stays_when_the_suspension_ends_and_is_protected_after_reattaching(votes, fence):
    world = detached(site(votes, fence=fence), "n1")
    assert [one.key for one in world.active_on("web")] == ["n1"] and world.codes["STILL-DETACHED"] == 1
    world.machines["n1"].start_daemon()
    world.run(until=lambda: not world.invariants.latest.detached).run(L)
    assert (world.online("web"), world.entry("web").epoch, world.resets) == ("n1", 1, 0)
    world.kill_daemon("n1", None).run(until=lambda: world.online("web") == "n2")


@pytest.mark.parametrize("proof", ["boot", "fence", "fence-confirm"])
def test_group_of_a_detached_host_is_freed_by_proof_that_its_boot_has_ended(proof):
    world = detached(site(fence="ipmi" if proof == "fence" else ""), "n1")
    if proof != "fence":
        world.power_off("n1").run(3 * L)
    assert world.entry("web").epoch == 1
    if proof == "boot":
        world.boot("n1")
    else:
        assert world.await_reply(world.ask_fence(proof, "n1")).ok
    world.run(until=lambda: world.entry("web").epoch == 2 and bool(world.online("web")))
    assert not world.invariants.latest.detached


def test_disk_fencing_does_not_free_the_group_of_a_detached_host():
    world = detached(site(fence="scsi"), "n1")
    assert world.await_reply(world.ask_fence("fence", "n1")).ok
    assert world.run(until=lambda: "FENCED" in world.codes).run(3 * L).entry("web").owner == "n1"


def test_only_suspended_groups_are_detached_and_only_a_later_run_attaches_them():
    world = site()
    one = world.machines["n1"]
    assert not world.await_reply(detach(one)).ok
    assert world.await_reply(suspend(one)).ok and world.await_reply(detach(one)).ok
    world.await_reply(one.request(AttachNode("n1", one.boot_id, one.incarnation)))
    assert "n1" in world.invariants.latest.detached


def test_node_running_alone_keeps_its_failfast_deadline():
    world = site("pings").power_off("n2").run(3 * L)
    one = world.machines["n1"]
    assert world.await_reply(suspend(one)).ok and world.await_reply(detach(one)).ok
    assert world.run(L).machines["n1"].deadline is not None


@pytest.mark.parametrize("profile", ["stretch", "stretch-pings"])
def test_storm_with_timeout_changes_breaks_no_invariant(profile):
    assert run_seed(0, 120.0, profile=profile).faults["stretch"]

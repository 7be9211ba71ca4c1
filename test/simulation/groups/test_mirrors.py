"""A pool that is mirrored over two arrays is not served from a stale half without an operator's consent (D1)."""

from dataclasses import replace

import pytest

from simulation.seed_run import run_seed
from simulation.world import World
from sundog.core.messages.events import PreflightChecked


def degraded(seed=0, lost_half=""):
    """Return a world and its mirror, in which n1 runs the pool without the west half."""
    world = World(seed).nodes("n1", "n2", "n3").group("db", on="n1")
    group = world.cluster.groups["db"]
    resources = tuple(replace(resource, lost_half=lost_half) for resource in group.resources)
    world.cluster = replace(world.cluster, groups={"db": replace(group, resources=resources)})
    world.mirrors.are_used = True
    world.settle().run(5)
    mirror = world.mirrors.of_group("db")
    mirror.fail(mirror.halves[1])
    return world, mirror


def swap(mirror):
    """Fail the working array, and bring the other one back."""
    up, down = sorted(mirror.halves, key=lambda half: not half.is_up)
    mirror.fail(up)
    mirror.repair(down)


def site_lost(lost_half=""):
    world, mirror = degraded(lost_half=lost_half)
    world.run(10).power_off("n1")
    swap(mirror)
    world.run(30)
    assert world.online("db") is None and world.mirrors.refusals
    return world, mirror


def test_the_group_waits_for_the_current_half_and_then_starts_by_itself():
    world, mirror = site_lost()
    mirror.repair(mirror.halves[0])
    world.run(until=lambda: world.online("db"), within_s=200)
    assert world.mirrors.losses == 0


def test_the_old_owner_is_refused_too_when_it_boots():
    world, _ = site_lost()
    world.boot("n1").run(60)
    assert "n1" in {failure.node for failure in world.entry("db").failures}
    assert (world.online("db"), world.mirrors.losses) == (None, 0)


def test_an_orderly_stop_records_a_half_that_failed_a_moment_before():
    world, mirror = degraded()
    world.await_reply(world.ask("offline", "db"))
    world.run(until=lambda: world.owner("db") is None)
    swap(mirror)
    world.await_reply(world.ask("online", "db"))
    world.run(30)
    assert (world.online("db"), world.mirrors.losses) == (None, 0)


def test_a_half_counts_again_after_its_resilver_and_not_before():
    for resilvered_s, is_served in ((2, False), (10, True)):
        world, mirror = degraded(lost_half="accept")
        world.run(10)
        mirror.repair(mirror.halves[1])
        world.run(resilvered_s).power_off("n1")
        mirror.fail(mirror.halves[0])
        world.run(30)
        assert (world.online("db") is not None, world.mirrors.losses) == (is_served, 0)


def test_consent_is_valid_for_one_start():
    world, mirror = site_lost()
    world.machines["n3"].handle_event(PreflightChecked({"db": "only stale devices"}))
    assert world.run(2).await_reply(mirror.accept_loss("db", "n3")).ok
    world.run(until=lambda: world.online("db") == "n3").run(10).boot("n1").run(10).power_off("n3")
    swap(mirror)
    world.run(100)
    assert (world.online("db"), world.mirrors.losses) == (None, 1)


def test_a_consent_lapses_with_a_start_that_fails_for_another_reason():
    world, mirror = site_lost()
    world.failing.add(("n3", "db", "start"))
    assert world.await_reply(mirror.accept_loss("db", "n3")).ok
    world.run(10).failing.clear()
    world.await_reply(world.ask("clear", "db"))
    world.run(100)
    assert (world.online("db"), world.mirrors.losses) == (None, 0)


def cut_between_arrays(lost_half=""):
    """n1 goes on with the east half while it is cut off. The others see only the west half."""
    world, mirror = degraded(lost_half=lost_half)
    world.power_off("n1")
    swap(mirror)
    return world, mirror


@pytest.mark.parametrize("lost_half", ["", "wait"])
def test_a_half_that_vanishes_with_the_owner_is_awaited(lost_half):
    world, mirror = cut_between_arrays(lost_half)
    world.run(300)
    assert (world.online("db"), world.mirrors.losses) == (None, 0)
    mirror.repair(mirror.halves[0])
    world.run(until=lambda: world.online("db"), within_s=400)
    assert world.mirrors.losses == 0


def test_an_operator_can_give_up_that_half():
    world, mirror = cut_between_arrays()
    world.run(20).run(until=lambda: world.owner("db") is None)
    assert world.await_reply(mirror.accept_loss("db", "n2")).ok
    world.run(until=lambda: world.online("db") == "n2", within_s=10)


def test_the_key_gives_up_that_half_once_every_standby_has_looked_for_it():
    world, _ = cut_between_arrays("accept")
    world.run(until=lambda: world.online("db") in ("n2", "n3"), within_s=15)
    assert (world.mirrors.refusals, world.mirrors.losses) == (1, 1)


def test_the_key_does_not_wait_for_ever_for_a_standby_that_is_not_ready():
    world, _ = cut_between_arrays("accept")
    world.machines["n3"].handle_event(PreflightChecked({"db": "a program is missing"}))
    world.run(until=lambda: world.online("db") == "n2", within_s=60)


def test_the_key_does_not_cover_a_half_that_is_known_to_be_stale():
    world, _ = site_lost("accept")
    assert world.run(200).mirrors.losses == 0


def test_a_dead_half_that_was_recorded_delays_no_failover():
    world, _ = degraded()
    world.run(5).power_off("n1")
    world.run(until=lambda: world.online("db") in ("n2", "n3"), within_s=10)
    assert (world.mirrors.refusals, world.mirrors.losses) == (0, 0)


def test_storms_of_arrays_break_no_invariant():
    struck = {kind for seed in range(4) for kind in run_seed(seed, storm_s=90.0, profile="mirrors").faults}
    assert "half lost, then the site" in struck

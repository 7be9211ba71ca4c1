"""A pool that is mirrored over two arrays is not served from a stale half without an operator's consent (D1)."""

from simulation.seed_run import run_seed
from simulation.world import World
from sundog.core.messages.events import PreflightChecked


def degraded(seed=0):
    """Return a world and its mirror, in which n1 runs the pool without the west half."""
    world = World(seed).nodes("n1", "n2", "n3").group("db", on="n1")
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


def site_lost():
    world, mirror = degraded()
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
        world, mirror = degraded()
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


def test_storms_of_arrays_break_no_invariant():
    struck = {kind for seed in range(4) for kind in run_seed(seed, storm_s=90.0, profile="mirrors").faults}
    assert "half lost, then the site" in struck

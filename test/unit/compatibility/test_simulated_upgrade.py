"""A simulated cluster in the format of a release sends only frames that the release decodes, and then upgrades.

All nodes run today's core, and advertise the earlier format. test/lab/tasks/test_upgrade.py runs the released daemons.
"""

import pytest

from simulation import seed_run
from simulation.faults import profiles
from simulation.faults.storm import Storm
from simulation.world import World
from sundog.core.ledger import formats
from sundog.core.messages.events import FrameReceived
from sundog.net.codec import pack_body
from unit.compatibility.releases import COMMITS, run_with_library

pytestmark = pytest.mark.slow

SEED = 1
CASES = [
    pytest.param(release, profile, marks=() if (release, profile) == (max(COMMITS), "ill") else pytest.mark.full)
    for release in range(formats.OLDEST, max(COMMITS) + 1)
    for profile in ("ill", "upkeep", "fences")
]


def record_frames(monkeypatch, release):
    """Return a set that receives every frame body, as it is encoded."""
    bodies = set()
    step_core = World.step_core

    def record_and_step(world, machine, node, now, event):
        if isinstance(event, FrameReceived) and event.body is not None:
            bodies.add(pack_body(event.body, release).hex())
        return step_core(world, machine, node, now, event)

    monkeypatch.setattr(World, "step_core", record_and_step)
    return bodies


@pytest.mark.parametrize("release, profile_name", CASES)
def test_a_storm_in_the_earlier_format_and_then_a_rolling_upgrade(release, profile_name, library_of, monkeypatch):
    library = library_of(release)
    profile = profiles.profile_for_seed(profile_name, SEED)
    with monkeypatch.context() as earlier:
        earlier.setattr(formats, "SHOWN", {"/format": str(release)})
        bodies = record_frames(earlier, release)
        world = profiles.random_world(SEED, 2.0, profile_name).settle()
        storm = Storm(world, min(profile.every_s), profile.factors, None, profile.weights)
        seed_run.run_storm_and_recover(world, storm, 60.0)
        for node in world.members:
            if not world.is_up(node):
                world.boot(node)
        seed_run.await_recovery(world)
    assert bodies and run_with_library(library, "released_codec.py", sorted(bodies))[:3] == []

    resets = world.resets
    for node in world.members:
        assert world.invariants.latest.format == release
        world.kill_daemon(node, back_in_s=0.1)
        seed_run.await_recovery(world)
    assert (world.invariants.latest.format, world.resets) == (formats.NEWEST, resets)

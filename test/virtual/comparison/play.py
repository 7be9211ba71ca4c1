"""Plays one scenario on the library that this process has imported."""

import asyncio
import io
import tempfile
import traceback
from contextlib import redirect_stderr
from pathlib import Path
from random import Random
from unittest.mock import patch

from virtual.cluster import run_clusters
from virtual.comparison.outcome import Outcome
from virtual.comparison.room import Room
from virtual.comparison.scenario import BOOT_S, TIMEOUT_S, Scenario
from virtual.comparison.troubles import play_trouble
from virtual.hardware import connect_hardware

#: The scenario ends this long after its repair at the latest: a boot, and then the longest lease of a lone owner.
_HORIZON_S = BOOT_S + 12 * TIMEOUT_S
#: It ends sooner if the cluster has been at rest for this long, which outlasts a lease.
_REST_S = TIMEOUT_S + 2.0
_POLL_S = 0.5
#: The longest period of routine work that decides a failover, that of the pings.
_PHASES_S = 2.0
#: Health is assessed as rarely as on a busy host, which saves processor time.
_HEALTH_INTERVAL = "sundog.daemon.health_reports.exchange._ASSESS_INTERVAL_S"
_BUSY_HOST_S = 2.0


def play_scenario(scenario: Scenario, timing: int, is_traced: bool = False) -> Outcome:
    """Return what the users saw. The number `timing` chooses the latencies, and the phase of the troubles."""
    random = Random(f"timing {scenario.seed} {timing}")
    rooms = []

    async def play(folder):
        with connect_hardware(), patch(_HEALTH_INTERVAL, _BUSY_HOST_S):
            rooms.append(Room(folder, scenario))
            return await _play_in_room(rooms[0], random.uniform(0, _PHASES_S))

    with tempfile.TemporaryDirectory(prefix="sundog-") as folder, redirect_stderr(io.StringIO()):
        try:
            outcome = run_clusters(play(Path(folder)), seed=random.random())
        except Exception:  # noqa: BLE001 (the judge reports it, and the other seeds still run)
            outcome = Outcome(error=traceback.format_exc())
    return outcome._replace(trace=tuple(rooms[0].cluster.trace)) if is_traced and rooms else outcome


async def _play_in_room(room: Room, phase_s: float) -> Outcome:
    await room.set_up()
    await room.lead_in(phase_s)
    scheduler = room.cluster.scheduler
    horizon = scheduler.now + room.scenario.repaired_s + _HORIZON_S
    room.observer.begin()
    troubles = asyncio.gather(*(play_trouble(room, trouble) for trouble in room.scenario.troubles))
    restless_at = scheduler.now
    while scheduler.now < min(horizon, restless_at + _REST_S):
        await asyncio.sleep(_POLL_S)
        if troubles.done():
            troubles.result()  # raises the error of a trouble
        if not (troubles.done() and room.is_at_rest()):
            restless_at = scheduler.now
    return room.observer.summarise()

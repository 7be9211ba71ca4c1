"""Polls of SMF leave CPU time for the methods."""

import asyncio
import time

from sundog.core.ledger.effects import Deactivate
from unit.daemon.groups.test_execute import DATA, play


def test_a_slow_look_is_followed_by_a_pause_as_long_however_many_outcomes_come():
    async def scene(stage):
        await stage.up()
        stage.smf.obeys, states, spans = False, stage.smf.states, []

        def slowly():
            began_at = time.monotonic()
            time.sleep(0.1)
            spans.append((began_at, time.monotonic()))
            return states()

        stage.smf.states = slowly
        stage.execution.deactivate(Deactivate("web", 4, "moved"))
        while len(spans) < 3:
            stage.execution.record_outcome(DATA, "web", "stop", True, "")
            await asyncio.sleep(0.01)
        assert all(after[0] - before[1] >= 0.099 for before, after in zip(spans, spans[1:]))

    play(scene)

"""Polls of SMF leave CPU time for the methods."""

import asyncio

from sundog import runtime
from sundog.core.messages.effects import Deactivate
from unit.daemon.groups.test_execution import DATA, run_scenario
from virtual import threads


def test_slow_poll_is_followed_by_an_equal_pause_however_many_outcomes_arrive():
    async def scene(stage):
        await stage.up()
        stage.smf.obeys, states, spans = False, stage.smf.states, []

        def slowly():
            began_at = runtime.current().monotonic()
            threads.sleep(0.1)
            spans.append((began_at, runtime.current().monotonic()))
            return states()

        stage.smf.states = slowly
        stage.execution.deactivate(Deactivate("web", 4, "moved"))
        while len(spans) < 3:
            stage.execution.record_outcome(DATA, "web", "stop", True, "")
            await asyncio.sleep(0.01)
        assert all(after[0] - before[1] >= 0.099 for before, after in zip(spans, spans[1:]))

    run_scenario(scene)

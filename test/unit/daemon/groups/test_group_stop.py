"""The task that owns a stop reports it only after its confirmation."""

import asyncio

from sundog.core.messages.effects import Deactivate
from sundog.core.messages.events import Deactivated
from unit.daemon.groups.test_execution import replace_collaborators, run_scenario

ORDER = Deactivate("web", 4, "test")


async def stop_until_confirmation(stage, *results):
    """Stop the group, and return while the first confirmation runs. Each takes 2 s, and gives the next result."""
    results = list(results)
    is_confirming = asyncio.Event()

    async def confirm_stop(group, is_graceful):
        is_confirming.set()
        return await asyncio.sleep(2, results.pop(0))

    await stage.up()
    replace_collaborators(stage.execution, confirm_stop=confirm_stop)
    stage.execution.deactivate(ORDER)
    await is_confirming.wait()


def test_copy_that_survives_the_units_fails_the_stop():
    async def scene(stage):
        await stop_until_confirmation(stage, "it still runs")
        assert await stage.next() == Deactivated("web", 4, False, "it still runs")
        assert stage.execution.active() == ("web",)

    run_scenario(scene)


def test_later_order_gets_its_own_confirmation_even_while_the_units_are_redefined():
    async def scene(stage):
        await stop_until_confirmation(stage, "", "it still runs")
        stage.execution.hold(["web"])
        stage.execution.deactivate(ORDER)
        assert await stage.next() == Deactivated("web", 4, False, "it still runs")

    run_scenario(scene)

"""Asks the service manager whether a shutdown is the cause of a stop that the coordinator has not ordered.

A shutdown runs many stop methods at once, so all callers that are waiting share the next query.
"""

import asyncio
from concurrent.futures import Executor

from sundog.daemon.tasks import SharedCheck
from sundog.platforms.service_manager import ServiceManager
from sundog.units import RUNNING, Unit, UnitStates


class ShutdownQuery:
    def __init__(self, loop: asyncio.AbstractEventLoop, pool: Executor, manager: ServiceManager) -> None:
        self._manager = manager
        self._shared: SharedCheck[None, tuple[UnitStates, bool]] = SharedCheck(
            lambda _: loop.run_in_executor(pool, self._query)
        )

    async def is_stopped_by_shutdown(self, group_unit: Unit) -> bool:
        """A shutdown stops the group's unit before its resources. Raises SundogError."""
        states, is_coordinator_disabled = await self._shared.join()
        status = states.get(group_unit)
        return is_coordinator_disabled and (status is None or status.state is not RUNNING)

    def _query(self) -> tuple[UnitStates, bool]:
        return self._manager.states(), self._manager.is_coordinator_disabled()

"""Asks the service manager whether a shutdown is the cause of a stop that the coordinator has not ordered.

A shutdown runs many stop methods at once, so all callers that are waiting share the next query.
"""

import asyncio
from concurrent.futures import Executor

from sundog.platforms.service_manager import ServiceManager
from sundog.units import RUNNING, Unit, UnitStates


class ShutdownQuery:
    def __init__(self, loop: asyncio.AbstractEventLoop, pool: Executor, manager: ServiceManager) -> None:
        self._loop = loop
        self._pool = pool
        self._manager = manager
        self._lock = asyncio.Lock()
        self._queries_begun = 0
        self._answered_query = 0
        self._answer: tuple[UnitStates, bool] = ({}, False)

    async def is_stopped_by_shutdown(self, group_unit: Unit) -> bool:
        """A shutdown stops the group's unit before its resources. Raises SundogError."""
        earlier_queries = self._queries_begun
        async with self._lock:
            if self._answered_query <= earlier_queries:
                self._queries_begun += 1
                self._answer = await self._loop.run_in_executor(self._pool, self._query)
                self._answered_query = self._queries_begun
            states, is_coordinator_disabled = self._answer
        status = states.get(group_unit)
        return is_coordinator_disabled and (status is None or status.state is not RUNNING)

    def _query(self) -> tuple[UnitStates, bool]:
        return self._manager.states(), self._manager.is_coordinator_disabled()

"""Shuts the coordinator down at SMF's request.

Its groups keep running if it is restarted, and are handed over if it is disabled.
"""

import asyncio
from concurrent.futures import Executor

from sundog.config import time_limits
from sundog.daemon.groups.host import Surroundings
from sundog.daemon.leaving.handover import await_current_ledger, unless_called_off
from sundog.daemon.loop import Daemon
from sundog.daemon.readiness import Readiness
from sundog.errors import SundogError

_ASK_AGAIN_S = 1.0
_TAKEN_BACK_WITHIN_S = 1.0


class Shutdown:
    """Drives the shutdown. `begun` is set once the daemon has adopted the groups that run on this node."""

    def __init__(
        self, daemon: Daemon, host: Surroundings, readiness: Readiness, fast: Executor, begun: asyncio.Event
    ) -> None:
        self.daemon = daemon
        self.host = host
        self.readiness = readiness
        self.fast = fast
        self.begun = begun
        self.loop = daemon.loop
        self.leaving = False  # SMF has asked the coordinator to stop
        self.handing_over = asyncio.Lock()

    def begin(self) -> None:
        """Start the shutdown that SMF has requested."""
        self._stop_in_time()  # before SMF is queried, which may hang
        self.leaving = True
        self.daemon.begin(self._leave())

    def _stop_in_time(self) -> None:
        """Have failfast reset the host if the shutdown hangs. A handover that is under way keeps its deadline."""
        if not self.handing_over.locked():
            self.daemon.orders.stop_by(self.loop.time() + time_limits.shutdown_s(self.daemon.settlement.cluster))

    async def take_back(self) -> None:
        """Clear the shutdown deadline before the daemon exits, for whatever reason: SMF may start no successor to clear
        it.

        Groups that still run remain protected by the lease's deadline.
        """
        if self.leaving:
            self.daemon.orders.stop_by(None)
            await self.daemon.orders.confirmed(_TAKEN_BACK_WITHIN_S)

    async def _leave(self) -> None:
        if await self._disabled():
            # until then the running groups are unknown, and failfast would be disarmed while they run
            await self.begun.wait()
            await unless_called_off(self.daemon, self._hand_over(), self._disabled)
        self.daemon.end(None)

    async def go_down(self) -> None:
        """Hand the groups over when the host shuts down.

        The host stops the groups first, so SMF's signal would only arrive when nothing is left to hand over.
        """
        await self.daemon.execution.goes_down.wait()
        self._stop_in_time()
        await self._hand_over()
        while await self._disabled():
            await asyncio.sleep(_ASK_AGAIN_S)
        self.daemon.end(None)  # the host stays up after all, so SMF starts a new daemon that accepts groups again

    async def _hand_over(self) -> None:
        async with self.handing_over:
            self.readiness.handed_over = True
            self.readiness.report()
            self.daemon.chronicle.leave()
            await await_current_ledger(self.daemon)
            await self.daemon.leave_orderly()
            held = self.daemon.node.ledger.groups_assigned_to(self.daemon.name, self.daemon.boot.boot_id)
            self.daemon.chronicle.stopped(held.keys() - set(self.daemon.execution.active()))
            await self.daemon.history.hand_over()

    async def _disabled(self) -> bool:
        """Return whether the coordinator's service is disabled, retrying until SMF answers.

        The query has its own executor, because a hung pool may block the usual thread.
        """
        last_error = ""
        while True:
            try:
                return await self.loop.run_in_executor(self.fast, self.host.coordinator_disabled)
            except SundogError as error:
                if str(error) != last_error:
                    last_error = str(error)
                    self.daemon.tell(
                        "SVCS-FAILED",
                        "error",
                        f"cannot determine whether the coordinator must stop its groups: {last_error}",
                    )
            await asyncio.sleep(_ASK_AGAIN_S)

"""The coordinator's end on SMF's request: its groups go on if it is restarted, and are handed over if disabled."""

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
    """`begun` is set when the daemon has adopted what runs here."""

    def __init__(
        self, daemon: Daemon, host: Surroundings, readiness: Readiness, fast: Executor, begun: asyncio.Event
    ) -> None:
        self.daemon = daemon
        self.host = host
        self.readiness = readiness
        self.fast = fast
        self.begun = begun
        self.loop = daemon.loop
        self.leaving = False  # SMF has asked for the end
        self.handing_over = asyncio.Lock()

    def begin(self) -> None:
        self._stop_in_time()  # before anything is asked
        self.leaving = True
        self.daemon.begin(self._leave())

    def _stop_in_time(self) -> None:
        """A host that hangs while it goes down is reset; what has its deadline keeps it."""
        if not self.handing_over.locked():
            self.daemon.orders.stop_by(self.loop.time() + time_limits.shutdown_s(self.daemon.settlement.cluster))

    async def take_back(self) -> None:
        """Leave no deadline for an end that is here, however it came: SMF may start nobody who would take it back.

        What still runs has the lease's deadline.
        """
        if self.leaving:
            self.daemon.orders.stop_by(None)
            await self.daemon.orders.confirmed(_TAKEN_BACK_WITHIN_S)

    async def _leave(self) -> None:
        if await self._disabled():
            await self.begun.wait()  # what runs here is not known before: failfast would be disarmed over it
            await unless_called_off(self.daemon, self._hand_over(), self._disabled)
        self.daemon.end(None)

    async def go_down(self) -> None:
        """With the host, which stops the groups first: the signal comes when nothing is left to hand over."""
        await self.daemon.execution.goes_down.wait()
        self._stop_in_time()
        await self._hand_over()
        while await self._disabled():
            await asyncio.sleep(_ASK_AGAIN_S)
        self.daemon.end(None)  # it stays up after all: SMF starts a daemon that takes groups again

    async def _hand_over(self) -> None:
        async with self.handing_over:
            self.readiness.handed_over = True
            self.readiness.report()
            self.daemon.chronicle.leave()
            await await_current_ledger(self.daemon)
            await self.daemon.leave_orderly()
            held = self.daemon.node.ledger.held(self.daemon.name, self.daemon.boot.boot_id)
            self.daemon.chronicle.stopped(held.keys() - set(self.daemon.execution.active()))
            await self.daemon.history.hand_over()

    async def _disabled(self) -> bool:
        """Asked of SMF until it answers. Not in the thread that a hanging pool may hold."""
        said = ""
        while True:
            try:
                return await self.loop.run_in_executor(self.fast, self.host.coordinator_disabled)
            except SundogError as error:
                if str(error) != said:
                    said = str(error)
                    self.daemon.tell("SVCS-FAILED", "error", f"is the coordinator to stop its groups? {said}")
            await asyncio.sleep(_ASK_AGAIN_S)

"""Enables monitord, keeps its connections, and logs a warning if it stays away. Times are on the loop's clock."""

import asyncio
import contextlib
from collections.abc import Callable

from sundog import platforms
from sundog.daemon.monitors.monitord_liveness import MonitordLiveness
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system import host_speed

MONITORD_MISSING = msg("health checks are not running on this node")
#: Delay before a missing monitord is logged. One that was killed, or is not enabled yet, connects sooner.
MISSING_AFTER_S = 60.0
_ENABLE_DELAY_S = 1.0
_ENABLE_RETRY_S = 60.0


class MonitordConnection:
    """`is_needed` returns whether a group is online on this node."""

    def __init__(
        self, loop: asyncio.AbstractEventLoop, log: Callable[..., None], is_needed: Callable[[], bool]
    ) -> None:
        self._loop = loop
        self._log = log
        self._is_needed = is_needed
        self.liveness = MonitordLiveness(loop.time)
        self.changed_at = loop.time()  # when monitord last connected or disconnected
        self._subscribers: list[asyncio.Event] = []
        self._missing_timer: asyncio.TimerHandle | None = None
        self._is_missing = False

    def add(self, changed: asyncio.Event) -> None:
        self._subscribers.append(changed)
        self._handle_change()

    def remove(self, changed: asyncio.Event) -> None:
        self._subscribers.remove(changed)
        self._handle_change()

    def notify(self) -> None:
        for changed in self._subscribers:
            changed.set()

    def describe_absence(self, node: str) -> str:
        """Return why this node has no results, in words that are also true where another node shows them."""
        if self._subscribers:
            return ""
        return _add_remedy(msg("health checks are not running on {node}", node=node))

    def _handle_change(self) -> None:
        self.changed_at = self._loop.time()
        self.liveness.set_connected(bool(self._subscribers))
        if self._subscribers and self._is_missing:
            self._is_missing = False
            self._log("MONITOR-BACK", "notice", msg("health checks are running again on this node"))
        self.update_missing_timer()

    def update_missing_timer(self) -> None:
        """Run the timer for the warning while groups are online here and monitord is not connected."""
        if self._subscribers or not self._is_needed():
            if self._missing_timer is not None:
                self._missing_timer.cancel()
            self._missing_timer = None
        elif self._missing_timer is None and not self._is_missing:
            self._missing_timer = self._loop.call_later(host_speed.scale(MISSING_AFTER_S), self._warn_missing)

    def _warn_missing(self) -> None:
        self._missing_timer = None
        self._is_missing = True
        self._log("MONITOR-MISSED", "warning", _add_remedy(MONITORD_MISSING))

    def close(self) -> None:
        if self._missing_timer is not None:
            self._missing_timer.cancel()


async def enable_monitord(loop: asyncio.AbstractEventLoop, enable: Callable[[], None]) -> None:
    """Enable monitord once the coordinator has started.

    Retry on failure: after an upgrade SMF may not have the manifest yet.
    """
    pause_s = _ENABLE_DELAY_S
    while True:
        await asyncio.sleep(pause_s)
        with contextlib.suppress(SundogError):
            await in_thread(loop, enable)
            return
        pause_s = _ENABLE_RETRY_S


def _add_remedy(problem: str) -> str:
    commands = platforms.current().commands
    return msg(
        "{monitord_missing}; run '{enable_command}'",
        monitord_missing=problem,
        enable_command=commands.enable(commands.short_daemon_name("monitor")),
    )

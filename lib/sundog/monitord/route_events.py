"""Detects changes of addresses and datalinks, from the routing socket messages that route(8) prints.

If route(8) is missing or exits, the periodic checks continue without it. Listening blocks, and needs its own
thread.
"""

import contextlib
import os
import time
from collections.abc import Callable
from typing import NamedTuple

from sundog import platforms
from sundog.errors import SundogError
from sundog.system import process
from sundog.system.run import spawn

ROUTE = "/usr/sbin/route"
CHANGES = ("RTM_DELADDR:", "RTM_CHGADDR:", "RTM_FREEADDR:", "RTM_IFINFO:")
RETRY_S = 5.0
SLOW_RETRY_S = 600.0
_STABLE_RUN_S = 60.0


class RouteMonitor(NamedTuple):
    """A running `route monitor`, and the pipe from which its messages are read."""

    pid: int
    output_fd: int


def start_monitor(command: str) -> RouteMonitor:
    """Start the command. Raises OSError."""
    read_end, write_end = os.pipe()
    try:
        return RouteMonitor(spawn([command, "-n", "monitor"], None, write_end, write_end), read_end)
    except OSError:
        os.close(read_end)
        raise
    finally:
        os.close(write_end)


def prepare_listener(changed: Callable[[], None], command: str) -> Callable[[], None]:
    """Start the command at once, and return the function that listens to it as `listen` does.

    A platform that has a listener of its own needs no command.
    """
    own = platforms.current().host_activity.prepare_network_listener(changed)
    if own is not None:
        return own
    try:
        monitor = start_monitor(command)
    except OSError:
        monitor = None

    def listen_forever() -> None:
        began_at = time.monotonic()
        if monitor is not None:
            with contextlib.suppress(OSError, SundogError):
                _read_until_exit(monitor, changed)
        _pause_after_run(began_at)
        listen(changed, command)

    return listen_forever


def listen(changed: Callable[[], None], command: str = ROUTE) -> None:
    """Call `changed` whenever an address is removed or a datalink changes. Never returns."""
    while True:
        began_at = time.monotonic()
        with contextlib.suppress(OSError, SundogError):  # the host has no such command, or cannot create a process
            read_route_messages(command, changed)
        _pause_after_run(began_at)


def read_route_messages(command: str, changed: Callable[[], None]) -> None:
    """Run the command, and read its messages until it exits. Raises OSError if it cannot be started."""
    _read_until_exit(start_monitor(command), changed)


def _read_until_exit(monitor: RouteMonitor, changed: Callable[[], None]) -> None:
    with os.fdopen(monitor.output_fd, encoding="utf-8", errors="replace") as output:
        for line in output:
            if line.startswith(CHANGES):
                changed()
    process.wait(monitor.pid)


def _pause_after_run(began_at: float) -> None:
    time.sleep(RETRY_S if time.monotonic() - began_at > _STABLE_RUN_S else SLOW_RETRY_S)

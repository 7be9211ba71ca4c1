"""Detects changes of addresses and datalinks, from the routing socket messages that route(8) prints.

If route(8) is missing or exits, the periodic checks continue without it. These functions block, and run in their own
thread.
"""

import os
import time
from typing import Callable

from sundog.errors import SundogError
from sundog.system import process
from sundog.system.run import spawn

ROUTE = "/usr/sbin/route"
CHANGES = ("RTM_DELADDR:", "RTM_CHGADDR:", "RTM_FREEADDR:", "RTM_IFINFO:")
RETRY_S = 5.0
SLOW_RETRY_S = 600.0
_STABLE_RUN_S = 60.0


def listen(changed: Callable[[], None], command: str = ROUTE) -> None:
    """Call `changed` whenever an address is removed or a datalink changes. Never returns."""
    while True:
        began_at = time.monotonic()
        try:
            read_route_messages(command, changed)
        except (OSError, SundogError):
            pass  # the host has no such command, or cannot create a process
        time.sleep(RETRY_S if time.monotonic() - began_at > _STABLE_RUN_S else SLOW_RETRY_S)


def read_route_messages(command: str, changed: Callable[[], None]) -> None:
    """Run the command, and read its messages until it exits. Raises OSError if it cannot be started."""
    read_end, write_end = os.pipe()
    try:
        pid = spawn([command, "-n", "monitor"], None, write_end, write_end)
    except OSError:
        os.close(read_end)
        raise
    finally:
        os.close(write_end)
    with os.fdopen(read_end, encoding="utf-8", errors="replace") as output:
        for line in output:
            if line.startswith(CHANGES):
                changed()
    process.wait(pid)

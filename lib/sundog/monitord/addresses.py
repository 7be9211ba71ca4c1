"""Addresses and links that change: route(8) prints each message of the routing socket at once.

Where it is absent, or ends, the rounds of looks go on without it. Blocks: it has a thread of its own.
"""

import os
import time
from typing import Callable

from sundog.errors import SundogError
from sundog.solaris import process
from sundog.solaris.run import spawn

ROUTE = "/usr/sbin/route"
CHANGES = ("RTM_DELADDR:", "RTM_CHGADDR:", "RTM_FREEADDR:", "RTM_IFINFO:")
AGAIN_S = 5.0
AGAIN_LATER_S = 600.0
_LASTED_S = 60.0


def listen(changed: Callable[[], None], command: str = ROUTE) -> None:
    """For ever: `changed` whenever an address goes or a link changes."""
    while True:
        began_at = time.monotonic()
        try:
            hear(command, changed)
        except (OSError, SundogError):
            pass  # the host has no such command, or no process for it
        time.sleep(AGAIN_S if time.monotonic() - began_at > _LASTED_S else AGAIN_LATER_S)


def hear(command: str, changed: Callable[[], None]) -> None:
    """Until the command ends. Raises OSError when it cannot be started."""
    ours, its = os.pipe()
    try:
        pid = spawn([command, "-n", "monitor"], None, its, its)
    except OSError:
        os.close(ours)
        raise
    finally:
        os.close(its)
    with os.fdopen(ours, encoding="utf-8", errors="replace") as told:
        for line in told:
            if line.startswith(CHANGES):
                changed()
    process.wait(pid)

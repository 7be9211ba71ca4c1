"""The clock of the daemon's event loop, which is also the clock of failfast's deadlines (rule 12)."""

import asyncio

from sundog.failfast.server import now


class DeadlineClockLoop(asyncio.SelectorEventLoop):
    """An event loop whose time keeps running while the host is suspended, if the host has such a clock."""

    time = staticmethod(now)  # called several times for each datagram

"""Tells the core if a kernel panic has ended this host's previous boot (core/recovery/_host_losses.py)."""

import asyncio
from collections.abc import Callable
from contextlib import suppress

from sundog.core.messages.events import PanicFound
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError

#: The pause before each query. The host examines its crash dump while it boots, and may finish after this daemon.
_PAUSES_S = (0.0, 15.0, 60.0, 240.0)


async def report_panic(daemon: Coordinator, has_panicked: Callable[[], bool]) -> None:
    """Submit the event once the host shows a panic. Without that evidence, no group is blamed for the loss."""
    for pause_s in _PAUSES_S:
        await asyncio.sleep(pause_s)
        with suppress(SundogError, OSError, MemoryError):
            if await in_thread(daemon.loop, has_panicked):
                daemon.submit(PanicFound())
                return

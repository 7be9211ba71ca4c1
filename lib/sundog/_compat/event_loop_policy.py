"""The event loop policy of the coordinator up to 0.5.0. Python 3.14 deprecates policies, and 3.16 has none."""

import asyncio
import warnings
from typing import Any

from sundog.daemon.protection.deadline_clock import DeadlineClockLoop

with warnings.catch_warnings():
    warnings.simplefilter("ignore", DeprecationWarning)
    _DefaultPolicy: Any = getattr(asyncio, "DefaultEventLoopPolicy", object)


class DeadlineClockPolicy(_DefaultPolicy):  # type: ignore[misc]
    def new_event_loop(self) -> DeadlineClockLoop:
        return DeadlineClockLoop()

"""Monitors the free space of the file system that holds the vote file, the journal and the alert queue."""

import asyncio
import os

from sundog.daemon.protection.host_probes import ProbeThread
from sundog.daemon.tasks import sleep_aligned
from sundog.system import host_speed

FULL = "full"
LOW = "low"
#: The host probes have the same interval by default, so their threads and this one wake the loop together.
CHECK_INTERVAL_S = 5.0
#: Less than this is too little for the next ledger or for a few journal entries.
_FULL_BYTES = 128 << 10
_LOW_FRACTION = 0.1
_LOW_BYTES = 1 << 30


def space_state(folder: str) -> str:
    """Return FULL, LOW or "". A file system that fails is reported by the probe `protection.root_disk` instead."""
    try:
        stats = os.statvfs(folder)
    except OSError:
        return ""
    free = stats.f_bavail * stats.f_frsize
    if stats.f_blocks and (free < _FULL_BYTES or (stats.f_files and not stats.f_favail)):
        return FULL
    return LOW if free < min(_LOW_FRACTION * stats.f_blocks * stats.f_frsize, _LOW_BYTES) else ""


class DiskSpaceMonitor:
    """Keeps `state` up to date. statvfs(2) runs in a thread, because it hangs if the disk does."""

    def __init__(self, loop: asyncio.AbstractEventLoop, folder: str) -> None:
        self.directory = folder
        self.state = ""
        self._prober = ProbeThread(loop, "space", lambda: space_state(folder))

    async def run(self) -> None:
        try:
            while True:
                state = await self._prober.run_check(host_speed.scale(CHECK_INTERVAL_S))
                if state is not None:
                    self.state = state
                await sleep_aligned(host_speed.scale(CHECK_INTERVAL_S))
        finally:
            self._prober.close()

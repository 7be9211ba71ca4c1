"""Buffers journal entries for a follower that may stop reading, as in `sundog log -f | less`."""

import asyncio
from collections import deque
from datetime import datetime, timezone

from sundog.journal.writer import Entry

MOST_WAITING = 1000


class Backlog:
    """A bounded queue. Entries that do not fit are dropped, and a LOG-LOST entry reports their number."""

    def __init__(self) -> None:
        self._waiting: deque[Entry] = deque()
        self._lost = 0
        self._more = asyncio.Event()

    def add(self, entry: Entry) -> None:
        if len(self._waiting) >= MOST_WAITING:
            self._lost += 1
            return
        if self._lost:
            self._waiting.append(self._gap())
        self._waiting.append(entry)
        self._more.set()

    async def next(self) -> Entry:
        while not self._waiting and not self._lost:
            self._more.clear()
            await self._more.wait()
        return self._waiting.popleft() if self._waiting else self._gap()

    def _gap(self) -> Entry:
        dropped = self._lost
        self._lost = 0
        now = datetime.now(timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")
        return {
            "time": now,
            "code": "LOG-LOST",
            "severity": "warning",
            "group": "",
            "node": "",
            "text": f"{dropped} entries were skipped because they were not read in time; see 'sundog log -n 1000'",
        }

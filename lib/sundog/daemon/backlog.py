"""Entries of the journal on their way to somebody who follows it, and may not read: `sundog log -f | less`."""

import asyncio
from collections import deque
from datetime import datetime, timezone

from sundog.journal.writer import Entry

MOST_WAITING = 1000


class Backlog:
    """What comes while so many wait is left out, and how much that was is told in its place."""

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
        lost = self._lost
        self._lost = 0
        now = datetime.now(timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")
        return {
            "time": now,
            "code": "LOG-LOST",
            "severity": "warning",
            "group": "",
            "node": "",
            "text": f"{lost} entries are left out here, as nobody read them in time: 'sundog log -n 1000' has them",
        }

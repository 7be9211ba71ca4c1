"""Buffers journal entries for a follower that may stop reading, as in `sundog log -f | less`."""

import asyncio
from collections import deque

from sundog import runtime
from sundog.journal.writer import Entry
from sundog.messages import msg

MAX_BUFFERED = 1000


class LogBacklog:
    """A bounded queue. Entries that do not fit are dropped, and a LOG-LOST entry reports their number."""

    def __init__(self) -> None:
        self._buffer: deque[Entry] = deque()
        self._dropped = 0
        self._has_entries = asyncio.Event()

    def add(self, entry: Entry) -> None:
        if len(self._buffer) >= MAX_BUFFERED:
            self._dropped += 1
            return
        if self._dropped:
            self._buffer.append(self._make_gap_entry())
        self._buffer.append(entry)
        self._has_entries.set()

    async def next(self) -> Entry:
        while not self._buffer and not self._dropped:
            self._has_entries.clear()
            await self._has_entries.wait()
        return self._buffer.popleft() if self._buffer else self._make_gap_entry()

    def _make_gap_entry(self) -> Entry:
        dropped = self._dropped
        self._dropped = 0
        now = runtime.current().utc_now().isoformat(timespec="milliseconds").replace("+00:00", "Z")
        return {
            "time": now,
            "code": "LOG-LOST",
            "severity": "warning",
            "group": "",
            "node": "",
            "text": msg(
                "{dropped} entries were skipped because they were not read in time; see 'sundog log -n 1000'",
                dropped=dropped,
            ),
        }

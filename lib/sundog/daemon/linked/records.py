"""Stores the events that this node has to send, has sent, or knows to be carried out.

Each has a file, and so survives a reset.
"""

import asyncio
import contextlib
import hashlib
import json
import os
import time
from functools import partial
from typing import NamedTuple, Optional

from sundog.config.install import write_atomically
from sundog.daemon.linked.wire import WAITING
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError

#: Longer than a sender keeps trying, so that a repeated event is recognised.
KEPT_S = 3 * 86400.0
MOST = 2000


class Record(NamedTuple):
    link: str
    event: str
    id: str
    group: str  # the group for which the event was carried out; "" at the sender
    time: float  # seconds since 1970
    state: str = WAITING
    text: str = ""

    @property
    def key(self) -> str:
        return hashlib.sha256(json.dumps(self[:4]).encode()).hexdigest()


class Records:
    def __init__(self, folder: str) -> None:
        self._folder = folder
        self._writing = asyncio.Lock()
        self._known: dict[str, Record] = {}
        for name in os.listdir(folder) if os.path.isdir(folder) else ():
            with contextlib.suppress(OSError, ValueError, TypeError), open(os.path.join(folder, name), "rb") as file:
                record = Record(*json.load(file))
                if record.key == name:
                    self._known[name] = record

    def all(self) -> list[Record]:
        return sorted(self._known.values(), key=lambda record: record.time)

    def like(self, record: Record) -> Optional[Record]:
        """Return the stored record of the same event and group, if there is one."""
        return self._known.get(record.key)

    async def put(self, record: Record) -> None:
        """Store a record, and delete old ones. If it cannot be written, raise SundogError and do not keep it."""
        async with self._writing:
            records = self.all()
            excess = [other for other in records if other.state != WAITING][: max(len(records) - MOST, 0)]
            expired = {
                other.key for other in (*excess, *(other for other in records if other.time < time.time() - KEPT_S))
            }
            try:
                await in_thread(asyncio.get_running_loop(), partial(self._write, record, sorted(expired)))
            except OSError as error:
                raise SundogError(f"{self._folder}: {error.strerror}", "check the free space with 'df -h'") from None
            for key in expired:
                del self._known[key]
            self._known[record.key] = record

    async def remember(self, record: Record) -> None:
        """Store a record like `put`, but keep it in memory if it cannot be written."""
        try:
            await self.put(record)
        except SundogError:
            self._known[record.key] = record

    def _write(self, record: Record, old: list[str]) -> None:
        os.makedirs(self._folder, 0o700, exist_ok=True)
        for key in old:
            with contextlib.suppress(FileNotFoundError):
                os.unlink(os.path.join(self._folder, key))
        write_atomically(os.path.join(self._folder, record.key), json.dumps(record).encode(), 0o600)

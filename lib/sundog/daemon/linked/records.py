"""Events that this host has to send, has sent, or knows to be carried out: a file each, which outlives a reset."""

import asyncio
import contextlib
import hashlib
import json
import os
import time
from functools import partial
from typing import NamedTuple, Optional

from sundog.config.install import write_whole
from sundog.daemon.linked.wire import WAITING
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError

#: Longer than a sender tries, so that a repeated event is recognised.
KEPT_S = 3 * 86400.0
MOST = 2000


class Record(NamedTuple):
    link: str
    event: str
    id: str
    group: str  # for which it was carried out; "" at the sender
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
        return self._known.get(record.key)

    async def put(self, record: Record) -> None:
        """Raises SundogError if it is not on disk; it is not known then."""
        async with self._writing:
            every = self.all()
            over = [one for one in every if one.state != WAITING][: max(len(every) - MOST, 0)]
            old = {one.key for one in (*over, *(one for one in every if one.time < time.time() - KEPT_S))}
            try:
                await in_thread(asyncio.get_running_loop(), partial(self._write, record, sorted(old)))
            except OSError as error:
                raise SundogError(f"{self._folder}: {error.strerror}", "df -h tells whether there is room") from None
            for key in old:
                del self._known[key]
            self._known[record.key] = record

    async def remember(self, record: Record) -> None:
        """As `put`, but memory has to do where the disk is full."""
        try:
            await self.put(record)
        except SundogError:
            self._known[record.key] = record

    def _write(self, record: Record, old: list[str]) -> None:
        os.makedirs(self._folder, 0o700, exist_ok=True)
        for key in old:
            with contextlib.suppress(FileNotFoundError):
                os.unlink(os.path.join(self._folder, key))
        write_whole(os.path.join(self._folder, record.key), json.dumps(record).encode(), 0o600)

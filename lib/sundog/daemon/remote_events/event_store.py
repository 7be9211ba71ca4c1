"""Stores the events that this node has to send, has sent, or knows to be carried out.

Each has a file, and so survives a reset.
"""

import asyncio
import contextlib
import hashlib
import json
import os
from functools import partial
from typing import NamedTuple

from sundog import runtime
from sundog.atomic_files import write_atomically
from sundog.daemon.message_files import IDS_SUFFIX, load_with_ids, save_ids
from sundog.daemon.remote_events.protocol import WAITING
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg, strerror

#: Longer than a sender keeps trying, so that a repeated event is recognised.
RETENTION_S = 3 * 86400.0
MAX_RECORDS = 2000


class EventRecord(NamedTuple):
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


class EventStore:
    def __init__(self, folder: str) -> None:
        self._directory = folder
        self._write_lock = asyncio.Lock()
        self._records: dict[str, EventRecord] = {}
        for name in os.listdir(folder) if os.path.isdir(folder) else ():
            if name.endswith(IDS_SUFFIX):
                continue
            with contextlib.suppress(OSError, ValueError, TypeError):
                record = EventRecord(*load_with_ids(os.path.join(folder, name)))
                if record.key == name:
                    self._records[name] = record

    def all(self) -> list[EventRecord]:
        return sorted(self._records.values(), key=lambda record: record.time)

    def find(self, record: EventRecord) -> EventRecord | None:
        """Return the stored record of the same event and group, if there is one."""
        return self._records.get(record.key)

    async def put(self, record: EventRecord) -> None:
        """Store a record, and delete old ones. If it cannot be written, raise SundogError and do not keep it."""
        async with self._write_lock:
            records = self.all()
            excess = [other for other in records if other.state != WAITING][: max(len(records) - MAX_RECORDS, 0)]
            expired = {
                other.key
                for other in (
                    *excess,
                    *(other for other in records if other.time < runtime.current().time() - RETENTION_S),
                )
            }
            try:
                await in_thread(asyncio.get_running_loop(), partial(self._write, record, sorted(expired)))
            except OSError as error:
                raise SundogError(
                    msg("{directory}: {error}", directory=self._directory, error=strerror(error)),
                    msg("check the free space with 'df -h'"),
                ) from None
            for key in expired:
                del self._records[key]
            self._records[record.key] = record

    async def put_best_effort(self, record: EventRecord) -> None:
        """Store a record like `put`, but keep it in memory if it cannot be written."""
        try:
            await self.put(record)
        except SundogError:
            self._records[record.key] = record

    def _write(self, record: EventRecord, old: list[str]) -> None:
        os.makedirs(self._directory, 0o700, exist_ok=True)
        for name in (key + suffix for key in old for suffix in (IDS_SUFFIX, "")):
            with contextlib.suppress(FileNotFoundError):
                os.unlink(os.path.join(self._directory, name))
        path = os.path.join(self._directory, record.key)
        write_atomically(path, json.dumps(record).encode(), 0o600)
        save_ids(path, record)

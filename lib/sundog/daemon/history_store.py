"""This node's copy of the cluster's history (incident/records.py), in memory and in a file.

The methods block, so the coordinator calls them in threads. Records are grouped in buckets, each with a digest. Two
nodes find what differs between them by comparing the digests, whatever either of them has missed.
"""

import contextlib
import hashlib
import json
import os
import threading
from typing import Any, Iterable, Mapping, NamedTuple, Optional, Sequence

from sundog.config.install import beside, write_whole
from sundog.errors import SundogError
from sundog.incident import read, reader, records
from sundog.incident.records import Entry, Order

#: Bytes of records in one answer to another node.
PAGE = 256 << 10
_VERSIONS_OF_A_BUCKET = 16


class Stored(NamedTuple):
    position: Order
    rank: Order
    bucket: str
    digest: int
    line: str


def bucket_of(record: Entry) -> str:
    """A node may write any number of its own entries during one version, so those go by the hour."""
    if record.get("own"):
        return f"{record.get('by')}/{record['time'][:13]}"
    generation, version = records.version(record)
    return f"{generation}/{version // _VERSIONS_OF_A_BUCKET}"


class HistoryStore:
    def __init__(self, folder: str, cluster: str) -> None:
        self._folder = folder
        self._cluster = cluster
        self._path = os.path.join(folder, read.HISTORY)
        self._lock = threading.Lock()
        self._records: dict[Order, Stored] = {}
        self._digests: dict[str, int] = {}
        self._lines = 0  # in the file, also those that better records have replaced
        self._is_whole = False  # the file has all records, and nothing damaged

    def load(self, new_ledger_at: Optional[tuple[int, int]] = None) -> list[Entry]:
        """Read the history, and add what the chronicle has besides. Return the records.

        `new_ledger_at`: the first version that a node without a ledger has learned. A history that goes beyond that
        version, like one of another cluster, is about another ledger and is set aside.
        """
        skipped: list[str] = []
        with self._lock:
            kept = [one for one in read.of_file(self._path, skipped) if records.is_shared(one)]
            if any(
                self._is_foreign(one) or (new_ledger_at is not None and records.version(one) > new_ledger_at)
                for one in kept
            ):
                kept = []
                with contextlib.suppress(OSError):
                    os.replace(self._path, f"{self._path}.old")
            self._lines = len(kept)
            self._is_whole = bool(kept) and not skipped
            found = self._take(kept)
            _, own = records.split(read.chronicle(self._folder, []))
            added = self._take(records.from_chronicle(own))
            self._write(added)
        return sorted([*found, *added], key=records.position)

    def add(self, entries: Iterable[Entry]) -> None:
        """Add entries that this node has written."""
        with self._lock:
            self._write(self._take(filter(records.is_shared, entries)))

    def merge(self, lines: Iterable[Any]) -> list[Entry]:
        """Add what another node has sent. Return the records that are new."""
        parsed = (reader.parse(line.encode(errors="replace")) for line in lines if isinstance(line, str))
        usable = [one for one in parsed if one is not None and records.is_valid(one) and records.is_shared(one)]
        with self._lock:
            added = self._take(usable)
            self._write(added)
        if added:
            with contextlib.suppress(OSError):  # Alerts are sent when the chronicle has changed.
                os.utime(os.path.join(self._folder, read.FILE))
        return added

    def digests(self) -> dict[str, str]:
        with self._lock:
            return {bucket: f"{digest:x}" for bucket, digest in self._digests.items()}

    def page(self, buckets: Sequence[str], start: int) -> tuple[list[str], bool]:
        """Return the records of these buckets from number `start` on, and whether more follow."""
        wanted = set(buckets)
        with self._lock:
            found = sorted(one for one in self._records.values() if one.bucket in wanted)[start:] if wanted else []
        size = 0
        for count, one in enumerate(found):
            if size > PAGE:
                return [one.line for one in found[:count]], True
            size += len(one.line)
        return [one.line for one in found], False

    def _is_foreign(self, record: Entry) -> bool:
        return str(record.get("cluster", self._cluster)) != self._cluster

    def _take(self, entries: Iterable[Entry]) -> list[Entry]:
        added: dict[Order, Entry] = {}
        for entry in entries:
            key = records.key(entry)
            rank = records.rank(entry)
            if not self._is_foreign(entry) and (key not in self._records or rank < self._records[key].rank):
                digest = int.from_bytes(hashlib.sha256(repr((key, rank)).encode()).digest()[:8], "big")
                self._drop(key)
                self._records[key] = Stored(
                    records.position(entry), rank, bucket_of(entry), digest, json.dumps(entry, separators=(",", ":"))
                )
                self._toggle(self._records[key])
                added[key] = entry
        if len(self._records) > records.MOST:
            for key in sorted(self._records, key=lambda one: self._records[one].position)[: -records.MOST]:
                self._drop(key)
        return [entry for key, entry in added.items() if key in self._records]

    def _drop(self, key: Order) -> None:
        if key in self._records:
            self._toggle(self._records.pop(key))

    def _toggle(self, stored: Stored) -> None:
        """A bucket's digest is the exclusive or of those of its records."""
        digest = self._digests.pop(stored.bucket, 0) ^ stored.digest
        if digest:
            self._digests[stored.bucket] = digest

    def _write(self, added: Sequence[Entry]) -> None:
        """Append the new records, or write the file anew. A full disk only postpones that."""
        try:
            if not self._is_whole or self._lines > records.MOST * 5 // 4 or not os.path.isfile(self._path):
                write_whole(self._path, _joined(sorted(self._records.values())))
                self._lines = len(self._records)
                self._is_whole = True
            elif added:
                self._lines += len(added)
                with open(self._path, "ab") as file:
                    file.write(_joined(self._records[records.key(one)] for one in added))
        except (OSError, SundogError):
            self._is_whole = False
            with contextlib.suppress(OSError):  # The ledger needs the room more.
                os.unlink(beside(self._path))


def _joined(stored: Iterable[Stored]) -> bytes:
    return "".join(f"{one.line}\n" for one in stored).encode()


def total(digests: Mapping[str, str]) -> str:
    """Return one digest of a whole history."""
    return hashlib.sha256(json.dumps(digests, sort_keys=True).encode()).hexdigest()[:16]

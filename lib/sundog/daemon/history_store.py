"""This node's copy of the cluster history (incident/history_merge.py), in memory and in a file.

The methods block, so the coordinator calls them in threads. Records are grouped in buckets, each with a digest. Two
nodes find their differences by comparing the digests, no matter which records either has missed.
"""

import contextlib
import hashlib
import json
import os
import threading
from typing import Any, Callable, Iterable, Mapping, NamedTuple, Optional, Sequence

from sundog.atomic_files import rename, write_atomically
from sundog.errors import SundogError
from sundog.incident import entry_parser, history_files, history_merge
from sundog.incident.entry_messages import encode_entry
from sundog.incident.history_merge import Entry, Order

#: The size of the records in one reply to another node.
PAGE_BYTES = 256 << 10
_VERSIONS_PER_BUCKET = 16


class HistoryItem(NamedTuple):
    position: Order
    rank: Order
    bucket: str
    digest: int
    line: str


def bucket_of(record: Entry) -> str:
    """Return the bucket of a record.

    A node may write any number of local entries during one ledger version, so those are grouped by the hour.
    """
    if record.get("own"):
        return f"{record.get('by')}/{record['time'][:13]}"
    generation, version = history_merge.version(record)
    return f"{generation}/{version // _VERSIONS_PER_BUCKET}"


class HistoryStore:
    def __init__(self, directory: str, cluster: str, is_abandoned: Callable[[int], bool] = lambda _: False) -> None:
        self._is_abandoned = is_abandoned  # takes a generation of the ledger
        self._generations: set[int] = set()
        self._directory = directory
        self._cluster = cluster
        self._path = os.path.join(directory, history_files.HISTORY)
        self._lock = threading.Lock()
        self._records: dict[Order, HistoryItem] = {}
        self._digests: dict[str, int] = {}
        self._lines = 0  # lines in the file, including those that better records have replaced
        self._is_file_complete = False  # the file has all records, and no damaged line

    def load(self, new_ledger_at: Optional[tuple[int, int]] = None) -> list[Entry]:
        """Read the history file, add any further records from this node's own file, and return all records.

        `new_ledger_at` is the first ledger version that a node without a ledger has received. A history that goes
        beyond this version, or that is from another cluster, belongs to another ledger and is set aside.
        """
        skipped: list[str] = []
        with self._lock:
            kept = [
                record
                for record in history_files.read_history_file(self._path, skipped)
                if history_merge.is_shared(record)
            ]
            if any(
                self._is_foreign(record)
                or (new_ledger_at is not None and history_merge.version(record) > new_ledger_at)
                for record in kept
            ):
                kept = []
                with contextlib.suppress(OSError):
                    rename(self._path, f"{self._path}.old", sync=False)
            self._lines = len(kept)
            self._is_file_complete = bool(kept) and not skipped
            loaded = self._insert(kept)
            _, local = history_merge.split_at_current_ledger(history_files.read_local_history(self._directory, []))
            added = self._insert(history_merge.records_from_local_history(local))
            self._write(added)
        return sorted([*loaded, *added], key=history_merge.record_position)

    def add(self, entries: Iterable[Entry]) -> None:
        """Add entries that this node has written."""
        with self._lock:
            self._write(self._insert(filter(history_merge.is_shared, entries)))

    def merge(self, lines: Iterable[Any]) -> list[Entry]:
        """Add the lines that another node has sent. Return the records that are new."""
        parsed = (entry_parser.parse_entry(line.encode(errors="replace")) for line in lines if isinstance(line, str))
        usable = [
            record
            for record in parsed
            if record is not None and history_merge.is_valid(record) and history_merge.is_shared(record)
        ]
        with self._lock:
            added = self._insert(usable)
            self._write(added)
        if added:
            with contextlib.suppress(OSError):  # Alerts are sent when this file has changed.
                os.utime(os.path.join(self._directory, history_files.FILE))
        return added

    def digests(self) -> dict[str, str]:
        with self._lock:
            return {bucket: f"{digest:x}" for bucket, digest in self._digests.items()}

    def page(self, buckets: Sequence[str], start: int) -> tuple[list[str], bool]:
        """Return the records of these buckets from number `start` on, and whether more follow."""
        wanted = set(buckets)
        with self._lock:
            items = sorted(item for item in self._records.values() if item.bucket in wanted)[start:] if wanted else []
        size = 0
        for count, item in enumerate(items):
            if size > PAGE_BYTES:
                return [item.line for item in items[:count]], True
            size += len(item.line)
        return [item.line for item in items], False

    def _is_foreign(self, record: Entry) -> bool:
        return str(record.get("cluster", self._cluster)) != self._cluster

    def _insert(self, entries: Iterable[Entry]) -> list[Entry]:
        added: dict[Order, Entry] = {}
        for entry in entries:
            self._generations.add(history_merge.version(entry)[0])
            key = history_merge.record_key(entry)
            rank = history_merge.record_rank(entry)
            if not self._is_foreign(entry) and (key not in self._records or rank < self._records[key].rank):
                digest = int.from_bytes(hashlib.sha256(repr((key, rank)).encode()).digest()[:8], "big")
                self._drop(key)
                self._records[key] = HistoryItem(
                    history_merge.record_position(entry),
                    rank,
                    bucket_of(entry),
                    digest,
                    encode_entry(entry),
                )
                self._toggle_digest(self._records[key])
                added[key] = entry
        self._drop_abandoned()
        if len(self._records) > history_merge.MAX_RECORDS:
            for key in sorted(self._records, key=lambda stored_key: self._records[stored_key].position)[
                : -history_merge.MAX_RECORDS
            ]:
                self._drop(key)
        return [entry for key, entry in added.items() if key in self._records]

    def _drop_abandoned(self) -> None:
        """Drop the records of abandoned takeovers, which a node that had not yet learned of that may have sent."""
        for generation in list(filter(self._is_abandoned, self._generations)):
            self._generations.remove(generation)
            self._is_file_complete = False
            for key in [key for key, item in self._records.items() if item.position[0] == generation]:
                self._drop(key)

    def _drop(self, key: Order) -> None:
        if key in self._records:
            self._toggle_digest(self._records.pop(key))

    def _toggle_digest(self, stored: HistoryItem) -> None:
        """Add or remove a record in its bucket's digest, which is the exclusive or of the records' digests."""
        digest = self._digests.pop(stored.bucket, 0) ^ stored.digest
        if digest:
            self._digests[stored.bucket] = digest

    def _write(self, added: Sequence[Entry]) -> None:
        """Append the new records, or rewrite the file. A full disk only postpones the write."""
        try:
            if (
                not self._is_file_complete
                or self._lines > history_merge.MAX_RECORDS * 5 // 4
                or not os.path.isfile(self._path)
            ):
                write_atomically(self._path, _encode_lines(sorted(self._records.values())))
                self._lines = len(self._records)
                self._is_file_complete = True
            elif added:
                self._lines += len(added)
                with open(self._path, "ab") as file:
                    file.write(_encode_lines(self._records[history_merge.record_key(record)] for record in added))
        except (OSError, SundogError):
            self._is_file_complete = False


def _encode_lines(stored: Iterable[HistoryItem]) -> bytes:
    return "".join(f"{item.line}\n" for item in stored).encode()


def total_digest(digests: Mapping[str, str]) -> str:
    """Return one digest of a whole history."""
    return hashlib.sha256(json.dumps(digests, sort_keys=True).encode()).hexdigest()[:16]

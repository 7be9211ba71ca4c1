"""This node's copy of the cluster history (incident/history_merge.py), with its index and its checkpoints.

The methods block, so the coordinator calls them in threads. They raise SundogError if a file cannot be read. Records
are grouped in buckets, each with a digest. Two nodes find their differences by comparing the digests, no matter which
records either has missed.
"""

import contextlib
import hashlib
import json
import os
import threading
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from itertools import chain, islice
from typing import Any

from sundog.atomic_files import rename
from sundog.daemon._history.history_checkpoints import RecentCheckpoint, SealedCheckpoint
from sundog.daemon._history.history_index import HistoryIndex
from sundog.daemon._history.history_index import bucket_of as bucket_of
from sundog.errors import SundogError
from sundog.incident import _history_gaps, history_files, history_merge
from sundog.incident.checkpoint import decode_checkpoint, encode_checkpoint
from sundog.incident.entry_messages import encode_entry
from sundog.incident.history_merge import Entry
from sundog.incident.recent_history import make_bookmark, parse_records, read_local_lines
from sundog.messages import msg, strerror

#: The size of the records in one reply to another node.
PAGE_BYTES = 256 << 10
#: Its pages have the lines of the sealed checkpoint. It is not among the digests of the buckets.
TOTALS_BUCKET = "totals"


class HistoryStore:
    def __init__(self, directory: str, cluster: str, is_abandoned: Callable[[int], bool]) -> None:
        #: The newest local entry of each node that `load` has found.
        self.newest_entries: dict[str, Entry] = {}
        self._is_abandoned = is_abandoned  # takes a generation of the ledger
        self._generations: set[int] = set()
        self._directory = directory
        self._cluster = cluster
        self._path = os.path.join(directory, history_files.HISTORY)
        self._local_path = os.path.join(directory, history_files.FILE)
        self._local_bookmark = (0, 0)  # all entries up to there have been inserted
        self._lock = threading.Lock()
        self._index = HistoryIndex(self._path)
        self._sealed = SealedCheckpoint(directory)
        self._recent = RecentCheckpoint(directory, self._sealed)
        self._has_moved = False  # the file has been rewritten since the recent checkpoint

    def load(self, new_ledger_at: tuple[int, int] | None = None) -> list[Entry]:
        """Index the history, add any further records from this node's own file, and return the recent records.

        `new_ledger_at` is the first ledger version that a node without a ledger has received. A history that goes
        beyond this version, or that is from another cluster, belongs to another ledger and is set aside.
        """
        with self._converting_errors(), self._lock:
            self._scan(new_ledger_at)
        return sorted(parse_records(self.renew_checkpoint()), key=history_merge.record_position)

    def add(self, entries: Iterable[Entry]) -> None:
        """Add entries that this node has written."""
        self._store(filter(history_merge.is_shared, entries))

    def merge(self, lines: Iterable[Any]) -> list[Entry]:
        """Add the lines that another node has sent. Return the records that are new."""
        added = self._store(parse_records(line.encode(errors="replace") for line in lines if isinstance(line, str)))
        if added:
            self._notify_alertd()
        return added

    def merge_totals(self, lines: Iterable[Any]) -> None:
        """Add the pages of another node's TOTALS_BUCKET, unless they have changed between two requests."""
        theirs = decode_checkpoint("".join(f"{line}\n" for line in lines).encode(errors="replace"))
        if theirs is None or self._is_abandoned(theirs.cut[0]):
            return
        with self._converting_errors(), self._lock:
            before = self._sealed.digest
            self._sealed.merge(theirs)
            self._sealed.save()
            self._recent.is_stale = self._recent.is_stale or self._sealed.digest != before

    @property
    def totals_digest(self) -> str:
        """The digest of the sealed checkpoint, or "" if there is none. This does not block."""
        return self._sealed.digest

    @property
    def is_write_due(self) -> bool:
        """Whether records wait for space, so that `add` would try again. This does not block."""
        return self._index.has_unwritten

    @property
    def is_checkpoint_due(self) -> bool:
        """Whether to call `renew_checkpoint`. This does not block."""
        return self._recent.is_due(len(self._index))

    def renew_checkpoint(self) -> Sequence[bytes]:
        """Move the recent checkpoint forward, and return its records."""
        self._has_moved = False
        with self._converting_errors():
            records = self._recent.renew(self._complete_index, self._lock)
        self._notify_alertd()
        return records

    def digests(self) -> dict[str, str]:
        with self._converting_errors(), self._lock:
            return {bucket: f"{digest:x}" for bucket, digest in self._checked_index().digests.items()}

    def page(self, buckets: Sequence[str], start: int) -> tuple[list[str], bool]:
        """Return the records of these buckets from number `start` on, and whether more follow."""
        with self._converting_errors(), self._lock:
            if TOTALS_BUCKET in buckets:
                return _fill_page(encode_checkpoint(self._sealed.read()).splitlines()[start:])
            with self._checked_index().open_reader() as read:
                return _fill_page(map(read, self._index.list_in(buckets)[start:]))

    @contextlib.contextmanager
    def _converting_errors(self) -> Iterator[None]:
        try:
            yield
        except OSError as error:
            raise SundogError(msg("{path}: {error}", path=self._path, error=strerror(error))) from error

    def _notify_alertd(self) -> None:
        with contextlib.suppress(OSError):
            os.utime(self._local_path)

    def _is_foreign(self, record: Entry) -> bool:
        return str(record.get("cluster", self._cluster)) != self._cluster

    def _checked_index(self) -> HistoryIndex:
        if self._index.is_outdated() or self._sealed.is_lost():
            self._scan(None)
        return self._index

    def _complete_index(self) -> HistoryIndex:
        """Insert the entries that are in this node's own file, but have not reached `add` yet."""
        index = self._checked_index()
        bookmark = make_bookmark(self._local_path)
        entries = parse_records(read_local_lines(self._directory, self._local_bookmark))
        inserted = [entry for entry in entries if self._insert(entry)]
        if inserted:
            self._rotate_and_write()
        self._local_bookmark = bookmark
        return index

    def _scan(self, new_ledger_at: tuple[int, int] | None) -> None:
        self._index = HistoryIndex(self._path)
        is_other_ledger = False
        for record in self._index.scan():
            self._track(record)
            is_beyond = new_ledger_at is not None and history_merge.version(record) > new_ledger_at
            is_other_ledger = is_other_ledger or is_beyond or self._is_foreign(record)
        if is_other_ledger or (new_ledger_at is not None and self._sealed.read().cut[:2] > new_ledger_at):
            self._sealed.set_aside()
            with contextlib.suppress(OSError):
                rename(self._path, f"{self._path}.old", sync=False)
            self._index = HistoryIndex(self._path)
            self.newest_entries = {}
        self._sealed.resume(self._index)
        self._recent.load()
        self._local_bookmark = make_bookmark(self._local_path)
        start = history_merge.find_current_ledger(history_files.iter_local_history(self._directory, []))
        local = islice(history_files.iter_local_history(self._directory, []), start, None)
        overflow = history_files.read_history_file(_history_gaps.find_overflow_file(self._directory), [])
        for record in chain(history_merge.records_from_local_history(local), () if is_other_ledger else overflow):
            self._insert(record)
        self._rotate_and_write()

    def _store(self, entries: Iterable[Entry]) -> list[Entry]:
        with self._converting_errors(), self._lock:
            index = self._checked_index()
            inserted = {history_merge.record_key(entry): entry for entry in entries if self._insert(entry)}
            self._rotate_and_write()
            added = [entry for entry in inserted.values() if entry in index]
            if any(history_merge.record_mark(entry) <= self._sealed.cut for entry in added):
                self._has_moved = True  # it changes no total, but readers cannot know that
        if self._has_moved:
            self.renew_checkpoint()
        return added

    def _insert(self, record: Entry) -> bool:
        line = encode_entry(record).encode()
        if self._is_foreign(record) or self._is_abandoned(history_merge.version(record)[0]):
            return False
        is_readable = record in self._index or history_files.parse_bare_record(line) is not None
        if not (is_readable and self._index.insert(record, line)):
            return False
        self._track(record)
        if (mark := history_merge.record_mark(record)) > self._sealed.cut:
            self._recent.track_record(mark)
        return True

    def _track(self, record: Entry) -> None:
        self._generations.add(history_merge.version(record)[0])
        author = record.get("by", "")
        if record.get("own") and record.get("order", 0) >= self.newest_entries.get(author, record).get("order", 0):
            self.newest_entries[author] = record

    def _rotate_and_write(self) -> None:
        # A node that had not yet learned that a takeover was abandoned may have sent its records.
        for generation in list(filter(self._is_abandoned, self._generations)):
            self._index.drop_generation(generation)
            self._generations.remove(generation)
            self._recent.is_stale = True
        if self._sealed.digest and self._is_abandoned(self._sealed.cut[0]):
            self._sealed.set_aside()  # all further records would lie before its cut
            self._recent.is_stale = True
        self._sealed.advance(self._index)
        self._index.drop_oldest(len(self._index) - history_merge.MAX_RECORDS)
        if self._index.write(may_compact=self._sealed.save()):
            self._has_moved = True


def _fill_page(lines: Iterable[bytes]) -> tuple[list[str], bool]:
    page: list[str] = []
    size = 0
    for line in lines:
        if size > PAGE_BYTES:
            return page, True
        page.append(line.decode(errors="replace"))
        size += len(line)
    return page, False


def total_digest(digests: Mapping[str, str]) -> str:
    """Return one digest of a whole history."""
    return hashlib.sha256(json.dumps(digests, sort_keys=True).encode()).hexdigest()[:16]

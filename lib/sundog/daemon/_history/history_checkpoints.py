"""Keeps the two checkpoints of the history up to date (incident/checkpoint.py), a few hundred records at a time."""

import contextlib
import hashlib
import math
import os
import threading
from collections.abc import Callable, Sequence
from itertools import groupby

from sundog import runtime
from sundog.atomic_files import rename, write_atomically
from sundog.daemon._history.history_index import HistoryIndex, mark_of
from sundog.incident import history_merge
from sundog.incident.checkpoint import (
    RECENT,
    SEALED,
    Checkpoint,
    decode_checkpoint,
    encode_checkpoint,
    merge_checkpoints,
    read_checkpoint,
    read_checkpoint_file,
)
from sundog.incident.history_files import FILE, HISTORY, parse_bare_record
from sundog.incident.history_merge import BEFORE_ALL, Mark, record_mark
from sundog.incident.recent_history import has_late_record, make_bookmark, read_added_records
from sundog.incident.timestamps import parse_timestamp

#: A shorter history needs no recent checkpoint.
MIN_RECORDS = 100
BATCH_RECORDS = 250
#: The memory of the records that are parsed together stays with the process.
_PARSED_TOGETHER = 100
_LOOKAHEAD_RECORDS = 150
#: Records stay whole for this long, because alertd counts the outages of the last hour.
YOUNG_S = 4200.0
#: So do those this close to the newest record, whatever the time of day is.
_LAST_EVENT_S = 120.0
_RENEWAL_INTERVAL_S = 600.0

_Reader = Callable[[bytes], bytes]


class SealedCheckpoint:
    """Stays ahead of the records that rotation drops. The caller holds the lock of the index."""

    def __init__(self, directory: str) -> None:
        self.cut = BEFORE_ALL
        self.digest = ""
        self._directory = directory
        self._unsaved = b""
        self._size = 0
        self._lacks_past = False  # records have left the history that this checkpoint has not seen

    def is_lost(self) -> bool:
        """Return whether something else has removed or truncated the file."""
        path = os.path.join(self._directory, SEALED)
        is_saved = bool(self.digest) and not self._unsaved
        return is_saved and (not os.path.isfile(path) or os.path.getsize(path) < self._size)

    def resume(self, index: HistoryIndex) -> None:
        """Handle a stored history that begins after the cut: the file was lost, or an earlier release stored it.

        An outage that was open at the cut may have ended in between, so it is not continued.
        """
        checkpoint = self.read()
        rows = index.list_after(self.cut)
        self._lacks_past = len(rows) == len(index) >= history_merge.MAX_RECORDS
        if self._lacks_past and self.digest:
            with index.open_reader() as read:
                gap_at = parse_timestamp((parse_bare_record(read(rows[0])) or {}).get("time", ""))
            self._unsaved = self._describe(checkpoint._replace(records=(), live=(), given_ids={}, gap_at=gap_at))

    def read(self) -> Checkpoint:
        """Return the checkpoint. A damaged one is set aside, and the other nodes will supply theirs. Raises OSError."""
        data = self._unsaved or read_checkpoint_file(self._directory, SEALED)
        checkpoint = decode_checkpoint(data)
        if checkpoint is None:
            self._lacks_past = self._lacks_past or bool(self.digest)
            self.set_aside()
            return Checkpoint()
        self._describe(checkpoint)
        self._size = len(data)  # another release may encode it differently
        return checkpoint

    def set_aside(self) -> None:
        self.cut = BEFORE_ALL
        self.digest = ""
        self._unsaved = b""
        path = os.path.join(self._directory, SEALED)
        with contextlib.suppress(OSError):
            rename(path, f"{path}.old", sync=False)

    def advance(self, index: HistoryIndex) -> None:
        """Seal a tenth of the history at a time, so that all nodes choose the same cuts.

        The later cut wins a merge, so a checkpoint that lacks the past stays one step behind those of the other nodes.
        """
        step = history_merge.MAX_RECORDS // 10
        limit = history_merge.MAX_RECORDS - 1 if self._lacks_past else 9 * step
        while len(index) > limit and len(index.list_after(self.cut)) > limit:
            checkpoint = self.read()
            with index.open_reader() as read:
                checkpoint = _advance(checkpoint, index.list_after(self.cut), step, read, lambda time: False)
            self._unsaved = self._describe(checkpoint)

    def merge(self, theirs: Checkpoint) -> None:
        self._unsaved = self._describe(merge_checkpoints(self.read(), theirs))
        self._lacks_past = False

    def save(self) -> bool:
        """Return whether the file is up to date."""
        if self._unsaved:
            with contextlib.suppress(OSError):
                write_atomically(os.path.join(self._directory, SEALED), self._unsaved)
                self._unsaved = b""
        return not self._unsaved

    def _describe(self, checkpoint: Checkpoint) -> bytes:
        data = encode_checkpoint(checkpoint)
        self.cut = checkpoint.cut
        self._size = len(data)
        self.digest = hashlib.sha256(data).hexdigest()[:16]
        return data


class RecentCheckpoint:
    """Follows the newest records. It begins again at the sealed checkpoint if a record arrives before its cut."""

    def __init__(self, directory: str, sealed: SealedCheckpoint) -> None:
        self.is_stale = False
        self._directory = directory
        self._sealed = sealed
        self._renewing = threading.Lock()
        self._cut = BEFORE_ALL
        self._added = 0
        self._added_at = self._renewed_at = -math.inf

    def load(self) -> None:
        """Check the file against the history and the sealed checkpoint. A power cut may have come between them."""
        sealed = self._sealed.read()
        stored = read_checkpoint(self._directory, RECENT) or Checkpoint()
        added = read_added_records(self._directory, stored)
        self.is_stale = added is None or has_late_record(stored, added) or merge_checkpoints(stored, sealed) != stored
        self._cut = stored.cut
        self._added_at = runtime.current().monotonic()

    def track_record(self, mark: Mark) -> None:
        self.is_stale = self.is_stale or mark <= self._cut
        self._added += 1
        self._added_at = runtime.current().monotonic()

    def is_due(self, records: int) -> bool:
        """Return whether `renew` has work in a history of this length. This does not block."""
        if records < MIN_RECORDS and self._cut == self._sealed.cut == BEFORE_ALL:
            return False
        is_ageing = self._renewed_at <= self._added_at + YOUNG_S
        has_rested = runtime.current().monotonic() >= self._renewed_at + _RENEWAL_INTERVAL_S
        return self.is_stale or self._added >= BATCH_RECORDS or (is_ageing and has_rested)

    def renew(self, get_index: Callable[[], HistoryIndex], lock: threading.Lock) -> Sequence[bytes]:
        """Move the cut, and return the checkpoint's records. The lock is free while records are parsed."""
        with self._renewing, contextlib.ExitStack() as stack:
            with lock:
                # Readers skip what precedes a bookmark, so the index must be the newer of the two.
                bookmarks = {FILE: make_bookmark(os.path.join(self._directory, FILE))}
                index = get_index()
                start = self._read_start()
                rows = index.list_after(start.cut)
                read = stack.enter_context(index.open_reader())
                bookmarks[HISTORY] = make_bookmark(os.path.join(self._directory, HISTORY))
                is_needed = len(index) >= MIN_RECORDS or start.cut != BEFORE_ALL
                count = _count_settled(rows, read) if is_needed else 0
                self._cut = mark_of(rows[count - 1]) if count else start.cut
                self.is_stale = False
                self._added = 0
                self._renewed_at = runtime.current().monotonic()
            checkpoint = None
            try:
                advanced = _advance(start, rows, count, read, _is_young)
                records = [*advanced.records, *(read(row) for row in rows if mark_of(row) > advanced.cut)]
                checkpoint = advanced._replace(records=records, bookmarks=dict(bookmarks)) if is_needed else None
            finally:
                self._replace_file(checkpoint)
            return records

    def _read_start(self) -> Checkpoint:
        stored = None if self.is_stale else read_checkpoint(self._directory, RECENT)
        if stored is None or stored.cut != self._cut or stored.cut < self._sealed.cut:
            return self._sealed.read()
        carried = [line for line in stored.records if record_mark(parse_bare_record(line) or {}) <= stored.cut]
        return stored._replace(records=carried)

    def _replace_file(self, checkpoint: Checkpoint | None) -> None:
        """Write the file, or else remove it. Readers are slower without it, but not wrong."""
        path = os.path.join(self._directory, RECENT)
        with contextlib.suppress(OSError):
            if checkpoint is not None:
                write_atomically(path, encode_checkpoint(checkpoint), sync=False)
                return
        with contextlib.suppress(OSError):
            os.unlink(path)


def _is_young(time: str) -> bool:
    return abs(runtime.current().time() - parse_timestamp(time)) < YOUNG_S


def _count_settled(rows: Sequence[bytes], read: _Reader) -> int:
    """Return the number of rows before the young ones at the end."""
    least = max(len(rows) - 2 * BATCH_RECORDS, 0)
    newest_at = None
    for count in range(len(rows), least, -1):
        time = (parse_bare_record(read(rows[count - 1])) or {}).get("time", "")
        newest_at = newest_at or parse_timestamp(time)
        if not _is_young(time) and abs(newest_at - parse_timestamp(time)) > _LAST_EVENT_S:
            return count
    return least


def _advance(
    checkpoint: Checkpoint, rows: Sequence[bytes], count: int, read: _Reader, is_young: Callable[[str], bool]
) -> Checkpoint:
    """Move the cut past the first `count` rows, and any others with the same mark."""
    if not count:
        return checkpoint
    from sundog.incident.checkpoint_advance import advance_checkpoint  # a new cluster saves its memory

    # A forced quorum supersedes records that may lie any distance before it.
    forced = [next(found) for _, found in groupby(rows, lambda row: mark_of(row)[0])][1:]
    start = 0
    while start < count:
        end = min(start + _PARSED_TOGETHER, count)
        cut = mark_of(rows[end - 1])
        while end < len(rows) and mark_of(rows[end]) == cut:
            end += 1
        batch = [*rows[start : end + _LOOKAHEAD_RECORDS], *(row for row in forced if mark_of(row) > cut)]
        checkpoint = advance_checkpoint(checkpoint, map(read, batch), cut, is_young)
        start = end
    return checkpoint

"""Reads a checkpoint and the records after it, at a cost that does not grow with the history."""

import os
import zlib
from collections.abc import Iterable, Iterator, Sequence
from typing import Any, BinaryIO, NamedTuple

from sundog.incident import _history_gaps, entry_parser, history_files, history_merge
from sundog.incident.checkpoint import RECENT, SEALED, Checkpoint, read_checkpoint
from sundog.incident.downtime_totals import DAY_S, add_outages, find_first_seen
from sundog.incident.history_files import FILE, HISTORY, History
from sundog.incident.history_merge import record_mark
from sundog.incident.incident_ids import IncidentIds
from sundog.incident.model import Incident
from sundog.incident.outage_record import Outage, find_outages
from sundog.incident.timestamps import format_timestamp, parse_timestamp
from sundog.messages import msg

_BOOKMARK_BYTES = 512


class RecentHistory(NamedTuple):
    checkpoint: Checkpoint
    records: History  # those of the checkpoint, and all after its cut

    def find_outages(self, now: float, with_applications: bool = False) -> list[Outage]:
        """Return the outages that are not in the checkpoint's totals."""
        return [outage for outage in find_outages(self.records, now, with_applications) if not self.is_counted(outage)]

    def is_counted(self, outage: Outage) -> bool:
        return bool(outage.ended) and record_mark(self.records[outage.last]) <= self.checkpoint.cut

    def continue_ids(self) -> IncidentIds:
        return IncidentIds(self.checkpoint.cut, self.checkpoint.id_counts, self.checkpoint.given_ids)

    def is_complete(self, incident: Incident) -> bool:
        """Return False for an incident that is over, and of which the checkpoint has only some records."""
        return incident.id in self.checkpoint.live or max(map(record_mark, incident.entries)) > self.checkpoint.cut

    def find_last_gap(self) -> float:
        """Return the time of the last change of a group that no node saw, or 0."""
        late = (parse_timestamp(entry["time"]) for entry in self.records if entry.get("late") and entry["group"])
        return max([self.checkpoint.gap_at, *late])

    def find_clock_correction(self, end: int) -> float:
        """Return the time of the last record before position `end` that is a day older than its predecessor, or 0."""
        later = (record for record in self.records[:end] if record_mark(record) > self.checkpoint.cut)
        times = [self.checkpoint.cut_at, *(parse_timestamp(record["time"]) for record in later)]
        corrections = [at for previous, at in zip(times, times[1:]) if at < previous - DAY_S]
        return corrections[-1] if corrections else self.checkpoint.set_back_at

    def sum_up(self, now: float) -> Checkpoint:
        """Return `totals`, `first_seen` and `gap_at` up to now.

        A time far in the future is replaced by that of the clock's correction, or it would stay in every period.
        """
        is_corrected = bool(self.records) and parse_timestamp(self.records[-1]["time"]) <= now + DAY_S
        corrected_at = min(self.find_clock_correction(len(self.records)) or now, now) if is_corrected else now

        def correct(at: float) -> float:
            return corrected_at if at > now + DAY_S else at

        totals = {
            group: [span.move_to(corrected_at) if span.ended_at > now + DAY_S else span for span in spans]
            for group, spans in self.checkpoint.totals.items()
        }
        outages = [
            outage._replace(ended=outage.ended and format_timestamp(correct(parse_timestamp(outage.ended))))
            for outage in self.find_outages(now, with_applications=True)
        ]
        first_seen = find_first_seen(self.checkpoint.first_seen, self.records)
        return Checkpoint(
            first_seen={group: correct(at) for group, at in first_seen.items()},
            gap_at=correct(self.find_last_gap()),
            totals=add_outages(totals, outages, now),
        )


def read_recent_history(folder: str, with_totals: bool = False) -> RecentHistory:
    """Read from the recent checkpoint on, or else from the sealed one. Raises ConfigProblem.

    A record may arrive that belongs before the cut. The coordinator then renews the checkpoint within seconds. Until
    then the record is left out, unless the caller wants the totals.
    """
    checkpoint = read_checkpoint(folder, RECENT, with_totals)
    added = None if checkpoint is None else read_added_records(folder, checkpoint)
    if checkpoint and added is not None and not (with_totals and has_late_record(checkpoint, added)):
        history = History()
        history.now = history_files.read_clock(folder)
    else:
        history = added = history_files.read_history(folder)
        checkpoint = read_checkpoint(folder, SEALED, with_totals)
    if checkpoint is None:
        if os.path.lexists(path := os.path.join(folder, SEALED)):
            history.skipped.append(msg("{path} is skipped: it is damaged", path=path))
        return RecentHistory(Checkpoint(), history)
    later = [record for record in added if record_mark(record) > checkpoint.cut]
    history[:] = history_merge.merge_all_records([*parse_records(checkpoint.records), *later])
    return RecentHistory(checkpoint, history)


def read_sealed_ids(folder: str) -> IncidentIds:
    """Return the numbering for the whole history, which goes on from the incidents that rotation has dropped."""
    sealed = read_checkpoint(folder, SEALED, with_totals=False) or Checkpoint()
    return IncidentIds(sealed.cut, sealed.id_counts)


def has_late_record(checkpoint: Checkpoint, added: Iterable[history_merge.Entry]) -> bool:
    return any(record_mark(record) <= checkpoint.cut for record in added)


def read_added_records(folder: str, checkpoint: Checkpoint) -> list[dict[str, Any]] | None:
    """Return the records that were written after the recent checkpoint, or None if the history has been replaced."""
    overflow = _read_after(_history_gaps.find_overflow_file(folder), (0, 0)) or []
    shared = _read_after(os.path.join(folder, HISTORY), checkpoint.bookmarks.get(HISTORY))
    if shared is None:
        return None
    own = read_local_lines(folder, checkpoint.bookmarks.get(FILE))
    return list(parse_records(dict.fromkeys([*shared, *own, *overflow])))


def read_local_lines(folder: str, bookmark: Sequence[int] | None) -> list[bytes]:
    """Return the lines of this node's own file after a bookmark."""
    path = os.path.join(folder, FILE)
    lines = _read_after(path, bookmark)
    if lines is None:  # it has been rotated
        return (_read_after(f"{path}.1", bookmark) or []) + (_read_after(path, (0, 0)) or [])
    return lines


def parse_records(lines: Iterable[bytes]) -> Iterator[dict[str, Any]]:
    for record in map(entry_parser.parse_entry, lines):
        if record is not None and history_merge.is_valid(record) and history_merge.is_shared(record):
            yield record


def make_bookmark(path: str) -> tuple[int, int]:
    """Return the size of a file, and a checksum of its end by which a reader knows that it has only grown."""
    if not os.path.isfile(path):
        return 0, 0
    with open(path, "rb") as file:
        size = file.seek(0, os.SEEK_END)
        return size, _checksum_before(file, size)


def _read_after(path: str, bookmark: Sequence[int] | None) -> list[bytes] | None:
    if bookmark is None or not os.path.isfile(path):
        return None
    try:
        with open(path, "rb") as file:
            return list(entry_parser.iter_lines(file)) if _checksum_before(file, bookmark[0]) == bookmark[1] else None
    except OSError:
        return None


def _checksum_before(file: BinaryIO, offset: int) -> int:
    start = file.seek(max(offset - _BOOKMARK_BYTES, 0))
    return zlib.crc32(file.read(offset - start))

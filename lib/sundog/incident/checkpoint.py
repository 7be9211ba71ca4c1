"""A checkpoint, which stands for all records of the history up to a cut, and its file.

The file has a line with a checksum, a line of JSON with the fields, one for each group's totals, an empty line, and the
records. docs/developer/subsystems.md explains the two checkpoints of a node.
"""

import json
import os
import zlib
from collections.abc import Sequence
from typing import NamedTuple

from sundog.incident.downtime_totals import Span, Totals, merge_totals
from sundog.incident.history_merge import BEFORE_ALL, Mark

#: The checkpoint near the oldest record. All nodes share it.
SEALED = "history-totals"
#: The checkpoint near the newest record. It is a cache.
RECENT = "history-recent"
_MAX_FILE_BYTES = 64 << 20


class Checkpoint(NamedTuple):
    cut: Mark = BEFORE_ALL  # the position in the history up to which the checkpoint stands for the records
    first_seen: dict[str, float] = {}  # since when the history covers each group, and under "" the cluster
    gap_at: float = 0.0  # the time of the last change that no node saw
    cut_at: float = 0.0  # the time of the last record up to the cut
    set_back_at: float = 0.0  # the time of the first record after the clock was last set back by more than a day
    live: Sequence[str] = ()  # the IDs of the incidents that `records` has in full
    # An incident's ID is a name, with a number if that name was used before (incident_ids.py). `id_counts` says how
    # often each name was used up to the cut, so that later incidents continue the numbering.
    id_counts: dict[str, int] = {}
    given_ids: dict[str, str] = {}  # the ID of each incident in `records`, by the record after which it was named
    bookmarks: dict[str, Sequence[int]] = {}  # only in RECENT: where the records that it lacks begin in each file
    totals: Totals = {}  # the outages that ended up to the cut
    records: Sequence[bytes] = ()  # those up to the cut on which later ones depend; in RECENT also the later ones


def encode_checkpoint(checkpoint: Checkpoint) -> bytes:
    fields = {name: value for name, value in checkpoint._asdict().items() if name not in ("totals", "records")}
    rows = (fields, *sorted(checkpoint.totals.items()))
    lines = [json.dumps(row, sort_keys=True, separators=(",", ":")).encode() for row in rows]
    body = b"\n".join([*lines, b"", *checkpoint.records, b""])
    return b"%d\n%s" % (zlib.crc32(body), body)


def decode_checkpoint(data: bytes, with_totals: bool = True) -> Checkpoint | None:
    """Return None if the data is damaged."""
    checksum, _, body = data.partition(b"\n")
    if checksum != b"%d" % zlib.crc32(body):
        return None
    head, _, records = body.partition(b"\n\n")
    first, *rows = head.split(b"\n")
    try:
        fields = {name: value for name, value in json.loads(first).items() if name in Checkpoint._fields}
        totals = {name: [Span(*span) for span in spans] for name, spans in map(json.loads, rows if with_totals else ())}
        return Checkpoint(**fields)._replace(cut=tuple(fields["cut"]), totals=totals, records=records.splitlines())
    except (ValueError, TypeError, KeyError, AttributeError):
        return None


def read_checkpoint(folder: str, name: str, with_totals: bool = True) -> Checkpoint | None:
    """Return None if the file is missing, unreadable or damaged."""
    try:
        return decode_checkpoint(read_checkpoint_file(folder, name), with_totals)
    except OSError:
        return None


def read_checkpoint_file(folder: str, name: str) -> bytes:
    """Return no bytes if the file is missing or too large. Raises OSError."""
    path = os.path.join(folder, name)
    if not os.path.isfile(path) or os.path.getsize(path) > _MAX_FILE_BYTES:
        return b""
    with open(path, "rb") as file:
        return file.read()


def merge_checkpoints(ours: Checkpoint, theirs: Checkpoint) -> Checkpoint:
    """Return the checkpoint with the later cut, and with the totals and `first_seen` of both.

    The encoded content decides between equal cuts, so that both nodes get the same result.
    """
    later = max(
        ours,
        theirs,
        key=lambda checkpoint: (checkpoint.cut, encode_checkpoint(checkpoint._replace(totals={}, first_seen={}))),
    )
    earliest = {name: min(at, ours.first_seen.get(name, at)) for name, at in theirs.first_seen.items()}
    return later._replace(first_seen={**ours.first_seen, **earliest}, totals=merge_totals(ours.totals, theirs.totals))

"""Parses a journal or history file entry by entry, in bounded memory, whatever the file contains.

A line that is not an entry is skipped and counted: the last line before a power cut may be torn, and an operator may
name any file. Every returned entry has a valid time, and a string in each of TEXT_KEYS.
"""

import json
import math
import os
import stat
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Any, BinaryIO

from sundog.errors import SundogError
from sundog.incident.entry_messages import unpack_entry
from sundog.messages import join, msg, msg_plural

LONGEST_LINE = 256 << 10
MAX_DEPTH = 32
#: Reading stops after this many consecutive bytes or lines without an entry.
MAX_SKIPPED_BYTES = 64 << 20
MAX_SKIPPED_LINES = 100_000
#: A pipe or a device has no size, and may never end.
LONGEST_STREAM = 1 << 30
TEXT_KEYS = ("time", "code", "severity", "group", "node", "text")
_BYTE_ORDER_MARK = b"\xef\xbb\xbf"


class NoJournal(SundogError):
    """A file cannot be read, or contains no journal entries."""

    code = "no-journal"


@dataclass
class SkippedData:
    """Describes the skipped parts of one file. `cut_off` names the limit at which reading stopped, if any."""

    lines: int = 0
    first_line: int = 0
    cut_off: str = ""

    def __bool__(self) -> bool:
        return bool(self.lines or self.cut_off)

    def __str__(self) -> str:
        parts = []
        if self.lines:
            reason = msg(
                "no journal entry, longer than {size} KiB, or nested deeper than {max_depth} levels",
                size=LONGEST_LINE >> 10,
                max_depth=MAX_DEPTH,
            )
            parts.append(
                msg_plural(
                    "line {first_line} is skipped: {reason}",
                    "{count} lines, from line {first_line} on, are skipped: {reason}",
                    self.lines,
                    first_line=self.first_line,
                    reason=reason,
                )
            )
        if self.cut_off:
            parts.append(msg("reading ends after {cut_off}", cut_off=self.cut_off))
        return join("; ", parts)


def stream_entries(path: str, damage: SkippedData | None = None) -> Iterator[dict[str, Any]]:
    """Yield the entries of a file in its order, and count the other lines in `damage`. Raises OSError."""
    with open(path, "rb") as file:
        yield from _entries(file, SkippedData() if damage is None else damage)


def _entries(file: BinaryIO, damage: SkippedData) -> Iterator[dict[str, Any]]:
    is_stream = not stat.S_ISREG(os.fstat(file.fileno()).st_mode)
    number = total_bytes = skipped_bytes = skipped_lines = 0
    is_continued = False  # the last piece was the start of a line that is too long
    while not damage.cut_off:
        piece = file.readline(LONGEST_LINE + 1)
        if not piece:
            return
        total_bytes += len(piece)
        is_too_long = len(piece) > LONGEST_LINE and not piece.endswith(b"\n")
        entry = None if is_continued or is_too_long else parse_entry(piece)
        number += not is_continued
        if entry is not None:
            skipped_bytes = skipped_lines = 0
            yield entry
        else:
            skipped_bytes += len(piece)
            skipped_lines += not is_continued
            if not is_continued and not piece.isspace():
                damage.lines += 1
                damage.first_line = damage.first_line or number
        is_continued = not piece.endswith(b"\n")
        if skipped_bytes > MAX_SKIPPED_BYTES:
            damage.cut_off = msg("{max_skipped_bytes} MiB without an entry", max_skipped_bytes=MAX_SKIPPED_BYTES >> 20)
        elif skipped_lines >= MAX_SKIPPED_LINES:
            damage.cut_off = msg("{max_skipped_lines} lines without an entry", max_skipped_lines=MAX_SKIPPED_LINES)
        elif is_stream and total_bytes > LONGEST_STREAM:
            damage.cut_off = msg(
                "{longest_stream} MiB, the limit for a pipe or a device", longest_stream=LONGEST_STREAM >> 20
            )


def iter_lines(file: BinaryIO) -> Iterator[bytes]:
    """Yield the remaining lines of a file. A line that is too long for an entry comes in pieces."""
    return iter(lambda: file.readline(LONGEST_LINE + 1), b"")


def last_lines(path: str, most_bytes: int) -> tuple[list[bytes], bool]:
    """Return the lines in the last bytes of a file, and whether they are the whole file. Raises OSError."""
    with open(os.open(path, os.O_RDONLY | os.O_NONBLOCK), "rb") as file:
        size = os.fstat(file.fileno()).st_size
        start = max(size - most_bytes, 0)
        lines = os.pread(file.fileno(), size - start, start).split(b"\n")
    return [line for line in lines[bool(start) :] if line], not start


def _finite(number: str) -> float:
    value = float(number)
    if not math.isfinite(value):
        raise ValueError(f"{number} is not a finite number")
    return value


def _integer(number: str) -> int:
    if len(number) > 20:
        raise ValueError("a number has more than 20 digits")
    return int(number)


_DECODER = json.JSONDecoder(parse_float=_finite, parse_constant=_finite, parse_int=_integer)


def parse_entry(line: bytes) -> dict[str, Any] | None:
    """Return the entry on a line, with the IDs of its messages, or None."""
    stored = parse_stored_entry(line)
    return None if stored is None else unpack_entry(stored)


def parse_stored_entry(line: bytes) -> dict[str, Any] | None:
    """Return the entry on a line in its stored form, or None. A crash can leave NUL bytes before the next line."""
    if len(line) > LONGEST_LINE + 1:
        return None
    try:
        entry = _DECODER.decode(line.removeprefix(_BYTE_ORDER_MARK).lstrip(b"\0").decode("utf-8", "replace"))
    except (ValueError, RecursionError):
        return None
    if not isinstance(entry, dict) or "code" not in entry:
        return None
    for key in TEXT_KEYS:
        if not isinstance(entry.setdefault(key, ""), str):
            return None
    if not isinstance(entry.get("host", ""), str) or not isinstance(entry.get("fields", {}), dict):
        return None
    if not isinstance(entry.get("at") or 0, (int, float)) or not _is_time(entry["time"]):
        return None
    may_be_deep = line.count(b"[") + line.count(b"{") > MAX_DEPTH
    return None if may_be_deep and _is_too_deep(entry) else entry


def _is_time(text: str) -> bool:
    try:
        return text.endswith("Z") and text[10:11] == "T" and datetime.fromisoformat(text[:-1]).tzinfo is None
    except ValueError:
        return False


def _is_too_deep(entry: dict[str, Any]) -> bool:
    level: Any = [entry]
    for _ in range(MAX_DEPTH):
        level = [
            inner
            for outer in level
            for inner in (outer.values() if isinstance(outer, dict) else outer)
            if isinstance(inner, (dict, list))
        ]
    return bool(level)

"""The journal: one JSON object a line, kept in two files of bounded size, followed by whoever watches."""

import errno
import json
import os
import time
from collections import deque
from contextlib import suppress
from datetime import datetime, timezone
from io import FileIO
from typing import Any, Callable, Mapping, Optional

from sundog.incident import reader
from sundog.text import masked, printable, shorten_message

Entry = dict[str, Any]
Follower = Callable[[Entry], None]

LARGEST = 4 << 20
RECENT = 1000
#: Characters of an entry's text.
LONGEST_TEXT = 4000
#: How much of a file's end is read for each entry that is wanted.
_BYTES_OF_AN_ENTRY = 2048


class Journal:
    """Appends to `path`; when it reaches `largest` bytes it becomes `path`.1 and a new one is begun.

    A journal that cannot be written must not stop a failover: what is missing in it is counted in `lost` and said on
    standard error, and every line tries it anew. Not buffered: what was refused is not written later, half a line at
    a time.
    """

    def __init__(self, path: str, say: Callable[[str], None], largest: int = LARGEST, recent: int = RECENT) -> None:
        self.path = path
        self.say = say
        self.largest = largest
        self.lost = 0
        self._followers: list[Follower] = []
        self._cut = _ends_inside_a_line(path)
        entries, is_all = self._read(recent)
        self._recent: deque[Entry] = deque(entries, recent)
        self._unread = not is_all  # the files have entries that were never in memory
        self._file: Optional[FileIO] = None
        self._stuck = False  # it is too long, and that has been said
        try:
            self._open()
        except OSError as error:
            self.say(f"{path}: {error.strerror}")

    def _read(self, count: int) -> tuple[list[Entry], bool]:
        return last_entries(self.path, count)

    def add(
        self,
        code: str,
        severity: str,
        text: str,
        group: str = "",
        node: str = "",
        more: Mapping[str, Any] = {},
        fields: Mapping[str, Any] = {},
    ) -> Entry:
        """Write one entry. `more` keys come last."""
        entry = {**stamped(code, severity, text, group, node, fields), **more}
        self.put(entry)
        return entry

    def put(self, entry: Entry) -> None:
        """Write one that is made already."""
        self._recent.append(entry)
        self._store(entry, json.dumps(entry, separators=(",", ":")).encode() + b"\n")
        for follower in list(self._followers):
            follower(entry)

    def _store(self, entry: Entry, line: bytes) -> None:
        try:
            self._write(line)
        except OSError as error:
            self.lost += 1
            self.say(f"{self.path}: {error.strerror}; lost: {entry['code']} {entry['text']}")
        self._turn()

    def _rotated(self) -> None:
        """Called when a new file begins."""

    def _open(self) -> FileIO:
        if self._file is None:
            self._file = open(self.path, "ab", buffering=0)  # noqa: SIM115 (open as long as the daemon runs)
        return self._file

    def _write(self, line: bytes) -> None:
        """Raises OSError."""
        file = self._open()
        whole = (b"\n" if self._cut else b"") + line
        written = file.write(whole)
        self._cut = self._cut and not written or 0 < written < len(whole)
        if written < len(whole):
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    def _turn(self) -> None:
        """Begin a new file if this one is full; it grows on if that cannot be done."""
        try:
            if self._file is None or self._file.tell() < self.largest:
                return
            self._shut()
            try:
                os.replace(self.path, self.path + ".1")
                self._rotated()
            finally:
                self._open()
            self._stuck = False
        except OSError as error:
            if not self._stuck:
                self.say(f"{self.path}: no new one can be begun: {error.strerror}")
            self._stuck = True

    def last(self, lines: int) -> list[Entry]:
        return list(self._recent)[-lines:] if lines > 0 else []

    def has_older(self) -> bool:
        """May the files have entries that `last` does not return?"""
        return self._unread or len(self._recent) == self._recent.maxlen

    def follow(self, follower: Follower) -> Callable[[], None]:
        """Call `follower` with every new entry until the function that is returned is called."""
        self._followers.append(follower)
        return lambda: self._followers.remove(follower)

    def close(self) -> None:
        self._shut()

    def _shut(self) -> None:
        file = self._file
        self._file = None
        if file is not None:
            file.close()


def stamped(code: str, severity: str, text: str, group: str, node: str, fields: Mapping[str, Any] = {}) -> Entry:
    """An entry of this moment; `at` is this host's monotonic clock, `time` is UTC.

    `fields` has what a program needs to know of the text, as JSON values: `resource`, `monitor`, `cause`. An entry
    without any has no such key, like all entries of earlier versions.
    """
    now = datetime.now(timezone.utc).isoformat(timespec="milliseconds").replace("+00:00", "Z")
    entry = {
        "time": now,
        "code": code,
        "severity": severity,
        "group": printable(group),
        "node": printable(node),
        "text": _cleaned(text),
        "at": round(time.monotonic(), 6),
    }
    return {**entry, "fields": _cleaned(fields)} if fields else entry


def _cleaned(value: Any) -> Any:
    """Any text in an entry may quote a command, a server or a user."""
    if isinstance(value, str):
        return shorten_message(masked(printable(value)), LONGEST_TEXT)
    if isinstance(value, Mapping):
        return {key: _cleaned(one) for key, one in value.items()}
    return list(map(_cleaned, value)) if isinstance(value, (list, tuple)) else value


def last_entries(path: str, count: int) -> tuple[list[Entry], bool]:
    """Return up to `count` entries from the end of a journal and the one before it, and whether those are all."""
    entries: list[Entry] = []
    for one in (path, path + ".1") if count else ():
        try:
            lines, is_all = reader.last_lines(one, count * _BYTES_OF_AN_ENTRY + reader.LONGEST_LINE)
        except OSError:
            continue
        wanted = lines[-count:]
        entries[:0] = [entry for entry in map(reader.parse, wanted) if entry is not None]
        if not is_all or len(wanted) < len(lines) or len(entries) >= count:
            return entries[-count:], False
    return entries, bool(count)


def _ends_inside_a_line(path: str) -> bool:
    with suppress(OSError), open(path, "rb") as file:
        file.seek(-1, os.SEEK_END)
        return file.read(1) != b"\n"
    return False

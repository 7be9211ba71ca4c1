"""Writes a journal: one JSON object per line, in two files of limited size. Followers receive each new entry."""

import errno
import os
from collections import deque
from collections.abc import Callable, Mapping
from contextlib import suppress
from io import FileIO
from typing import Any

from sundog import runtime
from sundog.atomic_files import rename
from sundog.incident import entry_parser
from sundog.incident.entry_messages import as_message, encode_entry
from sundog.text import masked, printable, shorten_message

Entry = dict[str, Any]
Follower = Callable[[Entry], None]

MAX_FILE_BYTES = 4 << 20
RECENT_ENTRIES = 1000
#: The limit on an entry's text, in characters.
MAX_TEXT_LENGTH = 4000
#: The bytes that are read from the end of a file for each requested entry.
_BYTES_PER_ENTRY = 2048


class JournalWriter:
    """Appends entries to `path`. When the file reaches `largest` bytes, it is renamed to `path`.1 and a new one begins.

    A journal that cannot be written must not stop a failover. A lost entry is counted in `lost` and reported on
    standard error, and the next entry tries again. Writes are not buffered, so a failed write cannot appear later as a
    partial line.
    """

    def __init__(
        self, path: str, log_line: Callable[[str], None], largest: int = MAX_FILE_BYTES, recent: int = RECENT_ENTRIES
    ) -> None:
        self.path = path
        self.log_line = log_line
        self.largest = largest
        self.lost = 0
        self._followers: list[Follower] = []
        self._has_partial_line = _ends_inside_a_line(path)
        entries, is_all = self._read(recent)
        self._recent: deque[Entry] = deque(entries, recent)
        self._has_unread = not is_all  # the files have entries that were never in memory
        self._file: FileIO | None = None
        self._inode = 0  # of the open file
        self._rotation_failed = False  # the file is too large, and this has been reported
        try:
            self._open()
        except OSError as error:
            self.log_line(f"{path}: {error.strerror}")

    def _read(self, count: int) -> tuple[list[Entry], bool]:
        return read_last_entries(self.path, count)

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
        """Create and write one entry, and return it. The keys of `more` come last."""
        entry = {**make_entry(code, severity, text, group, node, fields), **more}
        self.put(entry)
        return entry

    def put(self, entry: Entry) -> None:
        """Write a complete entry."""
        self._recent.append(entry)
        self._store(entry, encode_entry(entry).encode() + b"\n")
        for follower in list(self._followers):
            follower(entry)

    def _store(self, entry: Entry, line: bytes) -> None:
        try:
            self._write(line)
        except OSError as error:
            self.lost += 1
            self.log_line(f"{self.path}: {error.strerror}; lost: {entry['code']} {entry['text']}")
        self._rotate_if_full()

    def _on_rotated(self) -> None:
        """Called when a new file begins."""

    def _open(self) -> FileIO:
        if self._file is None:
            self._file = open(self.path, "ab", buffering=0)  # noqa: SIM115 (open as long as the daemon runs)
            self._inode = os.fstat(self._file.fileno()).st_ino
        return self._file

    def _is_replaced(self) -> bool:
        """Return whether another program, such as logadm, has renamed or removed the open file."""
        try:
            return os.stat(self.path).st_ino != self._inode
        except OSError as error:
            return error.errno == errno.ENOENT

    def _write(self, line: bytes) -> None:
        """Append one line. Raises OSError."""
        if self._file is not None and self._is_replaced():
            self._close_file()
            self._on_rotated()
        file = self._open()
        data = (b"\n" if self._has_partial_line else b"") + line
        written = file.write(data)
        self._has_partial_line = self._has_partial_line and not written or 0 < written < len(data)
        if written < len(data):
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    def _rotate_if_full(self) -> None:
        """Begin a new file if this one is full. If that fails, the file continues to grow."""
        try:
            if self._file is None or self._file.tell() < self.largest:
                return
            self._close_file()
            try:
                rename(self.path, self.path + ".1", sync=False)
                self._on_rotated()
            finally:
                self._open()
            self._rotation_failed = False
        except OSError as error:
            if not self._rotation_failed:
                self.log_line(f"{self.path}: cannot rotate the journal: {error.strerror}")
            self._rotation_failed = True

    def last(self, lines: int) -> list[Entry]:
        return list(self._recent)[-lines:] if lines > 0 else []

    def has_older(self) -> bool:
        """Return whether the files may have entries that `last` does not return."""
        return self._has_unread or len(self._recent) == self._recent.maxlen

    def follow(self, follower: Follower) -> Callable[[], None]:
        """Call `follower` with every new entry. Return a function that unsubscribes it."""
        self._followers.append(follower)
        return lambda: self._followers.remove(follower)

    def close(self) -> None:
        self._close_file()

    def _close_file(self) -> None:
        file = self._file
        self._file = None
        if file is not None:
            file.close()


def make_entry(code: str, severity: str, text: str, group: str, node: str, fields: Mapping[str, Any] = {}) -> Entry:
    """Return an entry with the current time: `at` is this host's monotonic clock, and `time` is UTC.

    `fields` holds the facts of the text for programs, as JSON values: `resource`, `monitor`, `cause`. An entry without
    fields has no such key, like all entries of earlier versions.
    """
    now = runtime.current().utc_now().isoformat(timespec="milliseconds").replace("+00:00", "Z")
    entry = {
        "time": now,
        "code": code,
        "severity": severity,
        "group": printable(group),
        "node": printable(node),
        "text": as_message(_sanitise(text)),
        "at": round(runtime.current().monotonic(), 6),
    }
    return {**entry, "fields": _sanitise(fields)} if fields else entry


def _sanitise(value: Any) -> Any:
    """Mask secrets, replace unprintable characters and limit the length of every text in the value.

    Any text in an entry may quote a command, a server or a user.
    """
    if isinstance(value, str):
        return shorten_message(masked(printable(value)), MAX_TEXT_LENGTH)
    if isinstance(value, Mapping):
        return {key: _sanitise(item) for key, item in value.items()}
    return list(map(_sanitise, value)) if isinstance(value, (list, tuple)) else value


def read_last_entries(path: str, count: int) -> tuple[list[Entry], bool]:
    """Return up to `count` entries from the end of a journal and its rotated file, and whether those are all."""
    entries: list[Entry] = []
    for file_path in (path, path + ".1") if count else ():
        try:
            lines, is_all = entry_parser.last_lines(file_path, count * _BYTES_PER_ENTRY + entry_parser.LONGEST_LINE)
        except OSError:
            continue
        wanted = lines[-count:]
        entries[:0] = [entry for entry in map(entry_parser.parse_entry, wanted) if entry is not None]
        if not is_all or len(wanted) < len(lines) or len(entries) >= count:
            return entries[-count:], False
    return entries, bool(count)


def _ends_inside_a_line(path: str) -> bool:
    with suppress(OSError), open(path, "rb") as file:
        file.seek(-1, os.SEEK_END)
        return file.read(1) != b"\n"
    return False

"""A node's journal, which numbers its entries and keeps separate copies of audit lines, refusals and notes.

incident/audit_files.py defines the copies.
"""

import os
from collections import Counter
from collections.abc import Callable
from contextlib import suppress

from sundog import runtime
from sundog.incident import audit_files, entry_parser
from sundog.incident.audit_files import AuditFile
from sundog.incident.journal_order import seq_of
from sundog.journal.writer import MAX_FILE_BYTES, RECENT_ENTRIES, Entry, JournalWriter, read_last_entries


class AuditedJournal(JournalWriter):
    """A journal with numbered entries.

    `seq` is the last number; it continues from the files, and depends on no clock.
    """

    def __init__(
        self, path: str, log_line: Callable[[str], None], largest: int = MAX_FILE_BYTES, recent: int = RECENT_ENTRIES
    ) -> None:
        self.seq = 0
        self._copies: dict[AuditFile, JournalWriter] = {}
        super().__init__(path, log_line, largest, recent)
        self._first_seq = self.seq
        self._run_id = runtime.current().random_bytes(4).hex()
        self._bytes_used = self._measure_shares()

    def _read(self, count: int) -> tuple[list[Entry], bool]:
        paths = [self.path, *(audit_files.path_of(self.path, copy) for copy in audit_files.AUDIT_FILES)]
        files = [read_last_entries(path, max(count, 1)) for path in paths]
        entries = list(audit_files.merge_in_order(file_entries for file_entries, _ in files))
        self.seq = max(map(seq_of, entries), default=0)
        # Before the first entry of a file that has more, the merged entries would have gaps.
        start = max(
            (seq_of(file_entries[0]) for file_entries, is_all in files if file_entries and not is_all), default=0
        )
        skipped = next((index for index, entry in enumerate(entries) if seq_of(entry) >= start), 0)
        return entries[skipped:], all(is_all for _, is_all in files)

    def _measure_shares(self) -> "Counter[AuditFile]":
        """Return the bytes that each kind of line takes in the current file."""
        used: Counter[AuditFile] = Counter()
        marks = tuple(f'"code":"{code}"'.encode() for code in audit_files.BY_CODE)
        with suppress(OSError), open(os.open(self.path, os.O_RDONLY | os.O_NONBLOCK), "rb") as file:
            size = os.fstat(file.fileno()).st_size
            file.seek(max(size - self.largest, 0))
            for line in entry_parser.iter_lines(file) if size else ():  # a device has no size, and no end
                # Only these lines are parsed: a restart has little time.
                if line.startswith(marks, line.find(b'"code"')):
                    entry = entry_parser.parse_stored_entry(line)
                    copy = entry and audit_files.audit_file_for(entry)
                    if copy:
                        used[copy] += len(line)
        return used

    def next_seq(self) -> int:
        self.seq += 1
        return self.seq

    def put(self, entry: Entry) -> None:
        entry["seq"] = self.next_seq()
        super().put(entry)

    def _store(self, entry: Entry, line: bytes) -> None:
        copy = audit_files.audit_file_for(entry)
        if copy is not None:
            if copy not in self._copies:
                self._copies[copy] = JournalWriter(audit_files.path_of(self.path, copy), self.log_line, copy.largest, 0)
            self._copies[copy].put(entry)
            if self._bytes_used[copy] + len(line) > copy.share * self.largest:
                return
            self._bytes_used[copy] += len(line)
        super()._store(entry, line)

    def _on_rotated(self) -> None:
        self._bytes_used.clear()

    def cursor(self) -> str:
        """Return the position after the last entry, with which a follower can resume."""
        return f"{self._run_id}:{self.seq}"

    def seq_at(self, cursor: str) -> int:
        """Return the number of the last entry that the follower with `cursor` has seen.

        A power cut or a full disk loses the last entries, and the next run gives their numbers to new ones.
        """
        run, _, number = cursor.partition(":")
        seq = int(number) if number.isdecimal() and len(number) < 20 else self.seq
        return seq if run == self._run_id else min(seq, self._first_seq)

    def close(self) -> None:
        super().close()
        for journal in self._copies.values():
            journal.close()

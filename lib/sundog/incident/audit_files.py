"""The audit files beside a journal, which keep users' actions and cluster events from displacing each other.

Audit lines, refusals, notes and logins are written both to the journal and to a file for their category. Each category
may fill only its share of a journal file; further lines go only to its own file. Readers merge all files by `seq`.
"""

import heapq
import os
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from typing import Any, NamedTuple

from sundog.incident.entry_parser import stream_entries
from sundog.incident.journal_order import seq_of


class AuditFile(NamedTuple):
    """One audit file. It is rotated at `largest` bytes, and its lines may fill the fraction `share` of a
    journal file.
    """

    name: str
    largest: int
    share: float


AUDIT = AuditFile("audit", 4 << 20, 1 / 4)
REFUSALS = AuditFile("refusals", 1 << 20, 1 / 8)
NOTES = AuditFile("notes", 1 << 20, 1 / 8)
LOGINS = AuditFile("logins", 1 << 20, 1 / 8)
AUDIT_FILES = (AUDIT, REFUSALS, NOTES, LOGINS)
BY_CODE = {
    **dict.fromkeys(("ASKED", "LOSS-ACCEPTED", "QUORUM-FORCED", "SECRET-CHANGED", "RIGHTS-CHANGED"), AUDIT),
    **dict.fromkeys(("BACKUP-WRITTEN", "RESTORED", "CONSOLE-ACTION"), AUDIT),
    **dict.fromkeys(("DENIED", "REQUEST-FAILED", "LOGIN-FAILED"), REFUSALS),
    **dict.fromkeys(("LOGIN", "LOGOUT"), LOGINS),
    "NOTE": NOTES,
}


def audit_file_for(entry: Mapping[str, Any]) -> AuditFile | None:
    """Return the audit file that also stores this entry, if any.

    Any user can cause a refusal, so a refused request goes to the file of refusals whatever its code.
    """
    copy = BY_CODE.get(entry["code"])
    return REFUSALS if copy and entry.get("fields", {}).get("refused") else copy


def path_of(journal: str, copy: AuditFile) -> str:
    return os.path.join(os.path.dirname(journal), copy.name)


def merge_audit_files(journal: str, entries: Iterable[Mapping[str, Any]]) -> Iterator[Mapping[str, Any]]:
    """Yield the `entries` of the journal at that path, merged with the entries that only its audit files still have."""
    return merge_in_order([entries, *(_read_if_possible(path_of(journal, copy)) for copy in AUDIT_FILES)])


def merge_in_order(files: Iterable[Iterable[Any]]) -> Iterator[dict[str, Any]]:
    """Merge the files of one host in the order of writing. An entry that is in two files is yielded once."""
    last: dict[str, Any] | None = None
    for _, entry in heapq.merge(*map(_numbered, files), key=lambda pair: pair[0]):
        if entry != last or not seq_of(entry):
            yield entry
        last = entry


def _numbered(entries: Iterable[dict[str, Any]]) -> Iterator[tuple[tuple[int, bool], dict[str, Any]]]:
    """Yield each entry with its sort key. An entry without a number follows the last entry that has one."""
    seq = 0
    for entry in entries:
        seq = seq_of(entry) or seq
        yield (seq, not seq_of(entry)), entry


def _read_if_possible(path: str) -> Iterator[dict[str, Any]]:
    for file_path in (path + ".1", path):
        with suppress(OSError):
            yield from stream_entries(file_path)

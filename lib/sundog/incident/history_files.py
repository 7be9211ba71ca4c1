"""Reads the cluster history from a node's files, whether or not its coordinator is running."""

import os
import stat
from collections.abc import Iterator
from typing import Any

from sundog import message_codec
from sundog.errors import ConfigProblem
from sundog.incident import _history_gaps, cluster_clock, entry_parser, history_merge
from sundog.incident.timestamps import ClusterClockReading
from sundog.messages import msg, strerror

#: The changes that this node saw itself. The file's modification time also changes when HISTORY gets a record from
#: another node.
FILE = "chronicle"
#: The records of all nodes.
HISTORY = "history"
DIRECTORY = "/var/sundog"
_CLOCK = os.path.join("/var/run/sundog", cluster_clock.FILE)


class History(list[dict[str, Any]]):
    """The entries that incidents are made of, the oldest first."""

    def __init__(self) -> None:
        super().__init__()
        self.skipped: list[str] = []  # a description of the skipped data in each damaged file
        self.is_shared = False  # False: only this node's view, as earlier releases kept it
        self.now: ClusterClockReading | None = None
        self.local: list[dict[str, Any]] = []  # this node's own view
        self.earlier: list[dict[str, Any]] = []  # the part of `local` from before the current ledger began


def read_history(folder: str = DIRECTORY) -> History:
    """Read the history in a directory. Raises ConfigProblem if there is none, or if permission is denied."""
    history = History()
    shared = os.path.join(folder, HISTORY)
    history.local = read_local_history(folder, history.skipped)
    # The coordinator removes the overflow file after it has stored those records, so this order misses none.
    overflow = list(read_history_file(_history_gaps.find_overflow_file(folder), history.skipped))
    history.is_shared = bool(overflow) or os.path.lexists(shared)
    history.now = read_clock(folder)
    if history.is_shared:
        history.earlier, own = history_merge.split_at_current_ledger(history.local)
        history += history_merge.merge_records(
            [*history_merge.records_from_local_history(own), *read_history_file(shared, history.skipped), *overflow]
        )
    elif history.local or os.path.lexists(os.path.join(folder, FILE)):
        history += history.local
    else:
        raise ConfigProblem(
            msg("there is no {path}", path=shared), msg("the coordinator creates it at its first start")
        )
    return history


def read_clock(folder: str) -> ClusterClockReading | None:
    return cluster_clock.read_cluster_clock(_CLOCK) if folder == DIRECTORY else None


def read_local_history(folder: str, skipped: list[str]) -> list[dict[str, Any]]:
    """Read this node's own entries. Raises ConfigProblem if they may not be read."""
    return list(iter_local_history(folder, skipped))


def iter_local_history(folder: str, skipped: list[str]) -> Iterator[dict[str, Any]]:
    for name in (f"{FILE}.1", FILE):
        yield from read_history_file(os.path.join(folder, name), skipped)


def parse_bare_record(line: bytes) -> dict[str, Any] | None:
    """Return the record on a line, or None. Its text cannot be translated, which saves time and memory."""
    record = entry_parser.parse_stored_entry(line)
    if record is None or not (history_merge.is_valid(record) and history_merge.is_shared(record)):
        return None
    record.pop(message_codec.KEY, None)
    return record


def read_history_file(path: str, skipped: list[str]) -> Iterator[dict[str, Any]]:
    """Yield the entries of one of Sundog's own files, if it exists. Raises ConfigProblem if it may not be read."""
    try:
        if stat.S_ISREG(os.stat(path).st_mode):
            yield from iter_valid_entries(path, skipped)
        else:
            skipped.append(msg("{path} is skipped: it is not a regular file", path=path))
    except (FileNotFoundError, NotADirectoryError):
        return
    except PermissionError as error:
        raise ConfigProblem(msg("{path}: permission denied", path=path), msg("run it as root")) from error
    except OSError as error:
        skipped.append(msg("{path} is skipped: {error}", path=path, error=strerror(error)))


def iter_valid_entries(path: str, skipped: list[str]) -> Iterator[dict[str, Any]]:
    """Yield the valid entries of a file or pipe, and describe the rest in `skipped`. Raises OSError."""
    damage = entry_parser.SkippedData()
    invalid = 0
    for entry in entry_parser.stream_entries(path, damage):
        if history_merge.is_valid(entry):
            yield entry
        else:
            invalid += 1
    if damage:
        skipped.append(msg("{path}: {damage}", path=path, damage=damage))
    if invalid:
        skipped.append(msg("{path}: entries with an invalid field are skipped: {invalid}", path=path, invalid=invalid))

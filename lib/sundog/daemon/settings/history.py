"""The last configurations that were in force on this host, by version, for `sundog rollback`. All calls block.

Each version has a record with its texts, and a small summary for the listing. The coordinator that applied the version
writes the original summary, with author and comment, and sends it to the other nodes. A node can therefore have the
summary of a version that it never ran.
"""

import contextlib
import json
import os
import threading
import time
from typing import Any, Callable, Mapping, NamedTuple, Optional

from sundog.config.install import PRIVATE, sync_directory, write_whole
from sundog.config.model import Cluster

KEPT = 20
_SUMMARY = ".summary"
_SUPERSEDED = "superseded"  # with a generation: the folder of the versions from before it

Record = dict[str, Any]


class Summary(NamedTuple):
    """One line of the listing. `original`: written by the coordinator that applied the version."""

    version: int
    time: int
    change: str
    author: str = ""
    comment: str = ""
    digest: str = ""  # empty if an earlier version of Sundog kept the record
    original: bool = False
    undoes: int = 0  # the failed version, if this one is its automatic rollback

    def supersedes(self, other: "Summary") -> bool:
        """Without an original, all nodes choose the summary of the node that had the configuration first."""
        return (not self.original, self.time, self.change) < (not other.original, other.time, other.change)

    def is_about(self, digest: str) -> bool:
        """A version number can be used twice, for example by an earlier cluster of this host."""
        return not self.digest or not digest or self.digest == digest


def summary_of(plain: Any) -> Optional[Summary]:
    """Read a summary from a file or from another node. Return None if it is damaged."""
    if not isinstance(plain, Mapping):
        return None
    fields = {**Summary._field_defaults, **plain}
    if any(type(fields.get(name)) is not kind for name, kind in Summary.__annotations__.items()):
        return None
    return Summary(*(fields[name] for name in Summary._fields))


class History:
    """One JSON file for each version: version, time, change, source, files. Its summary is in a second file.

    `superseded_by` returns the ledger's generation if quorum was forced without this host, and else 0.
    """

    def __init__(self, folder: str, superseded_by: Callable[[], int] = lambda: 0) -> None:
        self._folder = folder
        self._lock = threading.RLock()
        self._superseded_by = superseded_by

    def keep(self, version: int, cluster: Cluster, change: str = "") -> None:
        """Raises OSError."""
        texts = {"source": cluster.source, "files": dict(cluster.files)}
        with self._lock:
            self._set_aside_superseded()
            kept = self.get(version)
            if kept is not None and all(kept[key] == text for key, text in texts.items()):
                return
            os.makedirs(self._folder, 0o700, exist_ok=True)
            now = int(time.time())
            record = {"version": version, "time": now, "change": change, **texts}
            write_whole(self._path(version), json.dumps(record).encode(), PRIVATE)
            known = self._summary(version)
            if known is None or not known.is_about(cluster.digest):
                self._write_summary(Summary(version, now, change, digest=cluster.digest))
            for other in self._numbers():
                for suffix in ("", _SUMMARY) if other <= version - KEPT else ():
                    with contextlib.suppress(FileNotFoundError):
                        os.unlink(self._path(other) + suffix)

    def annotate(self, summary: Summary) -> None:
        """Keep the summary, unless this host has a better one. Raises OSError."""
        with self._lock:
            self._set_aside_superseded()
            known = self._summary(summary.version)
            if known is None or not known.is_about(summary.digest) or summary.supersedes(known):
                os.makedirs(self._folder, 0o700, exist_ok=True)
                self._write_summary(summary)

    def get(self, version: int) -> Optional[Record]:
        """None also for a damaged file: another host may have a good one."""
        with contextlib.suppress(OSError, ValueError, KeyError, TypeError):
            self._set_aside_superseded()
            with open(self._path(version), "rb") as file:
                record = json.load(file)
            return {key: record[key] for key in ("version", "time", "change", "source", "files")}
        return None

    def versions(self, newest: int) -> list[Record]:
        """The summaries, oldest first. Versions above `newest` belong to an earlier cluster of this host."""
        try:
            self._set_aside_superseded()
        except OSError:
            return []
        found = (
            self._summary(number) or summary_of(self.get(number))
            for number in self._numbers()
            if newest - KEPT < number <= newest
        )
        return [summary._asdict() for summary in found if summary is not None]

    def _set_aside_superseded(self) -> None:
        """The survivors of a forced quorum may have given this host's version numbers to other configurations.

        The folder gets its name last, so a move that was cut short is continued. Raises OSError.
        """
        generation = self._superseded_by()
        aside = os.path.join(self._folder, f"{_SUPERSEDED}.{generation}")
        if not generation or os.path.isdir(aside):
            return
        with self._lock:
            if os.path.isdir(aside):
                return
            unfinished = os.path.join(self._folder, _SUPERSEDED)
            for folder in (self._folder, unfinished):
                os.makedirs(folder, 0o700, exist_ok=True)
            for name in (f"{number}{suffix}" for number in self._numbers() for suffix in ("", _SUMMARY)):
                with contextlib.suppress(FileNotFoundError):
                    os.rename(os.path.join(self._folder, name), os.path.join(unfinished, name))
            os.rename(unfinished, aside)
            sync_directory(self._folder)

    def _summary(self, version: int) -> Optional[Summary]:
        with contextlib.suppress(OSError, ValueError), open(self._path(version) + _SUMMARY, "rb") as file:
            return summary_of(json.load(file))
        return None

    def _write_summary(self, summary: Summary) -> None:
        write_whole(self._path(summary.version) + _SUMMARY, json.dumps(summary._asdict()).encode(), PRIVATE)

    def _numbers(self) -> list[int]:
        with contextlib.suppress(OSError):
            names = (name.removesuffix(_SUMMARY) for name in os.listdir(self._folder))
            return sorted({int(name) for name in names if name.isdecimal()})
        return []

    def _path(self, version: int) -> str:
        return os.path.join(self._folder, str(version))

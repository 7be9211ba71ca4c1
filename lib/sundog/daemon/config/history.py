"""Stores the most recent configurations of this node by version, for `sundog rollback`. All calls block.

Each version has a record with its texts, and a small summary for the listing. The coordinator that applied the version
writes the original summary, with author and comment, and sends it to the other nodes. A node can therefore have the
summary of a version that it never ran.
"""

import contextlib
import json
import os
import threading
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from sundog import runtime
from sundog.atomic_files import sync_directory, write_atomically
from sundog.config.install import PRIVATE_MODE
from sundog.config.model import Cluster
from sundog.daemon._clients.zone_parts import PartTimes, list_part_keys
from sundog.message_codec import attach, restore

MAX_VERSIONS = 20
_SUMMARY = ".summary"
_MAX_REPLACED = 1000
# followed by a generation, it names the directory of the versions from before that generation
_SUPERSEDED = "superseded"

VersionRecord = dict[str, Any]


class VersionSummary(NamedTuple):
    """One line of the listing. `original` is true if the coordinator that applied the version wrote it."""

    version: int
    time: int
    change: str
    author: str = ""
    comment: str = ""
    digest: str = ""  # empty if an earlier version of Sundog wrote the record
    original: bool = False
    undoes: int = 0  # the failed version, if this one is its automatic rollback
    adopted: str = ""  # the added resources that were already running, as GROUP.RESOURCE with spaces between them

    def supersedes(self, other: "VersionSummary") -> bool:
        """Return whether this summary replaces `other`.

        An original wins. Without one, all nodes choose the summary of the node that had the configuration first.
        """
        return self.rank() < other.rank()

    def rank(self) -> tuple[bool, int, str, bool]:
        # An earlier release may have stored the original without `adopted`.
        return not self.original, self.time, self.change, not self.adopted

    def matches_digest(self, digest: str) -> bool:
        """Return whether this summary can describe the configuration with `digest`.

        A version number can be used twice, for example by an earlier cluster on this host.
        """
        return not self.digest or not digest or self.digest == digest


def parse_summary(data: Any) -> VersionSummary | None:
    """Read a summary from a file or from another node. Return None if it is damaged."""
    if not isinstance(data, Mapping):
        return None
    fields = {**VersionSummary._field_defaults, **data}
    if any(not _has_type(fields.get(name), kind) for name, kind in VersionSummary.__annotations__.items()):
        return None
    return VersionSummary(*(fields[name] for name in VersionSummary._fields))


def _has_type(value: object, kind: type) -> bool:
    """A message counts as a string, but a Boolean does not count as an integer."""
    return isinstance(value, str) if kind is str else type(value) is kind


class ConfigHistory:
    """Keeps one JSON file per version (version, time, change, source, files, part_times), and its summary.

    `superseded_by` returns the ledger's generation if quorum was forced without this node, and otherwise 0.
    """

    def __init__(self, folder: str, superseded_by: Callable[[], int]) -> None:
        self._directory = folder
        self._replaced_path = f"{folder}.replaced"
        self._lock = threading.RLock()
        self._superseded_by = superseded_by
        self._opened_at = runtime.current().time()

    def save(self, version: int, cluster: Cluster, change: str = "") -> None:
        """Store a version, and delete the versions that are too old. Raises OSError."""
        texts = {"source": cluster.source, "files": dict(cluster.files)}
        with self._lock:
            self._archive_superseded()
            stored = self.get(version)
            if stored is not None and all(stored[key] == text for key, text in texts.items()):
                return
            os.makedirs(self._directory, 0o700, exist_ok=True)
            now = int(runtime.current().time())
            record = {"version": version, "time": now, "change": change, **texts}
            record["part_times"] = self._date_parts(version, cluster)
            write_atomically(self._path(version), json.dumps(attach(record)).encode(), PRIVATE_MODE)
            summary = self._read_summary(version)
            if summary is None or not summary.matches_digest(cluster.digest):
                self._write_summary(VersionSummary(version, now, change, digest=cluster.digest))
            for number in self._version_numbers():
                if number <= version - MAX_VERSIONS:
                    self._delete(number)

    def _date_parts(self, version: int, cluster: Cluster) -> dict[str, float]:
        """Carry the times over from the previous version. In one that this node has missed, any zone may have left."""
        before = self.read_part_times(version - 1)
        # The first version is stored only when it is needed, and has been active since this node started with it.
        added_at = self._opened_at if version == 1 else runtime.current().time()
        return {key: before.by_key.get(key, added_at) for key in list_part_keys(cluster)}

    def read_part_times(self, version: int) -> PartTimes:
        """Return since when the parts of that version have belonged to their zones. Without a record, that is now."""
        with contextlib.suppress(OSError, ValueError, KeyError, TypeError):
            record = self._load(version)
            return PartTimes(record.get("part_times", {}), record["time"])
        return PartTimes({}, runtime.current().time())

    def _load(self, version: int) -> VersionRecord:
        self._archive_superseded()
        with open(self._path(version), "rb") as file:
            record: VersionRecord = restore(json.load(file))
        return record

    def discard_after(self, version: int) -> None:
        """Delete the later versions. Raises OSError."""
        for number in self._version_numbers():
            if number > version:
                self._delete(number)

    def _delete(self, version: int) -> None:
        for suffix in ("", _SUMMARY):
            with contextlib.suppress(FileNotFoundError):
                os.unlink(self._path(version) + suffix)

    def save_summary(self, summary: VersionSummary) -> None:
        """Store a summary, unless this node has a better one. Raises OSError."""
        with self._lock:
            self._archive_superseded()
            stored = self._read_summary(summary.version)
            if stored is None or not stored.matches_digest(summary.digest) or summary.supersedes(stored):
                os.makedirs(self._directory, 0o700, exist_ok=True)
                self._write_summary(summary)

    def get(self, version: int) -> VersionRecord | None:
        """Return the record of a version, or None if it is missing or damaged. Another node may have a good copy."""
        with contextlib.suppress(OSError, ValueError, KeyError, TypeError):
            record = self._load(version)
            return {key: record[key] for key in ("version", "time", "change", "source", "files")}
        return None

    def is_behind(self, version: int, cluster: Cluster) -> bool:
        """Return whether this node has yet to install `version`, and `cluster` is the last one that it did install."""
        for number in range(version, max(version - MAX_VERSIONS, 0), -1):
            record = self.get(number)
            if record is not None:
                return number < version and record["source"] == cluster.source
        return False

    def record_replaced(self, digest: str) -> None:
        """Remember a replaced configuration, because a boot environment can outlive its version. Raises OSError."""
        digests = [*self._read_replaced(), digest][-_MAX_REPLACED:]
        write_atomically(self._replaced_path, "\n".join(dict.fromkeys(digests)).encode(), PRIVATE_MODE)

    def _read_replaced(self) -> list[str]:
        with contextlib.suppress(OSError, ValueError), open(self._replaced_path, encoding="ascii") as file:
            return file.read().split()
        return []

    def has_installed(self, cluster: Cluster, newest: int) -> bool:
        """Return whether `cluster` was replaced here, or is one of the stored versions up to `newest`."""
        return cluster.digest in {*self._read_replaced(), *(summary["digest"] for summary in self.versions(newest))}

    def versions(self, newest: int) -> list[VersionRecord]:
        """Return the summaries, oldest first.

        Versions above `newest` belong to an earlier cluster, and are left out.
        """
        try:
            self._archive_superseded()
        except OSError:
            return []
        summaries = (
            self._read_summary(number) or parse_summary(self.get(number))
            for number in self._version_numbers()
            if newest - MAX_VERSIONS < number <= newest
        )
        return [summary._asdict() for summary in summaries if summary is not None]

    def _archive_superseded(self) -> None:
        """Move this node's versions to a subdirectory after quorum was forced without it. Raises OSError.

        The survivors may have given the same version numbers to other configurations. The subdirectory gets its final
        name last, so an interrupted move is resumed.
        """
        generation = self._superseded_by()
        archive = os.path.join(self._directory, f"{_SUPERSEDED}.{generation}")
        if not generation or os.path.isdir(archive):
            return
        with self._lock:
            if os.path.isdir(archive):
                return
            unfinished = os.path.join(self._directory, _SUPERSEDED)
            for directory in (self._directory, unfinished):
                os.makedirs(directory, 0o700, exist_ok=True)
            for name in (f"{number}{suffix}" for number in self._version_numbers() for suffix in ("", _SUMMARY)):
                with contextlib.suppress(FileNotFoundError):
                    os.rename(os.path.join(self._directory, name), os.path.join(unfinished, name))
            os.rename(unfinished, archive)
            sync_directory(self._directory)

    def _read_summary(self, version: int) -> VersionSummary | None:
        with contextlib.suppress(OSError, ValueError), open(self._path(version) + _SUMMARY, "rb") as file:
            return parse_summary(restore(json.load(file)))
        return None

    def _write_summary(self, summary: VersionSummary) -> None:
        write_atomically(
            self._path(summary.version) + _SUMMARY, json.dumps(attach(summary._asdict())).encode(), PRIVATE_MODE
        )

    def _version_numbers(self) -> list[int]:
        with contextlib.suppress(OSError):
            names = (name.removesuffix(_SUMMARY) for name in os.listdir(self._directory))
            return sorted({int(name) for name in names if name.isdecimal()})
        return []

    def _path(self, version: int) -> str:
        return os.path.join(self._directory, str(version))

"""Remembers which datasets this node replicates, to release one whose resource was removed while the node was down."""

import contextlib
from collections.abc import Iterable

from sundog.atomic_files import write_atomically


class ReplicatedDatasetsFile:
    """A file with one dataset in each line. `names` may be changed, and is written by `save`."""

    def __init__(self, path: str) -> None:
        self._path = path
        self.names: set[str] = set()
        with contextlib.suppress(OSError, ValueError), open(path, encoding="ascii") as file:
            self.names = set(file.read().split())
        self._saved = set(self.names)

    @property
    def has_changes(self) -> bool:
        return self.names != self._saved

    def save(self, names: Iterable[str]) -> None:
        """Write these names. Blocks, and raises OSError."""
        saved = set(names)
        write_atomically(self._path, "".join(f"{name}\n" for name in sorted(saved)).encode())
        self._saved = saved


class RemovalTimesFile:
    """When each removed dataset began to be retained, in seconds since 1970. `times` may be changed."""

    def __init__(self, path: str) -> None:
        self._path = path
        self.times: dict[str, int] = {}
        with contextlib.suppress(OSError, ValueError), open(path, encoding="ascii") as file:
            self.times = {name: int(seconds) for name, seconds in map(str.split, file)}
        self._saved = dict(self.times)

    @property
    def has_changes(self) -> bool:
        return self.times != self._saved

    def save(self, times: dict[str, int]) -> None:
        """Write these times. Blocks, and raises OSError."""
        write_atomically(self._path, "".join(f"{name} {seconds}\n" for name, seconds in times.items()).encode())
        self._saved = times

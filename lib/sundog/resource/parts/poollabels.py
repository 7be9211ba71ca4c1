"""Reads the ZFS labels of this host's devices, through solaris/storage/label_reader.py."""

import json
import os
import sys
from functools import lru_cache
from typing import Any, Sequence

from sundog import version
from sundog.core.group.staleness import Label, Vdev
from sundog.solaris.run import CommandFailed, Run
from sundog.solaris.storage import pooldisks

READER = (
    sys.executable,
    "-I",
    "-S",
    os.path.join(os.path.dirname(version.__file__), "launch.py"),
    "-m",
    "sundog.solaris.storage.label_reader",
)
ALL_DISKS_S = 60.0
OWN_DISKS_S = 8.0


def of_all_disks(run: Run) -> tuple[Label, ...]:
    """Raises CommandFailed."""
    return _read(run, [pooldisks.RAW], ALL_DISKS_S)


def of_disks(run: Run, names: Sequence[str]) -> dict[str, Label]:
    """By the names that `zpool status` prints, without those that cannot be read. Raises CommandFailed."""
    paths = {name: pooldisks.raw_paths(name) for name in names}
    wanted = [path for choices in paths.values() for path in choices]
    labels = {label.path: label for label in _read(run, wanted, OWN_DISKS_S)} if wanted else {}
    return {name: labels[path] for name, choices in paths.items() for path in reversed(choices) if path in labels}


def _read(run: Run, paths: Sequence[str], timeout_s: float) -> tuple[Label, ...]:
    """A disk that does not answer in time counts as absent."""
    done = run([*READER, *paths], timeout_s=timeout_s)
    if not done.ok and not done.timed_out:
        raise CommandFailed(done)
    return _parse(done.out)


@lru_cache(maxsize=1)
def _parse(output: str) -> tuple[Label, ...]:
    """The preflight checks of all pools share one output. Its last line may be cut off."""
    found = (json.loads(line) for line in output.splitlines(keepends=True) if line.endswith("\n"))
    return tuple(
        sorted(
            (
                Label(
                    one["path"],
                    one["pool"],
                    str(one["pool_guid"]),
                    one["guid"],
                    one["vdev"],
                    _vdev(one["tree"]),
                    frozenset(map(tuple, one["uberblocks"])),
                    one["written_at"],
                )
                for one in found
            ),
            key=lambda label: label.path,
        )
    )


def _vdev(tree: list[Any]) -> Vdev:
    guid, children, parity = tree
    return Vdev(guid, tuple(map(_vdev, children)), parity)

"""Reads the ZFS labels of this host's devices, through solaris/storage/label_reader.py."""

import os
import sys
from collections.abc import Sequence
from functools import lru_cache
from typing import Any

from sundog import version
from sundog.core.group.stale_pool_devices import DeviceLabel, Vdev, covers
from sundog.json_lines import decode_line
from sundog.solaris.storage import pool_disk_cache
from sundog.system.run import CommandFailed, Run

READER = (
    sys.executable,
    "-I",
    "-S",
    os.path.join(os.path.dirname(version.__file__), "launch.py"),
    "-m",
    "sundog.solaris.storage.label_reader",
)
ALL_DISKS_TIMEOUT_S = 60.0
POOL_DISKS_TIMEOUT_S = 8.0


def read_all_labels(run: Run) -> tuple[DeviceLabel, ...]:
    """Return the labels of all disks of this host. Raises CommandFailed."""
    return _run_reader(run, [pool_disk_cache.RAW_DEVICES], ALL_DISKS_TIMEOUT_S)


def read_labels(run: Run, names: Sequence[str]) -> dict[str, DeviceLabel]:
    """Return the readable labels of these disks, by the names that `zpool status` prints. Raises CommandFailed."""
    paths = {name: pool_disk_cache.raw_paths(name) for name in names}
    wanted = sorted(path for choices in paths.values() for path in choices)
    labels = {label.path: label for label in _run_reader(run, wanted, POOL_DISKS_TIMEOUT_S)} if wanted else {}
    return {name: labels[path] for name, choices in paths.items() for path in reversed(choices) if path in labels}


def can_replace_listing(run: Run, pool: str, guid: str) -> bool:
    """Return whether the labels both explain a slow `zpool import` and show enough devices to import the pool.

    The listing waits about 25 s for each multihost pool that is imported elsewhere. Every disk must respond here.
    """
    result = run([*READER, pool_disk_cache.RAW_DEVICES], timeout_s=ALL_DISKS_TIMEOUT_S)
    labels = [decode_line(line) for line in result.out.splitlines()] if result.ok else []
    own = [label for label in labels if (str(label["pool_guid"]) == guid if guid else label["pool"] == pool)]
    if len({label["pool_guid"] for label in own}) != 1 or not any(label["is_multihost"] for label in labels):
        return False
    own.sort(key=lambda label: label["txg"])
    trees = {label["vdev"]: _parse_vdev(label["tree"]) for label in own}
    present = {label["guid"] for label in own}
    needed = own[-1]["pool_vdevs"]
    return bool(needed) and all(vdev in trees and covers(trees[vdev], present) for vdev in needed)


def _run_reader(run: Run, paths: Sequence[str], timeout_s: float) -> tuple[DeviceLabel, ...]:
    """Run the label reader. A disk that does not respond in time counts as absent."""
    result = run([*READER, *paths], timeout_s=timeout_s)
    if not result.ok and not result.timed_out:
        raise CommandFailed(result)
    return _parse(result.out)


@lru_cache(maxsize=1)
def _parse(output: str) -> tuple[DeviceLabel, ...]:
    """Parse the reader's output, whose last line may be cut off. The preflights of all pools share the result."""
    records = (decode_line(line) for line in output.splitlines(keepends=True) if line.endswith("\n"))
    return tuple(
        sorted(
            (
                DeviceLabel(
                    record["path"],
                    record["pool"],
                    str(record["pool_guid"]),
                    record["guid"],
                    record["vdev"],
                    _parse_vdev(record["tree"]),
                    frozenset(map(tuple, record["uberblocks"])),
                    record["written_at"],
                    tuple(map(tuple, record.get("names", ()))),
                    tuple(record.get("pool_vdevs", ())),
                )
                for record in records
            ),
            key=lambda label: label.path,
        )
    )


def _parse_vdev(tree: list[Any]) -> Vdev:
    guid, children, parity = tree
    return Vdev(guid, tuple(map(_parse_vdev, children)), parity)

"""The names that Sundog gives to snapshots and datasets. A name says who made a thing, never which data it holds."""

from __future__ import annotations

import re
from collections.abc import Container

from sundog.replication.model import Snapshot
from sundog.replication.store import store_name

ROUND_SNAPSHOT = re.compile(r"sundog-[0-9a-f]{16}(?:-final)?")
STAGING_PREFIX = "sundog-new-"
#: Occurs in the name of each dataset of a tree that is staged in the store.
STAGED_TREE_MARK = f"{store_name('')}/{STAGING_PREFIX}"
KEPT_LEAF = re.compile(r"kept-([0-9]+)")
#: Marks a dataset whose content since its last snapshot is known to be disposable. Set before snapshots are removed.
SCRATCH_PROPERTY = "sundog:scratch"
#: Marks a kept tree that no longer competes with the live one for mount points, shares and space.
KEPT_PROPERTY = "sundog:kept"


def round_snapshot_name(token: int, is_final: bool = False) -> str:
    """`is_final` says that the group has stopped, so that nothing is written after this snapshot."""
    return f"sundog-{token % (1 << 64):016x}{'-final' if is_final else ''}"


def kept_snapshot_name(token: int) -> str:
    """Name the snapshot by which a drill or a restore clones a kept tree. Its time says nothing about the data."""
    return round_snapshot_name(token % (1 << 32))


def is_kept_snapshot(snapshot: Snapshot) -> bool:
    return snapshot.name.startswith("sundog-00000000")


def is_round_snapshot(snapshot: Snapshot) -> bool:
    return ROUND_SNAPSHOT.fullmatch(snapshot.name) is not None


def is_final_snapshot(snapshot: Snapshot) -> bool:
    return is_round_snapshot(snapshot) and snapshot.name.endswith("-final")


def displaced_snapshot_name(snapshot: Snapshot) -> str:
    """Return a name for a snapshot whose own name is needed for another one."""
    return f"{snapshot.name[:64]}.replaced-{snapshot.guid:x}"


def staging_name(parent: str, guid: int, taken: Container[str]) -> str:
    """Return a free name below `parent` for a dataset that does not have its final name yet."""
    while f"{parent}/{STAGING_PREFIX}{guid:x}" in taken:
        guid += 1
    return f"{parent}/{STAGING_PREFIX}{guid:x}"


def parent_of(name: str) -> str:
    return name.rpartition("/")[0]


def leaf_of(name: str) -> str:
    return name.rpartition("/")[2]


def is_within(name: str, top: str) -> bool:
    return name == top or name.startswith(f"{top}/")


def absolute_name(root: str, relative: str) -> str:
    return f"{root}/{relative}" if relative else root

"""The anchor, which ties a source's completion record to its data.

The record is stored beside the tree, so it survives when a user replaces the tree or rolls its root back. The anchor
names the root dataset and a recent round's snapshot by their GUIDs. That snapshot is never pruned, so a tree that lacks
either of them is no longer the one that was replicated.
"""

from __future__ import annotations

from typing import NamedTuple

from sundog.messages import msg
from sundog.replication.model import Dataset, PlanRefused, PoolView, RefusalCode, SetProperties
from sundog.replication.planning.record import HEAD_PROPERTY, read_record, store_properties

ANCHOR_PROPERTY = f"{HEAD_PROPERTY}.anchor"


class SourceAnchor(NamedTuple):
    root: int
    snapshot: int  # 0 before the first round


def read_anchor(view: PoolView) -> SourceAnchor | None:
    """Return the stored anchor. It has a meaning only while the record is that of a source."""
    root, _, snapshot = store_properties(view).get(ANCHOR_PROPERTY, "").partition(",")
    return SourceAnchor(int(root), int(snapshot)) if root.isdecimal() and snapshot.isdecimal() else None


def write_anchor(view: PoolView, snapshot: int) -> SetProperties:
    """Return the step that ties the record to the present root, and to the snapshot with this GUID."""
    root = _find_root(view)
    return SetProperties(view.store.root, {ANCHOR_PROPERTY: f"{root.guid if root else 0},{snapshot}"})


def is_replaced(view: PoolView) -> bool:
    """Return whether another dataset has taken the name of the source's root."""
    anchor, root = read_anchor(view), _find_root(view)
    return anchor is not None and root is not None and root.guid != anchor.root and _is_source(view)


def is_rolled_back(view: PoolView) -> bool:
    """Return whether the source's root has lost a recent round. A destroyed snapshot looks like a rollback."""
    anchor, root = read_anchor(view), _find_root(view)
    if anchor is None or root is None or root.guid != anchor.root or not anchor.snapshot:
        return False
    # A promotion moves the root's snapshots to another dataset.
    guids = (each.guid for dataset in view.live.datasets for each in reversed(dataset.snapshots))
    return anchor.snapshot not in guids and _is_source(view)


def has_lost_anchor(view: PoolView) -> bool:
    return is_replaced(view) or is_rolled_back(view)


def require_anchor(view: PoolView, remedy: str) -> None:
    """Refuse a source whose tree was replaced or rolled back."""
    if has_lost_anchor(view):
        raise PlanRefused(
            RefusalCode.FOREIGN_DATA,
            msg("{root} was replaced after it was replicated", root=view.live.root)
            if is_replaced(view)
            else msg("{root} was rolled back after it was replicated", root=view.live.root),
            remedy,
        )


def _find_root(view: PoolView) -> Dataset | None:
    return next((each for each in view.live.datasets if each.name == view.live.root), None)


def _is_source(view: PoolView) -> bool:
    record = read_record(view)
    return record is not None and record.is_source

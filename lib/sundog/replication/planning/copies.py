"""Describes a host's copy, and compares rounds by their ancestry. Names and clocks have no part in that."""

from __future__ import annotations

from sundog.replication.model import BranchPoint, CopySummary, Manifest, PoolView, Round, RoundOrder, Snapshot
from sundog.replication.planning.anchor import has_lost_anchor
from sundog.replication.planning.arrangement import has_complete_round
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.names import is_final_snapshot, is_round_snapshot
from sundog.replication.planning.record import read_record


def compare_rounds(first: Round, second: Round) -> RoundOrder:
    """Return OLDER if `second` descends from `first`, and NEWER if `first` descends from `second`."""
    if first.guid == second.guid:
        return RoundOrder.SAME
    if _descends_from(second, first):
        return RoundOrder.OLDER
    return RoundOrder.NEWER if _descends_from(first, second) else RoundOrder.DIVERGED


def is_proven_ancestor(earlier: Round, manifest: Manifest) -> bool:
    """Return whether the source shows by its GUID that it has had a round. A rewound pool uses its txgs again."""
    is_named = earlier.guid in manifest.by_guid or any(each.guid == earlier.guid for each in manifest.round.history)
    return is_named and compare_rounds(earlier, manifest.round) in (RoundOrder.SAME, RoundOrder.OLDER)


def _descends_from(later: Round, earlier: Round) -> bool:
    ends = [BranchPoint(later.guid, later.timeline, later.txg), *later.history]
    return any(each.timeline == earlier.timeline and each.txg >= earlier.txg for each in ends)


def latest_round_snapshot(view: PoolView) -> Snapshot | None:
    snapshots = next((each.snapshots for each in view.live.datasets if each.name == view.live.root), ())
    return next(filter(is_round_snapshot, reversed(snapshots)), None)


def may_have_unreplayed_writes(view: PoolView) -> bool:
    """Return whether the copy is a source that may have been mounted when its host went down.

    A final snapshot is taken after the unmount, and a takeover takes another snapshot before it mounts.
    """
    record = read_record(view)
    if record is None or record.round is None or not record.is_source or has_lost_anchor(view):
        return False
    latest = latest_round_snapshot(view)
    if latest is None or not is_final_snapshot(latest) or latest.guid == record.round.guid:
        return True
    return any(each.written for each in view.live.datasets)


def identify_round(start: Round, snapshot: Snapshot) -> Round:
    """Return the round of a snapshot of the source's root. The source's own timeline begins at `start`."""
    if start.history and snapshot.guid == start.guid:
        return Round(*start.history[-1], start.history[:-1])
    return Round(snapshot.guid, start.timeline, snapshot.createtxg, start.history)


def describe_copy(view: PoolView) -> CopySummary:
    inventory = PoolInventory(view)
    record = read_record(view)
    exists = bool(view.live.datasets)
    kept = tuple(inventory.kept)
    if record is None or record.round is None:
        return CopySummary(exists, is_managed=record is not None, kept=kept)
    if has_lost_anchor(view):
        return CopySummary(exists, is_managed=False, kept=kept)
    if record.is_source:
        snapshot = latest_round_snapshot(view)
        if snapshot is None:
            return CopySummary(exists, True, is_source=exists, kept=kept)
        return CopySummary(exists, True, True, identify_round(record.round, snapshot), snapshot.created, kept)
    if not has_complete_round(inventory, record):
        return CopySummary(exists, True, kept=kept)
    return CopySummary(True, True, False, record.round, inventory.find(record.round.guid)[0].snapshot.created, kept)

"""Makes a host's copy the source, before its group starts."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from sundog.messages import msg
from sundog.replication.model import (
    MAX_HISTORY,
    BranchPoint,
    HoldSnapshots,
    Plan,
    PlanRefused,
    PlanStep,
    PoolView,
    RefusalCode,
    Round,
    SetProperties,
    TakeSnapshot,
)
from sundog.replication.planning._holds import group_by_tag, locate_holds
from sundog.replication.planning.anchor import has_lost_anchor, require_anchor, write_anchor
from sundog.replication.planning.arrangement import plan_arrangement
from sundog.replication.planning.copies import latest_round_snapshot
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.names import is_final_snapshot, is_round_snapshot, round_snapshot_name
from sundog.replication.planning.record import CompletionRecord, read_local_snapshots, read_record, write_record


def plan_takeover(view: PoolView, token: int, may_adopt: bool = False) -> Plan:
    """Return the next stage. All receives must have ended. After the last stage the caller loads keys and mounts.

    A standby goes back to its last complete round. A source stays as it is. A dataset that Sundog has never replicated,
    or that was replaced or rolled back since, becomes the source only if it `may_adopt`.
    """
    root = view.live.root
    record = read_record(view)
    if record is not None and not record.is_source and record.round is not None:
        return _take_over_round(view, record, record.round, token)
    if not view.live.datasets:
        raise PlanRefused(
            RefusalCode.NO_DATASET,
            msg("dataset {root} does not exist on this node", root=root),
            msg("create it with 'zfs create {root}'", root=root),
        )
    if record is None:
        if not may_adopt:
            raise PlanRefused(
                RefusalCode.FOREIGN_DATA,
                msg("{root} on this node is not a copy that Sundog has made", root=root),
                msg("start the group on the node that has its data"),
            )
        return Plan(tuple(_mark_as_source(view, CompletionRecord(True, Round(0, token, 0)))), is_last=True)
    if not record.is_source:
        raise PlanRefused(
            RefusalCode.NO_COMPLETE_ROUND,
            msg("the first copy of {root} to this node is not complete", root=root),
            msg("start the group on the node that has its data"),
        )
    if may_adopt and has_lost_anchor(view):
        return plan_new_timeline(view, token)
    require_anchor(view, msg("start the group on another node; to use this data, start it here with --accept-loss"))
    latest = latest_round_snapshot(view)
    if latest is not None and is_final_snapshot(latest):
        # Writes are about to follow, so the latest snapshot must no longer be a final one.
        return Plan((TakeSnapshot(f"{root}@{round_snapshot_name(token)}"),), is_last=True)
    return Plan(is_last=True)


def plan_new_timeline(view: PoolView, token: int) -> Plan:
    """Go on from a source that was replaced or rolled back.

    Its rounds no longer descend from any earlier one, so each standby keeps aside what the source now lacks. The anchor
    comes last: a crash must not leave it with the old timeline.
    """
    latest = latest_round_snapshot(view)
    guid = latest.guid if latest else 0
    commit = write_record(view, CompletionRecord(True, Round(guid, token, 0)))
    return Plan((*commit, write_anchor(view, guid)), is_last=True)


def _mark_as_source(view: PoolView, record: CompletionRecord, local: Collection[int] | None = None) -> list[PlanStep]:
    """The anchor precedes the commit, which would otherwise revive the anchor of an earlier time as the source."""
    *preparation, commit = write_record(view, record, local)
    return [*preparation, write_anchor(view, record.round.guid if record.round else 0), commit]


def _take_over_round(view: PoolView, record: CompletionRecord, base: Round, token: int) -> Plan:
    inventory = PoolInventory(view)
    plan = plan_arrangement(inventory, record, is_takeover=True)
    if not plan.is_last:
        return plan
    history = (*base.history, BranchPoint(base.guid, base.timeline, base.txg))[-MAX_HISTORY:]
    tips = (place for each in record.datasets for place in inventory.find(each.tip))
    later = (each for tip in tips if tip.dataset.name in inventory.working for each in tip.later)
    local = read_local_snapshots(view).union(each.guid for each in later if not is_round_snapshot(each))
    held = locate_holds(inventory, record.holds)
    holds = (HoldSnapshots(*each) for each in group_by_tag(held))
    source = CompletionRecord(True, Round(base.guid, token, 0, history), holds=frozenset(held))
    commit = _mark_as_source(view, source, local)
    # No later attempt would set the quotas and reservations once the copy is the source. They follow the rollbacks,
    # which they could fail.
    limits = (replace(step, is_optional=True) if isinstance(step, SetProperties) else step for step in plan.cleanup)
    return Plan((*plan.steps, *limits, *holds, *commit), is_last=True)

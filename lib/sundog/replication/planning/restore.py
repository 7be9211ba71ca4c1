"""Puts a kept tree back into service, and keeps the tree that it displaces.

The copy becomes a standby, and its tree is kept aside. Then one write of the record makes the kept data its complete
round, and an ordinary takeover follows. After a crash, the record thus names all of one tree or all of the other.

The restored round has no ancestors, so every other copy keeps its data aside too.
"""

from __future__ import annotations

from sundog.messages import msg
from sundog.replication.model import (
    Plan,
    PlanRefused,
    PlanStep,
    PoolView,
    RefusalCode,
    Round,
    TakeSnapshot,
)
from sundog.replication.planning.clones import destroy_datasets
from sundog.replication.planning.copies import describe_copy
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.keeping import keep_aside
from sundog.replication.planning.kept_layout import PRESENT, read_layout, read_saved_layout, resolve_tips
from sundog.replication.planning.names import kept_snapshot_name
from sundog.replication.planning.record import CompletionRecord, read_record, release_reserve, write_record
from sundog.replication.planning.standby import demote_source
from sundog.replication.planning.takeover import plan_takeover


def check_restore(inventory: PoolInventory, top: str) -> None:
    """Refuse a restore that could not be finished."""
    read_layout(inventory, top)
    summary = describe_copy(inventory.view)
    if summary.exists and not summary.is_managed:
        raise PlanRefused(
            RefusalCode.FOREIGN_DATA,
            msg("{root} on this node is not a copy that Sundog has made", root=inventory.root),
            msg("see 'sundog replica list'"),
        )
    # A rename unmounts the clones of the tree, and fails if one is busy.
    mounted = [each.name for kept in inventory.kept for each in inventory.subtree(kept) if each.is_mounted]
    if mounted:
        raise PlanRefused(
            RefusalCode.KEPT_IN_USE, msg("{place} is still mounted", place=mounted[-1]), f"zfs unmount {mounted[-1]}"
        )


def plan_restore(view: PoolView, token: int, kept_guid: int, timeline: int) -> Plan:
    """Return the next stage, like `plan_takeover`. All attempts at one restore have the same new `timeline`.

    `kept_guid` is that of the kept tree's top, because its name is used again after a discard.
    """
    inventory = PoolInventory(view)
    record = read_record(view) or CompletionRecord()
    top = next((each for each in inventory.kept if inventory.datasets[each].guid == kept_guid), None)
    timelines = [] if record.round is None else [record.round.timeline, *(end.timeline for end in record.round.history)]
    if timeline in timelines:
        plan = plan_takeover(view, token)
        removal = _remove_remains(inventory, top) if top and plan.is_last and not record.is_source else []
        return Plan(tuple(removal)) if removal else plan
    if top is None:
        raise PlanRefused(
            RefusalCode.NOT_KEPT, msg("the kept data is no longer on this node"), msg("see 'sundog replica list'")
        )
    check_restore(inventory, top)
    return Plan(tuple(_prepare_and_commit(inventory, record, top, kept_snapshot_name(token), timeline)))


def _prepare_and_commit(
    inventory: PoolInventory, record: CompletionRecord, top: str, snapshot: str, timeline: int
) -> list[PlanStep]:
    view = inventory.view
    if record.is_source and record.round is not None:
        return [*release_reserve(view), *demote_source(inventory, record.round, ())]
    steps = keep_aside(inventory, set(), lambda _: True, ())
    if steps:
        return steps
    datasets = resolve_tips(inventory, top, read_layout(inventory, top), snapshot)
    if datasets is None:
        return [TakeSnapshot(f"{top}@{snapshot}")]
    return write_record(view, CompletionRecord(False, Round(datasets[0].tip, timeline, 1), datasets))


def _remove_remains(inventory: PoolInventory, top: str) -> list[PlanStep]:
    """Destroy the kept tree if the promotions have left it nothing of its own."""
    tree = {each.name: each for each in inventory.subtree(top)}
    is_all_restored = all(each.tip == PRESENT for each in read_saved_layout(inventory, top) or ())
    if not is_all_restored or any(each.snapshots or each.is_mounted or not each.origin for each in tree.values()):
        return []
    return destroy_datasets(inventory, tree)

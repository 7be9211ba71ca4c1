"""Discards a tree that was kept aside, and removes Sundog's traces when a dataset is no longer replicated."""

from __future__ import annotations

from sundog.messages import msg
from sundog.replication.model import (
    AbortReceive,
    ClearProperty,
    DestroyDataset,
    DestroySnapshots,
    Plan,
    PlanRefused,
    PlanStep,
    PoolView,
    RefusalCode,
)
from sundog.replication.planning.arrangement import has_complete_round, plan_arrangement
from sundog.replication.planning.clones import destroy_datasets
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.kept_layout import find_kept
from sundog.replication.planning.names import is_round_snapshot
from sundog.replication.planning.record import (
    HEAD_PROPERTY,
    has_foreign_store,
    read_record,
    release_reserve,
    store_properties,
)
from sundog.replication.planning.standby import release_holds


def plan_discard(view: PoolView, name: str, rebuild_command: str = "sundog replica rebuild") -> Plan:
    """Return the next stage of destroying a kept tree, given by its complete name or its last component."""
    inventory = PoolInventory(view)
    top = find_kept(inventory, name)
    doomed = {each.name: each for each in inventory.subtree(top)}
    record = read_record(view)
    for recorded in record.datasets if record else ():
        places = inventory.find(recorded.tip)
        if places and all(each.dataset.name in doomed for each in places):
            raise PlanRefused(
                RefusalCode.KEPT_IN_USE,
                msg("{top} still has this node's only complete copy", top=top),
                msg(
                    "wait until the next round is complete; if the pool has no room for it, run '{rebuild_command}'",
                    rebuild_command=rebuild_command,
                ),
            )
    for dataset in doomed.values():
        for snapshot in filter(inventory.is_pinned, dataset.snapshots):
            raise PlanRefused(
                RefusalCode.KEPT_IN_USE,
                msg("{dataset}@{snapshot} has a hold or a clone", dataset=dataset.name, snapshot=snapshot.name),
                msg("release the hold with 'zfs release', or destroy the clone"),
            )
    steps = destroy_datasets(inventory, doomed)
    return Plan(tuple(steps), is_last=steps[-1] == DestroyDataset(top))


def plan_retirement(view: PoolView) -> Plan:
    """Return the next stage of handing a copy to the operator. Its snapshots and record stay, without holds."""
    inventory = PoolInventory(view)
    record = read_record(view)
    steps: list[PlanStep] = [AbortReceive(name) for name, each in inventory.working.items() if each.partial]
    steps += release_reserve(view)
    if steps:
        return Plan(tuple(steps))
    if record is not None:
        # This may run long after the removal, when the operator has begun to use the copy.
        is_in_use = any(each.is_mounted and each.properties.get("readonly") != "on" for each in view.live.datasets[:1])
        if has_complete_round(inventory, record) and not is_in_use:
            plan = plan_arrangement(inventory, record, is_takeover=False)
            if not plan.is_last:
                return plan
            steps += plan.steps
        steps += release_holds(inventory)
    return Plan(tuple(steps), is_last=True)


def plan_forgetting(view: PoolView) -> Plan:
    """Return the next stage of removing the snapshots and the record. The tree may be in use, and stays as it is."""
    inventory = PoolInventory(view)
    if read_record(view) is not None:
        return Plan((*release_holds(inventory), ClearProperty(inventory.store, HEAD_PROPERTY)))
    steps: list[PlanStep] = []
    own = tuple(
        f"{name}@{each.name}"
        for name, dataset in inventory.working.items()
        for each in dataset.snapshots
        if is_round_snapshot(each) and inventory.can_destroy(dataset, each)
    )
    if own:
        steps.append(DestroySnapshots(own))
    store = view.store.datasets
    if len(store) == 1 and not store[0].snapshots and not has_foreign_store(view):
        return Plan(tuple(steps), is_last=True, cleanup=(DestroyDataset(inventory.store),))
    parts = [name for name in store_properties(view) if name.startswith(HEAD_PROPERTY)]
    return Plan((*steps, *(ClearProperty(inventory.store, name) for name in parts)), is_last=True)

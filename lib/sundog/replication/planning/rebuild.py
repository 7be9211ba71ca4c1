"""Drops a standby's copy, so that the next round is a full copy that has all the space, and shares no damaged block."""

from __future__ import annotations

from collections.abc import Collection

from sundog.messages import msg
from sundog.replication.model import (
    AbortReceive,
    ClearProperty,
    Dataset,
    Manifest,
    Plan,
    PlanRefused,
    PlanStep,
    PoolView,
    RefusalCode,
    UnmountDataset,
)
from sundog.replication.planning.clones import destroy_datasets
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.record import (
    ACCEPT_DAMAGE_PROPERTY,
    CompletionRecord,
    read_record,
    store_properties,
    write_record,
)
from sundog.replication.planning.standby import plan_round
from sundog.replication.planning.transfer import RoundTransfer
from sundog.replication.store import drill_name


def check_drop(view: PoolView, manifest: Manifest, kept: Collection[str], group: str) -> None:
    """Refuse to drop a copy that the round of `manifest` cannot replace. Call this once, before `plan_drop`.

    `kept` names the kept trees that the operator gives up. None may stay, because the new copy would branch off it.
    """
    plan_round(view, manifest)  # refuses foreign data, and streams that this host cannot receive
    inventory = PoolInventory(view)
    if drill_name(inventory.root) in inventory.datasets:
        raise PlanRefused(
            RefusalCode.KEPT_IN_USE,
            msg("a drill is using {root}", root=inventory.root),
            msg("to end it, run 'sundog drill {group} --abort'", group=group),
        )
    for top in inventory.kept:
        if top not in kept:
            raise PlanRefused(
                RefusalCode.KEPT_IN_USE,
                msg("{top} may hold the only copy of some writes", top=top),
                msg("copy what you need from it, then add --discard-kept"),
            )
    doomed = _list_doomed(inventory, kept)
    for dataset in doomed.values():
        for snapshot in dataset.snapshots:
            clones = {each.name for each in inventory.clones_of(dataset, snapshot)}
            if inventory.is_pinned(snapshot) or not clones <= doomed.keys():
                raise PlanRefused(
                    RefusalCode.KEPT_IN_USE,
                    msg("{dataset}@{snapshot} has a hold or a clone", dataset=dataset.name, snapshot=snapshot.name),
                    msg("release the hold with 'zfs release', or destroy the clone"),
                )
    record = read_record(view) or CompletionRecord()
    transfer = RoundTransfer(inventory, record, manifest)
    if record.is_source or transfer.plan_keeping():
        raise PlanRefused(
            RefusalCode.KEPT_IN_USE,
            msg("{root} may hold the only copy of some writes", root=inventory.root),
            msg("run 'sundog replica sync {group}', which keeps the standby's own data aside", group=group),
        )
    for guid in transfer.list_local():
        for place in (each for each in inventory.find(guid) if each.dataset.name in inventory.working):
            raise PlanRefused(
                RefusalCode.KEPT_IN_USE,
                msg("{name} exists only on the standby", name=place.name),
                msg("destroy the snapshots that were taken there, if you no longer need them"),
            )


def plan_drop(view: PoolView, kept: Collection[str]) -> Plan:
    """Return the next stage. The record is emptied before any data goes, so no takeover serves what a crash leaves."""
    inventory = PoolInventory(view)
    doomed = _list_doomed(inventory, kept)
    steps: list[PlanStep] = [UnmountDataset(name) for name in reversed(doomed) if doomed[name].is_mounted]
    steps += [AbortReceive(name) for name, each in doomed.items() if each.partial]
    if read_record(view) != CompletionRecord():
        steps += write_record(view, CompletionRecord())
    if ACCEPT_DAMAGE_PROPERTY in store_properties(view):
        steps.append(ClearProperty(inventory.store, ACCEPT_DAMAGE_PROPERTY))
    steps = steps or destroy_datasets(inventory, doomed)
    return Plan(tuple(steps), is_last=not steps)


def _list_doomed(inventory: PoolInventory, kept: Collection[str]) -> dict[str, Dataset]:
    given_up = {each.name: each for top in inventory.kept if top in kept for each in inventory.subtree(top)}
    return {**inventory.working, **given_up}

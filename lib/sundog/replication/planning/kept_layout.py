"""Records and reads the layout of a kept tree: its datasets, with the properties that they had in service.

The layout is a completion record on the tree's top. Normally its tips are `PRESENT`. A tree that was kept in the middle
of a round has datasets of different instants, so its layout names the snapshots of the last complete round instead.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from sundog.messages import msg
from sundog.replication.model import Dataset, PlanRefused, PlanStep, PoolView, RefusalCode, Tree
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.names import (
    KEPT_PROPERTY,
    SCRATCH_PROPERTY,
    STAGING_PREFIX,
    absolute_name,
    is_kept_snapshot,
    is_round_snapshot,
    leaf_of,
)
from sundog.replication.planning.properties import RESERVATIONS, replicated_properties
from sundog.replication.planning.record import CompletionRecord, RecordedDataset, read_record, write_record

#: In place of a snapshot's GUID: the content that the kept dataset has now.
PRESENT = 0
#: A kept dataset loses these properties, and those that begin with "share".
COMPETING_PROPERTIES = ("mountpoint", "readonly", "zoned", *RESERVATIONS)


def is_competing(name: str) -> bool:
    return name in COMPETING_PROPERTIES or name.startswith("share")


def find_kept(inventory: PoolInventory, name: str) -> str:
    """Return the top of the kept tree with this complete name or last component."""
    top = next((each for each in inventory.kept if name in (each, leaf_of(each))), None)
    if top is None:
        raise PlanRefused(
            RefusalCode.NOT_KEPT,
            msg("{name} is not kept aside on this node", name=name),
            msg("choose one of {kept}", kept=", ".join(inventory.kept))
            if inventory.kept
            else msg("see 'sundog replica list'"),
        )
    return top


def save_layout(inventory: PoolInventory, top: str) -> list[PlanStep]:
    """Record the layout of a tree that has just been kept, while the store still has the record of that tree."""
    if read_saved_layout(inventory, top) is not None:
        return []
    return write_record(_as_store(inventory, top), CompletionRecord(datasets=_derive_layout(inventory, top)))


def read_saved_layout(inventory: PoolInventory, top: str) -> tuple[RecordedDataset, ...] | None:
    record = read_record(_as_store(inventory, top))
    return None if record is None else record.datasets


def read_layout(inventory: PoolInventory, top: str) -> list[RecordedDataset]:
    """Return the datasets to serve, parents first. Refuse a tree that lacks any of them."""
    current = _current_properties(inventory)
    layout = read_saved_layout(inventory, top)
    if layout is None and KEPT_PROPERTY in inventory.datasets[top].properties:
        layout = _guess_legacy_layout(inventory, top, current)
    elif layout is None:
        layout = _derive_layout(inventory, top)
    if not layout or not all(_exists(inventory, top, each) for each in layout):
        raise PlanRefused(
            RefusalCode.NO_COMPLETE_ROUND,
            msg("{top} is not a complete copy: it was partly received, or partly destroyed", top=top),
            msg("mount it with 'zfs mount {top}', and copy the files that you need", top=top),
        )
    return [_with_current_key(inventory, top, each, current.get(each.name, {})) for each in layout]


def resolve_tips(
    inventory: PoolInventory, top: str, layout: Sequence[RecordedDataset], snapshot: str
) -> tuple[RecordedDataset, ...] | None:
    """Return the layout with the tree's recursive `snapshot` for `PRESENT`, or None if that has yet to be taken."""
    guids = {
        name: each.guid
        for name, dataset in _by_relative_name(inventory, top).items()
        for each in dataset.snapshots
        if each.name == snapshot
    }
    resolved = tuple(each._replace(tip=each.tip or guids.get(each.name, PRESENT)) for each in layout)
    return None if any(each.tip == PRESENT for each in resolved) else resolved


def read_times(inventory: PoolInventory, top: str) -> tuple[int | None, int | None]:
    """Return the time of the tree's last round or else first snapshot, and of the last one shared with the replica."""
    dataset = inventory.datasets[top]
    snapshots = [each for each in dataset.snapshots if not is_kept_snapshot(each)]
    # A scheduled snapshot of the whole pool includes the kept trees, long after their last write.
    rounds = list(filter(is_round_snapshot, snapshots))
    latest = max((each.created for each in rounds or snapshots[:1]), default=None)
    origin = inventory.origin_of(dataset)
    while origin is not None and origin.dataset.name not in inventory.working:
        origin = inventory.origin_of(origin.dataset)
    return latest, None if origin is None else origin.snapshot.created


def list_kept_bases(inventory: PoolInventory) -> frozenset[int]:
    """Return the snapshots at which kept trees branch off. A copy that has them follows a restore incrementally."""
    origins = (inventory.origin_of(each) for top in inventory.kept for each in inventory.subtree(top))
    return frozenset(each.snapshot.guid for each in origins if each and each.dataset.name in inventory.working)


def _as_store(inventory: PoolInventory, top: str) -> PoolView:
    return replace(inventory.view, store=Tree(top, (inventory.datasets[top],)))


def _by_relative_name(inventory: PoolInventory, top: str) -> dict[str, Dataset]:
    return {each.name[len(top) + 1 :]: each for each in inventory.subtree(top)}


def _exists(inventory: PoolInventory, top: str, recorded: RecordedDataset) -> bool:
    if recorded.tip == PRESENT:
        return absolute_name(top, recorded.name) in inventory.datasets
    return bool(inventory.find(recorded.tip))


def _is_being_arranged(tree: Mapping[str, Dataset]) -> bool:
    return any(
        leaf_of(name).startswith(STAGING_PREFIX) or SCRATCH_PROPERTY in each.properties for name, each in tree.items()
    )


def _ends_with(dataset: Dataset, tip: int | None) -> bool:
    """Tell whether the dataset has received nothing after `tip`. None stands for one that was created on this host."""
    for snapshot in filter(is_round_snapshot, reversed(dataset.snapshots)):
        if snapshot.guid == tip or snapshot.written != 0:
            return snapshot.guid == tip
    return tip is None


def _derive_layout(inventory: PoolInventory, top: str) -> tuple[RecordedDataset, ...]:
    record = read_record(inventory.view) or CompletionRecord()
    tree = _by_relative_name(inventory, top)
    tips = {each.name: each.tip for each in record.datasets}
    is_whole = tips.keys() <= tree.keys() and all(_ends_with(each, tips.get(name)) for name, each in tree.items())
    if not tips or not is_whole or _is_being_arranged(tree):
        return record.datasets
    recorded = {each.name: each._replace(tip=PRESENT) for each in record.datasets}
    return tuple(
        recorded.get(name) or RecordedDataset(name, PRESENT, None, replicated_properties(dataset.properties))
        for name, dataset in tree.items()
    )


def _current_properties(inventory: PoolInventory) -> dict[str, Mapping[str, str]]:
    record = read_record(inventory.view)
    if record is not None and not record.is_source:
        return {each.name: each.properties for each in record.datasets}
    return {name: each.properties for name, each in _by_relative_name(inventory, inventory.root).items()}


def _guess_legacy_layout(
    inventory: PoolInventory, top: str, current: Mapping[str, Mapping[str, str]]
) -> tuple[RecordedDataset, ...]:
    """Releases up to 0.3.0 saved no layout, so the properties that they removed are taken from the replica."""
    tree = _by_relative_name(inventory, top)
    if _is_being_arranged(tree):
        return ()
    layout = []
    for name, dataset in tree.items():
        properties = {key: value for key, value in dataset.properties.items() if (key, value) != ("canmount", "noauto")}
        removed = {key: value for key, value in current.get(name, {}).items() if is_competing(key) or key == "canmount"}
        layout.append(RecordedDataset(name, PRESENT, None, replicated_properties({**properties, **removed})))
    return tuple(layout)


def _with_current_key(
    inventory: PoolInventory, top: str, recorded: RecordedDataset, current: Mapping[str, str]
) -> RecordedDataset:
    """A clone has the key of its origin, so it has followed any `zfs change-key` since it was kept."""
    if "keylocation" not in current or inventory.datasets[top].encryption_root == top:
        return recorded
    return recorded._replace(properties={**recorded.properties, "keylocation": current["keylocation"]})

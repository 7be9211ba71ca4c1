"""Keeps data aside that the source does not have, in place of overwriting it.

The whole tree is renamed into the store, so that a database and its log stay together. The datasets that are needed
then branch off from it (clones.py), which copies nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Collection

from sundog.replication.model import (
    AbortReceive,
    ClearProperty,
    Dataset,
    PlanStep,
    Rename,
    SetProperties,
    Snapshot,
    UnmountDataset,
)
from sundog.replication.planning.clones import is_unpromoted, promote_clones
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.kept_layout import is_competing, save_layout
from sundog.replication.planning.names import (
    KEPT_PROPERTY,
    SCRATCH_PROPERTY,
    STAGING_PREFIX,
    is_within,
    leaf_of,
)
from sundog.replication.planning.properties import replicated_properties


def has_own_writes(dataset: Dataset, modified: Collection[str]) -> bool:
    """Tell whether somebody has created or changed this dataset on this host since its last snapshot."""
    if SCRATCH_PROPERTY in dataset.properties:
        return False
    if not dataset.snapshots:
        return dataset.partial is None and not _is_staged(dataset)
    return bool(dataset.written) or dataset.name in modified


def _is_staged(dataset: Dataset) -> bool:
    """Tell whether a dataset without snapshots is Sundog's own."""
    return is_unpromoted(dataset) or leaf_of(dataset.name).startswith(STAGING_PREFIX)


def keep_aside(
    inventory: PoolInventory, used: set[int], is_valuable: Callable[[Snapshot], bool], modified: Collection[str]
) -> list[PlanStep]:
    """Return the next stage of keeping a working tree aside, or no steps if none has anything to lose.

    `used` are the GUIDs of the snapshots that stay. Any other would be destroyed, unless it `is_valuable` or pinned.
    """
    for top in inventory.kept:
        if KEPT_PROPERTY not in inventory.datasets[top].properties:
            return [*save_layout(inventory, top), *_make_inert(inventory, top)]
    for dataset in inventory.working.values():
        surplus = (each for each in dataset.snapshots if each.guid not in used)
        if has_own_writes(dataset, modified) or any(is_valuable(each) or inventory.is_pinned(each) for each in surplus):
            return _move_to_store(inventory, inventory.datasets[inventory.top_of(dataset.name)])
    return []


def _move_to_store(inventory: PoolInventory, top: Dataset) -> list[PlanStep]:
    tree = inventory.subtree(top.name)
    aborts: list[PlanStep] = [AbortReceive(name) for name, each in inventory.working.items() if each.partial]
    if aborts:
        return aborts
    if top.name == inventory.root and top.encryption_root not in (None, top.name) and inventory.origin_of(top):
        # Only an encryption root can get another parent, and a promotion hands that role back.
        return promote_clones(inventory, [top])
    number = 1 + max((int(name.rpartition("-")[2]) for name in inventory.kept), default=0)
    unmounts = [UnmountDataset(each.name) for each in reversed(tree) if each.is_mounted]
    return [*unmounts, Rename(top.name, f"{inventory.store}/kept-{number}")]


def _make_inert(inventory: PoolInventory, top: str) -> list[PlanStep]:
    """Let a kept tree inherit the store's mount point and `readonly`, and be mounted only by an operator."""
    tree = inventory.subtree(top)
    zoned = [each.name for each in tree if each.properties.get("zoned") == "on"]
    # Without `zoned`, a key location that a zone has chosen would count as the host's.
    steps: list[PlanStep] = [
        ClearProperty(each.name, "keylocation")
        for each in tree
        if "keylocation" in replicated_properties(each.properties) and any(is_within(each.name, root) for root in zoned)
    ]
    for dataset in tree:
        properties = replicated_properties(dataset.properties)
        if not dataset.is_volume and "canmount" not in properties:
            steps.append(SetProperties(dataset.name, {"canmount": "noauto"}))
        steps += [ClearProperty(dataset.name, name) for name in sorted(properties) if is_competing(name)]
    return [*steps, SetProperties(top, {KEPT_PROPERTY: "on"})]

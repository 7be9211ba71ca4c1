"""Steps that work with clones: branching off at a snapshot, promoting, and destroying datasets that have clones."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping
from graphlib import CycleError, TopologicalSorter

from sundog.replication.model import (
    ClearProperty,
    CloneSnapshot,
    Dataset,
    DestroyDataset,
    DestroySnapshots,
    PlanStep,
    PromoteClone,
    Rename,
    SetProperties,
)
from sundog.replication.planning.inventory import PoolInventory, SnapshotPlace
from sundog.replication.planning.names import (
    SCRATCH_PROPERTY,
    STAGED_TREE_MARK,
    displaced_snapshot_name,
    leaf_of,
    parent_of,
    staging_name,
)
from sundog.replication.store import drill_name, is_of_drill


def mark_as_scratch(datasets: Iterable[Dataset]) -> list[PlanStep]:
    """Without the mark, a dataset that has lost its last snapshot would look modified after a crash."""
    unmarked = (each for each in datasets if SCRATCH_PROPERTY not in each.properties)
    return [SetProperties(each.name, {SCRATCH_PROPERTY: "on"}) for each in unmarked]


def branch_off(
    inventory: PoolInventory, places: Mapping[str, SnapshotPlace | None], holders: Mapping[str, Dataset]
) -> list[PlanStep]:
    """Give each of `places` that has no holder yet a staged dataset which ends with that snapshot. Nothing is copied.

    Both mappings are by relative name, parents first. A dataset whose parent has no holder waits for a later stage. So
    does the second one that branches off the same dataset, because a promotion moves snapshots.

    In a staged tree, a dataset keeps its name if that is final and free. This spares a rename for each dataset, and
    where ZFS lacks the property `clones`, each rename of a clone's origin walks the whole pool (libzfs_graph.c).
    """
    # A leftover is recognised by the name of its origin, which a promotion changes.
    steps = mark_as_scratch(filter(is_unpromoted, inventory.working.values()))
    names = {relative: holder.name for relative, holder in holders.items()}
    used: set[str] = set()
    for relative, place in places.items():
        parent = names.get(parent_of(relative)) if relative else inventory.store
        if place is None or relative in names or parent is None or place.dataset.name in used:
            continue
        used.add(place.dataset.name)
        name = f"{parent}/{leaf_of(relative)}"
        if not _is_in_place_of(name, place.name) or name in inventory.datasets:
            name = staging_name(parent, place.snapshot.guid, inventory.datasets)
        names[relative] = name
        steps += clone_and_promote(inventory, place, name)
    return steps


def clone_and_promote(inventory: PoolInventory, place: SnapshotPlace, name: str) -> list[PlanStep]:
    loses_all = place.dataset.name in inventory.working and not place.later
    marks = mark_as_scratch([place.dataset]) if loses_all else []
    return [*marks, CloneSnapshot(place.name, name), PromoteClone(name)]


def promote_clones(inventory: PoolInventory, clones: Iterable[Dataset]) -> list[PlanStep]:
    """Promote as many of `clones` as do not affect each other."""
    steps: list[PlanStep] = []
    changed: set[str] = set()
    for clone in clones:
        origin = inventory.origin_of(clone)
        if origin is None or clone.name in changed or origin.dataset.name in changed:
            continue
        changed |= {clone.name, origin.dataset.name}
        own_names = {each.name for each in clone.snapshots}
        prefix = f"{origin.dataset.name}@"
        for moved in origin.dataset.snapshots[: origin.number + 1]:
            if moved.name in own_names:
                steps.append(Rename(prefix + moved.name, prefix + displaced_snapshot_name(moved)))
        if is_of_drill(clone.name, inventory.store):
            # The snapshots that move count against the drill's quota, and ZFS refuses if they do not fit.
            steps.append(ClearProperty(drill_name(inventory.root), "quota"))
        steps.append(PromoteClone(clone.name))
    return steps


def destroy_datasets(inventory: PoolInventory, doomed: Mapping[str, Dataset]) -> list[PlanStep]:
    """Return the next stage of destroying `doomed`, which includes all their descendants.

    Other clones survive: they are promoted first. Each snapshot is named, so none that was taken since is destroyed.
    """
    survivors = []
    dependents = defaultdict(list)
    for dataset in inventory.datasets.values():
        if dataset.name in doomed and parent_of(dataset.name) in doomed:
            dependents[parent_of(dataset.name)].append(dataset.name)
        origin = inventory.origin_of(dataset)
        if origin is not None and origin.dataset.name in doomed:
            dependents[origin.dataset.name].append(dataset.name)
            if dataset.name not in doomed:
                survivors.append(dataset)
    if survivors:
        # A drill's clones come last. If another dataset came to depend on one, the drill could never be removed.
        lasting = [each for each in survivors if not is_of_drill(each.name, inventory.store)]
        return promote_clones(inventory, lasting or survivors)
    try:
        order = list(TopologicalSorter({name: dependents[name] for name in doomed}).static_order())
    except CycleError:
        # A dataset is a clone of one of its descendants.
        return promote_clones(inventory, filter(_is_above_its_origin, doomed.values()))
    steps: list[PlanStep] = []
    for name in order:
        if doomed[name].snapshots:
            steps.append(DestroySnapshots(tuple(f"{name}@{each.name}" for each in doomed[name].snapshots)))
        steps.append(DestroyDataset(name))
    return steps


def _is_above_its_origin(dataset: Dataset) -> bool:
    return dataset.origin is not None and dataset.origin.count("/") > dataset.name.count("/")


def can_move_below(dataset: Dataset, parent: Dataset | None) -> bool:
    """ZFS does not move an encrypted dataset out of its encryption root. It has to branch off in the new place."""
    if dataset.encryption_root in (None, dataset.name):
        return True
    if parent is None:
        return False
    return parent.name == parent_of(dataset.name) or parent.encryption_root == dataset.encryption_root


def can_branch_below(inventory: PoolInventory, dataset: Dataset, parent: Dataset | None) -> bool:
    """Tell whether a clone of `dataset` below `parent` could be promoted as far as may be needed.

    ZFS refuses if the first dataset in the line of origins inherits its key, and `parent` has another one. That happens
    after a failover, because a dataset that is received as stored becomes its own encryption root.
    """
    while dataset.encryption_root and (origin := inventory.origin_of(dataset)):
        dataset = origin.dataset
    if dataset.encryption_root in (None, dataset.name):
        return True
    return parent is not None and parent.encryption_root == dataset.encryption_root


def _is_in_place_of(name: str, origin: str) -> bool:
    """Tell whether `name` is below the top of a staged tree, by a path with which the dataset of `origin` ends."""
    path = name.partition(STAGED_TREE_MARK)[2].partition("/")[2]
    return bool(path) and origin.partition("@")[0].endswith(f"/{path}")


def is_unpromoted(dataset: Dataset) -> bool:
    """Tell whether a crash has left this clone of Sundog's under its final name, before its promotion.

    That clone inherits `readonly` from the store. `written` proves nothing: it counts a new clone's intent log.
    """
    if dataset.snapshots or dataset.is_mounted or "readonly" in dataset.properties:
        return False
    return _is_in_place_of(dataset.name, dataset.origin or "")

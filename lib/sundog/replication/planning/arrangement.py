"""Makes the live tree equal to the recorded round, from whatever state the pool is in.

This finishes a round after its commit, and it undoes an incomplete round at a takeover. It needs only the round's
snapshots, which are never destroyed while the record names them. The dataset that ends with such a snapshot, or with
empty snapshots of a user after it, is its holder. All other working datasets are extras.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping

from sundog.messages import msg
from sundog.replication.model import (
    AbortReceive,
    Dataset,
    DestroySnapshots,
    Plan,
    PlanRefused,
    PlanStep,
    RefusalCode,
    Rename,
    RollBack,
    Snapshot,
)
from sundog.replication.planning.clones import (
    branch_off,
    can_branch_below,
    can_move_below,
    destroy_datasets,
    mark_as_scratch,
    promote_clones,
)
from sundog.replication.planning.inventory import PoolInventory, SnapshotPlace
from sundog.replication.planning.keeping import keep_aside
from sundog.replication.planning.names import (
    SCRATCH_PROPERTY,
    absolute_name,
    is_round_snapshot,
    parent_of,
)
from sundog.replication.planning.properties import (
    change_properties,
    set_fallback_quotas,
    set_required_properties,
    standby_properties,
)
from sundog.replication.planning.record import CompletionRecord, read_local_snapshots
from sundog.replication.planning.renames import rename_holders


def has_complete_round(inventory: PoolInventory, record: CompletionRecord) -> bool:
    return bool(record.datasets) and all(inventory.find(each.tip) for each in record.datasets)


def plan_arrangement(
    inventory: PoolInventory, record: CompletionRecord, *, is_takeover: bool, modified: Collection[str] = ()
) -> Plan:
    """Return the next stage. A takeover also rolls back where changes cannot be ruled out, and ends `readonly`."""
    retired = inventory.lineage_of_guids(record.retired) - read_local_snapshots(inventory.view)

    def is_valuable(snapshot: Snapshot) -> bool:
        return snapshot.guid not in retired and not is_round_snapshot(snapshot)

    def may_stay(snapshot: Snapshot) -> bool:
        """Tell whether a user's snapshot may remain after the round's, provided that it is empty.

        Where ZFS lacks `written`, only the next receive shows whether it is empty, and none follows a takeover.
        """
        return is_valuable(snapshot) and not (is_takeover and snapshot.written is None)

    exact = _locate_tips(inventory, record)
    needed = inventory.lineage(exact.values())
    tips = {name: skip_empty(inventory, tip, may_stay, needed) for name, tip in exact.items()}
    used = inventory.lineage(tips.values())
    holders = {
        name: tip.dataset
        for name, tip in tips.items()
        if can_end_with(inventory, tip, used)
        and (not name or can_move_below(tip.dataset, tips[parent_of(name)].dataset))
    }
    aborts: list[PlanStep] = [AbortReceive(name) for name, each in inventory.working.items() if each.partial]
    steps = (
        aborts
        or keep_aside(inventory, used, is_valuable, modified)
        or branch_off(inventory, tips, holders)
        or _restructure(inventory, record, tips)
        or _drop_later_snapshots(tips)
    )
    if steps:
        return Plan(tuple(steps))
    cleanup: list[PlanStep] = []
    for recorded in record.datasets:
        tip = tips[recorded.name]
        if SCRATCH_PROPERTY in tip.dataset.properties or (is_takeover and tip.dataset.written != 0):
            steps.append(RollBack(tip.name))
        wanted = recorded.properties if is_takeover else standby_properties(recorded.properties, not recorded.name)
        ordinary, space = change_properties(tip.dataset, wanted)
        steps += ordinary
        if is_takeover:
            cleanup += set_fallback_quotas(tip.dataset, wanted)
        cleanup += space
    return Plan(tuple(steps), is_last=True, cleanup=tuple(cleanup))


def try_properties(inventory: PoolInventory, record: CompletionRecord) -> list[PlanStep]:
    """Return the steps that prove, before a commit, that this pool accepts the properties of the round.

    If one fails, the round before stays complete, and a takeover restores its properties.
    """
    tips = _locate_tips(inventory, record)
    return [
        step
        for recorded in record.datasets
        if tips[recorded.name].dataset.name in inventory.working
        for step in set_required_properties(tips[recorded.name].dataset, recorded.properties)
    ]


def skip_empty(
    inventory: PoolInventory, place: SnapshotPlace, may_stay: Callable[[Snapshot], bool], needed: Collection[int]
) -> SnapshotPlace:
    """Return the last snapshot that `may_stay` and has the content of `place`, or else `place`.

    ZFS receives past empty snapshots, except into an encrypted dataset. Where it lacks `written`, a snapshot that
    `may_stay` counts as empty until a receive fails. A later one that is `needed` makes `place` a branch point.
    """
    if place.dataset.name not in inventory.working or place.dataset.encryption_root:
        return place
    if any(each.guid in needed for each in place.later):
        return place
    last = place
    for number, snapshot in enumerate(place.later, place.number + 1):
        if not snapshot.written and may_stay(snapshot):
            last = SnapshotPlace(place.dataset, number)
        elif snapshot.written != 0 or not is_round_snapshot(snapshot):
            break
    return last


def can_end_with(inventory: PoolInventory, place: SnapshotPlace, protected: Collection[int]) -> bool:
    """Tell whether a working dataset can be rolled back to this snapshot of its own."""
    if place.dataset.name not in inventory.working:
        return False
    return all(each.guid not in protected and inventory.can_destroy(place.dataset, each) for each in place.later)


def drop_snapshots_after(place: SnapshotPlace) -> list[PlanStep]:
    if not place.later:
        return []
    later = tuple(f"{place.dataset.name}@{each.name}" for each in place.later)
    return [*mark_as_scratch([place.dataset]), DestroySnapshots(later)]


def _drop_later_snapshots(tips: Mapping[str, SnapshotPlace]) -> list[PlanStep]:
    return [step for tip in tips.values() for step in drop_snapshots_after(tip)]


def _locate_tips(inventory: PoolInventory, record: CompletionRecord) -> dict[str, SnapshotPlace]:
    tips: dict[str, SnapshotPlace] = {}
    for recorded in record.datasets:
        parent = tips[parent_of(recorded.name)].dataset if recorded.name else None
        final_name = absolute_name(inventory.root, recorded.name)
        places = inventory.find(recorded.tip)
        if not places:
            raise PlanRefused(
                RefusalCode.NO_COMPLETE_ROUND,
                msg(
                    "the snapshot of {final_name} in the last complete round has been destroyed on this node",
                    final_name=final_name,
                ),
                msg("start the group on another node; the next round repairs this copy"),
            )
        ranks = [
            (
                can_branch_below(inventory, each.dataset, parent),
                each.dataset.name in inventory.working,
                not each.later,
                each.dataset.name == final_name,
            )
            for each in places
        ]
        tips[recorded.name] = places[ranks.index(max(ranks))]
    return tips


def _restructure(
    inventory: PoolInventory, record: CompletionRecord, tips: Mapping[str, SnapshotPlace]
) -> list[PlanStep]:
    """Return the next stage of giving the holders their origins and names, and of destroying the extras."""
    holders = {name: tip.dataset for name, tip in tips.items()}
    holder_names = {each.name for each in holders.values()}
    extras = {name: each for name, each in inventory.working.items() if name not in holder_names}
    steps = (
        mark_as_scratch(extras.values())
        or rename_holders(inventory, holders)
        or promote_clones(inventory, _find_misplaced_origins(inventory, record, holders))
        or destroy_datasets(inventory, extras)
    )
    if not steps and holders[""].name != inventory.root:
        return [Rename(holders[""].name, inventory.root)]
    return steps


def _find_misplaced_origins(
    inventory: PoolInventory, record: CompletionRecord, holders: Mapping[str, Dataset]
) -> list[Dataset]:
    """Return the datasets whose origin should be a snapshot of their own.

    Promotions change which dataset owns a snapshot, but never which snapshot precedes which. So the owners are chosen
    from that order alone, and each promotion comes closer to them. Each dataset claims the snapshots back to its
    recorded origin. An unclaimed snapshot goes to a dataset that descends from it, preferably to one that is not a
    clone on the source. A clone may not descend from its recorded origin here, if this host had pruned that snapshot
    before it became an origin.
    """
    if all(each.origin is None for each in holders.values()):
        return []
    claims: dict[str, str] = {}
    for recorded in record.datasets:
        claims.update((each.name, recorded.name) for each in inventory.find(recorded.tip))

    def claim(name: str, stop: int | None) -> bool:
        """Claim the snapshots back to `stop`, if that can be reached. Without one, claim all that are free."""
        chain: list[str] = []
        place = _previous(inventory, SnapshotPlace(holders[name], len(holders[name].snapshots)))
        while place is not None and place.snapshot.guid != stop and claims.get(place.name, name) == name:
            chain.append(place.name)
            place = _previous(inventory, place)
        if stop is not None and (place is None or place.snapshot.guid != stop):
            return False
        claims.update(dict.fromkeys(chain, name))
        return True

    origins = {each.name: each.origin for each in record.datasets if each.origin is not None}
    anchored = {name for name, origin in origins.items() if claim(name, origin)}
    for name in sorted(holders, key=lambda name: (name in origins, name in anchored)):
        claim(name, None)
    return [each for name, each in holders.items() if each.origin is not None and claims.get(each.origin) == name]


def _previous(inventory: PoolInventory, place: SnapshotPlace) -> SnapshotPlace | None:
    if place.number:
        return SnapshotPlace(place.dataset, place.number - 1)
    return inventory.origin_of(place.dataset)

"""The source's part of a round: the snapshot, the manifest, the streams, and pruning."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence
from dataclasses import replace
from typing import NamedTuple

from sundog._cautions import interrupting_users
from sundog.messages import msg
from sundog.replication._user_hold import UserHold
from sundog.replication.model import (
    MAX_DATASETS,
    MAX_SNAPSHOTS,
    Dataset,
    DestroySnapshots,
    HoldSnapshots,
    Manifest,
    ManifestDataset,
    ManifestSnapshot,
    Plan,
    PlanRefused,
    PlanStep,
    PoolView,
    RefusalCode,
    ReleaseSnapshots,
    Round,
    Snapshot,
    TakeSnapshot,
)
from sundog.replication.planning._holds import with_holds
from sundog.replication.planning.anchor import read_anchor, require_anchor, write_anchor
from sundog.replication.planning.copies import identify_round, latest_round_snapshot
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.kept_layout import list_kept_bases
from sundog.replication.planning.names import (
    absolute_name,
    is_round_snapshot,
    is_within,
    parent_of,
    round_snapshot_name,
)
from sundog.replication.planning.properties import replicated_properties
from sundog.replication.planning.record import CompletionRecord, read_local_snapshots, read_record


class StreamSource(NamedTuple):
    snapshot: str
    base: str | None
    is_encrypted: bool


def plan_snapshot(view: PoolView, token: int, is_final: bool = False) -> Plan:
    """Begin a round. `is_final` promises that the group has stopped, and that only a takeover starts it again."""
    _require_source(view)
    return Plan((TakeSnapshot(f"{view.live.root}@{round_snapshot_name(token, is_final)}"),), is_last=True)


def build_manifest(
    view: PoolView, needed: Collection[int], token: int | None = None, holds: Iterable[UserHold] = ()
) -> Manifest:
    """Describe the latest round, and refuse a tree that cannot be replicated.

    Pass the `token` of `plan_snapshot`, or a user's rollback could make an earlier round pass for the new one.

    The manifest lists users' snapshots except the local ones, origins, and the snapshots of earlier rounds that are
    `needed` by any copy. Every standby receives those too, so that it can serve the other copies after a takeover.
    """
    start = _require_source(view)
    check_tree(view)
    latest = latest_round_snapshot(view)
    if token is not None and (latest is None or not latest.name.startswith(round_snapshot_name(token))):
        raise _tree_changed(view.live.root)
    inventory = PoolInventory(view)
    manifest = describe_latest_round(inventory, start, {*needed, *list_kept_bases(inventory)})
    return with_holds(manifest, holds, (read_record(view) or CompletionRecord()).holds)


def check_tree(view: PoolView) -> None:
    root, datasets = view.live.root, view.live.datasets
    if len(datasets) > MAX_DATASETS or sum(len(each.snapshots) for each in datasets) > MAX_SNAPSHOTS:
        raise PlanRefused(
            RefusalCode.TOO_LARGE,
            msg(
                "{root} has more than {max_datasets} datasets or {max_snapshots} snapshots",
                root=root,
                max_datasets=MAX_DATASETS,
                max_snapshots=MAX_SNAPSHOTS,
            ),
            msg("destroy some, or divide them among several groups"),
        )
    encrypted = {each.name for each in datasets if each.encryption_root}
    for dataset in datasets:
        if dataset.encryption_root and not view.can_send_raw:
            problem = msg("{dataset} is encrypted, and this host's ZFS cannot send it as stored", dataset=dataset.name)
            remedy = msg("update the host, or replicate an unencrypted dataset")
        elif dataset.encryption_root and not is_within(dataset.encryption_root, root):
            problem = msg(
                "{dataset} inherits its key from {encryption_root}, which is not replicated",
                dataset=dataset.name,
                encryption_root=dataset.encryption_root,
            )
            remedy = msg(
                "give it a key of its own with 'zfs change-key -o keyformat=... {dataset}'", dataset=dataset.name
            )
        elif not dataset.encryption_root and parent_of(dataset.name) in encrypted:
            problem = msg(
                "{dataset} is unencrypted below an encrypted dataset, where a standby cannot receive it",
                dataset=dataset.name,
            )
            remedy = interrupting_users(msg("move it with 'zfs rename'"))
        else:
            continue
        raise PlanRefused(RefusalCode.ENCRYPTION, problem, remedy)


def list_unfinished_receives(view: PoolView) -> set[str]:
    """Return the datasets that a user's resumable receive is still creating. They have no data that can be read.

    A recursive snapshot passes over them and their descendants. One with a descendant is not listed, because a round
    without that descendant would make the standbys destroy it.
    """
    parents = {parent_of(each.name) for each in view.live.datasets}
    return {each.name for each in view.live.datasets if each.partial and not each.snapshots} - parents


def without_unfinished_receives(view: PoolView) -> PoolView:
    unfinished = list_unfinished_receives(view)
    datasets = tuple(each for each in view.live.datasets if each.name not in unfinished)
    return replace(view, live=replace(view.live, datasets=datasets))


def describe_latest_round(inventory: PoolInventory, start: Round, needed: Collection[int]) -> Manifest:
    latest = latest_round_snapshot(inventory.view)
    if latest is None:
        raise _tree_changed(inventory.root)
    unfinished = list_unfinished_receives(inventory.view)
    live = [each for each in inventory.subtree(inventory.root) if each.name not in unfinished]
    copied = _find_copied_snapshots(live)
    origins = {}
    for dataset in live:
        origin = inventory.origin_of(dataset)
        if (
            origin
            and is_within(origin.dataset.name, inventory.root)
            and (origin.dataset.name, origin.snapshot.guid) not in copied
        ):
            origins[dataset.name] = origin.snapshot.guid
    required = {*needed, *origins.values()}
    unlisted = read_local_snapshots(inventory.view) - set(origins.values())
    datasets = []
    for dataset in live:
        snapshots = [each for each in dataset.snapshots if (dataset.name, each.guid) not in copied]
        tip = _find_tip(
            snapshots,
            latest.name,
            required,
            dataset.name != inventory.root and len(snapshots) == len(dataset.snapshots),
        )
        if tip is None:
            raise _tree_changed(dataset.name) if dataset.snapshots else _has_no_snapshot(dataset.name)
        shared = (each for each in snapshots[:tip] if each.guid not in unlisted)
        earlier = (each for each in shared if each.guid in required or not is_round_snapshot(each))
        datasets.append(
            ManifestDataset(
                dataset.name[len(inventory.root) + 1 :],
                tuple(ManifestSnapshot(each.name, each.guid) for each in (*earlier, snapshots[tip])),
                replicated_properties(dataset.properties),
                origins.get(dataset.name),
                dataset.is_volume,
                dataset.encryption_root is not None,
            )
        )
    manifest = Manifest(identify_round(start, latest), inventory.view.stream_format, tuple(datasets))
    if not listed_snapshots(manifest).issuperset(origins.values()):
        raise _tree_changed(inventory.root)
    return manifest


def _find_copied_snapshots(datasets: list[Dataset]) -> set[tuple[str, int]]:
    """Return the dataset and GUID of each snapshot that a user has sent from another dataset of the same tree.

    A manifest lists a GUID only once.
    """
    first: dict[int, tuple[int, str]] = {}
    copied = set()
    for dataset in datasets:
        for snapshot in dataset.snapshots:
            place = snapshot.createtxg, dataset.name
            earlier = first.setdefault(snapshot.guid, place)
            if earlier != place:
                first[snapshot.guid], later = sorted((earlier, place))
                copied.add((later[1], snapshot.guid))
    return copied


def listed_snapshots(manifest: Manifest) -> frozenset[int]:
    return frozenset(manifest.by_guid)


def resolve_stream(manifest: Manifest, root: str, guid: int, base_guid: int | None) -> StreamSource:
    """Return the source's names for the stream that a standby asks for. Only the manifest's snapshots are sent."""

    def name_of(wanted: int) -> str:
        if wanted not in manifest.by_guid:
            raise PlanRefused(
                RefusalCode.BAD_MANIFEST,
                msg("the standby asks for a snapshot that is not in the round of {root}", root=root),
            )
        dataset, snapshot = manifest.by_guid[wanted]
        return f"{absolute_name(root, dataset.name)}@{snapshot.name}"

    return StreamSource(
        name_of(guid), None if base_guid is None else name_of(base_guid), manifest.by_guid[guid][0].is_encrypted
    )


def plan_anchor(view: PoolView) -> Plan:
    """Move the anchor to the latest round. If that fails, the old anchor stays, and pruning still works."""
    _require_source(view)
    latest, anchor = latest_round_snapshot(view), read_anchor(view)
    if latest is None or (anchor is not None and anchor.snapshot == latest.guid):
        return Plan(is_last=True)
    return Plan(is_last=True, cleanup=(write_anchor(view, latest.guid),))


def plan_prune(view: PoolView, keep: Collection[int], use_holds: bool = True) -> Plan:
    """Destroy Sundog's snapshots, except those in `keep`, those of the latest round, and the anchor's.

    Only the root's snapshots are held. That stops 'zfs destroy -r ROOT@SNAPSHOT', and lets users and zones destroy or
    roll back the datasets below. Without `use_holds` all holds are released. A snapshot is destroyed one round after
    its release, because it may also have a user's hold. Where ZFS lacks `written`, every dataset has a part in
    each round. The other parts then wait for the root's, so that one recursive command destroys them all.
    """
    _require_source(view)
    inventory = PoolInventory(view)
    latest = latest_round_snapshot(view)
    anchor = read_anchor(view)
    hold, release, destroy = [], [], []
    root = inventory.datasets[inventory.root]
    waiting = {each.name for each in root.snapshots if each.holds and each.guid not in keep and each.written is None}
    for dataset in view.live.datasets:
        tip = _find_tip(dataset.snapshots, latest.name, (), dataset.name != inventory.root) if latest else None
        for number, snapshot in enumerate(dataset.snapshots):
            if not is_round_snapshot(snapshot):
                continue
            name = f"{dataset.name}@{snapshot.name}"
            is_base = snapshot.guid in keep
            is_latest = latest is not None and (number == tip or snapshot.name == latest.name)
            is_anchor = anchor is not None and snapshot.guid == anchor.snapshot
            is_waiting = snapshot.name in waiting
            if is_base and use_holds and dataset.name == inventory.root:
                if not snapshot.holds:
                    hold.append(name)
            elif snapshot.holds:
                release.append(name)
            elif not (is_base or is_latest or is_anchor or is_waiting) and inventory.can_destroy(dataset, snapshot):
                destroy.append(name)
    steps: list[PlanStep] = [
        HoldSnapshots(tuple(hold)),
        ReleaseSnapshots(tuple(release)),
        DestroySnapshots(tuple(destroy)),
    ]
    return Plan(is_last=True, cleanup=tuple(step for step, names in zip(steps, (hold, release, destroy)) if names))


def _find_tip(snapshots: Sequence[Snapshot], name: str, required: Collection[int], may_skip: bool) -> int | None:
    """Return the number of the snapshot that stands for a dataset in the round `name`, if it has one.

    An empty snapshot is left out in favour of the round before, except the root's, whose GUID identifies the round.
    """
    tip = next((number for number in reversed(range(len(snapshots))) if snapshots[number].name == name), None)
    if tip is None or not may_skip:
        return tip
    while tip and snapshots[tip].written == 0 and snapshots[tip].guid not in required:
        if not is_round_snapshot(snapshots[tip - 1]):
            break
        tip -= 1
    return tip


def _require_source(view: PoolView) -> Round:
    record = read_record(view)
    if not view.live.datasets:
        raise PlanRefused(RefusalCode.NO_DATASET, msg("dataset {root} does not exist", root=view.live.root))
    if record is None or not record.is_source or record.round is None:
        raise PlanRefused(
            RefusalCode.NOT_SOURCE, msg("{root} has not been taken over on this node", root=view.live.root)
        )
    require_anchor(
        view,
        msg("take the group offline; then start it on a standby, or on this node to use this data, with --accept-loss"),
    )
    return record.round


def _tree_changed(name: str) -> PlanRefused:
    return PlanRefused(
        RefusalCode.TREE_CHANGED, msg("{name} was created, promoted or rolled back during the round", name=name)
    )


def _has_no_snapshot(name: str) -> PlanRefused:
    """Return the refusal of a round in which a dataset has no snapshot.

    The round must not omit the dataset. A user may just have destroyed its snapshots, and the standbys would then
    destroy their copies of it.
    """
    return PlanRefused(
        RefusalCode.TREE_CHANGED,
        msg(
            "{name} has no snapshot: a 'zfs receive' into it is unfinished, or it was created during the round",
            name=name,
        ),
        msg(
            "finish or abort that receive; to let rounds go on meanwhile, use 'zfs receive -s', or receive "
            "outside the replica and rename the dataset afterwards"
        ),
    )

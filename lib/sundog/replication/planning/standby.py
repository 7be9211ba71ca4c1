"""The standby's part of a round: receive (transfer.py), commit (record.py), arrange (arrangement.py), and prune."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from sundog._cautions import interrupting_users
from sundog.config.replica_fields import set_aside_command
from sundog.messages import msg
from sundog.replication._user_hold import UserHold
from sundog.replication.model import (
    Dataset,
    DestroySnapshots,
    Manifest,
    Plan,
    PlanRefused,
    PlanStep,
    PoolView,
    RefusalCode,
    ReleaseSnapshots,
    Round,
    TakeSnapshot,
    UnmountDataset,
)
from sundog.replication.planning._holds import group_by_tag, locate_holds
from sundog.replication.planning.anchor import require_anchor
from sundog.replication.planning.arrangement import plan_arrangement, try_properties
from sundog.replication.planning.copies import latest_round_snapshot
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.names import is_final_snapshot, is_round_snapshot, round_snapshot_name
from sundog.replication.planning.record import (
    CompletionRecord,
    read_record,
    record_of_round,
    release_reserve,
    write_record,
)
from sundog.replication.planning.source import describe_latest_round, listed_snapshots, without_unfinished_receives
from sundog.replication.planning.transfer import RoundTransfer


def plan_round(view: PoolView, manifest: Manifest, modified: Collection[str] = ()) -> Plan:
    """Return the next stage of applying a round. The caller must know that this host's group is not running."""
    _check_platform(view, manifest)
    record = read_record(view)
    if record is None:
        if view.live.datasets:
            root = view.live.root
            raise PlanRefused(
                RefusalCode.FOREIGN_DATA,
                msg("{root} already exists on the standby, and is not a copy that Sundog has made", root=root),
                interrupting_users(msg("move it away there with '{command}'", command=set_aside_command(root))),
            )
        return Plan(tuple(write_record(view, CompletionRecord())))
    inventory = PoolInventory(view)
    if record.is_source and record.round is not None:
        demotion = demote_source(inventory, record.round, listed_snapshots(manifest), manifest.inherited_holds)
        return Plan((*release_reserve(view), *demotion))
    _refuse_late_offer(view, record, manifest.round)
    transfer = RoundTransfer(inventory, record, manifest)
    local = transfer.list_local()
    steps: list[PlanStep] = []
    is_committed = replace(record, retired=frozenset()) == record_of_round(manifest)
    # After the commit, the arrangement renames and promotes datasets in several stages. The transfer must not run
    # between them: it would take a half-arranged dataset for one that cannot receive the round, and would clone it.
    if not is_committed or not transfer.has_every_tip():
        steps = transfer.plan_stage(modified)
        if steps:
            return Plan(tuple(steps))
        record = record_of_round(manifest, transfer.list_retired())
        steps = [*try_properties(inventory, record), *write_record(view, record, local)]
    plan = plan_arrangement(inventory, record, is_takeover=False, modified=modified)
    pruning = _prune(inventory, transfer.listed | local) if plan.is_last else []
    return Plan((*steps, *plan.steps), plan.is_last, (*pruning, *plan.cleanup))


def needed_snapshots(view: PoolView) -> frozenset[int]:
    """Return the GUIDs of the snapshots that the source must keep, so that this standby needs no full copy.

    They are those of the standby's complete round, and those that an interrupted round has reached.
    """
    record = read_record(view)
    needed = {each.tip for each in record.datasets} if record else set()
    for dataset in PoolInventory(view).working.values():
        rounds = list(filter(is_round_snapshot, dataset.snapshots))
        needed.update(each.guid for each in (*rounds[-1:], *dataset.snapshots[-1:]))
        if dataset.partial:
            needed.add(dataset.partial.guid)
    return frozenset(needed)


def release_holds(inventory: PoolInventory) -> list[PlanStep]:
    held = tuple(
        f"{name}@{each.name}"
        for name, dataset in inventory.datasets.items()
        for each in dataset.snapshots
        if each.holds and is_round_snapshot(each)
    )
    return [ReleaseSnapshots(held)] if held else []


def _check_platform(view: PoolView, manifest: Manifest) -> None:
    if manifest.stream_format != view.stream_format:
        raise PlanRefused(
            RefusalCode.STREAM_FORMAT,
            msg(
                "the source sends {stream_format} streams, and the standby reads {standby_format} streams",
                stream_format=manifest.stream_format,
                standby_format=view.stream_format,
            ),
            msg("use only Solaris nodes or only illumos nodes in this group"),
        )
    if not view.can_send_raw and any(each.is_encrypted for each in manifest.datasets):
        raise PlanRefused(
            RefusalCode.ENCRYPTION,
            msg("{root} is encrypted, and the standby's ZFS cannot receive it as stored", root=view.live.root),
            msg("update the standby"),
        )


def _refuse_late_offer(view: PoolView, record: CompletionRecord, offered: Round) -> None:
    """Refuse a round that is older than the standby's, on the same timeline.

    Such an offer was delayed in the network. It cannot come from a source that was rolled back, because that source
    begins a new timeline.
    """
    if record.round is not None and record.round.timeline == offered.timeline and record.round.txg > offered.txg:
        raise PlanRefused(
            RefusalCode.BAD_MANIFEST, msg("{root} already has a newer round on the standby", root=view.live.root)
        )


def demote_source(
    inventory: PoolInventory, start: Round, needed: Collection[int], moved: Collection[UserHold] = ()
) -> list[PlanStep]:
    """Return the next stage of making a former source a standby. All its data becomes its last complete round.

    As on any standby, the next round then keeps aside the data that the new source lacks. Until that round is complete,
    the group can still start on this copy. Such a takeover restores `moved`: the users' holds that have moved to the
    new source.
    """
    view = inventory.view
    if not view.live.datasets:
        return write_record(view, CompletionRecord())
    require_anchor(
        view, interrupting_users(msg("move it away there with '{command}'", command=set_aside_command(inventory.root)))
    )
    mounted = [each.name for each in reversed(inventory.subtree(inventory.root)) if each.is_mounted]
    if mounted:
        return [UnmountDataset(name) for name in mounted]
    if _is_unchanged_since_round(without_unfinished_receives(view), start):
        try:
            own = describe_latest_round(inventory, start, needed)
            held = locate_holds(inventory, moved)
            commit = write_record(view, record_of_round(replace(own, holds=frozenset(held))))
            return [*release_holds(inventory), *commit, *(ReleaseSnapshots(*each) for each in group_by_tag(held))]
        except PlanRefused as error:
            if error.refusal is not RefusalCode.TREE_CHANGED:
                raise
    newest = max((each.createtxg for dataset in view.live.datasets for each in dataset.snapshots), default=0)
    return [TakeSnapshot(f"{inventory.root}@{round_snapshot_name(start.timeline + newest, is_final=True)}")]


def _is_unchanged_since_round(view: PoolView, start: Round) -> bool:
    latest = latest_round_snapshot(view)
    if latest is None:
        return False
    if any(each.written is None for each in view.live.datasets):
        # Without the property `written`, only a final snapshot proves that no write has followed. It must be this
        # source's own: the source has written since the round `start`, from which it took over.
        return is_final_snapshot(latest) and latest.guid != start.guid
    return all(each.written == 0 and _name_last_relevant_snapshot(each) == latest.name for each in view.live.datasets)


def _name_last_relevant_snapshot(dataset: Dataset) -> str:
    """Return the name of the last snapshot that belongs to a round or has new data."""
    return next((each.name for each in reversed(dataset.snapshots) if each.written or is_round_snapshot(each)), "")


def _prune(inventory: PoolInventory, staying: Collection[int]) -> list[PlanStep]:
    """Destroy the snapshots that are not `staying`, which has those of the manifest and the standby's local ones."""
    unlisted = tuple(
        f"{name}@{each.name}"
        for name, dataset in inventory.working.items()
        for each in dataset.snapshots
        if each.guid not in staying and inventory.can_destroy(dataset, each)
    )
    return [DestroySnapshots(unlisted)] if unlisted else []

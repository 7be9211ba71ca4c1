"""What the resource type zfs-replica does to the local copy. Nothing here needs the replication service.

All functions raise ZfsError. Mounting and unmounting the replica are left to the resource type.
"""

import time
from collections.abc import Sequence

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.replication import receive_guard
from sundog.replication.execution import confirm_writes, new_token, read_view, run_job, run_step
from sundog.replication.intent_log import IntentLogs
from sundog.replication.local_pool import mount_ancestors, pool_of
from sundog.replication.model import HOLD_TAG, Plan, PoolView, Round
from sundog.replication.planning.anchor import is_replaced, read_anchor, write_anchor
from sundog.replication.planning.copies import describe_copy
from sundog.replication.planning.history import has_reached, is_behind, write_start_mark
from sundog.replication.planning.names import is_round_snapshot
from sundog.replication.planning.record import read_record
from sundog.replication.planning.restore import plan_restore
from sundog.replication.planning.takeover import plan_takeover
from sundog.replication.receive_guard import ReceiveGuard
from sundog.replication.space_reserve import SpaceReserve
from sundog.replication.zfs.dialect import SOLARIS
from sundog.replication.zfs.interface import Zfs, ZfsError
from sundog.replication.zfs.invocation import call_zfs
from sundog.replication.zfs.selection import open_zfs
from sundog.system.log import log


class RoundMissing(SundogError):
    """The copy lacks the round that the cluster believes it to have."""

    code = "replica-round-missing"


def take_over(
    dataset: str,
    epoch: int,
    *,
    may_adopt: bool,
    required_round: int = 0,
    received: Sequence[Sequence[int]] = (),
    position: Sequence[int] = (),
    zfs: Zfs | None = None,
    directory: str = receive_guard.DIRECTORY,
    may_import: bool = True,
    restore: Sequence[int] = (),
    pool_guid: str = "",
) -> None:
    """Make the local copy the source: import its pool, end all receives, and roll back to the last complete round.

    A copy that already is the source keeps its writes. A dataset without any round, or one that a user has replaced or
    rolled back, is accepted only with `may_adopt`. So is a source that is behind a timeline and txg that a standby has
    `received`. The copy must have `required_round` and the timeline and txg of `position`, or descend from them. Raises
    PlanRefused, RoundMissing, CopyInUse, and the errors of an import.

    With `restore`, which has the last arguments of `plan_restore`, kept data takes the place of the copy.
    """
    zfs = zfs or open_zfs()
    if may_import:
        zfs.import_pool(pool_of(dataset), pool_guid)
    token = new_token()
    guard = ReceiveGuard(dataset, directory)

    def plan_stage(view: PoolView) -> Plan:
        view = confirm_standby_writes(zfs, view)
        return plan_restore(view, token, *restore) if restore else plan_takeover(view, token, may_adopt=may_adopt)

    try:
        with guard.claiming(epoch):
            intent_logs = IntentLogs(dataset, directory)
            if not intent_logs.are_replayed:
                intent_logs.replay(zfs, read_view(zfs, dataset))
            view = read_view(zfs, dataset)
            if any(is_behind(view, timeline, txg) for timeline, txg in received):
                # No snapshot has the token as its GUID, so the copy counts as rolled back from now on.
                SpaceReserve(zfs, dataset).run(lambda: run_step(zfs, write_anchor(view, token)))
                view = read_view(zfs, dataset)
            if position and not has_reached(view, *position):
                raise RoundMissing(
                    msg("{root} was rolled back after it was replicated", root=dataset),
                    msg("start the group on another node; to use this data, start it here with --accept-loss"),
                )
            if required_round:
                _require_round(view, required_round)
            if may_adopt and is_replaced(view):
                _release_former_root(zfs, view)
            views = iter([view])  # a second attempt reads the pool again
            SpaceReserve(zfs, dataset).run(lambda: run_job(zfs, dataset, plan_stage, next(views, None)))
            if restore:
                view = read_view(zfs, dataset)  # even a source has begun a new timeline
            mark = write_start_mark(view, token, int(time.time()))
            run_job(zfs, dataset, lambda _: Plan((mark,), is_last=True), view)
            if view.stream_format == SOLARIS:
                zfs.read_tree(dataset)  # notes the mount points, before a zone hides them
        mount_ancestors(dataset)
    except SundogError:
        guard.drop_claim()
        raise


def _release_former_root(zfs: Zfs, view: PoolView) -> None:
    """Release the holds that a replaced root has taken along to its new name, or nobody could destroy it."""
    anchor = read_anchor(view)
    pool = pool_of(view.live.root)
    try:
        listing = call_zfs("list", pool, "get", "-Hpr", "-o", "name,value", "guid", pool)
        guids = {name: guid for name, _, guid in (line.partition("\t") for line in listing.splitlines())}
        former = tuple(f"{name}@sundog-" for name, guid in guids.items() if anchor and guid == str(anchor.root))
        if snapshots := [name for name in guids if name.startswith(former)]:
            zfs.release(HOLD_TAG, snapshots)
    except ZfsError as error:
        log(f"sundog: {error}")


def confirm_standby_writes(zfs: Zfs, view: PoolView) -> PoolView:
    """A source keeps whatever it has, and may be in use."""
    record = read_record(view)
    return view if record is None or record.is_source else confirm_writes(zfs, view)


def _require_round(view: PoolView, guid: int) -> None:
    latest = describe_copy(view).round
    if latest is None or guid not in (latest.guid, *list_ancestors(view, latest)):
        raise RoundMissing(
            msg("{root} on this host lacks the last round of the previous owner", root=view.live.root),
            msg("start the group on that node, and run 'sundog replica verify'"),
        )


def list_ancestors(view: PoolView, latest: Round) -> tuple[int, ...]:
    """Return the GUIDs of the earlier rounds that are still there or began a takeover, newest first."""
    rounds = [
        snapshot.guid
        for dataset in view.live.datasets
        if dataset.name == view.live.root
        for snapshot in reversed(dataset.snapshots)
        if is_round_snapshot(snapshot)
    ]
    earlier = rounds[rounds.index(latest.guid) + 1 :] if latest.guid in rounds else []
    return tuple(dict.fromkeys([*earlier, *(point.guid for point in reversed(latest.history))]))

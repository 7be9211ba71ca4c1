"""The source's snapshots: takes the rounds that its senders share, prunes, and protects the pool's free space.

A snapshot is taken only when a standby is ready for it, so an absent standby causes none.
"""

import hashlib
import threading
import time
from collections.abc import Collection
from dataclasses import replace
from typing import NamedTuple

from sundog.failfast.server import now
from sundog.messages import msg
from sundog.replicad.context import DatasetCopy, ServiceContext
from sundog.replicad.faults import EXPECTED_ERRORS, FaultError, SourceFull, log_line
from sundog.replicad.offline_changes import OfflineChanges
from sundog.replicad.peer_protocol import ServiceReply
from sundog.replication._user_hold import UserHold
from sundog.replication.duties import Duty, FaultCode, FinalRequest, ReplicationFault
from sundog.replication.execution import new_token, run_cleanup, run_step
from sundog.replication.local_pool import may_have_data_errors, pool_of
from sundog.replication.model import BranchPoint, Dataset, Manifest, PlanStep, PoolView
from sundog.replication.planning.anchor import is_rolled_back, write_anchor
from sundog.replication.planning.history import is_rewound
from sundog.replication.planning.names import round_snapshot_name
from sundog.replication.planning.retention import SnapshotNeeds, is_short_of_space
from sundog.replication.planning.source import (
    build_manifest,
    plan_anchor,
    plan_prune,
    plan_snapshot,
    without_unfinished_receives,
)
from sundog.replication.planning.takeover import plan_new_timeline
from sundog.replication.space_reserve import SpaceReserve
from sundog.replication.transport.streams import TransferCancelled
from sundog.replication.zfs._user_holds import read_user_holds
from sundog.replication.zfs.held_space import read_held_bytes
from sundog.replication.zfs.interface import ZfsError, ZfsFailure

#: A round may use the whole reserve if it can free this much.
WORTHWHILE_BYTES = 1 << 20


class OfferedRound(NamedTuple):
    manifest: Manifest
    taken_at: float  # on the coordinator's clock
    final_token: str  # of the request that this round fulfils, if any
    offline_changes: int = 0  # how many of them the round includes


class SourceRounds:
    """Methods may be called from any thread, and raise one of EXPECTED_ERRORS."""

    def __init__(self, context: ServiceContext, copy: DatasetCopy, duty: Duty, stopped: threading.Event) -> None:
        self.duty = duty
        self.offline_changes = OfflineChanges()
        self._context = context
        self._copy = copy
        self._stopped = stopped
        self._reserve = SpaceReserve(context.zfs, copy.dataset)
        self.view: PoolView | None = None  # None if it must be read again
        self._needs: SnapshotNeeds | None = None
        self._standby_rounds: dict[str, BranchPoint] = {}  # the last complete round of each
        self._included_changes = 0  # in the latest final round
        self._token = 0  # of the latest round
        self._taken_at: float | None = None
        self._final_token = ""
        self._is_pruned = False
        self._has_room_for_kept_bases = True
        self.read_at = float("-inf")

    def record_inventory(self, standby: str, inventory: ServiceReply) -> None:
        with self._copy.lock:
            position = inventory.position
            if position is not None:
                self._standby_rounds[standby] = BranchPoint(inventory.round, position.timeline, position.txg)
            self._read()[1].note_report(standby, inventory.needed)

    def offer_round(self, standby: str, not_before: float) -> OfferedRound:
        """Return a round whose snapshot is no older than `not_before`, or the final round if the group has stopped."""
        with self._copy.lock:
            try:
                final = self.duty.final
                if final is not None:
                    if final.token != self._final_token:
                        if self.offline_changes.is_watching:
                            self._read()
                        self._take_final(final)
                        self.offline_changes.note_final_round(self._recall()[0])
                        self._included_changes = self.offline_changes.count
                elif self._taken_at is None or self._taken_at < not_before or self._final_token:
                    self._take(new_token(), is_final=False)
                view, needs = self._recall()
                manifest = build_manifest(view, needs.needed, self._token, self._read_holds(view))
            except EXPECTED_ERRORS:
                self.view = self._taken_at = None
                self._final_token = ""
                raise
            needs.note_offer(standby, manifest)
            assert self._taken_at is not None
            return OfferedRound(manifest, self._taken_at, self._final_token, self._included_changes)

    def _read_holds(self, view: PoolView) -> list[UserHold]:
        """A hold that cannot be read stays on this node, which is no reason to stop the rounds."""
        try:
            return read_user_holds(view.live)
        except ZfsError as error:
            self._copy.log_cleanup_error(f"{error}; the holds on its snapshots do not move with the group")
            return []

    def note_acknowledgement(self, standby: str, manifest: Manifest, kept_bases: Collection[int] = ()) -> None:
        with self._copy.lock:
            assert self._needs is not None
            self._needs.note_acknowledgement(standby, manifest, kept_bases if self._has_room_for_kept_bases else ())
            self._standby_rounds[standby] = BranchPoint(*manifest.round[:3])

    def note_drop(self, standby: str) -> None:
        """Keep the old base out of the full copy, which would otherwise need room for both states."""
        with self._copy.lock:
            assert self._needs is not None
            self._needs.give_up(standby)

    def refresh(self) -> None:
        with self._copy.lock:
            self._read()

    def read_view(self) -> PoolView:
        """Return the latest reading of the pool."""
        with self._copy.lock:
            return self._recall()[0]

    def prune(self) -> None:
        """Prune once for each reading of the pool. While replication is paused, nothing is held."""
        with self._copy.lock:
            if not self._is_pruned and self.view is not None and self._copy.report.was_source:
                self._prune()

    def fill_reserve(self) -> None:
        with self._copy.lock:
            if not self._stopped.is_set() and self.duty.final is None:
                self._reserve.fill()

    def require_good_copy(self) -> None:
        """Refuse to let a standby drop its copy, unless this one is in use and has no known damage."""
        node, dataset, group = self._context.duties.node, self._copy.dataset, self.duty.group
        if self.duty.final is not None or not self._copy.guard.is_claimed(0):
            detail = msg(
                "group {group} does not run on {node}, so the standby may have the only good copy",
                group=group,
                node=node,
            )
            raise FaultError(
                ReplicationFault(FaultCode.REFUSED, detail, msg("run 'sundog group online {group}' first", group=group))
            )
        if may_have_data_errors(dataset):
            pool = pool_of(dataset)
            detail = msg(
                "pool {pool} has data errors on {node}, so the standby may have the only good copy",
                pool=pool,
                node=node,
            )
            raise FaultError(ReplicationFault(FaultCode.REFUSED, detail, msg("see 'sundog health'")))

    def drop_kept_bases_if_short(self) -> None:
        """Stop retaining snapshots for the standbys' kept data if the pool fills. They only spare a full copy."""
        with self._copy.lock:
            if self._needs is None or not self._needs.has_kept_bases:
                return
        space = self._context.zfs.read_space(self._copy.dataset)
        if is_short_of_space(space.used, space.available, space.used):
            self._has_room_for_kept_bases = False

    def give_up_if_short(self, standbys: Collection[str]) -> bool:
        """Stop keeping snapshots for these standbys if that endangers the pool, and return whether it did."""
        space = self._context.zfs.read_space(self._copy.dataset)
        could_help = is_short_of_space(space.used, space.available, space.used)  # spares a reading of the whole tree
        if not could_help or not is_short_of_space(space.used, space.available, self._read_held_bytes()):
            return False
        with self._copy.lock:
            needs = self._read()[1]
            for standby in standbys:
                needs.give_up(standby)
            self._prune()
            # The latest round is never pruned, and it may be the one that holds the space.
            self._take(new_token(), is_final=False)
            self._prune()
        return True

    def _read_held_bytes(self) -> int:
        return read_held_bytes(self._copy.dataset, self._context.zfs.capabilities.has_written)

    def _run_with_reserve(self, step: PlanStep) -> None:
        """A group that has stopped cannot take the released space, so its final round may use all of it too."""
        self._reserve.run(
            lambda: run_step(self._context.zfs, step),
            may_use_all=lambda: self.duty.final is not None or self._read_held_bytes() >= WORTHWHILE_BYTES,
        )

    def _take_final(self, request: FinalRequest) -> None:
        """The snapshot is named after the request, so that a restarted service finds the round that it has sent."""
        view = self._recall()[0]
        digest = hashlib.sha256(f"{self.duty.epoch} {request.name or request.token}".encode()).digest()
        token = int.from_bytes(digest[:8], "big")
        name = round_snapshot_name(token, is_final=True)
        if any(each.name == name for dataset in view.live.datasets for each in dataset.snapshots):
            if all(_is_unchanged_since(each, name) for each in without_unfinished_receives(view).live.datasets):
                self._token, self._taken_at = token, now()
                self._final_token = request.token
                return
            token = new_token()
        self._take(token, is_final=not self._copy.guard.is_claimed(0))
        self._final_token = request.token

    def _take(self, token: int, is_final: bool) -> None:
        view = self._recall()[0]
        plan = plan_snapshot(view, token, is_final)
        taken_at = now()
        self.view = self._taken_at = None
        self._final_token = ""
        try:
            for step in plan.steps:
                self._run_with_reserve(step)
        except ZfsError as error:
            if error.failure is ZfsFailure.NO_SPACE:
                raise SourceFull(self._context.duties.node, self._copy.dataset) from None
            raise
        # The store of a source changes only here, and by a discard, which resets `view`.
        self._note(self._follow_rollback(replace(view, live=self._context.zfs.read_tree(self._copy.dataset))))
        self._token, self._taken_at = token, taken_at

    def _prune(self) -> None:
        view, needs = self._recall()
        self._is_pruned = True
        anchoring = plan_anchor(view).cleanup
        if anchoring:
            # The view stays meanwhile, because the reports count the unsent bytes from it.
            try:
                self._move_anchor(anchoring)
                view = self.view = replace(view, store=self._context.zfs.read_tree(view.store.root))
            except EXPECTED_ERRORS:
                self.view = None
                raise
        self._copy.removed_standbys.expire(self._context.zfs, view)
        plan = plan_prune(view, needs.keep | self._copy.removed_standbys.guids, use_holds=not self.duty.paused)
        run_cleanup(self._context.zfs, plan.cleanup, self._copy.log_cleanup_error)

    def _move_anchor(self, steps: Collection[PlanStep]) -> None:
        try:
            for step in steps:
                self._run_with_reserve(step)
        except ZfsError as error:
            self._copy.log_cleanup_error(f"{error}; this is tried again later")

    def _recall(self) -> tuple[PoolView, SnapshotNeeds]:
        if self._stopped.is_set():
            raise TransferCancelled
        if self.view is None or self._needs is None or not self._copy.report.was_source:
            return self._read()
        return self.view, self._needs

    def _read(self) -> tuple[PoolView, SnapshotNeeds]:
        if self._stopped.is_set():
            raise TransferCancelled
        view = self._follow_rollback(self._mark_rewind(self._copy.read()))
        self._note(view)
        if not self.duty.active:
            self.offline_changes.note_reading(view)
        if self._needs is None:
            self._copy.removed_standbys.follow([peer.node for peer in self.duty.peers], view)
            self._needs = SnapshotNeeds(view, [peer.node for peer in self.duty.peers])
        return view, self._needs

    def _mark_rewind(self, view: PoolView) -> PoolView:
        """Anchor a rewound pool to a round that it has lost. From then on it is treated as rolled back."""
        for standby, sent in self._standby_rounds.items():
            if is_rewound(view, sent):
                self.view = self._taken_at = None
                self._run_with_reserve(write_anchor(view, sent.guid))
                log_line(f"{self._copy.dataset} is older than the round that it has sent to {standby}")
                return self._copy.read()
        return view

    def _follow_rollback(self, view: PoolView) -> PoolView:
        """Go on after a user has rolled back a tree that is in use, and so is being served already."""
        duty = self.duty
        if not is_rolled_back(view) or duty.final is not None or not self._copy.guard.is_claimed(0):
            return view
        self.view = self._taken_at = None
        for step in plan_new_timeline(view, new_token()).steps:
            run_step(self._context.zfs, step)
        log_line(f"{duty.dataset} was rolled back; the standbys keep the later writes aside")
        return replace(view, store=self._context.zfs.read_tree(view.store.root))

    def _note(self, view: PoolView) -> None:
        self._copy.note_view(view)
        self.view = view
        self.read_at = time.monotonic()
        self._is_pruned = False


def _is_unchanged_since(dataset: Dataset, snapshot: str) -> bool:
    return not dataset.written and [each.name for each in dataset.snapshots[-1:]] == [snapshot]


def count_bytes_behind(view: PoolView | None, acknowledged: Manifest | None) -> int | None:
    """Return how much has been written since a round, if ZFS tells."""
    if view is None or acknowledged is None or any(each.written is None for each in view.live.datasets):
        return None
    tips = {dataset.snapshots[-1].guid for dataset in acknowledged.datasets}
    total = 0
    for dataset in view.live.datasets:
        total += dataset.written or 0
        for snapshot in reversed(dataset.snapshots):
            if snapshot.guid in tips:
                break
            total += snapshot.written or 0
    return total

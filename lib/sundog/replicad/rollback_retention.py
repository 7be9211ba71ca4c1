"""Retains what a rollback of the configuration needs after a replica or a standby was removed, and ends that."""

import time
from collections.abc import Collection
from dataclasses import replace

from sundog.replication.duties import RETENTION_S, ReleaseStage
from sundog.replication.execution import confirm_writes, read_view, run_job
from sundog.replication.model import Plan, PoolView
from sundog.replication.planning.names import is_round_snapshot, is_within
from sundog.replication.planning.record import read_record
from sundog.replication.planning.removal import plan_forgetting, plan_retirement
from sundog.replication.planning.retention import is_short_of_space
from sundog.replication.zfs.interface import Zfs


def advance_release(zfs: Zfs, dataset: str, stage: ReleaseStage, replicas: Collection[str]) -> bool:
    """Carry out one stage, and return whether anything is still retained. Raises ZfsError and PlanRefused.

    `replicas` are the datasets that are replicated now. They may lie above or below `dataset`, and prune their own
    snapshots. No pool is imported, because it belongs to the operator again.
    """

    def retire(view: PoolView) -> Plan:
        record = read_record(view)
        return plan_retirement(view if record is None or record.is_source else confirm_writes(zfs, view))

    def forget(view: PoolView) -> Plan:
        own = (each for each in view.live.datasets if not any(is_within(each.name, top) for top in replicas))
        return plan_forgetting(replace(view, live=replace(view.live, datasets=tuple(own))))

    if any(is_within(dataset, top) for top in replicas):
        return stage is not ReleaseStage.END
    if stage is ReleaseStage.BEGIN:
        run_job(zfs, dataset, retire)
    view = read_view(zfs, dataset)
    if stage is not ReleaseStage.END and read_record(view) is not None and not _endangers_pool(zfs, view):
        return True
    run_job(zfs, dataset, forget, view)
    return False


class RemovedStandbyBases:
    """The snapshots from which a standby that has left the group could go on. They are only known in memory."""

    def __init__(self) -> None:
        self._standbys: set[str] = set()
        self._retained: dict[str, tuple[float, frozenset[int]]] = {}  # by node: until when, and the GUIDs

    @property
    def guids(self) -> frozenset[int]:
        return frozenset(guid for _, guids in self._retained.values() for guid in guids)

    def follow(self, standbys: Collection[str], view: PoolView) -> None:
        """Call this whenever this host begins to act as the source, before it prunes."""
        present = frozenset(
            each.guid for dataset in view.live.datasets for each in dataset.snapshots if is_round_snapshot(each)
        )
        retained = {**self._retained, **dict.fromkeys(self._standbys, (time.monotonic() + RETENTION_S, present))}
        self._retained = {node: bases for node, bases in retained.items() if node not in standbys}
        self._standbys = set(standbys)

    def expire(self, zfs: Zfs, view: PoolView) -> None:
        """Raises ZfsError."""
        self._retained = {node: bases for node, bases in self._retained.items() if time.monotonic() < bases[0]}
        if self._retained and _endangers_pool(zfs, view):
            self._retained = {}


def _endangers_pool(zfs: Zfs, view: PoolView) -> bool:
    """Return whether space is short, and snapshots take a noticeable part. Those of an unused tree do not grow."""
    in_use = [each for each in view.live.datasets if each.is_mounted or each.is_volume or each.written]
    if not in_use:
        return False
    space = zfs.read_space(view.live.root)
    if not is_short_of_space(space.used, space.available, space.used):
        return False
    held = sum(zfs.read_space(each.name).used_by_snapshots for each in in_use)
    return is_short_of_space(space.used, space.available, held)

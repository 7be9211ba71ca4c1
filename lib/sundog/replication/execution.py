"""Carries out the planner's steps with a ZFS adapter."""

import os
from collections.abc import Callable, Sequence
from dataclasses import replace
from itertools import takewhile

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.replication import model
from sundog.replication.model import Plan, PlanStep, PoolView, Tree
from sundog.replication.planning.anchor import is_rolled_back, read_anchor
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.names import is_round_snapshot
from sundog.replication.store import is_of_drill, store_name
from sundog.replication.zfs.interface import Zfs, ZfsError, ZfsFailure
from sundog.system.log import log

#: A job that needs more stages is in a race with somebody who keeps changing the datasets.
MAX_STAGES = 10 * model.MAX_DATASETS


class JobDoesNotEnd(SundogError):
    """The planner asks for the same steps again, so they have had no effect."""


def new_token() -> int:
    return int.from_bytes(os.urandom(8), "big")


def read_view(zfs: Zfs, dataset: str) -> PoolView:
    """Read one host's copy. Raises ZfsError.

    Another process may move the anchor between the readings of the tree and of the store, which looks like a rollback.
    So a rollback counts only if the anchor was the same before and after the tree was read.
    """
    view = _read_trees(zfs, dataset)
    earlier = None
    while is_rolled_back(view) and read_anchor(view) != earlier:
        earlier = read_anchor(view)
        view = _read_trees(zfs, dataset)
    return view


def _read_trees(zfs: Zfs, dataset: str) -> PoolView:
    capabilities = zfs.capabilities
    return PoolView(
        zfs.read_tree(dataset),
        zfs.read_tree(store_name(dataset)),
        capabilities.stream_format,
        capabilities.can_send_raw,
    )


def confirm_writes(zfs: Zfs, view: PoolView) -> PoolView:
    """Return the view with `written` at 0 wherever only the intent log has changed. Raises ZfsError.

    The planner would keep such a copy aside, and then its new clone too, without end. The caller holds the copy's
    `ReceiveGuard`.
    """
    working = PoolInventory(view).working

    def correct(tree: Tree) -> Tree:
        datasets = (_confirm_dataset(zfs, each) if each.name in working else each for each in tree.datasets)
        return replace(tree, datasets=tuple(datasets))

    return replace(view, live=correct(view.live), store=correct(view.store))


def _confirm_dataset(zfs: Zfs, dataset: model.Dataset) -> model.Dataset:
    """A user's snapshot takes the intent log's block over, so the probe first begins at the last round."""
    users = list(takewhile(lambda each: not is_round_snapshot(each), reversed(dataset.snapshots)))[::-1]
    earlier = dataset.snapshots[: len(dataset.snapshots) - len(users)]
    written = sum(each.written or 0 for each in users)
    if earlier and written:
        since_round = replace(dataset, snapshots=earlier, written=written + (dataset.written or 0))
        if not zfs.has_changes(since_round):
            return replace(dataset, snapshots=(*earlier, *(each._replace(written=0) for each in users)), written=0)
    if dataset.written and dataset.snapshots and not zfs.has_changes(dataset):
        return replace(dataset, written=0)
    return dataset


def with_all_clones(zfs: Zfs, view: PoolView) -> PoolView:
    """Return the view with the clones that a reading of its trees does not show. Raises ZfsError."""
    clones = zfs.find_unlisted_clones(view.live.root)

    def complete(dataset: model.Dataset) -> model.Dataset:
        snapshots = (each._replace(clones=clones.get(f"{dataset.name}@{each.name}", ())) for each in dataset.snapshots)
        return replace(dataset, snapshots=tuple(snapshots))

    if not clones:
        return view
    live, store = (replace(tree, datasets=tuple(map(complete, tree.datasets))) for tree in (view.live, view.store))
    return replace(view, live=live, store=store)


def plan_around_clones(zfs: Zfs, view: PoolView, plan_stage: Callable[[PoolView], Plan]) -> Plan:
    """Plan a stage. The pool is searched for clones only if one could fail it, which spares the usual round."""
    plan = plan_stage(view)
    if not any(isinstance(step, model.DestroySnapshots) for step in plan.steps):
        return plan
    completed = with_all_clones(zfs, view)
    return plan if completed is view else plan_stage(completed)


def run_job(zfs: Zfs, dataset: str, plan_stage: Callable[[PoolView], Plan], view: PoolView | None = None) -> None:
    """Plan and run the stages of a job that receives nothing. Raises PlanRefused, ZfsError, JobDoesNotEnd.

    `view` is the copy's present state, if the caller has just read it.
    """
    progress = JobProgress(dataset)
    while True:
        planned_view = view or read_view(zfs, dataset)
        view = None
        plan = plan_around_clones(zfs, planned_view, plan_stage)
        if progress.evict_drill_for(plan, planned_view):
            continue
        progress.begin_stage(plan)
        runner = StepRunner(zfs)
        for step in plan.steps:
            try:
                runner.run(step)
            except ZfsError as error:
                if not (isinstance(step, model.SetProperties) and step.is_optional):
                    raise
                log(f"sundog: {describe_rejection(step, error)}; the dataset is used without that setting")
        if plan.is_last:
            run_cleanup(zfs, plan.cleanup)
            return


def describe_rejection(step: model.SetProperties, error: ZfsError) -> str:
    settings = ", ".join(f"{name}={value}" for name, value in step.properties.items())
    return msg(
        "cannot set {settings} on {dataset} ({output})",
        settings=settings,
        dataset=step.dataset,
        output=error.said or error.failure.value,
    )


class JobProgress:
    """Ends a job that makes no progress."""

    def __init__(self, dataset: str) -> None:
        self._dataset = dataset
        self._recent: list[Plan] = []
        self._stages = 0
        self._has_evicted = False

    def evict_drill_for(self, plan: Plan, view: PoolView) -> bool:
        """End a drill whose clones are in the plan's way, once in a job. Return whether the plan is out of date."""
        if self._has_evicted or not any(is_of_drill(each.name, view.store.root) for each in view.store.datasets):
            return False
        from sundog.replication import drill_site  # imported late: a takeover rarely needs it

        self._has_evicted = drill_site.is_in_the_way(view, plan.steps)
        if self._has_evicted:
            drill_site.evict_drill(self._dataset)
        return self._has_evicted

    def begin_stage(self, plan: Plan) -> None:
        """Raise JobDoesNotEnd if `plan` has just been run twice, or if the job has had too many stages."""
        self._stages += 1
        if self._recent.count(plan) >= 2 or self._stages > MAX_STAGES:
            raise JobDoesNotEnd(
                msg("{dataset} keeps changing while Sundog works on it", dataset=self._dataset),
                msg("stop the program that uses this copy"),
            )
        self._recent = [*self._recent[-7:], plan]


def run_cleanup(zfs: Zfs, steps: Sequence[PlanStep], report: Callable[[str], None] = log) -> None:
    """Run steps that the next job repeats if they fail."""
    for step in steps:
        try:
            run_step(zfs, step)
        except ZfsError as error:
            report(f"{error}; this is tried again later")


class StepRunner:
    """Runs steps that directly follow each other, so that consecutive renames can share a listing of the pool."""

    def __init__(self, zfs: Zfs) -> None:
        self._zfs = zfs
        self._rename: Callable[[str, str], None] | None = None

    def run(self, step: PlanStep) -> None:
        if isinstance(step, model.Rename):
            self._rename = self._rename or self._zfs.begin_renames()
            self._rename(step.name, step.new_name)
        else:
            self._rename = None
            run_step(self._zfs, step)


def run_step(zfs: Zfs, step: PlanStep) -> None:
    """Run any step except a receive, which needs a peer. Raises ZfsError."""
    if isinstance(step, model.CreateStore):
        _create_store(zfs, step)
    elif isinstance(step, model.TakeSnapshot):
        zfs.snapshot(step.snapshot, recursive=True)
    elif isinstance(step, model.AbortReceive):
        zfs.abort_receive(step.dataset)
    elif isinstance(step, model.RollBack):
        zfs.rollback(step.snapshot)
    elif isinstance(step, model.CloneSnapshot):
        zfs.clone(step.snapshot, step.dataset)
    elif isinstance(step, model.PromoteClone):
        zfs.promote(step.dataset)
    elif isinstance(step, model.Rename):
        zfs.rename(step.name, step.new_name)
    elif isinstance(step, model.SetProperties):
        zfs.set_properties(step.dataset, step.properties)
    elif isinstance(step, model.ClearProperty):
        zfs.clear_property(step.dataset, step.name)
    elif isinstance(step, model.UnmountDataset):
        zfs.unmount(step.dataset)
    elif isinstance(step, model.DestroySnapshots):
        zfs.destroy_snapshots(step.snapshots)
    elif isinstance(step, model.DestroyDataset):
        zfs.destroy(step.dataset)
    elif isinstance(step, model.HoldSnapshots):
        zfs.hold(step.tag, step.snapshots)
    elif isinstance(step, model.ReleaseSnapshots):
        zfs.release(step.tag, step.snapshots)
    else:
        raise TypeError(f"{step} needs a peer")


def _create_store(zfs: Zfs, step: model.CreateStore) -> None:
    """A missing parent is not created: its mount point and other properties are the operator's choice."""
    try:
        zfs.create(step.dataset, step.properties)
    except ZfsError as error:
        if error.failure is not ZfsFailure.NOT_FOUND:
            raise
        parent = step.dataset.rpartition("/")[0]
        raise model.PlanRefused(
            model.RefusalCode.NO_DATASET,
            msg("{parent}, the parent of the replicated dataset, does not exist", parent=parent),
            msg("create it there with the same mount point as on the source: zfs create -p {parent}", parent=parent),
        ) from None

"""Runs the stops that this host still owes from an earlier boot (resource/_start_marker.py).

The end of a boot ends processes, mounts and addresses, but not a file or a crontab that an operator's start has left.
An owed stop never runs beside a copy that it could harm. If the same resource starts here again, that start takes the
marker over, and no stop runs. If the resource was changed or removed meanwhile, its old stop runs before any start that
may be its successor. A stop that fails is a problem in the cluster's health, and nothing waits for it.

A resource that has never started may leave the configuration although its stop has failed. That stop is owed too, and
is reported at once. It runs only after the next boot, because an operator may now be trying the resource by hand.
"""

import asyncio
import contextlib
from collections.abc import Iterator
from dataclasses import dataclass
from functools import partial
from typing import Protocol

from sundog import polling
from sundog.config.model import Cluster, Group, Resource
from sundog.core.cause import codes
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STOPPING
from sundog.core.ledger.maintenance import find_suspension, suspended_parts
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups._phases import ACTIVE, IDLE
from sundog.daemon.groups._snapshots import GroupSnapshot
from sundog.daemon.groups._stop.stop_ladder import has_processes
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.host_operations import HostOperations
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.daemon.tasks import in_thread, sleep_aligned
from sundog.errors import SundogError
from sundog.health.owed_stop_problems import describe_owed_stop
from sundog.health.problem import Problem
from sundog.messages import msg
from sundog.resource._start_marker import (
    StartRecord,
    abandon_own_record,
    drop_own_records,
    list_owed_stops,
    list_waiting_records,
    store_waiting_records,
)
from sundog.resource.parts.exec_shell import program_name
from sundog.units import FAILED, RUNNING

_POLL_S = 2.0
#: The ledger tells whether a group returns to this node. A node that cannot join runs the stops after this time.
_JOIN_WAIT_S = 30.0
#: The pauses after failed stops, which may have lacked a service of the host. Each try may disturb the new owner.
_PAUSES_S = (60.0, 600.0)
#: A stop that has not succeeded by this time is reported, even if it has not failed.
_OVERDUE_S = 90.0
#: A start method waits 15 s for a reply, and then asks again.
_BEFORE_START_S = 5.0
_STORE_INTERVAL_S = 60.0


class OwedStopContext(Coordinator, Protocol):
    group_runner: GroupRunner
    is_shutting_down: bool
    stray_scanner: StrayScanner


@dataclass
class _OwedStop:
    record: StartRecord
    tries: int = 0
    due_at: float = 0.0
    error: str = ""
    task: "asyncio.Task[None] | None" = None  # while it runs


class OwedStops:
    def __init__(self, daemon: OwedStopContext, host: HostOperations) -> None:
        self._daemon = daemon
        self._host = host
        self._began_at = daemon.loop.time()
        self._stops = [_OwedStop(record) for record in list_owed_stops()]

    def is_owed(self, group: str, resource: str) -> bool:
        return bool(self._select(f"{group}.{resource}"))

    def list_unconfigured(self) -> list[StartRecord]:
        """Return the records of the removed resources whose stops are still owed."""
        records = (stop.record for stop in self._stops if stop.record.is_owed())
        return [record for record in records if not self._is_configured(record.group, record.resource)]

    def confirm(self, label: str) -> None:
        """Take an operator's word that nothing is left of the resource GROUP.NAME."""
        for stop in self._select(label):
            stop.record.settle()

    def _select(self, label: str) -> list[_OwedStop]:
        return [stop for stop in self._stops if stop.record.label == label and stop.record.is_owed()]

    def follow_configuration(self, old: Cluster) -> None:
        """Owe the stops of the resources that have left the cluster without proof."""
        self._forget_released()
        for name, group in old.groups.items():
            for resource in group.resources:
                label = f"{name}.{resource.name}"
                if self._is_configured(name, resource.name):
                    continue
                if resource.only_processes:
                    drop_own_records(label)
                elif abandon_own_record(label):
                    known = [stop.record for stop in self._stops]
                    self._stops += [_OwedStop(record) for record in list_owed_stops() if record not in known]

    def _forget_released(self) -> None:
        """Forget the starts of the resources that have left the cluster, and keep running."""
        release = self._daemon.node.ledger.release
        for group, part in release.groups.items() if release else ():
            for name in part.resources:
                if not self._is_configured(group, name):
                    drop_own_records(f"{group}.{name}")

    def _is_configured(self, group: str, resource: str) -> bool:
        groups = self._daemon.cluster.groups
        return group in groups and groups[group].find_resource(resource) is not None

    async def run(self) -> None:
        daemon = self._daemon
        self._forget_released()  # an earlier coordinator may have ended just after it had installed the configuration
        daemon.start_task(self._store_waiting_records())
        await self._adopt_markers()
        if self._stops:
            await polling.wait_until_async(lambda: daemon.node.has_newest_ledger, _JOIN_WAIT_S, _POLL_S)
        while self._stops:
            await asyncio.sleep(_POLL_S)  # the leader may be about to assign the group to this node
            self._stops = [stop for stop in self._stops if stop.task or stop.record.is_owed()]
            for stop in self._stops:
                if daemon.loop.time() >= stop.due_at and not self._has_copy(stop.record):
                    self._begin(stop)

    async def _store_waiting_records(self) -> None:
        """No event announces that a full disk has space again."""
        while True:
            await sleep_aligned(_STORE_INTERVAL_S)
            if list_waiting_records():
                with contextlib.suppress(SundogError):
                    await in_thread(self._daemon.loop, store_waiting_records)

    async def _adopt_markers(self) -> None:
        """Mark the resources that an earlier release has started in this boot."""
        daemon = self._daemon
        for name in list(daemon.group_runner.snapshots.latest):
            snapshot = daemon.group_runner.snapshots.latest.get(name)
            if snapshot is None or snapshot.phase == IDLE:
                continue
            unproven = daemon.node.ledger.groups.get(name, NEW_ENTRY).unproven
            for resource in filter(has_processes, snapshot.group.resources):
                status = snapshot.states.get(resource.unit(name))
                if resource.name in unproven or (status is not None and status.state in (RUNNING, FAILED)):
                    with contextlib.suppress(SundogError):  # the resource's stop creates the marker too
                        await in_thread(daemon.loop, partial(self._host.adopt_marker, snapshot.group, resource))

    async def finish_before_start(self, group: str, name: str) -> bool:
        """Wait a while for the owed stops that could undo this start. Return whether it may begin."""
        tasks = []
        for stop in self._stops:
            successors = list(self._list_successors(stop.record))
            if not any((snapshot.group.name, resource.name) == (group, name) for snapshot, resource in successors):
                continue
            is_taken_over = any(_is_same_start(stop.record, *successor) for successor in successors)
            if not (is_taken_over or stop.tries or any(_is_running(*successor) for successor in successors)):
                self._begin(stop)
            if stop.task is not None:
                tasks.append(stop.task)
        return not tasks or not (await asyncio.wait(tasks, timeout=_BEFORE_START_S))[1]

    def describe_awaited(self) -> dict[str, str]:
        """Return the groups whose start here would wait for a stop that is running, each with the reason."""
        text = msg("{resource} waits for a stop that an earlier boot has left undone")
        return {
            snapshot.group.name: text.format(resource=resource.name)
            for stop in self._stops
            if stop.task is not None
            for snapshot, resource in self._list_successors(stop.record)
        }

    def _list_successors(self, record: StartRecord) -> Iterator[tuple[GroupSnapshot, Resource]]:
        """Yield the configured resources that the stop could harm: the same one, or else all that may replace it."""
        snapshots = self._daemon.group_runner.snapshots.latest
        own = snapshots.get(record.group)
        resource = own.group.find_resource(record.resource) if own else None
        if own is not None and resource is not None and _is_same_start(record, own, resource):
            yield own, resource
            return
        for snapshot in snapshots.values():
            for resource in snapshot.group.resources:
                is_neighbour = snapshot is own and (has_processes(resource) or resource.type == record.type)
                if is_neighbour or _name_program(_describe(snapshot, resource)) == _name_program(record):
                    yield snapshot, resource

    def _has_copy(self, record: StartRecord) -> bool:
        """Return whether something that the stop could harm runs here, or is about to."""
        daemon = self._daemon
        for snapshot, resource in self._list_successors(record):
            entry = daemon.node.ledger.groups.get(snapshot.group.name, NEW_ENTRY)
            is_here = snapshot.phase != IDLE or entry.is_assigned_to(daemon.name, daemon.boot.boot_id)
            is_here = is_here or (_is_same_start(record, snapshot, resource) and self._may_arrive(snapshot.group))
            is_off = snapshot.phase == ACTIVE and resource.name in snapshot.off and not _is_running(snapshot, resource)
            if is_here and not is_off:
                return True
        return False

    def _may_arrive(self, group: Group) -> bool:
        """Return whether the group moves to this node, or is being placed. Its start would wait for a slow stop."""
        daemon = self._daemon
        entry = daemon.node.ledger.groups.get(group.name, NEW_ENTRY)
        if not daemon.node.has_newest_ledger or entry.wanted != ONLINE or daemon.name not in group.nodes:
            return False
        if entry.state == OFFLINE:
            return entry.cause.code not in codes.WITHOUT_NODE
        return entry.state == STOPPING and entry.target == daemon.name

    def _is_left_to_operator(self, record: StartRecord) -> bool:
        """Return whether an operator has started the resource here, or may have done so during a suspension."""
        maintenance = self._daemon.node.ledger.maintenance
        return (
            find_suspension(maintenance, record.group) is not None
            or record.resource in suspended_parts(maintenance, record.group)
            or (record.group, record.resource) in self._daemon.stray_scanner.register.sightings
        )

    def _begin(self, stop: _OwedStop) -> None:
        daemon = self._daemon
        record = stop.record
        if stop.task or daemon.is_shutting_down or not record.is_owed() or record.is_abandoned():
            return
        if self._is_left_to_operator(record):
            return
        group = daemon.cluster.groups.get(record.group)
        resource = group.find_resource(record.resource) if group else None
        if resource is not None and resource.only_processes and resource.type == record.type:
            record.settle()
            return
        stop.tries += 1
        stop.task = daemon.loop.create_task(self._run_stop(stop))
        daemon.start_task(self._await_stop(stop, stop.task))

    async def _await_stop(self, stop: _OwedStop, task: "asyncio.Task[None]") -> None:
        await task
        stop.task = None
        stop.due_at = self._daemon.loop.time() + (*_PAUSES_S, float("inf"))[min(stop.tries - 1, len(_PAUSES_S))]

    async def _run_stop(self, stop: _OwedStop) -> None:
        daemon = self._daemon
        record = stop.record
        names = {"resource": record.label, "node": daemon.name}
        variables = daemon.group_runner.variables.for_owed_stop(record.group, record.resource, record.params)
        try:
            await in_thread(daemon.loop, partial(self._host.stop_after_boot, record, variables))
        except SundogError as error:
            stop.error = error.what
            text = msg("{node} could not undo its earlier start of {resource}: {error}", error=error.what, **names)
            daemon.log("OWED-STOP-FAILED", "warning", text, group=record.group)
        else:
            record.settle()
            text = msg("{node} has run the stop of {resource}, which its last boot had left undone", **names)
            daemon.log("OWED-STOP-DONE", "notice", text, group=record.group)

    def list_problems(self) -> Iterator[Problem]:
        daemon = self._daemon
        is_overdue = daemon.loop.time() >= self._began_at + _OVERDUE_S
        by_label = {stop.record.label: stop for stop in self._stops if stop.record.is_owed()}
        for stop in by_label.values():
            record = stop.record
            is_returning = self._has_copy(record) and _is_same_start(record, *next(self._list_successors(record)))
            if record.is_abandoned():
                reason = None
            elif (stop.error or is_overdue) and not is_returning:
                reason = stop.error or self._explain_delay(stop)
            else:
                continue
            has_group = record.group in daemon.cluster.groups
            yield describe_owed_stop(record.group, record.resource, daemon.name, reason, daemon.node.ledger, has_group)

    def _explain_delay(self, stop: _OwedStop) -> str:
        if stop.task is not None:
            return msg("its stop has not ended")
        if self._is_left_to_operator(stop.record):
            return msg("its stop waits, because it is suspended or was started by hand")
        return msg("its stop waits, because it could harm a resource that runs there")


def _describe(snapshot: GroupSnapshot, resource: Resource) -> StartRecord:
    return StartRecord.describe(snapshot.group.name, resource.name, resource.type, resource.params)


def _is_same_start(record: StartRecord, snapshot: GroupSnapshot, resource: Resource) -> bool:
    return _describe(snapshot, resource).file_name == record.file_name


def _is_running(snapshot: GroupSnapshot, resource: Resource) -> bool:
    status = snapshot.states.get(resource.unit(snapshot.group.name))
    return status is not None and status.state == RUNNING


def _name_program(record: StartRecord) -> tuple[str, str]:
    """Return the type with its script, agent or service."""
    params = record.params
    if "start" in params:
        return record.type, program_name(params["start"])
    return record.type, params.get("agent") or params.get("fmri", "")

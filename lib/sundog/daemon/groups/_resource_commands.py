"""Finds out whether an operator has told the service manager to restart or stop a resource of an online group.

The states do not tell such a stop from a crash, but the service manager records its reason. It is asked once for each
stop that the coordinator has not ordered. The work is then planned, and nothing counts as a failure. A stop becomes a
request to keep the resource stopped (daemon/_resource_stops.py). After a restart, or a stop that the cluster refuses,
the resource and its dependents are not checked until they have started again. SMF stops the dependents of a disabled
resource first, so their stop may be the only sign of that command.

The service manager records the same reason for three stops that no operator has requested. Each is ruled out here:
the coordinator's own, the one after a refused restart, and those of the host's shutdown.

A unit is watched from the poll that shows it enabled until an operation holds it down. The watched units are also in a
file, so that the next coordinator can tell an operator's stop from an order that its predecessor has left unfinished.
"""

import asyncio
import json
import os
from collections import Counter
from collections.abc import Callable, Container, Mapping
from concurrent.futures import Executor
from contextlib import suppress

from sundog import platforms
from sundog.atomic_files import write_atomically
from sundog.daemon.groups._phases import ACTIVE, HELD, IDLE
from sundog.daemon.groups._snapshots import Step
from sundog.daemon.groups.state_machine import GroupStateMachine
from sundog.daemon.tasks import TaskSet
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.platforms.service_manager import STOP_COMMAND, ServiceManager, StartRecord
from sundog.units import RUNNING, STOPPED, Unit, UnitStates, UnitStatus

_DISABLED = UnitStatus(STOPPED)
_STOPPING = UnitStatus(RUNNING, in_transition=True)


class ResourceCommands:
    """`on_command` is called with the name of a group after a command has been recorded in its state machine.

    `ordered_stops` has the units that the coordinator has disabled. The rest is as in `Collaborators`.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        pool: Executor,
        manager: ServiceManager,
        tasks: TaskSet,
        tracks: Callable[[], Mapping[str, GroupStateMachine]],
        on_command: Callable[[str], None],
        log: Callable[..., None],
        ordered_stops: Container[Unit],
        take_disable: Callable[[Unit], SundogError | None],
        watched_path: str,
    ) -> None:
        self._loop = loop
        self._pool = pool
        self._manager = manager
        self._tasks = tasks
        self._tracks = tracks
        self._on_command = on_command
        self._log = log
        self._ordered_stops = ordered_stops
        self._take_disable = take_disable
        self._watched: dict[str, dict[Unit, UnitStatus]] = {}  # by group
        self._watched_path = watched_path
        self._inherited: list[list[str]] = []  # the group and name of each resource that the last coordinator watched
        with suppress(OSError, ValueError), open(watched_path, encoding="utf-8") as file:
            self._inherited = json.load(file)
        self._is_saved = False
        self._starts: Counter[Unit] = Counter()

    async def catch_up(self, states: UnitStates) -> None:
        """Before the groups are adopted, take the requests to stop that were made while no coordinator ran."""
        units = tuple(
            unit
            for track in self._tracks().values()
            if states.get(track.group.unit, _DISABLED).is_requested
            for unit, name in track.names.items()
            if states.get(unit) in (_STOPPING, _DISABLED)
            and [unit.group, name] in self._inherited
            and name not in track.starts.suspended  # the service manager disables it when its server ends
        )
        with suppress(SundogError):
            records = await self._loop.run_in_executor(self._pool, self._read_records, units) if units else {}
            for unit in units:
                if records.get(self._manager.name_of(unit), StartRecord()).stop_command == STOP_COMMAND:
                    self._take_disable(unit)

    def follow_step(self, step: Step) -> None:
        """Examine each resource that has just ceased to run, or has been disabled while it was down."""
        snapshot = step.snapshot
        track = self._tracks()[snapshot.group.name]
        before = self._watched.get(track.group.name, {})
        watched = self._watched[track.group.name] = {}
        stopped = []
        for unit in _list_wanted(track):
            status = snapshot.states.get(unit, _DISABLED)
            last = before.get(unit)
            is_settled = snapshot.find_phase(unit.resource) == ACTIVE
            if status == _DISABLED:
                stopped += [unit] if last else []
            elif last or (status != _STOPPING and (is_settled or unit not in track.start_requests.enabling)):
                watched[unit] = status
                stopped += [unit] if is_settled and last == UnitStatus(RUNNING) != status else []
        if watched.keys() != before.keys() or not self._is_saved:
            self._save_watched()
        if stopped:
            track.begin_questioning(stopped)
            self._tasks.start_task(self._question(track, sorted(stopped)))

    def _save_watched(self) -> None:
        """The file is on tmpfs, so this does not block. An outdated file would turn an order into a request."""
        self._is_saved = True
        rows = [[unit.group, unit.resource] for units in self._watched.values() for unit in units]
        try:
            if self._watched_path:
                write_atomically(self._watched_path, json.dumps(rows).encode(), sync=False)
        except OSError:
            with suppress(OSError):
                os.unlink(self._watched_path)

    async def _question(self, track: GroupStateMachine, units: list[Unit]) -> None:
        await self.examine(*units)
        await self._examine_dependencies(track, units)
        track.end_questioning(units)

    async def _examine_dependencies(self, track: GroupStateMachine, units: list[Unit]) -> None:
        """Record the disabling of each running resource that these units need, unless their stop is explained."""
        names = {unit.resource for unit in units if self._is_expected_to_run(unit)}
        needed = track.group.with_dependencies(names) - names
        running = [unit for unit in track.list_units(needed) if track.states[unit] == UnitStatus(RUNNING)]
        if not running:
            return
        with suppress(SundogError):  # the stops then count as failures
            for unit in await self._loop.run_in_executor(self._pool, self._list_disabled, running):
                if self._is_expected_to_run(unit):
                    self._record(unit, StartRecord(UnitStatus(RUNNING), stop_command=STOP_COMMAND), has_returned=False)

    def _list_disabled(self, units: list[Unit]) -> list[Unit]:
        disabled = list(filter(self._manager.is_stop_pending, units))
        return [] if disabled and self._manager.is_coordinator_disabled() else disabled

    def record_start(self, unit: Unit) -> None:
        """Record that a start method has begun. A stop that is being examined is then no longer the last command."""
        self._starts[unit] += 1

    def count_starts(self, unit: Unit) -> int:
        return self._starts[unit]

    async def examine(self, *units: Unit, is_starting: bool = False) -> None:
        """Record any command for these units of one group. `is_starting` means that a start method is waiting."""
        if not any(map(self._is_expected_to_run, units)):
            return
        starts = [self._starts[unit] for unit in units]
        try:
            records = await self._loop.run_in_executor(self._pool, self._read_records, units)
        except SundogError:
            return  # the stop then counts as a failure
        for unit, count in zip(units, starts):
            record = records.get(self._manager.name_of(unit), StartRecord())
            # The reason outlasts the restart, so a unit that is starting may have been dealt with.
            is_current = is_starting or record.status in (_STOPPING, _DISABLED)
            if record.stop_command and is_current and not record.is_refreshing and self._is_expected_to_run(unit):
                self._record(unit, record, has_returned=is_starting or self._starts[unit] != count)

    def _read_records(self, units: tuple[Unit, ...]) -> Mapping[str, StartRecord]:
        records = self._manager.read_starts([self._manager.name_of(unit) for unit in units])
        is_stop = any(record.stop_command == STOP_COMMAND for record in records.values())
        return {} if is_stop and self._manager.is_coordinator_disabled() else records  # a shutdown disables all units

    def _is_expected_to_run(self, unit: Unit) -> bool:
        track: GroupStateMachine | None = self._tracks().get(unit.group)
        if track is None or unit not in track.names or track.states.get(track.group.unit) == UnitStatus(STOPPED):
            return False
        return unit in _list_wanted(track)

    def _record(self, unit: Unit, record: StartRecord, has_returned: bool) -> None:
        track = self._tracks()[unit.group]
        is_settled = track.take_snapshot().find_phase(unit.resource) == ACTIVE
        if not is_settled and record.status != _DISABLED:
            return  # a request to start does not cancel the coordinator's own stop that is under way
        names = {"program": platforms.current().commands.program(), "group": unit.group, "resource": unit.resource}
        text = msg("requested with {program}: restart resource {group}.{resource}", **names)
        if record.stop_command == STOP_COMMAND and not has_returned:
            if unit in self._ordered_stops:
                return
            refusal = self._take_disable(unit)
            if refusal is None:
                track.record_requested_disable(unit)
                self._on_command(unit.group)
                return
            text = msg(
                "requested with {program}: stop resource {group}.{resource}; it is started again: {reason}",
                reason=refusal.what,
                **names,
            )
        if is_settled and unit.resource not in track.starts.suspended:
            self._log("ASKED", "notice", text, group=unit.group)
            track.record_command(unit)
            self._on_command(unit.group)


def _list_wanted(track: GroupStateMachine) -> list[Unit]:
    """Return the resources that the coordinator neither keeps stopped nor holds down for an operation."""
    if track.phase in (IDLE, HELD) or track.shutdown.is_stopping_units:
        return []
    absent = {*track.additions.pending, *track.on_request.off, *track.list_held_down()}
    return [unit for unit, name in track.names.items() if unit not in absent and name not in track.starts.withheld]

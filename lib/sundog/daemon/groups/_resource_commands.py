"""Finds out whether an operator has told the service manager to restart or stop a resource of an online group.

The states do not tell such a stop from a crash, but the service manager records its reason. It is asked once for each
stop that the coordinator has not ordered. The work is then planned: the resource and its dependents are not checked
until they have started again, and nothing counts as a failure. A stopped resource is started again, because only a
suspension releases it from the cluster's control.
"""

import asyncio
from concurrent.futures import Executor
from typing import Callable, Mapping, Optional

from sundog import platforms
from sundog.daemon.groups._phases import ACTIVE
from sundog.daemon.groups._snapshots import Step
from sundog.daemon.groups.state_machine import GroupStateMachine
from sundog.daemon.tasks import TaskSet
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.platforms.service_manager import RESTART_COMMAND, STOP_COMMAND, ServiceManager, StartRecord
from sundog.units import RUNNING, STOPPED, Unit, UnitStatus


class ResourceCommands:
    """`on_command` is called with the name of a group after a command has been recorded in its state machine."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        pool: Executor,
        manager: ServiceManager,
        tasks: TaskSet,
        tracks: Callable[[], Mapping[str, GroupStateMachine]],
        on_command: Callable[[str], None],
        log: Callable[..., None],
    ) -> None:
        self._loop = loop
        self._pool = pool
        self._manager = manager
        self._tasks = tasks
        self._tracks = tracks
        self._on_command = on_command
        self._log = log
        self._running: dict[str, set[Unit]] = {}  # by group: the resources that ran without an operation

    def follow_step(self, step: Step) -> None:
        """Examine each resource that has just ceased to run."""
        snapshot = step.snapshot
        group = snapshot.group.name
        before = self._running.pop(group, set())
        if not snapshot.is_checked:
            return
        undisturbed = {unit for unit, name in snapshot.names.items() if snapshot.find_phase(name) == ACTIVE}
        running = self._running[group] = {one for one in undisturbed if snapshot.states.get(one) == UnitStatus(RUNNING)}
        stopped = sorted((before - running) & undisturbed)
        if stopped:
            self._tasks.start_task(self.examine(*stopped))

    async def examine(self, *units: Unit, is_starting: bool = False) -> None:
        """Record any command for these units of one group. `is_starting` means that a start method is waiting."""
        if not any(map(self._is_expected_to_run, units)):
            return
        try:
            records = await self._loop.run_in_executor(self._pool, self._read_records, units)
        except SundogError:
            return  # the stop then counts as a failure
        for unit in units:
            record = records.get(self._manager.name_of(unit), StartRecord())
            # The reason outlasts the restart, so a unit that is starting may have been dealt with.
            is_current = is_starting or record.status in (UnitStatus(RUNNING, in_transition=True), UnitStatus(STOPPED))
            if record.stop_command and is_current and not record.is_refreshing and self._is_expected_to_run(unit):
                self._record(unit, record.stop_command)

    def _read_records(self, units: tuple[Unit, ...]) -> Mapping[str, StartRecord]:
        records = self._manager.read_starts([self._manager.name_of(unit) for unit in units])
        is_stop = any(one.stop_command == STOP_COMMAND for one in records.values())
        return {} if is_stop and self._manager.is_coordinator_disabled() else records  # a shutdown disables all units

    def _is_expected_to_run(self, unit: Unit) -> bool:
        track: Optional[GroupStateMachine] = self._tracks().get(unit.group)
        if track is None or unit not in track.names or track.states.get(track.group.unit) == UnitStatus(STOPPED):
            return False
        snapshot = track.take_snapshot()
        name = unit.resource
        is_absent = name in snapshot.adding or name in snapshot.withheld or name in snapshot.suspended
        return snapshot.find_phase(name) == ACTIVE and not is_absent

    def _record(self, unit: Unit, command: str) -> None:
        template = (
            msg("requested with {program}: restart resource {group}.{resource}")
            if command == RESTART_COMMAND
            else msg(
                "requested with {program}: stop resource {group}.{resource}; it is started again, because it is not "
                "suspended"
            )
        )
        text = template.format(program=platforms.current().commands.program(), group=unit.group, resource=unit.resource)
        self._log("ASKED", "notice", text, group=unit.group)
        self._tracks()[unit.group].record_command(unit)
        self._on_command(unit.group)

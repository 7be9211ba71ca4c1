"""The task that owns the stop of a whole group: it prepares, begins, confirms and reports that stop.

Only this task tells the core that a group which has run here is stopped. A later order cancels the task, and gets a
task of its own.
"""

import asyncio
from collections.abc import Callable, Coroutine
from typing import Any, Protocol, TypeVar

from sundog.config.model import Group
from sundog.core.messages.effects import Deactivate
from sundog.core.messages.events import Deactivated, Event
from sundog.daemon.groups import recovery_script
from sundog.daemon.groups._collaborators import Collaborators
from sundog.daemon.groups._phases import ACTIVE
from sundog.daemon.groups._stop.stop_checks import StopChecker, StopObstacles
from sundog.daemon.groups.restart_tracking import StartHistory
from sundog.daemon.groups.state_machine_types import GroupAction
from sundog.daemon.tasks import TaskSet
from sundog.messages import join, msg
from sundog.scripts.variables import ScriptVariables
from sundog.units import Unit

_FAILURE_POLL_S = 1.0
_NO_OBSTACLES = StopObstacles("", [])


class StoppingGroup(Protocol):
    """The part of `GroupStateMachine` that a stop uses."""

    group: Group
    starts: StartHistory

    @property
    def phase(self) -> str: ...

    @property
    def was_graceful(self) -> bool: ...

    @property
    def may_start_at_boot(self) -> bool: ...

    def deactivate(self, epoch: int, gentle: bool) -> tuple[Unit, ...]: ...

    def abort_stop(self, epoch: int, reason: str) -> list[GroupAction]: ...

    def fail_stop_early(self, epoch: int, reason: str) -> list[GroupAction]: ...

    def fail_unconfirmed_stop(self, reason: str) -> list[GroupAction]: ...


_Track = TypeVar("_Track", bound=StoppingGroup, contravariant=True)


class StopServices(Protocol[_Track]):
    """The part of `GroupRunner` that a stop uses."""

    loop: asyncio.AbstractEventLoop
    collaborators: Collaborators
    log: Callable[..., None]
    shutting_down: asyncio.Event
    stop_checker: StopChecker
    submit: Callable[[Event], None]
    variables: ScriptVariables

    def carry_out(self, track: _Track, actions: list[GroupAction]) -> None: ...

    def stop_first_layer(self, track: _Track, units: tuple[Unit, ...], is_permanent: bool) -> None: ...


class GroupStop[Track: StoppingGroup]:
    """One order to stop a group."""

    _task: "asyncio.Task[None]"

    def __init__(self, runner: StopServices[Track], track: Track, order: Deactivate) -> None:
        self._runner = runner
        self._track = track
        self._order = order
        self._script = recovery_script.call_for_stop(track.group, order.cause)
        self._units_stopped = asyncio.Event()
        self.is_preparing = track.phase == ACTIVE and (
            order.graceful or self._script is not None or bool(track.starts.suspended)
        )

    def begin(self, tasks: TaskSet) -> None:
        """Start the task. A stop that needs no preparation takes effect at once, so that nothing else starts."""
        self._task = tasks.start_task(self._run())
        if not self.is_preparing:
            self._stop_units()

    def cancel(self) -> None:
        self._task.cancel()

    @property
    def has_ended(self) -> bool:
        return self._task.done()

    def take_result(self, result: Deactivated) -> None:
        """Take the state machine's result. A failure needs no confirmation, and ends the task."""
        if result.ok:
            self._units_stopped.set()
        else:
            self.cancel()
            self._runner.submit(result)

    async def _run(self) -> None:
        runner = self._runner
        track = self._track
        epoch = self._order.epoch
        if self.is_preparing:
            obstacles = await self._prepare()
            self.is_preparing = False
            if obstacles.lost:
                runner.carry_out(track, track.fail_stop_early(epoch, obstacles.lost))
                return
            if obstacles.holders:
                runner.carry_out(track, track.abort_stop(epoch, join(", ", obstacles.holders)))
                return
            self._stop_units()
        await self._units_stopped.wait()
        managed = runner.collaborators.without_released(track.group)
        confirmation = runner.collaborators.confirm_stop(managed, track.was_graceful)
        failure = "" if confirmation is None else await confirmation
        if failure:
            runner.carry_out(track, track.fail_unconfirmed_stop(failure))
        else:
            runner.submit(Deactivated(self._order.group, epoch, True))

    def _stop_units(self) -> None:
        order = self._order
        self._runner.variables.record_stop(order.group, order.cause.code)
        is_graceful = order.graceful and not self._runner.shutting_down.is_set()
        first_layer = self._track.deactivate(order.epoch, is_graceful)
        self._runner.stop_first_layer(self._track, first_layer, self._track.may_start_at_boot)

    async def _prepare(self) -> StopObstacles:
        """Run the recovery script, and around it the checks of a graceful stop."""
        runner = self._runner
        if self._order.graceful:
            obstacles = await self._await_check(self._find_target_obstacles())
            if obstacles.holders:
                return obstacles
        await recovery_script.run_script(runner.loop, runner.log, self._script, runner.variables)
        return await self._await_check(self._check_own_host())

    async def _check_own_host(self) -> StopObstacles:
        """Have the ledger record what an operator has just stopped, so that the next owner leaves it stopped."""
        runner = self._runner
        is_restarted = runner.collaborators.is_wanted(self._order.group)
        recording = runner.collaborators.record_commands(self._order.group, self._order.graceful and is_restarted)
        if not self._order.graceful:
            await recording
            return _NO_OBSTACLES
        stopping = runner.collaborators.without_released(self._track.group)
        obstacles, objection = await asyncio.gather(
            runner.stop_checker.check_before_stop(stopping, runner.collaborators.list_stopping()), recording
        )
        return StopObstacles(obstacles.lost, [*obstacles.holders, objection]) if objection else obstacles

    async def _find_target_obstacles(self) -> StopObstacles:
        """Check the target of a move. That can take minutes, so a new failure of the group ends the wait."""
        collaborators = self._runner.collaborators
        group = self._track.group
        was_failing = collaborators.is_failing(group.name)
        checking = self._runner.loop.create_task(collaborators.check_target(group))
        try:
            while not checking.done():
                if collaborators.is_failing(group.name) and not was_failing:
                    reason = msg("it failed during the checks before its stop, and is recovered first")
                    return StopObstacles("", [reason])
                await asyncio.wait([checking], timeout=_FAILURE_POLL_S)
            return StopObstacles("", [checking.result()]) if checking.result() else _NO_OBSTACLES
        finally:
            checking.cancel()

    async def _await_check(self, check: Coroutine[Any, Any, StopObstacles]) -> StopObstacles:
        """Return the result of a check before a stop, unless that would hold up a host shutdown."""
        checking = self._runner.loop.create_task(check)
        shutdown = self._runner.loop.create_task(self._runner.shutting_down.wait())
        try:
            await asyncio.wait([checking, shutdown], return_when=asyncio.FIRST_COMPLETED)
            return checking.result() if checking.done() else _NO_OBSTACLES
        finally:
            checking.cancel()
            shutdown.cancel()

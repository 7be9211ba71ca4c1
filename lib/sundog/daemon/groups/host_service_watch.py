"""Follows the services of the host that the groups need, and decides what the leader learns about them.

A start waits while such a service is pending (daemon/groups/state_machine.py). This node is then not ready for a group
that another node has, so no switchover or failback stops a working group. It does accept a group that is offline,
because after a power failure all hosts boot at once. A start that has waited too long is reported as stalled, and the
leader moves the group as soon as another node is ready (core/lead/stalled_starts.py).
"""

import asyncio
from collections.abc import Callable, Mapping
from concurrent.futures import Executor

from sundog.core.cause import codes
from sundog.core.ledger._node_readiness import (
    encode_stalled,
)
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, Ledger
from sundog.daemon.groups.state_machine import GroupStateMachine
from sundog.daemon.groups.state_machine_types import GroupAction
from sundog.daemon.tasks import TaskSet
from sundog.errors import SundogError
from sundog.platforms.service_manager import ServiceManager
from sundog.system import host_speed
from sundog.system._listeners import Listeners
from sundog.units import HostServiceProblem, Unit

_IDLE_INTERVAL_S = 30.0
_PENDING_INTERVAL_S = 1.0


class HostServiceWatch:
    """Reads the problems of the host's services, and passes them to the state machines that `tracks` returns."""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        pool: Executor,
        manager: ServiceManager,
        tasks: TaskSet,
        tracks: Callable[[], Mapping[str, GroupStateMachine]],
        carry_out: Callable[[GroupStateMachine, list[GroupAction]], None],
        log: Callable[..., None],
    ) -> None:
        self._loop = loop
        self._pool = pool
        self._manager = manager
        self._tasks = tasks
        self._tracks = tracks
        self._carry_out = carry_out
        self._log = log
        self._is_reading = False
        self._is_outdated = False
        self._has_failed = False
        self._due_at = 0.0
        self._given_up: set[str] = set()  # groups whose start has stalled here, and that should not come back yet
        #: Called after each reading, with the groups of which a problem has ended.
        self.on_reading: Listeners[Callable[[set[str]], None]] = Listeners()

    def follow_poll(self) -> None:
        """Read again if that is due, or if a start does not advance."""
        is_due = self._loop.time() >= self._due_at or any(
            track.is_starting and track.list_blocked_units() for track in self._tracks().values()
        )
        if is_due and not self._is_reading:
            self.read_soon()

    def read_soon(self) -> None:
        if not self._manager.has_host_services:
            return
        for track in self._tracks().values():
            track.await_service_reading()
        self._is_outdated = True
        if not self._is_reading:
            self._is_reading = True
            self._tasks.start_task(self._read())

    async def _read(self) -> None:
        problems: Mapping[Unit, HostServiceProblem] = {}
        while self._is_outdated:
            self._is_outdated = False
            problems = await self._find_problems()
        self._is_reading = False
        is_pending = any(problem.is_pending for problem in problems.values())
        self._due_at = self._loop.time() + host_speed.scale(_PENDING_INTERVAL_S if is_pending else _IDLE_INTERVAL_S)
        changed = set()
        for name, track in list(self._tracks().items()):
            own = {unit: problems[unit] for unit in track.names if unit in problems}
            if any(
                unit not in own or own[unit].code != problem.code for unit, problem in track.services.problems.items()
            ):
                changed.add(name)
            if actions := track.handle_service_problems(self._loop.time(), own):
                self._carry_out(track, actions)
        self.on_reading(changed)

    async def _find_problems(self) -> Mapping[Unit, HostServiceProblem]:
        """One failed query changes nothing. After a second, starts go ahead: the service manager orders them too."""
        tracks = list(self._tracks().values())
        groups = [track.group for track in tracks]
        had_failed = self._has_failed
        self._has_failed = False
        try:
            return await self._loop.run_in_executor(self._pool, self._manager.find_host_service_problems, groups)
        except SundogError as error:
            self._has_failed = True
            if had_failed:
                return {}
            self._log("SVCS-FAILED", "error", str(error))
            return {unit: problem for track in tracks for unit, problem in track.services.problems.items()}

    def find_objections(self, node: str, ledger: Ledger) -> dict[str, str]:
        """Return this node's entries for `Heartbeat.not_ready`."""
        objections: dict[str, str] = {}
        given_up = set()
        for name, track in self._tracks().items():
            pending = track.list_pending_services()
            if not pending or node not in track.group.nodes:
                continue
            entry = ledger.groups.get(name, NEW_ENTRY)
            if track.is_stalled:
                objections.update(encode_stalled(name))
            if track.is_stalled or (name in self._given_up and entry.cause.code not in codes.UNPLACED):
                given_up.add(name)
            if name in given_up or (entry.state != OFFLINE and entry.owner != node):
                objections[name] = pending[0].describe()
        self._given_up = given_up
        return objections

"""Applies the recovery rules to the host services that `service` resources represent.

The service manager restarts such a service without asking Sundog, so the coordinator reads its state every second and
counts restarts afterwards. While the resource is suspended, a hold file keeps the service from starting
(platforms/hold_files.py). A service that may not be restarted is stopped, and its resource counts as unhealthy.
"""

import asyncio
import contextlib
from collections.abc import Callable, Iterator
from typing import NamedTuple, Protocol

from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.model import Cluster
from sundog.core.ledger.ledger import NEW_ENTRY
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups._snapshots import GroupSnapshot
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.restart_tracking import HAS_STOPPED
from sundog.daemon.groups.state_machine import ACTIVE
from sundog.daemon.methods.restart_gate import RestartGate
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.daemon.tasks import next_aligned
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.platforms.hold_files import HoldFiles
from sundog.platforms.service_manager import StartRecord
from sundog.system import host_speed
from sundog.units import DEGRADED, FAILED, RUNNING, STOPPED, WAITING, UnitStatus

READ_INTERVAL_S = 1.0
#: A request waits at most this long for a new reading.
_CATCH_UP_S = 3.0


class HostServiceContext(Coordinator, Protocol):
    group_runner: GroupRunner
    health_tracker: HealthTracker


class HostService(NamedTuple):
    group: str
    resource: str
    unit_name: str  # of Sundog's own unit for the resource
    name: str


class ServiceReading(NamedTuple):
    """The last states read for a service. `is_held` is true if its hold file existed."""

    unit: StartRecord
    service: StartRecord
    is_held: bool


class HostServices:
    def __init__(self, daemon: HostServiceContext, gate: RestartGate, holds: HoldFiles) -> None:
        self._daemon = daemon
        self._gate = gate
        self._holds = holds
        self._cluster: Cluster | None = None
        self._services: list[HostService] = []
        self._readings: dict[HostService, ServiceReading] = {}
        self._is_reading = False
        self._read_at = float("-inf")  # start time of the last finished reading
        self._after_reading: set[Callable[[], None]] = set()
        self._woken = asyncio.Event()

    def follow(self) -> None:
        """Update the list of services from the configuration. A host without such resources reads no states."""
        cluster = self._daemon.node.cluster
        if self._cluster is not None and cluster.groups is self._cluster.groups:
            return
        self._cluster = cluster
        for group, snapshot in list(self._daemon.group_runner.snapshots.latest.items()):
            for resource in snapshot.services_in_transition:
                self._daemon.group_runner.record_service_method(group, resource, is_running=False)
        manager = self._daemon.group_runner.manager
        self._services = [
            HostService(group.name, configured.name, manager.name_of(configured.unit(group.name)), name)
            for group in cluster.groups.values()
            for configured in group.resources
            if (name := load_type_or_defaults(configured.type).get_host_service(configured.params))
        ]
        if self._services and not self._is_reading:
            self._is_reading = True
            self._daemon.start_task(self._read_loop())

    def read_if_older(self, at: float, then: Callable[[], None]) -> bool:
        """Return whether the states are older than `at`. If so, read at once, and call `then` afterwards."""
        if self._read_at >= at or not any(self._active()):
            return False
        self._after_reading.add(then)
        self._woken.set()
        return True

    async def catch_up(self) -> None:
        """Wait for a new reading, which shows a service that an operator has just started."""
        is_read = asyncio.Event()
        if self.read_if_older(self._daemon.loop.time(), is_read.set):
            with contextlib.suppress(asyncio.TimeoutError):
                await asyncio.wait_for(is_read.wait(), _CATCH_UP_S)

    async def _read_loop(self) -> None:
        loop = self._daemon.loop
        while self._services:
            began_at = loop.time()
            callbacks = self._after_reading
            self._after_reading = set()
            self._woken.clear()
            await self._read(may_recall=not callbacks)
            self._read_at = began_at
            for callback in callbacks:
                callback()
            timer = loop.call_at(next_aligned(loop.time(), host_speed.scale(READ_INTERVAL_S)), self._woken.set)
            await self._woken.wait()
            timer.cancel()
        self._is_reading = False

    def _active(self) -> Iterator[tuple[HostService, GroupSnapshot]]:
        """Yield the services of the active groups, each with its group's state at that moment."""
        for service in self._services:
            snapshot = self._daemon.group_runner.snapshots.latest.get(service.group)
            if snapshot is not None and snapshot.phase == ACTIVE:
                yield service, snapshot

    async def _read(self, may_recall: bool) -> None:
        """A recalled state may not show a stop that has only begun."""
        names = [name for active, _ in self._active() for name in (active.name, active.unit_name)]
        if not names:
            return
        states = self._daemon.group_runner.manager.recall_starts(names) if may_recall else None
        if states is None:
            states = await self._gate.read_starts(*names)
        if not states:
            return  # the service manager has not answered, so a restart may still be going on
        for host_service, snapshot in self._active():
            unit = states.get(host_service.unit_name)
            service = states.get(host_service.name)
            # While the resource's own methods run, they start and stop the service, and the gate counts.
            if unit is None or service is None or unit.status != UnitStatus(RUNNING):
                self._daemon.group_runner.record_service_method(
                    host_service.group, host_service.resource, is_running=False
                )
                continue
            before = self._readings.get(host_service)
            if before is not None and before.unit.run_id != unit.run_id:
                before = None
            await self._follow_transition(host_service, snapshot, service, before)
            try:
                await self._apply_rules(host_service, snapshot, service, before)
            except (SundogError, OSError) as error:
                self._daemon.log(
                    "SVCADM-FAILED",
                    "error",
                    msg("group {group}: {error}", group=host_service.group, error=error),
                    group=host_service.group,
                )
            self._readings[host_service] = ServiceReading(unit, service, self._holds.has(host_service.name))

    async def _follow_transition(
        self, host_service: HostService, snapshot: GroupSnapshot, service: StartRecord, before: ServiceReading | None
    ) -> None:
        """Failed checks are deferred while the service stops or starts, and discarded once it runs."""
        in_transition = service.status.in_transition
        if before is not None and service.status == UnitStatus(WAITING) and service.is_operators_request:
            # SMF shows the service as offline between the stop and the start of an operator's restart.
            in_transition = before.service.status.in_transition or (
                host_service.resource in snapshot.services_in_transition
                and await self._is_start_pending(host_service, snapshot)
            )
        has_ended = host_service.resource in snapshot.services_in_transition and not in_transition
        if has_ended and service.status.state in (RUNNING, DEGRADED):
            self._daemon.health_tracker.reset_checks(host_service.group, host_service.resource)
        self._daemon.group_runner.record_service_method(
            host_service.group, host_service.resource, in_transition, service.is_refreshing
        )

    async def _is_start_pending(self, host_service: HostService, snapshot: GroupSnapshot) -> bool:
        """Return whether the service waits only for others that will start by themselves."""
        execution = self._daemon.group_runner
        find_problems = execution.manager.find_host_service_problems
        try:
            problems = await self._daemon.loop.run_in_executor(execution.pool, find_problems, [snapshot.group])
        except SundogError:
            return True
        return any(problem.is_pending for unit, problem in problems.items() if unit.resource == host_service.resource)

    async def _apply_rules(
        self, host_service: HostService, snapshot: GroupSnapshot, now: StartRecord, before: ServiceReading | None
    ) -> None:
        copy = self._daemon.node.ledger.groups.get(host_service.group, NEW_ENTRY).find_copy(host_service.resource)
        must_hold = host_service.resource in snapshot.suspended or copy is not None
        was_held = self._holds.has(host_service.name) or before is not None and before.is_held
        if now.status == UnitStatus(WAITING) and was_held:
            await self._end_wait(host_service, snapshot, must_hold and not now.is_operators_request)
            return
        # systemd forgets the last run of a stopped unit, which is no new start.
        if before is not None and now.run_id not in ("", before.service.run_id):
            await self._count_restart(
                host_service, snapshot, now.is_operators_request or _awaits_operators_start(before.service)
            )
            snapshot = self._daemon.group_runner.snapshots.latest.get(host_service.group, snapshot)
        if must_hold and now.status.state in (RUNNING, DEGRADED) and host_service.resource not in snapshot.withheld:
            self._holds.create(host_service.name)
        elif now.status.state in (STOPPED, FAILED):
            self._holds.remove(host_service.name)  # so that an operator can start it

    async def _end_wait(self, host_service: HostService, snapshot: GroupSnapshot, stays_stopped: bool) -> None:
        """Handle a service that the service manager wants to start, but that its hold file blocks."""
        if stays_stopped:
            await self._keep_stopped(host_service, snapshot, HAS_STOPPED)
            return
        self._holds.remove(host_service.name)
        execution = self._daemon.group_runner
        await self._daemon.loop.run_in_executor(
            execution.pool, execution.manager.release_host_service, host_service.name
        )

    async def _count_restart(self, host_service: HostService, snapshot: GroupSnapshot, by_operator: bool) -> None:
        """Count a start of the service since the last reading."""
        if by_operator or host_service.resource in snapshot.withheld:
            self._daemon.group_runner.end_withholding(host_service.group, host_service.resource)
            self._daemon.health_tracker.reset_checks(host_service.group, host_service.resource)
            return
        reason = self._gate.count_restart(host_service.group, host_service.resource)
        if reason:
            await self._keep_stopped(host_service, snapshot, reason)
        else:
            self._daemon.health_tracker.record_start(host_service.group, host_service.resource)

    async def _keep_stopped(self, host_service: HostService, snapshot: GroupSnapshot, reason: str) -> None:
        if self._gate.withhold(snapshot, host_service.resource, reason):
            execution = self._daemon.group_runner
            await self._daemon.loop.run_in_executor(
                execution.pool, execution.manager.stop_host_service, host_service.name
            )


def _awaits_operators_start(service: StartRecord) -> bool:
    """Return whether the service is in a state from which only an operator starts it."""
    state = service.status.state
    return state in (STOPPED, FAILED) or state == WAITING and service.is_operators_request

"""Records in the ledger what operators do to single resources on this host (core/ledger/_resource_stops.py).

That is a command to the service manager for the resource's unit, or the stop of a suspended resource. The last command
for a unit wins, and is repeated until a leader has answered it. The unit counts as stopped on request meanwhile.
"""

import asyncio
import math
from collections.abc import Collection
from contextlib import suppress
from functools import partial
from typing import Protocol

from sundog import platforms, runtime
from sundog.config.model import Group, Resource
from sundog.core.cause import codes
from sundog.core.lead._resource_stops import find_refusal
from sundog.core.ledger import maintenance
from sundog.core.ledger._resource_stops import StopRecord
from sundog.core.ledger.ledger import NEW_ENTRY, GroupEntry
from sundog.core.messages.requests import SwitchResource
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups._phases import ACTIVE
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.host_operations import HostOperations
from sundog.daemon.request_labels import describe_request
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.daemon.tasks import in_thread, sleep_aligned
from sundog.errors import NotPermitted, SundogError
from sundog.messages import msg
from sundog.polling import wait_until_async
from sundog.resource._callers.activity_checks import probe_command
from sundog.resource._callers.observation import Evidence, Observation
from sundog.system import host_speed
from sundog.units import RUNNING, Unit, UnitStatus

_HALT_CHECK_INTERVAL_S = 1.0
#: A start method waits 15 s for its permit, and a group's stop should not wait longer either.
_RECORD_S = 6.0
_COMMANDS_S = 3.0
_POLL_S = 0.02


class ResourceStopContext(Coordinator, Protocol):
    group_runner: GroupRunner
    stray_scanner: StrayScanner


class ResourceStops:
    def __init__(self, daemon: ResourceStopContext, host: HostOperations) -> None:
        self._daemon = daemon
        self._host = host
        self._commands: dict[Unit, bool] = {}  # not yet in the ledger: whether the last command was a stop
        self._is_watching = False
        self._has_core = asyncio.Event()  # the core must learn what runs here before it gets a request

    def list_stopped(self, group: str) -> Collection[str]:
        """Return the resources that are stopped on request, without their dependents."""
        pending = (unit.resource for unit in self._commands if unit.group == group)
        return {*self._find_entry(group).list_stop_records(), *pending}

    def list_halted(self, group: str) -> Collection[str]:
        entry = self._find_entry(group)
        return entry.stop_records.keys() - entry.list_stop_records().keys()

    def follow(self) -> None:
        """Apply a new ledger or configuration."""
        self._has_core.set()
        self._daemon.group_runner.follow_stop_records()
        if self._daemon.node.ledger.maintenance and not self._is_watching:
            self._is_watching = True
            self._daemon.start_task(self._watch_suspended())

    async def catch_up(self, group: str, is_planned: bool = False) -> str:
        """Record what operators have done to the group so far, because it is about to stop.

        Return why a stop that `is_planned` must not begin, or "".
        """
        recordable = self._list_recordable([group])
        suspended = self._list_suspended([group]) if is_planned else recordable
        obstacles = {unit: _describe_unknown(unit) for unit in suspended}

        async def examine(unit: Unit) -> None:
            if unit not in recordable:
                with suppress(SundogError):
                    obstacles[unit] = await self._describe_down(unit)
            elif await self._record_halt(unit):
                del obstacles[unit]

        async def record() -> None:
            await asyncio.gather(self._daemon.group_runner.examine_commands(), *map(examine, suspended))
            while any(unit.group == group for unit in self._commands):
                await asyncio.sleep(_POLL_S)

        with suppress(asyncio.TimeoutError, SundogError):
            await asyncio.wait_for(record(), host_speed.scale(_RECORD_S))
        if any(unit.group == group for unit in self._commands):
            return msg("the stop or start of a resource is not in the ledger yet")
        return next(filter(None, obstacles.values()), "")

    async def _describe_down(self, unit: Unit) -> str:
        """Return the obstacle if a suspended resource is down, which the group's next start could not leave off."""
        group = self._daemon.group_runner.snapshots.latest[unit.group].group
        if not (await self.observe(group, unit.resource)).is_down:
            return ""
        return msg(
            "{name} is down during its suspension, and the group cannot start without it; start it, or end "
            "the suspension",
            name=unit.resource,
        )

    async def observe(self, group: Group, name: str) -> Observation:
        """Observe a resource of a group that is active here. Raises SundogError.

        An operator's probe counts while the resource's unit runs, and otherwise only if it is trusted.
        """
        daemon = self._daemon
        resource = next(resource for resource in group.resources if resource.name == name)
        status = daemon.group_runner.snapshots.require(group.name).states.get(resource.unit(group.name))
        trusts_probe = status == UnitStatus(RUNNING) or daemon.stray_scanner.probes.is_trusted(group.name, resource)
        evidence = Evidence(trusts_probe=trusts_probe, known=self._find_entry(group.name).identities)
        observation: Observation = await in_thread(daemon.loop, partial(self._host.observe, group, resource, evidence))
        return observation

    def _find_entry(self, group: str) -> GroupEntry:
        return self._daemon.node.ledger.groups.get(group, NEW_ENTRY)

    # ---- commands to the service manager

    def take_disable(self, unit: Unit) -> SundogError | None:
        """Take an operator's disabling of a unit as a request to stop its resource. Return the refusal, if any."""
        group = self._daemon.group_runner.snapshots.latest[unit.group].group
        refusal = find_refusal(group, unit.resource, True, self._daemon.node.ledger)
        if refusal is None:
            self._pass_on(unit, is_stop=True)
        return refusal

    async def take_enable(self, unit: Unit) -> None:
        """Before a start method asks for its permit, request the start if an operator has enabled the unit."""
        if unit in self._daemon.group_runner.snapshots.latest[unit.group].left_disabled:
            self._pass_on(unit, is_stop=False)
            with suppress(SundogError, asyncio.TimeoutError):
                await asyncio.wait_for(in_thread(self._daemon.loop, partial(self._make_temporary, unit)), _COMMANDS_S)
            await wait_until_async(lambda: unit not in self._commands, host_speed.scale(_RECORD_S), _POLL_S)

    def _make_temporary(self, unit: Unit) -> None:
        """The operator may have enabled the unit permanently, and no unit may start at a boot."""
        self._host.manager.start([unit])
        self._host.manager.disable_at_boot([unit])

    def _pass_on(self, unit: Unit, is_stop: bool) -> None:
        text = msg(
            "requested with {program}: {request} resource {group}.{resource}",
            program=platforms.current().commands.program(),
            request=describe_request("stop" if is_stop else "start"),
            group=unit.group,
            resource=unit.resource,
        )
        self._daemon.log("ASKED", "notice", text, group=unit.group)
        if unit not in self._commands:
            self._daemon.start_task(self._send_commands(unit))
        self._commands[unit] = is_stop
        self._daemon.group_runner.follow_stop_records()

    async def _send_commands(self, unit: Unit) -> None:
        author = f"{platforms.current().commands.program()} on {self._daemon.name}"
        answered = None
        await self._has_core.wait()
        while (is_stop := self._commands[unit]) != answered:
            try:
                await self._send(unit.group, unit.resource, is_stop, StopRecord("", author, _read_time()))
            except NotPermitted as refusal:
                if refusal.code == codes.NO_LEADER:
                    answered = None
                    await asyncio.sleep(_POLL_S)
                    continue
                self._daemon.log("DENIED", "notice", str(refusal), group=unit.group)
            answered = is_stop
        del self._commands[unit]
        self._daemon.group_runner.follow_stop_records()

    async def _send(self, group: str, name: str, is_stop: bool, record: StopRecord) -> None:
        """Send a request, and wait until this node's ledger has its result. Raises NotPermitted."""
        await self._daemon.request(SwitchResource(group, name, is_stop, record, may_overrule=True))
        await wait_until_async(
            lambda: (name in self._find_entry(group).stop_records) == is_stop,
            self._daemon.cluster.timing.timeout_s,
            _POLL_S,
        )

    # ---- suspended resources

    async def _watch_suspended(self) -> None:
        """Check each resource by itself, because a zone can make the check of a resource in it hang."""
        daemon = self._daemon
        due_at: dict[Unit, float] = {}
        checked_in: dict[Unit, UnitStatus | None] = {}  # the state of each unit at its last check

        async def check(unit: Unit, next_at: float) -> None:
            await self._record_halt(unit)
            due_at[unit] = next_at

        while daemon.node.ledger.maintenance:
            await sleep_aligned(host_speed.scale(_HALT_CHECK_INTERVAL_S))
            now = daemon.loop.time()
            for unit, resource in self._list_recordable(daemon.group_runner.active()).items():
                status = daemon.group_runner.snapshots.latest[unit.group].states.get(unit)
                has_changed = status != checked_in.get(unit) and due_at.get(unit) != math.inf
                if has_changed or now >= due_at.get(unit, now):
                    due_at[unit] = math.inf
                    checked_in[unit] = status
                    # While the unit keeps its state, an operator's probe runs no more often than for the health check.
                    daemon.start_task(check(unit, now + (resource.watch.every_s if probe_command(resource) else 0)))
        self._is_watching = False

    def _list_suspended(self, groups: Collection[str]) -> dict[Unit, Resource]:
        """Return the resources that are suspended by name, unless an operation concerns them."""
        ledger = self._daemon.node.ledger
        snapshots = self._daemon.group_runner.snapshots.latest
        return {
            resource.unit(group): resource
            for group in groups
            if group in snapshots and snapshots[group].suspended
            for resource in snapshots[group].checked_group.resources
            if maintenance.find_part_suspension(ledger.maintenance, group, resource.name) is not None
            and snapshots[group].find_phase(resource.name) == ACTIVE
        }

    def _list_recordable(self, groups: Collection[str]) -> dict[Unit, Resource]:
        """Return those of them that can stay off while their group runs."""
        snapshots = self._daemon.group_runner.snapshots.latest
        return {
            unit: resource
            for unit, resource in self._list_suspended(groups).items()
            if find_refusal(snapshots[unit.group].group, resource.name, True, self._daemon.node.ledger) is None
        }

    async def _record_halt(self, unit: Unit) -> bool:
        """Record whether a suspended resource is down. Return False if that is unknown, or has no record."""
        daemon = self._daemon
        epoch = self._find_entry(unit.group).epoch
        with suppress(SundogError):
            group = daemon.group_runner.snapshots.require(unit.group).group
            is_down = (await self.observe(group, unit.resource)).is_down
            if is_down == (unit.resource in self._find_entry(unit.group).stop_records):
                return True
            if await in_thread(daemon.loop, self._host.manager.is_coordinator_disabled):
                return True  # a shutdown stops every resource
            suspension = maintenance.find_part_suspension(daemon.node.ledger.maintenance, unit.group, unit.resource)
            if suspension is not None and unit in self._list_recordable([unit.group]):
                record = StopRecord(suspension.reason, suspension.by, _read_time(), epoch)
                await self._send(unit.group, unit.resource, is_down, record)
            return True
        return False


def _describe_unknown(unit: Unit) -> str:
    return msg(
        "the suspended resource {name} could not be checked; try again, or end its suspension",
        name=unit.resource,
    )


def _read_time() -> int:
    return int(runtime.current().time())

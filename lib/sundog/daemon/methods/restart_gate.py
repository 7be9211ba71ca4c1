"""Applies Sundog's recovery rules to the restarts that the service manager makes on its own.

The service manager restarts a unit as soon as its processes exit, and the start method then asks for its permit. The
core counts that restart against `recovery.restarts`, or refuses it because the resource is suspended or has reached its
restart limit. A refused resource stays stopped and counts as unhealthy, so the normal recovery takes over.

Three kinds of start are not counted: those that the coordinator has ordered, those of dependents that follow a restart,
and those that an operator requests from the service manager.
"""

from collections.abc import Mapping
from typing import Protocol

from sundog import platforms
from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.core.messages import effects, events
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups._snapshots import GroupSnapshot
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.restart_tracking import HAS_STOPPED, RESTARTS_USED_UP
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.errors import NotPermitted, SundogError
from sundog.messages import msg
from sundog.platforms.service_manager import StartRecord
from sundog.units import STOPPED, UnitStatus

_REASONS = {
    effects.SUSPENDED: HAS_STOPPED,
    effects.COPY_ELSEWHERE: HAS_STOPPED,
    effects.RESTART_LIMIT_REACHED: RESTARTS_USED_UP,
}


class RestartGateContext(Coordinator, Protocol):
    group_runner: GroupRunner
    health_tracker: HealthTracker


class RestartGate:
    def __init__(self, daemon: RestartGateContext) -> None:
        self._daemon = daemon
        self._answer: effects.AnswerRestart | None = None
        self._asked_in: dict[tuple[str, str], str] = {}  # the occasion of the last request

    async def refusal(self, group: str, name: str) -> str:
        """Return why this start method must leave its unit stopped, or "" if it may ask for its permit.

        Raises NotPermitted if the refusal counts as a failed start.
        """
        snapshot = self._daemon.group_runner.snapshots.latest.get(group)
        resource = snapshot.group.find_resource(name) if snapshot else None
        if (
            snapshot is None
            or resource is None
            or name not in snapshot.started
            or not load_type_or_defaults(resource.type).is_restarted_on_exit(resource.params)
        ):
            return ""
        unit = resource.unit(group)
        if snapshot.states.get(unit) == UnitStatus(STOPPED):
            return ""  # an operator has started it
        unit_name = self._daemon.group_runner.manager.name_of(unit)
        record = (await self.read_starts(unit_name)).get(unit_name, StartRecord())
        # The service manager may retry a failed start method, and may treat a refusal as a failure.
        is_retry = record.occasion_id == self._asked_in.get((group, name))
        self._asked_in[group, name] = record.occasion_id
        withheld = self._daemon.group_runner.snapshots.latest.get(group, snapshot).withheld
        if name in withheld:
            return withheld[name] if is_retry else ""
        if record.is_operators_request or is_retry and record.occasion_id:
            return ""
        reason = self.count_restart(group, name)
        if reason and not self.withhold(snapshot, name, reason):
            command = platforms.current().commands.show_log(unit_name)
            raise NotPermitted(
                msg("{name} is not restarted: {reason}", name=name, reason=reason),
                msg("find out why it stops: {command}", command=command),
            )
        return reason

    async def read_starts(self, *names: str) -> Mapping[str, StartRecord]:
        """Return the records, or nothing if the service manager does not respond. A restart is then counted."""
        execution = self._daemon.group_runner
        try:
            return await self._daemon.loop.run_in_executor(execution.pool, execution.manager.read_starts, names)
        except SundogError:
            return {}

    def count_restart(self, group: str, name: str) -> str:
        """Have the core count one restart. Return the reason if the core refuses the restart, otherwise ""."""
        self._answer = None
        self._daemon.submit(events.RestartRequested(group, name))
        # The core gives no answer only on a host that is about to be reset, and such a host grants no permit either.
        return _REASONS.get(self._answer.refusal, "") if self._answer is not None else ""

    def handle_answer(self, effect: effects.AnswerRestart) -> None:
        self._answer = effect

    def withhold(self, track: GroupSnapshot, name: str, reason: str) -> bool:
        """Keep the resource stopped and report it as unhealthy.

        Return False if the group cannot stay online without it.
        """
        daemon = self._daemon
        if not daemon.group_runner.withhold(track.group.name, name, reason):
            return False
        daemon.health_tracker.record_withheld(track.group.name, name)
        return True

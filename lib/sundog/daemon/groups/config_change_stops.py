"""Stops the running resources that a new configuration changes or removes, before this node activates that
configuration.

The resources are stopped through their old units. `GroupRunner.reconfigure` starts them through the new ones.
"""

import asyncio
from collections.abc import Callable, Collection, Mapping, Sequence
from typing import NamedTuple

from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.model import Cluster, Group, Resource
from sundog.core.ledger.maintenance import MaintenanceRecords, find_suspension, suspended_parts
from sundog.core.recovery.retries import pause_s
from sundog.daemon.groups._stop_patience import StopPatience
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.state_machine import ACTIVE, HELD, IDLE, PAUSED
from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.system import host_speed
from sundog.units import RUNNING, STOPPED, UnitStatus

_POLL_S = 0.02
_PATIENCE_POLL_S = 0.5
_LONGEST_PAUSE_S = 86400.0


class StopFailed(ConfigProblem):
    """A changed resource did not stop. Its group keeps running with the previous configuration."""

    def __init__(self, group: str, reason: str) -> None:
        super().__init__(
            msg("group {group} cannot stop the resources that change: {reason}", group=group, reason=reason),
            msg("run 'sundog rollback', or 'sundog group restart {group}'", group=group),
        )
        self.group = group


class _FailedAttempt(NamedTuple):
    version: int  # of the configuration
    error: StopFailed
    failures: int  # since the last success
    retry_at: float


def _list_start_commands(group: Group) -> set[str]:
    return {command for resource in group.resources if (command := getattr(resource.params, "start", None))}


def _is_replaced_oneshot(resource: Resource, new: Group) -> bool:
    """Return whether a one-shot gets another start command. Its new stop command may then undo something else."""
    start = getattr((new.find_resource(resource.name) or resource).params, "start", None)
    is_oneshot = load_type_or_defaults(resource.type).is_oneshot(resource.params)
    return is_oneshot and start != getattr(resource.params, "start", None)


class ResourcePauser:
    def __init__(self, execution: GroupRunner, maintenance: Callable[[], MaintenanceRecords]) -> None:
        self._group_runner = execution
        self._maintenance = maintenance
        self._failed: _FailedAttempt | None = None

    async def stop(self, version: int, resources: Mapping[str, Sequence[str]], new: Cluster | None = None) -> None:
        """Wait until each group has stopped these resources or has left this node. Raises StopFailed.

        Each attempt interrupts the dependents. A failed stop is therefore repeated only after a pause that doubles from
        20 s, which leaves time for a rollback. A new version is tried at once. The other groups stop only when that
        group has stopped, and a suspension of any of them holds the attempts.
        """
        loop = asyncio.get_running_loop()
        failed = self._failed
        batches = [list(resources)]
        if failed is not None and failed.error.group in resources:
            is_early = failed.version == version and loop.time() < failed.retry_at
            if is_early or self._is_any_suspended(resources):
                raise failed.error.with_traceback(None)
            batches.insert(0, [failed.error.group])
        for groups in batches:
            error = await self._stop_together({group: resources[group] for group in groups}, new)
            if error is not None:
                for group in resources:
                    self._group_runner.resume(group)
                failures = 1 if failed is None else failed.failures + 1
                retry_at = loop.time() + host_speed.scale(pause_s(failures + 1, _LONGEST_PAUSE_S))
                self._failed = _FailedAttempt(version, error, failures, retry_at)
                raise error
        self._failed = None

    async def _stop_together(self, resources: Mapping[str, Sequence[str]], new: Cluster | None) -> StopFailed | None:
        """Return when all these groups are paused at the same time, or with the first failure."""
        loop = asyncio.get_running_loop()
        for group in resources:
            await self._wait_until_settled(group)  # the others keep serving meanwhile
        patience = StopPatience()
        while True:
            patience.begin_round(loop.time())
            stops = {group: loop.create_task(self._stop(group, names, new)) for group, names in resources.items()}
            try:
                while stops and (await asyncio.wait(stops.values(), timeout=host_speed.scale(_PATIENCE_POLL_S)))[1]:
                    ended = [group for group, stop in stops.items() if stop.done()]
                    has_failed = any(stops[group].result() for group in ended)
                    for group in ended if has_failed else patience.list_overdue(loop.time(), ended):
                        self._group_runner.resume(group)
            finally:
                for stop in stops.values():
                    stop.cancel()
            for group, stop in stops.items():
                if stop.result():
                    return StopFailed(group, stop.result())
            if self._are_at_rest(resources):
                return None
            patience.list_overdue(loop.time(), stops)  # the last stop counts too

    def _are_at_rest(self, groups: Collection[str]) -> bool:
        return all(self._group_runner.tracks[name].phase in (PAUSED, IDLE) for name in groups)

    def _is_any_suspended(self, resources: Mapping[str, Sequence[str]]) -> bool:
        """A change stops nothing that is suspended, and a suspension may have begun since the change was accepted."""
        records = self._maintenance()
        return any(
            find_suspension(records, group) is not None or not suspended_parts(records, group).isdisjoint(names)
            for group, names in resources.items()
        )

    async def _stop(self, group: str, names: Sequence[str], new: Cluster | None) -> str:
        """Stop these resources of one group. Return the reason if that fails, otherwise ""."""
        track = self._group_runner.tracks[group]
        kept = {resource.name for resource in (track.group if new is None else new.groups[group]).resources}
        removed = set(names) - kept if all(map(track.has_resource, kept)) else set()  # otherwise they may be renamed
        await self._wait_until_settled(group)
        while track.phase in (ACTIVE, PAUSED) and not track.has_paused(names):
            self._group_runner.pause(group, names, removed, () if new is None else self._list_leaving(group, new))
            await self._wait_until_settled(group)
            if track.pause_failure:
                return track.pause_failure
        return msg("it has failed on this host") if track.phase == HELD else ""

    def _list_leaving(self, group: str, new: Cluster) -> list[str]:
        """Return the resources whose stop must be proven now: they lose their unit, or another group takes them over.

        One that has never started may just be removed, so that its change can be rolled back.
        """
        tracks = self._group_runner.tracks
        staying = {resource.unit(group) for resource in new.groups[group].resources} | tracks[
            group
        ].additions.never_started
        taken: set[str] = set()
        for name in new.groups.keys() - {group}:
            before = _list_start_commands(tracks[name].group) if name in tracks else set()
            taken |= _list_start_commands(new.groups[name]) - before
        return [
            resource.name
            for resource in tracks[group].group.resources
            if resource.unit(group) not in staying
            or getattr(resource.params, "start", None) in taken
            or (
                tracks[group].states.get(resource.unit(group), UnitStatus(STOPPED)).state == RUNNING
                and _is_replaced_oneshot(resource, new.groups[group])
            )
        ]

    async def _wait_until_settled(self, group: str) -> None:
        while not self._group_runner.is_settled(group):
            await asyncio.sleep(host_speed.scale(_POLL_S))

    async def wait_for_stops(self, groups: Collection[str]) -> None:
        """Wait for the paused groups that began a full stop.

        They must finish it with the configuration that started them.
        """
        while not self._are_at_rest(groups):
            await asyncio.sleep(host_speed.scale(_POLL_S))

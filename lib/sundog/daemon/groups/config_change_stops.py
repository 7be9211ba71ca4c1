"""Stops the running resources that a new configuration changes or removes, before this node activates that
configuration.

The resources are stopped through their old units. `GroupRunner.reconfigure` starts them through the new ones.
"""

import asyncio
from typing import Callable, Collection, Mapping, NamedTuple, Optional, Sequence

from sundog.config.model import Cluster
from sundog.core.ledger.maintenance import MaintenanceRecords, find_suspension, suspended_parts
from sundog.core.recovery.retries import pause_s
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.state_machine import ACTIVE, HELD, IDLE, PAUSED
from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.system import host_speed

_POLL_S = 0.02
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


class ResourcePauser:
    def __init__(self, execution: GroupRunner, maintenance: Callable[[], MaintenanceRecords] = dict) -> None:
        self._execution = execution
        self._maintenance = maintenance
        self._failed: Optional[_FailedAttempt] = None

    async def stop(self, version: int, resources: Mapping[str, Sequence[str]], new: Optional[Cluster] = None) -> None:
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
            reasons = await asyncio.gather(*(self._stop(group, resources[group], new) for group in groups))
            error = next((StopFailed(group, reason) for group, reason in zip(groups, reasons) if reason), None)
            if error is not None:
                for group in resources:
                    self._execution.resume(group)
                failures = 1 if failed is None else failed.failures + 1
                retry_at = loop.time() + host_speed.scale(pause_s(failures + 1, _LONGEST_PAUSE_S))
                self._failed = _FailedAttempt(version, error, failures, retry_at)
                raise error
        self._failed = None

    def _is_any_suspended(self, resources: Mapping[str, Sequence[str]]) -> bool:
        """A change stops nothing that is suspended, and a suspension may have begun since the change was accepted."""
        records = self._maintenance()
        return any(
            find_suspension(records, group) is not None or not suspended_parts(records, group).isdisjoint(names)
            for group, names in resources.items()
        )

    async def _stop(self, group: str, names: Sequence[str], new: Optional[Cluster]) -> str:
        """Stop these resources of one group. Return the reason if that fails, otherwise ""."""
        track = self._execution.tracks[group]
        kept = {one.name for one in (track.group if new is None else new.groups[group]).resources}
        removed = set(names) - kept if all(map(track.has_resource, kept)) else set()  # otherwise they may be renamed
        await self._wait_until_settled(group)
        while track.phase in (ACTIVE, PAUSED) and not track.has_paused(names):
            self._execution.pause(group, names, removed)
            await self._wait_until_settled(group)
            if track.pause_failure:
                return track.pause_failure
        return msg("it has failed on this host") if track.phase == HELD else ""

    async def _wait_until_settled(self, group: str) -> None:
        while not self._execution.is_settled(group):
            await asyncio.sleep(host_speed.scale(_POLL_S))

    async def wait_for_stops(self, groups: Collection[str]) -> None:
        """Wait for the paused groups that began a full stop.

        They must finish it with the configuration that started them.
        """
        while any(self._execution.tracks[name].phase not in (PAUSED, IDLE) for name in groups):
            await asyncio.sleep(host_speed.scale(_POLL_S))

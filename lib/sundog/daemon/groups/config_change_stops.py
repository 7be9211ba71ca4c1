"""Stops the running resources that a new configuration changes or removes, before this node activates that
configuration.

The resources are stopped through their old units. `GroupExecutor.reconfigure` starts them through the new ones.
"""

import asyncio
from typing import Collection, Mapping, Optional, Sequence

from sundog.config.model import Cluster
from sundog.daemon.groups.execution import GroupExecutor
from sundog.daemon.groups.state_machine import ACTIVE, HELD, IDLE, PAUSED
from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.system import host_speed

_POLL_S = 0.02


class StopFailed(ConfigProblem):
    """A changed resource did not stop. Its group keeps running with the previous configuration."""

    def __init__(self, group: str, reason: str) -> None:
        super().__init__(
            msg("group {group} cannot stop the resources that change: {reason}", group=group, reason=reason),
            msg("run 'sundog rollback', or 'sundog group restart {group}'", group=group),
        )
        self.group = group


class ResourcePauser:
    def __init__(self, execution: GroupExecutor) -> None:
        self._execution = execution
        self._failure: Optional[tuple[int, StopFailed]] = None  # with the configuration's version

    async def stop(self, version: int, resources: Mapping[str, Sequence[str]], new: Optional[Cluster] = None) -> None:
        """Wait until each group has stopped these resources or has left this node. Raises StopFailed.

        A failed stop is not repeated for the same version, because each attempt interrupts the dependents.
        """
        if self._failure is not None and self._failure[0] == version and self._failure[1].group in resources:
            raise self._failure[1]
        reasons = await asyncio.gather(*(self._stop(group, names, new) for group, names in resources.items()))
        for group, reason in zip(resources, reasons):
            if reason:
                for other in resources:
                    self._execution.resume(other)
                self._failure = version, StopFailed(group, reason)
                raise self._failure[1]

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

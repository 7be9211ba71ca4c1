"""Carries out the steps that daemon/groups/_stop/stop_ladder.py chooses, and writes each of them to the journal."""

import asyncio
import contextlib
from collections.abc import Callable
from functools import partial
from typing import Any

from sundog import polling
from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.model import Group, Resource
from sundog.daemon.groups._stop.direct_stops import RETRY_INTERVAL_S, DirectStopper, DirectStopResult
from sundog.daemon.groups._stop.layered_stop import RETRY_PERIOD_S
from sundog.daemon.groups._stop.stop_forces import StopForces
from sundog.daemon.groups._stop.stop_ladder import ForcedStop, StartKill, find_zone, has_processes
from sundog.daemon.groups.state_machine_types import DirectStop
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.kinds import CommandRefused
from sundog.messages import join, msg
from sundog.platforms.processes import ProcessStuck
from sundog.resource._callers.observation import Evidence, Presence
from sundog.system.run import CommandMissing, CommandNotRun
from sundog.units import Unit

#: Further holders of one step are only counted in the journal.
MAX_LOGGED_HOLDERS = 20
#: The time that an application's own stop gets to end a slow start, before that start is killed.
_OWN_STOP_S = 10.0


class _StopUnproven(SundogError):
    """Nothing of the resource is seen, but its own stop has not succeeded."""


class ForcedStopper(DirectStopper):
    """A direct stopper that also takes the orders `ForcedStop` and `StartKill`.

    If an application's own stop fails, an observation of the resource decides what that means.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        sweep: Callable[[str, str], None],
        host: StopForces,
        log: Callable[..., None],
        without_released: Callable[[Group], Group],
        is_left_to_operator: Callable[[Unit], bool],
    ) -> None:
        super().__init__(loop, sweep)
        self.confirmed: set[Unit] = set()  # an operator has confirmed their stops, and they have not started since
        self._host = host
        self._log = log
        self._without_released = without_released
        self._is_left_to_operator = is_left_to_operator

    async def stop_resources(self, group: Group, order: DirectStop) -> DirectStopResult:
        if isinstance(order, StartKill):
            await self._kill_start(group, order)
            return DirectStopResult("", "", False)
        if not isinstance(order, ForcedStop):
            return await super().stop_resources(group, order)
        resource = next(candidate for candidate in group.resources if candidate.name in order.resources)
        async with self.locks.setdefault(group.name, asyncio.Lock()):
            try:
                await self._force(group, resource, order)
            except SundogError as error:
                reason = msg("{resource}: {error}", resource=resource.name, error=str(error))
                is_final = isinstance(error, ProcessStuck)
                return DirectStopResult(reason, resource.name, is_final, str(error), isinstance(error, _StopUnproven))
        return DirectStopResult("", "", False)

    async def _stop_leftovers(self, group: Group, name: str) -> None:
        """Run the resource's own stop, whose failure is none if the resource has stopped. Raises SundogError."""
        try:
            await self.stop_resource(group.name, name)
        except SundogError as error:
            resource = group.find_resource(name)
            if resource is None or not has_processes(resource) or isinstance(error, ProcessStuck):
                raise
            await self._judge_failure(group, resource, error)

    async def _judge_failure(self, group: Group, resource: Resource, error: SundogError) -> None:
        """Raise the error of a failed stop, or _StopUnproven, unless the resource has stopped."""
        unit = resource.unit(group.name)
        may_have_copy = not isinstance(error, CommandRefused) and self._is_left_to_operator(unit)
        evidence = Evidence(has_stop_failed=unit not in self.confirmed, may_have_copy=may_have_copy)
        try:
            presence = (await self._call(partial(self._host.observe, evidence=evidence), group, resource)).presence
        except SundogError:
            presence = Presence.ACTIVE
        if presence is not Presence.STOPPED:
            raise error if presence is Presence.ACTIVE else _StopUnproven(error.what)

    async def _kill_start(self, group: Group, order: StartKill) -> None:
        """A kill that fails is no failure of the stop, which then waits for the start's own timeout."""
        resource = self._without_released(group).find_resource(order.resources[0])
        try:
            if resource is None or not (
                order.is_urgent or await self._call(self._host.can_kill_start, group, resource)
            ):
                return
        except SundogError:
            return
        text = msg(
            "the start of {resource} of group {group} delays a stop, so it is killed",
            resource=resource.name,
            group=group.name,
        )
        self._write_entry(group, text)
        own_stop = None
        if load_type_or_defaults(
            resource.type
        ).IN_CONTRACT:  # a zone, an agent or a service cannot stop while it starts
            own_stop = self.loop.create_task(super().stop_resources(group, order))
            await asyncio.wait([own_stop], timeout=_OWN_STOP_S)
        with contextlib.suppress(SundogError):
            await self._call(self._host.kill_unit, group, resource)
            await self._call(self._host.kill_other_processes, group, resource)
        if own_stop is not None:
            await own_stop  # it ran beside the start, so its result proves nothing

    async def _force(self, group: Group, resource: Resource, order: ForcedStop) -> None:
        """Remove what keeps the resource from stopping, and repeat its own stop. Raises SundogError."""
        if self._without_released(group).find_resource(resource.name) is None:
            return  # it leaves the cluster, and keeps running
        if not has_processes(resource):
            await self._stop_without_holders(group, resource)
            return
        if not order.is_repeated:
            self._write_entry(group, _describe_kill(group, resource, order))
        if order.ends_with_zone:
            with contextlib.suppress(SundogError):  # the halt of the zone ends what survives
                await self._call(self._host.kill_unit, group, resource)
            return
        await self._call(self._host.kill_unit, group, resource)
        await self._call(self._host.kill_other_processes, group, resource)
        await self._stop_leftovers(group, resource.name)
        if resource.name in self._host.list_unproven(group):
            await self._judge_failure(group, resource, SundogError(msg("its stop command has failed")))

    async def _stop_without_holders(self, group: Group, resource: Resource) -> None:
        """End the resource's holders, and stop it. If that fails, unmount it by force. Raises SundogError."""
        for holder in await self._free_storage(self._host.end_holders, group, resource):
            text = msg(
                "ended what kept {resource} of group {group} from stopping: {holder}",
                resource=resource.name,
                group=group.name,
                holder=holder,
            )
            self._write_entry(group, text)
        try:
            await self.stop_resource(group.name, resource.name)
        except SundogError:
            holders = await self._free_storage(self._host.force_unmount, group, resource)
            if not holders:
                raise
            text = msg(
                "{resource} of group {group} did not stop, so it is unmounted by force: {holders}",
                resource=resource.name,
                group=group.name,
                holders=join(", ", holders),
            )
            self._write_entry(group, text)
            await self.stop_resource(group.name, resource.name)

    async def _free_storage(self, step: Callable[..., None], group: Group, resource: Resource) -> list[str]:
        """Run a step against the resource's holders, and return their descriptions for the journal."""
        holders: list[str] = []
        with contextlib.suppress(SundogError):  # the next stop shows whether a holder is left
            await self._call(partial(step, report=holders.append), group, resource)
        listed = holders[:MAX_LOGGED_HOLDERS]
        if len(holders) > len(listed):
            listed.append(msg("{count} more processes use it", count=len(holders) - len(listed)))
        return listed

    def _write_entry(self, group: Group, text: str) -> None:
        self._log("STOP-FORCED", "warning", text, group=group.name)

    async def _call(self, step: Callable[[Group, Resource], Any], group: Group, resource: Resource) -> Any:
        """Run a step in a thread. Like a direct stop, it is retried while the host cannot create a process."""
        async for _ in polling.attempts_async(RETRY_PERIOD_S, RETRY_INTERVAL_S):
            try:
                return await in_thread(self.loop, partial(step, group, resource))
            except CommandMissing:
                raise
            except CommandNotRun as error:
                last_error = error
        raise last_error


def _describe_kill(group: Group, resource: Resource, order: ForcedStop) -> str:
    if order.ends_with_zone:
        return msg(
            "{resource} of group {group} did not stop, and ends with zone {zone}: {reason}",
            resource=resource.name,
            group=group.name,
            zone=find_zone(resource),
            reason=order.reason,
        )
    return msg(
        "{resource} of group {group} did not stop, so its processes are killed: {reason}",
        resource=resource.name,
        group=group.name,
        reason=order.reason,
    )

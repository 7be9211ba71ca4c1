"""Stops the copies that have started before something that they need, so that a start does not adopt them.

Starts are idempotent, so a start takes over whatever an operator has started by hand. That is right only if the copy
has had everything that it needs. A server that has started without its pool has loaded no data. It would serve that
empty state, and save it over the real data, at the latest when it stops.

Every start on every path asks for a permit, so the rule is applied there: before a resource becomes active, the active
copies of its dependents are stopped. Their own starts follow in the usual order. If the resource is active already, its
dependents keep running, unless a scan has seen one of them without it (local_scan.py).
"""

import asyncio
from collections.abc import Awaitable, Collection
from functools import partial
from typing import Protocol

from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.model import Group, Resource
from sundog.core.ledger.ledger import NEW_ENTRY
from sundog.core.recovery.retries import transitive_dependencies
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.state_machine import IDLE
from sundog.daemon.groups.state_machine_types import DirectStop, stop_order, with_dependents
from sundog.daemon.strays.found_strays import Key
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.daemon.tasks import in_thread
from sundog.errors import NotPermitted, SundogError
from sundog.messages import msg
from sundog.resource._callers.activity_checks import can_take_over_copy, has_activity_check
from sundog.resource._callers.observation import Evidence, Presence
from sundog.system import host_speed
from sundog.units import RUNNING

#: A method waits 15 s for a reply, so it is told after this long to ask again.
_REPLY_S = 2.0
#: A result that no method has fetched for this long belongs to a start that was killed.
_UNCLAIMED_S = 20.0
#: A check that hangs delays a start by this long. The last scan then counts.
_COPY_CHECK_S = 3.0
#: This check is made only if a copy is active, which is stopped unless the check succeeds.
_DEPENDENCY_CHECK_S = 30.0
#: The starts of one resource's dependencies share a check for as long as the scans do.
_CLEARED_S = 10.0


class EarlyCopyContext(Coordinator, Protocol):
    group_runner: GroupRunner


class EarlyCopies:
    def __init__(self, daemon: EarlyCopyContext, scanner: StrayScanner) -> None:
        self._daemon = daemon
        self._scanner = scanner
        self._results: dict[Key, asyncio.Future[str]] = {}  # by the resource that is about to start: a failure, or ""
        self._cleared_at: dict[Key, float] = {}  # when a dependent was found inactive, was stopped, or had no result

    def is_awaited(self, group: str, name: str) -> bool:
        """Return whether a start of the resource has been told to ask again."""
        return (group, name) in self._results

    def begin(self, group: str, name: str) -> bool:
        """Begin to check the dependents of a resource that has a permit. Return False if none needs a check."""
        key = (group, name)
        self._cleared_at.pop(key, None)
        self._scanner.register.missing_needs.pop(key, None)
        if key not in self._results and self._list_candidates(group, name):
            self._results[key] = self._daemon.loop.create_future()
            self._daemon.start_task(self._run(key))
        return key in self._results

    async def finish(self, group: str, name: str) -> bool:
        """Return whether the resource may start now. Raises NotPermitted if a copy has not stopped."""
        result = self._results[group, name]
        await asyncio.wait([result], timeout=_REPLY_S)
        if not result.done():
            return False
        self._forget((group, name), result)
        if result.result():
            raise NotPermitted(result.result(), msg("stop it by hand; see 'sundog status {group}'", group=group))
        return True

    async def describe_restarts(self, group: Group, active: Collection[str], running: Collection[str]) -> list[str]:
        """Return a warning for each `active` copy that a proposed group would stop. Sundog keeps `running` running."""
        warnings = []
        for copy in (resource for resource in group.resources if resource.name in active):
            needs = transitive_dependencies(group, copy).difference(running, active)
            for need in (resource for resource in group.resources if resource.name in needs):
                if not await self._is_present(group.name, need):
                    text = msg(
                        "group {group}: {name} is active without {need}, which it needs, so it is restarted",
                        group=group.name,
                        name=copy.name,
                        need=need.name,
                    )
                    warnings.append(text)
                    break
        return warnings

    def _forget(self, key: Key, result: "asyncio.Future[str]") -> None:
        if self._results.get(key) is result:
            del self._results[key]

    async def _run(self, key: Key) -> None:
        result = self._results[key]
        result.set_result(await self._stop_copies(*key))
        self._daemon.loop.call_later(_UNCLAIMED_S, self._forget, key, result)

    def _list_candidates(self, group: str, name: str) -> list[Resource]:
        """Return the dependents of which a copy may be active, in the order of a stop."""
        snapshot = self._daemon.group_runner.snapshots.latest.get(group)
        if snapshot is None or snapshot.phase == IDLE or snapshot.group.find_resource(name) is None:
            return []
        released = self._daemon.node.ledger.list_released(group)
        dependents = with_dependents(snapshot.group, name).difference([name], released)
        if not dependents:
            return []
        resources = {resource.name: resource for resource in snapshot.group.resources}
        own = {unit.resource for unit, status in snapshot.states.items() if status.state == RUNNING}
        # The stop of a zone ends what runs in it.
        zones = {zone for each in dependents for zone in resources[each].exclusive_names("zone")}
        return [
            resource
            for resource in (resources[each] for each in stop_order(snapshot.group) if each in dependents - own)
            if can_take_over_copy(resource)
            and (resource.exclusive_names("zone") or resource.zone_name not in zones)
            and not snapshot.is_down_suspended(resource.name)
            and not self._is_cleared((group, resource.name))
        ]

    def _is_cleared(self, key: Key) -> bool:
        is_recent = key in self._cleared_at and self._daemon.loop.time() < self._cleared_at[key] + _CLEARED_S
        return is_recent and key not in self._scanner.register.missing_needs

    async def _stop_copies(self, group: str, name: str) -> str:
        """Stop the copies that have started before this resource. Return why one has not stopped, or ""."""
        candidates = self._list_candidates(group, name)
        if not candidates:
            return ""
        definition = self._daemon.group_runner.snapshots.latest[group].group
        results = await asyncio.gather(*(self._is_copy_active(definition, resource) for resource in candidates))
        copies = [resource for resource, is_active in zip(candidates, results) if is_active]
        starting = definition.find_resource(name)
        if copies and starting is not None and await self._is_present(group, starting):
            missing_needs = self._scanner.register.missing_needs
            early = [copy.name for copy in copies if name in missing_needs.get((group, copy.name), ())]
            affected = set().union(*(with_dependents(definition, each) for each in early))
            copies = [copy for copy in copies if copy.name in affected]
        for copy in copies:
            try:
                await self._stop_copy(definition, copy, name)
            except SundogError as error:
                return msg(
                    "{name} has started without {need}, which it needs, and does not stop: {error}",
                    name=copy.name,
                    need=name,
                    error=error.what,
                )
        return ""

    async def _stop_copy(self, group: Group, copy: Resource, need: str) -> None:
        """Raises SundogError."""
        execution = self._daemon.group_runner
        must_kill = await self._has_gained_storage(group, copy)
        if copy not in self._list_candidates(group.name, need):
            return  # another start has stopped it, or the group has changed
        text = msg(
            "{name} of group {group} has started on {node} without {need}, which it needs, so it is stopped, and "
            "starts again in its turn",
            name=copy.name,
            group=group.name,
            node=self._daemon.name,
            need=need,
        )
        self._daemon.log("STRAY-STOPPED", "warning", text, group.name)
        if must_kill:
            await in_thread(self._daemon.loop, partial(execution.host.kill_other_processes, group, copy))
        order = DirectStop(group.name, 0, (copy.name,))
        failure = (await execution.direct_stopper.stop_resources(group, order)).detail
        if failure:
            raise SundogError(failure)
        if await self._check(self._is_active(group, copy, trusts_probe=False), _COPY_CHECK_S):
            raise SundogError(msg("it is still active"))
        self._record_cleared(group.name, copy)

    async def _has_gained_storage(self, group: Group, copy: Resource) -> bool:
        """Return whether an operator has mounted storage under the copy, to which an orderly stop might save."""
        missing = self._scanner.register.missing_needs.get((group.name, copy.name), ())
        needs = [need for need in group.resources if need.name in missing]
        storage = [need for need in needs if load_type_or_defaults(need.type).MAY_STORE_PROGRAMS]
        return any([await self._is_present(group.name, need) for need in storage])

    async def _is_copy_active(self, group: Group, resource: Resource) -> bool:
        check = self._is_active(group, resource, trusts_probe=not has_activity_check(resource))
        is_active = await self._check(check, _COPY_CHECK_S)
        if is_active is None:
            is_active = (group.name, resource.name) in self._scanner.register.missing_needs
        if not is_active:
            self._record_cleared(group.name, resource)
        return is_active

    async def _is_active(self, group: Group, resource: Resource, trusts_probe: bool) -> bool:
        """Raises SundogError."""
        known = self._daemon.node.ledger.groups.get(group.name, NEW_ENTRY).identities
        evidence = Evidence(trusts_probe=trusts_probe, known=known)
        observe = partial(self._daemon.group_runner.host.observe, group, resource, evidence)
        return (await in_thread(self._daemon.loop, observe)).presence is Presence.ACTIVE

    def _record_cleared(self, group: str, resource: Resource) -> None:
        self._cleared_at[group, resource.name] = self._daemon.loop.time()
        self._scanner.register.missing_needs.pop((group, resource.name), None)

    async def _is_present(self, group: str, resource: Resource) -> bool:
        return bool(await self._check(self._scanner.is_present(group, resource), _DEPENDENCY_CHECK_S))

    @staticmethod
    async def _check(check: Awaitable[bool | None], within_s: float) -> bool | None:
        try:
            return await asyncio.wait_for(check, host_speed.scale(within_s))
        except (TimeoutError, SundogError):
            return None

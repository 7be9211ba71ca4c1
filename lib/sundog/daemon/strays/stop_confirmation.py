"""Confirms stops with trusted probes: after the stop of a group, and before a resource is restarted in place.

The service manager knows only its own processes. A server that an operator has started by hand survives every stop.
"""

import asyncio
from collections.abc import Coroutine
from typing import Any, Protocol

from sundog import polling
from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.model import Group, Resource
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE
from sundog.core.placement import state_transitions
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups import progress
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.state_machine import IDLE
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.daemon.strays.probe_trust import probe_key
from sundog.errors import NotPermitted
from sundog.messages import join, msg
from sundog.resource._callers.activity_checks import probe_command

#: A server may still respond for a moment after its stop command has returned.
GRACE_S = 3.0
#: How long a stop waits for a negative probe, if a failed stop would not reset the host and `stop_timeout` is not set.
DEFAULT_WAIT_S = 15.0
_RETRY_S = 0.5
#: A start method waits 15 s for its permit.
_BEFORE_START_S = 8.0
_CHECK_S = 5.0
_UNPROVEN_S = 3.0


class StopConfirmationContext(Coordinator, Protocol):
    group_runner: GroupRunner
    is_shutting_down: bool
    rollout: ConfigRollout


class StopConfirmer:
    def __init__(self, daemon: StopConfirmationContext, scanner: StrayScanner) -> None:
        self._daemon = daemon
        self._scanner = scanner
        self._probes = scanner.probes

    def after_stop(self, group: Group, gentle: bool) -> Coroutine[Any, Any, str] | None:
        """Return the confirmation of a stop that has finished, or None if it needs none.

        The coroutine returns why the stop has failed, or "".
        """
        probed = [resource for resource in group.resources if self._probes.is_trusted(group.name, resource)]
        # A graceful stop applies to a healthy group, so it has stopped the cluster's own copies. A resource that is off
        # on request has none, but an operator may have started one.
        off = self._daemon.node.ledger.groups.get(group.name, NEW_ENTRY).find_stopped(group)
        own = {resource.name for resource in group.resources if gentle and resource.name not in off}
        missed = [
            resource
            for _, resource in self._scanner.targets([group.name])
            if resource.name not in own and load_type_or_defaults(resource.type).STOP_MAY_MISS_STRAYS
        ]
        if self._daemon.is_shutting_down or not (probed or missed):
            return None
        for probed_resource in probed:
            if probed_resource.name in own:
                self._probes.trust.record_graceful_stop(probe_key(group.name, probed_resource))
        return self._confirm(group.name, probed, missed, gentle, own)

    async def before_start(self, group: str, name: str) -> None:
        """Raise NotPermitted if a resource of an online group is about to be restarted although it still runs."""
        configured = self._daemon.rollout.cluster.groups.get(group)
        resource = configured.find_resource(name) if configured else None
        runs = False
        if resource is not None and self._is_online_here(group):
            result = (
                await self._probe(group, resource, _BEFORE_START_S)
                if self._probes.is_trusted(group, resource)
                else None
            )
            runs = (group, name) in self._scanner.refused if result is None else result
        if runs:
            self._scanner.refused.add((group, name))
        else:
            self._scanner.refused.discard((group, name))
        self._scanner.report()
        if runs:
            raise NotPermitted(
                msg(
                    "{name} is not started a second time: its probe reports that it runs outside the cluster", name=name
                ),
                msg("end its processes by hand"),
            )
        snapshot = self._daemon.group_runner.snapshots.latest.get(group)
        if resource is not None and probe_command(resource) and snapshot is not None and snapshot.phase != IDLE:
            await self._probes.record_start(group, resource)

    async def _confirm(
        self, group: str, probed: list[Resource], missed: list[Resource], gentle: bool, own: set[str]
    ) -> str:
        """Return why the stop has failed, or "".

        The stray reports reach the leader before the stop does, so that no other node starts the group in between.
        """
        checked = self._scanner.check([(group, resource) for resource in missed], _CHECK_S)
        confirmed = asyncio.gather(
            *(self._await_negative_probe(group, resource, gentle, resource.name in own) for resource in probed)
        )
        _, failures = await asyncio.gather(checked, confirmed)
        for missed_resource in missed:
            if missed_resource not in probed and not self._scanner.has_result((group, missed_resource.name)):
                self._scanner.warn_unchecked(group, missed_resource.name)
        return join("; ", (failure for failure in failures if failure))

    async def _await_negative_probe(self, group: str, resource: Resource, gentle: bool, was_own: bool) -> str:
        """Wait until the probe is negative, and return an error text if it stays positive.

        An unknown result does not fail the stop, unless the probe was positive before.
        """
        loop = self._daemon.loop
        key = (group, resource.name)
        began_at = loop.time()
        # A probe of the floating address may hang now that the address is gone, so only a proven one is awaited.
        within_s = None if self._probes.is_proven(group, resource) else GRACE_S + _UNPROVEN_S
        await self._probe(group, resource, within_s, was_own)
        self._scanner.report()
        while key in self._scanner.register.sightings:  # the scanner keeps probing
            if loop.time() >= began_at + self._limit_s(group, resource, gentle):
                return msg(
                    "{name}: its probe reports that it still runs after its stop; end its processes by hand",
                    name=resource.name,
                )
            await asyncio.sleep(_RETRY_S)
        return ""

    async def _probe(self, group: str, resource: Resource, within_s: float | None, gentle: bool = False) -> bool | None:
        """Record and return whether another copy runs. An unknown result neither withdraws nor renews a report."""
        try:
            is_positive = await asyncio.wait_for(self._stays_positive(resource), within_s)
        except TimeoutError:
            is_positive = None
        if is_positive is None:
            self._scanner.warn_unchecked(group, resource.name)
            return None
        runs = self._probes.evaluate_after_stop(group, resource, is_positive, gentle)
        self._scanner.record_probe(group, resource, runs)
        return runs

    def _limit_s(self, group: str, resource: Resource, gentle: bool) -> float:
        """Return how long to wait.

        If a failed stop resets the host, the operator gets the whole stop timeout to intervene.
        """
        daemon = self._daemon
        resets = not gentle and state_transitions.should_self_fence(daemon.cluster.recovery.on_stop_failed)
        is_set = getattr(resource.params, "stop_timeout", None) is not None
        if daemon.group_runner.shutting_down.is_set() or not (resets or is_set):
            return min(DEFAULT_WAIT_S, progress.kill_timeout_s(resource))
        snapshot = daemon.group_runner.snapshots.latest.get(group)
        return progress.kill_timeout_s(resource) * (snapshot.timeout_multiplier if snapshot else 1.0)

    async def _stays_positive(self, resource: Resource) -> bool | None:
        """Return whether the probe stays positive for the grace period, or None if its result is unknown."""
        async for _ in polling.attempts_async(GRACE_S, _RETRY_S):
            is_positive = await self._probes.run(resource)
            if not is_positive:
                return is_positive
        return True

    def _is_online_here(self, group: str) -> bool:
        entry = self._daemon.node.ledger.groups.get(group, NEW_ENTRY)
        return entry.state == ONLINE and entry.is_assigned_to(self._daemon.name, self._daemon.boot.boot_id)

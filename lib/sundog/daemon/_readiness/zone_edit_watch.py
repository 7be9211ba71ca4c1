"""Watches for changes that were made to the groups' zones with zonecfg or zadm on this node.

An edit belongs to the host, whether or not the group runs there, so its warning outlasts a move. It prevents a planned
move, but never reaches the core, and so never a failover.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Collection, Iterator
from functools import partial
from typing import TYPE_CHECKING, Protocol

from sundog.config.model import Resource
from sundog.core.group.readiness import WARNING, ZONE_EDITED, Finding
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups.host_operations import HostOperations
from sundog.daemon.tasks import SharedCheck, in_thread, sleep_aligned
from sundog.errors import SundogError
from sundog.health.health_check_problems import describe_zone_edit
from sundog.health.problem import Problem
from sundog.messages import msg

if TYPE_CHECKING:
    from sundog.resource.parts._zone.zone_edits import ZoneEdit

#: A check runs a command only for a zone whose configuration was written since the last one, or is edited.
_INTERVAL_S = 10.0
_FRESH_TIMEOUT_S = 4.0


class ZoneEditContext(Coordinator, Protocol):
    rollout: ConfigRollout


def describe_edit(zone: Resource, node: str) -> Finding:
    name = zone.params.zone
    text = msg("zone {zone} was changed with zonecfg on {node} only", zone=name, node=node)
    command = f"sundog zone add {name} --from {node}"
    remedy = msg("to keep the change, run '{command}'; to drop it, add --discard", command=command)
    return Finding(ZONE_EDITED, zone.name, WARNING, text, remedy)


class ZoneEditWatch:
    def __init__(self, daemon: ZoneEditContext, host: HostOperations) -> None:
        self._daemon = daemon
        self._host = host
        self._is_edited: dict[str, bool] = {}  # by zone; a check without a result leaves the entry as it is
        self._shared = SharedCheck(self._check)

    async def run(self) -> None:
        while True:
            await self._shared.join(self._daemon.rollout.cluster.groups)
            await sleep_aligned(_INTERVAL_S)

    async def check_now(self, names: Collection[str]) -> dict[str, list[Finding]]:
        """Return the edits in each of these groups. A check that is late has its earlier findings."""
        with contextlib.suppress(asyncio.TimeoutError):
            if any(map(self._list_zones, names)):
                await asyncio.wait_for(self._shared.join(names), _FRESH_TIMEOUT_S)
        return {name: self._list_findings(name) for name in names}

    async def read(self, zone: Resource, discarded: str = "") -> ZoneEdit:
        """Return the zone's newest edit, after dropping the one with the text `discarded`. Raises SundogError."""
        edit: ZoneEdit = await in_thread(self._daemon.loop, partial(self._host.read_zone_edit, zone, discarded))
        self._is_edited[zone.params.zone] = bool(edit.text)
        return edit

    def list_problems(self) -> Iterator[Problem]:
        daemon = self._daemon
        for group in daemon.rollout.cluster.groups if any(self._is_edited.values()) else ():
            for found in self._list_findings(group):
                yield describe_zone_edit(group, daemon.name, found)

    def _list_zones(self, name: str) -> list[Resource]:
        group = self._daemon.rollout.cluster.groups.get(name)
        if group is None or self._daemon.name not in group.nodes:
            return []
        return [resource for resource in group.resources if resource.exclusive_names("zone")]

    def _list_findings(self, group: str) -> list[Finding]:
        edited = (zone for zone in self._list_zones(group) if self._is_edited.get(zone.params.zone))
        return [describe_edit(zone, self._daemon.name) for zone in edited]

    async def _check(self, names: list[str]) -> None:
        def read_all(zones: list[Resource]) -> dict[str, bool]:
            results = {}
            for zone in zones:
                with contextlib.suppress(SundogError):
                    results[zone.params.zone] = bool(self._host.read_zone_edit(zone).text)
            return results

        if zones := [zone for name in names for zone in self._list_zones(name)]:
            with contextlib.suppress(SundogError):
                self._is_edited.update(await in_thread(self._daemon.loop, partial(read_all, zones)))

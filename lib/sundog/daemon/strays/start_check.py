"""Checks this host for strays of a group, just before that group starts here.

The leader knows only the results of the last scan. If an operator has started a resource here since then, the start
would run a second copy beside it, or adopt a pool that two hosts have written to. The start therefore waits for a fresh
check, and then for as long as this host has a stray that cannot be adopted.
"""

import asyncio
from collections.abc import Callable
from typing import Protocol

from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.core.messages.effects import Activate
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.strays.local_scan import TICK_S, StrayScanner, Target
from sundog.resource._callers.activity_checks import can_take_over_copy

#: A check that hangs delays a failover by this long. The last scan then counts.
_CHECK_S = 1.0


class StartCheckContext(Coordinator, Protocol):
    stray_scanner: StrayScanner


class StartCheck:
    """`start` carries out an order that has passed the check."""

    def __init__(self, daemon: StartCheckContext, start: Callable[[Activate], None]) -> None:
        self._daemon = daemon
        self._start = start
        self._waiting: dict[str, Activate] = {}  # by group
        self._unchecked: list[Activate] = []  # the groups of one failover share a check

    def submit(self, order: Activate) -> None:
        self.cancel(order.group)
        if not self._list_targets(order.group):
            self._start(order)
            return
        self._waiting[order.group] = order
        self._unchecked.append(order)
        if len(self._unchecked) == 1:
            self._daemon.start_task(self._check_and_start())

    def cancel(self, group: str) -> bool:
        """Drop the group's order. Return whether there was one, in which case nothing has started."""
        return self._waiting.pop(group, None) is not None

    def _list_targets(self, group: str) -> list[Target]:
        """Return the storage and the commands. Any other start takes over a copy, or stops it (_early_copies.py)."""
        scanner = self._daemon.stray_scanner
        return [
            (name, resource)
            for name, resource in scanner.targets([group])
            if not scanner.is_expected((name, resource.name))
            and (
                load_type_or_defaults(resource.type).MAY_STORE_PROGRAMS
                or (not can_take_over_copy(resource) and scanner.probes.is_trusted(name, resource))
            )
        ]

    async def _check_and_start(self) -> None:
        scanner = self._daemon.stray_scanner
        orders = self._unchecked
        self._unchecked = []
        await scanner.check([target for order in orders for target in self._list_targets(order.group)], _CHECK_S)
        while True:
            blocked = {group for (group, _), stray in scanner.register.sightings.items() if not stray.adoptable}
            for order in orders:
                if self._waiting.get(order.group) is order and order.group not in blocked:
                    self.cancel(order.group)
                    self._start(order)
            if not any(self._waiting.get(order.group) is order for order in orders):
                return
            await asyncio.sleep(TICK_S)

"""Ends time-limited maintenance and timeout multipliers when they expire, by the leader's wall clock.

The clocks of hosts can differ, and can be set. The period then ends earlier or later; nothing else depends on the
clock.
"""

from collections.abc import Awaitable, Callable, Iterator
from contextlib import suppress

from sundog import runtime
from sundog.core.ledger._suspensions import list_active
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.requests import EndMaintenance, ResetTimeouts
from sundog.daemon.coordinator_interface import Coordinator
from sundog.errors import NotPermitted

ExpiringPeriod = tuple[EndMaintenance | ResetTimeouts, int]  # the request that ends the period, and the time of expiry


def list_expiries(ledger: Ledger) -> Iterator[ExpiringPeriod]:
    for name, maintenance in ledger.maintenance.items():
        kind, _, subject = name.partition(" ")
        group, node = ("", subject) if kind == "node" else (subject, "")
        for suspension in list_active(maintenance):
            if suspension.until:
                yield EndMaintenance(group, node, expired_at=suspension.until), suspension.until
    for group, multiplier in ledger.stretches.items():
        yield ResetTimeouts(group, expired_at=multiplier.until), multiplier.until


class MaintenanceExpiry:
    def __init__(self, daemon: Coordinator, check_strays: Callable[[str], Awaitable[str]]) -> None:
        self._daemon = daemon
        self._check_strays = check_strays
        self._requested: set[ExpiringPeriod] = set()

    def end_expired(self) -> None:
        daemon = self._daemon
        for expiry in list_expiries(daemon.node.ledger) if daemon.node.leader == daemon.name else ():
            if runtime.current().time() >= expiry[-1] and expiry not in self._requested:
                self._requested.add(expiry)
                daemon.start_task(self._request_end(expiry))

    def _is_monitor(self, subject: str) -> bool:
        """A suspended monitor holds back no start, so its return need not wait for the search for strays."""
        name, _, part = subject.partition(".")
        group = self._daemon.cluster.groups.get(name) if part else None
        return group is not None and any(monitor.name == part for monitor in group.monitors)

    async def _request_end(self, expiry: ExpiringPeriod) -> None:
        request, _ = expiry
        if isinstance(request, EndMaintenance) and not self._is_monitor(request.group):
            await self._check_strays(request.group.partition(".")[0])
        with suppress(NotPermitted):  # there is no leader just now; the next leader checks again
            await self._daemon.request(request)
        self._requested.discard(expiry)

"""The end of maintenance and of stretches that were to last for a while, by the wall clock of the host that leads.

Clocks of hosts differ, and may be set: then it ends earlier or later, and nothing else depends on it.
"""

import time
from contextlib import suppress
from typing import Awaitable, Callable, Iterator, Union

from sundog.core.ledger.ledger import Ledger
from sundog.core.ledger.requests import EndMaintenance, ResetTimeouts
from sundog.daemon.coordinator import Coordinator
from sundog.errors import NotPermitted

End = tuple[Union[EndMaintenance, ResetTimeouts], int]  # the request that ends it, and when


def ends(ledger: Ledger) -> Iterator[End]:
    for name, one in ledger.upkeep.items():
        kind, _, which = name.partition(" ")
        if one.until:
            group, node = ("", which) if kind == "node" else (which, "")
            yield EndMaintenance(group, node, expired_at=one.until), one.until
    for group, stretch in ledger.stretches.items():
        yield ResetTimeouts(group, expired_at=stretch.until), stretch.until


class Ends:
    def __init__(self, daemon: Coordinator, check_strays: Callable[[str], Awaitable[str]]) -> None:
        self._daemon = daemon
        self._check_strays = check_strays
        self._asked: set[End] = set()

    def look(self) -> None:
        daemon = self._daemon
        for end in ends(daemon.node.ledger) if daemon.node.leader == daemon.name else ():
            if time.time() >= end[-1] and end not in self._asked:
                self._asked.add(end)
                daemon.begin(self._end(end))

    async def _end(self, end: End) -> None:
        request, _ = end
        if isinstance(request, EndMaintenance):
            await self._check_strays(request.group.partition(".")[0])
        with suppress(NotPermitted):  # nobody leads just now; who does next looks as well
            await self._daemon.request(request)
        self._asked.discard(end)

"""The end of maintenance and of stretches that were to last for a while, by the wall clock of the host that leads.

Clocks of hosts differ, and may be set: then it ends earlier or later, and nothing else depends on it.
"""

import time
from contextlib import suppress
from typing import Awaitable, Callable, Iterator

from sundog.core.lead import retiming, upkeep
from sundog.core.ledger.ledger import Ledger
from sundog.daemon.coordinator import Coordinator
from sundog.errors import NotPermitted

End = tuple[str, str, str, int]  # the request that ends it, its group and node, and when


def ends(ledger: Ledger) -> Iterator[End]:
    for name, one in ledger.upkeep.items():
        kind, _, which = name.partition(" ")
        if one.until:
            yield upkeep.RESUME, "" if kind == "node" else which, which if kind == "node" else "", one.until
    for group, stretch in ledger.stretches.items():
        yield retiming.UNSTRETCH, group, "", stretch.until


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
        op, group, node, until = end
        if op == upkeep.RESUME:
            await self._check_strays(group.partition(".")[0])
        with suppress(NotPermitted):  # nobody leads just now; who does next looks as well
            await self._daemon.request(op, group, node, str(until))
        self._asked.discard(end)

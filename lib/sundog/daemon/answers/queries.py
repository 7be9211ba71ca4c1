"""Runs monitord/query.py for the coordinator, and gathers the same answer from other hosts."""

import asyncio
from typing import Any, Awaitable, Callable, Mapping, Sequence

from sundog.config.model import Monitor
from sundog.daemon.answers.child import Children
from sundog.daemon.monitors.verdicts import spec
from sundog.errors import SundogError
from sundog.json_types import Plain

#: A process has this long beyond a monitor's own time.
SPARE_S = 30.0

AskAll = Callable[..., Awaitable[Mapping[str, Plain]]]


class Queries:
    """`ask_all` is that of sundog.peers. `is_verified`: has this monitor of this group had a good result?"""

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        node: str,
        ask_all: AskAll,
        is_verified: Callable[[str, Monitor], bool] = lambda group, monitor: False,
    ) -> None:
        self._is_verified = is_verified
        self._loop = loop
        self._node = node
        self._ask_all = ask_all
        # Each kind has its own queue: readers of history must not hold up a comparison that decides a move.
        self._children: dict[str, Children] = {}

    async def run(self, kind: str, within_s: float = 0.0, **words: Any) -> Plain:
        """`kind` is a function of monitord/query.py. Raises SundogError."""
        children = self._children.setdefault(kind, Children(self._loop))
        return await children.call(f"sundog.monitord.query:{kind}", within_s + SPARE_S, **words)

    async def test(self, monitor: Monitor, verified: bool = False) -> Plain:
        return await self.run("tried", monitor.watch.within_s, spec=spec(monitor), verified=verified)

    async def try_on(self, group: str, monitor: Monitor, nodes: Sequence[str]) -> Mapping[str, Plain]:
        """As compare.Try: on this host alone, or on standbys."""
        if self._node in nodes:
            try:
                return {self._node: await self.test(monitor, self._is_verified(group, monitor))}
            except SundogError:
                return {}
        request = {"op": "monitor-test", "group": group, "monitor": monitor.name, "standby": True}
        answers = await self._ask_all(request, nodes=nodes, within_s=monitor.watch.within_s + SPARE_S)
        return {node: one for node, one in answers.items() if one.get("ok")}

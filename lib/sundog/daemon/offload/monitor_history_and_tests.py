"""Runs the functions of monitord/history_and_test_queries.py for the coordinator, and runs monitor tests on other
nodes.
"""

import asyncio
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any

from sundog.config.model import Monitor
from sundog.daemon.monitors.specs_and_status_rows import monitor_spec
from sundog.daemon.offload.child_process import ChildRunner
from sundog.errors import SundogError
from sundog.json_types import Plain

#: The time that a child process gets in addition to the monitor's timeout.
EXTRA_TIME_S = 30.0

AskAll = Callable[..., Awaitable[Mapping[str, Plain]]]


class MonitorQueries:
    """Runs monitor queries in child processes.

    `ask_all` is the method of sundog.peer_requests. `is_verified` returns whether a monitor of a group has had a good
    result.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        node: str,
        ask_all: AskAll,
        is_verified: Callable[[str, Monitor], bool],
    ) -> None:
        self._is_verified = is_verified
        self._loop = loop
        self._node = node
        self._ask_all = ask_all
        # Each kind of query has its own queue, so that readers of stored results cannot delay a comparison that decides
        # a failover.
        self._runners: dict[str, ChildRunner] = {}

    async def run(self, kind: str, within_s: float = 0.0, **arguments: Any) -> Plain:
        """Call the function of monitord/history_and_test_queries.py that `kind` names. Raises SundogError."""
        runner = self._runners.setdefault(kind, ChildRunner(self._loop))
        return await runner.call(
            f"sundog.monitord.history_and_test_queries:{kind}", within_s + EXTRA_TIME_S, **arguments
        )

    async def test(self, monitor: Monitor, verified: bool = False, variables: Mapping[str, str] = {}) -> Plain:
        spec = {**monitor_spec(monitor), "variables": dict(variables)}
        return await self.run("tried", monitor.watch.within_s, spec=spec, verified=verified)

    async def test_on_nodes(self, group: str, monitor: Monitor, nodes: Sequence[str]) -> Mapping[str, Plain]:
        """Test a monitor on this node alone, or on standbys. Return the result of each node that gave one.

        This method implements `MonitorTester` of daemon/monitors/peer_comparison.py.
        """
        if self._node in nodes:
            try:
                return {self._node: await self.test(monitor, self._is_verified(group, monitor))}
            except SundogError:
                return {}
        request = {"op": "monitor-test", "group": group, "monitor": monitor.name, "standby": True}
        replies = await self._ask_all(request, nodes=nodes, within_s=monitor.watch.within_s + EXTRA_TIME_S)
        return {node: reply for node, reply in replies.items() if reply.get("ok")}

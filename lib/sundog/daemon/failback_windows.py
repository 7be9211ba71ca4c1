"""Reports to the core which failback windows are open, by the leader's local time."""

import time

from sundog import runtime
from sundog.config.sections.placement import is_window_open
from sundog.core.lead import failback
from sundog.core.ledger.ledger import ONLINE
from sundog.core.messages.requests import OpenFailbackWindow
from sundog.daemon.coordinator_interface import Coordinator
from sundog.errors import NotPermitted


class FailbackWindows:
    def __init__(self, daemon: Coordinator) -> None:
        self._daemon = daemon
        self._next_check_at = 0.0

    def check_windows(self, now: float) -> None:
        daemon = self._daemon
        if now < self._next_check_at or daemon.node.leader != daemon.name:
            return
        self._next_check_at = now + daemon.cluster.timing.timeout_s
        local_time = time.localtime(runtime.current().time())
        groups = daemon.cluster.groups
        due = [
            name
            for name, entry in daemon.node.ledger.groups.items()
            if name in groups
            and entry.state == ONLINE
            and failback.preferred_nodes(groups[name], entry.owner)
            and is_window_open(groups[name].failback, 60 * local_time.tm_hour + local_time.tm_min)
        ]
        if due:
            daemon.start_task(self._report_open(due))

    async def _report_open(self, groups: list[str]) -> None:
        try:
            await self._daemon.request(OpenFailbackWindow(tuple(groups)))
        except NotPermitted:
            pass  # the next leader checks its own clock

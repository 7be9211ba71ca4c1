"""Has the method server running when a start or stop on this node is in sight.

The server only saves time, so a wrong guess or a failure to start it does no harm.
"""

import contextlib
import os
from functools import partial
from typing import Collection, Iterable, Protocol

from sundog._compat.method_server import starter
from sundog._compat.method_server.served_types import SERVED_TYPES
from sundog.config.model import Group
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, STARTING, STOPPING, Ledger
from sundog.core.member.power_readings import SILENT_BEATS
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.tasks import in_thread
from sundog.daemon.timestamps.node_state_times import NodeTimestamps
from sundog.errors import SundogError
from sundog.peer_requests import PeerClient

#: How long the server waits for the first method of a start or stop.
EXPECTED_WITHIN_S = 5.0
#: A server that cannot start is tried at most this often.
_START_INTERVAL_S = 1.0
#: A server that starts with the first method costs as much as that method's own interpreter.
_FEWEST_RESOURCES_WITHOUT_NOTICE = 2
_GROUP_REQUESTS = ("online", "offline", "move", "restart")


class MethodServerContext(Coordinator, Protocol):
    is_shutting_down: bool
    node_timestamps: NodeTimestamps
    peers: PeerClient


class MethodServerControl:
    def __init__(self, daemon: MethodServerContext) -> None:
        self._daemon = daemon
        self._is_available = starter.is_available()
        self._started_at = float("-inf")
        self._silent: set[str] = set()
        self._stopping: set[str] = set()  # the groups that are stopping here, or elsewhere in order to move here
        self._kept_at = float("-inf")

    def handle_request(self, request: str, group: str) -> None:
        """Expect the methods that an operator's request will probably run on this node."""
        entry = self._daemon.node.ledger.groups.get(group)
        if request in _GROUP_REQUESTS and entry and (entry.state == OFFLINE or entry.owner == self._daemon.name):
            self._expect([group], EXPECTED_WITHIN_S, _FEWEST_RESOURCES_WITHOUT_NOTICE)

    def handle_ledger_change(self, before: Ledger) -> None:
        """Expect the methods of groups that begin to start or stop here, or to move here."""
        name = self._daemon.name
        changing = {
            group: entry
            for group, entry in self._daemon.node.ledger.groups.items()
            if entry.state in (STARTING, STOPPING) and entry.state != before.groups.get(group, NEW_ENTRY).state
        }
        own = [group for group, entry in changing.items() if entry.owner == name]
        self._expect(own, EXPECTED_WITHIN_S, _FEWEST_RESOURCES_WITHOUT_NOTICE)
        arriving = [group for group, entry in changing.items() if entry.owner != name and entry.target == name]
        self._expect(arriving, 2 * EXPECTED_WITHIN_S)
        self._stopping.update(own, arriving)

    def keep_for_arrivals(self) -> None:
        """Keep the server while a group stops here or is on its way here. Checks and shutdowns may take minutes."""
        if not self._stopping or not self._is_available:
            return
        entries = {group: self._daemon.node.ledger.groups.get(group, NEW_ENTRY) for group in self._stopping}
        self._stopping = {
            group
            for group, entry in entries.items()
            if entry.state == STOPPING and self._daemon.name in (entry.owner, entry.target)
        }
        now = self._daemon.loop.time()
        if self._stopping and now >= self._kept_at + EXPECTED_WITHIN_S:
            self._kept_at = now
            starter.keep_running(2 * EXPECTED_WITHIN_S)

    def check_silence(self, now: float) -> None:
        """Expect the groups of a node that has just fallen silent. Only the leader hears all, and tells the others."""
        daemon = self._daemon
        leader = daemon.node.leader
        if not self._is_available or leader is None:
            return
        timing = daemon.cluster.timing
        watched = daemon.node_timestamps.recently_seen(now) if leader == daemon.name else [leader]
        limit_s = SILENT_BEATS * timing.beat_s
        silent = {node for node in watched if daemon.node_timestamps.silent_for_s(node, now) >= limit_s}
        newly_silent = silent - self._silent
        self._silent = silent
        for node in sorted(newly_silent):
            self.expect_failover(node)
            if leader == daemon.name and supports(daemon.node.ledger.format, Feature.FAILOVER_NOTICES):
                daemon.start_task(self._notify_standbys(node))

    def expect_failover(self, owner: str) -> None:
        """Expect the groups of a silent node."""
        self._expect(self._list_groups(owner), self._daemon.cluster.timing.timeout_s + EXPECTED_WITHIN_S)

    def _list_groups(self, owner: str) -> list[str]:
        entries = self._daemon.node.ledger.groups.items()
        return [group for group, entry in entries if entry.owner == owner and entry.state != OFFLINE]

    async def _notify_standbys(self, owner: str) -> None:
        daemon = self._daemon
        groups = filter(None, map(daemon.cluster.groups.get, self._list_groups(owner)))
        standbys = {node for group in groups if list_served_types([group]) for node in group.nodes}
        if others := sorted(standbys - self._silent - {daemon.name}):
            await daemon.peers.ask_all({"op": "expect-failover", "node": owner}, others)

    def close(self) -> None:
        """Leave no process behind if the coordinator has stopped its groups. After a restart the server is useful."""
        if self._is_available and self._daemon.is_shutting_down:
            starter.dismiss()

    def _expect(self, names: Collection[str], within_s: float, fewest_resources: int = 1) -> None:
        if not self._is_available or not names or starter.is_turned_off():
            return
        daemon = self._daemon
        local = {name: group for name, group in daemon.cluster.groups.items() if daemon.name in group.nodes}
        if len(list_served_types(local[name] for name in names if name in local)) < fewest_resources:
            return
        now = daemon.loop.time()
        if not starter.keep_running(within_s) and now >= self._started_at + _START_INTERVAL_S:
            self._started_at = now
            daemon.start_task(self._start(within_s, sorted(set(list_served_types(local.values())))))

    async def _start(self, within_s: float, type_names: Collection[str]) -> None:
        with contextlib.suppress(OSError, SundogError):
            requests = starter.create_requests()
            try:
                await in_thread(self._daemon.loop, partial(starter.start_server, requests, within_s, type_names))
            finally:
                os.close(requests)


def list_served_types(groups: Iterable[Group]) -> list[str]:
    """Return the type of each resource of these groups whose methods the server runs."""
    return [resource.type for group in groups for resource in group.resources if resource.type in SERVED_TYPES]

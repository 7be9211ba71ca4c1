"""Takes groups offline for a change, and starts them again where they ran, whether or not the change is accepted.

The coordinator does this, so that an operator's control-C or a lost connection leaves no group offline. If the
coordinator dies, the leader starts the groups (core/place/restarts.py).
"""

import asyncio
from contextlib import suppress
from typing import Awaitable, Callable, Collection, Iterable, Mapping, Optional, Sequence

from sundog.config import time_limits
from sundog.config.model import Cluster
from sundog.core.cause import codes
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import OFFLINE, ONLINE, STOP_FAILED, GroupEntry
from sundog.core.ledger.requests import (
    BatchRequest,
    ClearFailures,
    ClearGroups,
    OfflineGroup,
    OfflineGroups,
    OnlineGroup,
    OnlineGroups,
)
from sundog.core.ledger.upkeep import find_failover_block
from sundog.daemon.loop import Daemon
from sundog.errors import NotPermitted, SundogError

WITHIN_S = 900.0
_ARRIVES_WITHIN_S = 60.0
_LOOK_S = 0.05
_ASK_S = 0.2
#: The ledger remembers this many requests. With more at once, one could be carried out twice after a change of leader.
_AT_ONCE = 16
#: A state that looks final must last this many times `timing.timeout`, because this node's ledger or another node's
#: configuration may lag.
_LASTS = 3

#: Returns None if the group has reached the expected state, "" if it is on its way, and otherwise why it cannot get
#: there.
Judge = Callable[[GroupEntry], Optional[str]]


class Restart:
    """Stops a set of groups, and starts them again.

    `old` is the active configuration. For a rollback, `homes` has the nodes on which the groups ran before the failed
    change.
    """

    def __init__(self, daemon: Daemon, groups: Sequence[str], old: Cluster, homes: Mapping[str, str] = {}) -> None:
        self._daemon = daemon
        # The leader refuses to place a group on a node until the groups that it is ordered after have been requested.
        ordered = sorted(groups, key=lambda name: old.groups[name].rules.depth)
        self._before = {name: daemon.node.ledger.groups[name] for name in ordered}
        self.homes = {
            name: homes.get(name) or entry.target or entry.owner or "" for name, entry in self._before.items()
        }
        self._mended: dict[str, GroupEntry] = {}  # groups that were down because of resources that the change replaces
        # The leader may clear such failures as soon as the configuration changes, before `applied` sees them.
        self._down = {name: entry for name, entry in daemon.node.ledger.groups.items() if _is_down_by_failures(entry)}

    async def stop(self) -> None:
        """Stop the groups. Raises SundogError if one does not stop."""
        daemon = self._daemon
        failed = await self._ask_all(
            OfflineGroups(tuple(self._before), daemon.name),
            self._before,
            lambda name: daemon.request(OfflineGroup(name, restarter=daemon.name)),
        ) or await self._wait(self._before, _stopped, all_or_none=True)
        wanted = [name for name in failed if daemon.node.ledger.groups[name].cause.code == codes.ONLINE_REQUESTED]
        if wanted:
            raise SundogError(
                f"nothing was applied: group {', '.join(wanted)} was requested online in the meantime",
                "apply it again when the groups may stop",
            )
        if failed:
            raise SundogError(
                "nothing was applied: "
                + "; ".join(f"group {name} did not stop: {reason}" for name, reason in failed.items()),
                f"fix the cause, or first run 'sundog group offline {min(failed)} --force'",
            )

    async def applied(self, version: int, replaced: Collection[str]) -> None:
        """Prepare the start with the new configuration. Failures of the old resources must not keep a group down."""
        entries = self._daemon.node.ledger.groups
        failed = [
            name
            for name in replaced
            if name in entries and entries[name].failures and entries[name].state != STOP_FAILED
        ]
        down = {**{name: entries[name] for name in failed if _is_down_by_failures(entries[name])}, **self._down}
        self._mended = {
            name: entry
            for name, entry in down.items()
            if name in replaced
            and entries[name].wanted == ONLINE
            and find_failover_block(self._daemon.node.ledger.maintenance, name) is None
        }
        await self._arrived(version)
        await self._ask_all(
            ClearGroups(dict.fromkeys(failed, ""), self._daemon.name),
            failed,
            lambda name: self._daemon.request(ClearFailures(name)),
        )

    async def _arrived(self, version: int) -> None:
        """Wait until the former owners have this version, because the leader would skip a node that lags."""
        daemon = self._daemon
        until = daemon.loop.time() + _ARRIVES_WITHIN_S
        waiting = set(self.homes.values())
        while waiting and daemon.loop.time() < until:
            await asyncio.sleep(_ASK_S)
            answers = await daemon.peers.ask_all(
                {"op": "versions", "here": True}, [*filter(waiting.__contains__, daemon.peers.up())]
            )
            answers[daemon.name] = {"ok": True, "here": daemon.settlement.version}
            waiting = {node for node, answer in answers.items() if answer["ok"] and (answer["here"] or 0) < version}

    async def start(self, removed: Sequence[str] = ()) -> dict[str, str]:
        """Start the groups, except those `removed`, and wait. Return, by group, why one did not come back online."""
        return await self.wait(removed, await self.ask_back(removed))

    async def wait(self, removed: Sequence[str], refused: Mapping[str, str]) -> dict[str, str]:
        """Wait for the starts that `ask_back` has requested. Return, by group, why one did not come back online."""
        starting = [name for name in (*self._wanted(removed), *self._mended) if name not in refused]
        return {**refused, **await self._wait(starting, _started)}

    async def ask_back(self, removed: Sequence[str]) -> dict[str, str]:
        """Request the starts without waiting for them. Return the refusals by group."""
        homes = {name: self.homes[name] for name in self._wanted(removed)}
        return await self._ask_all(OnlineGroups(homes, self._daemon.name), homes, self._online)

    def _wanted(self, removed: Sequence[str]) -> list[str]:
        return [
            name
            for name, entry in self._before.items()
            if (entry.wanted == ONLINE or entry.restarter) and name not in removed
        ]

    async def _online(self, name: str) -> None:
        daemon = self._daemon
        node = self.homes[name]
        while True:
            try:
                await daemon.request(OnlineGroup(name, node, restarter=daemon.name))
                return
            except NotPermitted:
                # While this coordinator runs, nothing else completes this restart, so keep trying until there is a
                # leader.
                if not node and daemon.node.leader is not None:
                    raise
                node = ""

    async def _ask_at_once(self, batch: BatchRequest, groups: Collection[str]) -> list[str]:
        """Send one request for all groups.

        Return those that need a request each: all, if the leader has an earlier version.
        """
        daemon = self._daemon
        if len(groups) > 1 and daemon.node.ledger.format >= formats.SECOND:
            with suppress(NotPermitted):
                reply = await daemon.request(batch)
                return [name for name in groups if name in reply.get("verdicts", groups)]
        return list(groups)

    async def _ask_all(
        self, batch: BatchRequest, groups: Collection[str], ask: Callable[[str], Awaitable[object]]
    ) -> dict[str, str]:
        """Send `batch`, then call `ask` for each of `groups` that it did not cover. Return the refusals by group."""
        refused = {}
        queue = iter(await self._ask_at_once(batch, groups))

        async def work() -> None:
            for name in queue:
                try:
                    await ask(name)
                except NotPermitted as error:
                    refused[name] = error.what

        await asyncio.gather(*(work() for _ in range(_AT_ONCE)))
        return refused

    async def _wait(self, groups: Iterable[str], judge: Judge, all_or_none: bool = False) -> dict[str, str]:
        """Wait until the groups reach the state that `judge` tests. Return, by group, why one did not.

        With `all_or_none`, the first group that cannot get there ends the wait for the others.
        """
        loop = self._daemon.loop
        began_at = progress_at = loop.time()
        timeout_s = WITHIN_S + time_limits.ordered_restart_s(self._daemon.settlement.cluster, groups)
        while True:
            entries = self._daemon.node.ledger.groups
            results = {name: judge(entries[name]) for name in groups}
            remaining = {name: reason for name, reason in results.items() if reason is not None}
            if all_or_none and any(remaining.values()):
                remaining = {name: reason for name, reason in remaining.items() if reason}
            if not all(remaining.values()):
                progress_at = loop.time()
            if (
                all(self._failed_everywhere(name, entries[name]) and reason for name, reason in remaining.items())
                or loop.time() > progress_at + _LASTS * self._daemon.cluster.timing.timeout_s
                or loop.time() > began_at + timeout_s
            ):
                return {
                    name: reason or f"it is still {entries[name].state} after {timeout_s:g} s"
                    for name, reason in remaining.items()
                }
            await asyncio.sleep(_LOOK_S)

    def _failed_everywhere(self, name: str, entry: GroupEntry) -> bool:
        """Return whether the group has new failures on all its nodes.

        Lag cannot explain that, so waiting would only prolong the outage.
        """
        before = self._before.get(name) or self._mended[name]
        failed = {failure.node for failure in entry.failures if failure not in before.failures}
        group = self._daemon.settlement.cluster.groups.get(name)
        return group is not None and failed >= set(group.nodes)


def _is_down_by_failures(entry: GroupEntry) -> bool:
    return bool(entry.failures) and entry.state == OFFLINE and entry.wanted == ONLINE


def _stopped(entry: GroupEntry) -> Optional[str]:
    if entry.state == OFFLINE and entry.wanted != ONLINE:
        return None
    return entry.reason if entry.state == STOP_FAILED or entry.wanted == ONLINE else ""


def _started(entry: GroupEntry) -> Optional[str]:
    if entry.state == ONLINE and entry.cause.code != codes.WAITS_FOR_FENCE:
        return None
    hopeless = entry.wanted != ONLINE or entry.cause.code in codes.UNPLACED
    return entry.reason if entry.state == STOP_FAILED or entry.state == OFFLINE and hopeless else ""

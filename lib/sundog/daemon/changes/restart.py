"""Takes groups offline for a change and brings them back where they ran, whether the change is accepted or not.

The coordinator does this, so an operator's control-C or lost connection leaves no group offline. If the
coordinator dies, the leader starts them (core/place/restarts.py).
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
from sundog.core.ledger.upkeep import held
from sundog.daemon.loop import Daemon
from sundog.errors import NotPermitted, SundogError

WITHIN_S = 900.0
_ARRIVES_WITHIN_S = 60.0
_LOOK_S = 0.05
_ASK_S = 0.2
#: The ledger remembers so many requests; more at once could be carried out twice after a change of leader.
_AT_ONCE = 16
#: A state that looks final must last so many timeouts: this node's ledger, or another's configuration, may lag.
_LASTS = 3

#: None: the group is where it should be; "": it is on its way; otherwise why it does not get there.
Judge = Callable[[GroupEntry], Optional[str]]


class Restart:
    """`old`: the configuration in force. `homes`: where groups ran before the change that this one rolls back."""

    def __init__(self, daemon: Daemon, groups: Sequence[str], old: Cluster, homes: Mapping[str, str] = {}) -> None:
        self._daemon = daemon
        # The leader refuses a node for a group while one that it runs after is not asked for.
        ordered = sorted(groups, key=lambda name: old.groups[name].rules.depth)
        self._before = {name: daemon.node.ledger.groups[name] for name in ordered}
        self.homes = {
            name: homes.get(name) or entry.target or entry.owner or "" for name, entry in self._before.items()
        }
        self._mended: dict[str, GroupEntry] = {}  # were down by failures of the resources that are replaced
        # The leader may clear such failures as soon as the configuration changes, before `applied` sees them.
        self._down = {name: entry for name, entry in daemon.node.ledger.groups.items() if _is_down_by_failures(entry)}

    async def stop(self) -> None:
        """Raises SundogError where a group does not stop."""
        daemon = self._daemon
        failed = await self._ask_all(
            OfflineGroups(tuple(self._before), daemon.name),
            self._before,
            lambda name: daemon.request(OfflineGroup(name, restarter=daemon.name)),
        ) or await self._wait(self._before, _stopped, all_or_none=True)
        wanted = [name for name in failed if daemon.node.ledger.groups[name].cause.code == codes.ONLINE_REQUESTED]
        if wanted:
            raise SundogError(
                f"nothing was applied: group {', '.join(wanted)} was asked for meanwhile",
                "apply it again when the groups may stop",
            )
        if failed:
            raise SundogError(
                "nothing was applied: "
                + "; ".join(f"group {name} did not stop: {why}" for name, why in failed.items()),
                f"see to that, or first run 'sundog group offline {min(failed)} --force'",
            )

    async def applied(self, version: int, replaced: Collection[str]) -> None:
        """Prepare the start by the new configuration. Failures of the old resources must not keep a group down."""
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
            and held(self._daemon.node.ledger.upkeep, name) is None
        }
        await self._arrived(version)
        await self._ask_all(
            ClearGroups(dict.fromkeys(failed, ""), self._daemon.name),
            failed,
            lambda name: self._daemon.request(ClearFailures(name)),
        )

    async def _arrived(self, version: int) -> None:
        """Wait until the former owners have it: the leader would pass over one that lags."""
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
        """The groups that have not come back, and why."""
        return await self.wait(removed, await self.ask_back(removed))

    async def wait(self, removed: Sequence[str], refused: Mapping[str, str]) -> dict[str, str]:
        """As `start`, after `ask_back`."""
        coming = [name for name in (*self._wanted(removed), *self._mended) if name not in refused]
        return {**refused, **await self._wait(coming, _started)}

    async def ask_back(self, removed: Sequence[str]) -> dict[str, str]:
        """Ask for the starts, without waiting for them. The refusals, by group."""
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
                # Nobody else ends this restart while this coordinator lives, so it waits for a leader.
                if not node and daemon.node.leader is not None:
                    raise
                node = ""

    async def _ask_at_once(self, batch: BatchRequest, groups: Collection[str]) -> list[str]:
        """The groups that are left to be asked for singly: all of them where the leader is of an earlier version."""
        daemon = self._daemon
        if len(groups) > 1 and daemon.node.ledger.format >= formats.SECOND:
            with suppress(NotPermitted):
                said = await daemon.request(batch)
                return [name for name in groups if name in said.get("verdicts", groups)]
        return list(groups)

    async def _ask_all(
        self, batch: BatchRequest, groups: Collection[str], ask: Callable[[str], Awaitable[object]]
    ) -> dict[str, str]:
        """By the one request `batch`, then by `ask` for each of its `groups` that is left. The refusals, by group."""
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
        """`all_or_none`: one that does not get there ends the wait for the others."""
        loop = self._daemon.loop
        began_at = moved_at = loop.time()
        within_s = WITHIN_S + time_limits.in_turn_s(self._daemon.settlement.cluster, groups)
        while True:
            entries = self._daemon.node.ledger.groups
            verdicts = {name: judge(entries[name]) for name in groups}
            left = {name: why for name, why in verdicts.items() if why is not None}
            if all_or_none and any(left.values()):
                left = {name: why for name, why in left.items() if why}
            if not all(left.values()):
                moved_at = loop.time()
            if (
                all(self._failed_everywhere(name, entries[name]) and why for name, why in left.items())
                or loop.time() > moved_at + _LASTS * self._daemon.cluster.timing.timeout_s
                or loop.time() > began_at + within_s
            ):
                return {
                    name: why or f"it is still {entries[name].state} after {within_s:g} s" for name, why in left.items()
                }
            await asyncio.sleep(_LOOK_S)

    def _failed_everywhere(self, name: str, entry: GroupEntry) -> bool:
        """No lag explains that, and the group is down until the operator hears of it."""
        before = self._before.get(name) or self._mended[name]
        failed = {one.node for one in entry.failures if one not in before.failures}
        group = self._daemon.settlement.cluster.groups.get(name)
        return group is not None and failed >= set(group.nodes)


def _is_down_by_failures(entry: GroupEntry) -> bool:
    return bool(entry.failures) and entry.state == OFFLINE and entry.wanted == ONLINE


def _stopped(entry: GroupEntry) -> Optional[str]:
    if entry.state == OFFLINE and entry.wanted != ONLINE:
        return None
    return entry.why if entry.state == STOP_FAILED or entry.wanted == ONLINE else ""


def _started(entry: GroupEntry) -> Optional[str]:
    if entry.state == ONLINE and entry.cause.code != codes.WAITS_FOR_FENCE:
        return None
    hopeless = entry.wanted != ONLINE or entry.cause.code in codes.UNPLACED
    return entry.why if entry.state == STOP_FAILED or entry.state == OFFLINE and hopeless else ""

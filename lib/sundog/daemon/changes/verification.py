"""Do the groups that were healthy before a change come up healthy after it?

Meanwhile they are on probation (core/lead/probation.py): one that fails is neither restarted nor moved.
"""

import asyncio
from dataclasses import dataclass, field
from typing import Any, Collection, Iterable, Mapping, Optional

from sundog.config import time_limits
from sundog.config.model import Cluster, Group
from sundog.core.cause import codes
from sundog.core.lead import probation
from sundog.core.ledger import formats, whys
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, STOP_FAILED, GroupEntry
from sundog.core.ledger.requests import BeginProbation, EndProbation
from sundog.core.ledger.upkeep import suspended
from sundog.daemon.changes import health
from sundog.daemon.loop import Daemon
from sundog.errors import NotPermitted

WITHIN_S = 900.0
#: A server that rejects its new arguments ends a moment after its start.
STEADY_S = 3.0
_POLL_S = 0.05
#: Each round costs each owner a TLS handshake and a whole status.
_ASK_S = 0.5
_MORE_FOR_A_GROUP_S = 0.02
_SLOWEST_S = 3.0
#: A trouble in the ledger must last so many timeouts: it may be of the previous configuration.
_LASTS = 3


@dataclass
class Progress:
    """Of one group. Instants are of the loop's clock."""

    ignored: set[str]  # checks that could not tell before the change
    failures: set[tuple[str, int]] = field(default_factory=set)  # that were there before its start
    pending: str = "it has not started"
    troubled_at: Optional[float] = None  # since when it is ill, or no node can run it
    online_at: Optional[float] = None
    healthy_at: Optional[float] = None


class Verification:
    def __init__(self, daemon: Daemon, ignored: Mapping[str, set[str]]) -> None:
        """`ignored`: the groups, each with the checks that do not count."""
        self._daemon = daemon
        self.ignored = ignored
        self._progress = {name: Progress(checks) for name, checks in ignored.items()}
        self._mark = ""

    @classmethod
    async def of_healthy(cls, daemon: Daemon, old: Cluster, new: Cluster, groups: Iterable[str]) -> "Verification":
        """For those of the groups that are healthy now."""
        ledger = daemon.node.ledger
        online = [
            name
            for name in groups
            if ledger.groups.get(name, NEW).state == ONLINE
            and not ledger.groups[name].is_unhealthy
            and suspended(ledger.upkeep, name) is None
        ]
        seen = await _seen_by_owners(daemon, online)
        edited = {
            name: {one.name for one in new.groups[name].monitors if one not in old.groups[name].monitors}
            for name in online
        }
        return cls(
            daemon,
            {
                name: health.inconclusive(seen.get(name, {})) - edited[name]
                for name in online
                if health.is_healthy(seen.get(name, {}))
            },
        )

    async def begin(self, base_version: int) -> None:
        """In a cluster that is half upgraded recovery is not held back. Raises NotPermitted."""
        if self._progress and self._daemon.node.ledger.format >= formats.THIRD:
            self._mark = probation.mark(self._daemon.name, base_version)
            await self._daemon.request(BeginProbation(tuple(self.ignored), self._mark))

    async def end(self) -> None:
        """Nobody else ends the probation while this coordinator lives, so without a leader it is asked for again."""
        if not self._mark:
            return
        try:
            await self._daemon.request(EndProbation(tuple(self.ignored), self._mark))
            self._mark = ""
        except NotPermitted:
            self._daemon.begin(self._end_later())

    async def _end_later(self) -> None:
        await asyncio.sleep(_SLOWEST_S)
        await self.end()

    def note_failures(self) -> None:
        """Failures that the groups have now are not of the start to come."""
        for name, progress in self._progress.items():
            progress.failures = probation.failures(self._entry(name))

    async def outcome(self, new: Cluster, started: Collection[str]) -> dict[str, str]:
        """Nothing when all are healthy; else, as soon as one is not, why. `started`: those with resources to start."""
        loop = self._daemon.loop
        within_s = WITHIN_S + time_limits.in_turn_s(new, self._progress)
        until = loop.time() + within_s
        ask_at = loop.time()
        while self._progress and loop.time() < until:
            failed = {name: self._by_ledger(name) for name in list(self._progress)}
            if not any(failed.values()) and loop.time() >= ask_at:
                seen = await _seen_by_owners(self._daemon, self._progress)
                failed = {name: self._by_owner(new.groups[name], one, name in started) for name, one in seen.items()}
                ask_at = loop.time() + min(_ASK_S + _MORE_FOR_A_GROUP_S * len(self._progress), _SLOWEST_S)
            if any(failed.values()):
                return {name: why for name, why in failed.items() if why}
            await asyncio.sleep(_POLL_S)
        return {name: f"after {within_s:g} s {one.pending}" for name, one in self._progress.items()}

    def _entry(self, name: str) -> GroupEntry:
        return self._daemon.node.ledger.groups.get(name, NEW)

    def _by_ledger(self, name: str) -> str:
        entry = self._entry(name)
        progress = self._progress[name]
        now = self._daemon.loop.time()
        progress.failures &= probation.failures(entry)
        for failure in entry.failures:
            if (failure.node, failure.count) not in progress.failures:
                return entry.why if entry.restarter else f"failed on {failure.node}: {failure.reason}"
        if entry.wanted != ONLINE and not entry.restarter:
            del self._progress[name]  # an operator has taken it offline
            return ""
        if entry.state != ONLINE:
            progress.online_at = progress.healthy_at = None
            progress.pending = f"it is {entry.state}: {entry.why}"
        if entry.state == STOP_FAILED:
            return entry.why
        is_homeless = entry.state == OFFLINE and entry.cause.code in codes.UNPLACED
        trouble = entry.why if is_homeless else whys.illness(entry)
        progress.troubled_at = (progress.troubled_at or now) if trouble else None
        lasts_s = _LASTS * self._daemon.cluster.timing.timeout_s
        return trouble if now >= (progress.troubled_at or now) + lasts_s else ""

    def _by_owner(self, group: Group, seen: health.Seen, has_started: bool) -> str:
        entry = self._entry(group.name)
        progress = self._progress[group.name]
        now = self._daemon.loop.time()
        if entry.state != ONLINE:
            return ""
        if progress.online_at is None and all(state == ONLINE for state in seen.get("resources", {}).values()):
            progress.online_at = now
        found = health.judge(group, seen, now - (progress.online_at or now), has_started, progress.ignored)
        if found.failure:
            # Only the owner's error names the cause of a failed start.
            return f"on {entry.owner}, {seen.get('start_error') or found.failure}"
        if found.pending or entry.is_unhealthy:
            progress.pending = found.pending or whys.illness(entry)
            progress.healthy_at = None
        elif progress.healthy_at is None:
            progress.healthy_at = now
        elif now >= progress.healthy_at + (STEADY_S if has_started else 0.0):
            del self._progress[group.name]
        return ""


async def _seen_by_owners(daemon: Daemon, groups: Iterable[str]) -> dict[str, health.Seen]:
    """Of the groups that are online and whose owner answers. Empty where its version cannot be asked."""
    entries = daemon.node.ledger.groups
    owners = {name: entries[name].owner or "" for name in groups if entries.get(name, NEW).state == ONLINE}
    answers: dict[str, Any] = await daemon.peers.ask_all({"op": "status"}, sorted(set(owners.values())))
    if daemon.name in owners.values():
        answers[daemon.name] = {"ok": True, "status": daemon.status()}
    return {
        name: answers[node].get("status", {}).get("groups", {}).get(name, {})
        for name, node in owners.items()
        if answers[node].get("ok") or answers[node].get("older")
    }

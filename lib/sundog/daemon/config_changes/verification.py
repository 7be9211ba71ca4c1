"""Verifies that the groups that were healthy before a change are healthy after it.

During the verification the groups are on probation (core/lead/config_change_probation.py): a group that fails is
neither restarted nor moved.
"""

import asyncio
from collections.abc import Collection, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any, Protocol

from sundog.config import start_stop_timeouts
from sundog.config.model import Cluster, Group
from sundog.control.replies.status import ClusterStatus
from sundog.core.cause import codes
from sundog.core.cause.state_words import describe_group_state
from sundog.core.lead import config_change_probation
from sundog.core.ledger import state_change_causes
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STOP_FAILED, GroupEntry
from sundog.core.ledger.maintenance import find_suspension
from sundog.core.messages.requests import BeginProbation, EndProbation
from sundog.daemon.config_changes import group_health_verdict
from sundog.daemon.coordinator_interface import Coordinator
from sundog.errors import NotPermitted
from sundog.messages import msg
from sundog.peer_requests import PeerClient
from sundog.system import host_speed

VERIFY_TIMEOUT_S = 900.0
#: A started group must stay healthy this long, because a server that rejects its new arguments exits shortly after its
#: start.
STEADY_S = 3.0
_POLL_S = 0.05
#: Each poll costs every owner a TLS handshake and a full status.
_OWNER_POLL_S = 0.5
_POLL_PER_GROUP_S = 0.02
_MAX_POLL_S = 3.0
#: A problem in the ledger must last this many times `timing.timeout`, because it may stem from the previous
#: configuration.
_CONFIRM_TIMEOUTS = 3


class VerificationContext(Coordinator, Protocol):
    peers: PeerClient

    def status(self) -> ClusterStatus: ...


@dataclass
class VerificationProgress:
    """The state of one group's verification. Times are from the event loop's clock."""

    ignored: set[str]  # checks whose result was unknown before the change
    failures: set[tuple[str, int]] = field(default_factory=set)  # failures from before the group's start
    pending: str = msg("it has not started")
    problem_since: float | None = None  # since when the group is unhealthy, or no node can run it
    online_at: float | None = None
    healthy_at: float | None = None


class Verification:
    def __init__(self, daemon: VerificationContext, ignored: Mapping[str, set[str]]) -> None:
        """`ignored` maps each group to verify to the checks that do not count."""
        self._daemon = daemon
        self.ignored = ignored
        self.unverified: dict[str, str] = {}  # the groups that have neither failed nor passed, with the reasons
        self._progress = {name: VerificationProgress(checks) for name, checks in ignored.items()}
        self._mark = ""

    @classmethod
    async def for_healthy_groups(
        cls, daemon: VerificationContext, old: Cluster, new: Cluster, groups: Iterable[str]
    ) -> "Verification":
        """Create a verification for those of `groups` that are healthy now."""
        ledger = daemon.node.ledger
        online = [
            name
            for name in groups
            if ledger.groups.get(name, NEW_ENTRY).state == ONLINE
            and not ledger.groups[name].is_unhealthy
            and find_suspension(ledger.maintenance, name) is None
        ]
        statuses = await _fetch_owner_statuses(daemon, online)
        edited = {
            name: {monitor.name for monitor in new.groups[name].monitors if monitor not in old.groups[name].monitors}
            for name in online
        }
        return cls(
            daemon,
            {
                name: group_health_verdict.unknown_checks(statuses.get(name, {})) - edited[name]
                for name in online
                if group_health_verdict.is_healthy(statuses.get(name, {}))
            },
        )

    async def begin(self, base_version: int) -> None:
        """Put the groups on probation. Raises NotPermitted."""
        if self._progress:
            self._mark = config_change_probation.make_mark(self._daemon.name, base_version)
            await self._daemon.request(BeginProbation(tuple(self.ignored), self._mark))

    async def end(self) -> None:
        """End the probation. Without a leader, retry later: while this coordinator runs, nothing else ends it."""
        if not self._mark:
            return
        try:
            await self._daemon.request(EndProbation(tuple(self.ignored), self._mark))
            self._mark = ""
        except NotPermitted:
            self._daemon.start_task(self._end_later())

    async def _end_later(self) -> None:
        await asyncio.sleep(_MAX_POLL_S)
        await self.end()

    def record_existing_failures(self) -> None:
        """Remember the current failures, so that they are not blamed on the coming start."""
        for name, progress in self._progress.items():
            progress.failures = config_change_probation.failure_keys(self._entry(name))

    async def wait_for_result(self, new: Cluster, started: Collection[str]) -> dict[str, str]:
        """Wait until all groups are healthy or `unverified`, and return {}. If one fails, return the reasons.

        `started` names the groups in which resources start for the change.
        """
        loop = self._daemon.loop
        timeout_s = VERIFY_TIMEOUT_S + start_stop_timeouts.ordered_restart_s(new, self._progress)
        groups = [group for name, group in new.groups.items() if name in self._progress]
        timeout_s += max(map(group_health_verdict.retry_time_s, groups), default=0.0)
        until = loop.time() + timeout_s
        poll_at = loop.time()
        while self._progress and loop.time() < until:
            failed = {name: self._check_ledger(name) for name in list(self._progress)}
            if not any(failed.values()) and loop.time() >= poll_at:
                statuses = await _fetch_owner_statuses(self._daemon, self._progress)
                failed = {
                    name: self._check_owner_status(new.groups[name], item, name in started)
                    for name, item in statuses.items()
                }
                poll_at = loop.time() + min(_OWNER_POLL_S + _POLL_PER_GROUP_S * len(self._progress), _MAX_POLL_S)
            if any(failed.values()):
                return {name: reason for name, reason in failed.items() if reason}
            await asyncio.sleep(host_speed.scale(_POLL_S))
        return {
            name: msg("after {timeout_s:g} s {pending}", timeout_s=timeout_s, pending=item.pending)
            for name, item in self._progress.items()
        }

    def _entry(self, name: str) -> GroupEntry:
        return self._daemon.node.ledger.groups.get(name, NEW_ENTRY)

    def _check_ledger(self, name: str) -> str:
        """Return why the group has failed according to the ledger, or ""."""
        entry = self._entry(name)
        progress = self._progress[name]
        now = self._daemon.loop.time()
        progress.failures &= config_change_probation.failure_keys(entry)
        for failure in entry.failures:
            if (failure.node, failure.count) not in progress.failures:
                return (
                    entry.reason
                    if entry.restarter
                    else msg("failed on {node}: {reason}", node=failure.node, reason=failure.reason)
                )
        if entry.wanted != ONLINE and not entry.restarter:
            del self._progress[name]  # an operator has taken it offline
            return ""
        if entry.state != ONLINE:
            progress.online_at = progress.healthy_at = None
            progress.pending = msg(
                "it is {state}: {reason}", state=describe_group_state(entry.state), reason=entry.reason
            )
        if entry.state == STOP_FAILED:
            return entry.reason
        has_no_node = entry.state == OFFLINE and entry.cause.code in codes.UNPLACED
        problem = entry.reason if has_no_node else state_change_causes.render_unhealthy(entry)
        progress.problem_since = (progress.problem_since or now) if problem else None
        confirm_s = _CONFIRM_TIMEOUTS * self._daemon.cluster.timing.timeout_s
        return problem if now >= (progress.problem_since or now) + confirm_s else ""

    def _check_owner_status(self, group: Group, status: group_health_verdict.OwnerStatus, has_started: bool) -> str:
        """Return why the group has failed according to its owner, or "". Stop tracking a group that has passed."""
        entry = self._entry(group.name)
        progress = self._progress[group.name]
        now = self._daemon.loop.time()
        if entry.state != ONLINE:
            return ""
        if progress.online_at is None and all(
            state == ONLINE for state in group_health_verdict.read_wanted_states(status).values()
        ):
            progress.online_at = now
        result = group_health_verdict.evaluate_group(
            group, status, now - (progress.online_at or now), has_started, progress.ignored
        )
        if result.failure:
            # Only the owner's error names the cause of a failed start.
            return msg(
                "on {owner}, {start_error}", owner=entry.owner, start_error=status.get("start_error") or result.failure
            )
        if result.pending or entry.is_unhealthy:
            progress.pending = result.pending or state_change_causes.render_unhealthy(entry)
            progress.healthy_at = None
        elif progress.healthy_at is None:
            progress.healthy_at = now
        elif now >= progress.healthy_at + (host_speed.scale(STEADY_S) if has_started else 0.0):
            del self._progress[group.name]
            if result.doubt:
                self.unverified[group.name] = result.doubt
        return ""


async def _fetch_owner_statuses(
    daemon: VerificationContext, groups: Iterable[str]
) -> dict[str, group_health_verdict.OwnerStatus]:
    """Return the owner's status of each online group whose owner replies."""
    entries = daemon.node.ledger.groups
    owners = {name: entries[name].owner or "" for name in groups if entries.get(name, NEW_ENTRY).state == ONLINE}
    answers: dict[str, Any] = await daemon.peers.ask_all({"op": "status"}, sorted(set(owners.values())))
    if daemon.name in owners.values():
        answers[daemon.name] = {"ok": True, "status": daemon.status()}
    return {
        name: answers[node]["status"].get("groups", {}).get(name, {})
        for name, node in owners.items()
        if answers[node].get("ok")
    }

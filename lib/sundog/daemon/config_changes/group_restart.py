"""Takes groups offline for a change, and starts them again where they ran, whether or not the change is accepted.

The coordinator does this, so that an operator's control-C or a lost connection leaves no group offline. If the
coordinator dies, the leader starts the groups (core/placement/pending_restart_marks.py).
"""

import asyncio
from collections.abc import Awaitable, Callable, Collection, Iterable, Mapping, Sequence
from contextlib import suppress
from typing import Protocol

from sundog._cautions import forcing_a_stop
from sundog.config import start_stop_timeouts
from sundog.config.model import Cluster
from sundog.core.cause import codes
from sundog.core.cause.state_words import describe_group_state
from sundog.core.ledger.ledger import OFFLINE, ONLINE, STOP_FAILED, GroupEntry
from sundog.core.ledger.maintenance import find_failover_block
from sundog.core.messages.requests import (
    BatchRequest,
    ClearFailures,
    ClearGroups,
    OfflineGroup,
    OfflineGroups,
    OnlineGroup,
    OnlineGroups,
)
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups._stop_patience import StopPatience
from sundog.errors import NotPermitted, SundogError
from sundog.messages import join, msg
from sundog.peer_requests import PeerClient
from sundog.system import host_speed

RESTART_TIMEOUT_S = 900.0
_ROLLOUT_TIMEOUT_S = 60.0
_POLL_S = 0.05
_PEER_POLL_S = 0.2
#: The ledger remembers this many requests. With more at once, one could be carried out twice after a change of leader.
_MAX_CONCURRENT = 16
#: A state that looks final must last this many times `timing.timeout`, because this node's ledger or another node's
#: configuration may lag.
_CONFIRM_TIMEOUTS = 3

#: Returns None if the group has reached the expected state, "" if it is on its way, and otherwise why it cannot get
#: there.
StateCheck = Callable[[GroupEntry], str | None]


class GroupRestartContext(Coordinator, Protocol):
    peers: PeerClient
    rollout: ConfigRollout


class GroupRestart:
    """Stops a set of groups, and starts them again.

    `old` is the active configuration. For a rollback, `homes` has the nodes on which the groups ran before the
    failed change.
    """

    def __init__(
        self, daemon: GroupRestartContext, groups: Sequence[str], old: Cluster, homes: Mapping[str, str] = {}
    ) -> None:
        self._daemon = daemon
        # The leader refuses to place a group on a node until the groups that it is ordered after have been requested.
        ordered = sorted(groups, key=lambda name: old.groups[name].rules.depth)
        self._entries_before = {name: daemon.node.ledger.groups[name] for name in ordered}
        self.original_nodes = {
            name: homes.get(name) or entry.target or entry.owner or "" for name, entry in self._entries_before.items()
        }
        self._repaired: dict[
            str, GroupEntry
        ] = {}  # groups that were down because of resources that the change replaces
        # The leader may clear such failures as soon as the configuration changes, before `prepare_start` sees them.
        self._failed_groups = {
            name: entry for name, entry in daemon.node.ledger.groups.items() if _is_down_by_failures(entry)
        }

    async def stop(self, later: Collection[str] = ()) -> None:
        """Stop the groups, except those that the leader stops `later`. Raises SundogError if one does not stop."""
        daemon = self._daemon
        groups = tuple(name for name in self._entries_before if name not in later)
        failed = await self._stop_together(groups)
        wanted = [name for name in failed if daemon.node.ledger.groups[name].cause.code == codes.ONLINE_REQUESTED]
        if wanted:
            raise SundogError(
                msg(
                    "nothing was applied: group {wanted} was requested online in the meantime", wanted=", ".join(wanted)
                ),
                msg("apply it again when the groups may stop"),
            )
        if failed:
            raise SundogError(
                msg(
                    "nothing was applied: {reason}",
                    reason=join(
                        "; ",
                        (
                            msg("group {name} did not stop: {reason}", name=name, reason=reason)
                            for name, reason in failed.items()
                        ),
                    ),
                ),
                forcing_a_stop(
                    msg("fix the cause, or first run 'sundog group offline {failed} --force'", failed=min(failed))
                ),
            )

    async def _stop_together(self, groups: tuple[str, ...]) -> dict[str, str]:
        """Wait until all these groups are offline at the same time. Return, by group, why one has not stopped."""
        daemon = self._daemon
        patience = StopPatience()
        awaited = list(groups)  # without those that serve again while another group's stop hangs

        async def start_overdue() -> None:
            entries = daemon.node.ledger.groups
            stopped = [name for name in awaited if _check_stopped(entries[name]) is None]
            overdue = patience.list_overdue(daemon.loop.time(), stopped)
            for name in self._groups_to_start(()) if overdue and stopped != awaited else ():
                group = daemon.rollout.cluster.groups[name]
                if name in overdue and {*group.rules.after, group.pool_group}.isdisjoint(awaited):
                    awaited.remove(name)
                    with suppress(NotPermitted):
                        await daemon.request(OnlineGroup(name, self.original_nodes[name], restarter=daemon.name))

        due = groups
        while True:
            patience.begin_round(daemon.loop.time())
            failed = await self._request_all(
                OfflineGroups(due, daemon.name),
                due,
                lambda name: daemon.request(OfflineGroup(name, restarter=daemon.name)),
            ) or await self._wait_for_state(awaited, _check_stopped, all_or_none=True, on_poll=start_overdue)
            if failed or len(awaited) == len(groups):
                return failed
            # An operator may have taken a group offline in the meantime, and it then stays so.
            entries = daemon.node.ledger.groups
            due = tuple(name for name in groups if entries[name].wanted == ONLINE or entries[name].restarter)
            awaited[:] = groups

    def forget(self, groups: Collection[str]) -> None:
        """Leave these groups alone, because they were not stopped after all."""
        self._entries_before = {name: entry for name, entry in self._entries_before.items() if name not in groups}

    async def prepare_start(self, version: int, replaced: Collection[str]) -> None:
        """Prepare the start with the new configuration. Failures of the old resources must not keep a group down."""
        entries = self._daemon.node.ledger.groups
        failed = [
            name
            for name in replaced
            if name in entries and entries[name].failures and entries[name].state != STOP_FAILED
        ]
        down = {
            **{name: entries[name] for name in failed if _is_down_by_failures(entries[name])},
            **self._failed_groups,
        }
        self._repaired = {
            name: entry
            for name, entry in down.items()
            if name in replaced
            and entries[name].wanted == ONLINE
            and find_failover_block(self._daemon.node.ledger.maintenance, name) is None
        }
        await self._wait_for_version(version)
        await self._request_all(
            ClearGroups(dict.fromkeys(failed, ""), self._daemon.name),
            failed,
            lambda name: self._daemon.request(ClearFailures(name)),
        )

    async def _wait_for_version(self, version: int) -> None:
        """Wait until the former owners have this version, because the leader would skip a node that lags."""
        daemon = self._daemon
        until = daemon.loop.time() + _ROLLOUT_TIMEOUT_S
        waiting = set(self.original_nodes.values())
        while waiting and daemon.loop.time() < until:
            await asyncio.sleep(_PEER_POLL_S)
            answers = await daemon.peers.ask_all(
                {"op": "versions", "here": True}, [*filter(waiting.__contains__, daemon.peers.up())]
            )
            answers[daemon.name] = {"ok": True, "here": daemon.rollout.version}
            waiting = {node for node, answer in answers.items() if answer["ok"] and (answer["here"] or 0) < version}

    async def start(self, removed: Sequence[str] = ()) -> dict[str, str]:
        """Start the groups, except those `removed`, and wait. Return, by group, why one did not come back online."""
        return await self.wait_until_online(removed, await self.request_starts(removed))

    async def wait_until_online(self, removed: Sequence[str], refused: Mapping[str, str]) -> dict[str, str]:
        """Wait for the starts that `request_starts` has requested. Return, by group, why one did not come back
        online.
        """
        starting = [name for name in (*self._groups_to_start(removed), *self._repaired) if name not in refused]
        return {**refused, **await self._wait_for_state(starting, _check_started)}

    async def request_starts(self, removed: Sequence[str]) -> dict[str, str]:
        """Request the starts without waiting for them. Return the refusals by group."""
        homes = {name: self.original_nodes[name] for name in self._groups_to_start(removed)}
        return await self._request_all(OnlineGroups(homes, self._daemon.name), homes, self._request_online)

    def _groups_to_start(self, removed: Sequence[str]) -> list[str]:
        return [
            name
            for name, entry in self._entries_before.items()
            if (entry.wanted == ONLINE or entry.restarter) and name not in removed
        ]

    async def _request_online(self, name: str) -> None:
        daemon = self._daemon
        node = self.original_nodes[name]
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

    async def _request_batch(self, batch: BatchRequest, groups: Collection[str]) -> list[str]:
        """Send one request for all groups. Return those that need a request each."""
        daemon = self._daemon
        if len(groups) > 1:
            with suppress(NotPermitted):
                reply = await daemon.request(batch)
                return [name for name in groups if name in reply.get("verdicts", groups)]
        return list(groups)

    async def _request_all(
        self, batch: BatchRequest, groups: Collection[str], ask: Callable[[str], Awaitable[object]]
    ) -> dict[str, str]:
        """Send `batch`, then call `ask` for each of `groups` that it did not cover. Return the refusals by group."""
        refused = {}
        queue = iter(await self._request_batch(batch, groups))

        async def work() -> None:
            for name in queue:
                try:
                    await ask(name)
                except NotPermitted as error:
                    refused[name] = error.what

        await asyncio.gather(*(work() for _ in range(_MAX_CONCURRENT)))
        return refused

    async def _wait_for_state(
        self,
        groups: Iterable[str],
        judge: StateCheck,
        all_or_none: bool = False,
        on_poll: Callable[[], Awaitable[None]] | None = None,
    ) -> dict[str, str]:
        """Wait until the groups reach the state that `judge` tests. Return, by group, why one did not.

        With `all_or_none`, the first group that cannot get there ends the wait for the others.
        """
        loop = self._daemon.loop
        began_at = progress_at = loop.time()
        timeout_s = RESTART_TIMEOUT_S + start_stop_timeouts.ordered_restart_s(self._daemon.rollout.cluster, groups)
        while True:
            if on_poll is not None:
                await on_poll()
            entries = self._daemon.node.ledger.groups
            results = {name: judge(entries[name]) for name in groups}
            remaining = {name: reason for name, reason in results.items() if reason is not None}
            if all_or_none and any(remaining.values()):
                remaining = {name: reason for name, reason in remaining.items() if reason}
            if not all(remaining.values()):
                progress_at = loop.time()
            if (
                all(self._has_failed_everywhere(name, entries[name]) and reason for name, reason in remaining.items())
                or loop.time() > progress_at + _CONFIRM_TIMEOUTS * self._daemon.cluster.timing.timeout_s
                or loop.time() > began_at + timeout_s
            ):
                return {
                    name: reason
                    or msg(
                        "it is still {state} after {timeout_s:g} s",
                        state=describe_group_state(entries[name].state),
                        timeout_s=timeout_s,
                    )
                    for name, reason in remaining.items()
                }
            await asyncio.sleep(host_speed.scale(_POLL_S))

    def _has_failed_everywhere(self, name: str, entry: GroupEntry) -> bool:
        """Return whether the group has new failures on all its nodes.

        Lag cannot explain that, so waiting would only prolong the outage.
        """
        before = self._entries_before.get(name) or self._repaired[name]
        failed = {failure.node for failure in entry.failures if failure not in before.failures}
        group = self._daemon.rollout.cluster.groups.get(name)
        return group is not None and failed >= set(group.nodes)


def _is_down_by_failures(entry: GroupEntry) -> bool:
    return bool(entry.failures) and entry.state == OFFLINE and entry.wanted == ONLINE


def _check_stopped(entry: GroupEntry) -> str | None:
    if entry.state == OFFLINE and entry.wanted != ONLINE:
        return None
    return entry.reason if entry.state == STOP_FAILED or entry.wanted == ONLINE else ""


def _check_started(entry: GroupEntry) -> str | None:
    if entry.state == ONLINE and entry.cause.code != codes.WAITS_FOR_FENCE:
        return None
    hopeless = entry.wanted != ONLINE or entry.cause.code in codes.UNPLACED
    return entry.reason if entry.state == STOP_FAILED or entry.state == OFFLINE and hopeless else ""

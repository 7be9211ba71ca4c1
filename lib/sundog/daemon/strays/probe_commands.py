"""Runs operators' probe commands where their resources are stopped, and collects the facts for
daemon/strays/probe_trust.py.

A probe is positive if it reports that the resource runs.
"""

import asyncio
import contextlib
from collections.abc import Callable, Iterable
from functools import partial
from typing import Any, Protocol

from sundog.config.model import Group, Resource
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, GroupEntry
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.host_operations import HostOperations
from sundog.daemon.groups.state_machine import ACTIVE
from sundog.daemon.strays.probe_trust import LOCAL, ProbeTrust, is_file_test_probe, mentions_floating_address, probe_key
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.peer_requests import PeerClient
from sundog.resource._callers.activity_checks import probe_command

_MAX_PARALLEL = 8
_EXCHANGE_INTERVAL_S = 60.0
_SPARE_S = 5.0
_ACTIVITY_TIMEOUT_S = 2.0  # the report of a stray waits this long
_SAVE_TIMEOUT_S = 1.0
UNTRUSTED_WARNING = msg(
    "its probe succeeds on a node where it is stopped, so Sundog cannot use the probe to find a second "
    "copy or to confirm a stop; make the probe check only its own host, or set 'watch: {standby: off}'"
)
LINGERING_WARNING = msg(
    "its probe still succeeds on this node after the resource has stopped, perhaps because of a leftover "
    "file, so Sundog ignores the probe here until it fails; make sure that the server has exited, and make "
    "the probe query the server itself"
)


class StandbyProbeContext(Coordinator, Protocol):
    group_runner: GroupRunner
    rollout: ConfigRollout


class StandbyProbes:
    """`is_stop_owed` takes a group and a resource (daemon/owed_stops.py)."""

    def __init__(
        self,
        daemon: StandbyProbeContext,
        host: HostOperations,
        peers: PeerClient,
        path: str,
        is_stop_owed: Callable[[str, str], bool],
    ) -> None:
        self._is_stop_owed = is_stop_owed
        self._daemon = daemon
        self._host = host
        self._peers = peers
        self.trust = ProbeTrust(path)
        self._running = asyncio.Semaphore(_MAX_PARALLEL)
        self._exchanging = asyncio.Lock()
        self._comparing: set[str] = set()
        self._exchanged: dict[str, tuple[int, frozenset[str], float]] = {}  # epoch, facts, when
        self._warned: set[str] = set()
        self._saving = asyncio.Lock()
        self._ended_suspended: set[str] = set()  # since their last start

    def is_trusted(self, group: str, one: Resource) -> bool:
        """Return whether a positive result on this host would count now."""
        key = probe_key(group, one)
        return (
            bool(probe_command(one))
            and self.trust.is_trusted(key, self._is_alone(group))
            and not self.trust.lingers(key)
        )

    def is_proven(self, group: str, one: Resource) -> bool:
        """Return whether a positive result counts wherever the group runs."""
        return self.trust.is_trusted(probe_key(group, one), False)

    def is_suspect(self, group: str, one: Resource) -> bool:
        return bool(probe_command(one)) and self.trust.is_suspect(probe_key(group, one))

    def is_settled(self, group: str, one: Resource) -> bool:
        """Return whether there is nothing more to learn about the probe for now."""
        key = probe_key(group, one)
        return LOCAL in self.trust.facts(key) or self.trust.is_suspect(key)

    def untrusted_resources(self, group: Group) -> list[str]:
        """Return the resources whose probes need a warning to the operator."""
        return [resource.name for resource in group.resources if self.is_suspect(group.name, resource)]

    async def run(self, one: Resource) -> bool | None:
        """Run the probe now. Return whether it is positive, or None if its result is unknown."""
        with contextlib.suppress(SundogError):
            is_positive: bool | None = await in_thread(self._daemon.loop, partial(self._host.run_probe, one))
            return is_positive
        return None

    async def run_limited(self, one: Resource) -> bool | None:
        """Run the probe as soon as the limit on parallel probes allows."""
        async with self._running:
            return await self.run(one)

    def evaluate(self, group: str, one: Resource, is_positive: bool) -> bool | None:
        """Evaluate a result from this host, where the resource is stopped.

        Return whether it runs, or None if that is unknown.
        """
        key = probe_key(group, one)
        daemon = self._daemon
        if is_positive and daemon.node.leader is None and not self.trust.is_trusted(key, False):
            return None  # without a leader the ledger may be too old to show where the group runs
        if is_positive and self._is_stop_owed(group, one.name) and not self.trust.is_cleared(key):
            return None  # the probe is right: the start before the last boot has left something
        has_failed = any(failure.node == daemon.name for failure in self._entry(group).failures)
        runs = self.trust.record_result(key, is_positive, self._is_alone(group), has_failed)
        if is_positive and not runs:
            self._warn(group, one)
        if key not in self._comparing and self._entry(group).state == ONLINE and not self._is_alone(group):
            self._comparing.add(key)
            daemon.start_task(self._compare_with_owner(group, one, is_positive))
        return runs

    def evaluate_after_stop(self, group: str, one: Resource, is_positive: bool | None, gentle: bool = False) -> bool:
        """Evaluate a trusted probe's result after the cluster's own copy has ended.

        Return whether another copy runs.
        """
        key = probe_key(group, one)
        if is_positive is False:
            self.trust.record_negative(key, gentle)
        runs = bool(is_positive) and self.trust.record_positive(key)
        if is_positive and not runs:
            self._warn(group, one)
        return runs

    async def record_start(self, group: str, one: Resource) -> None:
        """Record a start. The record should be on disk before the server creates a file, but a slow disk must not delay
        the start.
        """
        key = probe_key(group, one)
        self._ended_suspended.discard(key)
        self.trust.record_start(key)
        await asyncio.wait([self._daemon.loop.create_task(self.save())], timeout=_SAVE_TIMEOUT_S)

    def notice_suspended_ends(self) -> None:
        """Find the resources that have stopped during a suspension, and probe each once."""
        for group, snapshot in self._daemon.group_runner.snapshots.latest.items():
            for resource in snapshot.group.resources if snapshot.suspended else ():
                key = probe_key(group, resource)
                if (
                    probe_command(resource)
                    and key not in self._ended_suspended
                    and snapshot.is_down_suspended(resource.name)
                ):
                    self._ended_suspended.add(key)
                    self.trust.record_suspended_end(key, is_file_test_probe(resource))
                    self._daemon.start_task(self._probe_suspended(key, resource))

    async def save(self) -> None:
        async with self._saving:
            unsaved = self.trust.take_unsaved()
            if unsaved:
                with contextlib.suppress(SundogError):
                    await in_thread(self._daemon.loop, partial(self.trust.save, unsaved))

    async def _probe_suspended(self, key: str, resource: Resource) -> None:
        if await self.run(resource) is False and key in self._ended_suspended:
            self.trust.record_negative(key)

    def _warn(self, group: str, resource: Resource) -> None:
        key = probe_key(group, resource)
        if key not in self._warned:
            self._warned.add(key)
            text = LINGERING_WARNING if self.trust.lingers(key) else UNTRUSTED_WARNING
            self._daemon.log(
                "PROBE-UNTRUSTED",
                "warning",
                msg("{name} of group {group}: {text}", name=resource.name, group=group, text=text),
                group,
            )

    async def ask_activity(self, node: str, group: str, name: str) -> bool | None:
        """Return whether the resource is active on another node, or None if that node cannot tell."""
        request = {"op": "check-activity", "group": group, "resource": name}
        try:
            is_active: bool | None = (await self._peers.ask(node, request, _ACTIVITY_TIMEOUT_S))["active"]
        except SundogError:
            return None
        return is_active

    async def answer_standby(self, group: str, key: str, facts: Iterable[str], run: bool) -> dict[str, Any]:
        """Exchange facts with a standby and, on request, run the probe here on the owner."""
        configured = self._daemon.rollout.cluster.groups.get(group)
        resource = (
            next(
                (
                    candidate
                    for candidate in configured.resources
                    if probe_command(candidate) and probe_key(group, candidate) == key
                ),
                None,
            )
            if configured
            else None
        )
        if resource is None:
            return {"facts": [], "online": False}
        self.trust.learn(key, facts)
        online = run and self._is_online_here(group) and bool(await self.run(resource)) and self._is_online_here(group)
        return {"facts": sorted(self.trust.facts(key)), "online": online}

    async def _compare_with_owner(self, group: str, resource: Resource, was_positive: bool) -> None:
        key = probe_key(group, resource)
        entry = self._entry(group)
        now = self._daemon.loop.time()
        try:
            async with self._exchanging:
                if (
                    not was_positive
                    and LOCAL not in self.trust.facts(key)
                    and await self._differs_from_owner(group, resource, entry)
                ):
                    self.trust.learn(key, {LOCAL})
                epoch, facts, at = self._exchanged.get(key, (0, frozenset(), now))
                is_due = now >= at + _EXCHANGE_INTERVAL_S and not self.trust.is_trusted(key, False)
                if is_due or (epoch, facts) != (entry.epoch, self.trust.facts(key)):
                    await self._ask_owner(group, resource, entry, run=False)
        except SundogError:
            pass  # the owner is down; the next check tries again
        finally:
            self._comparing.discard(key)

    async def _differs_from_owner(self, group: str, resource: Resource, entry: GroupEntry) -> bool:
        """Return whether the probe is negative here between two positive results on the owner, with no other
        explanation.
        """
        daemon = self._daemon
        links = daemon.node.link_states(daemon.loop.time(), entry.owner or "")
        if {"lost", "down"} & set(links.values()) or mentions_floating_address(daemon.rollout.cluster, resource):
            return False
        return (
            await self._ask_owner(group, resource, entry, run=True)
            and await self.run(resource) is False
            and await self._ask_owner(group, resource, entry, run=True)
            and self._entry(group).epoch == entry.epoch
        )

    async def _ask_owner(self, group: str, resource: Resource, entry: GroupEntry, run: bool) -> bool:
        """Exchange facts with the owner. Return whether the probe ran there and was positive. Raises SundogError."""
        key = probe_key(group, resource)
        request = {
            "op": "probe-facts",
            "group": group,
            "probe": key,
            "facts": sorted(self.trust.facts(key)),
            "run": run,
        }
        reply = await self._peers.ask(entry.owner or "", request, resource.watch.within_s * run + _SPARE_S)
        self.trust.learn(key, reply["facts"])
        self._exchanged[key] = (entry.epoch, frozenset(reply["facts"]), self._daemon.loop.time())
        return reply["online"] is True

    def _entry(self, group: str) -> GroupEntry:
        return self._daemon.node.ledger.groups.get(group, NEW_ENTRY)

    def _is_alone(self, group: str) -> bool:
        entry = self._entry(group)
        return entry.state == OFFLINE or entry.is_assigned_to(self._daemon.name, self._daemon.boot.boot_id)

    def _is_online_here(self, group: str) -> bool:
        snapshot = self._daemon.group_runner.snapshots.latest.get(group)
        return snapshot is not None and snapshot.phase == ACTIVE

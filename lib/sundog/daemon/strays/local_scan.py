"""Checks this host for strays, and reports them to the core.

All groups that do not run here are checked every 10 s. A group is checked sooner when its state has changed, while it
has a stray, and while its probes are not yet trusted. A failover waits only for its new owner's check (start_check.py).

The leader may decide on the start of a new or changed group before this node even has the configuration.
What the check of a proposed configuration finds to be active is therefore reported in advance. The leader ignores such
a report until it knows the group.
"""

import asyncio
import contextlib
from collections.abc import Callable, Collection, Coroutine, Iterable, Mapping
from functools import partial
from itertools import count
from typing import Any, Protocol

from sundog._interfaces.resource_type import FOR_DEPENDENTS, ResourceType, load_type, load_type_or_defaults
from sundog.config.model import Group, Resource
from sundog.config.shared_pools import has_own_pool
from sundog.core.group import pool_device_records
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STARTING
from sundog.core.messages.events import StraysFound
from sundog.core.messages.frames import StrayReport
from sundog.core.placement.constraints import is_owner_lost
from sundog.core.recovery.retries import transitive_dependencies
from sundog.daemon.config.rollout import LAYOUT_TIMEOUT_S, ConfigRollout
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.host_operations import HostOperations
from sundog.daemon.groups.state_machine import IDLE
from sundog.daemon.strays.found_strays import Key, StrayRegister
from sundog.daemon.strays.probe_commands import StandbyProbes
from sundog.daemon.strays.probe_trust import probe_key
from sundog.daemon.tasks import in_thread, sleep_aligned
from sundog.errors import SundogError
from sundog.kinds import Activity
from sundog.messages import msg
from sundog.resource._callers.activity_checks import has_activity_check, probe_command
from sundog.system import host_speed

TICK_S = 1.0
# Intervals, in ticks.
_FULL_SCAN_TICKS = 10
_STRAY_SCAN_TICKS = 2
#: Ticks after a start elsewhere at which an unsettled probe runs. The server may need some time before it responds.
_LEARNING_AT = (0, 1, 3, 6)
#: Ticks that a new group has to adopt its resources, before they are checked and logged as strays.
_ADOPTION_TICKS = 5

Target = tuple[str, Resource]  # with the name of its group


class ScanContext(Coordinator, Protocol):
    group_runner: GroupRunner
    rollout: ConfigRollout


class StrayScanner:
    """`changed` is called when the reports change."""

    def __init__(
        self,
        daemon: ScanContext,
        host: HostOperations,
        probes: StandbyProbes,
        path: str,
        changed: Callable[[], None],
    ) -> None:
        self._daemon = daemon
        self._host = host
        self.probes = probes
        self.register = StrayRegister(daemon.name, path, daemon.log)
        self.changed = changed
        #: Resources of groups that are active here, whose restart was refused because they run already.
        self.refused: set[Key] = set()
        self._reported: StraysFound | None = None
        self._found: tuple[StrayReport, ...] = ()  # the reports without those made in advance
        self._expected_at: dict[Key, float] = {}  # when a resource of a proposed group was found to be active
        self._unadoptable: set[Key] = set()  # those of them that a start would not adopt
        self._is_started = False
        self._states: dict[str, tuple[str, int, int]] = {}  # group -> state, epoch, first tick with them
        self._began_at: dict[Key, float] = {}  # start time of the newest check
        self._checking: set[Key] = set()  # the newest check has not finished
        self._answered_at: dict[Key, float] = {}  # start time of the newest finished check
        self._checked_holds: dict[Key, tuple[str, ...]] = {}  # what the resource held at that check
        self._owned_elsewhere: set[Key] = set()  # at the last check, the resource was not here, and had a live owner
        self.failed: set[Key] = set()  # the last check finished without a result

    async def run(self) -> None:
        self._is_started = True
        for tick in count():
            self.report()
            due = [target for target in self.targets(self._due_groups(tick)) if self._is_due(target, tick)]
            self._begin_checks(due)
            self.probes.notice_suspended_ends()
            await self.probes.save()
            await sleep_aligned(host_speed.scale(TICK_S))

    async def check(self, targets: list[Target], within_s: float) -> bool:
        """Check these resources now, and report. Return False if a check is still running after `within_s`."""
        checks = self._begin_checks(targets)
        return not checks or not (await asyncio.wait(checks, timeout=within_s))[1]

    async def is_active(self, group: str, resource: Resource, keys: Mapping[str, str] = {}) -> bool | None:
        """Return whether the resource is active on this host, with or without a permit, or None if that is unknown."""
        entry = self._daemon.node.ledger.groups.get(group, NEW_ENTRY)
        known = pool_device_records.identities_with_devices(entry, [resource])
        results = await in_thread(
            self._daemon.loop, partial(self._host.check_activity, [(resource, {**known, **keys})])
        )
        return results[0] is not None if results else None

    async def is_present(self, group: str, resource: Resource) -> bool | None:
        """Return whether the resource's dependents can use it on this host, or None if that is unknown.

        An activity check finds only what counts as a stray, and some types have none, so the health check decides too.
        """
        if has_activity_check(resource) and await self.is_active(group, resource, {FOR_DEPENDENTS: ""}):
            return True
        return await self.probes.run(resource)

    def targets(self, groups: Iterable[str]) -> list[Target]:
        """Return the resources of these groups that can be checked on this host now."""
        configured = self._daemon.rollout.cluster.groups
        targets = []
        for group in (configured[name] for name in groups if name in configured):
            targets += [
                (group.name, resource)
                for resource in group.resources
                if self._is_checked(group, resource) and self._is_stopped((group.name, resource.name))
            ]
        return targets

    def report(self) -> None:
        """Drop the strays that the cluster has adopted or no longer checks, and submit any change to the core."""
        groups = self._daemon.rollout.cluster.groups
        for key in list(self.register.sightings):
            if not self._is_still_checked(key):
                del self.register.sightings[key]
                self.register.missing_needs.pop(key, None)
            elif not self._is_stopped(key):
                self.register.hand_over(key)
        self.refused.intersection_update(self.register.sightings)
        self.register.save()
        if not self._is_started:
            return
        self._expected_at = {key: at for key, at in self._expected_at.items() if self._is_still_expected(key, at)}
        found = self.register.reports(groups)
        expected = sorted(self._expected_groups() - self.register.groups())
        blocked = {group for group, _ in self._unadoptable.intersection(self._expected_at)}
        reports = (*found, *(StrayReport(group, group not in blocked, "") for group in expected))
        event = StraysFound(reports)
        if event != self._reported:
            self._reported = event
            self._daemon.submit(event)
        if found != self._found:
            self._found = found
            self.changed()

    def _is_still_checked(self, key: Key) -> bool:
        """Return False after a change that ends the checks, or gives the resource another address, pool or service."""
        group = self._daemon.rollout.cluster.groups.get(key[0])
        resource = None if group is None else group.find_resource(key[1])
        if group is None or resource is None or not self._is_checked(group, resource):
            return False
        seen = set(self._checked_holds.get(key, ()))
        return not seen or not resource.holds or not seen.isdisjoint(resource.holds)

    def expect_adoptions(self, active: Mapping[str, Collection[str]], unadoptable: Collection[Key] = ()) -> None:
        """Report in advance which resources of these proposed groups are active here, in place of earlier reports."""
        now = self._daemon.loop.time()
        self._expected_at = {key: at for key, at in self._expected_at.items() if key[0] not in active}
        self._expected_at.update({(group, name): now for group, names in active.items() for name in names})
        self._owned_elsewhere.difference_update(self._expected_at)  # that was before they left the configuration
        self._unadoptable = {key for key in self._unadoptable if key[0] not in active}.union(unadoptable)
        self.report()

    def is_expected(self, key: Key) -> bool:
        """Return whether the check of a proposed configuration has just found the resource here."""
        return key in self._expected_at

    def _expected_groups(self) -> set[str]:
        return {group for group, _ in self._expected_at}

    def _is_still_expected(self, key: Key, found_at: float) -> bool:
        """An advance report ends when the group starts here, after a check of the resource, or after a timeout."""
        if self._daemon.loop.time() >= found_at + host_speed.scale(LAYOUT_TIMEOUT_S):
            return False
        group, name = key
        configured = self._daemon.rollout.cluster.groups.get(group)
        if configured is None:
            return True
        if configured.find_resource(name) is None:
            return self._daemon.node.ledger.groups.get(group, NEW_ENTRY).state == OFFLINE
        is_target = any(resource.name == name for _, resource in self.targets([group]))
        return is_target and self._answered_at.get(key, float("-inf")) < found_at

    def record_probe(self, group: str, one: Resource, runs: bool) -> None:
        activity = Activity(
            msg("the probe of {name} reports that it runs", name=one.name), msg("end its processes by hand")
        )
        self.register.record((group, one.name), activity if runs else None)

    def has_result(self, key: Key) -> bool:
        """Return whether the newest check has finished with a result."""
        return key not in self._checking and key not in self.failed

    def warn_unchecked(self, group: str, name: str) -> None:
        text = msg(
            "{name} of group {group} could not be checked on {node}, and may be active there outside the cluster",
            name=name,
            group=group,
            node=self._daemon.name,
        )
        self._daemon.log("STRAY-UNCHECKED", "warning", text, group)

    # ---- what is due

    def _due_groups(self, tick: int) -> set[str]:
        groups = self._daemon.rollout.cluster.groups
        entries = self._daemon.node.ledger.groups
        due = self.register.groups() if tick % _STRAY_SCAN_TICKS == 0 else set()
        self._states = {name: state for name, state in self._states.items() if name in groups}
        for name, group in groups.items():
            entry = entries.get(name, NEW_ENTRY)
            if self._states.get(name, ())[:2] != (entry.state, entry.epoch):
                self._states[name] = (entry.state, entry.epoch, tick)
            age = tick - self._states[name][2]
            is_learning = (
                entry.state == ONLINE
                and age in _LEARNING_AT
                and any(
                    probe_command(resource) and (age == 0 or not self.probes.is_settled(name, resource))
                    for resource in group.resources
                )
            )
            if is_learning or (entry.state == OFFLINE and age == 0):
                due.add(name)
        expected = self._expected_groups() & groups.keys()
        adopting = {name for name in expected if tick - self._states[name][2] < _ADOPTION_TICKS}
        if tick % _FULL_SCAN_TICKS:
            return (due | expected) - adopting
        self.probes.trust.keep_only(
            probe_key(name, resource)
            for name, group in groups.items()
            for resource in group.resources
            if probe_command(resource)
        )
        return set(groups) - adopting

    def _is_due(self, target: Target, tick: int) -> bool:
        """Return whether a check is due. A probe runs no more often than on the owner, unless its result is needed."""
        group, resource = target
        key = (group, resource.name)
        since_s = self._daemon.loop.time() - self._began_at.get(key, float("-inf"))
        if key in self._checking or since_s < TICK_S / 2:
            return False
        is_needed = key in self.register.sightings or tick - self._states[group][2] in _LEARNING_AT
        return is_needed or not probe_command(resource) or since_s + TICK_S >= resource.watch.every_s

    def _is_checked(self, group: Group, resource: Resource) -> bool:
        if resource.name in self._daemon.node.ledger.list_released(group.name):
            return False
        if self._daemon.name in group.nodes:
            return has_activity_check(resource) or bool(probe_command(resource))
        if resource.exclusive_names("pool") and has_own_pool(self._daemon.cluster, group, self._daemon.name):
            # Only the GUID tells the shared pool from this host's own.
            identities = self._daemon.node.ledger.groups.get(group.name, NEW_ENTRY).identities
            return all(key in identities for key in resource.holds)
        # Before its first start a pool is known only by name, and a local pool of this host may have the same name.
        has_run = bool(self._daemon.node.ledger.groups.get(group.name, NEW_ENTRY).epoch)
        return has_run and has_activity_check(resource) and load_type_or_defaults(resource.type).IS_CLUSTER_WIDE

    def _is_stopped(self, key: Key) -> bool:
        """Return whether Sundog itself runs no part of the resource here."""
        snapshot = self._daemon.group_runner.snapshots.latest.get(key[0])
        return key in self.refused or snapshot is None or snapshot.phase == IDLE

    # ---- checks

    def _begin_checks(self, targets: list[Target]) -> "list[asyncio.Future[None]]":
        """Begin the checks. Each type gets its own thread, so that a hung pool delays no other check."""
        by_type: dict[str, list[Target]] = {}
        batches = [[target] for target in targets if probe_command(target[1])]
        for target in targets:
            if not probe_command(target[1]):
                by_type.setdefault(target[1].type, []).append(target)
        return [self._begin_batch(batch) for batch in (*batches, *by_type.values())]

    def _begin_batch(self, batch: list[Target]) -> "asyncio.Future[None]":
        began_at = self._daemon.loop.time()
        ended = self._daemon.loop.create_future()
        keys = [(group, resource.name) for group, resource in batch]
        self._began_at.update(dict.fromkeys(keys, began_at))
        self._checking.update(keys)

        async def check(work: Coroutine[Any, Any, Collection[int]]) -> None:
            answered: Collection[int] = ()
            with contextlib.suppress(SundogError):  # no thread can be created
                answered = await work
            for position, (key, (_, resource)) in enumerate(zip(keys, batch)):
                is_first = key not in self._answered_at and key not in self.failed
                if (
                    is_first
                    and position not in answered
                    and load_type(resource.type).defines(ResourceType.recover_after_boot)
                ):
                    self.warn_unchecked(*key)  # the host may have activated it at boot
            self.failed.update(keys)
            self.failed.difference_update(keys[position] for position in answered)
            self._checking.difference_update(key for key in keys if self._began_at[key] == began_at)
            self.report()
            ended.set_result(None)

        self._daemon.start_task(check(self._check_batch(batch, began_at)))
        return ended

    async def _check_batch(self, batch: list[Target], began_at: float) -> Collection[int]:
        """Run the checks, and return the positions of those that gave a result."""
        daemon = self._daemon
        entries = [daemon.node.ledger.groups.get(group, NEW_ENTRY) for group, _ in batch]
        starts = [self._start_marker(group) for group, _ in batch]
        group, resource = batch[0]
        if probe_command(resource):
            is_positive = await self.probes.run_limited(resource)
            if is_positive is not None and self._accepts(batch[0], starts[0], began_at):
                is_known = (group, resource.name) in self.register.sightings
                if is_known:  # possibly recorded by an earlier coordinator, or before a change that ended the trust
                    self.probes.trust.believe(probe_key(group, resource))
                runs = (is_known and is_positive) or self.probes.evaluate(group, resource, is_positive)
                if runs is not None:
                    self.record_probe(group, resource, runs)
            return () if is_positive is None else (0,)
        questions = [
            (checked, pool_device_records.identities_with_devices(entry, [checked]))
            for (_, checked), entry in zip(batch, entries)
        ]
        results = await in_thread(daemon.loop, partial(self._host.check_activity, questions))
        storage = [position for position, activity in results.items() if activity is not None and activity.writes]
        contested = dict(zip(storage, await asyncio.gather(*(self._is_contested(*batch[at]) for at in storage))))
        for position, activity in results.items():
            group, resource = batch[position]
            if self._accepts(batch[position], starts[position], began_at):
                self.register.record((group, resource.name), activity, contested.get(position, False))
                self._owned_elsewhere.discard((group, resource.name))
                if activity is None and self._has_other_owner(group):
                    self._owned_elsewhere.add((group, resource.name))
                if (
                    activity is not None
                    and activity.adoptable
                    and (group, resource.name) not in self.register.missing_needs
                ):
                    self._begin_checks_of_needs(daemon.rollout.cluster.groups[group], resource)
        return list(results)

    def _begin_checks_of_needs(self, group: Group, stray: Resource) -> None:
        """Find out what a new stray runs without. An operator may start that later, which would hide the order."""
        missing: set[str] = set()
        self.register.missing_needs[group.name, stray.name] = missing

        async def check(need: Resource) -> None:
            with contextlib.suppress(SundogError):  # no thread can be created
                if await self.is_present(group.name, need) is False:
                    missing.add(need.name)

        needs = transitive_dependencies(group, stray)
        for need in group.resources:
            if need.name in needs and has_activity_check(need):
                self._daemon.start_task(check(need))

    def _start_marker(self, group: str) -> tuple[int, int]:
        """Return a value that changes whenever the group is assigned to a node, or is started here."""
        snapshot = self._daemon.group_runner.snapshots.latest.get(group)
        return self._daemon.node.ledger.groups.get(group, NEW_ENTRY).epoch, snapshot.epoch if snapshot else 0

    def _accepts(self, target: Target, starts: tuple[int, int], began_at: float) -> bool:
        """Return whether a result is still valid.

        A check that overlapped a start may have seen the cluster's own copy.
        """
        group, resource = target
        key = (group, resource.name)
        configured = self._daemon.rollout.cluster.groups.get(group)
        if (
            configured is None
            or resource not in configured.resources
            or starts != self._start_marker(group)
            or not self._is_stopped(key)
            or began_at < self._answered_at.get(key, began_at)
        ):
            return False
        self._answered_at[key] = began_at
        self._checked_holds[key] = resource.holds
        return True

    def _has_other_owner(self, group: str) -> bool:
        ledger = self._daemon.node.ledger
        entry = ledger.groups.get(group, NEW_ENTRY)
        return entry.state != OFFLINE and entry.owner != self._daemon.name and not is_owner_lost(entry, ledger)

    async def _is_contested(self, group: str, storage: Resource) -> bool:
        """Return whether another host may have this storage open too. An operator may have taken it from its owner."""
        ledger = self._daemon.node.ledger
        me = self._daemon.name
        entry = ledger.groups.get(group, NEW_ENTRY)
        if any(stray.node != me and stray.includes(storage.name) for stray in entry.strays):
            return True
        if not self._has_other_owner(group):
            # No check has run since the previous owner had it, so it may have appeared here before that owner's end.
            return entry.state == STARTING and (group, storage.name) in self._owned_elsewhere
        is_active = await self.probes.ask_activity(entry.owner or "", group, storage.name)
        if is_active is None:
            # An earlier answer holds, because the owner has got no permit for this resource since.
            return (group, storage.name) not in self.register.sightings
        return is_active

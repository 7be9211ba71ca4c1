"""Keeps the ledger's record of current devices up to date for the pools that are imported on this host (rule 15).

It is part of the coordinator, so it works without the monitor, with `watch: off`, and while a group is suspended.
"""

import asyncio
from collections.abc import Callable, Collection, Iterator
from dataclasses import replace
from functools import partial

from sundog import polling, runtime
from sundog.core.group import pool_device_records
from sundog.core.ledger._features import Feature, supports
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, STARTING, GroupEntry, Ledger
from sundog.core.ledger.pool_devices import PoolDevices, describe_given_up
from sundog.core.messages.events import DevicesChecked, Event
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.progress import describe_exclusive
from sundog.daemon.tasks import SharedCheck, in_thread, sleep_aligned
from sundog.errors import SundogError
from sundog.health.problem import Problem
from sundog.health.unrecorded_pools import describe_unrecorded_pool
from sundog.messages import msg
from sundog.resource.parts._pool.pool_device_survey import DeviceSurvey, PoolSurveyor, survey_pools
from sundog.solaris.storage import pool_disk_cache
from sundog.system import host_speed
from sundog.system.run import Run
from sundog.units import RUNNING, Unit

CHECK_INTERVAL_S = 1.0
#: A method waits 15 s for its reply.
RECORD_TIMEOUT_S = 10.0
#: Checks that keep failing for this long cause a warning.
_WARN_AFTER_S = 30.0
_POLL_S = 0.02


class WatchedPool:
    """A pool under one epoch of its group."""

    def __init__(self, group: str, name: str, entry: GroupEntry, run: Run) -> None:
        self.group = group
        self.name = name
        self.epoch = entry.epoch
        self.exclusive_name = f"pool {name}"
        recorded = entry.devices.get(self.exclusive_name, PoolDevices(()))
        self.surveyor = PoolSurveyor(run, recorded.current)
        self.stale_since = recorded.stale_since
        self.gave_up_in = recorded.gave_up_in
        self.count: int | None = recorded.count  # of the current devices; None if the start has changed the pool
        self.is_loss_unlogged = entry.state == STARTING and pool_disk_cache.has_given_up(name, entry.epoch)
        if self.is_loss_unlogged:
            self.gave_up_in = entry.epoch
            self.count = None
            # The detach may have left no mirror. The pool still needs a record, which keeps the detached half out.
            self.surveyor.current = recorded.current or ("",)
        self.devices: PoolDevices | None = None
        self.stale: tuple[str, ...] = ()
        self.logged_stale: tuple[str, ...] = ()
        self.warning = ""  # while its devices cannot be recorded


class PoolDeviceRecorder:
    """Checks the devices of the imported pools, and submits the results to the core.

    `run` is None on a host without ZFS.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        run: Run | None,
        execution: GroupRunner,
        ledger: Callable[[], Ledger],
        submit: Callable[[Event], None],
        log: Callable[..., None],
    ) -> None:
        self._loop = loop
        self.run = run
        self._group_runner = execution
        self._ledger = ledger
        self._submit = submit
        self._log = log
        self._pools: dict[Unit, WatchedPool] = {}  # by unit
        self._check_lock = asyncio.Lock()  # an older result must not overtake a newer one
        self._checked_at = loop.time()
        self._check_of_started: SharedCheck[Unit, dict[Unit, WatchedPool]] = SharedCheck(self._check)

    async def watch(self) -> None:
        while self.run is not None:
            await sleep_aligned(CHECK_INTERVAL_S)
            await self._check()

    async def record_now(self, group: str, unit: Unit) -> None:
        """Check a pool that was just imported, or is about to be exported, and wait until the ledger has the result.

        Nothing that needs the pool runs meanwhile, so no write is acknowledged that the record does not cover.
        """
        entry = self._entry(group)
        names = [name for pool_unit, _, name in self._imported_pools({unit}) if pool_unit == unit]
        if not names:
            return
        # A pool whose GUID is known has been checked before. If that made no record, it had no redundancy.
        is_plain = not entry.devices and f"pool {names[0]}" in entry.identities
        if is_plain and not pool_disk_cache.has_given_up(names[0], entry.epoch):
            return
        deadline = self._loop.time() + RECORD_TIMEOUT_S
        # A pool that stops may hang, so it shares no command with other pools. One that starts has just responded.
        is_starting = self._group_runner.tracks[group].is_starting
        check = self._check_of_started.join([unit]) if is_starting else self._check({unit})
        try:
            pool = (await asyncio.wait_for(asyncio.shield(check), RECORD_TIMEOUT_S)).get(unit)
        except TimeoutError:
            return
        if pool is not None:
            left_s = deadline - self._loop.time()
            await polling.wait_until_async(lambda: not self._is_pending(pool), left_s, host_speed.scale(_POLL_S))

    def _entry(self, group: str) -> GroupEntry:
        return self._ledger().groups.get(group, NEW_ENTRY)

    def _is_pending(self, pool: WatchedPool) -> bool:
        entry = self._entry(pool.group)
        return (
            pool.devices not in (None, entry.devices.get(pool.exclusive_name))
            and entry.epoch == pool.epoch
            and entry.state != OFFLINE
        )

    def _imported_pools(self, forced: Collection[Unit]) -> Iterator[tuple[Unit, str, str]]:
        """Yield the unit, group and name of each pool that has started.

        A pool that its start refuses is not recorded.
        """
        for group in self._group_runner.active():
            track = self._group_runner.tracks[group]
            for resource in track.group.resources:
                unit = resource.unit(group)
                if unit in forced or unit in track.states and track.states[unit].state == RUNNING:
                    yield from (
                        (unit, group, exclusive_name.removeprefix("pool "))
                        for exclusive_name in resource.holds
                        if exclusive_name.startswith("pool ")
                    )

    async def _check(self, forced: Collection[Unit] = ()) -> dict[Unit, WatchedPool]:
        """Check the pools, and return them by unit."""
        async with self._check_lock:
            return await self._check_with_lock(forced)

    async def _check_with_lock(self, forced: Collection[Unit]) -> dict[Unit, WatchedPool]:
        if self.run is not None:
            self._follow_imports(self.run, forced)
            await self._survey(self.run, [pool.name for unit, pool in self._pools.items() if unit in forced])
        return self._pools

    async def _survey(self, run: Run, forced: Collection[str]) -> None:
        surveyors = {pool.name: pool.surveyor for pool in self._pools.values()}
        is_wanted = forced or any(surveyor.current or surveyor.is_due for surveyor in surveyors.values())
        try:
            surveys = await in_thread(self._loop, partial(survey_pools, run, surveyors, forced)) if is_wanted else {}
        except SundogError as error:
            self._handle_failed_check(error, forced)
            return
        self._checked_at = self._loop.time()
        for pool in self._pools.values():
            if pool.name in surveys:
                self._apply_survey(pool, surveys[pool.name])
            self._report(pool)

    def _follow_imports(self, run: Run, forced: Collection[Unit]) -> None:
        before = self._pools
        self._pools = {}
        for unit, group, name in self._imported_pools(forced):
            pool = before.get(unit)
            entry = self._entry(group)
            if pool is None or (pool.name, pool.epoch) != (name, entry.epoch):
                pool = WatchedPool(group, name, entry, run)
            self._pools[unit] = pool

    def _handle_failed_check(self, error: SundogError, forced: Collection[str]) -> None:
        is_overdue = self._loop.time() >= self._checked_at + _WARN_AFTER_S
        for pool in self._pools.values():
            if pool.surveyor.current and (is_overdue or pool.name in forced):
                self._warn(pool, error.what)

    def _apply_survey(self, pool: WatchedPool, survey: DeviceSurvey) -> None:
        pool.stale, pool.stale_since = (
            survey.stale,
            (pool.stale_since or int(runtime.current().time())) if survey.stale else 0,
        )
        devices = PoolDevices(survey.current, pool.stale_since)
        if pool.count is not None and devices.count > pool.count:
            pool.gave_up_in = 0
        pool.count = devices.count
        if supports(self._ledger().format, Feature.LOST_HALVES):
            devices = replace(
                devices, can_split=survey.can_split, gave_up_in=pool.gave_up_in, catching_up=survey.catching_up
            )
        if not survey.current:
            self._warn(pool, msg("none of its device labels can be read"))
        elif pool.exclusive_name in self._entry(pool.group).devices or pool_device_records.has_room(
            self._ledger(), devices
        ):
            pool.devices = devices
            pool.warning = ""
            self._submit(DevicesChecked(pool.group, pool.epoch, pool.exclusive_name, devices))
        else:
            self._warn(
                pool,
                msg(
                    "the ledger has room for only {max_devices} devices",
                    max_devices=pool_device_records.max_devices(self._ledger()),
                ),
            )

    def _report(self, pool: WatchedPool) -> None:
        """Resubmit a result until the ledger has it. Only then may the journal report it as recorded."""
        if pool.is_loss_unlogged:
            pool.is_loss_unlogged = False
            self._log("POOL-HALF-DETACHED", "warning", describe_given_up(pool.name, pool.group), pool.group)
        if pool.devices is None:
            return
        if self._is_pending(pool):
            self._submit(DevicesChecked(pool.group, pool.epoch, pool.exclusive_name, pool.devices))
        elif pool.stale != pool.logged_stale:
            pool.logged_stale = pool.stale
            if pool.stale:
                self._log(
                    "POOL-STALE",
                    "warning",
                    msg(
                        "{exclusive_name} of group {group} has stale devices: {stale}; no node starts the "
                        "group on them alone",
                        exclusive_name=describe_exclusive(pool.exclusive_name),
                        group=pool.group,
                        stale=", ".join(pool.stale),
                    ),
                    pool.group,
                )
            else:
                self._log(
                    "POOL-CURRENT",
                    "notice",
                    msg(
                        "all devices of {exclusive_name} of group {group} are current",
                        exclusive_name=describe_exclusive(pool.exclusive_name),
                        group=pool.group,
                    ),
                    pool.group,
                )

    def _warn(self, pool: WatchedPool, cause: str) -> None:
        is_new = not pool.warning
        pool.warning = msg(
            "the current devices of {exclusive_name} of group {group} cannot be recorded, so a "
            "failover could import a stale one: {cause}",
            exclusive_name=describe_exclusive(pool.exclusive_name),
            group=pool.group,
            cause=cause,
        )
        if is_new:
            self._log("POOL-UNRECORDED", "warning", pool.warning, pool.group)

    def list_problems(self, node: str) -> Iterator[Problem]:
        for pool in self._pools.values():
            if pool.warning:
                yield describe_unrecorded_pool(pool.group, pool.name, node, pool.warning, self._ledger())

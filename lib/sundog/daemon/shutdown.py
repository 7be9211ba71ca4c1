"""Shuts the coordinator down at the service manager's request.

Its groups keep running if it is restarted, and are handed over if it is disabled.
"""

import asyncio
import contextlib
from collections.abc import Callable
from concurrent.futures import Executor
from typing import Protocol

from sundog.config import start_stop_timeouts
from sundog.daemon._history.cluster_history import HistoryRecorder
from sundog.daemon._history_feeds.history_sync import HistorySync
from sundog.daemon._readiness.standby_readiness import Readiness
from sundog.daemon.config.rollout import ConfigRollout
from sundog.daemon.fencing import Fencer
from sundog.daemon.groups._phases import ACTIVE
from sundog.daemon.groups.host_operations import HostOperations
from sundog.daemon.handover.move_groups_at_shutdown import HandoverContext, await_current_ledger, run_unless_reenabled
from sundog.daemon.tasks import in_thread, sleep_aligned
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system import host_speed

_POLL_S = 1.0
_RUN_LEVEL_POLL_S = 2.0
_FAILFAST_TIMEOUT_S = 1.0
#: The part of the shutdown's time that a resource in a zone must leave to the zone's shutdown and the export.
_ZONE_AND_POOL_STOP_S = 180.0
#: The time that the applications must leave to the storage before failfast ends a host's shutdown.
_STORAGE_STOP_S = 15.0


class ShutdownContext(HandoverContext, Protocol):
    fencer: Fencer
    history_sync: HistorySync
    history_recorder: HistoryRecorder
    rollout: ConfigRollout
    terminate: Callable[[SundogError | None], None]

    async def shut_down_gracefully(self) -> None: ...


class Shutdown:
    """Drives the shutdown. `begun` is set once the daemon has adopted the groups that run on this node."""

    def __init__(
        self, daemon: ShutdownContext, host: HostOperations, readiness: Readiness, fast: Executor, begun: asyncio.Event
    ) -> None:
        self.daemon = daemon
        self.host = host
        self.readiness = readiness
        self.fast_executor = fast
        self.adopted = begun
        self.loop = daemon.loop
        self._started_at = self.loop.time()  # a new coordinator does not know the age of the lease that it inherits
        self.is_requested = False  # the service manager has asked the coordinator to stop
        self.handover_lock = asyncio.Lock()

    def begin(self) -> None:
        """Start the shutdown that the service manager has requested."""
        self._set_deadline()  # before the service manager is queried, which may hang
        self.is_requested = True
        self.daemon.start_task(self._shut_down())

    def _set_deadline(self) -> None:
        """Have failfast reset the host if the shutdown hangs. A handover that is under way keeps its deadline."""
        if not self.handover_lock.locked():
            limit_s = start_stop_timeouts.shutdown_s(self.daemon.rollout.cluster)
            self.daemon.failfast_settings.set_shutdown_deadline(self.loop.time() + limit_s)
            self.daemon.group_runner.limit_stops_in_zones(max(limit_s - _ZONE_AND_POOL_STOP_S, limit_s / 3))

    async def clear_deadline(self) -> None:
        """Clear the shutdown deadline before the daemon exits, for whatever reason: there may be no successor.

        Groups that still run remain protected by the lease's deadline.
        """
        if self.is_requested:
            self.daemon.failfast_settings.set_shutdown_deadline(None)
            await self.daemon.failfast_settings.wait_for_acknowledgement(_FAILFAST_TIMEOUT_S)

    async def _shut_down(self) -> None:
        if await self._is_disabled():
            # Before the adoption, the running groups are unknown, and failfast would be disarmed while they run.
            await self.adopted.wait()
            await run_unless_reenabled(self.daemon, self._hand_over(), self._is_disabled)
        self.daemon.terminate(None)

    async def follow_host_shutdown(self) -> None:
        """Hand the groups over when the host shuts down.

        The host stops the groups first, so SIGTERM would only arrive when nothing is left to hand over.
        """
        self.daemon.start_task(self._notice_shutdown())
        await self.daemon.group_runner.shutting_down.wait()
        self._set_deadline()
        self.daemon.group_runner.force_stops()
        self.daemon.start_task(self._keep_host_off())
        self.daemon.start_task(self._hurry_before_reset())
        await self._hand_over()
        while await self._is_disabled():
            await asyncio.sleep(host_speed.scale(_POLL_S))
        self.daemon.terminate(None)  # the host stays up after all, so a new daemon starts and accepts groups

    async def _notice_shutdown(self) -> None:
        """Poll whether the host is shutting down, while a group here is neither online nor offline.

        Otherwise the coordinator notices a shutdown only when the host stops a group that is online.
        """
        execution = self.daemon.group_runner
        while not execution.shutting_down.is_set():
            await sleep_aligned(_RUN_LEVEL_POLL_S)
            latest = execution.snapshots.latest
            if not all(execution.is_settled(name) and latest[name].phase == ACTIVE for name in execution.active()):
                with contextlib.suppress(SundogError):
                    if await in_thread(self.loop, self.host.is_shutting_down) and await self._is_disabled():
                        execution.shutting_down.set()

    async def _keep_host_off(self) -> None:
        """If the host was told to halt or power off, keep a reset from booting it again."""
        with contextlib.suppress(SundogError):
            if await in_thread(self.loop, self.host.is_powering_off):
                self.daemon.failfast_settings.halt_at_expiry()

    async def _hurry_before_reset(self) -> None:
        """Have the applications killed just before a reset, which would also cost the storage its orderly stop.

        Failfast resets the host at the shutdown's deadline, or when the lease expires. An ordinary lease is always
        about to expire, and a newly elected leader may renew it at the last moment, so its expiry does not count here.
        Only a long lease is still valid when more than one timeout has passed without a renewal.
        """
        daemon = self.daemon
        while (due_at := daemon.failfast_settings.shutdown_deadline) is not None:
            now = self.loop.time()
            renewed_at = max(daemon.node.leased_from, self._started_at)
            has_long_lease = now > renewed_at + daemon.cluster.timing.timeout_s
            if has_long_lease:
                due_at = min(due_at, daemon.deadline.enforced_at or due_at)
            margin_s = min(_STORAGE_STOP_S, start_stop_timeouts.shutdown_s(daemon.cluster) / 4)
            daemon.group_runner.set_reset_near(now >= due_at - margin_s)
            await asyncio.sleep(_POLL_S)

    async def _hand_over(self) -> None:
        is_under_way = self.handover_lock.locked()
        async with self.handover_lock:
            if is_under_way:
                return  # the other handover has just ended, and a second one would wait for a missing leader again
            self.readiness.handed_over = True
            self.readiness.report()
            self.daemon.history_recorder.record_shutdown()
            await await_current_ledger(self.daemon)
            await self.daemon.shut_down_gracefully()
            held = self.daemon.node.ledger.groups_assigned_to(self.daemon.name, self.daemon.boot.boot_id)
            self.daemon.history_recorder.record_stopped_groups(held.keys() - set(self.daemon.group_runner.active()))
            await self.daemon.history_sync.hand_over()
            await self.daemon.fencer.await_power_ons()

    async def _is_disabled(self) -> bool:
        """Return whether the coordinator's service is disabled, retrying until the service manager answers.

        The query has its own executor, because a hung pool may block the usual thread.
        """
        last_error = ""
        while True:
            try:
                return await self.loop.run_in_executor(self.fast_executor, self.host.manager.is_coordinator_disabled)
            except SundogError as error:
                if str(error) != last_error:
                    last_error = str(error)
                    self.daemon.log(
                        "SVCS-FAILED",
                        "error",
                        msg(
                            "cannot determine whether the coordinator must stop its groups: {last_error}",
                            last_error=last_error,
                        ),
                    )
            await asyncio.sleep(host_speed.scale(_POLL_S))

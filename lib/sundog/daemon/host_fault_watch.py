"""Tells the core whether this host has a fault while the stop of a group is unproven (core/lead/_unproven_stops.py).

No health check of the group runs while it is blocked or starts again, so its network and storage are checked here. The
checks begin during a stop that cannot be aborted, so that their result is known when that stop fails.
"""

import asyncio
from collections.abc import Callable
from functools import partial
from typing import Protocol

from sundog.config.model import Group
from sundog.core.ledger.ledger import NEW_ENTRY
from sundog.core.messages.events import HostFaultChecked
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups._phases import ACTIVE, DEACTIVATING
from sundog.daemon.groups._snapshots import GroupSnapshot, Step
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.health_reports.aggregator import HealthAggregator
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.daemon.reachability.network_watch import NetworkWatch
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.health.health_check_problems import find_host_monitor_problems
from sundog.messages import msg

_POLL_S = 0.5
#: The pause before each check of the storage. Most stops end before the first.
_STORAGE_PAUSE_S = 3.0
_MONITOR_FAILED = "host-monitor-failed"


class HostFaultContext(Coordinator, Protocol):
    group_runner: GroupRunner
    health_aggregator: HealthAggregator
    health_tracker: HealthTracker
    network_watch: NetworkWatch


class HostFaultWatch:
    """`find_lost_storage` blocks, and describes the storage of a group that this host cannot reach."""

    def __init__(self, daemon: HostFaultContext, find_lost_storage: Callable[[Group], str]) -> None:
        self._daemon = daemon
        self._find_lost_storage = find_lost_storage
        self._storage_faults: dict[str, str] = {}  # by watched group
        daemon.group_runner.snapshots.listeners.append(self._follow_step)

    def _follow_step(self, step: Step) -> None:
        name = step.snapshot.group.name
        if name not in self._storage_faults and self._needs_watch(step.snapshot):
            self._storage_faults[name] = ""
            self._daemon.start_task(self._watch(name))

    def _needs_watch(self, snapshot: GroupSnapshot) -> bool:
        if snapshot.unproven:
            return snapshot.awaited_phase != ACTIVE
        entry = self._daemon.node.ledger.groups.get(snapshot.group.name, NEW_ENTRY)
        return snapshot.phase == DEACTIVATING and not entry.graceful

    async def _watch(self, name: str) -> None:
        daemon = self._daemon
        snapshots = daemon.group_runner.snapshots.latest
        storage_checks = daemon.loop.create_task(self._check_storage(name))
        reported = ""
        try:
            while name in snapshots and self._needs_watch(snapshots[name]):
                fault = self._find_fault(snapshots[name].group) if snapshots[name].unproven else ""
                if fault and not reported:
                    text = msg(
                        "the stop of group {group} is unproven, and its host has a fault: {fault}",
                        group=name,
                        fault=fault,
                    )
                    daemon.log("STOP-HOST-FAULT", "warning", text, group=name)
                if bool(fault) != bool(reported):
                    daemon.submit(HostFaultChecked(name, has_fault=bool(fault)))
                reported = fault
                await asyncio.sleep(_POLL_S)
        finally:
            storage_checks.cancel()
        del self._storage_faults[name]
        if reported:
            daemon.submit(HostFaultChecked(name, has_fault=False))

    async def _check_storage(self, name: str) -> None:
        """This has its own task, because lost storage makes it slow. A check without a result finds no fault."""
        daemon = self._daemon
        while True:
            await asyncio.sleep(_STORAGE_PAUSE_S)
            try:
                group = daemon.group_runner.snapshots.require(name).group
                self._storage_faults[name] = await in_thread(daemon.loop, partial(self._find_lost_storage, group))
            except SundogError:
                self._storage_faults[name] = ""

    def _find_fault(self, group: Group) -> str:
        if self._daemon.network_watch.is_cut_off(group.name):
            return msg("it is cut off from the group's network")
        return self._storage_faults[group.name] or self._find_failed_monitor(group)

    def _find_failed_monitor(self, group: Group) -> str:
        """Describe a host monitor that fails here, but not on all other nodes of the group.

        It need not be the cause of the group's failure, so it is no reason for a reset that interrupts other groups.
        """
        daemon = self._daemon
        if set(daemon.group_runner.active()) != {group.name}:
            return ""
        rows = daemon.health_tracker.host_rows()
        for problem in find_host_monitor_problems(daemon.cluster, daemon.name, daemon.node.ledger, rows):
            if problem.code != _MONITOR_FAILED:
                continue
            for node, report in daemon.health_aggregator.current_reports().items():
                failed = {other.name for other in report.problems if other.code == _MONITOR_FAILED}
                if node != daemon.name and node in group.nodes and problem.name not in failed:
                    return problem.message
        return ""

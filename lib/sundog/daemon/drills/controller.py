"""Starts and ends the drills of this node, one at a time, and has their leftovers removed.

The core knows nothing of drills: they need no permit, and their results never affect a failover.
"""

import asyncio
import contextlib
import math
import os
from collections.abc import Callable, Iterator, Mapping
from typing import Protocol

from sundog import runtime
from sundog.config.model import DrillSettings, Group
from sundog.control.replies.replicas import ReplicaInfo
from sundog.core.ledger import maintenance
from sundog.core.ledger._resource_stops import find_stop_origins
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.drills.child import run_drill_program
from sundog.daemon.drills.progress import ABORTED, FAILED, PASSED, DrillProgress
from sundog.daemon.drills.results_file import DrillResultsFile
from sundog.daemon.drills.schedule import is_drill_due
from sundog.daemon.tasks import in_thread, sleep_aligned
from sundog.errors import NotPermitted, SundogError
from sundog.health.drill_problems import find_drill_problems
from sundog.health.problem import Problem
from sundog.messages import msg

RESULTS_FILE = "drill-results"
CHECK_INTERVAL_S = 10.0
CLEANUP_RETRY_S = 60.0
#: A window can delay a drill by almost a day, and so can the rounding of its interval.
OVERDUE_AFTER_S = 2 * 86400.0
#: Before its cleanup, the program may wait for the pool, and for the drill of an earlier coordinator.
_CLEANUP_WAIT_S = 120.0


class DrillContext(Coordinator, Protocol):
    is_shutting_down: bool

    def replica_statuses(self) -> Mapping[str, ReplicaInfo]: ...


class DrillController:
    """`has_leftovers` may block. `var` is the coordinator's directory."""

    def __init__(self, daemon: DrillContext, has_leftovers: Callable[[], bool], var: str) -> None:
        self._daemon = daemon
        self._has_leftovers = has_leftovers
        self.stored = DrillResultsFile(os.path.join(var, RESULTS_FILE))
        self.running: DrillProgress | None = None
        self.latest: dict[str, DrillProgress] = {}  # by group
        self._program_lock = asyncio.Lock()
        self._cleanup_error = ""
        self._next_cleanup_at = 0.0
        self._expired_since: dict[str, float] = {}  # by group

    async def run(self) -> None:
        while True:
            if self._daemon.loop.time() >= self._next_cleanup_at:
                async with self._program_lock:
                    await self._remove_leftovers()
            await sleep_aligned(CHECK_INTERVAL_S)
            self._forget_outdated()
            self._note_expired()
            await self.stored.save()
            self._begin_scheduled()

    def begin(self, group: Group, kept: str = "", hold: bool = False) -> DrillProgress:
        """Begin a drill of a replicated group, or of its `kept` dataset. Raises NotPermitted."""
        name = self._daemon.name
        if self.running is not None:
            raise NotPermitted(
                msg("another drill is running on {name}", name=name), msg("wait for its end; see 'sundog status'")
            )
        replica = self._daemon.replica_statuses().get(group.name)
        if (
            replica is None
            or name not in replica["copies"]
            or not (kept or replica["copies"][name]["state"] == "complete")
        ):
            raise NotPermitted(
                msg("{name} is not known to have a complete copy of group {group}", name=name, group=group.name),
                msg("see 'sundog replica list {group}'", group=group.name),
            )
        drill = DrillProgress(group.name, name, replica["source"] or "", kept)
        conflict = self._find_conflict(drill)
        if conflict and kept and drill.source == name:
            raise NotPermitted(
                conflict,
                msg("a drill never runs beside production; first run 'sundog group move {group}'", group=group.name),
            )
        if conflict:
            raise NotPermitted(conflict, msg("see 'sundog status {group}'", group=group.name))
        self.running = drill
        self.latest[group.name] = drill
        settings = group.drill or DrillSettings()
        self._daemon.start_task(
            self._try_kept(drill, settings, hold)
            if kept
            else self._carry_out(drill, settings, self._list_stopped(group))
        )
        return drill

    def abort(self, group: str, reason: str) -> bool:
        """Abort the group's drill. Return whether one is running."""
        if self.running is None or self.running.group != group:
            return False
        self.running.abort(reason)
        return True

    def abort_on_conflict(self) -> None:
        """Abort the drill if production needs this node's copy. This is called after each step of the core."""
        if self.running is not None:
            conflict = self._find_conflict(self.running)
            if conflict:
                self.running.abort(conflict)

    def problems(self) -> Iterator[Problem]:
        now = self._daemon.loop.time()
        overdue = [group for group, since in self._expired_since.items() if now - since > OVERDUE_AFTER_S]
        return find_drill_problems(self._daemon.name, self.stored.results, overdue, self._cleanup_error)

    def _has_copy(self, name: str) -> bool:
        group = self._daemon.cluster.groups.get(name)
        return group is not None and group.replica is not None and self._daemon.name in group.nodes

    def _lacks_pool(self, group: Group) -> bool:
        pool = self._daemon.node.ledger.groups.get(group.pool_group, NEW_ENTRY)
        return self._daemon.name in group.pool_nodes and (pool.state, pool.owner) != (ONLINE, self._daemon.name)

    def _find_conflict(self, drill: DrillProgress) -> str:
        """Return the reason why the drill must not run now, or ""."""
        daemon = self._daemon
        entry = daemon.node.ledger.groups.get(drill.group, NEW_ENTRY)
        if daemon.is_shutting_down:
            return msg("the coordinator of {node} is shutting down", node=daemon.name)
        if entry.target == daemon.name or (entry.state != OFFLINE and entry.owner == daemon.name):
            return msg("group {group} is assigned to {node}", group=drill.group, node=daemon.name)
        if (
            not self._has_copy(drill.group)
            or entry.replica is None
            or (drill.source in ("", daemon.name) and not drill.kept)
        ):
            return msg("{node} is not a standby of group {group}", node=daemon.name, group=drill.group)
        if self._lacks_pool(daemon.cluster.groups[drill.group]):
            return msg("{node} is not a standby of group {group}", node=daemon.name, group=drill.group)
        if entry.replica.source != drill.source:
            # The new source may lack the round that the clones pin.
            return msg("the source of group {group} has just changed", group=drill.group)
        return ""

    def _list_stopped(self, group: Group) -> list[str]:
        """Return the resources that a failover would leave off."""
        return list(find_stop_origins(group, self._daemon.node.ledger.groups[group.name].stop_records))

    async def _carry_out(self, drill: DrillProgress, settings: DrillSettings, stopped: list[str]) -> None:
        group = drill.group
        self._daemon.log(
            "DRILL-STARTED",
            "notice",
            msg("a drill of group {group} begins on {node}", group=group, node=drill.node),
            group,
        )
        # Stored first, so that a drill that brings the host down is not repeated after each boot.
        self.stored.began[group] = runtime.current().time()
        await self.stored.save()
        await self._run_program(drill, settings, *(f"--stopped={name}" for name in stopped))
        if drill.outcome != ABORTED:
            self.stored.results[group] = drill.as_result()
        self._log_end(drill)
        await self.stored.save()

    async def _try_kept(self, drill: DrillProgress, settings: DrillSettings, hold: bool) -> None:
        """The outcome says nothing about the standby, so it changes neither health nor the schedule."""
        await self._run_program(drill, settings, "--kept", drill.kept, *(["--hold"] if hold else []))

    async def _run_program(self, drill: DrillProgress, settings: DrillSettings, *options: str) -> None:
        limits = ["--timeout", str(math.ceil(settings.timeout_s)), "--space", str(settings.space)]
        arguments = ["run", drill.group, *limits, *options]
        async with self._program_lock:
            error = ""
            if not drill.aborted.is_set():
                error = await run_drill_program(arguments, settings.timeout_s, drill.take_line, drill.aborted)
            await self._remove_leftovers()
        drill.finish(error)
        self.running = None

    def _log_end(self, drill: DrillProgress) -> None:
        log = self._daemon.log
        group = drill.group
        node = drill.node
        if drill.outcome == PASSED:
            log(
                "DRILL-PASSED",
                "notice",
                msg(
                    "the drill of group {group} passed on {node} in {seconds:.1f} s",
                    group=group,
                    node=node,
                    seconds=drill.seconds,
                ),
                group,
            )
        elif drill.outcome == FAILED:
            log(
                "DRILL-FAILED",
                "warning",
                msg("the drill of group {group} failed on {node}: {text}", group=group, node=node, text=drill.text),
                group,
            )
        else:
            log(
                "DRILL-ABORTED",
                "notice",
                msg(
                    "the drill of group {group} was aborted on {node}: {text}", group=group, node=node, text=drill.text
                ),
                group,
            )

    async def _remove_leftovers(self) -> None:
        loop = self._daemon.loop
        try:
            has_leftovers = await in_thread(loop, self._has_leftovers)
        except (SundogError, OSError):
            self._next_cleanup_at = loop.time() + CLEANUP_RETRY_S
            return
        error = ""
        if has_leftovers:
            error = await run_drill_program(["clean"], _CLEANUP_WAIT_S, lambda line: None, asyncio.Event())
        self._cleanup_error = error
        self._next_cleanup_at = loop.time() + CLEANUP_RETRY_S if has_leftovers else math.inf

    def _forget_outdated(self) -> None:
        """Drop the records of copies that are gone, and a failure that the running group has disproved."""
        for group in sorted({*self.stored.began, *self.stored.results}):
            entry = self._daemon.node.ledger.groups.get(group, NEW_ENTRY)
            result = self.stored.results.get(group)
            is_online_here = (entry.state, entry.owner) == (ONLINE, self._daemon.name)
            if not self._has_copy(group) or (is_online_here and result is not None and result.outcome == FAILED):
                self.stored.began.pop(group, None)
                self.stored.results.pop(group, None)

    def _note_expired(self) -> None:
        """Count for how long this standby could have renewed a result that is older than its interval."""
        self._expired_since = {
            name: self._expired_since.get(name, self._daemon.loop.time())
            for name, group in self._daemon.cluster.groups.items()
            if self._lacks_current_result(group) and self._is_undisturbed_standby(group)
        }

    def _lacks_current_result(self, group: Group) -> bool:
        if group.drill is None or not group.drill.every_s:
            return False
        result = self.stored.results.get(group.name)
        return result is None or abs(runtime.current().time() - result.ended) > group.drill.every_s

    def _begin_scheduled(self) -> None:
        now = runtime.current().time()
        began = self.stored.began
        due = [
            group
            for group in self._daemon.cluster.groups.values()
            if group.drill is not None
            and is_drill_due(group.drill, began.get(group.name), now)
            and self._is_undisturbed_standby(group)
        ]
        for group in sorted(due, key=lambda group: began.get(group.name, 0.0)):
            with contextlib.suppress(NotPermitted):
                self.begin(group)

    def _is_undisturbed_standby(self, group: Group) -> bool:
        """Return whether the group is online on another node, and no maintenance concerns it or this node."""
        daemon = self._daemon
        ledger = daemon.node.ledger
        entry = ledger.groups.get(group.name, NEW_ENTRY)
        keys = (
            maintenance.record_key(),
            maintenance.record_key(group=group.name),
            maintenance.record_key(node=daemon.name),
        )
        return (
            daemon.name in group.nodes
            and daemon.node.leader is not None
            and entry.state == ONLINE
            and entry.owner != daemon.name
            and not self._lacks_pool(group)
            and not any(key in ledger.maintenance for key in keys)
        )

"""Follows the runs of this node's health checks, and decides which of monitord's results start a recovery.

The coordinator also works without monitord. Times are seconds on the loop's clock.
"""

import asyncio
import contextlib
from collections.abc import Callable, Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from functools import partial
from typing import Any, NamedTuple, Optional

from sundog.config import start_stop_timeouts
from sundog.config.model import Cluster, Group, Monitor
from sundog.core.cause.codes import RESOURCE_FAILED, Cause
from sundog.core.group.service_verdict import CheckEvidence
from sundog.core.ledger import maintenance
from sundog.core.ledger._resource_stops import without_resources
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.messages.check_result import BAD, GOOD, UNKNOWN, CheckResult, failed_check
from sundog.core.messages.events import (
    Activated,
    Configured,
    Deactivated,
    Event,
    GroupFailed,
    IdentitiesFound,
    ResourceHealthy,
    ResourceUnhealthy,
    Restarted,
)
from sundog.core.placement.group_placement import expected_standbys
from sundog.core.recovery.actionable_monitors import HOST, actionable_monitors, unchanged_monitors
from sundog.daemon.groups._phases import DEACTIVATING
from sundog.daemon.groups._snapshots import GroupSnapshot, Step
from sundog.daemon.groups.execution import GroupRunner
from sundog.daemon.groups.state_machine_types import with_dependents
from sundog.daemon.monitors import peer_comparison, specs_and_status_rows
from sundog.daemon.monitors.check_evidence import list_check_evidence
from sundog.daemon.monitors.check_lists import CheckLists
from sundog.daemon.monitors.check_results import CheckResults, NetworkFault
from sundog.daemon.monitors.first_good_result_records import VerifiedMonitors
from sundog.daemon.monitors.first_result_times import FirstResultTimer
from sundog.daemon.monitors.host_monitors import HostMonitors
from sundog.daemon.monitors.monitord_connection import MonitordConnection
from sundog.daemon.monitors.online_run import NO_RUN, OnlineRun, check_names, decisive_checks
from sundog.daemon.monitors.smf_restarts import SmfRestartLog, affected_checks
from sundog.daemon.monitors.specs_and_status_rows import OFF, WAITING, status_row
from sundog.daemon.tasks import TaskSet
from sundog.json_types import Plain
from sundog.kinds import BOOT_PREFIX
from sundog.messages import msg
from sundog.monitord.check_fingerprints import monitor_key
from sundog.peer_requests import PeerClient
from sundog.system import host_speed
from sundog.system._listeners import Listeners

#: A failed health check is deferred at most this long while SMF runs a method: the method may hang in the kernel.
METHOD_GRACE_S = 300.0
_RECONSIDER_S = 1.0
#: A failed health check waits at most this long for svcs to show whether a method is running.
SVCS_GRACE_S = 2.0
_STOPPED_ROW = {"state": OFF, "said": msg("it is stopped on request"), "for_s": 0.0}
#: For this long after a zone's reboot is seen, the reboot explains a failed check in that zone.
_AFTER_REBOOT_S = 30.0


class ReportedFailure(NamedTuple):
    """A resource failure that was reported to the core.

    `by` names the failed check: the resource's own, or a monitor.
    """

    epoch: int
    run: int
    by: str
    result: CheckResult

    def is_same_failure(self, other: Optional["ReportedFailure"]) -> bool:
        """Return whether `other` reports this failure already. A changed warning or identity is not a new failure."""
        if other is None or (other.epoch, other.run, other.by) != (self.epoch, self.run, self.by):
            return False
        return (other.result.message, other.result.action) == (self.result.message, self.result.action)


class HealthTracker:
    """The health of the resources that are online on this node.

    `ledger` returns the newest ledger that this node knows, and `submit` passes an event to the core. `look_if_older`
    is the method of `GroupRunner`; without it, the states of the last poll count as current. `find_silence_s` returns
    for how long a resource's network has been silent.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        node: str,
        execution: GroupRunner,
        ledger: Callable[[], Ledger],
        submit: Callable[[Event], None],
        log: Callable[..., None],
        look_if_older: Callable[[float, Callable[[], None]], bool],
        find_silence_s: Callable[[tuple[str, str]], float],
    ) -> None:
        self._poll_if_older = look_if_older
        self._loop = loop
        self._node = node
        self._group_runner = execution
        self._ledger = ledger
        self._submit = submit
        self._log = log
        self._online: dict[str, OnlineRun] = {}
        self._groups = execution.snapshots.latest
        execution.snapshots.listeners.append(self._follow_step)
        self._runs = 0
        self._lists = CheckLists(execution, ledger)
        #: Called with a group's name when one of its checks has a new result.
        self.on_result: Listeners[Callable[[str], None]] = Listeners()
        #: Called in place of `on_result` for a good result, if it has listeners.
        self.on_good_result: Listeners[Callable[[str], None]] = Listeners()
        #: Called with a group and a resource that the service manager starts again.
        self.on_restart: Listeners[Callable[[str, str], None]] = Listeners()
        self._results = CheckResults(loop.time, log, find_silence_s)
        self.bad_results = self._results.bad_results
        self.good_at = self._results.good_at
        self.failed_services = self._results.failed_services
        self._connection = MonitordConnection(loop, log, lambda: bool(self._online))
        self.liveness = self._connection.liveness
        self._first_results = FirstResultTimer(node, loop.time, log)
        self._smf_restarts = SmfRestartLog(loop.time, log)
        self._failures: dict[tuple[str, str], ReportedFailure] = {}
        self._rebooted_at: dict[str, float] = {}  # by zone
        self._deferred: asyncio.TimerHandle | None = None  # re-evaluates the deferred failures
        # by GROUP.MONITOR: durations of its last and slowest check
        self.timings: Mapping[str, tuple[float, float]] = {}
        self._maintenance: maintenance.MaintenanceRecords = {}
        self._host_monitors: HostMonitors | None = None
        self.verified: VerifiedMonitors | None = None
        self._tasks = TaskSet(loop, msg("the recovery for a monitor"))
        self._comparisons: dict[tuple[str, str], asyncio.Task[None]] = {}

    def attach(
        self,
        cluster: Cluster,
        try_on: peer_comparison.MonitorTester,
        condemn: Callable[[], None],
        journal: Iterable[Mapping[str, Any]] = (),
    ) -> None:
        """Provide the means to test a monitor on other nodes and to reset this host, and set up the host monitors."""
        self._try_on = try_on
        self._host_monitors = HostMonitors(
            self._loop,
            lambda: self._ledger().maintenance,
            self._log,
            self._tasks.start_task,
            condemn,
            self._group_runner.variables,
        )
        self._host_monitors.recall(journal)
        self._host_monitors.configure(cluster.monitors)

    def attach_verified(self, cluster: Cluster, path: str, peers: PeerClient) -> None:
        """Keep the record of which monitors have had a good result in this file, and share it with these nodes."""
        self.verified = VerifiedMonitors(path, peers, self._tasks.start_task, self.notify_monitord)
        self.verified.configure(cluster)
        self._lists.has_verified_monitors = True

    def is_verified(self, group: str, monitor: Monitor) -> bool:
        return self.verified is not None and monitor_key(group, monitor) in self.verified.keys

    # ---- the checks to run

    def handle_event(self, event: Event) -> None:
        """Update the checks after an event, and notify monitord at once if a group has come online or gone offline."""
        if isinstance(event, Deactivated) and event.aborted and event.group in self._online:
            self._repeat_failures(self._online[event.group])  # nothing has stopped, so the checks go on
        elif isinstance(event, Deactivated):
            self.end_checks(event.group)  # if the group is still online, a new run begins
        self._update_online_groups()
        if isinstance(event, Restarted) and event.group in self._online:
            self._finish_restart(event.group, event.resource)
        if isinstance(event, GroupFailed) and event.group in self._online:
            self._record_unit_failure(self._online[event.group], event)
        if isinstance(event, Activated) and event.ok and event.group in self._online:
            self._first_results.record_online(self._online[event.group].group)
        if isinstance(event, Configured) and self.verified is not None:
            self.verified.configure(event.cluster)
        if isinstance(event, Configured) and self._host_monitors is not None:
            self._host_monitors.configure(event.cluster.monitors)
            self._connection.notify()
        has_maintenance_changed = self._ledger().maintenance != self._maintenance
        if has_maintenance_changed:
            self.notify_monitord()
        if isinstance(event, Configured) or has_maintenance_changed:
            self._evaluate_all()

    def _follow_step(self, step: Step) -> None:
        """End the checks when a stop begins, and pause those of the resources that the coordinator restarts."""
        snapshot = step.snapshot
        group = snapshot.group.name
        if snapshot.phase == DEACTIVATING:
            self.end_checks(group)
        elif group in self._online and snapshot.is_checked:
            self._update_pauses(snapshot)
            if not self._is_known(snapshot.checked_group):
                # A resource that has joined the group must not count as serving until the core's next step.
                self._loop.call_soon(self._update_online_groups)

    def _update_pauses(self, snapshot: GroupSnapshot) -> None:
        online = self._online[snapshot.group.name]
        starting = (*snapshot.restarting, *snapshot.late_starts, *snapshot.list_held_back())
        paused = frozenset(name for resource in starting for name in affected_checks(online.group, resource))
        if snapshot.restarting:
            paused |= online.paused  # with the disturbed checks
        if paused != online.paused:
            self._online[online.group.name] = online._replace(paused=paused)
            self._begin_anew(online.group.name, paused ^ online.paused)

    def _pause_if_disturbed(self, online: OnlineRun, check: str) -> bool:
        """Return whether a check's bad result is ignored.

        A restart may disturb a resource that does not declare its dependency, so that check pauses too. Retries do not
        excuse a check, because they may follow each other faster than it confirms a failure. Nor does a restart after
        a zone's reboot, which has ended all servers of the zone.
        """
        group = online.group.name
        entry = self._ledger().groups.get(group)
        is_disturbed = self._groups[group].restarting and not (entry and entry.is_unhealthy)
        if check not in online.paused and is_disturbed and not self._follows_reboot(online.group, check):
            self._online[group] = online._replace(paused=online.paused | {check})
            self._begin_anew(group, {check})
        return check in self._online[group].paused

    def _follows_reboot(self, group: Group, check: str) -> bool:
        resource = group.find_resource(check)
        zone = getattr(resource.params, "zone", None) if resource else None
        return zone in self._rebooted_at and self._loop.time() < self._rebooted_at[zone] + _AFTER_REBOOT_S

    def _finish_restart(self, group: str, resource: str) -> None:
        """Have a failure reported again if it outlasts the restart. The core then counts the restart as in vain."""
        names = affected_checks(self._online[group].group, resource)
        self._begin_anew(group, names)
        for key, failure in self._failures.items():
            if key[0] == group and key[1] in names:
                self._failures[key] = failure._replace(run=NO_RUN)
        self._forget_removed_checks(self._online[group])
        for withheld in self._groups[group].withheld:
            self.record_withheld(group, withheld)

    def _begin_anew(self, group: str, names: AbstractSet[str]) -> None:
        """Drop the results of these checks, and have monitord treat them as after a start."""
        self._runs += 1
        online = self._online[group].with_reset_checks(names, self._loop.time())
        self._online[group] = online._replace(restart_runs={**online.restart_runs, **dict.fromkeys(names, self._runs)})
        for name in names:
            self._results.forget(group, name)
            if (group, name) in self._comparisons:
                self._comparisons.pop((group, name)).cancel()
        self._connection.notify()

    def _repeat_failures(self, online: OnlineRun) -> None:
        """Report the group's failures again, because the core does not act on them while it awaits a stop."""
        for resource in online.group.resources:
            key = online.group.name, resource.name
            if key in self._failures:
                self._failures[key] = self._failures[key]._replace(run=NO_RUN)
                self._evaluate(online, resource.name, "")

    def end_checks(self, group: str) -> None:
        """End the current run of a group's checks."""
        if self._online.pop(group, None):
            self.notify_monitord()
            self._connection.update_missing_timer()

    def _record_unit_failure(self, online: OnlineRun, event: GroupFailed) -> None:
        """Let a good result end the failure once the unit is repaired, even if the resource's check never failed."""
        key = event.group, event.resource
        reported = self._failures.get(key)
        if reported is not None and reported.epoch == online.epoch:
            return
        snapshot = self._groups[event.group]
        if event.resource in snapshot.failures and event.resource in check_names(online.group):
            self._failures[key] = ReportedFailure(online.epoch, online.run, event.resource, failed_check(event.reason))

    def notify_monitord(self) -> None:
        """Notify monitord that the result of `wanted` has changed, for example because of a timeout multiplier."""
        self._connection.notify()

    def record_start(self, group: str, resource: str) -> None:
        """Record that a start method begins.

        In an online group, this means that SMF restarts a resource that has died.
        """
        if self.reset_checks(group, resource) and group in self._online:  # the core may have begun a restart
            self._smf_restarts.record_start(self._online[group].group, self._online[group].run, resource)
            self.on_restart(group, resource)

    def reset_checks(self, group: str, resource: str) -> bool:
        """Reset the affected checks when a start method begins or ends, because the resources may need time to come up.

        Return False if the resource is not part of an online group, or if the coordinator has ordered the start.
        """
        online = self._online.get(group)
        if (
            online is None
            or resource in online.paused
            or all(configured.name != resource for configured in online.group.resources)
        ):
            return False
        self._begin_anew(group, affected_checks(online.group, resource))
        self._forget_removed_checks(self._online[group])
        self._end_suspended_failures(online.group, resource)
        return True

    def _end_suspended_failures(self, group: Group, resource: str) -> None:
        """End the failures that an operator's start of a suspended resource has outdated.

        Otherwise the end of the suspension would start a recovery before the first health check. Dependents come first,
        because the core recovers them as soon as their dependency has no failure.
        """
        snapshot = self._groups[group.name]
        if resource not in snapshot.suspended or resource in snapshot.withheld:
            return
        started = with_dependents(group, resource) - snapshot.withheld.keys()
        outdated = {name for name in started if name == resource or name not in snapshot.failures}
        for name in sorted(outdated, key=lambda name: (len(with_dependents(group, name)), name)):
            self.record_started_again(group.name, name)

    def record_withheld(self, group: str, resource: str) -> None:
        """Record that SMF was refused the restart of a resource, which makes the resource unhealthy without a health
        check.
        """
        if group in self._online:
            self._evaluate(self._online[group], resource, "")

    def record_started_again(self, group: str, resource: str) -> None:
        """End the failure of a resource that was kept stopped, and has started. Its health checks begin afresh."""
        reported = self._failures.pop((group, resource), None)
        if reported is not None and reported.epoch == self._epoch(group):
            self._submit(ResourceHealthy(group, resource))

    def _update_online_groups(self) -> None:
        active = [online.checked_group for online in self._groups.values() if online.is_checked]
        if len(active) == len(self._online) and all(map(self._is_known, active)):
            return
        before = self._online
        self._online = {}
        for group in active:
            old = before.get(group.name)
            epoch = self._epoch(group.name)
            if old is None or old.epoch != epoch:
                self._runs += 1
                old = OnlineRun(group, epoch, self._runs, self._loop.time())
            unchanged = unchanged_monitors(old.group.monitors, group.monitors)
            changed_monitors = {monitor.name for monitor in group.monitors} - unchanged
            for name in changed_monitors:
                self._results.forget(group.name, name)
            reset = changed_monitors | (check_names(group) - check_names(old.group))
            runs = {name: run for name, run in old.restart_runs.items() if name in check_names(group)}
            current = old._replace(group=group, restart_runs=runs)
            self._online[group.name] = current.with_reset_checks(reset, self._loop.time())
            self._update_pauses(self._groups[group.name])
            self._forget_removed_checks(self._online[group.name])
            for resource in self._groups[group.name].withheld:
                self.record_withheld(group.name, resource)
        self._connection.notify()
        self._connection.update_missing_timer()

    def _forget_removed_checks(self, online: OnlineRun) -> None:
        """Drop the results of checks that are no longer configured, so that they keep no resource unhealthy."""
        group = online.group
        snapshot = self._groups[online.group.name]
        self._results.forget_removed(group)
        for name in snapshot.off | snapshot.resuming:
            self._failures.pop((group.name, name), None)
        counted = check_names(group) - {name for monitor in group.monitors for name in monitor.members}
        # A resource that SMF has given up on is unhealthy without a check, and the core keeps one failure for both
        # causes.
        for resource in group.resources:
            failure = self._failures.get((group.name, resource.name))
            checks = {resource.name, *(monitor.name for monitor in group.monitors if monitor.resource == resource.name)}
            if failure is not None and failure.by not in checks & counted and resource.name not in snapshot.failures:
                self._evaluate(online, resource.name, failure.by)

    def _epoch(self, group: str) -> int:
        entry = self._ledger().groups.get(group)
        return entry.epoch if entry is not None else 0

    def _is_known(self, group: Group) -> bool:
        known = self._online.get(group.name)
        # Groups that differ only in their health checks compare equal, so test for identity.
        return known is not None and known.group is group and known.epoch == self._epoch(group.name)

    def check_list(self) -> Plain:
        """Return the checks to run, as the control operation `watched` reports them (docs/reference/control.md)."""
        now = self._loop.time()
        groups = {
            name: self._lists.list_checks(online, check_names(online.group) - online.paused, now)
            for name, online in self._online.items()
        }
        if self._host_monitors is not None and self._host_monitors.monitors:
            groups[HOST] = {
                "epoch": 0,
                "run": 0,
                "resources": {},
                "monitors": self._lists.list_monitors(HOST, self._host_monitors.monitors),
            }
        verified = {"verified": sorted(self.verified.keys)} if self.verified and self.verified.keys else {}
        specs_and_status_rows.apply_timeout_multipliers(groups, self._ledger().stretches)
        return {"node": self._node, "groups": groups, **verified}

    @contextlib.contextmanager
    def subscribe(self, changed: asyncio.Event) -> Iterator[None]:
        """Register a monitord connection. `changed` is set whenever the result of `wanted` changes."""
        self._connection.add(changed)
        try:
            yield
        finally:
            self._connection.remove(changed)
            if not self.liveness.is_connected:
                self._results.clear()
                self.timings = {}
                for comparison in self._comparisons.values():
                    comparison.cancel()
                if self._host_monitors is not None:
                    self._host_monitors.forget()

    def close(self) -> None:
        self._tasks.cancel()
        if self._host_monitors is not None:
            self._host_monitors.close()
        if self._deferred is not None:
            self._deferred.cancel()
        self._connection.close()

    # ---- check results

    def record_result(self, group: str, epoch: int, resource: str, result: CheckResult) -> None:
        """Record a result from monitord. `resource` is the name of a resource or of a monitor."""
        self.liveness.record_result(group, resource)
        if result.state == GOOD and self.verified is not None:
            self.verified.record_good(result.definition_key)
        elif result.unverified and self.verified is not None:
            self.verified.record_doubt(result.definition_key)
        if group == HOST and self._host_monitors is not None:
            self._host_monitors.record_result(resource, result)
        online = self._online.get(group)
        if online is None or online.epoch != epoch:
            return
        key = (group, resource)
        take = partial(self._accept_result, group, online.run, resource)
        if key in self._comparisons:
            self._comparisons.pop(key).cancel()
        monitor = next(
            (candidate for candidate in online.group.monitors if candidate.name == resource and candidate.compared),
            None,
        )
        others = expected_standbys(online.group, GroupEntry(owner=self._node))
        if monitor is not None and result.state == BAD and others:
            self._comparisons[key] = self._tasks.start_task(
                peer_comparison.compare_with_peers(self._try_on, group, monitor, self._node, others, result, take)
            )
        else:
            take(result)

    def record_evidence(
        self, group: str, epoch: int, check: str, is_bad: bool, has_passed: bool, failing_s: float, message: str = ""
    ) -> None:
        """Record a single result from monitord. It may date an outage, but starts no recovery."""
        online = self._online.get(group)
        now = self._loop.time()
        if not is_bad:
            self.bad_results.end(group, check)
        elif online is not None and online.epoch == epoch and check in decisive_checks(online.group):
            if self._pause_if_disturbed(online, check):
                return
            self.bad_results.add(group, check, now, now - failing_s, has_passed, message)
        self._results.revision += 1
        self.on_result(group)

    def set_network_faults(self, faults: Mapping[tuple[str, str], NetworkFault]) -> None:
        """Replace the faults that daemon/reachability has found, by group and resource."""
        for group, resource in self._results.replace_network_faults(faults):
            online = self._online.get(group)
            if online is None or resource not in check_names(online.group):
                continue
            self._evaluate(online, resource, resource)
            self.on_result(group)

    def _accept_result(self, group: str, run: int, name: str, result: CheckResult) -> bool:
        """Store a result. Return False if it is obsolete, because its resource no longer runs here or is being
        restarted.
        """
        online = self._online.get(group)
        snapshot = self._groups.get(group)
        if online is None or online.run != run or snapshot is None or not snapshot.is_checked:
            return False
        if name not in check_names(online.group) - online.paused:
            return False
        if result.state == BAD and self._pause_if_disturbed(online, name):
            return False
        self._store_result(online, name, result)
        self._update_combinations(online)
        is_good = result.state == GOOD and result.unavailable is None
        (self.on_good_result if is_good and self.on_good_result else self.on_result)(group)
        return True

    def _update_combinations(self, online: OnlineRun) -> None:
        for name, result in specs_and_status_rows.combined_results(
            online.group.monitors,
            self._maintenance,
            online.group.name,
            lambda member: self._results.find(online, member)[0],
        ).items():
            self._store_result(online, name, result)

    def _store_result(self, online: OnlineRun, name: str, result: CheckResult) -> None:
        before = self._results.store(online, name, result)
        if result.state == GOOD and result.unavailable is None:
            self._first_results.record_good(online.group.name, name)
        if result.identities and (before is None or before.identities != result.identities):
            self._submit(IdentitiesFound(online.group.name, result.identities))
        for key, zone_id in before.identities.items() if before else ():
            if key.startswith(BOOT_PREFIX) and result.identities.get(key, zone_id) != zone_id:
                self._rebooted_at[key.removeprefix(BOOT_PREFIX)] = self._loop.time()
        resource = next((monitor.resource for monitor in online.group.monitors if monitor.name == name), name)
        self._evaluate(online, resource, name if result.state == GOOD else "")

    def _evaluate_all(self) -> None:
        """Re-evaluate all resources, because a suspension or the configuration has changed which results count."""
        self._maintenance = self._ledger().maintenance
        for online in list(self._online.values()):
            self._update_combinations(online)
            for resource in online.group.resources:
                self._evaluate(online, resource.name, "")
        if self._host_monitors is not None:
            self._host_monitors.evaluate()

    def _evaluate(self, online: OnlineRun, resource: str, good_check: str) -> None:
        """Report to the core whether a resource's own check or one of its monitors makes it unhealthy.

        `good_check` names the check that has just had a good result, if any.
        """
        if resource in online.paused:
            return
        key = online.group.name, resource
        monitors = [
            actionable.name
            for actionable in actionable_monitors(online.group.monitors, self._maintenance, online.group.name)
            if actionable.resource == resource
        ]
        results = ((by, self._results.find(online, by)[0]) for by in (resource, *monitors))
        failure = next(
            (
                ReportedFailure(online.epoch, online.run, by, result)
                for by, result in results
                if result is not None and result.state == BAD
            ),
            None,
        )
        snapshot = self._groups.get(online.group.name)
        withheld = snapshot.withheld.get(resource) if snapshot is not None else None
        if withheld:
            failure = ReportedFailure(online.epoch, online.run, resource, failed_check(withheld))
        reported = self._failures.get(key)
        if (
            failure is not None
            and not failure.is_same_failure(reported)
            and not withheld
            and self._is_deferred(online, resource, failure.by)
        ):
            if self._deferred is None:
                self._deferred = self._loop.call_later(_RECONSIDER_S, self._evaluate_deferred)
        elif failure is not None and not failure.is_same_failure(reported):
            self._failures[key] = failure
            self.on_result(online.group.name)  # before the recovery discards the result
            monitor = failure.by if failure.by in monitors else ""
            has_passed = self._results.has_passed_in_epoch(online, failure.by)
            self._submit(ResourceUnhealthy(*key, failure.result, monitor, has_passed))
        elif failure is None and reported is not None and reported.by == good_check:
            if snapshot is not None and resource in snapshot.failures:
                return  # The leftovers of a failed start may pass a check, but only another start repairs the unit.
            del self._failures[key]
            if reported.epoch == online.epoch:
                # Without this, a group with another failed unit would count as healthy until the next poll.
                for event in self._group_runner.take_unreported_failures(key[0]) if snapshot is not None else ():
                    self._submit(event)
                self._submit(ResourceHealthy(*key))

    def await_checks(self, group: str, names: Iterable[str]) -> None:
        """Have monitord run these checks at once after a start, because an outage lasts until they pass."""
        awaited = sorted(names)
        if awaited != self._lists.awaited.get(group, []):
            self._lists.awaited[group] = awaited
            self.notify_monitord()

    def list_evidence(self, group: str) -> list[CheckEvidence]:
        """Return the state of each check on which the group's verdict depends."""
        snapshot = self._groups[group]
        online = self._online.get(group)
        if online is None:
            online = OnlineRun(snapshot.checked_group, self._epoch(group), NO_RUN, self._loop.time())
        elif online.paused:
            online = online.with_reset_checks(online.paused, self._loop.time())
        failed = {cause.monitor or cause.resource for cause in self.failed_checks(group)}
        return list_check_evidence(self._loop.time(), online, self._results, failed, self._connection, self._ledger())

    def identify_evidence(self, group: str) -> object:
        """Return a value that changes whenever a check of the group may have ceased to pass."""
        online = self._online.get(group)
        return online, online and id(online.group), self._results.revision, self.liveness.is_hung

    def is_failing(self, group: str) -> bool:
        """Return whether a health check or a unit of the group has failed."""
        snapshot = self._groups.get(group)
        return any(self.failed_checks(group)) or bool(snapshot and snapshot.has_failed_unit)

    def failed_checks(self, group: str) -> Iterator[Cause]:
        """Yield the checks that make a resource of the group unhealthy now, even if its recovery is deferred."""
        online = self._online.get(group)
        if online is None:
            return
        acting = {monitor.name for monitor in actionable_monitors(online.group.monitors, self._maintenance, group)}
        for resource in online.group.resources:
            yield from self._failed_checks_of(online, resource.name, acting)

    def _failed_checks_of(self, online: OnlineRun, resource: str, acting: AbstractSet[str]) -> Iterator[Cause]:
        """Include the monitors that have failed with the resource's own check, which monitord reports as unknown."""
        group = online.group
        own, _ = self._results.find(online, resource)
        failing_since = float("inf")
        if own is not None and own.state == BAD:
            failing_since = self._results.last_good_at(online, resource, failing_since)
            yield Cause(RESOURCE_FAILED, resource=resource, detail=own.message)
        for monitor in group.monitors_by_resource.get(resource, ()):
            result, since = self._results.find(online, monitor.name)
            if monitor.name not in acting or result is None or result.state == GOOD:
                continue
            if result.state == BAD or (since >= failing_since and self.is_verified(group.name, monitor)):
                yield Cause(RESOURCE_FAILED, resource=resource, monitor=monitor.name, detail=result.message)

    def passed_at(self, group: str, name: str) -> float | None:
        """Return since when a check has been good, or None if it is not. One that no longer counts passes now."""
        definition = self._groups[group].checked_group
        if name not in check_names(definition) or any(name in monitor.members for monitor in definition.monitors):
            return self._loop.time()
        return self._results.passed_at(self._online[group], name) if group in self._online else None

    def failing_for_s(self, group: str, resource: str) -> float:
        """Return the seconds since the check that makes a resource unhealthy was last good, or 0 if there is no such
        check.
        """
        online = self._online.get(group)
        failure = self._failures.get((group, resource))
        if online is None or failure is None:
            return 0.0
        return self._results.failing_for_s(online, failure.by)

    def find_failing_s(self, group: str, checks: Iterable[CheckEvidence] | None = None) -> float:
        """Return the seconds since the oldest confirmed failure of these checks, or all of the group's, began, or 0."""
        checks = self.list_evidence(group) if checks is None else checks
        failed = (check.name for check in checks if check.failure and not check.is_ignored)
        return max((self._results.failing_for_s(self._online[group], name) for name in failed), default=0.0)

    def _is_deferred(self, online: OnlineRun, resource: str, check: str) -> bool:
        """Return whether SMF is stopping or starting the resource or one of its dependencies, as after `svcadm
        restart`.

        The resource's checks are bound to fail then. Only a poll of SMF that began after the check failed can show
        this.
        """
        group = online.group
        snapshot = self._groups.get(online.group.name)
        if snapshot is None:
            return False
        failed_at = self._results.find(online, check)[1]
        failed_for_s = self._loop.time() - failed_at
        if failed_for_s < host_speed.scale(SVCS_GRACE_S) and self._poll_if_older(failed_at, self._evaluate_deferred):
            return True
        moving = {snapshot.names.get(unit) for unit, seen in snapshot.states.items() if seen.in_transition}
        moving |= snapshot.services_in_transition
        return any(
            resource in with_dependents(group, configured.name)
            and failed_for_s
            < METHOD_GRACE_S + start_stop_timeouts.stop_s(configured) + start_stop_timeouts.start_s(configured)
            for configured in group.resources
            if configured.name in moving
        )

    def _evaluate_deferred(self) -> None:
        if self._deferred is not None:
            self._deferred.cancel()
        self._deferred = None
        for online in list(self._online.values()):
            for resource in online.group.resources:
                self._evaluate(online, resource.name, "")

    def resource_rows(self, group: Group) -> Plain:
        """Return the status rows by resource. For a group that is not online here, only disabled checks are listed."""
        rows = {
            resource.name: self._row(group, resource.name)
            if resource.watch.on
            else {"state": OFF, "said": msg("its health check is off"), "for_s": 0.0}
            for resource in group.resources
            if not resource.watch.on or group.name in self._online
        }
        snapshot = self._groups.get(group.name)
        if snapshot is not None:
            rows.update(dict.fromkeys(sorted(snapshot.off & rows.keys()), _STOPPED_ROW))
            # No check runs for such a resource, and no recovery reports it.
            for name in snapshot.adding & snapshot.failures.keys():
                reason = msg("the new resource has not started: {error}", error=snapshot.failures[name])
                rows[name] = status_row(CheckResult(UNKNOWN, reason), 0.0)
        return rows

    def monitor_rows(self, group: Group) -> Plain:
        """Return the status rows by monitor. `acts` is present, and false, if a bad result causes no recovery."""
        acting = {monitor.name for monitor in actionable_monitors(group.monitors, self._maintenance, group.name)}
        offline_row = {"state": OFF, "said": msg("{group} is not online here", group=group.name), "for_s": 0.0}
        rows = {
            monitor.name: {
                "type": monitor.type,
                "resource": monitor.resource,
                **({} if monitor.name in acting else {"acts": False}),
                **(self._row(group, monitor.name) if group.name in self._online else offline_row),
            }
            for monitor in group.monitors
        }
        if group.name in self._online:
            running = without_resources(group, self._groups[group.name].off).monitors
            for name in rows.keys() - {monitor.name for monitor in running}:
                rows[name].update(_STOPPED_ROW)
        return rows

    def _row(self, group: Group, name: str) -> Plain:
        online = self._online[group.name]
        result, since = self._results.find(online, name)
        if result is None:
            result = CheckResult(WAITING, self._connection.describe_absence(self._node))
            since = max(self._connection.changed_at, online.waiting_since(name))
            if name not in check_names(online.group) - online.paused:
                since = self._loop.time()  # its resource has yet to start, so no result is due
        return self.liveness.add_age(group.name, name, status_row(result, self._loop.time() - since))

    @property
    def failed_host_monitors(self) -> tuple[str, ...]:
        """The names of the host monitors that have failed."""
        return () if self._host_monitors is None else self._host_monitors.failed_monitors

    def host_rows(self) -> Plain:
        """Return the status rows of the host monitors."""
        rows = (
            {}
            if self._host_monitors is None
            else self._host_monitors.rows(self._connection.describe_absence(self._node), self._connection.changed_at)
        )
        return {name: self.liveness.add_age(HOST, name, row) for name, row in rows.items()}

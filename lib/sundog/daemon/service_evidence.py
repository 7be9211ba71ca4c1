"""Writes to the cluster history when a group of this node stops serving, and when it serves again.

The ledger has neither: a stop may be refused, a restart changes nothing in it, and a group that is online may still
fail the check that moved it. incident/outage_record.py turns them into outages. Times are on the loop's clock.
"""

from typing import Any, NamedTuple, Optional

from sundog import platforms
from sundog.core.cause import codes, sentences
from sundog.core.cause.codes import Cause
from sundog.core.ledger import maintenance
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STARTING
from sundog.core.recovery.failure_records import recheck_period_s
from sundog.daemon.cluster_history import HistoryRecorder
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.groups.execution import GroupExecutor
from sundog.daemon.groups.restart_tracking import HAS_STOPPED
from sundog.daemon.groups.state_machine import ACTIVATING, ACTIVE, DEACTIVATING, HELD, RESTARTING, GroupStateMachine
from sundog.daemon.groups.state_machine_types import with_dependents
from sundog.daemon.groups.state_poller import POLL_INTERVAL_S
from sundog.daemon.health_reports.exception_guard import HISTORY, InternalErrors
from sundog.daemon.monitors.monitord_bridge import HealthTracker
from sundog.daemon.monitors.online_run import decisive_checks
from sundog.daemon.planned_waits import PlannedWait, find_planned_wait
from sundog.journal.writer import make_entry
from sundog.messages import msg
from sundog.scripts.variables import GROUP_RESTART, RECONFIGURED, RESOURCE_RESTART, SMF_RESTART
from sundog.system import host_speed
from sundog.units import FAILED, STOPPED, WAITING

#: For this long after a method has run, the polled state of its unit may be from before it.
_STALE_S = 2 * POLL_INTERVAL_S
#: A leader registers the end of a start within this time.
_LEDGER_DELAY_S = 0.5
_RESTARTING = msg("a failed resource is being restarted")
_CHANGING = Cause(codes.OTHER, detail=msg("its resources are being changed"))


class _Interruption(NamedTuple):
    cause: Cause
    is_planned: bool = False
    ago_s: float = 0.0
    is_unseen: bool = False
    waits_for: str = ""  # the required group whose planned work explains a failed check


class _Service:
    """What this node knows of one group during one epoch."""

    def __init__(self, epoch: int, has_run: bool, now: float) -> None:
        self.epoch = epoch
        self.has_run = has_run
        self.served_at = now  # bad results from before this time belong to an earlier outage
        self.is_down = False  # the history has been told so
        self.has_failed = False  # and that this is not planned
        self.awaited: set[str] = set()  # checks that have failed, here or on an earlier owner
        self.reported: set[str] = set()  # those of them that this node has reported
        self.waits: dict[str, PlannedWait] = {}  # those of them that planned work on a required group explains
        self.stopped_at: dict[str, float] = {}  # resources that the service manager has stopped or starts by itself
        self.missing: set[str] = set()  # resources that have been down during this outage
        self.suspended_before: set[str] = set()  # parts that were suspended when the last outage or start began
        self.runs_since: Optional[float] = None  # all resources run
        self.answered: object = None  # the open outage whose end was last reported


class ServiceEvidence:
    def __init__(
        self,
        daemon: Coordinator,
        execution: GroupExecutor,
        checks: HealthTracker,
        recorder: HistoryRecorder,
        defects: InternalErrors,
    ) -> None:
        self._daemon = daemon
        self._execution = execution
        self._checks = checks
        self._recorder = recorder
        self._defects = defects
        self._services: dict[str, _Service] = {}
        checks.on_result = self.examine
        execution.on_outcome = self.record_outcome
        execution.on_permit = self.record_permit
        execution.requests.on_stop_accepted = self.examine
        checks.on_restart = self.record_restart
        checks.on_bad_start = self.record_bad_start

    def describe_failure(self, group: str) -> str:
        """Return what an unplanned outage of the group waits for, or "" if there is none or that part is suspended."""
        self.examine(group)
        service = self._find_service(group)
        if service is None or not (service.has_failed or service.awaited):
            return ""
        outage = self._recorder.outages.find_open(group)
        if outage is not None and outage.is_planned and not (service.has_failed or service.waits):
            return ""
        track = self._execution.tracks[group]
        suspended = self._suspended(track, has_dependents=False)
        waiting = sorted(name for name in service.awaited if self._checks.passed_at(group, name) is None)
        for name in (one for one in waiting if one not in suspended):
            return msg("health check {name} has not passed since it failed", name=name)
        is_excused = waiting or (suspended and suspended >= service.missing)
        return "" if is_excused else _RESTARTING

    def record_permit(self, group: str, resource: str) -> None:
        """Record that a start method begins. In an active group, its resource is down until that has succeeded."""
        with self._defects.suppress(HISTORY):
            service = self._find_service(group)
            track = self._execution.tracks[group]
            is_checked = any(one.name == resource for one in track.checked_group.resources)
            if service is not None and track.phase == ACTIVE and is_checked and resource not in self._suspended(track):
                self.record_restart(group, resource)
                service.stopped_at.setdefault(resource, self._daemon.loop.time())

    def record_restart(self, group: str, resource: str) -> None:
        """Record that the service manager restarts a resource. Only its stop method tells when it ended."""
        with self._defects.suppress(HISTORY):
            service = self._find_service(group)
            if service is None or self._execution.tracks[group].phase != ACTIVE:
                return
            if resource not in self._suspended(self._execution.tracks[group]):
                is_unseen = not service.stopped_at
                self._report_down(group, service, _Interruption(_restart_cause(resource), is_unseen=is_unseen))
                self._daemon.loop.call_soon(self.examine, group)

    def record_bad_start(self, group: str, check: str) -> None:
        """Record that a check fails after a start. The outage before that start then lasts until the check passes."""
        with self._defects.suppress(HISTORY):
            service = self._find_service(group)
            run = self._checks.bad_results.find(group, check)
            if service is None or run is None or check in service.awaited:
                return
            if check not in self._suspended(self._execution.tracks[group]) & service.suspended_before:
                service.answered = None  # this may reopen the outage whose end was reported
                node = self._daemon.name
                reason = msg("health check {check} has not passed since it failed", check=check)
                text = msg("group {group} does not serve on {node}: {reason}", group=group, node=node, reason=reason)
                fields = {"cause": Cause(codes.OTHER, detail=reason).as_json(), "checks": [check]}
                entry = make_entry("SERVICE-WAITS", "notice", text, group, node, fields)
                self._recorder.record_evidence({**entry, "silent_s": round(run.first_at - run.since, 3)})
                self.examine(group)

    def record_outcome(self, group: str, resource: str, method: str, ok: bool, error: str) -> None:
        """Record the end of a method. Only what follows a stop without an order shows whether it was planned."""
        with self._defects.suppress(HISTORY):
            service = self._find_service(group)
            if service is None or not resource:
                return
            track = self._execution.tracks[group]
            if method == "start" and ok:
                service.stopped_at.pop(resource, None)
            elif resource in self._suspended(track):
                return
            elif method == "start" and service.is_down and track.phase != DEACTIVATING:
                self._report_down(group, service, _Interruption(_failure(resource, error)))
            elif method == "stop" and track.phase == ACTIVE and not track.is_being_added(resource):
                service.stopped_at.setdefault(resource, self._daemon.loop.time())

    def examine(self, group: str, stopping_s: float = 0.0) -> None:
        """Report any change of the group. Called after each order, poll, method and check result.

        `stopping_s` is the age of a request to stop that has just proved to be accepted.
        """
        with self._defects.suppress(HISTORY):
            service = self._find_service(group)
            if service is None:
                return
            track = self._execution.tracks[group]
            suspended = self._suspended(track)
            service.has_run = service.has_run or track.phase == ACTIVE
            if not service.has_run:
                return
            self._report_failed_checks(track, service)
            stopped = self._stopped_resources(track, service, suspended)
            interruption = self._find_interruption(track, stopped, suspended)
            if interruption is not None and interruption.is_planned:
                if stopped or not self._is_serving_despite_order(group, service):
                    self._report_down(group, service, interruption._replace(ago_s=stopping_s))
            elif interruption is not None:
                self._report_down(group, service, interruption)
            service.missing = stopped if service.is_down else set()
            if track.phase != ACTIVE or stopped:
                service.runs_since = None
            elif service.runs_since is None:
                service.runs_since = self._daemon.loop.time()
                self._daemon.loop.call_later(_LEDGER_DELAY_S, self._report_unregistered_start, group)
            self._report_return(track, service)

    def _is_serving_despite_order(self, group: str, service: _Service) -> bool:
        """Return whether no check fails, and the service manager has yet to accept the stop."""
        if self._execution.requests.is_stop_accepted(group):
            return False
        return not (service.awaited or self._unconfirmed_failure_s(group, service))

    def _report_unregistered_start(self, group: str) -> None:
        """End the outage of a group that runs, if the ledger is slow to say so, as during an election."""
        with self._defects.suppress(HISTORY):
            service = self._find_service(group)
            is_starting = self._daemon.node.ledger.groups.get(group, NEW_ENTRY).state == STARTING
            if service and service.runs_since is not None and is_starting and self._recorder.outages.find_open(group):
                service.is_down = True
                self.examine(group)

    def _find_service(self, group: str) -> Optional[_Service]:
        daemon = self._daemon
        entry = daemon.node.ledger.groups.get(group, NEW_ENTRY)
        is_here = entry.state != OFFLINE and entry.owner == daemon.name and entry.boot_id == daemon.boot.boot_id
        if not is_here or group not in self._execution.tracks:
            self._services.pop(group, None)
            return None
        service = self._services.get(group)
        if service is None or service.epoch != entry.epoch:
            service = self._services[group] = _Service(entry.epoch, entry.state == ONLINE, daemon.loop.time())
            service.suspended_before = self._suspended(self._execution.tracks[group])
            is_failover = entry.state == STARTING and entry.cause.code == codes.FAILOVER
            if is_failover and entry.cause.resource and self._checks.liveness.is_connected:
                # The ledger arrives before the former owner's records do.
                service.awaited.add(entry.cause.monitor or entry.cause.resource)
        return service

    def _suspended(self, track: GroupStateMachine, has_dependents: bool = True) -> set[str]:
        """Return the resources and monitors that are suspended, by default with those that stop with them."""
        records = self._daemon.node.ledger.maintenance
        group = track.group
        if not records:
            return set()
        if maintenance.find_suspension(records, group.name) is not None:
            return {*track.names.values(), *(one.name for one in group.monitors)}
        parts = set(maintenance.suspended_parts(records, group.name))
        if has_dependents:
            parts.update(*[with_dependents(group, name) for name in parts])
        return parts | {one.name for one in group.monitors if one.resource in parts}

    def _stopped_resources(self, track: GroupStateMachine, service: _Service, suspended: set[str]) -> set[str]:
        stopped = {
            name
            for unit, name in track.names.items()
            if unit in track.states
            and (track.states[unit].in_transition or track.states[unit].state in (STOPPED, WAITING, FAILED))
            and not track.is_being_added(name)
        }
        stale_at = self._daemon.loop.time() - host_speed.scale(_STALE_S)
        service.stopped_at = {name: at for name, at in service.stopped_at.items() if name in stopped or at > stale_at}
        stopped.update(service.stopped_at, track.starts.withheld, track.starts.services_in_transition)
        # A suspension does not end an outage that has begun before it.
        return stopped.intersection(track.names.values()) - (suspended - service.missing)

    def _find_interruption(
        self, track: GroupStateMachine, stopped: set[str], suspended: set[str]
    ) -> Optional[_Interruption]:
        """Return why the group does not serve. A polled state may be old, so only a failed unit counts by itself."""
        if track.phase == DEACTIVATING:
            return _Interruption(Cause(codes.OTHER, detail=msg("its resources stop")), True)  # the ledger has the cause
        for unit, name in track.names.items() if stopped or track.phase == RESTARTING else ():
            if name in suspended or track.is_being_added(name):
                continue
            if track.has_disabled(unit):
                return _describe_restart(name, self._execution.variables.return_cause(track.group.name))
            if name in track.starts.withheld:
                return _Interruption(_failure(name, track.starts.withheld[name]))
            if track.phase == ACTIVE and unit in track.failed_units():
                return _Interruption(_failure(name, track.start_error() or track.describe_failure(unit, {})))
            if track.phase in (HELD, ACTIVATING) and name in stopped:  # a new coordinator has found it so
                return _Interruption(_failure(name, HAS_STOPPED), is_unseen=True)
        return None

    def _report_failed_checks(self, track: GroupStateMachine, service: _Service) -> None:
        group = track.group.name
        for cause in self._checks.failed_checks(group):
            name = cause.monitor or cause.resource
            if name in self._suspended(track, has_dependents=False):
                continue
            if name in service.waits:
                self._follow_wait(track, service, cause)
            elif name not in service.reported:
                ago_s = self._recorder.unsuspended_failure_s(group, cause.resource)
                is_unseen = self._checks.has_failed_unwatched(group, cause.resource)
                run = self._checks.bad_results.find(group, name)
                if is_unseen and run is not None:
                    is_unseen = not run.has_passed
                    ago_s = min(ago_s, self._daemon.loop.time() - run.first_at) if is_unseen else ago_s
                wait = find_planned_wait(self._daemon, self._recorder.outages, group, cause)
                if wait is not None:
                    service.waits[name] = wait
                found = _Interruption(cause, False, ago_s, is_unseen, wait.group if wait else "")
                self._report_down(group, service, found, name)

    def _follow_wait(self, track: GroupStateMachine, service: _Service, cause: Cause) -> None:
        """Make the outage unplanned if a check still fails when it has had time to notice the end of the work."""
        group, name = track.group.name, cause.monitor or cause.resource
        earlier = service.waits[name]
        wait = find_planned_wait(self._daemon, self._recorder.outages, group, cause, earlier)
        if wait is not None:
            service.waits[name] = wait
            return
        periods = (recheck_period_s(track.group, one) for one in track.group.resources if one.name == cause.resource)
        if self._daemon.loop.time() > earlier.seen_at + max(periods, default=0.0):
            del service.waits[name]
            self._report_down(group, service, _Interruption(cause))

    def _report_down(self, group: str, service: _Service, found: _Interruption, check: str = "") -> None:
        if service.is_down and (service.has_failed or found.is_planned) and not check:
            return
        checks = [check] if check else []
        if not service.is_down:
            service.suspended_before = self._suspended(self._execution.tracks[group])
        service.answered = None  # the history leaves out the end of an outage that resumes at once
        service.is_down = True
        service.has_failed = service.has_failed or not (found.is_planned or found.waits_for)
        service.runs_since = None
        service.awaited.update(checks)
        service.reported.update(checks)
        now = self._daemon.loop.time()
        ago_s = max([found.ago_s, *(now - at for at in service.stopped_at.values())])
        if not found.is_unseen:
            ago_s = max(ago_s, self._unconfirmed_failure_s(group, service))
        node = self._daemon.name
        fields: dict[str, Any] = {"cause": found.cause.as_json(), "checks": checks}
        if found.waits_for:
            fields["waits_for"] = found.waits_for
        ledger = self._daemon.node.ledger
        is_verified_now = ledger.groups[group].probation.endswith(f"/{ledger.config_version - 1}")  # its base version
        if found.cause == _CHANGING or is_verified_now:
            fields["config_version"] = ledger.config_version
        if found.is_planned:
            entry = make_entry(
                "SERVICE-STOPS",
                "notice",
                msg("group {group} stops serving on {node}", group=group, node=node),
                group,
                node,
                fields,
            )
        else:
            text = msg(
                "group {group} does not serve on {node}: {check_result}",
                group=group,
                node=node,
                check_result=sentences.render_check_result(found.cause),
            )
            entry = make_entry("SERVICE-DOWN", "notice", text, group, node, fields)
        self._recorder.record_evidence({**entry, "silent_s": round(ago_s, 3), "unseen": int(found.is_unseen)})

    def _unconfirmed_failure_s(self, group: str, service: _Service) -> float:
        """Return the seconds since a check that has just failed was last good. A stop prevents its confirmation."""
        track = self._execution.tracks[group]
        names = decisive_checks(track.checked_group) - self._suspended(track)
        runs = filter(None, (self._checks.bad_results.find(group, name) for name in names))
        onsets = [one.onset for one in runs if one.onset and not one.is_over]
        times = [good_at for good_at, bad_at in onsets if bad_at > service.served_at]
        now = self._daemon.loop.time()
        return self._recorder.exclude_suspension(group, now - min(times, default=now))

    def _report_return(self, track: GroupStateMachine, service: _Service) -> None:
        """Report that the group serves, if an outage waits for that, all resources run and the failed checks pass."""
        group = track.group.name
        outage = self._recorder.outages.find_open(group)
        question = (outage.began, outage.failed_checks) if outage is not None and outage.awaits_owner else None
        if outage is not None and question not in (None, service.answered):
            service.is_down = True
            service.awaited |= outage.failed_checks
        self._checks.await_checks(group, service.awaited)
        if service.runs_since is None or not (service.is_down or service.awaited):
            return
        times = [self._checks.passed_at(group, name) for name in service.awaited]
        if None in times:
            return
        since = max([service.runs_since, *filter(None, times)])
        node = self._daemon.name
        fields = {"cause": Cause(codes.RECOVERED).as_json(), "checks": sorted(service.awaited)}
        entry = make_entry(
            "SERVICE-UP",
            "notice",
            msg("group {group} serves again on {node}", group=group, node=node),
            group,
            node,
            fields,
        )
        runs = filter(None, (self._checks.bad_results.find(group, name) for name in service.awaited))
        down_at = max([service.runs_since, *(one.last_at for one in runs)])
        now = service.served_at = self._daemon.loop.time()
        self._recorder.record_evidence({**entry, "silent_s": round(now - since, 3), "down_s": round(now - down_at, 3)})
        service.is_down = service.has_failed = False
        service.awaited = set()
        service.reported = set()
        service.waits = {}
        service.answered = question
        self._checks.await_checks(group, ())


def _describe_restart(resource: str, reason: str) -> _Interruption:
    if reason == SMF_RESTART:
        return _Interruption(_restart_cause(resource))
    if reason in (RESOURCE_RESTART, GROUP_RESTART):
        return _Interruption(_failure(resource, _RESTARTING))
    if reason == RECONFIGURED:
        return _Interruption(_CHANGING, is_planned=True)
    return _Interruption(Cause(codes.RESTART_REQUESTED), is_planned=True)


def _failure(resource: str, detail: str) -> Cause:
    return Cause(codes.RESOURCE_FAILED, resource=resource, detail=detail)


def _restart_cause(resource: str) -> Cause:
    manager_name = platforms.current().manager_name
    detail = msg("it stopped unexpectedly, and {manager_name} is restarting it", manager_name=manager_name)
    return _failure(resource, detail)

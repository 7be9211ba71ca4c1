"""Schedules the health checks, and passes each result to the state of its check (_scheduled_check.py).

The module uses no clock, thread or socket. Events come in with their time; checks to run and reports to send go out.
Times and durations are monotonic seconds.

Checks are spread over time, but those of one type run together: they use the same commands, which then run once for
all. A check that has not returned is not started again, so a hung device delays only its own resource.
"""

import heapq
from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from sundog._interfaces.monitor_type import MonitorType, load_monitor_type
from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.kinds import BOOT_PREFIX, RESTART
from sundog.messages import msg
from sundog.monitor import PATIENT
from sundog.monitord import result_history
from sundog.monitord._scheduled_check import STALL_S, ScheduledCheck, describe_finding
from sundog.monitord.availability import confirm_timeout, next_availability
from sundog.monitord.check_order import CheckOrder, CheckSpec, parse_spec
from sundog.monitord.health_state import (
    BAD,
    CONFIRM,
    DOUBTED,
    GOOD,
    INSPECT,
    PROBE,
    SECONDARY,
    UNCHECKED,
    UNKNOWN,
    UNKNOWN_LIMIT,
    HealthState,
    ProbeResult,
    as_unverified,
    clean_text,
    next_health_state,
    update_slowest,
)
from sundog.unavailability import Unavailability

#: A check that is still running this long after its timeout is blocked by something other than its commands.
GRACE_S = 3.0
#: Delay before a failed check is confirmed, for failures that a restart would not fix and for a server's refusal. A
#: datalink that is being reconfigured, or a server that is briefly out of connections, recovers within this time.
CONFIRM_DELAY_S = 5.0
#: A restarted server gets twice its previous startup time to come up, and at least this long.
MIN_STARTUP_S = 5.0
#: How often the startup time is renewed for a resource that does not come up. This covers two starts by SMF, each of
#: which is reported at its beginning and its end.
MAX_RENEWALS = 3
#: After this many consecutive secondary checks have timed out, a stalled reply counts as a hang and no longer as load.
OVERDUE_AFTER = 4
#: A good result becomes unknown this long after the next one was due, if the host was too busy to trust any other.
STALE_S = 60.0
#: After a start, a monitor also runs between its regular checks, to time its first good result. So does any check
#: that an outage waits for. This is the shortest pause.
EARLY_S = 0.25
#: Checks that are spread over time share a command's result, such as the process list, for this fraction of their
#: interval. A fault that occurs in that time is found one check later.
SHARED_FRACTION = 0.2
#: While clients cannot work, a check repeats after this fraction of its interval, to date the end of the outage.
UNAVAILABLE_FRACTION = 0.25
#: A check that takes twice as long as any of its passes, and at least this long, is slow.
MIN_SLOW_S = 0.1
_NO_RETURN = ProbeResult(UNKNOWN, msg("the health check does not return"), timed_out=True)


class CheckedGroup(NamedTuple):
    """A group that is online here. `run` distinguishes successive online periods within one epoch."""

    epoch: int
    run: int
    items: dict[str, ScheduledCheck]


class CheckScheduler:
    """The schedule of all checks.

    The caller runs the checks in `orders`, sends `evidence` and `reports`, stores `samples`, and clears them all.
    """

    def __init__(self) -> None:
        self.groups: dict[str, CheckedGroup] = {}
        self.verified: set[str] = set()  # keys of the monitors that have had a good result in the cluster
        self.orders: list[CheckOrder] = []
        self.reports: list[dict[str, Any]] = []
        self.evidence: list[dict[str, Any]] = []  # single results, which date an outage and start no recovery
        self.samples: list[tuple[str, result_history.Sample]] = []  # results of monitors, by GROUP.MONITOR
        self._running: dict[tuple[str, str, bool], tuple[ScheduledCheck, CheckOrder]] = {}
        self._late: set[tuple[str, str, bool]] = set()  # the running checks that have timed out
        self._hangs_at: dict[tuple[str, str, bool], float] = {}  # when each running check is next reported
        self._abandoned: dict[tuple[str, str, bool], CheckOrder] = {}  # running checks of resources since restarted
        self._inspected: dict[tuple[str, str], ScheduledCheck] = {}  # the items whose inspection is running
        self._timers: list[tuple[float, int, ScheduledCheck]] = []
        self._count = 0
        self._startup_times: dict[tuple[str, str], float] = {}  # by resource: an upper bound of its last startup time

    # ---- the coordinator

    def update_groups(self, now: float, groups: Mapping[str, Any], first: bool = False) -> None:
        """Replace the groups to check.

        `first` is true for the first list from a coordinator, which has no results yet.
        """
        before = self.groups
        self.groups = {}
        for name, definition in groups.items():
            old = before.get(name)
            epoch = int(definition["epoch"])
            run = int(definition.get("first_run", definition.get("run", 0)))
            same = old is not None and old.epoch == epoch and (first or old.run == run)
            items = old.items if old is not None and same else {}
            self.groups[name] = CheckedGroup(
                epoch,
                run,
                {
                    resource: self._get_or_create_item(
                        now,
                        name,
                        resource,
                        parse_spec(spec),
                        items.get(resource),
                        same,
                        first,
                        int(definition.get("again", {}).get(resource, 0)),
                    )
                    for resource, spec in {**definition["resources"], **definition.get("monitors", {})}.items()
                },
            )
            for item in self.groups[name].items.values():
                if DOUBTED + item.spec.question in self.verified and item.spec.question not in self.verified:
                    item.is_new_monitor = True
                if not same and item.resource in items:
                    item.reported = None  # the coordinator begins each run without results
                    self._report(item, now)
                if item.resource in definition.get("awaited", ()) and not item.is_awaited:
                    item.is_awaited = True
                    if item.checked_at < item.since:
                        self._schedule_early_check(item, now)
        if first:
            self._report_all_again(now)

    def _get_or_create_item(
        self,
        now: float,
        group: str,
        resource: str,
        wanted: CheckSpec,
        existing: ScheduledCheck | None,
        is_same_run: bool,
        first: bool,
        again: int,
    ) -> ScheduledCheck:
        was_restarted = existing is not None and existing.restart_run != again and not first
        renewals = existing.renewals + 1 if was_restarted and existing is not None and not existing.has_been_good else 0
        if (
            existing is not None
            and existing.spec.subject == wanted.subject
            and (not was_restarted or renewals > MAX_RENEWALS)
        ):
            if existing.spec.retry_rules != wanted.retry_rules and existing.health.next_check == CONFIRM:
                existing.confirm_at = now
                self._schedule(existing, now)
            existing.spec = wanted
            existing.restart_run = again
            if was_restarted:
                existing.reported = None
            return existing
        item = ScheduledCheck(group, resource, wanted, now)
        item.restart_run = again
        item.renewals = renewals
        was_paused = existing is None and again != 0  # it was left out during a restart of its resource
        item.is_new_monitor = is_same_run and wanted.is_monitor and not (was_restarted or was_paused)
        # The command that added the monitor may be waiting for its first result.
        self._schedule(item, now if item.is_new_monitor and group and not first else item.next_at(now))
        if group and not first:
            item.follows_start = not item.is_new_monitor
            self._schedule_early_check(item, now)
        return item

    def _schedule_early_check(self, item: ScheduledCheck, at: float) -> None:
        period_s = max(item.spec.start_wait_s or 0, item.spec.every_s if item.is_awaited else 0)
        if not (item.has_been_good or item.is_new_monitor) and at < min(item.wake_at, item.since + period_s):
            item.early_at = at
            self._schedule(item, at)

    def _report_all_again(self, now: float) -> None:
        """Report good results again at once.

        Other resources may have been restarted since, so they are checked first.
        """
        self.reports.clear()
        for group in self.groups.values():
            for item in group.items.values():
                item.reported = None
                if item.health.state == GOOD:
                    self._report(item, now)
                elif item.health.state != UNCHECKED:
                    item.health = HealthState()
                    item.urgent_at = now
                    item.confirm_at = float("inf")
                    self._schedule(item, now)

    # ---- time

    def next_at(self) -> float:
        """Return the time at which `run_due` next has work to do."""
        return min([self._timers[0][0] if self._timers else float("inf"), *self._hangs_at.values()])

    @property
    def has_running_checks(self) -> bool:
        return bool(self._running or self._inspected)

    def run_due(self, now: float) -> None:
        for key in [key for key, at in self._hangs_at.items() if at <= now]:
            self._report_hang(key, now)
        while self._timers and self._timers[0][0] <= now:
            at, _, item = heapq.heappop(self._timers)
            if item.deadline_at == at and self._is_current(item):
                self._handle_deadline(item, now)
            if item.wake_at == at and self._is_current(item):
                self._handle_due(item, now, at)

    def _report_hang(self, key: tuple[str, str, bool], now: float) -> None:
        """Report a check that runs unusually long as evidence, because a stop may come before its timeout.

        Until it seems to hang, it casts doubt only on the time since it began.
        """
        item, order = self._running[key]
        if now > self._hangs_at[key] + STALL_S:  # this process has stalled, and the result may be waiting
            self._hangs_at[key] = now + GRACE_S
            return
        del self._hangs_at[key]
        is_only_slow = now < order.at + item.usual_limit_s
        if is_only_slow:
            self._hangs_at[key] = order.at + item.usual_limit_s
        if self._is_current(item) and not (is_only_slow and item.was_bad):
            self._report_evidence(item, order, now, _NO_RETURN, order.at if is_only_slow else None)

    def network_changed(self, now: float) -> None:
        """Check all resources that depend on the network now, because an address or a datalink has changed."""
        for group in self.groups.values():
            for item in group.items.values():
                if not item.spec.is_monitor and load_type_or_defaults(item.spec.type).IS_CHECKED_ON_NETWORK_CHANGE:
                    self._check_now(item, now)

    def _check_after_reboot(self, zone: ScheduledCheck, known: Mapping[str, str], now: float) -> None:
        """If the zone has a new ID, check the resources in it now. Only that shows which of them run again."""
        name = zone.spec.params.get("zone", "")
        key = BOOT_PREFIX + name
        if key not in known or (zone.identity or {}).get(key, known[key]) == known[key]:
            return
        for item in self.groups[zone.group].items.values():
            if item is not zone and not item.spec.is_monitor and item.spec.params.get("zone") == name:
                item.follows_reboot = item.has_been_good
                self._check_now(item, now)

    def _check_now(self, item: ScheduledCheck, now: float) -> None:
        item.urgent_at = now
        if (item.group, item.resource, False) not in self._running:
            self._schedule(item, now)

    def _handle_due(self, item: ScheduledCheck, now: float, at: float) -> None:
        confirms = now >= item.confirm_at
        item.early_at = now if at == item.early_at else float("inf")
        self._schedule(item, item.next_at(now) if confirms else min(item.next_at(now), item.confirm_at))
        key = (item.group, item.resource, False)
        self._abandon_obsolete_check(item, key)
        if key not in self._running:
            back_s = SHARED_FRACTION * item.spec.every_s if item.spec.runs_alone else 0.0
            if confirms and item.spec.retry_rules is not None:
                back_s = 0.0  # a retry must not reuse the output that failed the last try
            self._begin_check(item, CONFIRM if confirms else PROBE, now, max(item.urgent_at, min(at, now) - back_s))
            return
        order = self._running[key][1]
        if not item.spec.confirms_timeouts:
            if item.deadline_at == float("inf"):  # the hung check stands for the one that is due
                self._set_deadline(item, now + item.spec.within_s)
            return
        if not item.spec.is_monitor and item.health.state != BAD:
            self._begin_inspection(item, now)  # the check may be waiting for a server that has been stopped
        if now >= order.at + order.spec.within_s + GRACE_S:
            self._late.add(key)
            self._evaluate(item, order, now, _NO_RETURN, now)

    def _handle_deadline(self, item: ScheduledCheck, now: float) -> None:
        """Count a check that does not return as timed out."""
        if now > item.deadline_at + STALL_S:
            self._set_deadline(item, now + GRACE_S)
            return
        item.deadline_at = float("inf")
        key = (item.group, item.resource, False)
        if key not in self._running:
            return
        order = self._running[key][1]
        if key in self._late:
            order = order._replace(at=now - item.spec.within_s)
        self._late.add(key)
        if item.spec.is_monitor:
            self._record_sample(item, order, now, _NO_RETURN)
        self._evaluate(item, order, now, _NO_RETURN, now)

    def _set_deadline(self, item: ScheduledCheck, at: float) -> None:
        self._count += 1
        item.deadline_at = at
        heapq.heappush(self._timers, (at, self._count, item))

    def _abandon_obsolete_check(self, item: ScheduledCheck, key: tuple[str, str, bool]) -> None:
        """Stop waiting for a check from before a restart. Only one is abandoned, so hung checks do not pile up."""
        if key in self._running and self._running[key][0] is not item and key not in self._abandoned:
            self._abandoned[key] = self._running.pop(key)[1]
            self._hangs_at.pop(key, None)
            self._late.discard(key)

    def _begin_check(self, item: ScheduledCheck, kind: str, now: float, after: float) -> None:
        key = (item.group, item.resource, kind == SECONDARY)
        self._abandon_obsolete_check(item, key)
        # A monitor's secondary check only tells a hang from load, which `on_timeout` has decided otherwise.
        if key in self._running or (kind == SECONDARY and item.spec.is_monitor and not item.spec.confirms_timeouts):
            return
        item.checked_at = now
        # A monitor that is unverified on this host may be running a query that never finishes.
        overdue = item.timeouts >= OVERDUE_AFTER and (item.group, item.resource) in self._startup_times
        order = CheckOrder(
            item.group,
            item.resource,
            item.spec,
            kind,
            after,
            now,
            now >= item.identity_valid_until,
            item.identity or {},
            overdue,
            item.has_been_good or item.spec.question in self.verified,
        )
        self._running[key] = item, order
        self.orders.append(order)
        if kind != SECONDARY and item.has_been_good:
            self._hangs_at[key] = now + min(max(MIN_SLOW_S, 2 * item.longest_pass_s), item.usual_limit_s)
        if kind != SECONDARY and not item.spec.confirms_timeouts:
            self._set_deadline(item, now + item.spec.within_s + GRACE_S)

    def _begin_inspection(self, item: ScheduledCheck, now: float) -> None:
        """Begin to look for evidence of a hang, unless the server may still be starting."""
        key = (item.group, item.resource)
        if key in self._inspected or not item.spec.can_be_inspected or item.spec.is_monitor and not item.has_been_good:
            return
        self._inspected[key] = item
        self.orders.append(CheckOrder(item.group, item.resource, item.spec, INSPECT, now, now, False, verified=True))

    def _schedule(self, item: ScheduledCheck, at: float) -> None:
        self._count += 1
        item.wake_at = at
        heapq.heappush(self._timers, (at, self._count, item))

    def _is_current(self, item: ScheduledCheck) -> bool:
        group = self.groups.get(item.group)
        return group is not None and group.items.get(item.resource) is item

    # ---- check results

    def record_result(
        self,
        now: float,
        order: CheckOrder,
        probe_result: ProbeResult,
        newest: float,
        known: Mapping[str, str] | None,
    ) -> None:
        """Record the result of a check.

        `newest` is the start time of the newest command whose output the check used.
        """
        if order.kind == INSPECT:
            self._record_inspection(now, order, probe_result)
            return
        key = (order.group, order.resource, order.kind == SECONDARY)
        if self._abandoned.get(key) is order:
            del self._abandoned[key]
            return
        item, _ = self._running.pop(key)
        self._hangs_at.pop(key, None)
        late = key in self._late
        self._late.discard(key)
        if order.kind != SECONDARY:
            item.deadline_at = float("inf")
        if late and not item.spec.confirms_timeouts:
            return  # its timeout has been recorded
        is_inconclusive = probe_result.state == UNKNOWN or (probe_result.state == BAD and order.kind == SECONDARY)
        if is_inconclusive and now >= order.at + order.spec.within_s:
            probe_result = probe_result._replace(timed_out=True)
        if not late and self._is_current(item):
            self._report_evidence(item, order, now, probe_result)
        if probe_result.state == GOOD:
            item.longest_pass_s = max(item.longest_pass_s, now - order.at)
        early = order.at == item.early_at
        is_blocked = self._is_blocked_by_start(item, now, probe_result)
        if (probe_result.state == BAD or is_blocked) and order.kind == PROBE:
            pause_s = min((now - item.since) / 2, UNAVAILABLE_FRACTION * item.spec.every_s)
            self._schedule_early_check(item, now + max(EARLY_S, pause_s))
        if early and (probe_result.state != GOOD or is_blocked):
            return
        if item.spec.is_monitor and self._is_current(item):
            self._record_sample(item, order, now, probe_result)
        if late or not self._is_current(item) or order.kind == SECONDARY and item.good_at > order.at:
            return  # the check timed out, its item is obsolete, or a newer check was good
        if known is not None:
            self._check_after_reboot(item, known, now)
            item.set_identity(now, known)
        # A monitor's secondary check, with its longer timeout, shows best how slow the server can be.
        if (
            probe_result.state == GOOD
            and not probe_result.starved
            and (order.kind != SECONDARY or item.spec.is_monitor)
        ):
            item.slowest = update_slowest(item.slowest, now, now - order.at)
        self._evaluate(item, order, now, probe_result, newest)

    def _record_inspection(self, now: float, order: CheckOrder, probe_result: ProbeResult) -> None:
        """Count clear evidence of a hang as a failed secondary check, and ignore any other outcome."""
        item = self._inspected.pop((order.group, order.resource))
        is_outdated = not self._is_current(item) or item.good_at > order.at or item.health.state == BAD
        if probe_result.state != BAD or probe_result.starved or is_outdated:
            return
        order = order._replace(kind=SECONDARY)
        if item.spec.is_monitor:
            probe_result = probe_result._replace(timed_out=True)
            self._record_sample(item, order, now, probe_result)
        self._evaluate(item, order, now, probe_result, now)

    def _record_sample(self, item: ScheduledCheck, order: CheckOrder, now: float, probe_result: ProbeResult) -> None:
        took_s = now - order.at
        patient = order.kind == SECONDARY
        limit_s = order.spec.within_s * (PATIENT if patient else 1)
        if probe_result.timed_out and not item.spec.confirms_timeouts:
            took_s = max(took_s, limit_s)  # a replay recognises a timeout by its duration
        excused = not item.has_been_good and (item.is_new_monitor or self._is_starting(item, order, now, probe_result))
        flags = {
            result_history.PATIENT: patient,
            result_history.STARVED: probe_result.starved,
            result_history.FIRST: item.took_s is None,
            result_history.CUT_OFF: probe_result.state != GOOD and took_s >= limit_s,
            result_history.EXCUSED: excused,
            result_history.UNAVAILABLE: probe_result.unavailable is not None,
        }
        item.took_s = took_s
        if probe_result.state == GOOD or patient and not probe_result.starved:
            item.timeouts = item.timeouts + 1 if flags[result_history.CUT_OFF] and not excused else 0
        self.samples.append(
            (
                f"{item.group}.{item.resource}",
                result_history.Sample(
                    now, probe_result.state, took_s, sum(flag for flag, holds in flags.items() if holds)
                ),
            )
        )

    def timings(self) -> dict[str, str]:
        """Return the last and the slowest duration of each monitor, in the format of the control operation
        `timings`.
        """
        return {
            f"{item.group}.{item.resource}": f"{item.took_s:.4f} {item.slowest.took_s:.4f}"
            for group in self.groups.values()
            for item in group.items.values()
            if item.took_s is not None
        }

    def _evaluate(
        self, item: ScheduledCheck, order: CheckOrder, now: float, probe_result: ProbeResult, newest: float
    ) -> None:
        before = item.health
        probe_result = probe_result._replace(
            text=clean_text(probe_result.text), warning=clean_text(probe_result.warning)
        )
        if self._is_blocked_by_start(item, now, probe_result):
            text = msg("it is still starting: {text}", text=probe_result.warning or describe_finding(probe_result))
            probe_result = probe_result._replace(state=UNKNOWN, text=text, warning="")
        if probe_result.state == BAD:
            item.bad_at = min(item.bad_at, now)
        elif probe_result.state == GOOD and order.kind != SECONDARY:
            item.bad_at = float("inf")
            item.good_at = now
            if not item.has_been_good:
                item.has_been_good, self._startup_times[item.group, item.resource] = True, now - item.since
        probe_result = self._excuse_failure(item, order, now, probe_result)
        rules = item.spec.retry_rules
        if item.follows_reboot and order.at >= item.urgent_at and probe_result.state != UNKNOWN:
            item.follows_reboot = False
            item.health = next_health_state(before, order.kind, probe_result, tries=1)
        elif rules is None:
            item.health = next_health_state(before, order.kind, probe_result, item.spec.tries)
        else:
            item.health = rules.next_state(before, order.kind, probe_result, now)
        is_final_timeout = probe_result.timed_out and not item.spec.confirms_timeouts
        if probe_result.starved and item.health.state == GOOD and now > item.good_at + item.spec.every_s + STALE_S:
            text = msg("this host is too busy to check it reliably: {text}", text=probe_result.text)
            item.health = item.health._replace(state=UNKNOWN, text=text)
        if probe_result.state != GOOD and before.state in (GOOD, UNCHECKED) and not before.next_check:
            item.trouble_at = order.at
        if probe_result.action != RESTART:
            confirm_at = now + CONFIRM_DELAY_S
        elif item.spec.runs_alone:
            delay_from = now if item.spec.is_monitor else item.bad_at
            confirm_at = delay_from + min(CONFIRM_DELAY_S, item.spec.every_s)
        else:
            confirm_at = now
        if order.kind == CONFIRM:
            item.confirm_at = float("inf")
        waits = item.health.next_check == CONFIRM and confirm_at > now
        item.confirm_at = min(item.confirm_at, confirm_at) if waits else float("inf")
        if rules is not None and item.health.next_check == CONFIRM:
            item.confirm_at = max(now, item.health.counted_at + rules.interval_s)
            self._schedule(item, item.confirm_at)
        elif waits:
            self._schedule(item, min(item.wake_at, item.confirm_at))
        elif item.health.next_check:
            self._begin_check(item, item.health.next_check, now, newest)
        elif (
            probe_result.state == GOOD
            or not probe_result.starved
            and (item.health.state == BAD or order.kind == SECONDARY or is_final_timeout)
        ):
            item.conclusive_at = order.at
        is_undecided = item.health.state == UNKNOWN and item.health.unknown_count < UNKNOWN_LIMIT
        if is_undecided and probe_result.may_hang and not (probe_result.starved or is_final_timeout):
            self._begin_inspection(item, now)
        self._update_availability(item, order, now, probe_result, before.state == BAD)
        if order.after < item.urgent_at:
            self._begin_check(item, PROBE, now, item.urgent_at)
        for sibling in self.groups[item.group].items.values():
            if sibling is item or sibling.health.state == BAD:
                self._report(sibling, now)

    def _update_availability(
        self, item: ScheduledCheck, order: CheckOrder, now: float, result: ProbeResult, was_unhealthy: bool
    ) -> None:
        """Count the result's evidence that the group's clients cannot work, and schedule the next try."""
        if not item.group or item.health.state == BAD:
            return
        if order.kind == SECONDARY and not item.spec.is_monitor and result.state != BAD:
            return  # it may have examined only the processes
        if not item.has_been_good and (item.is_new_monitor or self._is_starting(item, order, now, result)):
            return
        is_unanswered = order.kind == SECONDARY and result.timed_out and not result.starved
        if result.timed_out and item.spec.is_timeout_a_failure:
            result = result._replace(state=BAD, timed_out=False)
        is_failing = result.state == BAD or is_unanswered
        if is_failing and item.spec.is_monitor and load_monitor_type(item.spec.type).IS_COMPARED_WITH_PEERS:
            return  # only the other nodes can show that the fault is not in the monitor's target
        if is_failing and item.spec.is_monitor and load_monitor_type(item.spec.type).IS_GAUGE:
            return
        tries = 1 if was_unhealthy else item.spec.tries  # an outage that continues needs no confirmation
        pause_s = min(CONFIRM_DELAY_S, item.spec.every_s)
        item.availability = next_availability(item.availability, result, now, tries, pause_s)
        if is_unanswered:
            item.availability = confirm_timeout(item.availability, result)
        if result.unavailable is None or item.health.next_check == CONFIRM:
            return
        at = item.availability.next_try_at
        if item.availability.confirmed is not None:
            at = now + UNAVAILABLE_FRACTION * item.spec.every_s
        if at < item.wake_at:
            self._schedule(item, at)

    def _excuse_failure(self, item: ScheduledCheck, order: CheckOrder, now: float, result: ProbeResult) -> ProbeResult:
        """Return the result as merely unknown if the monitor is unverified, or the resource may still be starting."""
        if result.state == GOOD or item.has_been_good:
            return result
        if item.is_new_monitor:
            return as_unverified(result)._replace(timed_out=False)
        counts = result.state == BAD or (result.timed_out and item.spec.retry_rules is not None)
        if counts and self._is_starting(item, order, now, result):
            return result._replace(
                state=UNKNOWN, text=msg("it is still starting: {text}", text=result.text), timed_out=False
            )
        return result

    def _is_blocked_by_start(self, item: ScheduledCheck, now: float, result: ProbeResult) -> bool:
        """Return whether a server answers during `start_wait`, and does not serve yet. That does not end the wait."""
        is_waiting = item.follows_start and not item.has_been_good and now < item.since + (item.spec.start_wait_s or 0)
        return is_waiting and result.state == GOOD and result.unavailable is not None

    def _is_starting(self, item: ScheduledCheck, order: CheckOrder, now: float, result: ProbeResult) -> bool:
        """Return whether a result falls into the startup time. A timeout that counts by itself dates from its start."""
        at = order.at if result.timed_out and not item.spec.confirms_timeouts else now
        return at < item.since + self._startup_time_s(item, result)

    def _startup_time_s(self, item: ScheduledCheck, probe_result: ProbeResult) -> float:
        """Return how long the resource may take to come up: the configured time, or else one based on its
        last startup.
        """
        if item.spec.start_wait_s is not None:
            return item.spec.start_wait_s
        before_s = self._startup_times.get((item.group, item.resource))
        if before_s is None or "timeout" in item.spec.params:
            return probe_result.settles_s
        return min(probe_result.settles_s, max(MIN_STARTUP_S, 2 * before_s))

    # ---- reports to the coordinator

    def _report_evidence(
        self,
        item: ScheduledCheck,
        order: CheckOrder,
        now: float,
        result: ProbeResult,
        served_at: float | None = None,
    ) -> None:
        evidence = item.take_evidence(self.groups[item.group].epoch, order, now, result, served_at)
        if evidence is not None:
            self.evidence.append(evidence)

    def _report(self, item: ScheduledCheck, now: float) -> None:
        excuse = self._blame_dependency(item, now) if item.health.state == BAD else ""
        if excuse and self._is_kept_waiting(item):
            failing = item.availability.confirmed or Unavailability("failing", item.health.text)
            item.availability = item.availability._replace(confirmed=failing)
        report = item.take_report(self.groups[item.group].epoch, now, excuse)
        if report is not None:
            self.reports.append(report)

    def _is_kept_waiting(self, item: ScheduledCheck) -> bool:
        """Return whether a failed check awaits a dependency that was checked in vain, or has yet to be tried again.

        Only its recovery waits for that. Its clients cannot work in any case.
        """
        if item.spec.is_monitor and _needs_confirmation(load_monitor_type(item.spec.type)):
            return False
        needed = list(self._dependencies(item))
        return all(dependency.health.state != BAD for dependency in needed) and any(
            dependency.conclusive_at < item.trouble_at
            and (dependency.health.state == UNKNOWN or dependency.confirm_at < float("inf"))
            for dependency in needed
        )

    def _blame_dependency(self, item: ScheduledCheck, now: float) -> str:
        """Return a suffix for a failure's text if a dependency is unhealthy or must be checked first, or else ""."""
        needed = list(self._dependencies(item))
        unhealthy = next((dependency.resource for dependency in needed if dependency.health.state == BAD), "")
        if unhealthy:
            return msg("; {unhealthy}, which it needs, is unhealthy", unhealthy=unhealthy)
        unchecked = self._check_dependencies_first(item, needed, now)
        return msg("; waiting for a check of {unchecked}, which it needs", unchecked=unchecked) if unchecked else ""

    def _check_dependencies_first(self, item: ScheduledCheck, needed: Iterable[ScheduledCheck], now: float) -> str:
        """Return a dependency that must be checked before this item counts as unhealthy, or "", and begin those checks.

        The failure of a pool also fails every resource on it.
        """
        unchecked = [stale for stale in needed if stale.conclusive_at < item.trouble_at]
        for dependency in unchecked:
            if dependency.checked_at < item.trouble_at:
                self._begin_check(dependency, PROBE, now, now)
        return unchecked[0].resource if unchecked else ""

    def _dependencies(self, item: ScheduledCheck) -> Iterable[ScheduledCheck]:
        """Yield the item's direct and indirect dependencies that have a check."""
        items = self.groups[item.group].items
        names = list(item.spec.needs)
        seen = set()
        while names:
            name = names.pop()
            if name in items and name not in seen:
                seen.add(name)
                names += items[name].spec.needs
                yield items[name]


def _needs_confirmation(monitor_type: MonitorType) -> bool:
    """Return whether a bad result is no outage until other nodes, or further tries, have confirmed it."""
    return monitor_type.IS_COMPARED_WITH_PEERS or monitor_type.IS_GAUGE

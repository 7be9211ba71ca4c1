"""Local recovery of the unhealthy resources of a group that is online on this node.

The owner restarts an unhealthy resource together with its dependents, as often as its restart limit allows within the
window. When the limit is reached, or a restart cannot help, the owner reports the failure in `GroupReport.finding`, and
the leader may fail the group over. If the group stays, core/recovery/retries.py decides on further restarts.

A monitor with `restart_scope: group` extends the restart to the group's other resources. It counts as one restart of
the monitor's resource.

Independent resources are restarted independently, and a resource waits while one of its dependencies is unhealthy.
This module never says that a group has recovered; core/group/service_verdict.py does.

Times are seconds on this node's clock, and the state is lost when the coordinator restarts. See also
docs/developer/subsystems.md, Recovery.
"""

from collections import defaultdict
from collections.abc import Callable, Iterable, Mapping
from collections.abc import Set as AbstractSet
from dataclasses import replace
from typing import NamedTuple

from sundog.config.model import Group, Resource, Steps
from sundog.core.cause.codes import NO_CAUSE, RESOURCE_FAILED, Cause
from sundog.core.messages.check_result import CheckResult, failed_check
from sundog.core.messages.events import GroupFailed, ResourceHealthy, ResourceUnhealthy, Restarted
from sundog.core.recovery import failure_records, retries
from sundog.core.recovery._applications import is_critical
from sundog.core.recovery._resource_history import ResourceHistory
from sundog.core.recovery.restart_limit import RestartBudget, extend_window
from sundog.core.recovery.retries import transitive_dependencies as transitive_dependencies
from sundog.kinds import MOVE, RESET, RESTART, RecoveryAction
from sundog.messages import join, msg
from sundog.records import dataclass

WAIT = RecoveryAction.WAIT
_NEVER = float("-inf")
#: Before a move interrupts other applications, a failed start is repeated for this many `patience_s`, up to a limit.
_START_TIMEOUTS = 3
_LONGEST_START_WAIT_S = 30.0


@dataclass(frozen=True)
class ResourceFailure:
    """One unhealthy resource, and the state of its recovery."""

    result: CheckResult
    is_reported: bool = False  # the failure is reported to the leader
    restart_at: float = _NEVER  # the earliest restart; until then the leader may fail the group over
    #: Set when a fault that may explain the failure has ended. The health checks have until then to pass, and restarts
    #: are tried before a failover.
    grace_until: float | None = None
    monitor: str = ""  # the monitor that detected the failure; empty for the resource's own health check
    restart_error: str = ""  # the error of the last restart
    has_passed: bool = False  # as in ResourceUnhealthy
    is_restarted: bool = False  # and its checks have had no result since

    def to_cause(self, resource: str) -> Cause:
        reason = self.result.message
        detail = (
            join("; ", [reason, msg("its restart failed: {error}", error=self.restart_error)])
            if self.restart_error
            else reason
        )
        return Cause(RESOURCE_FAILED, resource=resource, monitor=self.monitor, detail=detail)


class RecoveryDecision(NamedTuple):
    """The resource to restart now, if any, and the failure and recovery action to report, as in GroupReport."""

    restart: str = ""
    restart_cause: Cause = NO_CAUSE
    finding: Cause = NO_CAUSE
    action: str = ""
    group_resources: tuple[str, ...] = ()  # as in Restart


class LocalRecovery:
    """Decides the local restarts for all groups of one node.

    `patience_s` is how long a resource whose unit has failed waits for a failover before it is restarted locally.
    """

    def __init__(self, patience_s: float) -> None:
        self._patience_s = patience_s
        self._failures: dict[str, dict[str, ResourceFailure]] = {}  # group -> resource
        self._budgets: defaultdict[tuple[str, str], RestartBudget] = defaultdict(RestartBudget)
        # for each resource that has had no good result since it failed, its restarts since then
        self._unsuccessful_restarts: dict[tuple[str, str], int] = {}
        # group -> each resource that is being restarted -> the resources in that restart
        self._restarting: defaultdict[str, dict[str, set[str]]] = defaultdict(dict)
        self._reported_groups: set[str] = set()  # the groups for which a failure is reported to the leader
        self._online_at: dict[str, float] = {}  # by group, unless it was adopted
        self._retries: dict[str, dict[str, ResourceHistory]] = {}  # group -> resource
        self._restart_began_at: dict[tuple[str, str], float] = {}  # by group and resource
        # the resources that ran in vain when their group left, each with its `StartSpeed.quick_until`
        self._left_unhealthy: dict[tuple[str, str], float] = {}

    @property
    def has_failures(self) -> bool:
        return bool(self._failures or self._reported_groups or self._unsuccessful_restarts)

    @property
    def groups(self) -> list[str]:
        """The groups that have an unhealthy resource, or had one at the last decision."""
        return list(
            dict.fromkeys(
                [*self._failures, *self._reported_groups, *(group for group, _ in self._unsuccessful_restarts)]
            )
        )

    def _retries_of(self, group: str, resource: str) -> ResourceHistory:
        known = self._retries.setdefault(group, {})
        if resource not in known:
            has_returned = (group, resource) in self._left_unhealthy
            quick_until = self._left_unhealthy.pop((group, resource), _NEVER)
            known[resource] = ResourceHistory(self._online_at.get(group, _NEVER), has_returned, quick_until)
        return known[resource]

    # ---- events

    def record_online(self, now: float, group: str) -> None:
        self._online_at[group] = now
        self._retries.pop(group, None)

    def record_failure(self, event: ResourceUnhealthy) -> bool:
        """Record a failed health check.

        Return whether the failure is new, which it is not after an unsuccessful restart.
        """
        old = self._failures.get(event.group, {}).get(event.resource)
        new = ResourceFailure(event.result, monitor=event.monitor, has_passed=event.has_passed)
        if old is not None and event.result.action == RESTART:
            new = replace(new, grace_until=old.grace_until)
        self._unsuccessful_restarts.setdefault((event.group, event.resource), 0)
        # Health checks also fail for a resource whose unit has failed. That is the same failure, so failover still
        # comes first.
        self._put(
            event.group,
            event.resource,
            new if old is None else replace(new, is_reported=old.is_reported, restart_at=old.restart_at),
        )
        return old is None

    def record_unit_failure(self, now: float, event: GroupFailed) -> None:
        """Record that the unit of a resource has failed. It was already restarted, so a failover is tried first."""
        self._retries_of(event.group, event.resource).record_unit_failure(now, event.at_start)
        for restarted, scope in self._restarting[event.group].items():
            if restarted != event.resource:
                scope.discard(event.resource)  # the success of that restart says nothing about this resource
        self._put(
            event.group, event.resource, ResourceFailure(failed_check(event.reason), True, now + self._patience_s)
        )

    def record_healthy(self, event: ResourceHealthy) -> bool:
        """Record a good health check.

        Return whether the resource had failed, even if `end_waits` has dropped it.
        """
        self._retries_of(event.group, event.resource).record_healthy()
        had_failed = self._unsuccessful_restarts.pop((event.group, event.resource), None) is not None
        if event.resource not in self._failures.get(event.group, {}):
            return had_failed
        self._drop(event.group, event.resource)
        return True

    def record_restart_result(self, now: float, event: Restarted, group: Group | None) -> bool:
        """Record the result of a restart. Return False if this class did not order the restart.

        After a successful restart, the resource and its dependents wait for their health checks. After a failed one,
        the error is added to the failure.
        """
        restarted = self._restarting[event.group].pop(event.resource, None)
        if restarted is None:
            return False
        failures = self._failures.get(event.group, {})
        if event.ok and group is not None:
            for name in restarted.intersection(failures):
                history = self._retries_of(group.name, name)
                history.record_start(now)
                history.speed.record_restart(now - self._restart_began_at[group.name, event.resource])
                failures[name] = replace(failures[name], is_restarted=True)
        elif event.resource in failures:
            self._retries_of(event.group, event.resource).record_failed_restart(now)
            failures[event.resource] = replace(failures[event.resource], restart_error=event.reason)
        return True

    def record_suspension(self, now: float, group: str, is_whole: bool, parts: AbstractSet[str]) -> None:
        for name in self._failures.get(group, {}):
            if is_whole or name in parts:
                self._retries_of(group, name).record_suspension(now)

    def end_waits(self, group: str, unsettled: AbstractSet[str]) -> None:
        """Drop the restarted resources that the verdict no longer waits for, so that they hold back no others."""
        for name, failure in list(self._failures.get(group, {}).items()):
            if failure.is_restarted and name not in unsettled:
                self._drop(group, name)

    def host_faults(self, group: str) -> list[str]:
        """Return the resources whose health check reports a fault of this host, which a restart cannot fix."""
        return [name for name, failure in self._failures.get(group, {}).items() if failure.result.action != RESTART]

    def has_failed(self, group: str, resource: str) -> bool:
        return resource in self._failures.get(group, {})

    def find_failure(self, group: Group, resources: AbstractSet[str], suspended: AbstractSet[str]) -> Cause | None:
        """Return an unsuspended failure of one of these resources, if possible of a critical one."""
        causes = [
            failure.to_cause(name)
            for name, failure in self._failures.get(group.name, {}).items()
            if name in resources and not failure.is_restarted and suspended.isdisjoint((name, failure.monitor))
        ]
        return max(causes, key=lambda cause: is_critical(group, cause.resource), default=None)

    def has_only_monitor_failures(self, group: str) -> bool:
        return all(failure.monitor for failure in self._failures.get(group, {}).values())

    def report_failures(self, group: str) -> None:
        """Report the failures although restarts are left, so that the ledger says what the group waits for."""
        failures = self._failures.get(group, {})
        for name, failure in failures.items():
            failures[name] = replace(failure, is_reported=True, grace_until=None)

    def count_restarts(self, now: float, groups: Mapping[str, Group]) -> dict[str, dict[str, int]]:
        """Return, by group and resource, the number of restarts that still count against the limit."""
        counts: dict[str, dict[str, int]] = {}
        for (name, resource), budget in self._budgets.items():
            if name in groups and (count := budget.count_restarts(now)):
                counts.setdefault(name, {})[resource] = count
        return counts

    def reset_after_external_fault(self, now: float, group: Group) -> None:
        """Forget the group's restarts because a fault outside the group has ended, and give its health checks time to
        pass.
        """
        failures = self._failures.get(group.name, {})
        for resource in group.resources:
            self._budgets.pop((group.name, resource.name), None)
            if (group.name, resource.name) in self._unsuccessful_restarts:
                self._unsuccessful_restarts[group.name, resource.name] = 0
            if resource.name in failures and failures[resource.name].result.action == RESTART:
                history = self._retries_of(group.name, resource.name)
                history.has_outlasted_fault = True
                until = now if history.is_stopped else now + failure_records.recheck_period_s(group, resource)
                failures[resource.name] = replace(failures[resource.name], grace_until=until)

    def record_zone_boot(self, group: Group, zone: str) -> None:
        """Reset the restart limits of the resources in a zone, because each of its reboots costs them a restart.

        A monitor that restarts its whole group has booted the zone itself. Restarts in vain still reach the limit.
        """
        kept = {monitor.resource for monitor in group.monitors if monitor.restart_scope == "group"}
        for resource in group.resources:
            is_inside = getattr(resource.params, "zone", None) == zone and not resource.exclusive_names("zone")
            if is_inside and resource.name not in kept:
                self._budgets.pop((group.name, resource.name), None)

    def take_restart(self, now: float, group: Group, resource: str) -> bool:
        """Count a restart by the service manager. Return False if the restart limit is reached."""
        steps = failure_records.recovery_settings(group, resource, "")
        is_allowed = self._budgets[group.name, resource].take_restart(now, steps)
        if is_allowed:
            self._retries_of(group.name, resource).record_automatic_restart(now)
        else:
            self._retries_of(group.name, resource).is_stopped = True
        return is_allowed

    def forget(self, group: str) -> None:
        """Forget the failures of a group that is no longer online here. Its restarts still count against the limit."""
        self._failures.pop(group, None)
        for resource, history in self._retries.pop(group, {}).items():
            if history.has_started_in_vain and not history.is_stopped:
                self._left_unhealthy[group, resource] = history.speed.quick_until
        self._unsuccessful_restarts = {
            key: count for key, count in self._unsuccessful_restarts.items() if key[0] != group
        }
        self._restarting.pop(group, None)
        self._reported_groups.discard(group)

    def forget_resources(self, group: str, names: Iterable[str]) -> None:
        """Forget the failures of resources that are stopped on request."""
        for name in names:
            self._unsuccessful_restarts.pop((group, name), None)
            self._retries.get(group, {}).pop(name, None)
            if self.has_failed(group, name):
                self._drop(group, name)

    def forget_restarts(self, is_replaced: Callable[[str, str], bool]) -> None:
        """Reset the restart limit of each resource that a configuration has changed.

        `is_replaced` takes the group and the resource.
        """
        for group, resource in list(self._budgets):
            if is_replaced(group, resource):
                del self._budgets[group, resource]

    def _put(self, group: str, resource: str, failure: ResourceFailure) -> None:
        self._failures.setdefault(group, {})[resource] = failure

    def _drop(self, group: str, resource: str) -> None:
        del self._failures[group][resource]
        if not self._failures[group]:
            del self._failures[group]

    # ---- decisions

    def decide(
        self,
        now: float,
        group: Group,
        may_restart: bool,
        stays: bool,
        suspended: AbstractSet[str] = frozenset(),
        keeps_pools: bool = False,
        is_explained: bool = False,
    ) -> RecoveryDecision:
        """Decide which resource of the group to restart now, and which failure to report.

        `stays` means that the leader has decided against a failover. Failures of the resources and monitors in
        `suspended` start no recovery. With `keeps_pools`, a failure is reported if its restart would export a pool.
        `is_explained` means that a required group is failing.
        """
        failures = self._failures.get(group.name, {})
        if suspended:
            failures = {name: failure for name, failure in failures.items() if failure.monitor not in suspended}
        for name, failure in failures.items():
            if not failure.is_restarted:
                self._retries_of(group.name, name).record_failure(now, failure.has_passed, bool(failure.monitor))
        stopped = {name for name in failures if self._retries_of(group.name, name).is_stopped}
        root_failures = [
            resource
            for resource in group.resources
            if resource.name not in suspended
            if resource.name in failures and not _awaits_dependency(group, resource, failures, stopped)
        ]
        # Any restart includes the units that have failed.
        is_pinned = keeps_pools and not _pools_and_their_dependencies(group).isdisjoint(failures)
        decisions = {
            resource.name: self._decide_resource(
                now, group, resource, failures[resource.name], stays, is_pinned, is_explained
            )
            for resource in root_failures
        }
        for chosen in decisions.values() if may_restart else ():
            included = self._select_group_resources(group, chosen.restart_cause.monitor, suspended, keeps_pools)
            if chosen.restart and self._begin_restart(now, group, chosen, included):
                after = self.decide(now, group, False, stays, suspended, keeps_pools, is_explained)
                return RecoveryDecision(chosen.restart, chosen.restart_cause, after.finding, after.action, included)
        reported = max(
            (decision for decision in decisions.values() if decision.finding.resource),
            default=RecoveryDecision(),
            key=lambda decision: self._rank_for_report(group, decision, stays),
        )
        (self._reported_groups.add if reported.finding.resource else self._reported_groups.discard)(group.name)
        return RecoveryDecision("", NO_CAUSE, reported.finding, reported.action)

    def _begin_restart(self, now: float, group: Group, chosen: RecoveryDecision, included: tuple[str, ...]) -> bool:
        """Record the restart and return True, unless it would share a resource with one that is under way."""
        name = chosen.restart
        dependents = (resource.name for resource in group.resources if name in transitive_dependencies(group, resource))
        scope = {name, *dependents, *included}
        if not all(map(scope.isdisjoint, self._restarting[group.name].values())):
            return False
        self._restarting[group.name][name] = scope
        self._restart_began_at[group.name, name] = now
        budget = self._budgets[group.name, name]
        if not budget.has_restart(now, _find_limits(group, name, chosen.restart_cause.monitor)):
            self._retries_of(group.name, name).record_retry(now)
        budget.record_restart(now)
        if (group.name, name) in self._unsuccessful_restarts:
            self._unsuccessful_restarts[group.name, name] += 1
        return True

    def _rank_for_report(self, group: Group, decision: RecoveryDecision, stays: bool) -> tuple[int, ...]:
        """Rank a failure. Only the highest is reported, so one that can move the group must not hide behind another.

        Once the group stays, the action counts only if it leads to a final action. It changes with every retry, and
        the ledger would change with it.
        """
        name = decision.finding.resource
        history = self._retries_of(group.name, name)
        has_final = failure_records.recovery_settings(group, name, decision.finding.monitor).final != "nothing"
        return (
            decision.action == RESET,
            name in self.host_faults(group.name),  # it may explain the other failures
            is_critical(group, name),
            _SEVERITY[decision.action] if has_final or not stays else 0,
            history.has_served,
            history.is_stopped,
        )

    def assess_outage(self, now: float, group: Group, decision: RecoveryDecision) -> tuple[str, bool]:
        """Return `outage` and `has_served` for the GroupReport with this decision's finding."""
        name = decision.finding.resource
        if not name or decision.action not in (RESTART, MOVE):
            return "", False
        failures = self._failures[group.name]
        history = self._retries_of(group.name, name)
        steps = failure_records.recovery_settings(group, name, decision.finding.monitor)
        if not history.needs_other_node(now, steps.restarts > 0 and failures[name].result.action == RESTART):
            return "", history.has_served
        stopped = {other for other in failures if self._retries_of(group.name, other).is_stopped}
        is_down = history.is_stopped and not retries.has_working_part(group, stopped)
        return retries.DOWN if is_down else retries.IMPAIRED, history.has_served

    def _select_group_resources(
        self, group: Group, monitor: str, suspended: AbstractSet[str], keeps_pools: bool
    ) -> tuple[str, ...]:
        """Return the resources to restart if the monitor recovers its whole group, otherwise none.

        A resource that recovery must leave alone, or that could not start again, keeps running with its dependencies.
        """
        if not any(item.name == monitor and item.restart_scope == "group" for item in group.monitors):
            return ()
        kept = _pools_and_their_dependencies(group) if keeps_pools else set()
        for resource in group.resources:
            if resource.name in suspended or resource.name in self.host_faults(group.name):
                kept |= {resource.name, *transitive_dependencies(group, resource)}
        return tuple(resource.name for resource in group.resources if resource.name not in kept)

    def _decide_resource(
        self,
        now: float,
        group: Group,
        resource: Resource,
        failure: ResourceFailure,
        stays: bool,
        is_pinned: bool,
        is_explained: bool,
    ) -> RecoveryDecision:
        """Decide whether to restart one unhealthy resource, and which recovery action to propose for it."""
        key = group.name, resource.name
        steps = _find_limits(group, resource.name, failure.monitor)
        budget = self._budgets[key]
        is_waiting = failure.is_restarted or resource.name in self._restarting[group.name]
        is_waiting = is_waiting or (failure.grace_until is not None and now < failure.grace_until)
        exhausted = failure.is_reported and failure.grace_until is None
        if not (exhausted or is_waiting) and self._unsuccessful_restarts.get(key, 0) >= steps.restarts:
            # Slow restarts leave the window as fast as they are made, and would otherwise never reach the limit.
            budget.exhaust(now, steps)
        history = self._retries_of(*key)
        is_restartable = failure.result.action == RESTART and not is_pinned
        can_restart = budget.has_restart(now, steps) and is_restartable
        if not (exhausted or is_waiting or can_restart):
            failure = self._failures[group.name][resource.name] = replace(failure, is_reported=True, grace_until=None)
        is_verifying = is_waiting or failure.grace_until is not None
        action = failure.result.action
        delays_move = is_restartable and self._delays_move(now, group, resource, steps)
        stays = stays or delays_move
        if is_verifying or delays_move:
            action = WAIT
        elif action == RESTART and not can_restart and not history.has_never_started:
            action = MOVE  # a failed start of the group leads to no final action
        finding = failure.to_cause(resource.name)
        is_due = can_restart and (stays or now >= failure.restart_at)
        if is_explained and not history.is_stopped:
            is_due = is_due and not history.has_outlasted_fault
        elif is_restartable and stays:
            is_due = is_due or history.is_due(now, steps)
        return RecoveryDecision(
            resource.name if is_due and not is_waiting else "",
            finding,
            finding if failure.is_reported else NO_CAUSE,
            action,
        )

    def _delays_move(self, now: float, group: Group, resource: Resource, steps: Steps) -> bool:
        """Return whether a resource is still retried here after its failure or suspension, to spare its neighbours."""
        history = self._retries_of(group.name, resource.name)
        wait_s = min(_START_TIMEOUTS * self._patience_s, _LONGEST_START_WAIT_S)
        return (
            history.has_failed_start
            and now < max(history.worked_until, history.suspended_until) + wait_s
            and retries.can_retry_restart(steps)
            and retries.has_working_part(group, self._failures[group.name])
        )


_SEVERITY: dict[str, int] = {WAIT: 0, RESTART: 1, MOVE: 2, RESET: 3}


def _find_limits(group: Group, resource: str, monitor: str) -> Steps:
    checks = failure_records.check_settings(group)
    steps = failure_records.recovery_settings(group, resource, monitor)
    return extend_window(steps, *checks.get(monitor, checks[resource]))


def _pools_and_their_dependencies(group: Group) -> set[str]:
    pools = [resource for resource in group.resources if resource.exclusive_names("pool")]
    return {name for pool in pools for name in (pool.name, *transitive_dependencies(group, pool))}


def _awaits_dependency(
    group: Group, resource: Resource, failures: Mapping[str, ResourceFailure], stopped: AbstractSet[str]
) -> bool:
    """Return whether a needed resource is recovered first.

    One that runs, and whose monitor still fails after its restarts, does not keep a stopped resource down.
    """
    needed = transitive_dependencies(group, resource).intersection(failures)
    if failures[resource.name].result.action == MOVE and all(failures[name].monitor for name in needed):
        return False  # the host's fault, such as a lost network, may be why those monitors fail
    if resource.name not in stopped:
        return bool(needed)
    return any(
        name in stopped or not (failure.monitor and failure.is_reported and failure.result.action == RESTART)
        for name, failure in failures.items()
        if name in needed
    )

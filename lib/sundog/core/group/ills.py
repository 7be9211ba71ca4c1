"""Local recovery of the unhealthy resources of a group that is online on this node.

The owner restarts an unhealthy resource together with its dependents, as often as its restart limit allows within the
window. When the limit is reached, or a restart cannot help, the owner reports the failure in `GroupReport.finding`, and
the leader may fail the group over. If the group stays, restarts resume as earlier ones leave the window.

Only one resource of a group is restarted at a time, and a resource waits while one of its dependencies is unhealthy.
Times are seconds on this node's clock, and the state is lost when the coordinator restarts. See also
docs/developer/architecture.md, Recovery.
"""

from collections import defaultdict
from dataclasses import dataclass, replace
from typing import AbstractSet, Callable, NamedTuple, Optional

from sundog.config.model import Group, Resource
from sundog.core.cause.codes import NO_CAUSE, RESOURCE_FAILED, Cause
from sundog.core.group import recovery
from sundog.core.ledger.check_result import CheckResult, failed_check
from sundog.core.ledger.events import GroupFailed, ResourceIll, ResourceWell, Restarted
from sundog.core.recovery.budget import RestartBudget
from sundog.kinds import MOVE, RESET, RESTART, RecoveryAction

WAIT = RecoveryAction.WAIT
_NEVER = float("-inf")


@dataclass(frozen=True)
class Ill:
    """One unhealthy resource, and the state of its recovery."""

    result: CheckResult
    told: bool = False  # the failure is reported to the leader
    restart_at: float = _NEVER  # the earliest restart; until then the leader may fail the group over
    well_at: Optional[float] = None  # after a restart: when the resource counts as healthy unless a check fails again
    #: Set when a fault that may explain the failure has ended. The health checks have until then to pass, and restarts
    #: are tried before a failover.
    excused_until: Optional[float] = None
    monitor: str = ""  # the monitor that detected the failure; empty for the resource's own health check
    restart_error: str = ""  # the error of the last restart

    def finding(self, resource: str) -> Cause:
        reason = self.result.said
        detail = f"{reason}; its restart failed: {self.restart_error}" if self.restart_error else reason
        return Cause(RESOURCE_FAILED, resource=resource, monitor=self.monitor, detail=detail)


class Care(NamedTuple):
    """The resource to restart now, if any, and the failure and recovery action to report, as in GroupReport."""

    restart: str = ""
    restart_cause: Cause = NO_CAUSE
    finding: Cause = NO_CAUSE
    cure: str = ""


class Ills:
    """Decides the local restarts for all groups of one node.

    `patience_s` is how long a resource that SMF has given up on waits for a failover before it is restarted locally.
    """

    def __init__(self, patience_s: float) -> None:
        self._patience_s = patience_s
        self._ills: dict[str, dict[str, Ill]] = {}  # group -> resource
        self._budgets: defaultdict[tuple[str, str], RestartBudget] = defaultdict(RestartBudget)
        # for each resource that has had no good result since it failed, its restarts since then
        self._uncured: dict[tuple[str, str], int] = {}
        self._busy: dict[str, str] = {}  # group -> the resource that is being restarted
        self._told: set[str] = set()  # the groups for which a failure is reported to the leader

    @property
    def any(self) -> bool:
        return bool(self._ills or self._told or self._uncured)

    @property
    def groups(self) -> list[str]:
        """The groups that have an unhealthy resource, or had one at the last decision."""
        return list(dict.fromkeys([*self._ills, *self._told, *(group for group, _ in self._uncured)]))

    # ---- events

    def fell_ill(self, event: ResourceIll) -> bool:
        """Record a failed health check.

        Return whether the failure is new, which it is not after an unsuccessful restart.
        """
        old = self._ills.get(event.group, {}).get(event.resource)
        new = Ill(event.result, monitor=event.monitor)
        if old is not None and event.result.cure == RESTART:
            new = replace(new, excused_until=old.excused_until)
        self._uncured.setdefault((event.group, event.resource), 0)
        # Health checks also fail for a resource that SMF has given up on. That is the same failure, so failover still
        # comes first.
        self._put(
            event.group, event.resource, new if old is None else replace(new, told=old.told, restart_at=old.restart_at)
        )
        return old is None

    def gave_up(self, now: float, event: GroupFailed) -> None:
        """Record that SMF has given up on a resource. SMF has already restarted it, so a failover is tried first."""
        self._put(event.group, event.resource, Ill(failed_check(event.reason), True, now + self._patience_s))

    def well(self, event: ResourceWell) -> bool:
        """Record a good health check.

        Return whether the resource had failed, even if its verification period is already over.
        """
        had_failed = self._uncured.pop((event.group, event.resource), None) is not None
        if event.resource not in self._ills.get(event.group, {}):
            return had_failed
        self._drop(event.group, event.resource)
        return True

    def restarted(self, now: float, event: Restarted, group: Optional[Group]) -> bool:
        """Record the result of a restart. Return False if this class did not order the restart.

        After a successful restart, the resource and its dependents enter a verification period. After a failed one, the
        error is added to the failure.
        """
        if self._busy.get(event.group) != event.resource:
            return False
        del self._busy[event.group]
        failures = self._ills.get(event.group, {})
        if event.ok and group is not None:
            for resource in group.resources:
                if resource.name in failures and (
                    resource.name == event.resource or event.resource in needed(group, resource)
                ):
                    failures[resource.name] = replace(
                        failures[resource.name], well_at=now + recovery.shown_within_s(group, resource)
                    )
        elif event.resource in failures:
            failures[event.resource] = replace(failures[event.resource], restart_error=event.reason)
        return True

    def host_faults(self, group: str) -> list[str]:
        """Return the resources whose health check reports a fault of this host, which a restart cannot fix."""
        return [name for name, failure in self._ills.get(group, {}).items() if failure.result.cure != RESTART]

    def excuse(self, now: float, group: Group) -> None:
        """Forget the group's restarts because a fault outside the group has ended, and give its health checks time to
        pass.
        """
        failures = self._ills.get(group.name, {})
        for resource in group.resources:
            self._budgets.pop((group.name, resource.name), None)
            if (group.name, resource.name) in self._uncured:
                self._uncured[group.name, resource.name] = 0
            if resource.name in failures and failures[resource.name].result.cure == RESTART:
                until = now + recovery.rechecked_within_s(group, resource)
                failures[resource.name] = replace(failures[resource.name], excused_until=until)

    def take_restart(self, now: float, group: Group, resource: str) -> bool:
        """Count a restart that SMF makes on its own. Return False if the restart limit is reached."""
        return self._budgets[group.name, resource].take_restart(now, recovery.steps(group, resource, ""))

    def forget(self, group: str) -> None:
        """Forget the failures of a group that is no longer online here. Its restarts still count against the limit."""
        self._ills.pop(group, None)
        self._uncured = {key: count for key, count in self._uncured.items() if key[0] != group}
        self._busy.pop(group, None)
        self._told.discard(group)

    def forget_restarts(self, is_replaced: Callable[[str, str], bool]) -> None:
        """Reset the restart limit of each resource that a configuration has changed.

        `is_replaced` takes the group and the resource.
        """
        for group, resource in list(self._budgets):
            if is_replaced(group, resource):
                del self._budgets[group, resource]

    def _put(self, group: str, resource: str, failure: Ill) -> None:
        self._ills.setdefault(group, {})[resource] = failure

    def _drop(self, group: str, resource: str) -> None:
        del self._ills[group][resource]
        if not self._ills[group]:
            del self._ills[group]

    # ---- decisions

    def care(
        self, now: float, group: Group, may_restart: bool, stays: bool, suspended: AbstractSet[str] = frozenset()
    ) -> Care:
        """Decide which resource of the group to restart now, and which failure to report.

        `stays` means that the leader has decided against a failover. Failures of the resources and monitors in
        `suspended` start no recovery.
        """
        failures = self._ills.get(group.name, {})
        for name in [
            name for name, failure in failures.items() if failure.well_at is not None and now >= failure.well_at
        ]:
            self._drop(group.name, name)
        if suspended:
            failures = {name: failure for name, failure in failures.items() if failure.monitor not in suspended}
        root_failures = [
            resource
            for resource in group.resources
            if resource.name not in suspended
            if resource.name in failures and not needed(group, resource).intersection(failures)
        ]
        decisions = {
            resource.name: self._of(now, group, resource, failures[resource.name], stays) for resource in root_failures
        }
        chosen = next((decision for decision in decisions.values() if decision.restart), None)
        if chosen is not None and may_restart and group.name not in self._busy:
            self._busy[group.name] = chosen.restart
            self._budgets[group.name, chosen.restart].record_restart(now)
            if (group.name, chosen.restart) in self._uncured:
                self._uncured[group.name, chosen.restart] += 1
            after = self.care(now, group, False, stays, suspended)
            return Care(chosen.restart, chosen.restart_cause, after.finding, after.cure)
        # A fault of the host may explain the other failures, so it is reported first.
        subject = max(
            (name for name, decision in decisions.items() if decision.finding.resource),
            default="",
            key=lambda name: (_WEIGHT[decisions[name].cure], failures[name].result.cure != RESTART),
        )
        reported = decisions.get(subject, Care())
        (self._told.add if subject else self._told.discard)(group.name)
        return Care("", NO_CAUSE, reported.finding, reported.cure)

    def _of(self, now: float, group: Group, resource: Resource, failure: Ill, stays: bool) -> Care:
        """Decide whether to restart one unhealthy resource, and which recovery action to propose for it."""
        key = group.name, resource.name
        steps = recovery.steps(group, resource.name, failure.monitor)
        budget = self._budgets[key]
        is_waiting = failure.well_at is not None or self._busy.get(group.name) == resource.name
        is_waiting = is_waiting or (failure.excused_until is not None and now < failure.excused_until)
        exhausted = failure.told and failure.excused_until is None
        if not (exhausted or is_waiting) and self._uncured.get(key, 0) >= steps.restarts:
            # Slow restarts leave the window as fast as they are made, and would otherwise never reach the limit.
            budget.exhaust(now, steps)
        can_restart = budget.has_restart(now, steps) and failure.result.cure == RESTART
        if not (exhausted or is_waiting or can_restart):
            failure = self._ills[group.name][resource.name] = replace(failure, told=True, excused_until=None)
        is_verifying = is_waiting or failure.excused_until is not None
        action = failure.result.cure
        if is_verifying:
            action = WAIT
        elif action == RESTART and not can_restart:
            action = MOVE
        finding = failure.finding(resource.name)
        return Care(
            resource.name if can_restart and not is_waiting and (stays or now >= failure.restart_at) else "",
            finding,
            finding if failure.told else NO_CAUSE,
            action,
        )


_WEIGHT: dict[str, int] = {WAIT: 0, RESTART: 1, MOVE: 2, RESET: 3}


def needed(group: Group, resource: Resource) -> set[str]:
    """Return the names of the resources that this one depends on, directly or indirectly."""
    dependencies: set[str] = set()
    names = list(resource.needs)
    while names:
        name = names.pop()
        if name not in dependencies:
            dependencies.add(name)
            names += [need for other in group.resources if other.name == name for need in other.needs]
    return dependencies

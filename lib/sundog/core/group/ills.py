"""What an owner does about ill resources of a group that is online here (docs/developer/architecture.md, Recovery).

A resource is restarted, with what needs it, as often as its `steps` allow within their window; each restart ages by
itself. What that does not help, or not any more, the leader is told (GroupReport.finding), which may move the group.
While it stays the restarts go on as they age. Instants: this node's clock, seconds; each run of the daemon begins anew.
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
    result: CheckResult
    told: bool = False  # to the leader
    restart_at: float = _NEVER  # not before: the leader may have a better place for the group
    well_at: Optional[float] = None  # it was restarted: well from then on, unless somebody says that it is not
    #: What may explain it is over. Its health checks get until then, and its restarts come before a move.
    excused_until: Optional[float] = None
    monitor: str = ""  # that has found it; empty: the resource's own health check
    restart_error: str = ""  # of its last restart

    def finding(self, resource: str) -> Cause:
        reason = self.result.said
        detail = f"{reason}; its restart failed: {self.restart_error}" if self.restart_error else reason
        return Cause(RESOURCE_FAILED, resource=resource, monitor=self.monitor, detail=detail)


class Care(NamedTuple):
    """What is to be done now: a resource to restart, or none; what the leader is to know, as in GroupReport."""

    restart: str = ""
    restart_cause: Cause = NO_CAUSE
    finding: Cause = NO_CAUSE
    cure: str = ""


class Ills:
    """`patience_s`: how long a group that SMF has given up waits for the leader to move it."""

    def __init__(self, patience_s: float) -> None:
        self._patience_s = patience_s
        self._ills: dict[str, dict[str, Ill]] = {}  # group -> resource
        self._budgets: defaultdict[tuple[str, str], RestartBudget] = defaultdict(RestartBudget)
        self._uncured: dict[tuple[str, str], int] = {}  # found ill and not yet well: its restarts since
        self._busy: dict[str, str] = {}  # group -> the resource that is being restarted
        self._told: set[str] = set()  # groups of which the leader knows something ill

    @property
    def any(self) -> bool:
        return bool(self._ills or self._told or self._uncured)

    @property
    def groups(self) -> list[str]:
        """Those that have something ill, or had when they were looked at last."""
        return list(dict.fromkeys([*self._ills, *self._told, *(group for group, _ in self._uncured)]))

    # ---- what is heard

    def fell_ill(self, event: ResourceIll) -> bool:
        """Says whether that is news: it is not when a restart has not helped."""
        old = self._ills.get(event.group, {}).get(event.resource)
        new = Ill(event.result, monitor=event.monitor)
        if old is not None and event.result.cure == RESTART:
            new = replace(new, excused_until=old.excused_until)
        self._uncured.setdefault((event.group, event.resource), 0)
        # What SMF has given up the monitor finds ill as well: that is one failure, and another host still comes first.
        self._put(
            event.group, event.resource, new if old is None else replace(new, told=old.told, restart_at=old.restart_at)
        )
        return old is None

    def gave_up(self, now: float, event: GroupFailed) -> None:
        """SMF has: it has restarted the resource itself, so another host comes first."""
        self._put(event.group, event.resource, Ill(failed_check(event.reason), True, now + self._patience_s))

    def well(self, event: ResourceWell) -> bool:
        """Says whether it was ill, also when it has taken longer to come up than its trial lasted."""
        uncured = self._uncured.pop((event.group, event.resource), None) is not None
        if event.resource not in self._ills.get(event.group, {}):
            return uncured
        self._drop(event.group, event.resource)
        return True

    def restarted(self, now: float, event: Restarted, group: Optional[Group]) -> bool:
        """What was restarted is on trial, and so is all that needs it; or it has become worse. False: it was
        not ours.
        """
        if self._busy.get(event.group) != event.resource:
            return False
        del self._busy[event.group]
        ills = self._ills.get(event.group, {})
        if event.ok and group is not None:
            for one in group.resources:
                if one.name in ills and (one.name == event.resource or event.resource in needed(group, one)):
                    ills[one.name] = replace(ills[one.name], well_at=now + recovery.shown_within_s(group, one))
        elif event.resource in ills:
            ills[event.resource] = replace(ills[event.resource], restart_error=event.reason)
        return True

    def host_faults(self, group: str) -> list[str]:
        """The resources whose health check says that it is this host that cannot: a restart does not help them."""
        return [name for name, ill in self._ills.get(group, {}).items() if ill.result.cure != RESTART]

    def excuse(self, now: float, group: Group) -> None:
        """A fault outside the group is over. The restarts made so far do not count, and its health checks get time."""
        ills = self._ills.get(group.name, {})
        for one in group.resources:
            self._budgets.pop((group.name, one.name), None)
            if (group.name, one.name) in self._uncured:
                self._uncured[group.name, one.name] = 0
            if one.name in ills and ills[one.name].result.cure == RESTART:
                until = now + recovery.rechecked_within_s(group, one)
                ills[one.name] = replace(ills[one.name], excused_until=until)

    def take_restart(self, now: float, group: Group, resource: str) -> bool:
        """Count a restart that SMF makes by itself. False: none is left."""
        return self._budgets[group.name, resource].take_restart(now, recovery.steps(group, resource, ""))

    def forget(self, group: str) -> None:
        """It is not online here any more. Its restarts count on."""
        self._ills.pop(group, None)
        self._uncured = {of: count for of, count in self._uncured.items() if of[0] != group}
        self._busy.pop(group, None)
        self._told.discard(group)

    def forget_restarts(self, is_replaced: Callable[[str, str], bool]) -> None:
        """A resource that a configuration has changed begins with all its restarts. Asked by group and resource."""
        for group, resource in list(self._budgets):
            if is_replaced(group, resource):
                del self._budgets[group, resource]

    def _put(self, group: str, resource: str, ill: Ill) -> None:
        self._ills.setdefault(group, {})[resource] = ill

    def _drop(self, group: str, resource: str) -> None:
        del self._ills[group][resource]
        if not self._ills[group]:
            del self._ills[group]

    # ---- what is done

    def care(
        self, now: float, group: Group, may_restart: bool, stays: bool, suspended: AbstractSet[str] = frozenset()
    ) -> Care:
        """`stays`: the leader leaves the group here. `suspended`: resources and monitors that lead to nothing."""
        ills = self._ills.get(group.name, {})
        for name in [name for name, ill in ills.items() if ill.well_at is not None and now >= ill.well_at]:
            self._drop(group.name, name)
        if suspended:
            ills = {name: ill for name, ill in ills.items() if ill.monitor not in suspended}
        first = [
            one
            for one in group.resources
            if one.name not in suspended
            if one.name in ills and not needed(group, one).intersection(ills)
        ]
        cares = {one.name: self._of(now, group, one, ills[one.name], stays) for one in first}
        order = next((one for one in cares.values() if one.restart), None)
        if order is not None and may_restart and group.name not in self._busy:
            self._busy[group.name] = order.restart
            self._budgets[group.name, order.restart].record_restart(now)
            if (group.name, order.restart) in self._uncured:
                self._uncured[group.name, order.restart] += 1
            after = self.care(now, group, False, stays, suspended)
            return Care(order.restart, order.restart_cause, after.finding, after.cure)
        # A fault of the host may explain the other failures, so the leader hears of it first.
        subject = max(
            (name for name, one in cares.items() if one.finding.resource),
            default="",
            key=lambda name: (_WEIGHT[cares[name].cure], ills[name].result.cure != RESTART),
        )
        told = cares.get(subject, Care())
        (self._told.add if subject else self._told.discard)(group.name)
        return Care("", NO_CAUSE, told.finding, told.cure)

    def _of(self, now: float, group: Group, resource: Resource, ill: Ill, stays: bool) -> Care:
        of = group.name, resource.name
        steps = recovery.steps(group, resource.name, ill.monitor)
        budget = self._budgets[of]
        waits = ill.well_at is not None or self._busy.get(group.name) == resource.name
        waits = waits or (ill.excused_until is not None and now < ill.excused_until)
        exhausted = ill.told and ill.excused_until is None
        if not (exhausted or waits) and self._uncured.get(of, 0) >= steps.restarts:
            # Slow restarts age as fast as they are made, and would go on for ever.
            budget.exhaust(now, steps)
        may = budget.has_restart(now, steps) and ill.result.cure == RESTART
        if not (exhausted or waits or may):
            ill = self._ills[group.name][resource.name] = replace(ill, told=True, excused_until=None)
        on_trial = waits or ill.excused_until is not None
        cure = ill.result.cure
        if on_trial:
            cure = WAIT
        elif cure == RESTART and not may:
            cure = MOVE
        finding = ill.finding(resource.name)
        return Care(
            resource.name if may and not waits and (stays or now >= ill.restart_at) else "",
            finding,
            finding if ill.told else NO_CAUSE,
            cure,
        )


_WEIGHT: dict[str, int] = {WAIT: 0, RESTART: 1, MOVE: 2, RESET: 3}


def needed(group: Group, resource: Resource) -> set[str]:
    """What a resource needs, also by way of others."""
    found: set[str] = set()
    names = list(resource.needs)
    while names:
        name = names.pop()
        if name not in found:
            found.add(name)
            names += [need for one in group.resources if one.name == name for need in one.needs]
    return found

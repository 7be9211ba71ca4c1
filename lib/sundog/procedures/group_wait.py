"""Waits for requests for groups. Commands and the console use `await_outcomes`, so that all judge a request alike."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from contextlib import closing, nullcontext, suppress
from typing import TYPE_CHECKING, Protocol

from sundog import runtime
from sundog.control.client import Control, NoDaemon, ReplyStream
from sundog.messages import msg
from sundog.procedures import group_causes
from sundog.procedures._zone_names import list_zones
from sundog.procedures.group_outcome import (
    GoalOutcome,
    GroupGoal,
    aborted_stop,
    awaits_replica_reports,
    find_outcome,
    find_partial_start,
    has_lost_owner,
    has_progressed,
    placement_failure,
    with_owner,
)
from sundog.procedures.session import Failed, ProcedureSession, StepDisplay, TimedOut
from sundog.terminal.formatting import describe_progress, describe_service_cause
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus, ServiceStatus
    from sundog.control.replies.status import ClusterStatus

QUIET_S = 1.0  # after this long without a change, check whether the request can still succeed
PROPAGATION_S = 3.0  # within this time, an accepted request shows on every node that reaches the leader
#: The time that the replication services of a new group get to start and to report.
REPLICA_REPORTS_S = 20.0
_FIRST_CHECKS_S = 5.0
_POLL_S = 0.1
#: The owner's last report may be from before the end of the start.
_STARTING = (group_causes.CHECK_PENDING, group_causes.RESOURCES_CHANGING, group_causes.RESOURCE_IN_TRANSITION)


class Waiter(Protocol):
    """The part of a session that the wait for the first health checks uses."""

    @property
    def control(self) -> Control: ...

    def warn(self, text: str) -> None: ...


def require_group(status: ClusterStatus, group: str) -> GroupStatus:
    if group not in status["groups"]:
        remedy = msg("see 'sundog status'")
        for zone in (zone for zone in list_zones(status) if zone.name == group):
            remedy = msg("that zone is in group {group}; to act on the zone alone, use 'sundog zone'", group=zone.group)
        raise Failed(msg("there is no group {group}", group=group), remedy, code="unknown-group")
    return status["groups"][group]


def await_outcomes(
    session: ProcedureSession,
    goals: Sequence[GroupGoal],
    deadline: float,
    report: Callable[[GroupGoal, GoalOutcome], None] = lambda goal, outcome: None,
    each_s: float = 0.0,
    is_last_step: bool = True,
) -> dict[str, GoalOutcome]:
    """Wait for requests that the leader has accepted, and for the first health checks. Return each group's outcome.

    The wait for a group ends at `deadline` (time.monotonic), but lasts at least `each_s`. `report` gets each outcome at
    once, and a second one if the group turns out to run only in part. For `is_last_step`, see `wait_for_first_checks`.
    """
    clock = runtime.current()
    outcomes: dict[str, GoalOutcome] = {}
    status: ClusterStatus | None = None
    for goal in goals:
        # Groups that are already done share one status. Following each would fetch the whole status twice.
        status = status or session.control.status()
        outcome = find_outcome(goal, find_group(status, goal))
        if outcome is None or not outcome.ok:
            status = None
            try:
                with session.control.open(op="watch") as lines:
                    outcome = wait_for(session, goal, lines, max(deadline, clock.monotonic() + each_s))
            except TimedOut as error:
                outcome = GoalOutcome(False, error.what, error.remedy, error.code)
        outcomes[goal.group] = outcome._replace(ended_at=clock.monotonic())
        report(goal, outcomes[goal.group])
    started = [goal for goal in goals if goal.request != "offline" and outcomes[goal.group].ok]
    for goal, failure in list_partial_starts(session, started, is_last_step):
        outcomes[goal.group] = failure._replace(ended_at=clock.monotonic())
        report(goal, outcomes[goal.group])
    return outcomes


def list_partial_starts(
    session: Waiter, started: Sequence[GroupGoal], is_last_step: bool = True
) -> list[tuple[GroupGoal, GoalOutcome]]:
    """Wait for the first health checks of groups that are online. Return those that lack an application."""
    groups = wait_for_first_checks(session, {goal.group for goal in started}, is_last_step)
    return [(goal, failure) for goal in started if (failure := find_partial_start(goal, groups.get(goal.group)))]


def await_goal(session: ProcedureSession, goal: GroupGoal, deadline: float) -> GoalOutcome:
    """Like `await_outcomes` for a single group, but return only a success. Raises Failed, TimedOut."""
    return require_success(goal, await_outcomes(session, [goal], deadline)[goal.group])


def require_success(goal: GroupGoal, outcome: GoalOutcome) -> GoalOutcome:
    """Return the outcome if it is a success. Raises Failed, TimedOut."""
    if not outcome.ok:
        remedy = outcome.remedy or msg("see 'sundog explain {group}' and 'sundog log'", group=goal.group)
        raise (TimedOut if outcome.is_late else Failed)(outcome.text, remedy, code=outcome.code)
    return outcome


def wait_for(session: ProcedureSession, goal: GroupGoal, lines: ReplyStream, deadline: float) -> GoalOutcome:
    """Follow the status until the request has an outcome. Raises TimedOut at `deadline` (time.monotonic)."""
    with closing(session):
        return follow_status(session, goal, lines, deadline + session.timeout_extension_s([goal.before]), session)


def follow_status(
    session: ProcedureSession, goal: GroupGoal, lines: ReplyStream, deadline: float, progress: StepDisplay
) -> GoalOutcome:
    now = find_group(session.control.status(), goal)
    recheck_at = runtime.current().monotonic() + QUIET_S
    visible_at = runtime.current().monotonic() + PROPAGATION_S
    reports_due_at = runtime.current().monotonic() + REPLICA_REPORTS_S
    while True:
        outcome = find_outcome(goal, now)
        if outcome is not None:
            return outcome
        progress.step(describe_step(goal, now))
        if runtime.current().monotonic() >= deadline:
            if now is None:
                state = msg("unknown")
            elif has_lost_owner(now):
                state = msg("without a live owner")
            else:
                state = word(now["state"])
            raise TimedOut(
                msg("{group} is {state} after the timeout; the operation continues", group=goal.group, state=state),
                msg("see 'sundog explain {group}', 'sundog status --watch'", group=goal.group),
            )
        if runtime.current().monotonic() >= recheck_at:
            # The group has not changed for a while. Check whether the request can still succeed, and reread the status
            # in case an update crossed with the request.
            if is_waiting_for_node(goal, now):
                if runtime.current().monotonic() >= reports_due_at or not awaits_replica_reports(now):
                    outcome = placement_failure(session.control.explain(goal.group))
            elif runtime.current().monotonic() >= visible_at:
                outcome = aborted_stop(goal, now)
            if outcome is not None:
                return outcome
            latest = find_group(session.control.status(), goal)
            recheck_at = runtime.current().monotonic() + QUIET_S
        else:
            status = lines.next_status(max(min(deadline, recheck_at) - runtime.current().monotonic(), 0.001))
            latest = find_group(status, goal) if status else now
        if has_progressed(now, latest):
            recheck_at = runtime.current().monotonic() + QUIET_S
        now = latest


def describe_step(goal: GroupGoal, now: GroupStatus | None) -> str:
    """Describe the current step, for the progress line."""
    if now is None:
        return goal.group
    if has_lost_owner(now):
        return msg(
            "{owner}, the owner of {group}, is down or cut off: {why}",
            owner=now["owner"],
            group=goal.group,
            why=now["why"],
        )
    return describe_progress(goal.group, now) or msg(
        "{group} is {state}: {why}", group=goal.group, state=word(now["state"]), why=now["why"]
    )


def find_group(status: ClusterStatus, goal: GroupGoal) -> GroupStatus | None:
    entry = status["groups"].get(goal.group)
    return None if entry is None else with_owner(status, entry)


def is_waiting_for_node(goal: GroupGoal, now: GroupStatus | None) -> bool:
    return goal.request != "offline" and now is not None and now["state"] == "offline"


def wait_for_first_checks(
    session: Waiter, groups: Collection[str], is_last_step: bool = True
) -> Mapping[str, GroupStatus]:
    """Wait while a check of these groups has yet to pass, and name the groups for which the wait is too short.

    Return the last status of the groups. After a command's last step, neither Ctrl-C nor the loss of the coordinator is
    an error. Before that, both are raised, so that no further step begins.
    """
    clock = runtime.current()
    until = clock.monotonic() + _FIRST_CHECKS_S
    statuses: Mapping[str, GroupStatus] = {}
    with suppress(NoDaemon, KeyboardInterrupt) if is_last_step else nullcontext():
        while groups:
            statuses = session.control.status()["groups"]
            pending = _describe_pending(statuses, groups)
            if not pending or clock.monotonic() >= until:
                for line in pending:
                    session.warn(line)
                break
            clock.sleep(_POLL_S)
    return statuses


def _describe_pending(statuses: Mapping[str, GroupStatus], groups: Collection[str]) -> list[str]:
    services = {name: _find_starting(status) for name, status in statuses.items() if name in groups}
    return [
        msg(
            "group {name} is {state} ({why})",
            name=name,
            state=word(service["label"]),
            why=describe_service_cause(service),
        )
        for name, service in services.items()
        if service is not None
    ]


def _find_starting(group: GroupStatus) -> ServiceStatus | None:
    """Return the state of the group, or else of an application, that is starting. A failed neighbour would hide it."""
    services = [group["service"], *group.get("applications", {}).values()] if "service" in group else []
    return next((service for service in services if service["code"] in _STARTING), None)

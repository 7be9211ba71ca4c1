"""Sends the requests of `sundog group`, and prints their outcomes."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from sundog import runtime
from sundog.cli.parts import accept_loss_option, cause_codes, maintenance
from sundog.cli.parts.command_context import Failed, Session, TimedOut
from sundog.cli.parts.dry_run import show_previews, warn_of_unverified_monitors
from sundog.cli.parts.group_patterns import is_pattern, match_groups
from sundog.cli.parts.group_request_outcome import is_change
from sundog.control.client import Refused
from sundog.messages import join, msg, msg_in
from sundog.procedures._zone_names import list_zones
from sundog.procedures.group_outcome import GoalOutcome, GroupGoal
from sundog.procedures.group_wait import await_goal, await_outcomes, find_group, require_group, require_success
from sundog.procedures.session import continues_after_interrupt
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus


def send_request(session: Session, request: str, group: str, node: str, anyway: bool) -> str:
    """Send the request to the leader, and return the text of its reply."""
    try:
        return session.control.request(f"{request}-anyway" if anyway else request, group, node, **session.consent)
    except Refused as refused:
        if refused.code == cause_codes.IN_MAINTENANCE:
            remedy = maintenance.resume_remedy(session.control.status(), [group], node)
            raise Refused(
                refused.what, remedy or refused.remedy, code=cause_codes.IN_MAINTENANCE, fields=refused.fields
            ) from refused
        raise


def run_for_patterns(
    session: Session,
    request: str,
    patterns: Sequence[str],
    dry_run: bool,
    node: str,
    timeout: float | None,
    anyway: bool = False,
) -> None:
    """Run a request for the groups that the names and patterns match.

    Nothing is requested unless each of them matches a group. In a move, a pattern selects only running groups.
    """
    if len(patterns) == 1 and not is_pattern(patterns[0]) and not dry_run:
        run_request(session, request, patterns[0], node, timeout, anyway)
        return
    status = session.control.status()
    before = status["groups"]
    hosts = () if request == "offline" else status["nodes"]
    for zone in list_zones(status):
        if zone.name in patterns and zone.name not in hosts:
            require_group(status, zone.name)  # names the zone's group
    goals = [
        GroupGoal(request, name, node, before[name])
        for name in match_groups(patterns, before, hosts)
        if request != "move" or name in patterns or before[name]["state"] != "offline"
    ]
    if not goals:
        raise Failed(
            msg("no group that matches {patterns} is running", patterns=" ".join(patterns)), msg("see 'sundog status'")
        )
    session.record_change(False)
    if dry_run:
        session.accepts_outage |= anyway and request == "move"  # a forced move asks for no consent
        show_previews(session, goals)
    else:
        if request != "online":
            warn_of_unverified_monitors(session, [goal.group for goal in goals], request, node)
        with continues_after_interrupt(msg("the {request} request", request=_name_request(request))):
            run_requests(session, goals, timeout, anyway)


def run_requests(session: Session, goals: Sequence[GroupGoal], timeout: float | None, anyway: bool) -> None:
    """Run the requests in parallel; a failure of one does not stop the others.

    Raises TimedOut if timeouts are the only failures, and otherwise Failed.
    """
    deadline = runtime.current().monotonic() + (timeout or 0.0)
    outcomes = submit_all(session, goals, anyway)
    if timeout is not None:
        outcomes.update(await_outcomes(session, [goal for goal in goals if outcomes[goal.group].ok], deadline))
    late = [name for name, outcome in outcomes.items() if outcome.is_late]
    report_all(session, goals[0].request, outcomes, late)


def report_all(session: Session, request: str, outcomes: Mapping[str, GoalOutcome], late: Sequence[str] = ()) -> None:
    """Print the outcome for each group. Raises Failed, or TimedOut if only the groups in `late` are unfinished."""
    failed = [name for name, outcome in outcomes.items() if not outcome.ok]
    session.facts["groups"] = [
        {
            "group": name,
            "ok": outcome.ok,
            "text": outcome.text,
            "remedy": outcome.remedy,
            **({"code": outcome.code} if outcome.code else {}),
        }
        for name, outcome in outcomes.items()
    ]
    if not (failed and session.json):
        session.print_result(
            join("\n", (join("; ", filter(None, (outcome.text, outcome.remedy))) for outcome in outcomes.values())),
            {"ok": True, **session.facts},
        )
    if failed:
        raise (TimedOut if failed == list(late) else Failed)(
            msg(
                "{request} did not complete for {count} of {total} groups: {failed}",
                request=_name_request(request),
                count=len(failed),
                total=len(outcomes),
                failed=", ".join(failed),
            )
        )


def submit_all(session: Session, goals: Sequence[GroupGoal], anyway: bool) -> dict[str, GoalOutcome]:
    """Submit each request. On Ctrl-C, raise Failed with the groups that were not requested."""
    outcomes: dict[str, GoalOutcome] = {}
    try:
        for goal in goals:
            outcomes[goal.group] = submit_request(session, goal, anyway)
    except KeyboardInterrupt:
        left = ", ".join(goal.group for goal in goals if goal.group not in outcomes)
        raise Failed(
            msg(
                "{request} continues for {count} of {total} groups, and was interrupted before {left}",
                request=_name_request(goals[0].request),
                count=len(outcomes),
                total=len(goals),
                left=left,
            ),
            msg("repeat the command for these groups"),
        ) from None
    # Retry: the leader refuses a target node until the groups that are ordered before this one have been requested.
    return {
        **outcomes,
        **{
            goal.group: submit_request(session, goal, anyway)
            for goal in reversed(goals)
            if goal.request == "online" and goal.node and not outcomes[goal.group].ok
        },
    }


def submit_request(session: Session, goal: GroupGoal, anyway: bool) -> GoalOutcome:
    """Submit the request for one group. Return whether it was accepted, as an outcome."""
    if goal.request == "move" and not goal.node:
        # A group that moved together with an earlier one must not move a second time.
        now = find_group(session.control.status(), goal)
        if now is not None and now["owner"] != goal.before["owner"]:
            return GoalOutcome(True, msg("{group} has moved to {owner}", group=goal.group, owner=now["owner"]))
    try:
        text = send_request(session, goal.request, goal.group, goal.node, anyway)
    except Refused as refused:
        return GoalOutcome(False, refused.what, refused.remedy, refused.code)
    session.record_change(is_change(goal, anyway))
    return GoalOutcome(True, text)


def run_request(
    session: Session, request: str, group: str, node: str, timeout: float | None, anyway: bool = False
) -> None:
    """Send the request and, unless `timeout` (seconds) is None, wait for its outcome. Raises Failed, TimedOut."""
    if request != "online":
        warn_of_unverified_monitors(session, [group], request, node)
    begin = runtime.current().monotonic()
    session.facts["group"] = group
    if timeout is None:
        before = session.control.status()["groups"].get(group) if session.json else None
        text = send_request(session, request, group, node, anyway)
        session.record_change(before is None or is_change(GroupGoal(request, group, node, before), anyway))
        session.print_result(
            text or msg("{group}: {request} accepted", group=group, request=_name_request(request)),
            {"ok": True, "group": group, "text": text},
        )
        return
    status = session.control.status()
    earlier = status["groups"]
    goal = GroupGoal(request, group, node, require_group(status, group))
    send_request(session, request, group, node, anyway)
    session.record_change(is_change(goal, anyway))
    later: dict[str, GroupStatus] = {}

    def read_groups(goal: GroupGoal, outcome: GoalOutcome) -> None:
        if outcome.ok:  # now, because the coordinator may be lost during the first checks
            later.update(session.control.status()["groups"])

    with continues_after_interrupt(f"{group}: " + _name_request(request)):
        outcome = require_success(goal, await_outcomes(session, [goal], begin + timeout, read_groups)[group])
    took = outcome.ended_at - begin
    now = later.get(group)
    state, owner = (now["state"], now["owner"]) if now else (None, None)
    others = [
        msg("meanwhile {name} went offline: {why}", name=name, why=entry["why"])
        for name, entry in later.items()
        if request == "offline"
        and name != group
        and entry["state"] == "offline"
        and name in earlier
        and earlier[name]["state"] == "online"
    ]
    session.print_result(
        join("\n", [msg("{text}, after {took:.1f} s", text=outcome.text, took=took), *others]),
        {"ok": True, "group": group, "state": state, "owner": owner, "elapsed_s": round(took, 3)},
    )


def start_with_loss(session: Session, group: str, node: str, dry_run: bool, timeout: float | None) -> bool:
    """Start a group with a loss of data. Return False if a normal start loses nothing.

    Raises Failed, TimedOut.
    """
    before = session.control.status()["groups"].get(group)
    loss = accept_loss_option.accept(session, group, node, dry_run)
    if not (loss.stale or loss.replica or loss.missing_logs) or before is None:
        return False
    session.record_change(not dry_run)
    session.facts.update(group=group, node=loss.node, stale=loss.stale)
    if loss.missing_logs:
        session.facts["missing_logs"] = loss.missing_logs
    if loss.replica:
        session.facts["replica"] = loss.replica
    lines = accept_loss_option.describe(group, loss, dry_run)
    if timeout is not None and not dry_run:
        goal = GroupGoal("online", group, loss.node, before)
        with continues_after_interrupt(f"{group}: " + _name_request("online")):
            outcome = await_goal(session, goal, runtime.current().monotonic() + timeout)
        session.facts.update(state="online", owner=loss.node)
        lines.append(outcome.text)
    session.print_result(join("\n", lines), {"ok": True, **session.facts})
    return True


def _name_request(request: str) -> str:
    """As requests, "online" and "offline" name actions and not states."""
    names = {"online": msg_in("request", "online"), "offline": msg_in("request", "offline")}
    return names.get(request, word(request))

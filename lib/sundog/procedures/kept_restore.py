"""Puts kept data back into service. After the one request, the cluster stops and starts the group by itself."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sundog import runtime
from sundog.control.audit_user_name import current_user_label
from sundog.core.cause.utc_times import format_iso_time
from sundog.messages import join, msg
from sundog.procedures.group_outcome import GroupGoal
from sundog.procedures.group_wait import await_outcomes
from sundog.procedures.session import Failed, ProcedureSession, TimedOut, continues_after_interrupt
from sundog.terminal.replicas import restore_plan_lines

if TYPE_CHECKING:
    from sundog.control.replies.replicas import ReplicaRestoreReply

#: The node that keeps the data reads its pool before it replies.
_REPLY_TIMEOUT_S = 120.0


def prepare(session: ProcedureSession, group: str, dataset: str, node: str) -> ReplicaRestoreReply:
    plan = session.ask(_REPLY_TIMEOUT_S, op="replica-restore", group=group, name=dataset, node=node, dry_run=True)
    session.record_change(False)
    session.facts.update({key: value for key, value in plan.items() if key != "ok"}, group=group)
    return plan


def describe_plan(group: str, plan: ReplicaRestoreReply) -> list[str]:
    """Describe the plan with its times in UTC, for a reader whose time zone may not be this host's."""
    return restore_plan_lines(group, plan, format_time=format_iso_time)


def carry_out(session: ProcedureSession, group: str, plan: ReplicaRestoreReply, timeout_s: float | None) -> str:
    """Begin the restore, wait for it unless `timeout_s` is None, and return a summary. Raises Failed, TimedOut."""
    goal = GroupGoal("restart", group, plan["node"], session.control.status()["groups"][group])
    request = {"group": group, "name": plan["dataset"], "node": plan["node"], "plan": plan["plan"]}
    try:
        begun = session.ask(_REPLY_TIMEOUT_S, op="replica-restore", by=current_user_label(), **request)
    except KeyboardInterrupt:
        raise Failed(msg("the restore may have begun"), msg("follow it with 'sundog status --watch'")) from None
    session.facts["restore"] = begun["restore"]
    session.record_change()
    if timeout_s is None:
        return msg("group {group} starts on {node}", group=group, node=plan["node"])
    with continues_after_interrupt(msg("the restore of {dataset}", dataset=plan["dataset"])):
        return _await_restore(session, goal, begun, timeout_s)


def _await_restore(session: ProcedureSession, goal: GroupGoal, begun: ReplicaRestoreReply, timeout_s: float) -> str:
    """A group that is online proves nothing, because it returns to its earlier data if the restore fails."""
    outcome = await_outcomes(session, [goal], runtime.current().monotonic() + timeout_s)[goal.group]
    if outcome.is_late:
        raise TimedOut(outcome.text, outcome.remedy)
    (replica,) = session.control.ask(op="replicas", group=goal.group)["replicas"]
    is_restored = replica.get("last_restore") == begun["restore"]
    session.facts["restored"] = is_restored
    if is_restored:
        data = msg("the kept data is restored; 'sundog replica list' names the data that it has displaced")
    else:
        data = msg("the kept data is not in service")
    text = join("; ", (outcome.text, data))
    if not (outcome.ok and is_restored):
        raise Failed(text, msg("see 'sundog explain {group}' and 'sundog log'", group=goal.group), code=outcome.code)
    return text

"""The parts that a site's switchover and takeover share: the plan for the groups, and the wait for their starts."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, cast

from sundog import runtime
from sundog.control.client import typed_by_operation
from sundog.core.cause.utc_times import format_iso_time
from sundog.messages import msg
from sundog.procedures.group_outcome import (
    PARTLY_ACTIVE,
    GoalOutcome,
    GroupGoal,
    is_online,
    with_owner,
)
from sundog.procedures.group_wait import await_outcomes, require_success
from sundog.procedures.session import Failed, ProcedureSession, TimedOut

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus
    from sundog.control.replies.sites import SiteGroupPlan, SitePlan
    from sundog.control.replies.status import ClusterStatus

    class PlanRow(SiteGroupPlan, total=False):
        """The plan for a group, to which the procedure adds the outcome."""

        ok: bool
        text: str


#: A plan waits for the preflight of every node at the site, or for the eviction of lost nodes.
PLAN_TIMEOUT_S = 600.0
SITE_BLOCKED = "site-blocked"
_ACTIONS = {
    "move": msg("switches over"),
    "start": msg("is started"),
    "runs": msg("is there already"),
    "offline": msg("stays offline"),
    "stays": msg("is left alone"),
    "blocked": msg("is blocked"),
}


@typed_by_operation
def ask_with_progress(session: ProcedureSession, step: str, **request: Any) -> Any:
    return session.ask_as_step(PLAN_TIMEOUT_S, step, **request)


def fetch_plan(session: ProcedureSession, site: str, request: str, **options: Any) -> SitePlan:
    reply = ask_with_progress(
        session, msg("checking the nodes and groups"), op="site-plan", site=site, request=request, **options
    )
    return reply["plan"]


def rows_with(plan: SitePlan, *actions: str) -> list[PlanRow]:
    return [cast("PlanRow", row) for row in plan["groups"] if row["action"] in actions]


def describe_loss(row: SiteGroupPlan) -> str:
    loss = row["loss"]
    if loss is None:
        return msg("none") if row["replicated"] else msg("not replicated")
    if loss["last_round"] is None:
        return msg("any amount of writes")
    if loss["at_most_s"] is None:
        return msg("the writes after the round of {last_round}", last_round=format_iso_time(loss["last_round"]))
    return msg(
        "at most {at_most_s:.0f} s of writes, after the round of {last_round}",
        at_most_s=loss["at_most_s"],
        last_round=format_iso_time(loss["last_round"]),
    )


def require_no_blocked_group(plan: SitePlan) -> None:
    blocked = [row["group"] for row in rows_with(plan, "blocked")]
    if blocked:
        raise Failed(
            msg(
                "site {site} cannot take {blocked}; nothing was changed", site=plan["site"], blocked=", ".join(blocked)
            ),
            msg("remove the cause, or take these groups offline"),
            code=SITE_BLOCKED,
        )


def describe_row(row: SiteGroupPlan) -> tuple[str, str, str, str, str]:
    """Return the group, its source, its target, the action and the loss."""
    loss = describe_loss(row) if row["action"] in ("move", "start") else "-"
    return row["group"], row["source"] or "-", row["target"] or "-", _ACTIONS[row["action"]], loss


def describe_reasons(plan: SitePlan) -> list[str]:
    return [
        msg("{group}: {reason}", group=row["group"], reason=row["reason"]) for row in plan["groups"] if row["reason"]
    ]


def await_groups(
    session: ProcedureSession, plan: SitePlan, before: Mapping[str, GroupStatus], timeout_s: float, began_at: float
) -> str:
    """Wait for each requested group, and return a summary. Raises Failed, TimedOut."""
    rows = rows_with(plan, "move", "start", "runs")
    goals = []
    for row in rows:
        if "ok" in row:
            session.report(row["text"])
        elif row["group"] in before:
            goals.append(GroupGoal("online", row["group"], row["target"] or "", before[row["group"]]))
        else:
            row["text"] = msg("group {group} is not in the configuration any more", group=row["group"])
            session.report(row["text"])

    def report(goal: GroupGoal, outcome: GoalOutcome) -> None:
        next(row for row in rows if row["group"] == goal.group)["text"] = outcome.text
        session.report(outcome.text)

    outcomes = await_outcomes(session, goals, began_at, report, each_s=timeout_s)
    late = [name for name, outcome in outcomes.items() if outcome.is_late]
    # Another node of the site is as good as the planned one, and a failing partner may have taken a group away again.
    status = session.control.status()
    for row in rows:
        row["ok"] = is_online_at(status, row["group"], plan["site"])
    failed = [row["group"] for row in plan["groups"] if row["action"] == "blocked" or row.get("ok") is False]
    took_s = max((outcome.ended_at for outcome in outcomes.values()), default=runtime.current().monotonic()) - began_at
    session.facts["elapsed_s"] = round(took_s, 3)
    if failed:
        raise (TimedOut if set(failed) <= set(late) else Failed)(
            msg("these groups are not online at site {site}: {failed}", site=plan["site"], failed=", ".join(failed)),
            msg("see 'sundog explain {group}', and repeat the command if necessary", group=failed[0]),
        )
    for goal in goals:
        if outcomes[goal.group].code == PARTLY_ACTIVE:
            require_success(goal, outcomes[goal.group])
    return msg(
        "site {site} runs {count} of {total} groups, after {took_s:.1f} s",
        site=plan["site"],
        count=len(rows),
        total=len(plan["groups"]),
        took_s=took_s,
    )


def is_online_at(status: ClusterStatus, name: str, site: str) -> bool:
    group = status["groups"].get(name)
    if group is None or group["owner"] is None or not is_online(with_owner(status, group)):
        return False
    return bool(status["nodes"][group["owner"]].get("site") == site)

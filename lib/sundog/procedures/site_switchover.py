"""Moves all groups to a site, without any loss of data."""

from __future__ import annotations

from typing import TYPE_CHECKING, Optional

from sundog import runtime
from sundog.control.audit_user_name import current_user_label
from sundog.messages import msg
from sundog.procedures.session import Failed, ProcedureSession, TimedOut, continues_after_interrupt
from sundog.procedures.site_groups import (
    PLAN_TIMEOUT_S,
    SITE_BLOCKED,
    ask_with_progress,
    await_groups,
    fetch_plan,
    rows_with,
)

if TYPE_CHECKING:
    from sundog.control.replies.sites import SitePlan

_SYNC_POLL_S = 5


def prepare(session: ProcedureSession, site: str) -> SitePlan:
    return fetch_plan(session, site, "switchover")


def find_targets(plan: SitePlan) -> dict[str, Optional[str]]:
    return {row["group"]: row["target"] for row in rows_with(plan, "move", "start")}


def describe_question(plan: SitePlan) -> str:
    """Return the question to the operator, or an empty string if the plan changes nothing."""
    return msg("Move these groups to site {site}?", site=plan["site"]) if find_targets(plan) else ""


def describe_switchover_risks(plan: SitePlan) -> list[str]:
    if not plan["needs_wan"] or not rows_with(plan, "move", "start"):
        return []
    return [
        msg(
            "Site {site} has no quorum alone. If the WAN fails or the other votes are shut down, its nodes "
            "that run groups reset themselves. For a long stay, move the votes too.",
            site=plan["site"],
        )
    ]


def carry_out(session: ProcedureSession, plan: SitePlan, timeout_s: float) -> str:
    """Move the groups as planned, and return a summary. The coordinator refuses a plan that is out of date."""
    targets = find_targets(plan)
    began_at = runtime.current().monotonic()
    before = session.control.status()["groups"]
    for row in rows_with(plan, "move"):
        if row["target"] and "replica" in before.get(row["group"], {}):
            send_round(session, row["group"], row["target"], timeout_s)
    if targets:
        reply = session.ask(
            PLAN_TIMEOUT_S, op="site-switchover", site=plan["site"], nodes=targets, by=current_user_label()
        )
        session.record_change(len(reply["refused"]) < len(targets))
        for row in rows_with(plan, "move", "start"):
            if row["group"] in reply["refused"]:
                row["ok"] = False
                row["text"] = msg("the leader has refused to move {group}", group=row["group"])
    with continues_after_interrupt(msg("site switchover")):
        return await_groups(session, plan, before, timeout_s, began_at)


def send_round(session: ProcedureSession, group: str, node: str, timeout_s: float) -> None:
    """Bring the node's copy up to date while all groups still run. Raises Failed, TimedOut."""
    deadline = runtime.current().monotonic() + timeout_s
    request = {"group": group, "node": node, "wait_s": _SYNC_POLL_S, "by": current_user_label()}
    problem = msg("the copy of {group} on {node} did not catch up, so nothing was moved", group=group, node=node)
    while runtime.current().monotonic() < deadline:
        reply = ask_with_progress(
            session,
            msg("sending the latest writes of {group} to {node}", group=group, node=node),
            op="replica-sync",
            **request,
        )
        if reply["result"] == "done":
            return
        if reply["result"] == "failed":
            raise Failed(problem, msg("see 'sundog replica list {group}'", group=group), code=SITE_BLOCKED)
    raise TimedOut(problem, msg("see 'sundog replica list {group}'", group=group))

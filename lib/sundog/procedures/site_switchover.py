"""Moves all groups to a site, without any loss of data."""

from __future__ import annotations

from typing import TYPE_CHECKING

from sundog import polling, runtime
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
_VOTES_POLL_S = 0.5


def prepare(session: ProcedureSession, site: str, move_votes: bool = False) -> SitePlan:
    return fetch_plan(session, site, "switchover", move_votes=move_votes, **session.consent)


def find_targets(plan: SitePlan) -> dict[str, str | None]:
    return {row["group"]: row["target"] for row in rows_with(plan, "move", "start")}


def describe_question(plan: SitePlan) -> str:
    """Return the question to the operator, or an empty string if the plan changes nothing."""
    if plan.get("moves_votes"):
        return msg("Move the groups and the votes to site {site}?", site=plan["site"])
    return msg("Move these groups to site {site}?", site=plan["site"]) if find_targets(plan) else ""


def describe_switchover_risks(plan: SitePlan) -> list[str]:
    if plan.get("moves_votes"):
        return [
            msg(
                "The votes move to site {site}. If it is lost or cut off, the other sites have no quorum: their nodes "
                "that run groups reset themselves, and only a takeover starts groups there.",
                site=plan["site"],
            )
        ]
    if not plan["needs_wan"] or not rows_with(plan, "move", "start"):
        return []
    return [
        msg(
            "Site {site} has no quorum alone. If the WAN fails or the other votes are shut down, its nodes "
            "that run groups reset themselves. For a long stay, add --move-votes.",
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
    move_votes = plan.get("moves_votes", False)
    holders = session.control.ask(op="quorum")["quorum"]["holders"] if move_votes else {}
    voters_before = {name for name, voter in holders.items() if voter["votes"]}
    if targets or move_votes:
        reply = session.ask(
            PLAN_TIMEOUT_S,
            op="site-switchover",
            site=plan["site"],
            nodes=targets,
            by=current_user_label(),
            move_votes=move_votes,
            **session.consent,
        )
        session.record_change(len(reply["refused"]) < len(targets) or not targets)
        for row in rows_with(plan, "move", "start"):
            if row["group"] in reply["refused"]:
                row["ok"] = False
                row["text"] = msg("the leader has refused to move {group}", group=row["group"])
    with continues_after_interrupt(msg("site switchover")):
        summary = await_groups(session, plan, before, timeout_s, began_at)
        if move_votes:
            _await_votes(session, voters_before, timeout_s)
    return summary


def _await_votes(session: ProcedureSession, before: set[str], timeout_s: float) -> None:
    """Wait until the voters have changed, and only the wanted voters vote. Raises TimedOut."""
    for _ in polling.attempts(timeout_s, _VOTES_POLL_S):
        quorum = session.control.ask(op="quorum")["quorum"]
        voting = {name: voter for name, voter in quorum["holders"].items() if voter["votes"]}
        if set(voting) != before and not quorum["changing"] and all(voter["wanted"] for voter in voting.values()):
            session.report(msg("the voters are {voters}", voters=", ".join(voting)))
            return
        session.step(quorum["waits"] or msg("the voters are changing"))
    raise TimedOut(msg("the groups have moved, but the votes have not yet"), msg("see 'sundog quorum status'"))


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

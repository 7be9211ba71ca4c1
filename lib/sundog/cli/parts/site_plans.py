"""Fetches, shows and confirms the plan of `sundog site switchover` or `sundog site takeover`."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any, Sequence, cast

from sundog.cli.parts import dialogue
from sundog.cli.parts.command_context import Failed, Session
from sundog.control.client import Control, typed_by_operation
from sundog.messages import join, msg
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.control.replies.sites import SiteGroupPlan, SitePlan

    class PlanRow(SiteGroupPlan, total=False):
        """The plan for a group, to which the command adds the outcome."""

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
def ask_with_progress(session: Session, step: str, **request: Any) -> Any:
    return Control(session.path, PLAN_TIMEOUT_S, lambda: session.step(step), message_ids=True).ask(**request)


def fetch_plan(session: Session, site: str, request: str) -> SitePlan:
    reply = ask_with_progress(session, msg("checking the nodes and groups"), op="site-plan", site=site, request=request)
    return reply["plan"]


def rows_with(plan: SitePlan, *actions: str) -> list[PlanRow]:
    return [cast("PlanRow", row) for row in plan["groups"] if row["action"] in actions]


def print_line(session: Session, text: str) -> None:
    if not session.json:
        session.print_result(text, None)


def announce(session: Session, plan: SitePlan, risks: Sequence[str] = ()) -> None:
    """Print the plan, or add it to the JSON output."""
    session.facts.update(plan, risks=list(risks))
    rows = [
        (
            row["group"],
            row["source"] or "-",
            row["target"] or "-",
            _ACTIONS[row["action"]],
            describe_loss(row) if row["action"] in ("move", "start") else "-",
        )
        for row in plan["groups"]
    ]
    notes = [
        msg("{group}: {reason}", group=row["group"], reason=row["reason"]) for row in plan["groups"] if row["reason"]
    ]
    notes += [msg("risk: {risk}", risk=risk) for risk in risks]
    print_line(session, formatting.table(("GROUP", "FROM", "TO", "THEN", "LOSS"), rows) + "\n")
    if notes:
        print_line(session, join("\n", [*notes, ""]))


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


def describe_loss(row: SiteGroupPlan) -> str:
    loss = row["loss"]
    if loss is None:
        return msg("none") if row["replicated"] else msg("not replicated")
    if loss["last_round"] is None:
        return msg("any amount of writes")
    if loss["at_most_s"] is None:
        return msg("the writes after the round of {last_round}", last_round=loss["last_round"])
    return msg(
        "at most {at_most_s:.0f} s of writes, after the round of {last_round}",
        at_most_s=loss["at_most_s"],
        last_round=loss["last_round"],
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


def end_dry_run(session: Session) -> None:
    session.print_result(msg("nothing was changed"), {"ok": True, **session.facts})


def confirm(session: Session, question: str) -> None:
    """Raise Failed unless the operator agrees."""
    if session.json or not sys.stdin.isatty():
        raise Failed(msg("confirmation needs a terminal"), msg("read the plan with --dry-run, then use --yes"))
    if not dialogue.confirm(question, err=True):
        raise Failed(msg("nothing was changed"))

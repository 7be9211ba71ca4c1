"""Shows and confirms the plan of `sundog site switchover` or `sundog site takeover`."""

from __future__ import annotations

import sys
from collections.abc import Sequence
from typing import TYPE_CHECKING

from sundog.cli.parts import dialogue
from sundog.cli.parts.command_context import Failed, Session
from sundog.messages import join, msg
from sundog.procedures.site_groups import describe_reasons, describe_row
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.control.replies.sites import SitePlan


def print_line(session: Session, text: str) -> None:
    session.report(text)


def announce(session: Session, plan: SitePlan, risks: Sequence[str] = ()) -> None:
    """Print the plan, or add it to the JSON output."""
    session.facts.update(plan, risks=list(risks))
    rows = [describe_row(row) for row in plan["groups"]]
    notes = describe_reasons(plan)
    notes += [msg("risk: {risk}", risk=risk) for risk in risks]
    print_line(session, formatting.table(("GROUP", "FROM", "TO", "THEN", "LOSS"), rows) + "\n")
    if notes:
        print_line(session, join("\n", [*notes, ""]))


def end_dry_run(session: Session) -> None:
    session.print_result(msg("nothing was changed"), {"ok": True, **session.facts})


def confirm(session: Session, question: str) -> None:
    """Raise Failed unless the operator agrees."""
    if session.json or not sys.stdin.isatty():
        raise Failed(msg("confirmation needs a terminal"), msg("read the plan with --dry-run, then use --yes"))
    if not dialogue.confirm(question, err=True):
        raise Failed(msg("nothing was changed"))

"""Shows and confirms the plan of `sundog quorum force`."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

from sundog.cli.parts import dialogue
from sundog.cli.parts.command_context import Failed, Session
from sundog.messages import join, msg
from sundog.procedures.forced_quorum import describe_groups, describe_question, describe_risks, describe_voters
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.control.replies.quorum import ForcePlan


def confirm(session: Session, plan: ForcePlan) -> None:
    """Show the plan and ask for confirmation. Raises Failed if it is not given."""
    if session.json or not sys.stdin.isatty():
        raise Failed(
            msg("confirmation needs a terminal, so quorum was not forced"),
            msg("read the risk with --dry-run, then use --yes"),
        )
    session.close()
    dialogue.echo(format_plan(plan) + "\n")
    if not dialogue.confirm(describe_question(plan)):
        raise Failed(msg("quorum was not forced"))


def format_plan(plan: ForcePlan) -> str:
    """Describe the lost voters, the outcome for each group, and the risks."""
    lines = [*describe_voters(plan), ""]
    rows = describe_groups(plan)
    if rows:
        lines += [formatting.table(("GROUP", "WAS ON", "THEN"), rows), ""]
    return join("\n", [*lines, *(msg("risk: {risk}", risk=risk) for risk in describe_risks(plan))])

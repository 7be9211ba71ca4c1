"""`sundog upgrade --os`: asks the coordinators to patch the operating system, and shows the plan and the progress."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

import click

from sundog import runtime
from sundog.cli.parts import dialogue
from sundog.cli.parts._outage_option import OVERRIDE
from sundog.cli.parts.command_context import FAILED, Failed, Session
from sundog.cli.parts.dry_run import format_estimate
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import NoDaemon
from sundog.messages import join, msg
from sundog.procedures.session import continues_after_interrupt

if TYPE_CHECKING:
    from sundog.control.replies._patching import PatchPlanReply, PatchStatus, PatchSwitchover, UnreadyNode

_PLAN_TIMEOUT_S = 4000.0  # the coordinator's own limits end earlier
_POLL_S = 1.0


def patch(
    session: Session,
    nodes: Sequence[str],
    pkg_args: Sequence[str],
    within_s: int,
    dry_run: bool,
    wait: bool,
    yes: bool = False,
    is_timeout_fixed: bool = False,
) -> None:
    """Raises Failed, Refused."""

    def request_plan(names: Sequence[str], is_preview: bool) -> PatchPlanReply:
        return session.ask_as_step(
            _PLAN_TIMEOUT_S,
            msg("asking each node for its updates"),
            op="patch",
            nodes=list(names),
            pkg_args=list(pkg_args),
            timeout_s=within_s,
            dry_run=is_preview,
            by=current_user_label(),
            fixed_timeout=is_timeout_fixed,
            **session.consent,
        )

    session.record_change(False)
    confirmed = ""
    if not (yes or dry_run or session.json) and sys.stdin.isatty():
        preview = request_plan(nodes, is_preview=True)
        confirmed = _confirm_plan(session, preview)
        nodes = preview["nodes"] or nodes  # not a node that has got updates while the question was open
    plan = request_plan(nodes, dry_run)
    text = join("\n", _describe_plan(plan))
    session.record_change(plan["started"] and bool(plan["nodes"]))
    if _needs_consent(session, plan):
        refusal = join("; ", [msg("the run would not begin"), OVERRIDE])
        session.print_result(join("\n", [text, refusal]), {**plan, "ok": False})
        raise click.exceptions.Exit(FAILED)
    if not plan["started"]:
        session.print_result(text, plan)
        return
    notice = msg("the run continues if this command ends or this host reboots; 'sundog status' shows it on every node")
    text = notice if text == confirmed else join("\n", (text, notice))
    if not wait:
        session.print_result(text, plan)
        return
    print_progress(session, text)
    with continues_after_interrupt(msg("the patching")):
        result = _follow(session, within_s)
    session.record_change(result["updated_resources"] > 0)
    session.facts.update(patch=result)
    if result["state"] == "failed":
        raise Failed(_describe_step(result), result["remedy"], code="patch-failed")
    session.print_result(result["text"], {**plan, "patch": result})


def cancel(session: Session) -> None:
    changed = session.control.ask(op="patch-cancel", by=current_user_label())["changed"]
    session.record_change(changed)
    run = session.control.status().get("patch")
    if not changed or run is None:
        session.print_result(msg("the cluster is not being patched"), {"ok": True})
        return
    session.print_result(join("; ", (_describe_step(run), run["remedy"])), {"ok": True, "patch": run})


def _needs_consent(session: Session, plan: PatchPlanReply) -> bool:
    return not session.accepts_outage and any("outage" in move for move in plan["switchovers"])


def _confirm_plan(session: Session, plan: PatchPlanReply) -> str:
    """Ask if the plan reboots or restarts anything. Return the text that was shown. Raises Failed."""
    if not (plan["nodes"] or plan["restarts"]):
        return ""
    text = join("\n", _describe_plan(plan))
    session.close()
    dialogue.echo(text, err=True)
    if _needs_consent(session, plan):
        raise Failed(msg("nothing was changed"), OVERRIDE, code="outage-foreseen")
    if not dialogue.confirm(msg("Begin this patch run?"), err=True):
        raise Failed(msg("nothing was changed"))
    return text


def _describe_plan(plan: PatchPlanReply) -> Iterator[str]:
    for node in plan["up_to_date"]:
        yield msg("{node}: up to date", node=node)
    for node in plan["nodes"]:
        yield msg("{node}: drain, update and reboot", node=node)
        moves = [
            switchover
            for switchover in plan["switchovers"]
            if switchover["source"] == node and not switchover["is_failback"]
        ]
        yield from map(_describe_switchover, moves)
        yield from (_describe_unready(row) for row in plan.get("unready", ()) if row["node"] == node)
    failbacks = [switchover for switchover in plan["switchovers"] if switchover["is_failback"]]
    if plan["restarts"] or failbacks:
        yield msg("after the last node:")
    for restart in plan["restarts"]:
        yield "  " + msg(
            "{resource} restarts if it has updates; downtime: {estimate}, plus the update",
            resource=restart["resource"],
            estimate=format_estimate(restart["away_s"]),
        )
    yield from map(_describe_switchover, failbacks)


def _describe_unready(row: UnreadyNode) -> str:
    text = msg("warning: unless the update repairs it, the run stops here; {node} is not ready for {group}: {reason}")
    return "  " + join("; ", filter(None, [text.format(**row), row["remedy"]]))


def _describe_switchover(move: PatchSwitchover) -> str:
    text = "  " + msg(
        "{group} moves from {source} to {target}; downtime: {estimate}",
        group=move["group"],
        source=move["source"],
        target=move["target"],
        estimate=format_estimate(move["away_s"]),
    )
    return join("\n    ", filter(None, (text, move.get("outage"), move.get("zone_faults"))))


def _follow(session: Session, within_s: int) -> PatchStatus:
    """Print each step, and return the run when it has ended. Raises NoDaemon if the coordinator stays away."""
    clock = runtime.current()
    answered_at = clock.monotonic()
    shown = ""
    while True:
        clock.sleep(_POLL_S)
        try:
            run = session.control.status()["patch"]
        except NoDaemon:
            if clock.monotonic() >= answered_at + within_s:
                raise
            continue
        answered_at = clock.monotonic()
        if run["state"] != "running":
            return run
        if run["text"] != shown:
            shown = run["text"]
            print_progress(session, shown)
        session.step(run["problem"] or shown)


def _describe_step(run: PatchStatus) -> str:
    return join(": ", filter(None, (run["text"], run["problem"])))


def print_progress(session: Session, text: str) -> None:
    session.close()
    dialogue.echo(text, err=session.json)

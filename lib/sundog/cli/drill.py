"""`sundog drill`: starts a group on a clone of a standby's copy, and reports each step."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click

from sundog import polling, runtime
from sundog.cli.parts import completion
from sundog.cli.parts.command_context import EXITS, Failed, Session, json_option, pass_session
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import Refused
from sundog.messages import msg
from sundog.terminal import drills

if TYPE_CHECKING:
    from sundog.control.replies.drills import DrillReply

_POLL_INTERVAL_S = 0.25
#: The command gives up if the standby does not answer for this long.
_SILENCE_LIMIT_S = 30.0


@click.command(epilog=EXITS)
@click.argument("group", shell_complete=completion.complete_replicated_groups)
@click.option(
    "--node",
    default="",
    metavar="NODE",
    shell_complete=completion.complete_nodes,
    help="The standby. Default: the first that is in step; all nodes for --abort and --clear.",
)
@click.option(
    "--kept",
    default="",
    metavar="DATASET",
    shell_complete=completion.complete_kept_datasets,
    help="Try this kept data, on the node that keeps it. The result does not affect health.",
)
@click.option("--hold", is_flag=True, help="With --kept: leave the clone running until Ctrl-C, to read from it.")
@click.option("--abort", is_flag=True, help="End a running drill, such as a scheduled one.")
@click.option("--clear", is_flag=True, help="Forget the last result, so that a failure no longer degrades health.")
@json_option
@pass_session
def command(
    session: Session, group: str, node: str, abort: bool, clear: bool, kept: str = "", hold: bool = False
) -> None:
    """Test a standby by starting GROUP on a clone of its copy.

    The standby clones its last round of replication, starts the group's zone and databases on the clone without a
    network, runs their health checks, and removes everything. Production and replication continue. A resource that
    cannot be isolated is reported as not tried.

    Ctrl-C or a failover aborts the drill. The exit status is 1 if the drill fails or is aborted. The group's key
    'drill' sets a schedule, and the limits of time and space.

    docs/failover-tests.md compares the six test commands: check, preflight, simulate, rehearse, drill and trial.

    \b
    Examples:
      sundog drill shop
      sundog drill shop --node n2 --json
      sundog drill shop --kept kept-1 --hold
    """
    if abort and clear:
        raise click.UsageError(msg("--abort and --clear exclude each other"))
    if (hold and not kept) or (kept and (abort or clear)):
        raise click.UsageError(msg("--hold needs --kept, which excludes --abort and --clear"))
    if abort:
        changed = send_request(session, "drill-abort", group, node)["changed"]
        text = (
            msg("the drill of group {group} is being aborted", group=group)
            if changed
            else msg("no drill of group {group} is running", group=group)
        )
    elif clear:
        changed = send_request(session, "drill-clear", group, node)["changed"]
        text = (
            msg("the drill result of group {group} is cleared", group=group)
            if changed
            else msg("group {group} has no drill result", group=group)
        )
    else:
        report_outcome(session, run_drill(session, group, node, kept, hold), kept)
        return
    session.record_change(changed)
    session.print_result(text, {"ok": True, "group": group})


def send_request(session: Session, operation: str, group: str, node: str, **fields: Any) -> Any:
    return session.control.ask(op=operation, group=group, node=node, by=current_user_label(), **fields)


def run_drill(session: Session, group: str, node: str, kept: str = "", hold: bool = False) -> DrillReply:
    """Return the finished drill. Ctrl-C aborts it, and a second Ctrl-C ends the wait for its cleanup."""
    fields = {"name": kept, "hold": hold} if kept else {}
    try:
        drill: DrillReply = send_request(session, "drill-kept" if kept else "drill", group, node, **fields)
    except KeyboardInterrupt:
        raise Failed(
            msg("the drill may have begun"), msg("to end it, run 'sundog drill {group} --abort'", group=group)
        ) from None
    try:
        print_line(session, msg("a drill of group {group} begins on {node}", group=group, node=drill["node"]))
        follow_drill(session, drill)
    except KeyboardInterrupt:
        send_request(session, "drill-abort", group, drill["node"])
        print_line(session, msg("the drill of group {group} is being aborted", group=group))
        follow_drill(session, drill)
    return drill


def follow_drill(session: Session, drill: DrillReply) -> None:
    """Print each step as it ends, and keep `drill` up to date until it has an outcome."""
    while drill["outcome"] == "running":
        runtime.current().sleep(_POLL_INTERVAL_S)
        printed = len(drill["steps"])
        drill.update(fetch_progress(session, drill))
        session.facts.update({key: drill[key] for key in ("group", "node", "outcome", "text", "seconds", "steps")})
        for step in drill["steps"][printed:]:
            print_line(session, drills.format_step(step))
        if drill["steps"][printed:] and drill["steps"][-1]["step"] == "hold":
            print_line(session, msg("the clone runs on {node} until you press Ctrl-C", node=drill["node"]))
        if drill["current"]:
            session.step(drills.name_step(drill["current"]))


def fetch_progress(session: Session, drill: DrillReply) -> DrillReply:
    for _ in polling.attempts(_SILENCE_LIMIT_S, _POLL_INTERVAL_S):
        try:
            return session.control.ask(op="drill-progress", group=drill["group"], node=drill["node"], id=drill["id"])
        except Refused as refused:
            if refused.code != "unreachable":
                raise
            last_refusal = refused
    raise last_refusal


def print_line(session: Session, line: str) -> None:
    if not session.json:
        session.print_result(line, None)


def report_outcome(session: Session, drill: DrillReply, kept: str = "") -> None:
    """Print the summary of a drill that has passed. Raises Failed for any other outcome."""
    group = drill["group"]
    node = drill["node"]
    session.record_change(drill["outcome"] != "aborted" and not kept)  # the last result
    if drill["outcome"] == "aborted":
        raise Failed(
            msg("the drill of group {group} was aborted on {node}: {text}", group=group, node=node, text=drill["text"]),
            code="drill-aborted",
        )
    if drill["outcome"] != "passed":
        raise Failed(
            msg("the drill of group {group} failed on {node}: {text}", group=group, node=node, text=drill["text"]),
            ""
            if kept
            else msg("remove the cause, then run 'sundog drill {group} --node {node}'", group=group, node=node),
            code="drill-failed",
        )
    skipped = sum(step["outcome"] == "skipped" for step in drill["steps"])
    text = msg(
        "the drill of group {group} passed on {node} in {seconds:.1f} s",
        group=group,
        node=node,
        seconds=drill["seconds"],
    )
    session.print_result(
        msg("{text}; steps not tried: {skipped}", text=text, skipped=skipped) if skipped else text,
        {"ok": True, **session.facts},
    )

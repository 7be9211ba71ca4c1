"""`sundog cluster`: stops all groups on all nodes, and starts them again."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any

import click

from sundog import platforms, runtime
from sundog.cli.group import force_option, wait_options
from sundog.cli.parts import dialogue
from sundog.cli.parts.cause_codes import require_supported
from sundog.cli.parts.command_context import EXITS, Failed, Session, TimedOut
from sundog.messages import join, msg
from sundog.procedures.group_causes import STOP_ABORTED
from sundog.procedures.group_outcome import GoalOutcome, GroupGoal, advise_after_aborted_stop, is_restarting
from sundog.procedures.group_wait import await_outcomes
from sundog.procedures.session import continues_after_interrupt
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.control.replies.groups import GroupStatus

STOP_NOTICE = msg("nothing starts until 'sundog cluster start', also after a reboot")
_FORCE_HINT = advise_after_aborted_stop("sundog cluster stop --force")
Groups = Mapping[str, "GroupStatus"]


@click.group(epilog=EXITS)
def command() -> None:
    """Stop or start all groups of the cluster.

    You can run these commands on any node. To see the state of the cluster, use 'sundog status'.

    \b
    Examples:
      sundog cluster stop
      sundog cluster start --json
    """


@command.command(epilog=EXITS)
@click.option("--yes", is_flag=True, help="Do not ask for confirmation.")
@force_option
@wait_options
def stop(session: Session, yes: bool, wait: bool, timeout: float, anyway: bool) -> None:
    """Stop all groups until 'sundog cluster start'.

    Run this before you shut down all nodes or disable their coordinators. Each group stops its resources in dependency
    order. The coordinators keep running, so that you can start the cluster again from any node. A node that boots in
    the meantime starts no group.

    A group that is in use, for example by a shell in its pool, stays online, and the command lists the blocking
    processes. Use --force to stop it regardless.

    To start a single group, use 'sundog group online'. A group that was already offline stays offline when the cluster
    is started.

    \b
    Examples:
      sundog cluster stop
      sundog cluster stop --yes --json
    """
    status = session.control.status()
    require_supported(status, "request:stop-cluster")
    running = {name: entry for name, entry in status["groups"].items() if entry["state"] != "offline"}
    session.report(
        msg(
            "cluster {cluster}: {plan}",
            cluster=status["cluster"],
            plan=describe_stops(running) if running else msg("no group runs"),
        )
        + "; "
        + STOP_NOTICE,
    )
    if not yes and sys.stdin.isatty() and not dialogue.confirm(msg("Stop it?"), err=True):
        raise Failed(msg("cancelled; nothing was changed"))
    # Nothing changes for a group that an operator took offline, or that an earlier cluster stop has reached.
    changed = any(
        entry.get("wanted") == "online" or is_restarting(entry) or anyway and entry["state"] == "stopping"
        for entry in status["groups"].values()
    )
    run_request(
        session, "stop-cluster-anyway" if anyway else "stop-cluster", running, timeout if wait else None, changed
    )


@command.command(epilog=EXITS)
@wait_options
def start(session: Session, wait: bool, timeout: float) -> None:
    """Start the groups that 'sundog cluster stop' stopped.

    Each group starts on the best of its nodes. A node whose coordinator is disabled runs no group until you enable the
    coordinator there.

    \b
    Example:
      sundog cluster start --timeout 10m
    """
    status = session.control.status()
    stopped = {name: entry for name, entry in status["groups"].items() if entry.get("wanted") == "stopped"}
    session.report(
        msg(
            "cluster {cluster}: {plan}",
            cluster=status["cluster"],
            plan=msg("starts {groups}", groups=", ".join(stopped)) if stopped else msg("it is not stopped"),
        ),
    )
    away = [name for name, node in status["nodes"].items() if node["state"] != "up"]
    if away:
        start = platforms.current().commands.enable_sundog()
        session.report(
            msg(
                "nodes that are down: {nodes}; if the host is running: {command}", nodes=", ".join(away), command=start
            ),
        )
    run_request(session, "start-cluster", stopped, timeout if wait else None, bool(stopped))


def describe_stops(groups: Groups) -> str:
    """Return a phrase such as "stops web, db on n1, mail on n2"."""
    nodes: dict[str, list[str]] = {}
    for name, entry in groups.items():
        nodes.setdefault(str(entry["owner"]), []).append(name)
    places = (msg("{names} on {node}", names=", ".join(names), node=node) for node, names in nodes.items())
    return msg("stops {groups}", groups=join(", ", places))


def run_request(session: Session, request: str, groups: Groups, timeout: float | None, changed: bool) -> None:
    """Send the request and, unless `timeout` (seconds) is None, wait for each group. Raises Failed, TimedOut."""
    begin = runtime.current().monotonic()
    stops = request != "start-cluster"
    text = send_request(session, request)
    session.record_change(changed)
    if timeout is None:
        session.print_result(text, {"ok": True, "text": text})
        return
    rows: dict[str, Any] = {}
    session.facts["groups"] = rows

    def report(goal: GroupGoal, outcome: GoalOutcome) -> None:
        took = round(outcome.ended_at - begin, 3)
        rows[goal.group] = {"ok": outcome.ok, "text": outcome.text, "elapsed_s": took}
        if outcome.ok:  # the error at the end has the failures
            session.report(msg("{text}, after {took:.1f} s", text=formatting.printable(outcome.text), took=took))

    goals = [GroupGoal("offline" if stops else "online", name, "", before) for name, before in groups.items()]
    with continues_after_interrupt(msg("the stop of the cluster") if stops else msg("the start of the cluster")):
        outcomes = await_outcomes(session, goals, begin + timeout, report).values()
    if failures := [outcome for outcome in outcomes if not outcome.ok]:
        remedies = [_FORCE_HINT if failure.code == STOP_ABORTED else failure.remedy for failure in failures]
        raise (TimedOut if any(failure.is_late for failure in failures) else Failed)(
            join("; ", (failure.text for failure in failures)),
            join("; ", dict.fromkeys(filter(None, remedies))) or msg("see 'sundog status'"),
        )
    took = max((outcome.ended_at for outcome in outcomes), default=runtime.current().monotonic()) - begin
    state = "stopped" if stops else "started"
    session.print_result(
        msg(
            "{text}, after {took:.1f} s",
            text=msg("the cluster is stopped") if stops else msg("the cluster is started"),
            took=took,
        ),
        {"ok": True, "state": state, "groups": rows, "elapsed_s": round(took, 3)},
    )


def send_request(session: Session, request: str) -> str:
    return session.control.request(request, "", "")

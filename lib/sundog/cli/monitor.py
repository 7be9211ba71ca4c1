"""`sundog monitor`: lists, tests and freezes monitors, and shows or replays their stored check results."""

from __future__ import annotations

import os
import time
from collections import Counter
from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, TypedDict

import click

from sundog.cli.parts import completion, maintenance, recovery_suspension
from sundog.cli.parts.command_context import EXITS, FAILED, Session, json_option, pass_session
from sundog.cli.parts.durations import parse_seconds
from sundog.cli.parts.maintenance import parse_duration_option
from sundog.durations import format_latency
from sundog.errors import SundogError
from sundog.messages import join, msg
from sundog.terminal import formatting
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.monitors import MonitorAnswersReply, MonitorReplayReply, MonitorTestReply, ReplayOutcome

    class MonitorName(TypedDict):
        """The fields that the command adds to a reply about one monitor."""

        group: str
        monitor: str

    class NamedTest(MonitorName, MonitorTestReply): ...

    class NamedAnswers(MonitorName, MonitorAnswersReply): ...

    class NamedReplay(MonitorName, MonitorReplayReply): ...


COLUMNS = ("GROUP", "MONITOR", "TYPE", "RESOURCE", "NODE", "STATE", "FOR", "TOOK", "ANSWER")
ACTIVE_CONFIG = "/etc/sundog/cluster.yaml"
#: The coordinator limits the wait itself, by the monitor's `within`, which is at most ten minutes.
REPLY_TIMEOUT_S = 700.0
SHOWN_FAILURES = 20


@click.group(epilog=EXITS)
def command() -> None:
    """List, test, tune or freeze monitors (health checks).

    A monitor is a health check that you define in cluster.yaml, such as an HTTP request or an SQL query. MONITOR is a
    name, or GROUP.NAME.

    \b
    Examples:
      sundog monitor list --json
      sundog monitor test shop-page --file cluster.yaml
      sundog monitor replay db.sql --within 20s --tries 2
    """


@command.command("list", epilog=EXITS)
@click.argument("group", default="", shell_complete=completion.complete_groups)
@json_option
@pass_session
def list_monitors(session: Session, group: str) -> None:
    """List the monitors and their latest check results.

    With GROUP, only the monitors of that group are listed.

    \b
    States:
      good     the health check passed
      bad      the health check failed
      unknown  the health check gave no result
      waiting  the health check has not run yet
      off      the group is not online

    \b
    Examples:
      sundog monitor list
      sundog monitor list --json | jq '.monitors[] | select(.state == "bad")'
    """
    answer = session.control.ask(op="monitors", group=group)
    monitors = answer["monitors"]
    rows = [
        (
            monitor["group"] or "-",
            monitor["monitor"],
            monitor["type"],
            monitor["resource"] or "-",
            monitor["node"] or "-",
            _describe_state(monitor) + (", " + msg("frozen") if monitor["frozen"] else ""),
            formatting.format_age(monitor["for_s"]) if monitor["node"] else "-",
            _format_duration(monitor["took_s"]),
            formatting.printable(monitor["said"]) or "-",
        )
        for monitor in monitors
    ]
    _print_result(
        session,
        answer,
        [
            formatting.table(COLUMNS, rows)
            if rows
            else msg("no monitors are configured; see docs/reference/monitors.md for examples"),
            *(
                msg(
                    "warning: {monitor} on {node}: {warning}",
                    monitor=recovery_suspension.label(monitor["group"], monitor["monitor"]),
                    node=monitor["node"],
                    warning=formatting.printable(monitor["warning"]),
                )
                for monitor in monitors
                if monitor.get("warning")
            ),
        ],
    )


@command.command(epilog=EXITS)
@click.argument("monitor", shell_complete=completion.complete_monitors)
@click.option(
    "--file",
    "-f",
    type=click.Path(),
    callback=completion.resolve_config_path,
    help=f"The configuration file that defines the monitor. It need not be applied yet.  [default: {ACTIVE_CONFIG}]",
)
@click.option(
    "--node",
    metavar="NODE",
    shell_complete=completion.complete_nodes,
    help="Run the check on this node, with the active configuration.",
)
@json_option
@pass_session
def test(session: Session, monitor: str, file: str | None, node: str | None) -> int:
    """Run a monitor's health check once, and print the result.

    MONITOR is a name, or GROUP.NAME. The check runs on this node unless you pass --node. Its result triggers no
    recovery action. The exit status is 0 only if the result is good, and clients can work.

    \b
    Examples:
      sundog monitor test shop-page --node n2
      sundog monitor test web.shop-page --file cluster.yaml --json
    """
    if file and node:
        raise click.UsageError(msg("--file and --node exclude each other: a file is tested on this node"))
    target = node or (None if file or os.access(ACTIVE_CONFIG, os.R_OK) else session.control.status()["node"])
    answer: NamedTest = (
        _query(session, "monitor-test", monitor, node=target)
        if target
        else _test_from_file(file or ACTIVE_CONFIG, monitor)
    )
    ok = answer["state"] == "good" and "unavailable" not in answer
    owner = "" if ok or node or not answer["group"] else _other_owner(session, answer["group"])
    _print_result(
        session,
        {**answer, "ok": ok},
        [
            msg(
                "{monitor}: {state} after {took_s:.3f} s: {result}",
                monitor=_monitor_label(answer),
                state=_describe_state(answer),
                took_s=answer["took_s"],
                result=formatting.printable(answer["said"]),
            ),
            *([msg("warning: {text}", text=formatting.printable(answer["warning"]))] if answer["warning"] else []),
            *(
                [
                    msg("{group} runs on {owner}, not on this host", group=answer["group"], owner=owner)
                    + ": "
                    + (msg("try the file there") if file else msg("add --node {owner}", owner=owner))
                ]
                if owner
                else []
            ),
        ],
    )
    return 0 if ok else FAILED


def _describe_state(result: Mapping[str, Any]) -> str:
    state = word(result["state"])
    is_blocked = "unavailable" in result and result["state"] != "bad"
    return msg("{state}, but clients cannot work", state=state) if is_blocked else state


def _other_owner(session: Session, group: str) -> str:
    """Return the node that runs the group, or "" if that is this node or is unknown."""
    try:
        status = session.control.status()
    except SundogError:
        return ""
    entry = status["groups"].get(group)
    return str(entry["owner"]) if entry and entry["state"] == "online" and entry["owner"] != status["node"] else ""


def _test_from_file(file: str, wanted: str) -> Any:
    """Run the monitor `wanted` from a configuration file in this process. Raises ConfigProblem."""
    from sundog.config.load import require_valid, validate_file
    from sundog.core.ledger.ledger import Ledger
    from sundog.monitord import check_fingerprints, single_check
    from sundog.resource import parameters
    from sundog.scripts.variables import ScriptVariables

    node = os.uname().nodename.split(".")[0]
    cluster = require_valid(validate_file(file, parameters())).at_node(node)
    monitors = {(name, member.name): member for name, group in cluster.groups.items() for member in group.monitors}
    monitors.update({("", member.name): member for member in cluster.monitors})
    group, name = recovery_suspension.resolve_name(wanted, list(monitors), "monitor", file)
    members = [monitors[group, member] for member in monitors[group, name].members or (name,)]
    verified = check_fingerprints.read_verified()
    variables = ScriptVariables(node, lambda: cluster, Ledger)
    results = {
        member.name: single_check.check_once(
            member.type,
            member.params,
            member.watch.within_s,
            member.zone,
            check_fingerprints.monitor_key(group, member) in verified,
            variables.for_monitor(group, member),
        )
        for member in members
    }
    return {"group": group, "monitor": name, **single_check.overall_result(monitors[group, name], results)}


@command.command(epilog=EXITS)
@click.argument("monitor", shell_complete=completion.complete_monitors)
@click.option(
    "--since",
    "since_s",
    default="6h",
    show_default=True,
    metavar="DURATION",
    callback=parse_duration_option,
    help="How far back to look.",
)
@click.option(
    "--points", default=24, show_default=True, type=click.IntRange(1, 2000), help="Number of intervals to show."
)
@json_option
@pass_session
def answers(session: Session, monitor: str, since_s: int, points: int) -> None:
    """Show the history of a monitor's check results.

    The period is divided into intervals. Each row shows the worst result and the slowest response of one interval.

    \b
    Example:
      sundog monitor answers db.sql --since 7d
    """
    answer: NamedAnswers = _query(session, "monitor-answers", monitor, since_s=since_s, points=points)
    rows = [
        (
            _format_time(point["time"]),
            point["node"],
            str(point["count"]),
            _describe_state(point),
            _format_duration(point["took_s"]),
            f"{100 * point['took_s'] / answer['within_s']:.0f} %",
        )
        for point in answer["points"]
    ]
    _print_result(
        session,
        answer,
        [
            formatting.table(("FROM", "NODE", "ANSWERS", "WORST", "SLOWEST", "OF LIMIT"), rows)
            if rows
            else msg("{monitor} has no stored check results in that period", monitor=_monitor_label(answer))
        ],
    )


def _parse_check_timeout(context: click.Context, option: click.Parameter, value: str | None) -> float | None:
    within_s = None if value is None else parse_seconds(context, option, value)
    if within_s is not None and not 1 <= within_s <= 600:
        raise click.BadParameter(msg("from 1s to 10m"), context, option)
    return within_s


@command.command(epilog=EXITS)
@click.argument("monitor", shell_complete=completion.complete_monitors)
@click.option(
    "--within",
    "within_s",
    metavar="DURATION",
    callback=_parse_check_timeout,
    help="Assume this timeout for each check.",
)
@click.option(
    "--tries", type=click.IntRange(1, 1000), help="Assume that this many consecutive failed checks trigger recovery."
)
@click.option(
    "--since",
    "since_s",
    default="28d",
    show_default=True,
    metavar="DURATION",
    callback=parse_duration_option,
    help="How far back to look.",
)
@json_option
@pass_session
def replay(session: Session, monitor: str, within_s: float | None, tries: int | None, since_s: int) -> None:
    """Show what other monitor settings would have triggered.

    The stored check results of all nodes are evaluated again, to show the restarts and failovers that they would have
    caused. Nothing is changed. The outcome is 'undecided' if a real restart happened before the new settings would have
    acted.

    \b
    Example:
      sundog monitor replay db.sql --within 20s --tries 2
    """
    answer: NamedReplay = _query(session, "monitor-replay", monitor, within_s=within_s, tries=tries, since_s=since_s)
    lines = [msg("{monitor} has no stored check results in that period", monitor=_monitor_label(answer))]
    if answer["answers"] and answer["first"] is not None:
        lines = [
            msg(
                "{monitor}: {answers} check results since {time}; the slowest good one took {duration}",
                monitor=_monitor_label(answer),
                answers=answer["answers"],
                time=_format_time(answer["first"]),
                duration=_format_duration(answer["slowest_s"]),
            ),
            *_format_replay(msg("as configured"), answer["present"]),
        ]
        lines += _format_replay(msg("as proposed"), answer["proposed"]) if within_s or tries else []
    _print_result(session, answer, lines)


def _format_replay(title: str, setting: ReplayOutcome) -> list[str]:
    failures = setting["failures"]
    actions = Counter(failure["action"] for failure in failures)
    counts = join(", ", (f"{count} x " + word(action) for action, count in actions.items()))
    return [
        "",
        msg(
            "{title} (within {within_s:g}s, tries {tries}): {counts}",
            title=title,
            within_s=setting["within_s"],
            tries=setting["tries"],
            counts=counts or msg("no failure"),
        ),
        *(
            ["  " + msg("the last {count}; --json has more", count=SHOWN_FAILURES)]
            if len(failures) > SHOWN_FAILURES
            else []
        ),
        *(
            msg(
                "  {time}  {node}  {action}: {why}",
                time=_format_time(failure["time"]),
                node=failure["node"],
                action=word(failure["action"]),
                why=failure["why"],
            )
            for failure in failures[-SHOWN_FAILURES:]
        ),
    ]


@command.command(epilog=EXITS)
@click.argument("monitor", shell_complete=completion.complete_monitors)
@recovery_suspension.suspension_options
def freeze(session: Session, monitor: str, reason: str, for_s: int) -> None:
    """Stop MONITOR from triggering recovery for a limited time.

    The health check keeps running, but a failure causes no restart and no failover. The freeze applies on all nodes,
    and 'sundog status' shows it until it ends.

    \b
    Example:
      sundog monitor freeze db.sql --for 2h --reason "bulk load"
    """
    recovery_suspension.send_request(session, "suspend", "monitor", monitor, reason=reason, for_s=for_s)


@command.command(epilog=EXITS)
@click.argument("monitor", shell_complete=completion.complete_monitors)
@maintenance.resume_options
def thaw(session: Session, monitor: str, ends_all: bool = False, reason: str = "") -> None:
    """End the freeze of MONITOR.

    If its health check is failing, recovery starts immediately.

    \b
    Example:
      sundog monitor thaw db.sql
    """
    recovery_suspension.send_request(
        session, "resume", "monitor", monitor, **maintenance.select_suspensions(ends_all, reason)
    )


def _query(session: Session, op: str, wanted: str, **params: Any) -> Any:
    group, monitor = recovery_suspension.resolve_active_name(session, "monitor", wanted)
    control = session.control
    control.answer_s = REPLY_TIMEOUT_S
    return {"group": group, "monitor": monitor, **control.ask(op=op, group=group, monitor=monitor, **params)}


def _print_result(session: Session, answer: Mapping[str, Any], lines: list[str]) -> None:
    missing = [
        msg("no results from {node}: {reason}", node=node, reason=formatting.printable(reason))
        for node, reason in answer.get("unreached", {}).items()
    ]
    session.print_result(join("\n", lines + missing), answer)


def _monitor_label(answer: MonitorName) -> str:
    return recovery_suspension.label(answer["group"], answer["monitor"])


def _format_duration(took_s: float | None) -> str:
    return "-" if took_s is None else format_latency(took_s)


def _format_time(at: float) -> str:
    return time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(at))

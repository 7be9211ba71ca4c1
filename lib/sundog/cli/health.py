"""`sundog health`: reports the cluster's health and problems, as a plugin for Nagios, Icinga and similar systems."""

from __future__ import annotations

import sys
from collections import Counter
from contextlib import suppress
from typing import TYPE_CHECKING

import click

from sundog import polling
from sundog.cli.parts import dialogue
from sundog.cli.parts.click_messages import describe_click_error
from sundog.cli.parts.command_context import Session, json_option, pass_session
from sundog.cli.parts.durations import parse_seconds
from sundog.control.client import Control, NoDaemon
from sundog.errors import SundogError
from sundog.health.problem_codes import CRITICAL, DEGRADED, OK, SEVERITIES, STOPPED
from sundog.language import ENGLISH, current_language
from sundog.language.translation import translate
from sundog.messages import join, msg
from sundog.terminal import problems
from sundog.terminal.formatting import printable
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.status import ClusterStatus


#: The states of the Monitoring Plugins guidelines. The index of each is its exit status.
PLUGIN_STATES = ("OK", "WARNING", "CRITICAL", "UNKNOWN")
EXIT_STATUSES = {OK: 0, DEGRADED: 1, STOPPED: 1, CRITICAL: 2}
EXIT_UNKNOWN = 3
_POLL_S = 0.5
EXITS = """\b
Exit status: 0 ok; 1 degraded, or stopped by an operator; 2 critical;
3 unknown: the coordinator does not answer, or the usage is wrong."""


class PluginUsageError(click.UsageError):
    """A monitoring system would read the usual status 2 of a usage error as critical."""

    exit_code = EXIT_UNKNOWN


class PluginCommand(click.Command):
    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        try:
            return super().parse_args(ctx, args)
        except click.UsageError as error:
            text = error.format_message() if current_language() == ENGLISH else describe_click_error(error)
            if not ctx.ensure_object(Session).json:
                dialogue.echo(plugin_line(EXIT_UNKNOWN, text))  # only standard output is shown there
            raise PluginUsageError(text, ctx) from error


def parse_plugin_timeout(context: click.Context, option: click.Parameter, value: str) -> float:
    """Plugins take their timeout as a plain number of seconds."""
    return parse_seconds(context, option, f"{value}s" if value.isdecimal() else value)


@click.command(cls=PluginCommand, epilog=EXITS)
@click.option("--all", "every", is_flag=True, help="List every problem, even if many have the same code.")
@click.option(
    "-t",
    "--timeout",
    default="10s",
    metavar="DURATION",
    callback=parse_plugin_timeout,
    show_default=True,
    help="How long to wait for the coordinator; a plain number is in seconds.",
)
@click.option(
    "--wait",
    "wait_s",
    metavar="DURATION",
    callback=lambda context, option, value: 0.0 if value is None else parse_plugin_timeout(context, option, value),
    help="Wait this long for the health 'ok', even if the coordinator is down meanwhile. Then report as usual.",
)
@json_option
@pass_session
def command(session: Session, every: bool, timeout: float, wait_s: float = 0.0) -> int:
    """Print the cluster's health for a monitoring system.

    The first line gives the health: ok, degraded, critical or stopped. The problems follow. Every node of a partition
    reports the same result. Output and exit status are those of a Nagios or Icinga plugin, with performance data after
    the '|'.

    \b
    Examples:
      sundog health
      sundog health --wait 10m
      sundog health --json | jq -r '.problems[].code'
    """
    try:
        status = _wait_for_health(session.path, timeout, wait_s)
    except SundogError as error:
        session.print_result(
            plugin_line(EXIT_UNKNOWN, str(error)),
            {**error.answer(), "health": "unknown", "problems": []},
        )
        return EXIT_UNKNOWN
    exit_status = EXIT_STATUSES.get(status["health"], EXIT_UNKNOWN)
    details = problems.format_problems(
        status["problems"], every, lambda problem: f"[{problem['severity']}] {problem['code']}: "
    )
    notices = status.get("notices", ())
    details += [f"[notice] {notice['code']}: " + problems.describe_notice(notice) for notice in notices]
    keys = ["cluster", "node", "health", "problems", "reports", *(["notices"] if notices else [])]
    first = f"{plugin_line(exit_status, format_summary(status))} | {performance_data(status)}"
    session.print_result(
        join("\n", [first, *(details if sys.stdout.isatty() else map(without_separator, details))]),
        {"ok": True, **{key: status.get(key) for key in keys}},
    )
    return exit_status


def _wait_for_health(path: str, timeout: float, wait_s: float) -> ClusterStatus:
    """Return the first status whose health is ok, or the status at the end of `wait_s`. Raises SundogError."""
    for _ in polling.attempts(wait_s, _POLL_S) if wait_s else ():
        with suppress(NoDaemon):
            status = fetch_status(path, timeout, brief=True)
            if status["health"] == OK:
                return status
    return fetch_status(path, timeout, brief=True)


def fetch_status(path: str, timeout: float, brief: bool = False) -> ClusterStatus:
    """Return a status that includes the health; with `brief`, only what this command prints. Raises SundogError."""
    return Control(path, timeout, message_ids=not brief or current_language() != ENGLISH).status(brief=brief)


def plugin_line(exit_status: int, text: str) -> str:
    return f"SUNDOG {PLUGIN_STATES[exit_status]} - {without_separator(printable(translate(text)))}"


def without_separator(text: str) -> str:
    """Whatever follows a '|' in a plugin's output is read as performance data.

    A shell refuses the replacement, so a command that is copied from the output cannot do something else.
    """
    return translate(text).replace("|", "(pipe)")


def format_summary(status: ClusterStatus) -> str:
    """Return the first line. A pager shows only this line, so it includes the worst problem."""
    counts = _counts(status)
    current = status["problems"]
    groups = msg(
        "{groups_serving} of {groups_wanted} groups serving",
        groups_serving=counts["groups_serving"],
        groups_wanted=counts["groups_wanted"],
    )
    if counts["groups_partial"]:
        groups += " " + msg("({count} in part)", count=counts["groups_partial"])
    if counts["groups_unknown"]:
        groups += " " + msg("({count} unknown)", count=counts["groups_unknown"])
    nodes = msg("{nodes_up} of {count} nodes up", nodes_up=counts["nodes_up"], count=len(status["nodes"]))
    if counts["nodes_unknown"] and "manager" in status:
        nodes += " " + msg("({count} unknown)", count=counts["nodes_unknown"])
    health = msg("cluster {cluster} is {health}", cluster=status["cluster"], health=word(status["health"]))
    text = translate(health + ": " + groups + ", " + nodes)
    if not current:
        return text
    more = " " + msg("(and {count} more)", count=len(current) - 1) if len(current) > 1 else ""
    return translate(text + "; " + translate(current[0]["message"]) + more)


def performance_data(status: ClusterStatus) -> str:
    """Return the performance data as label=value;warn;crit;min;max, without thresholds: the coordinator rates the
    health.
    """
    counts = _counts(status)
    severities = Counter(problem["severity"] for problem in status["problems"])
    return " ".join(
        [
            f"groups_serving={counts['groups_serving']};;;0;{counts['groups_wanted']}",
            f"nodes_up={counts['nodes_up']};;;0;{len(status['nodes'])}",
            *(f"problems_{severity}={severities[severity]};;;0" for severity in SEVERITIES),
        ]
    )


def _counts(status: ClusterStatus) -> dict[str, int]:
    wanted = [group for group in status["groups"].values() if group["wanted"] != "offline"]
    services = [group["service"] for group in wanted if "service" in group and group.get("serving") is False]
    return {
        "groups_partial": sum("serving" in service.get("applications", {}).values() for service in services),
        "groups_wanted": len(wanted),
        "groups_serving": sum(group.get("serving") is True for group in wanted),
        "groups_unknown": sum(group.get("serving") is None for group in wanted),
        "nodes_unknown": sum(node["state"] == "unknown" for node in status["nodes"].values()),
        "nodes_up": sum(node["state"] == "up" for node in status["nodes"].values()),
    }

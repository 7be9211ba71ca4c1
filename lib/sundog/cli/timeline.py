"""`sundog timeline`: shows how long each phase of a group's failovers and switchovers took."""

from __future__ import annotations

from collections.abc import Sequence
from datetime import datetime
from typing import TYPE_CHECKING, cast

import click

from sundog.cli.parts import completion
from sundog.cli.parts.command_context import EXITS, Failed, Session, json_option, pass_session
from sundog.control.client import NoDaemon, Refused
from sundog.durations import format_downtime, format_seconds
from sundog.incident import queries
from sundog.incident.failover_timeline import PHASE_KINDS, GroupMove, TimelinePhase, TimelineStep, from_plain
from sundog.incident.history_files import DIRECTORY
from sundog.language.translation import translate
from sundog.messages import join, msg
from sundog.procedures import _zone_names
from sundog.support.fetch_journal_entries import report_skipped
from sundog.terminal import formatting
from sundog.terminal.wide_text import display_width

if TYPE_CHECKING:
    from sundog.control.replies.history import TimelineReply

COLUMNS = ("WHEN", "FROM", "TO", *(kind.upper() for kind in PHASE_KINDS), "AWAY", "WHY")
#: The width of the chart when the output is not a terminal.
DEFAULT_WIDTH = 100
_TIME_WIDTH = 9


@click.command(epilog=EXITS)
@click.argument("group", metavar="GROUP|ZONE", shell_complete=completion.complete_groups_and_zones)
@click.option(
    "-n",
    "--moves",
    "count",
    type=click.IntRange(1, 1000),
    default=10,
    show_default=True,
    help="Number of most recent moves to show.",
)
@click.option(
    "--directory",
    default=DIRECTORY,
    show_default=True,
    metavar="PATH",
    help="The directory with the files 'history', 'chronicle' and 'journal', of this node or copied from another.",
)
@click.option(
    "--file",
    "files",
    multiple=True,
    metavar="FILE",
    shell_complete=completion.complete_files,
    help="Also read this journal file from another node.",
)
@json_option
@pass_session
def command(session: Session, group: str, count: int, directory: str, files: Sequence[str]) -> None:
    """Show how long the failovers and switchovers of GROUP took.

    The phases of the latest move are drawn as bars, followed by a table with the earlier moves. The time of each
    resource comes from the node where it stopped or started. A zone moves with its group, so ZONE stands for that.

    AWAY is the downtime: from the last good health check or heartbeat, or from the stop in a switchover, until the
    group served again. FIRST ANSWER is the time from the end of the start until all its monitors passed. It is empty
    for a group without monitors, or while that node is down.

    \b
    Examples:
      sundog timeline web
      sundog timeline web -n 50 --json
    """
    found = _zone_names.look_up(session, group) if directory == DIRECTORY else None
    if found and not _has_moves(session, group):
        group = found.zone.group
    answer = fetch_timeline(session, group, count) if directory == DIRECTORY and not files else None
    answer = answer or cast("TimelineReply", queries.timeline(directory, group, count, files))
    report_skipped(answer.get("skipped", []))
    if not answer["moves"]:
        with _zone_names.suggesting_zones(session, [group] if directory == DIRECTORY else ()):
            raise Failed(msg("no move of {group} is recorded", group=group), msg("'sundog status' lists the groups"))
    session.print_result(
        format_timeline(
            group, list(map(from_plain, answer["moves"])), formatting.terminal_size().width or DEFAULT_WIDTH
        ),
        {"ok": True, "group": group, **answer},
    )


def _has_moves(session: Session, group: str) -> bool:
    """Return whether the history knows a group of this name, which may have been removed."""
    try:
        return bool(session.control.ask(op="timeline", group=group, moves=1)["moves"])
    except Refused:
        return False


def fetch_timeline(session: Session, group: str, count: int) -> TimelineReply | None:
    """Return the timeline from the coordinator, or None if it is down."""
    try:
        return session.control.ask(op="timeline", group=group, moves=count)
    except NoDaemon:
        return None


def format_timeline(group: str, moves: Sequence[GroupMove], width: int) -> str:
    lines = [
        formatting.truncate(
            msg(
                "{group}, {start_time}, {route}: {why}",
                group=group,
                start_time=format_start_time(moves[-1]),
                route=describe_route(moves[-1]),
                why=translate(moves[-1].why),
            ),
            width,
        ),
        *draw_bars(moves[-1], width),
    ]
    rows = [
        (
            format_start_time(move),
            move.source or "-",
            move.target or "-",
            *(format_duration(move.lasted(kind)) for kind in PHASE_KINDS),
            _format_downtime(move),
            translate(move.why) or "-",
        )
        for move in reversed(moves)
    ]
    return join("\n", [*lines, "", formatting.table(COLUMNS, rows, cut=True)])


def _format_downtime(move: GroupMove) -> str:
    age = format_duration(move.away_s)
    return msg("at least {age}", age=age) if move.at_least and move.away_s else age


def describe_route(move: GroupMove) -> str:
    if not move.target:
        return msg("stops on {source}", source=move.source)
    return (
        msg("from {source} to {target}", source=move.source, target=move.target)
        if move.source
        else msg("starts on {target}", target=move.target)
    )


def format_start_time(move: GroupMove) -> str:
    return f"{datetime.fromtimestamp(move.phases[0].begin):%Y-%m-%d %H:%M:%S}"


def format_duration(seconds: float | None) -> str:
    if seconds is None:
        return "-"
    return format_seconds(seconds, 2) if seconds < 120 else format_downtime(seconds)


def draw_bars(move: GroupMove, width: int) -> list[str]:
    """Return the chart: a bar for each phase, followed by a bar for each of its resources."""
    rows: list[TimelinePhase | TimelineStep] = []
    for phase in move.phases:
        rows += [phase, *phase.steps]
    names = ["  " * (1 + isinstance(row, TimelineStep)) + formatting.printable(translate(row.text)) for row in rows]
    name_width = max(map(display_width, names))
    bar_width = max(width - name_width - _TIME_WIDTH - 3, formatting.MIN_LAST_COLUMN_WIDTH)
    begin = move.phases[0].begin
    scale = bar_width / max(move.phases[-1].end - begin, 0.001)
    lines = []
    for name, row in zip(names, rows):
        left = min(max(int((row.begin - begin) * scale), 0), bar_width - 1)
        length = min(max(round(row.took_s * scale), 1), bar_width - left)
        bar = " " * left + ("-" if isinstance(row, TimelineStep) else "=") * length
        lines.append(
            f"{formatting.pad(name, name_width)}  {bar.ljust(bar_width)} "
            f"{formatting.pad_left(format_duration(row.took_s), _TIME_WIDTH)}"
        )
    return lines

"""`sundog timeline`: how long each phase of a group's moves took, the last one as bars."""

from datetime import datetime
from typing import Any, Optional, Sequence, Union

import click

from sundog.cli.parts import names
from sundog.cli.parts.causes import is_older
from sundog.cli.parts.session import EXITS, Failed, Session, json_option, pass_session
from sundog.control.client import NoDaemon, Refused
from sundog.incident import queries
from sundog.incident.moves import KINDS, Move, Phase, Step, from_plain
from sundog.incident.read import DIRECTORY
from sundog.support.journals import report_skipped
from sundog.terminal import show

HEAD = ("WHEN", "FROM", "TO", *(kind.upper() for kind in KINDS), "AWAY", "WHY")
#: Of a pipe, which has no width.
WIDTH = 100
_TIME = 9


@click.command(epilog=EXITS)
@click.argument("group", shell_complete=names.groups)
@click.option(
    "-n",
    "--moves",
    "count",
    type=click.IntRange(1, 1000),
    default=10,
    show_default=True,
    help="How many of the last moves.",
)
@click.option(
    "--directory",
    default=DIRECTORY,
    show_default=True,
    metavar="PATH",
    help="The folder with history, chronicle and journal, of this host or copied from another.",
)
@click.option(
    "--file",
    "files",
    multiple=True,
    metavar="FILE",
    shell_complete=names.files,
    help="Read this journal of another host besides.",
)
@json_option
@pass_session
def command(session: Session, group: str, count: int, directory: str, files: Sequence[str]) -> None:
    """Show how GROUP moved and how long each phase took: the last move as bars, beside earlier ones.

    How long each resource took is asked of the host where it stopped or started. AWAY is the downtime: from the
    last good health check or heartbeat until the group was online again. FIRST ANSWER is the time from there until
    all its monitors were answered well; a group without monitors has none.

    \b
    Examples:
      sundog timeline web
      sundog timeline web -n 50 --json
    """
    answer = asked(session, group, count) if directory == DIRECTORY and not files else None
    answer = answer or queries.timeline(directory, group, count, files)
    report_skipped(answer.get("skipped", []))
    if not answer["moves"]:
        raise Failed(f"nothing is known of a move of {group}", "'sundog status' names the groups")
    session.say(
        told(group, list(map(from_plain, answer["moves"])), show.page().width or WIDTH),
        {"ok": True, "group": group, **answer},
    )


def asked(session: Session, group: str, count: int) -> Optional[dict[str, Any]]:
    """None where the coordinator is down, or of an earlier version."""
    try:
        return session.control.ask(op="timeline", group=group, moves=count)
    except NoDaemon:
        return None
    except Refused as error:
        if is_older(error):
            return None
        raise


def told(group: str, found: Sequence[Move], width: int) -> str:
    lines = [
        show.shortened(f"{group}, {when(found[-1])}, {whither(found[-1])}: {found[-1].why}", width),
        *bars(found[-1], width),
    ]
    rows = [
        (
            when(move),
            move.source or "-",
            move.target or "-",
            *(took(move.lasted(kind)) for kind in KINDS),
            took(move.away_s),
            move.why or "-",
        )
        for move in reversed(found)
    ]
    return "\n".join([*lines, "", show.table(HEAD, rows, cut=True)])


def whither(move: Move) -> str:
    if not move.target:
        return f"stops on {move.source}"
    return f"from {move.source} to {move.target}" if move.source else f"starts on {move.target}"


def when(move: Move) -> str:
    return f"{datetime.fromtimestamp(move.phases[0].begin):%Y-%m-%d %H:%M:%S}"


def took(seconds: Optional[float]) -> str:
    return "-" if seconds is None else f"{seconds:.2f} s" if seconds < 120 else show.age(seconds)


def bars(move: Move, width: int) -> list[str]:
    """A line for each phase, and below it one for each of its resources."""
    rows: list[Union[Phase, Step]] = []
    for phase in move.phases:
        rows += [phase, *phase.steps]
    names = ["  " * (1 + isinstance(row, Step)) + show.printable(row.text) for row in rows]
    room = max(width - max(map(len, names)) - _TIME - 3, show.LEAST)
    begin = move.phases[0].begin
    scale = room / max(move.phases[-1].end - begin, 0.001)
    lines = []
    for name, row in zip(names, rows):
        left = min(max(int((row.begin - begin) * scale), 0), room - 1)
        long = min(max(round(row.took_s * scale), 1), room - left)
        bar = " " * left + ("-" if isinstance(row, Step) else "=") * long
        lines.append(f"{name.ljust(max(map(len, names)))}  {bar.ljust(room)} {took(row.took_s).rjust(_TIME)}")
    return lines

"""`sundog balance`: show the moves that even out the load, and carry them out one by one."""

import sys
import time
from typing import Any, Mapping

import click

from sundog.cli.group import goes_on, wait_for
from sundog.cli.parts.durations import seconds
from sundog.cli.parts.loads import load
from sundog.cli.parts.previews import warn
from sundog.cli.parts.session import EXITS, Failed, Session, json_option, pass_session
from sundog.cli.parts.wait import Aim
from sundog.terminal import show
from sundog.terminal.overview import set_aside

_AGAIN = "no further move was begun; 'sundog balance' shows what is left"


@click.command(epilog=EXITS)
@click.option("--yes", is_flag=True, help="Carry out the moves without asking.")
@click.option("--dry-run", "-n", is_flag=True, help="Only show the moves.")
@click.option(
    "--timeout",
    default="5m",
    metavar="DURATION",
    callback=seconds,
    show_default=True,
    help="How long to wait for each move.",
)
@json_option
@pass_session
def command(session: Session, yes: bool, dry_run: bool, timeout: float) -> None:
    """Show the moves that would even out the load, and carry them out one by one.

    Groups that break a placement rule where they run come first. Each move stops its group for a moment, so you are
    asked at a terminal; elsewhere nothing moves without --yes. The first move that fails ends the command.

    \b
    Examples:
      sundog balance
      sundog balance --yes
    """
    planned = session.control.ask(op="balance")["balance"]
    done: list[dict[str, Any]] = []
    session.record_change(False)
    session.facts["done"] = done
    if not session.json:
        session.say(text(planned), None)
    warn(session, [name for move in planned["moves"] for name in party(move)])
    asks = not session.json and sys.stdin.isatty()
    if not planned["moves"]:
        notes = [f"note: {line}" for line in set_aside(session.control.status())]
        last = "\n".join(["No move would even out the load.", *notes])
    elif dry_run or not (yes or (asks and click.confirm("Move them now?", err=True))):
        last = "Nothing was moved; 'sundog balance --yes' does it."
    else:
        for move in planned["moves"]:
            took_s = carry_out(session, move, timeout)
            done.append({**move, "elapsed_s": round(took_s, 3)})
            if not session.json:
                session.say(f"{', '.join(party(move))}: online on {move['to']}, after {took_s:.1f} s", None)
        last = "All moves are done."
    session.say(last, {"ok": True, **planned, "done": done})


def party(move: Mapping[str, Any]) -> list[str]:
    return [move["group"], *move["with"]]


def text(planned: Mapping[str, Any]) -> str:
    if not planned["moves"]:
        return show.table(("NODE", "LOAD"), [(name, load(one)) for name, one in planned["before"].items()])
    moves = [(", ".join(party(move)), move["from"], move["to"], move["why"]) for move in planned["moves"]]
    nodes = [(name, load(one), load(planned["after"][name])) for name, one in planned["before"].items()]
    return f"{show.table(('GROUP', 'FROM', 'TO', 'WHY'), moves)}\n\n{show.table(('NODE', 'NOW', 'AFTER'), nodes)}"


def carry_out(session: Session, move: Mapping[str, Any], timeout: float) -> float:
    """One move, until its groups are online; returns the seconds that it took. Raises Failed or TimedOut."""
    begin = time.monotonic()
    with session.control.open(op="watch") as lines:
        before = session.control.status()["groups"]
        if not before.keys() >= set(party(move)) or before[move["group"]]["owner"] != move["from"]:
            raise Failed(f"{move['group']} has changed since the moves were planned", _AGAIN)
        session.control.request("move", move["group"], move["to"])
        session.record_change()
        for name in party(move):
            with goes_on(f"the move of {name}, and no other,"):
                end = wait_for(session, Aim("move", name, move["to"], before[name]), lines, begin + timeout)
            if not end.ok:
                raise Failed(end.text, _AGAIN)
    return time.monotonic() - begin

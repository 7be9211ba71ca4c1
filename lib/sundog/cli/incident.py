"""`sundog incident`: what has happened, with its cause and the downtime of each group."""

import contextlib
import os
from typing import Any

import click

from sundog.cli.parts.session import EXITS, Session, json_option, pass_session
from sundog.control.client import Control
from sundog.errors import ConfigProblem, SundogError
from sundog.incident import queries, words
from sundog.incident.read import DIRECTORY
from sundog.language import local
from sundog.support.journals import report_skipped
from sundog.terminal import show

#: The files are read as they are if the coordinator has not brought them up to date by then.
_FETCH_S = 6.0
HEAD = ("ID", "BEGAN", "LASTED", "WHAT", "CAUSE")
from_directory = click.option(
    "--directory",
    default=DIRECTORY,
    show_default=True,
    metavar="PATH",
    help="The folder with history and chronicle, of this host or copied from another.",
)


@click.group(epilog=EXITS)
def command() -> None:
    """See what has happened to the cluster: hosts lost, groups moved or down, and what to do.

    Every node has the same incidents. Root can read them while this host's coordinator is down.

    \b
    Examples:
      sundog incident list --json
      sundog incident show
    """


@command.command("list", epilog=EXITS)
@click.option("-n", "--lines", type=click.IntRange(1), default=20, show_default=True, help="How many of the last.")
@click.option("--planned", is_flag=True, help="List planned work too: switchovers, drains, orderly shutdowns.")
@from_directory
@json_option
@pass_session
def list_incidents(session: Session, lines: int, planned: bool, directory: str) -> None:
    """List the last incidents, the latest at the end.

    \b
    Examples:
      sundog incident list -n 5
      sundog incident list --planned
      sundog incident list --json | jq '.incidents[] | select(.ended | not) | .headline'
    """
    answer = _found(session, directory, lines, planned=planned)
    found = answer["incidents"]
    rows = [(one["id"], show.clock(one["began"]), one["lasted"], one["headline"], one["cause"]) for one in found]
    session.say(show.table(HEAD, rows) if rows else "there has been none", {"ok": True, **answer})


@command.command("show", epilog=EXITS)
@click.argument("incident", required=False)
@from_directory
@json_option
@pass_session
def show_incident(session: Session, incident: str, directory: str) -> None:
    """Tell all of an incident, by its id; of the latest without one.

    \b
    Examples:
      sundog incident show
      sundog incident show 417 --json
    """
    answer = _found(session, directory, 1, incident or "")
    if not answer["incidents"]:
        raise ConfigProblem("there has been no incident", "'sundog log' has what the coordinators did")
    one = answer["incidents"][0]
    session.say(
        f"{one['headline']}\n\n{words.told(one, local)}".rstrip(),
        {"ok": True, "incident": one, "skipped": answer["skipped"]},
    )


def _found(session: Session, directory: str, lines: int, wanted: str = "", planned: bool = False) -> dict[str, Any]:
    """The coordinator reads the files for a user who may not."""
    if directory == DIRECTORY and os.geteuid() != 0:
        answer = session.control.ask(op="incidents", lines=lines, id=wanted, planned=planned)
    else:
        if directory == DIRECTORY:
            with contextlib.suppress(SundogError):
                Control(session.path, _FETCH_S).ask(op="history-fetch")
        answer = queries.incidents(directory, lines, wanted, planned=planned)
    report_skipped(answer.get("skipped", []))
    return {"incidents": answer["incidents"], "skipped": answer.get("skipped", [])}

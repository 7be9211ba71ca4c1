"""`sundog incident`: what has happened, told as one story each time: its cause, how long each group was away."""
import os
from typing import Any, Dict, List

import click

from sundog.cli.parts import show
from sundog.cli.parts.session import EXITS, Session, json_option, pass_session
from sundog.errors import ConfigProblem
from sundog.incident import queries, words
from sundog.incident.read import DIRECTORY
from sundog.language import local

HEAD = ("ID", "BEGAN", "LASTED", "WHAT", "CAUSE")
from_directory = click.option("--directory", default=DIRECTORY, show_default=True, metavar="PATH",
                              help="The folder with the chronicle, of this host or copied from another.")


@click.group(epilog=EXITS)
def command() -> None:
    """See what has happened to the cluster: hosts lost, groups moved or down, and what to do.

    It is read from this host's files, also while its coordinator is down.

    \b
    Examples:
      sundog incident list --json
      sundog incident show
    """


@command.command("list", epilog=EXITS)
@click.option("-n", "--lines", type=click.IntRange(1), default=20, show_default=True, help="How many of the last.")
@from_directory
@json_option
@pass_session
def list_incidents(session: Session, lines: int, directory: str) -> None:
    """List the last incidents, the latest at the end.

    \b
    Examples:
      sundog incident list -n 5
      sundog incident list --json | jq '.incidents[] | select(.asked | not) | .headline'
    """
    found = _found(session, directory, lines)
    rows = [(one["id"], show.clock(one["began"]), one["lasted"], one["headline"], one["cause"]) for one in found]
    session.say(show.table(HEAD, rows) if rows else "there has been none", {"ok": True, "incidents": found})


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
    found = _found(session, directory, 1, incident or "")
    if not found:
        raise ConfigProblem("there has been no incident", "'sundog log' has what the coordinators did")
    one = found[0]
    session.say(f"{one['headline']}\n\n{words.told(one, local)}".rstrip(), {"ok": True, "incident": one})


def _found(session: Session, directory: str, lines: int, wanted: str = "") -> List[Dict[str, Any]]:
    """The coordinator reads the files for a user who may not."""
    if directory == DIRECTORY and os.geteuid() != 0:
        return list(session.control.ask(op="incidents", lines=lines, id=wanted)["incidents"])
    return list(queries.incidents(directory, lines, wanted)["incidents"])

"""`sundog event`: the events between this cluster and those that it has links with."""

import time

import click

from sundog.cli.parts.progress import Progress
from sundog.cli.parts.session import EXITS, Failed, Session, TimedOut, json_option, pass_session
from sundog.control.asker import asker
from sundog.terminal import show
from sundog.terminal.overview import when

HEAD = ("WHEN", "CLUSTER", "EVENT", "STATE", "RESULT")
GOES_ON = "it is sent again for a day; 'sundog event list' follows it"
_POLL_S = 0.2


@click.group(epilog=EXITS)
def command() -> None:
    """Send events to linked clusters, and see what became of them.

    \b
    Examples:
      sundog event send shop db-moved
      sundog event list --json
    """


@command.command("list", epilog=EXITS)
@click.option("-n", "--lines", type=click.IntRange(1), default=20, show_default=True, help="How many of the last.")
@json_option
@pass_session
def list_events(session: Session, lines: int) -> None:
    """List the events sent and received in the last three days, as this host knows them.

    \b
    Examples:
      sundog event list
      sundog event list --json | jq '.events[] | select(.state == "waiting")'
    """
    answer = session.control.ask(op="events", lines=lines)
    rows = [
        (when(one["time"]), f"{one['direction']} {one['link']}", one["event"], one["state"], one["text"] or "-")
        for one in answer["events"]
    ]
    session.say(show.table(HEAD, rows) if rows else "there has been no event", answer)


@command.command("send", epilog=EXITS)
@click.argument("cluster")
@click.argument("event")
@click.option("--id", "name", default="", metavar="ID", help="Sent again with this id, it is not carried out again.")
@click.option(
    "--timeout",
    type=click.FloatRange(0),
    default=60,
    show_default=True,
    metavar="SECONDS",
    help="How long to wait for the result.",
)
@click.option("--no-wait", is_flag=True, help="End when the event is queued.")
@json_option
@pass_session
def send(session: Session, cluster: str, event: str, name: str, timeout: float, no_wait: bool) -> None:
    """Send EVENT to the linked CLUSTER, and wait until that has carried it out.

    \b
    Examples:
      sundog event send shop db-moved
      sundog event send shop prices-loaded --id 2026-12-21 --no-wait --json
    """
    answer = session.control.ask(op="event-send", link=cluster, event=event, id=name, by=asker())
    name = session.facts["id"] = answer["id"]
    session.record_change(answer.get("changed", True))  # An earlier coordinator does not say.
    try:
        text = "queued" if no_wait else _result(session, cluster, event, name, time.monotonic() + timeout)
    except KeyboardInterrupt:
        raise Failed("interrupted", GOES_ON) from None
    session.say(f"{cluster}: {text}", {"ok": True, "id": name, "text": text})


def _result(session: Session, cluster: str, event: str, name: str, until: float) -> str:
    """Raises Failed, TimedOut."""
    with Progress() as progress:
        while True:
            row = next(
                (
                    one
                    for one in session.control.ask(op="events", id=name, lines=1000)["events"]
                    if (one["direction"], one["link"], one["event"]) == ("to", cluster, event)
                ),
                None,
            )
            if row is None or row["state"] == "failed":
                raise Failed(f"{cluster}: {row['text'] if row else 'this host knows the event no more'}")
            if row["state"] == "done":
                return str(row["text"])
            step = f"event {event} waits: {row['text'] or _hindrance(session, cluster)}"
            if time.monotonic() >= until:
                raise TimedOut(step, GOES_ON)
            progress.step(step)
            time.sleep(_POLL_S)


def _hindrance(session: Session, cluster: str) -> str:
    """Events go in order, so only the first that waits has been tried."""
    for one in session.control.ask(op="events", lines=1000)["events"]:
        if (one["direction"], one["link"], one["state"]) == ("to", cluster, "waiting") and one["text"]:
            return f"the earlier event {one['event']} is held up: {one['text']}"
    return f"{cluster} has not answered yet"

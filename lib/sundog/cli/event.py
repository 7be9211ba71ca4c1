"""`sundog event`: sends events to remote clusters, and lists the events that were exchanged."""

import click

from sundog import polling
from sundog.cli.parts.command_context import EXITS, Failed, Session, TimedOut, json_option, pass_session
from sundog.cli.parts.progress import Progress
from sundog.control.audit_user_name import current_user_label
from sundog.messages import msg
from sundog.terminal import formatting
from sundog.terminal.status_overview import format_time

COLUMNS = ("WHEN", "CLUSTER", "EVENT", "STATE", "RESULT")
RETRY_NOTICE = msg("delivery is retried for a day; follow it with 'sundog event list'")
_POLL_S = 0.2


@click.group(epilog=EXITS)
def command() -> None:
    """Send events to remote clusters, or list past events.

    Remote clusters are configured under cluster_links in cluster.yaml.

    \b
    Examples:
      sundog event send shop db-moved
      sundog event list --json
    """


@command.command("list", epilog=EXITS)
@click.option(
    "-n", "--lines", type=click.IntRange(1), default=20, show_default=True, help="Number of most recent events to show."
)
@json_option
@pass_session
def list_events(session: Session, lines: int) -> None:
    """List the events sent and received in the last three days.

    The list shows the events that this node knows of.

    \b
    Examples:
      sundog event list
      sundog event list --json | jq '.events[] | select(.state == "waiting")'
    """
    answer = session.control.ask(op="events", lines=lines)
    rows = [
        (
            format_time(event["time"]),
            (msg("to {cluster}") if event["direction"] == "to" else msg("from {cluster}")).format(
                cluster=event["link"]
            ),
            event["event"],
            event["state"],
            event["text"] or "-",
        )
        for event in answer["events"]
    ]
    session.print_result(formatting.table(COLUMNS, rows) if rows else msg("no events are recorded"), answer)


@command.command("send", epilog=EXITS)
@click.argument("cluster")
@click.argument("event")
@click.option(
    "--id",
    "name",
    default="",
    metavar="ID",
    help="A unique ID. An event that is sent again with the same ID is executed only once.",
)
@click.option(
    "--timeout",
    type=click.FloatRange(0),
    default=60,
    show_default=True,
    metavar="SECONDS",
    help="How long to wait for the result.",
)
@click.option("--no-wait", is_flag=True, help="Return as soon as the event is queued.")
@json_option
@pass_session
def send(session: Session, cluster: str, event: str, name: str, timeout: float, no_wait: bool) -> None:
    """Send EVENT to the remote CLUSTER, and wait for the result.

    \b
    Examples:
      sundog event send shop db-moved
      sundog event send shop prices-loaded --id 2026-12-21 --no-wait --json
    """
    answer = session.control.ask(op="event-send", link=cluster, event=event, id=name, by=current_user_label())
    name = session.facts["id"] = answer["id"]
    session.record_change(answer["changed"])
    try:
        text = msg("queued") if no_wait else _wait_for_result(session, cluster, event, name, timeout)
    except KeyboardInterrupt:
        raise Failed(msg("interrupted"), RETRY_NOTICE) from None
    session.print_result(msg("{cluster}: {text}", cluster=cluster, text=text), {"ok": True, "id": name, "text": text})


def _wait_for_result(session: Session, cluster: str, event: str, name: str, timeout_s: float) -> str:
    """Wait until the remote cluster has executed the event, and return its result. Raises Failed, TimedOut."""
    with Progress() as progress:
        for _ in polling.attempts(timeout_s, _POLL_S):
            row = next(
                (
                    entry
                    for entry in session.control.ask(op="events", id=name, lines=1000)["events"]
                    if (entry["direction"], entry["link"], entry["event"]) == ("to", cluster, event)
                ),
                None,
            )
            if row is None or row["state"] == "failed":
                raise Failed(
                    msg(
                        "{cluster}: {text}",
                        cluster=cluster,
                        text=row["text"] if row else msg("this node no longer has a record of the event"),
                    )
                )
            if row["state"] == "done":
                return str(row["text"])
            step = msg(
                "event {event} waits: {text}", event=event, text=row["text"] or _find_delay_reason(session, cluster)
            )
            progress.step(step)
        raise TimedOut(step, RETRY_NOTICE)


def _find_delay_reason(session: Session, cluster: str) -> str:
    """Return why an event is waiting. Events are sent in order, so only the first one in the queue has been tried."""
    for entry in session.control.ask(op="events", lines=1000)["events"]:
        if (entry["direction"], entry["link"], entry["state"]) == ("to", cluster, "waiting") and entry["text"]:
            return msg("the earlier event {event} is held up: {text}", event=entry["event"], text=entry["text"])
    return msg("{cluster} has not answered yet", cluster=cluster)

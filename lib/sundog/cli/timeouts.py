"""`sundog timeouts`: longer time-outs for a while."""

import click

from sundog.cli.parts import names
from sundog.cli.parts.maintenance import lasting
from sundog.cli.parts.session import EXITS, Session, json_option, pass_session
from sundog.cli.parts.stretch import FACTOR, find_stretch, stretched, timeouts_of
from sundog.terminal.overview import maintenance


@click.group(epilog=EXITS)
def command() -> None:
    """Stretch time-outs for a while, or show them.

    \b
    Examples:
      sundog timeouts stretch 3 --for 2h
      sundog timeouts show --json
    """


@command.command(epilog=EXITS)
@click.argument("factor", type=FACTOR)
@click.argument("group", default="", shell_complete=names.groups)
@click.option(
    "--for", "for_s", required=True, metavar="DURATION", callback=lasting, help="When it ends by itself: 30m, 4h."
)
@click.option("--reason", default="", metavar="TEXT", help="Why; shown in every status until it is over.")
@json_option
@pass_session
def stretch(session: Session, factor: float, group: str, for_s: int, reason: str) -> None:
    """Make time-outs FACTOR times as long, while all groups run.

    Heartbeats, methods and monitors get that much more time on all hosts, so a failover takes longer too. With GROUP
    only that group's methods and monitors do. FACTOR is from 1 to 100, and replaces an earlier one.

    \b
    Examples:
      sundog timeouts stretch 3 --for 2h --reason "storage firmware"
      sundog timeouts stretch 10 --for 30m db
    """
    changed = factor > 1 or ends_stretch(session, group)
    text = stretched(session, factor, for_s, group, reason)
    session.record_change(changed)
    now = timeouts_of(session.control.status())
    more = "" if group else f"; a silent host loses its groups after {now['wait_s']:g} s"
    session.say(text + more, {"ok": True, "text": text, **now})


@command.command(epilog=EXITS)
@click.argument("group", default="", shell_complete=names.groups)
@json_option
@pass_session
def reset(session: Session, group: str) -> None:
    """End the stretch of the cluster, or that of GROUP, now.

    Takeovers wait the longer time until the last long lease has run out.

    \b
    Examples:
      sundog timeouts reset
      sundog timeouts reset db
    """
    changed = ends_stretch(session, group)
    text = stretched(session, 1, 0, group)
    session.record_change(changed)
    others = [
        one for one in session.control.status().get("maintenance", ()) if "factor" in one and one["group"] != group
    ]
    session.say(
        "\n".join([text, *(f"note: {line}" for line in maintenance({"maintenance": others}))]),
        {"ok": True, "text": text},
    )


@command.command(epilog=EXITS)
@json_option
@pass_session
def show(session: Session) -> None:
    """Show the heartbeat time-out in force, and what is stretched.

    \b
    Examples:
      sundog timeouts show
      sundog timeouts show --json | jq .wait_s
    """
    status = session.control.status()
    now = timeouts_of(status)
    rows = [one for one in status.get("maintenance", ()) if "factor" in one]
    head = f"timing.timeout is {now['timeout_s']:g} s; a silent host loses its groups after {now['wait_s']:g} s"
    if now["wait_s"] > now["lease_s"]:
        head += ", until the last long lease is over"
    session.say(
        "\n".join([head, *(maintenance({"maintenance": rows}) or ["nothing is stretched"])]), {**now, "stretches": rows}
    )


def ends_stretch(session: Session, group: str) -> bool:
    """Is there a stretch to end? Only --json needs to know, so only it asks."""
    return session.json and find_stretch(session.control.status(), group) is not None

"""`sundog timeouts`: sets, resets and shows a temporary timeout multiplier."""

import click

from sundog.cli.parts import completion
from sundog.cli.parts.command_context import EXITS, Session, json_option, pass_session
from sundog.cli.parts.maintenance import parse_duration_option
from sundog.cli.parts.timeout_multiplier import FACTOR, find_multiplier, set_multiplier, timeouts_of
from sundog.messages import join, msg
from sundog.terminal.status_overview import describe_records, long_lease_lines


@click.group(epilog=EXITS)
def command() -> None:
    """Lengthen timeouts for a limited time, or show them.

    \b
    Examples:
      sundog timeouts stretch 3 --for 2h
      sundog timeouts show --json
    """


@command.command(epilog=EXITS)
@click.argument("factor", type=FACTOR)
@click.argument("group", default="", shell_complete=completion.complete_groups)
@click.option(
    "--for",
    "for_s",
    required=True,
    metavar="DURATION",
    callback=parse_duration_option,
    help="How long the multiplier applies, such as 30m or 4h.",
)
@click.option(
    "--reason", default="", metavar="TEXT", help="The reason, which 'sundog status' shows until the multiplier expires."
)
@json_option
@pass_session
def stretch(session: Session, factor: float, group: str, for_s: int, reason: str) -> None:
    """Multiply timeouts by FACTOR, while groups keep running.

    The multiplier applies to heartbeats, start and stop methods, and health checks on all nodes, so a failover also
    takes longer. With GROUP it applies only to the methods and health checks of that group. FACTOR is from 1 to 100,
    and replaces an earlier multiplier.

    \b
    Examples:
      sundog timeouts stretch 3 --for 2h --reason "storage firmware"
      sundog timeouts stretch 10 --for 30m db
    """
    changed = factor > 1 or has_multiplier_to_remove(session, group)
    text = set_multiplier(session, factor, for_s, group, reason)
    session.record_change(changed)
    now = timeouts_of(session.control.status())
    more = "" if group else "; " + msg("the groups of a silent node fail over after {wait_s:g} s", wait_s=now["wait_s"])
    session.print_result(text + more, {"ok": True, "text": text, **now})


@command.command(epilog=EXITS)
@click.argument("group", default="", shell_complete=completion.complete_groups)
@json_option
@pass_session
def reset(session: Session, group: str) -> None:
    """Remove the timeout multiplier of the cluster, or of GROUP.

    The longer heartbeat timeout can remain in effect for a while afterwards. 'sundog timeouts show' reports this.

    \b
    Examples:
      sundog timeouts reset
      sundog timeouts reset db
    """
    changed = has_multiplier_to_remove(session, group)
    text = set_multiplier(session, 1, 0, group)
    session.record_change(changed)
    others = [
        entry
        for entry in session.control.status().get("maintenance", ())
        if "factor" in entry and entry["group"] != group
    ]
    session.print_result(
        join("\n", [text, *(msg("note: {text}", text=line) for line in describe_records(others))]),
        {"ok": True, "text": text},
    )


@command.command(epilog=EXITS)
@json_option
@pass_session
def show(session: Session) -> None:
    """Show the current heartbeat timeout and any multipliers.

    \b
    Examples:
      sundog timeouts show
      sundog timeouts show --json | jq .wait_s
    """
    status = session.control.status()
    now = timeouts_of(status)
    rows = [entry for entry in status.get("maintenance", ()) if "factor" in entry]
    head = msg(
        "timing.timeout is {timeout_s:g} s; the groups of a silent node fail over after {wait_s:g} s",
        timeout_s=now["timeout_s"],
        wait_s=now["wait_s"],
    )
    if now["wait_s"] > now["lease_s"]:
        head = msg("{text}, until the last long lease has expired", text=head)
    session.print_result(
        join(
            "\n", [head, *long_lease_lines(status), *(describe_records(rows) or [msg("no timeout multiplier is set")])]
        ),
        {**now, "stretches": rows},
    )


def has_multiplier_to_remove(session: Session, group: str) -> bool:
    """Return whether a multiplier is set. Only --json needs the result, so the status is fetched only then."""
    return session.json and find_multiplier(session.control.status(), group) is not None

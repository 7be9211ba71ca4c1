"""`sundog alert`: who is told of incidents, and whether that works."""

import os
from typing import Any, Optional

import click

from sundog.alertd import report
from sundog.cli.parts import names
from sundog.cli.parts.session import EXITS, FAILED, Session, json_option, pass_session
from sundog.control.client import TEST_S, Control, NoDaemon
from sundog.incident.read import DIRECTORY
from sundog.terminal import show

IN_FORCE = "/etc/sundog/cluster.yaml"
HEAD = ("ALERT", "TYPE", "TELLS OF", "WAITING", "TROUBLE")


@click.group(epilog=EXITS)
def command() -> None:
    """See who is told of incidents, and try it.

    \b
    Examples:
      sundog alert list --json
      sundog alert test
    """


@command.command("list", epilog=EXITS)
@json_option
@pass_session
def list_alerts(session: Session) -> None:
    """List the alerts, with the messages that wait on any host and why they could not be sent.

    \b
    Examples:
      sundog alert list
      sundog alert list --json | jq '.alerts[] | select(.waiting > 0)'
    """
    try:
        answer = session.control.ask(op="alerts")
    except NoDaemon:
        answer = {"ok": True, "alerts": _from_files()}
    found = answer["alerts"]
    rows = [
        (
            one["alert"],
            one["type"],
            _topics(one),
            str(one["waiting"]),
            one["trouble"] or (f"none; {one['held']} held back: the same was told lately" if one.get("held") else "-"),
        )
        for one in found
    ]
    session.say(show.table(HEAD, rows) if rows else "there is no alert: docs/reference/alerts.md has examples", answer)
    _warn(
        session,
        [
            f"alertd does not work on {node}; see 'sundog health'"
            for node, state in answer.get("senders", {}).items()
            if state in (report.SILENT, report.FAILING)
        ],
    )


@command.command("test", epilog=EXITS)
@click.argument("alert", required=False)
@click.option(
    "--file",
    "-f",
    default=IN_FORCE,
    show_default=True,
    type=click.Path(),
    callback=names.exported_file,
    help="The configuration that has it, applied or not.",
)
@json_option
@pass_session
def test(session: Session, alert: Optional[str], file: str) -> int:
    """Send a test message from this host, by one alert or by all. Whoever gets it sees that it is a test.

    It fails if a receiver does not take the message, or if no node has a working alertd to send real alerts.

    \b
    Examples:
      sundog alert test
      sundog alert test ops --file cluster.yaml --json
    """
    if file == IN_FORCE and os.geteuid() != 0:
        answer = Control(session.path, TEST_S).ask(op="alert-test", alert=alert or "")
    else:
        from sundog.alertd.testing import send_tests

        answer = send_tests(file, alert or "", DIRECTORY, session.path)
    results = answer["alerts"]
    warnings = answer.get("warnings", [])
    ok = all(one["ok"] for one in results)
    lines = [
        f"{one['alert']}: {'sent' if one['ok'] else show.printable(one['error'])}"
        + (f" ({one['hint']})" if one["hint"] else "")
        for one in results
    ]
    session.say("\n".join(lines), {"ok": ok, "alerts": results, "warnings": warnings})
    _warn(session, warnings)
    return 0 if ok else FAILED


def _topics(row: dict[str, Any]) -> str:
    return f"ping every {row['ping_s']:g} s" if row.get("ping_s") else " ".join(row["when"] + row["groups"]) or "all"


def _warn(session: Session, warnings: list[str]) -> None:
    for warning in () if session.json else warnings:
        click.echo(f"warning: {warning}", err=True)


def _from_files() -> list[dict[str, Any]]:
    from sundog.alertd.queue import PLACE, summary
    from sundog.config.load import load
    from sundog.resource import parameters

    return summary(os.path.join(DIRECTORY, PLACE), load(IN_FORCE, parameters()).alerts)

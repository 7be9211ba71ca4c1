"""`sundog alert`: lists the configured alerts, and sends test messages."""

from __future__ import annotations

import os
from typing import TYPE_CHECKING, Any, cast

import click

from sundog.alertd import status_report
from sundog.cli.parts import completion, dialogue
from sundog.cli.parts.command_context import EXITS, FAILED, Session, json_option, pass_session
from sundog.control.audit_user_name import current_user_label
from sundog.control.client import FENCE_TEST_TIMEOUT_S, PACEMAKER_FILE, Control, NoDaemon
from sundog.incident.history_files import DIRECTORY
from sundog.messages import join, msg
from sundog.terminal import formatting

if TYPE_CHECKING:
    from sundog.control.replies.alerts import AlertRow, AlertsReply, AlertTestReply

ACTIVE_CONFIG = "/etc/sundog/cluster.yaml"
COLUMNS = ("ALERT", "TYPE", "TELLS OF", "WAITING", "TROUBLE")


@click.group(epilog=EXITS)
def command() -> None:
    """List the alerts, or send a test message.

    An alert sends notifications about incidents and problems, for example by mail, SNMP or webhook.

    \b
    Examples:
      sundog alert list --json
      sundog alert test
    """


@command.command("list", epilog=EXITS)
@json_option
@pass_session
def list_alerts(session: Session) -> None:
    """List the alerts, their queued messages and delivery errors.

    TELLS OF shows the kinds of message and the groups that the alert is limited to. WAITING counts the queued messages
    of all nodes. TROUBLE shows why they could not be sent.

    \b
    Examples:
      sundog alert list
      sundog alert list --json | jq '.alerts[] | select(.waiting > 0)'
    """
    try:
        answer = session.control.ask(op="alerts")
    except NoDaemon:
        if os.path.exists(PACEMAKER_FILE):
            raise
        answer = cast("AlertsReply", {"ok": True, "alerts": _read_queue_summary()})
    alerts = answer["alerts"]
    rows = [
        (
            alert["alert"],
            alert["type"],
            _format_topics(alert),
            str(alert["waiting"]),
            _format_trouble(alert),
        )
        for alert in alerts
    ]
    session.print_result(
        formatting.table(COLUMNS, rows)
        if rows
        else msg("no alerts are configured; see docs/reference/alerts.md for examples"),
        answer,
    )
    _print_warnings(
        session,
        [
            msg("alertd is not working on {node}; see 'sundog health'", node=node)
            for node, state in answer.get("senders", {}).items()
            if state in (status_report.SILENT, status_report.FAILING)
        ],
    )


@command.command("test", epilog=EXITS)
@click.argument("alert", required=False)
@click.option(
    "--file",
    "-f",
    default=ACTIVE_CONFIG,
    show_default=True,
    type=click.Path(),
    callback=completion.resolve_config_path,
    help="The configuration file that defines the alert. It need not be applied yet.",
)
@json_option
@pass_session
def test(session: Session, alert: str | None, file: str) -> int:
    """Send a test message through ALERT, or through all alerts.

    The message is sent from this node, and is marked as a test. The command fails if a receiver rejects the message, or
    if the alert daemon (alertd) is not working on any node.

    \b
    Examples:
      sundog alert test
      sundog alert test ops --file cluster.yaml --json
    """
    is_agent = os.path.exists(PACEMAKER_FILE) and not os.path.exists(ACTIVE_CONFIG)
    if file == ACTIVE_CONFIG and (os.geteuid() != 0 or is_agent):
        answer = Control(session.path, FENCE_TEST_TIMEOUT_S, message_ids=True).ask(
            op="alert-test", alert=alert or "", by=current_user_label()
        )
    else:
        from sundog.alertd.alert_tests import send_tests

        answer = cast("AlertTestReply", send_tests(file, alert or "", DIRECTORY, session.path))
    results = answer["alerts"]
    warnings = answer.get("warnings", [])
    ok = all(result["ok"] for result in results)
    lines = [
        msg(
            "{alert}: {result}",
            alert=result["alert"],
            result=msg("sent") if result["ok"] else formatting.printable(result["error"]),
        )
        + (msg(" ({hint})", hint=result["hint"]) if result["hint"] else "")
        for result in results
    ]
    session.print_result(join("\n", lines), {"ok": ok, "alerts": results, "warnings": warnings})
    _print_warnings(session, warnings)
    return 0 if ok else FAILED


def _format_trouble(alert: AlertRow) -> str:
    if "awaits" in alert:
        hold = msg("a recovery is held until {groups} is confirmed to serve", groups=", ".join(alert["awaits"]))
        return join("; ", filter(None, (hold, alert["trouble"])))
    if alert.get("held") and not alert["trouble"]:
        return msg("none; {held} suppressed as duplicates", held=alert["held"])
    return alert["trouble"] or "-"


def _format_topics(row: AlertRow) -> str:
    if row.get("ping_s"):
        return msg("ping every {ping_s:g} s", ping_s=row["ping_s"])
    topics = " ".join(row["when"] + row["groups"])
    return topics if row["when"] else msg("{topics}, no warnings", topics=topics or msg("incidents and problems"))


def _print_warnings(session: Session, warnings: list[str]) -> None:
    for warning in () if session.json else warnings:
        dialogue.echo(msg("warning: {text}", text=warning), err=True)


def _read_queue_summary() -> list[dict[str, Any]]:
    """Return the alerts and this node's queue from their files, for use while the coordinator is down."""
    from sundog.alertd.queue import QUEUE_DIRECTORY, summarize_queue
    from sundog.config.load import load
    from sundog.resource import parameters

    return summarize_queue(os.path.join(DIRECTORY, QUEUE_DIRECTORY), load(ACTIVE_CONFIG, parameters()).alerts)

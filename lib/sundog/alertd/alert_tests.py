"""Sends test messages, for `sundog alert test` and the coordinator's operation."""

import contextlib
import os
import time
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from sundog import alert, platforms
from sundog._interfaces.alert_type import load_alert_type
from sundog.alertd import status_report
from sundog.alertd.sender_thread import describe_error
from sundog.alertd.state_message import build_state_message
from sundog.config.fields import quoted
from sundog.config.load import require_valid, validate_file
from sundog.config.model import Alert, Cluster
from sundog.config.schema_shapes import closest_match
from sundog.control.client import Control
from sundog.errors import ConfigProblem, SundogError
from sundog.incident import history_files, render
from sundog.incident.correlate import build_incidents
from sundog.incident.model import Incident
from sundog.incident.timestamps import format_timestamp
from sundog.messages import msg
from sundog.resource import parameters

#: A light shows the test for this long, and then the cluster's state again.
SHOWN_S = 2.0


def send_tests(file: str, wanted: str, folder: str, control: str) -> dict[str, Any]:
    """Send a test through one alert of the configuration in `file`, or through all in parallel.

    Raises ConfigProblem.
    """
    return send_cluster_tests(require_valid(validate_file(file, parameters())), file, wanted, folder, control)


def send_cluster_tests(cluster: Cluster, file: str, wanted: str, folder: str, control: str) -> dict[str, Any]:
    """Send the tests of `send_tests` for a configuration that has been read from `file`."""

    def send_test(tested: Alert) -> dict[str, Any]:
        error = ""
        alert_type = load_alert_type(tested.type)
        try:
            alert.send(tested.type, tested.params, build_test_message(cluster.name, tested.name, time.time()))
            if alert.shows_state(tested.type):
                time.sleep(SHOWN_S)
                alert.send(tested.type, tested.params, _current_state_message(cluster, tested, folder, control))
        except SundogError as failure:
            error = describe_error(failure, tested)
        return {
            "alert": tested.name,
            "type": tested.type,
            "ok": not error,
            "error": error,
            "hint": alert_type.describe_receiver_setup(tested.params, cluster.name),
        }

    selected = _select_alerts(cluster, wanted, file)
    with ThreadPoolExecutor(16) as pool:
        senders = pool.submit(_fetch_alertd_states, control)
        return with_senders(list(pool.map(send_test, selected)), senders.result())


def _fetch_alertd_states(control: str) -> Mapping[str, str] | None:
    """Return the state of each node's alertd, or None if no coordinator responds."""
    try:
        return dict(Control(control, message_ids=True).ask(op="alerts", fresh=True).get("senders", {}))
    except SundogError:
        return None


def with_senders(results: list[dict[str, Any]], senders: Mapping[str, str] | None) -> dict[str, Any]:
    """Combine the test results with the state of each node's alertd.

    The command sends a test itself, so the test passes only if an alertd would send a real alert too.
    """
    if senders is None:
        return {"alerts": results, "warnings": [msg("no coordinator answers on this host, so it sends no real alerts")]}
    down = [node for node, state in senders.items() if state in (status_report.SILENT, status_report.FAILING)]
    commands = platforms.current().commands
    remedy = msg(
        "see 'sundog health', and run '{command}' there",
        command=commands.restart(commands.short_daemon_name("monitor")),
    )
    if down and all(state == status_report.UNUSED for node, state in senders.items() if node not in down):
        error = msg(
            "the test arrived, but no real alert would: alertd does not work on {nodes}; {remedy}",
            nodes=", ".join(down),
            remedy=remedy,
        )
        return {
            "alerts": [{**result, "ok": False, "error": result["error"] or error} for result in results],
            "warnings": [],
        }
    warnings = [
        msg("alertd does not work on {node}, so another node sends the alerts; {remedy}", node=node, remedy=remedy)
        for node in down
    ]
    return {"alerts": results, "warnings": warnings}


def build_test_message(cluster: str, name: str, now: float) -> alert.Message:
    at = format_timestamp(now)
    test = Incident(f"test-{int(now)}", at, at, at, True, "an operator tests the alerts", (), (), "", False, True, ())
    headline = f"this is a test of alert {name}, from {os.uname().nodename}"
    return alert.Message(
        cluster,
        test.id,
        0,
        (),
        "notice",
        headline,
        f"{headline}. No action is needed.\n",
        {**render.as_json(test), "headline": headline},
    )


def _current_state_message(cluster: Cluster, config: Alert, folder: str, control: str) -> alert.Message:
    all_incidents = []
    status: Mapping[str, Any] = {}
    with contextlib.suppress(SundogError):  # An alert may be tested before the cluster runs.
        all_incidents = build_incidents(history_files.read_history(folder), time.time())
        status = Control(control, message_ids=True).status()
    return build_state_message(cluster.name, all_incidents, status, config.groups)


def _select_alerts(cluster: Cluster, wanted: str, file: str) -> list[Alert]:
    if not cluster.alerts:
        raise ConfigProblem(
            msg("{file} has no alerts", file=file), msg("docs/reference/alerts.md shows how to write one")
        )
    if wanted and wanted not in cluster.alerts:
        near = closest_match(wanted, cluster.alerts)
        raise ConfigProblem(
            msg("{file} has no alert {name}", file=file, name=quoted(wanted)),
            (msg("did you mean '{name}'? ", name=near) if near else "")
            + msg("it has {alerts}", alerts=", ".join(cluster.alerts)),
        )
    return [configured for configured in cluster.alerts.values() if wanted in ("", configured.name)]

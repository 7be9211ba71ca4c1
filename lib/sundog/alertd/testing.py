"""Test messages, for `sundog alert test` and the coordinator's operation."""
import contextlib
import os
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Dict, List

from sundog import alert
from sundog.alertd.state import state
from sundog.config.fields import quoted
from sundog.config.load import examine_file, required
from sundog.config.model import Alert, Cluster
from sundog.config.shape import nearest
from sundog.control.client import Control
from sundog.errors import ConfigProblem, SundogError
from sundog.incident import read, words
from sundog.incident.story import Incident, incidents, instant
from sundog.kinds import ALERTS
from sundog.resource import parameters

#: A light shows the test for so long, then the state again.
SHOWN_S = 2.0


def send_tests(file: str, wanted: str, folder: str, control: str) -> Dict[str, Any]:
    """By one alert of the configuration in `file`, or by all side by side. Raises ConfigProblem."""
    cluster = required(examine_file(file, parameters()))

    def tried(one: Alert) -> Dict[str, Any]:
        error, hint = "", ALERTS.hook(one.type, "hint")
        try:
            alert.send(one.type, one.params, trial(cluster.name, one.name, time.time()))
            if alert.shows_state(one.type):
                time.sleep(SHOWN_S)
                alert.send(one.type, one.params, _present(cluster, one, folder, control))
        except SundogError as failure:
            error = str(failure)
        return {"alert": one.name, "type": one.type, "ok": not error, "error": error,
                "hint": hint(one.params, cluster.name) if hint else ""}
    with ThreadPoolExecutor(16) as pool:
        return {"alerts": list(pool.map(tried, _meant(cluster, wanted, file)))}


def trial(cluster: str, name: str, now: float) -> alert.Message:
    at = instant(now)
    test = Incident(f"test-{int(now)}", at, at, at, True, "somebody tries the alerts", (), (), "", False, True, ())
    said = f"this is a test of alert {name}, from {os.uname().nodename}"
    return alert.Message(cluster, test.id, 0, (), "notice", said, f"{said}. Nothing has happened.\n",
                         {**words.as_json(test), "headline": said})


def _present(cluster: Cluster, one: Alert, folder: str, control: str) -> alert.Message:
    found, status = [], {}
    with contextlib.suppress(SundogError):                      # An alert may be tried before the cluster runs.
        found = incidents(read.entries(folder), time.time())
        status = Control(control).status()
    return state(cluster.name, found, status, one.groups)


def _meant(cluster: Cluster, wanted: str, file: str) -> List[Alert]:
    if not cluster.alerts:
        raise ConfigProblem(f"{file} has no alerts", "docs/reference/alerts.md shows how to write one")
    if wanted and wanted not in cluster.alerts:
        near = nearest(wanted, cluster.alerts)
        raise ConfigProblem(f"{file} has no alert {quoted(wanted)}", (f"did you mean '{near}'? " if near else "")
                            + f"it has {', '.join(cluster.alerts)}")
    return [one for one in cluster.alerts.values() if wanted in ("", one.name)]

"""The coordinator's record of its node's alertd: the latest report and its age. Pure.

alertd sends a report every few seconds (operation `alert-report`). The report is kept in memory, so a full disk does
not hide it. `summary` provides the evidence for problems and metrics about alerts.
"""

from collections.abc import Callable, Collection, Iterator, Mapping
from typing import Any

from sundog.health.problem import Problem
from sundog.message_codec import restore
from sundog.messages import msg

#: The states of a node's alertd. UNUSED means that no alert is configured, FAILING that it runs but cannot determine
#: what to send.
UNUSED = "unused"
STARTING = "starting"
OK = "ok"
FAILING = "failing"
SILENT = "silent"
#: An alertd is silent when its last report is this old, or when its first has not come within FIRST_REPORT_S.
SILENT_S = 30.0
FIRST_REPORT_S = 60.0

#: `error` is the reason why alertd cannot work, or "". `channels` has, for each alert, the data for `summary` and
#: sender_election.py. `deliveries` has the records of delivery_records.py.
Report = Mapping[str, Any]


class LatestReport:
    """Holds alertd's latest report. `alerts` returns the names of the configured alerts, and `clock` is monotonic."""

    def __init__(self, alerts: Callable[[], Collection[str]], clock: Callable[[], float]) -> None:
        self._alerts = alerts
        self._clock = clock
        self._report: Report | None = None
        self._received_at = 0.0
        self._expected_since: float | None = None

    def receive(self, report: Report) -> None:
        self._report, self._received_at = restore(report), self._clock()

    def summary(self) -> dict[str, Any]:
        """Return `state`, the report's `age_s` (None without a report), `error`, and `channels` with a row for each
        alert.

        In a row, `waiting` counts the undelivered messages, `held` those of them that wait for a rate limit or for the
        groups in `awaits` to serve, and `oldest_s` is the age of the oldest other one. `failing` is true if the
        receiver did not accept a message, and `error` gives the reason.
        """
        alerts = self._alerts()
        now = self._clock()
        if not alerts:
            self._report = self._expected_since = None
            return {"state": UNUSED, "age_s": None, "error": "", "channels": []}
        if self._expected_since is None:
            self._expected_since = now
        if self._report is None:
            state = STARTING if now - self._expected_since < FIRST_REPORT_S else SILENT
            return {"state": state, "age_s": None, "error": "", "channels": []}
        age_s = now - self._received_at
        error = str(self._report.get("error", ""))
        channels = self._report.get("channels", {})
        if age_s >= SILENT_S:
            state = SILENT
        elif error:
            state = FAILING
        else:
            state = OK
        return {
            "state": state,
            "age_s": round(age_s, 1),
            "error": error,
            "channels": [_channel(name, channels[name]) for name in alerts if name in channels],
        }

    def for_peer(self, keys: Collection[str]) -> dict[str, Any]:
        """Return the report for another node's alertd.

        `keys` selects the deliveries; if it is empty, all are included.
        """
        summary = self.summary()
        report = self._report or {}
        deliveries = {
            alert: {key: row for key, row in rows.items() if not keys or key in keys}
            for alert, rows in report.get("deliveries", {}).items()
            if rows
        }
        return {
            "state": summary["state"],
            "age_s": summary["age_s"],
            "channels": report.get("channels", {}),
            "deliveries": deliveries,
        }


def _channel(name: str, reported: Mapping[str, Any]) -> dict[str, Any]:
    return {
        "alert": name,
        "waiting": reported.get("waiting", 0),
        "held": reported.get("held", 0),
        **({"awaits": reported["awaits"]} if reported.get("awaits") else {}),
        "oldest_s": reported.get("oldest_s", 0.0),
        "failing": bool(reported.get("failing")),
        "error": reported.get("error", ""),
    }


def find_channel_problems(node: str, summary: Mapping[str, Any]) -> Iterator[Problem]:
    """Yield a problem for each failing alert in the node's `LatestReport.summary`."""
    for channel in summary["channels"]:
        if channel["failing"]:
            alert = channel["alert"]
            yield Problem(
                "alert-channel-failed",
                alert,
                node,
                msg("{node} cannot deliver to alert {alert}: {error}", node=node, alert=alert, error=channel["error"]),
                msg("check the receiver, then run 'sundog alert test {alert}' on {node}", alert=alert, node=node),
            )

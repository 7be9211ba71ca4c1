"""What a node's coordinator knows of its alertd: the latest report, and how old that is. Pure.

alertd sends a report every few seconds (operation `alert-report`). It is kept in memory, so a full disk does not hide
it. `summary` is the evidence for problems and metrics about alerts.
"""

from typing import Any, Callable, Collection, Mapping, Optional

#: The states of a node's alertd. UNUSED: no alert is configured. FAILING: it runs, but cannot find out what to send.
UNUSED = "unused"
STARTING = "starting"
OK = "ok"
FAILING = "failing"
SILENT = "silent"
#: An alertd is silent when its last report is this old, or when its first has not come within FIRST_REPORT_S.
SILENT_S = 30.0
FIRST_REPORT_S = 60.0

#: `error`: why it cannot work, or "". `channels`: by alert, what `summary` shows and what duty.py needs.
#: `deliveries`: as in deliveries.py.
Report = Mapping[str, Any]


class LatestReport:
    """`alerts` gives the names of the configured alerts; `clock` is monotonic."""

    def __init__(self, alerts: Callable[[], Collection[str]], clock: Callable[[], float]) -> None:
        self._alerts = alerts
        self._clock = clock
        self._report: Optional[Report] = None
        self._received_at = 0.0
        self._expected_since: Optional[float] = None

    def receive(self, report: Report) -> None:
        self._report, self._received_at = report, self._clock()

    def summary(self) -> dict[str, Any]:
        """`state`, `age_s` of the report (None without one), `error`, and `channels` with a row for each alert.

        `waiting` counts the messages that are not delivered, `held` those of them that wait for a rate limit, and
        `oldest_s` is the age of the oldest other one. `failing`: the receiver did not take one, and `error` says why.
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
        return {
            "state": SILENT if age_s >= SILENT_S else FAILING if error else OK,
            "age_s": round(age_s, 1),
            "error": error,
            "channels": [_channel(name, channels[name]) for name in alerts if name in channels],
        }

    def for_peer(self, keys: Collection[str]) -> dict[str, Any]:
        """What the alertd of another node gets. `keys`: the deliveries that it asks for; empty: all."""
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
        "oldest_s": reported.get("oldest_s", 0.0),
        "failing": bool(reported.get("failing")),
        "error": reported.get("error", ""),
    }

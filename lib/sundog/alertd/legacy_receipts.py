"""Delivery receipts in the form that nodes of an earlier version exchange.

If this node is lost, such a node sends the messages that still waited here. It drops its own message when this node has
sent it.
"""

import os
from collections.abc import Iterable
from typing import Any

from sundog.alertd.queue import AlertQueue
from sundog.alertd.state_files import MALFORMED, read_object, write_object

FILE = "receipts"
MAX_RECEIPTS = 200

#: Incident -> `news`, `at` by the wall clock, the `alerts` that got it, and the alerts for which it is still `waiting`.
ReceiptTable = dict[str, dict[str, Any]]


def read_receipts(folder: str) -> ReceiptTable:
    return read_object(os.path.join(folder, FILE))


class Receipts:
    def __init__(self, folder: str) -> None:
        self._path = os.path.join(folder, FILE)
        self._saved = read_receipts(folder)
        self._receipts = {name: receipt for name, receipt in self._saved.items() if _is_receipt(receipt)}

    def queued(self, incident: str, news: str, alerts: Iterable[str], wall: float) -> None:
        self._receipts.pop(incident, None)
        self._receipts[incident] = {"news": news, "at": wall, "alerts": [], "waiting": list(alerts)}

    def save(self, queue: AlertQueue) -> None:
        latest = list(self._receipts.items())[-MAX_RECEIPTS:]
        self._receipts = {incident: _updated(incident, receipt, queue) for incident, receipt in latest}
        if self._receipts != self._saved and write_object(self._path, self._receipts):
            self._saved = dict(self._receipts)


def delivered_state(receipts: ReceiptTable, incident: str, alert: str) -> str | None:
    """Return the state of the incident that another node has delivered through this alert, if any."""
    from sundog.alertd.messages import digest  # alertd has loaded it; the coordinator only reads receipts

    receipt = receipts.get(incident)
    if receipt is None or not _is_receipt(receipt) or alert not in receipt["alerts"] or alert in receipt["waiting"]:
        return None
    return digest(receipt["news"])


def _updated(incident: str, receipt: dict[str, Any], queue: AlertQueue) -> dict[str, Any]:
    """Return the receipt with its current `waiting` and `alerts`.

    An alert enters `alerts` only when its message no longer waits; otherwise two nodes would each leave the message to
    the other.
    """
    waiting = [alert for alert in receipt["waiting"] if queue.find(alert, incident)]
    return {**receipt, "waiting": waiting, "alerts": sorted({*receipt["alerts"], *receipt["waiting"]} - set(waiting))}


def _is_receipt(receipt: Any) -> bool:
    try:
        return all(isinstance(text, str) for text in (receipt["news"], *receipt["alerts"], *receipt["waiting"]))
    except MALFORMED:
        return False

"""Records the last message that each alert's receiver got about each incident and problem, from any node.

Nodes compare these records by serial number, so they need no common clock: each delivery for a key has a higher number
than the last delivery that its sender knew.
"""

import os
from collections.abc import Collection
from typing import Any, NamedTuple

from sundog.alert import Message
from sundog.alertd.state_files import parse_rows, read_object, write_object

FILE = "deliveries"
#: The maximum number of records for each alert.
MAX_RECORDS = 300


class Delivery(NamedTuple):
    serial: int
    state: str  # as messages.DueMessage.state
    number: int  # as Message.number
    resolved: bool


class Deliveries:
    """The delivery records of this node. `records` is indexed by alert and key, oldest first."""

    def __init__(self, folder: str) -> None:
        self._path = os.path.join(folder, FILE)
        self.records = _parse(read_object(self._path))
        self._is_saved = True

    def last(self, alert: str, key: str) -> Delivery | None:
        return self.records.get(alert, {}).get(key)

    def serial(self, alert: str, key: str) -> int:
        last = self.last(alert, key)
        return last.serial if last else 0

    def count_messages(self, key: str, state: str) -> int:
        """Return how many messages the receivers that have this state have got at least, or 0 if none has it."""
        latest = (self.last(alert, key) for alert in self.records)
        return min((last.number + 1 for last in latest if last and last.state == state), default=0)

    def add(self, alert: str, message: Message, state: str) -> None:
        serial = self.serial(alert, message.key) + 1
        self._put(alert, message.key, Delivery(serial, state, message.number, message.resolved))

    def merge(self, reported: Any) -> None:
        """Adopt those of another node's records that are newer."""
        for alert, records in _parse(reported).items():
            for key, delivery in records.items():
                if delivery.serial > self.serial(alert, key):
                    self._put(alert, key, delivery)

    def _put(self, alert: str, key: str, delivery: Delivery) -> None:
        records = self.records.setdefault(alert, {})
        records.pop(key, None)
        records[key] = delivery
        if len(records) > MAX_RECORDS:
            oldest_resolved = (name for name, record in records.items() if record.resolved and name != key)
            del records[next(oldest_resolved, next(iter(records)))]
        self._is_saved = False

    def save(self, alerts: Collection[str]) -> None:
        """Save the records of the configured `alerts`, and discard the others."""
        self.records = {alert: records for alert, records in self.records.items() if alert in alerts}
        self._is_saved = self._is_saved or write_object(self._path, self.records)


def _parse(alerts: Any) -> dict[str, dict[str, Delivery]]:
    def delivery(row: Any) -> Delivery:
        serial, state, number, resolved = row
        return Delivery(int(serial), str(state), int(number), bool(resolved))

    return parse_rows(alerts, lambda records: parse_rows(records, delivery))

"""What this host has taken on to send, in a file that its coordinator shows to the other hosts.

They send what still waited here if this host is lost, and nothing that has gone out. The file also offers
copies of what waits on other hosts, for a new leader that was away during the incident.
"""
import json
import os
from typing import Any, Dict, Sequence

from sundog.alertd.queue import OLDEST_S, Item
from sundog.config.install import write_whole

FILE = "receipts"
MOST = 200
#: Before an incident's id: a copy, with the fields of its note and the `message`.
COPY = "copy of "

#: Incident -> `news`, `at`, the `alerts` that it was queued for, and those for which it is still `waiting`.
Told = Dict[str, Dict[str, Any]]


def read(folder: str) -> Told:
    try:
        with open(os.path.join(folder, FILE), encoding="utf-8") as file:
            return dict(json.load(file))
    except (OSError, ValueError, TypeError):
        return {}


class Receipts:
    def __init__(self, folder: str) -> None:
        self._path, self._kept = os.path.join(folder, FILE), read(folder)
        self._told = {name: one for name, one in self._kept.items() if not name.startswith(COPY)}

    def covers(self, incident: str, news: str, at: float) -> bool:
        """Has this host taken on the same news, or later ones?"""
        one = self._told.get(incident)
        return one is not None and (one["news"] == news or one["at"] > at)

    def queued(self, incident: str, news: str, alerts: Sequence[str], now: float) -> None:
        self._told[incident] = {"news": news, "at": now, "alerts": list(alerts)}

    def keep(self, waiting: Sequence[Item], copies: Told, now: float) -> None:
        """Raises OSError."""
        self._told = {name: {**one, "waiting": sorted({it.alert for it in waiting if it.message.incident == name})}
                      for name, one in list(self._told.items())[-MOST:] if now - one["at"] < OLDEST_S}
        whole = {**self._told, **{COPY + name: one for name, one in copies.items()}}
        if whole != self._kept:
            write_whole(self._path, json.dumps(whole).encode(), 0o600)
            self._kept = whole


def is_taken_over(item: Item, told: Told) -> bool:
    """Has another host sent this, or later news of the same incident?"""
    one = told.get(item.message.incident)
    return one is not None and one["at"] > item.at and item.alert in one["alerts"]

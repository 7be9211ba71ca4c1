"""The queue of undelivered messages. Each is stored in a file, so it survives a mail server's outage and a restart of
alertd.

The files are read once. A message describes its incident or problem completely, so each alert keeps only the latest.
"""

import contextlib
import os
import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

from sundog import runtime
from sundog.alert import STATE, Message
from sundog.alertd import rate_limit
from sundog.alertd.clock import SteadyClock
from sundog.alertd.state_files import MALFORMED, read_object, write_object
from sundog.config.model import Alert
from sundog.incident.failure_keys import identify_failures
from sundog.message_codec import attach, restore
from sundog.text import clean

#: The queue's directory below /var/sundog.
QUEUE_DIRECTORY = "alerts"
#: The maximum number of messages for each alert. A further one evicts the oldest message that closes no alert.
MAX_MESSAGES = 1000
_FILE_NAME = re.compile(r"([0-9]{8,18})-.*\.json")


@dataclass(eq=False)
class QueuedMessage:
    """One queued message. Times are on the steady clock."""

    path: str
    alert: str
    at: float  # when it was queued
    wall: float  # the same by the wall clock, for people
    message: Message
    state: str = ""  # as messages.DueMessage.state
    serial: int = 0  # of the last delivery about its key that was known when it was queued
    error: str = ""  # why the last attempt failed
    paused_until: float = 0.0  # the end of the pause that the receiver asked for

    @property
    def closes(self) -> bool:
        """True if the receiver may have an open alert that this message ends."""
        return self.message.resolved and self.message.number > 0


class AlertQueue:
    """The messages of all alerts, in one directory. Only `save` changes the directory, and only alertd calls it."""

    def __init__(self, folder: str, now: float) -> None:
        self._folder = folder
        self._items: dict[str, dict[str, QueuedMessage]] = {}  # by alert and key, the oldest first
        self._unwritten: dict[str, QueuedMessage] = {}
        self._obsolete: list[str] = []
        self._last_number = 0
        self.damaged: list[str] = []  # the files that could not be read
        self._load(now)

    def _load(self, now: float) -> None:
        names: list[str] = []
        with contextlib.suppress(OSError):
            names = os.listdir(self._folder)
        for number, name in sorted((int(match[1]), match[0]) for match in map(_FILE_NAME.fullmatch, names) if match):
            self._last_number, path = number, os.path.join(self._folder, name)
            try:
                item = _parse(path, read_object(path), now)
            except MALFORMED:
                self.damaged.append(path)
                self._obsolete.append(path)
                continue
            self._add(item)
            if item.message.incident == STATE:
                self.drop(item)  # An earlier version has stored the state of a light here.

    def put(
        self, alert: str, message: Message, now: float, wall: float, state: str = "", serial: int = 0
    ) -> QueuedMessage | None:
        """Queue a message. Return the item that had to make room for it, if the queue was full."""
        self._last_number += 1
        path = os.path.join(self._folder, f"{self._last_number:08}-{alert}.json")
        replaced = self.find(alert, message.key)
        item = QueuedMessage(path, alert, now, wall, message, state, serial)
        if replaced is not None:
            item.error = replaced.error
            item.paused_until = replaced.paused_until
        self._unwritten[path] = item
        return self._add(item)

    def _add(self, item: QueuedMessage) -> QueuedMessage | None:
        replaced = self.find(item.alert, item.message.key)
        if replaced is not None:
            self.drop(replaced)
        items = self._items.setdefault(item.alert, {})
        evicted = None
        if len(items) >= MAX_MESSAGES:
            evicted = next((queued for queued in items.values() if not queued.closes), next(iter(items.values())))
            self.drop(evicted)
        items[item.message.key] = item
        return evicted

    def find(self, alert: str, key: str) -> QueuedMessage | None:
        return self._items.get(alert, {}).get(key)

    def items(self, alert: str = "") -> list[QueuedMessage]:
        """Return the items of one alert, or of all alerts, oldest first."""
        return [item for name in ([alert] if alert else self._items) for item in self._items.get(name, {}).values()]

    def mark_changed(self, item: QueuedMessage) -> None:
        """Mark the item's file to be written again."""
        if self.find(item.alert, item.message.key) is item:
            self._unwritten[item.path] = item

    def drop(self, item: QueuedMessage) -> None:
        if self.find(item.alert, item.message.key) is item:
            del self._items[item.alert][item.message.key]
            self._unwritten.pop(item.path, None)
            self._obsolete.append(item.path)

    def save(self) -> bool:
        """Update the files, and return whether every message has one. Failed writes are retried in the next call."""
        for path, item in list(self._unwritten.items()):
            if not write_object(
                path,
                {
                    "alert": item.alert,
                    "at": item.wall,
                    "message": item.message,
                    **attach({"error": item.error}),
                    "steady": item.at,
                    "state": item.state,
                    "serial": item.serial,
                    "paused_until": item.paused_until,
                },
            ):
                break
            del self._unwritten[path]
        self._obsolete = [path for path in self._obsolete if not _remove(path)][-MAX_MESSAGES:]
        return not self._unwritten


def summarize_queue(folder: str, alerts: Mapping[str, Alert]) -> list[dict[str, Any]]:
    """Return a row for each alert, with the messages that wait on this node and the last error.

    `keys` identifies the messages.
    """
    now = SteadyClock(folder, runtime.current().monotonic).now()
    queue = AlertQueue(folder, now)
    rows = []
    for name, config in alerts.items():
        items = queue.items(name)
        limit = rate_limit.RepeatLimiter(folder, name, now)
        rows.append(
            {
                "alert": name,
                "type": config.type,
                "when": list(config.when),
                "groups": list(config.groups),
                "waiting": len(items),
                "trouble": next((item.error for item in items if item.error), ""),
                "held": sum(limit.is_held(item.message, now) for item in items),
                "ping_s": config.ping_s or None,
                "keys": [item.message.key for item in items],
            }
        )
    return rows


def _parse(path: str, stored: Mapping[str, Any], now: float) -> QueuedMessage:
    """Build an item from the content of its file. Raises one of MALFORMED."""
    message = Message(*stored["message"])
    message = message._replace(number=int(message.number), kinds=tuple(message.kinds))
    texts = (
        stored["alert"],
        message.cluster,
        message.incident,
        message.headline,
        message.text,
        message.subject,
        message.key,
        *message.kinds,
        *message.groups,
        *message.nodes,
        *rate_limit.subjects(message),
        *identify_failures(message.facts.get("entries", ())),
    )
    if not all(isinstance(text, str) for text in texts):
        raise TypeError("not a text")
    return QueuedMessage(
        path,
        stored["alert"],
        min(float(stored.get("steady", now)), now),
        float(stored["at"]),
        message,
        str(stored.get("state", "")),
        int(stored.get("serial", 0)),
        clean(str(restore(stored)["error"])),
        float(stored.get("paused_until", 0.0)),
    )


def _remove(path: str) -> bool:
    try:
        os.unlink(path)
    except FileNotFoundError:
        pass
    except OSError:  # A full ZFS file system may refuse this, too.
        return False
    return True

"""Messages that wait for their way out, each a file: they outlive a mail server that is away, and this process.

What is told of an incident tells all of it, so that only the latest of those that wait goes out.
"""
import contextlib
import json
import os
import time
from typing import Any, Dict, List, Mapping, NamedTuple, Set

from sundog.alert import STATE, Message
from sundog.config.install import write_whole
from sundog.config.model import Alert

#: Below /var/sundog.
PLACE = "alerts"
#: The same news of the same groups goes out once in so long: that they serve again, that they do not.
AGAIN_S, AGAIN_DOWN_S = 3600.0, 600.0
#: What nobody has taken for so long is forgotten.
OLDEST_S = 3 * 86400.0


class Item(NamedTuple):
    path: str
    alert: str
    at: float                           # when it was put here, seconds since 1970
    message: Message
    error: str                          # why it was not taken the last time

    @property
    def about(self) -> str:
        """The groups; of an incident without any, the hosts; and the monitor, if it is about one alone."""
        finding = self.message.facts.get("finding")
        return " ".join((self.message.groups or self.message.nodes) + ([finding["name"]] if finding else []))

    @property
    def news(self) -> str:
        """What two messages have in common that say the same. The loss of another host is other news."""
        return f"{self.about}: {' '.join([*self.message.kinds, *('@' + node for node in self.message.nodes)])}"


class Queue:
    """One directory for all alerts. One process writes there."""

    def __init__(self, folder: str) -> None:
        self._folder = folder
        self._taken: Set[str] = set()   # sent, though their files may still be there
        self._unwritten: Dict[str, Item] = {}           # by path: a full disk must not keep an alert from going out

    def put(self, alert: str, message: Message, now: float) -> None:
        names = [*self._names(), *(os.path.basename(path) for path in self._unwritten.copy())]
        last = max((int(name.partition("-")[0]) for name in names), default=0)
        path = os.path.join(self._folder, f"{last + 1:08}-{alert}.json")
        self._taken.discard(path)
        item = Item(path, alert, now, message, "")
        try:
            self._write(item)
        except OSError:
            self._unwritten[path] = item

    def items(self, alert: str = "") -> List[Item]:
        """Those of an alert, or all, the oldest first."""
        found = self._unwritten.copy()
        for name in self._names():
            with contextlib.suppress(OSError, ValueError, TypeError, KeyError):
                path = os.path.join(self._folder, name)
                with open(path, encoding="utf-8") as file:
                    kept = json.load(file)
                found[path] = Item(path, kept["alert"], kept["at"], Message(*kept["message"]), kept["error"])
        return [one for path, one in sorted(found.items()) if alert in ("", one.alert) and path not in self._taken]

    def summary(self, alerts: Mapping[str, Alert]) -> List[Dict[str, Any]]:
        """Each alert with how many messages wait here, and why."""
        waiting = self.items()
        return [{"alert": name, "type": one.type, "when": list(one.when), "groups": list(one.groups),
                 "waiting": sum(item.alert == name for item in waiting),
                 "trouble": next((item.error for item in waiting if item.alert == name and item.error), ""),
                 "held": self._held(name, waiting)}
                for name, one in alerts.items()]

    def _held(self, alert: str, waiting: List[Item]) -> int:
        """How many wait only because the same was told lately."""
        sent, now = self._sent(alert), time.time()
        return sum(item.alert == alert and item.message.incident != STATE and sent.get(item.news, (0.0, 0))[0] > now
                   for item in waiting)

    def next(self, alert: str, now: float) -> List[Item]:
        """What may go out now, in order. What is out of date is removed."""
        sent, ready = self._sent(alert), []
        items = self.items(alert)
        for place, item in enumerate(items):
            free_at = sent.get(item.news, (0.0, 0))[0]
            after = items[place + 1:]
            if now - item.at > OLDEST_S or any(one.message.incident == item.message.incident for one in after):
                self.drop(item)
            elif free_at <= now or item.message.incident == STATE:
                ready.append(item)
            elif any(one.about == item.about for one in after):
                self.drop(item)
                self._keep(alert, {**sent, item.news: (free_at, sent[item.news][1] + 1)})
                sent = self._sent(alert)
        return ready

    def missed(self, item: Item) -> int:
        """How often the same was not told since it was told last."""
        return int(self._sent(item.alert).get(item.news, (0.0, 0))[1])

    def gone(self, item: Item, now: float) -> None:
        """It has been taken, and is not sent again, also where the disk is full."""
        self._taken.add(item.path)
        with contextlib.suppress(OSError):
            self.drop(item)
        pause_s = AGAIN_DOWN_S if "down" in item.message.kinds else AGAIN_S
        sent = {news: row for news, row in self._sent(item.alert).items() if row[0] > now - AGAIN_S}
        if "down" in item.message.kinds:                        # who has heard that hears at once that it is over
            sent = {news: row for news, row in sent.items()
                    if news.partition(": ")[0] != item.about or "down" in news.partition(": ")[2].split()}
        with contextlib.suppress(OSError):
            self._keep(item.alert, {**sent, item.news: (now + pause_s, 0)})

    def failed(self, item: Item, error: str) -> None:
        if os.path.exists(item.path):   # Another host may have taken it over meanwhile.
            self._write(item._replace(error=error))

    def drop(self, item: Item) -> None:
        self._unwritten.pop(item.path, None)
        with contextlib.suppress(FileNotFoundError):
            os.unlink(item.path)

    def _names(self) -> List[str]:
        try:
            return sorted(name for name in os.listdir(self._folder) if name[:8].isdigit() and name.endswith(".json"))
        except FileNotFoundError:
            return []

    def _write(self, item: Item) -> None:
        kept = {"alert": item.alert, "at": item.at, "message": item.message, "error": item.error}
        write_whole(item.path, json.dumps(kept).encode(), 0o600)

    def _sent(self, alert: str) -> Dict[str, Any]:
        """News -> when it may be told again, and how often it was held back since."""
        try:
            with open(os.path.join(self._folder, f"sent-{alert}"), encoding="utf-8") as file:
                return dict(json.load(file))
        except (OSError, ValueError, TypeError):
            return {}

    def _keep(self, alert: str, sent: Dict[str, Any]) -> None:
        write_whole(os.path.join(self._folder, f"sent-{alert}"), json.dumps(sent).encode(), 0o600)

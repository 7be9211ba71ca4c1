"""The rate limit of one alert. It holds back only messages that change nothing for the receiver.

Such a message is the first one about an incident that is already resolved, when the last message about the same nodes
or monitor reported the same. A message that opens or closes an alert is never held, and neither is one about an outage:
alertd/incident_tracker.py keeps the alert of a flapping group open instead.
"""

import os
from typing import Any, NamedTuple

from sundog.alert import Message
from sundog.alertd.state_files import parse_rows, read_object, write_object

#: The same message is sent at most MAX_REPEATS times in REPEAT_INTERVAL_S.
MAX_REPEATS = 3
REPEAT_INTERVAL_S = 3600.0


class SentRecord(NamedTuple):
    until: float  # by the steady clock
    missed: int  # repetitions that were dropped since
    subjects: frozenset[str]
    deliveries: int = 1  # in the interval that ends at `until`


class RepeatLimiter:
    def __init__(self, folder: str, alert: str, now: float) -> None:
        self._path = os.path.join(folder, f"sent-{alert}")
        self._sent: dict[str, SentRecord] = parse_rows(read_object(self._path), lambda row: _parse(row, now))
        self._is_saved = True

    def is_held(self, message: Message, now: float) -> bool:
        sent = self._same(message) if can_repeat(message) else None
        return sent is not None and now < sent.until and sent.deliveries >= MAX_REPEATS

    def dropped_count(self, message: Message) -> int:
        """Return how many equal messages were dropped since the last one was sent."""
        sent = self._same(message)
        return sent.missed if sent else 0

    def record_dropped(self, message: Message) -> None:
        """Count a message that was held until a later one replaced it."""
        sent = self._sent[_repeat_key(message)]
        self._sent[_repeat_key(message)] = sent._replace(missed=sent.missed + 1)
        self._is_saved = False

    def record_delivered(self, message: Message, now: float) -> None:
        if message.problem:
            return
        about = subjects(message)
        until = now + REPEAT_INTERVAL_S
        deliveries = 1
        last = self._same(message)
        if last is not None and now < last.until:
            until = last.until
            deliveries += last.deliveries
        self._sent = {
            news: sent
            for news, sent in self._sent.items()
            if sent.until > now - REPEAT_INTERVAL_S and about.isdisjoint(sent.subjects)
        }
        if message.resolved:
            self._sent[_repeat_key(message)] = SentRecord(until, 0, about, deliveries)
        self._is_saved = False

    def _same(self, message: Message) -> SentRecord | None:
        return None if message.problem else self._sent.get(_repeat_key(message))

    def save(self) -> None:
        if not self._is_saved:
            # The first and the fourth column are unused, and keep their places in the stored rows.
            self._is_saved = write_object(
                self._path,
                {
                    news: [0, sent.missed, sent.until, "", sorted(sent.subjects), sent.deliveries]
                    for news, sent in self._sent.items()
                },
            )


def can_repeat(message: Message) -> bool:
    return message.resolved and message.number == 0 and not (message.problem or message.facts["groups"])


def subjects(message: Message) -> frozenset[str]:
    """Return the groups, nodes or monitor whose state the message reports."""
    if message.facts.get("finding"):
        return frozenset([" ".join([*message.groups, *message.nodes, message.facts["finding"]["name"]])])
    return frozenset([*message.groups, *("@" + node for node in message.nodes)])


def _repeat_key(message: Message) -> str:
    """Return a key that is equal for messages that say the same."""
    finding = message.facts.get("finding")
    about = " ".join((message.groups or message.nodes) + ([finding["name"]] if finding else []))
    return f"{about}: {' '.join([*message.kinds, *('@' + node for node in message.nodes)])}"


def _parse(row: Any, now: float) -> SentRecord:
    if len(row) == 2:
        return SentRecord(now, int(row[1]), frozenset())  # stored by an earlier version: only the count is kept
    _, missed, until, _, about, *added = row
    deliveries = added[-1] if added else 1
    return SentRecord(
        min(float(until), now + REPEAT_INTERVAL_S),
        int(missed),
        frozenset(about),
        int(deliveries),
    )

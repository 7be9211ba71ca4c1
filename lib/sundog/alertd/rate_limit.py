"""The rate limit of one alert. It holds back only messages that change nothing for the receiver.

Such a message is the first one about an incident that is already resolved, when the last message about the same groups
and nodes reported the same, for example "db recovered on n1". A message that opens or closes an alert is never held,
and neither is one with another failure or a long downtime.
"""

import os
from typing import Any, NamedTuple, Optional

from sundog.alert import Message
from sundog.alertd.state_files import parse_rows, read_object, write_object
from sundog.incident.failure_keys import identify_failures

#: The same message is sent at most MAX_REPEATS times in REPEAT_INTERVAL_S.
MAX_REPEATS = 3
REPEAT_INTERVAL_S = 3600.0
#: A downtime is worse if it exceeds twice the longest that was reported, and also this.
_SHORT_S = 10.0
#: A longer downtime is never a repetition.
_LONG_S = 30.0


class SentRecord(NamedTuple):
    until: float  # by the steady clock
    missed: int  # repetitions that were dropped since
    places: str  # where the groups ran
    subjects: frozenset[str]
    failures: frozenset[str] = frozenset()  # all that were reported while the limit held
    downtime_s: float = 0.0
    deliveries: int = 1  # in the interval that ends at `until`


class RepeatLimiter:
    def __init__(self, folder: str, alert: str, now: float) -> None:
        self._path = os.path.join(folder, f"sent-{alert}")
        self._sent: dict[str, SentRecord] = parse_rows(read_object(self._path), lambda row: _parse(row, now))
        self._is_saved = True

    def is_held(self, message: Message, now: float) -> bool:
        sent = self._same(message) if can_repeat(message) else None
        if sent is None or now >= sent.until or sent.deliveries < MAX_REPEATS or sent.places != _places(message):
            return False
        longest_s = min(max(2 * sent.downtime_s, _SHORT_S), _LONG_S)
        return _failures(message) <= sent.failures and _downtime_s(message) <= longest_s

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
        failures = _failures(message)
        downtime_s = _downtime_s(message)
        until = now + REPEAT_INTERVAL_S
        deliveries = 1
        last = self._same(message)
        if last is not None and now < last.until:  # Two failures that alternate are repetitions too.
            failures |= last.failures
            downtime_s = max(downtime_s, last.downtime_s)
            until = last.until
            deliveries += last.deliveries
        self._sent = {
            news: sent
            for news, sent in self._sent.items()
            if sent.until > now - REPEAT_INTERVAL_S and about.isdisjoint(sent.subjects)
        }
        if message.resolved:
            self._sent[_repeat_key(message)] = SentRecord(
                until, 0, _places(message), about, failures, downtime_s, deliveries
            )
        self._is_saved = False

    def _same(self, message: Message) -> Optional[SentRecord]:
        return None if message.problem else self._sent.get(_repeat_key(message))

    def save(self) -> None:
        if not self._is_saved:
            # Earlier versions read the first two columns: the end of the limit by the wall clock, and the count.
            self._is_saved = write_object(
                self._path,
                {
                    news: [
                        0,
                        sent.missed,
                        sent.until,
                        sent.places,
                        sorted(sent.subjects),
                        sorted(sent.failures),
                        sent.downtime_s,
                        sent.deliveries,
                    ]
                    for news, sent in self._sent.items()
                },
            )


def can_repeat(message: Message) -> bool:
    return message.resolved and message.number == 0 and not message.problem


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


def _places(message: Message) -> str:
    return " ".join(sorted(f"{one['group']}:{one.get('state')}@{one.get('node')}" for one in message.facts["groups"]))


def _failures(message: Message) -> frozenset[str]:
    return identify_failures(message.facts.get("entries", ()))


def _downtime_s(message: Message) -> float:
    return max((one.get("away_s") or 0.0 for one in message.facts["groups"]), default=0.0)


def _parse(row: Any, now: float) -> SentRecord:
    if len(row) == 2:
        return SentRecord(now, int(row[1]), "", frozenset())  # of an earlier version: only the count is kept
    _, missed, until, places, about, *added = row
    failures, downtime_s, deliveries = added or ((), 0.0, 1)
    return SentRecord(
        min(float(until), now + REPEAT_INTERVAL_S),
        int(missed),
        str(places),
        frozenset(about),
        frozenset(map(str, failures)),
        float(downtime_s),
        int(deliveries),
    )

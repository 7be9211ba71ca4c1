"""Delivers the queued messages of one alert: in order, within its rate limit, and when it is this node's turn."""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass
from typing import Any

from sundog import alert
from sundog._interfaces.alert_type import load_alert_type
from sundog.alert import Message
from sundog.alertd.delivery_records import Deliveries
from sundog.alertd.group_states import GroupStates
from sundog.alertd.messages import DueMessage, add_omitted_count, is_urgent, is_wanted_by
from sundog.alertd.queue import MAX_MESSAGES, AlertQueue, QueuedMessage
from sundog.alertd.rate_limit import RepeatLimiter, can_repeat, subjects
from sundog.alertd.sender_election import SenderElection
from sundog.alertd.sender_thread import LONGEST_PAUSE_S, PAUSES_S, SenderThread, SendResult, log_line, retry_delay
from sundog.config.model import Alert
from sundog.durations import format_duration

#: An incident's message that is undelivered for this long is dropped, unless it closes an alert.
MAX_AGE_S = 3 * 86400.0
#: The retry delays for a message that the receiver refuses. After the last, it is dropped if others are accepted.
REFUSED_PAUSES_S = (*PAUSES_S, 300.0, 900.0, 900.0, 900.0)
#: When the oldest message has failed this often, the newest is tried as well, because the fault may be in the message.
_SUSPECT_AFTER = 2
_BATCH = 20
#: A message that has waited this long, or has failed, is checked against the present state.
_RECHECK_AFTER_S = 30.0
#: A message that has waited this long says so. Elections and the turns of other nodes take less.
_DELAYED_S = 120.0
#: A receiver that forgets its alerts when it restarts gets the open ones again at this interval.
_REPEAT_S = 60.0


@dataclass
class _Progress:
    """This process's delivery attempts for one item."""

    free_since: float | None = None  # None while the rate limit holds the item, or it is premature
    failures: int = 0
    retry_at: float = 0.0
    others_were_accepted: bool = False


class AlertChannel:
    def __init__(
        self,
        config: Alert,
        queue: AlertQueue,
        deliveries: Deliveries,
        repeats: RepeatLimiter,
        outlet: SenderThread,
        now: float,
    ) -> None:
        self.alert = config
        self.outlet = outlet
        self.repeats = repeats
        self._queue = queue
        self._deliveries = deliveries
        self._progress: dict[QueuedMessage, _Progress] = {}
        self._sending: dict[str, QueuedMessage] = {}
        self._failures = 0
        self._retry_at = 0.0
        self._paused_until = min(max([0.0, *(item.paused_until for item in self.items())]), now + LONGEST_PAUSE_S)
        self._groups = GroupStates(None)
        self._is_over: Mapping[str, bool] = {}  # by key
        self._repeat_at = now + _REPEAT_S
        self._repeated_at: dict[str, float] = {}  # by key
        self._was_partial = False  # the latest failed attempt reached some recipients
        self.has_claim = False

    def follow_groups(self, groups: GroupStates) -> None:
        self._groups = groups

    def follow_outcomes(self, is_over: Mapping[str, bool], now: float) -> None:
        """Learn which troubles have ended, or have returned, before their next message is due."""
        self._is_over = is_over
        self._apply_limits(now)

    def items(self) -> list[QueuedMessage]:
        return self._queue.items(self.alert.name)

    def reconfigure(self, config: Alert) -> None:
        """Apply a changed configuration, and retry at once."""
        if config != self.alert:
            self.alert = config
            self._failures = 0
            self._retry_at = 0.0
            self._paused_until = 0.0
            self._progress.clear()

    def offer(self, due: DueMessage, now: float, wall: float) -> None:
        """Queue the message if this alert should get it."""
        name = self.alert.name
        message = due.message
        wanted = is_wanted_by(self.alert, message) and (due.only is None or name in due.only)
        queued = self._queue.find(name, message.key)
        if not (wanted or self._must_follow_up(message.key) or (queued and _is_late(queued, now))):
            return
        evicted = self._queue.put(name, message, now, wall, due.state, self._deliveries.serial(name, message.key))
        if is_urgent(message):
            self._retry_at = 0.0
        if evicted is not None:
            log_line(
                f"{name}: the queue is full ({MAX_MESSAGES} messages), so this message is dropped: "
                f"{evicted.message.subject}"
            )

    def _must_follow_up(self, key: str) -> bool:
        """Return whether the receiver has an open alert for this key.

        Such a receiver gets the end regardless of `when`.
        """
        if not alert.keeps_alerts_open(self.alert.type, self.alert.params):
            return False
        last = self._deliveries.last(self.alert.name, key)
        return (last is not None and not last.resolved) or self._queue.find(self.alert.name, key) is not None

    # ---- results of this node's attempts

    def update(self, now: float) -> None:
        for outcome in self.outlet.take_outcomes():
            item = self._sending.get(outcome.message.key)
            if item is None:
                self._repeated_at[outcome.message.key] = now
                self._repeat_at = max(self._repeat_at, now + outcome.pause_s)
            elif outcome.error:
                self._on_failed(item, outcome, now)
            else:
                self._on_delivered(item, outcome.message, now)
        self._apply_limits(now)

    def _on_delivered(self, item: QueuedMessage, message: Message, now: float) -> None:
        self._failures = 0
        self._retry_at = 0.0
        self._deliveries.add(self.alert.name, message, item.state)
        self.repeats.record_delivered(item.message, now)
        self._queue.drop(item)
        for progress in self._progress.values():
            progress.others_were_accepted = progress.failures > 0

    def _on_failed(self, item: QueuedMessage, outcome: SendResult, now: float) -> None:
        progress = self._progress.setdefault(item, _Progress(now))
        progress.failures += 1
        self._was_partial = outcome.is_partial
        if outcome.pause_s:
            self._paused_until = item.paused_until = now + outcome.pause_s
        elif outcome.is_refused or progress.others_were_accepted:
            progress.retry_at = now + retry_delay(progress.failures, REFUSED_PAUSES_S)
        else:
            self._failures += 1
            self._retry_at = now + retry_delay(self._failures)
        if outcome.error != item.error:
            log_line(f"{self.alert.name}: {outcome.error}")
        if outcome.error != item.error or outcome.pause_s:
            item.error = outcome.error
            self._queue.mark_changed(item)
        if outcome.is_refused and progress.others_were_accepted and progress.failures > len(REFUSED_PAUSES_S):
            log_line(f"{self.alert.name}: dropped after repeated refusals: {item.message.subject}")
            self._queue.drop(item)

    def _apply_limits(self, now: float) -> None:
        """Apply the rate limit and the age limit, and hold a recovery while its group does not serve.

        The newest item is handled first, because it replaces a held message.
        """
        later: set[str] = set()
        kept: dict[QueuedMessage, _Progress] = {}
        for item in reversed(self.items()):
            message = item.message
            progress = self._progress.get(item, _Progress())
            is_held = self.repeats.is_held(message, now) and self._deliveries.last(item.alert, message.key) is None
            if is_held and not later.isdisjoint(subjects(message)):
                self.repeats.record_dropped(message)
                self._queue.drop(item)
            elif now - item.at > MAX_AGE_S and not item.closes and not message.problem:
                log_line(f"{item.alert}: not delivered within three days, and dropped: {message.subject}")
                self._queue.drop(item)
            else:
                if is_held or self._groups.is_premature(message) or self._is_outdated(item, now):
                    progress.free_since = None
                elif progress.free_since is None:
                    progress.free_since = now
                kept[item] = progress
                later |= subjects(message)
        self._progress = dict(reversed(kept.items()))
        if not kept:
            self._failures = 0
            self._retry_at = 0.0

    def _is_outdated(self, item: QueuedMessage, now: float) -> bool:
        """Return whether the message is no longer true. It waits until it is replaced, or is true again."""
        message = item.message
        has_changed = self._is_over.get(message.key, message.resolved) != message.resolved
        has_regained_quorum = bool(message.facts.get("leaderless")) and self._groups.has_leader
        return _is_late(item, now) and (has_changed or has_regained_quorum)

    # ---- deliveries by other nodes

    def drop_delivered(self, states: Mapping[str, str], late: Collection[str], now: float) -> None:
        """Drop the messages that the receiver already has.

        `states` and `late` are the attributes of `IncidentTracker`.
        """
        self._apply_limits(now)  # A message replaces the held ones before it, also if another node has delivered it.
        for item in self.items():
            key = item.message.key
            present = states.get(key, item.state)
            if self._is_delivered(item, present, key in late):
                self.repeats.record_delivered(item.message, now)
                self._queue.drop(item)
        self._apply_limits(now)

    def _is_delivered(self, item: QueuedMessage, present: str, is_late: bool) -> bool:
        last = self._deliveries.last(item.alert, item.message.key)
        if last is None:
            return False
        if last.state == item.state:
            # Nodes may differ by one in their count. A difference of two means that the state changed and changed back.
            return last.number >= item.message.number - 1
        if last.resolved and not item.message.problem and last.number >= item.message.number:
            return True  # One of the two histories is behind or has gaps, as on a full disk.
        if is_late:
            # This node missed a part of the incident, so it sends only to close an open alert.
            return last.resolved or not item.message.resolved
        return present != item.state and last.serial > item.serial

    # ---- sending

    def is_waiting(self) -> bool:
        """Return whether there is a message that is not held."""
        return any(progress.free_since is not None for progress in self._progress.values())

    def claim(self, duty: SenderElection, now: float) -> None:
        """Claim the alert if a message is ready. If two nodes claim at once, the first by name keeps its claim."""
        ready = self._ready_items(duty, now)
        rivals = self._find_rivals(duty, ready, now)
        may_claim = not rivals or (self.has_claim and duty.me < min(rivals))
        self.has_claim = may_claim and bool(ready)

    def _find_rivals(self, duty: SenderElection, ready: list[QueuedMessage], now: float) -> list[str]:
        is_critical = any(is_urgent(item.message) and item.message.level != "ok" for item in ready)
        return duty.competing_nodes(self.alert.name, now, is_critical)

    def send(self, duty: SenderElection, now: float) -> None:
        """Send the ready messages. Call this after the claim was reported and all other nodes were queried."""
        if self.has_claim:
            self._drop_false_alarms(duty)
        ready = self._ready_items(duty, now)
        if not self.has_claim or not ready or self._find_rivals(duty, ready, now):
            return
        batch = _first_batch(ready)
        is_suspect = len(ready) > 1 and self._progress[ready[0]].failures >= _SUSPECT_AFTER
        self._sending = {item.message.key: item for item in (*batch, ready[-1])}
        self.has_claim = False
        self.outlet.start(
            self.alert,
            [self._final_message(item, now) for item in batch],
            self._final_message(ready[-1], now) if is_suspect else None,
        )

    def repeat_open(self, list_open: Callable[[], list[DueMessage]], now: float) -> None:
        """Repeat the open alerts to a forgetful receiver. They are not queued, so that none arrives after its end."""
        is_idle = not (self.outlet.is_busy or self.is_waiting())
        forgets = load_alert_type(self.alert.type).forgets_alerts(self.alert.params)
        if not forgets or now < self._repeat_at or not is_idle:
            return
        self._repeat_at = now + _REPEAT_S
        messages = []
        for due in list_open():
            last = self._deliveries.last(self.alert.name, due.message.key)
            if last is not None and not last.resolved and last.state == due.state:
                messages.append(due.message)
        # A slow receiver gets only a part of a batch, so the messages take turns.
        self._repeated_at = {message.key: self._repeated_at.get(message.key, 0.0) for message in messages}
        if messages:
            self._sending = {}
            self.outlet.start(self.alert, sorted(messages, key=lambda message: self._repeated_at[message.key]))

    def _drop_false_alarms(self, duty: SenderElection) -> None:
        """Drop the end of each loss of quorum that no node has sent. An outage has its own incident."""
        # A receiver that keeps alerts open always gets the end. An attempt that timed out may have opened an alert
        # there, and the end of an unknown alert notifies nobody.
        if duty.has_heard_all() and not alert.keeps_alerts_open(self.alert.type, self.alert.params):
            for item in list(self._progress):
                if (
                    item.closes
                    and _is_about_quorum(item.message)
                    and not self._deliveries.last(item.alert, item.message.key)
                ):
                    self._queue.drop(item)
                    del self._progress[item]

    def _ready_items(self, duty: SenderElection, now: float) -> list[QueuedMessage]:
        if self.outlet.is_busy or now < max(self._retry_at, self._paused_until):
            return []
        return [
            item
            for item, progress in self._progress.items()
            if progress.free_since is not None
            and now >= progress.retry_at
            and not (item.message.facts.get("leaderless") and duty.has_peer_with_leader(item.alert, now))
            and now >= progress.free_since + self._wait_s(duty, item.message, now)
        ]

    def _wait_s(self, duty: SenderElection, message: Message, now: float) -> float:
        """Return how long this node leaves the message to others."""
        # A node that has just started knows nothing current, except that it has no quorum.
        is_current = duty.has_had_leader or bool(duty.me and message.facts.get("leaderless"))
        if is_urgent(message) and is_current:
            return duty.urgent_wait_s(self.alert.name)
        return duty.wait_s(self.alert.name) if duty.is_settled(now) else float("inf")

    def _final_message(self, item: QueuedMessage, now: float) -> Message:
        message = item.message
        if now >= item.at + _DELAYED_S:
            message = _mark_delayed(message, now - item.at)
        missed = self.repeats.dropped_count(item.message)
        last = self._deliveries.last(item.alert, message.key)
        if last is not None and not message.problem:
            # Another node may have counted further, and a mail server drops a second mail with the same number.
            message = message._replace(number=max(message.number, last.number + 1))
        return self._groups.qualify(add_omitted_count(message, missed))

    def can_reach_anyone(self, now: float) -> bool:
        return not self.report(now)["failing"] or (self._was_partial and not self.outlet.overdue(self.alert))

    def report(self, now: float) -> dict[str, Any]:
        free_since = [progress.free_since for progress in self._progress.values() if progress.free_since is not None]
        overdue = self.outlet.overdue(self.alert)
        errors = (item.error for item in self._progress if item.error and not self._is_outdated(item, now))
        error = overdue or next(errors, "")
        return {
            "waiting": len(self._progress),
            "held": len(self._progress) - len(free_since),
            "awaits": sorted({name for item in self._progress for name in self._groups.list_awaited(item.message)}),
            "oldest_s": round(now - min(free_since, default=now), 1),
            "failing": bool(error),
            "error": error,
            "claimed": self.has_claim or (self.outlet.is_busy and not overdue),
            "sending_s": round(self.outlet.sending_s, 1),
            "has_leader": self._groups.has_leader,
            "paused": now < self._paused_until,
        }


def _is_late(item: QueuedMessage, now: float) -> bool:
    return bool(item.error) or now >= item.at + _RECHECK_AFTER_S


def _is_about_quorum(message: Message) -> bool:
    if message.problem:
        return bool(message.problem["code"] == "no-quorum")
    return not (message.groups or message.nodes or message.facts.get("finding"))


def _mark_delayed(message: Message, delay_s: float) -> Message:
    delay = format_duration(delay_s)
    return message._replace(
        headline=f"{message.headline} (delayed by {delay})",
        text=f"This message was written {delay} ago. For the present state, run 'sundog health'.\n\n{message.text}",
        facts={**message.facts, "delayed_s": round(delay_s)},
    )


def _first_batch(ready: list[QueuedMessage]) -> list[QueuedMessage]:
    """Return the first batch.

    It ends before a message that the rate limit may hold once the earlier ones are delivered.
    """
    batch: list[QueuedMessage] = []
    covered: set[str] = set()
    for item in ready[:_BATCH]:
        if can_repeat(item.message) and not covered.isdisjoint(subjects(item.message)):
            break
        batch.append(item)
        covered |= subjects(item.message)
    return batch

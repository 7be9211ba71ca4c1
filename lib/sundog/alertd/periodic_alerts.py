"""Alerts that are sent periodically and never queued: the cluster's state for a signal tower, or a ping."""

from typing import Any

from sundog.alert import Message
from sundog.alertd.sender_thread import SenderThread, log_line, retry_delay
from sundog.config.model import Alert

#: A signal tower is refreshed at this interval, because it may have lost power or been cleared by hand.
LIGHT_REFRESH_S = 30.0


class PeriodicAlert:
    def __init__(self, config: Alert, outlet: SenderThread) -> None:
        self.alert = config
        self.outlet = outlet
        self._message: Message | None = None
        self._is_state_unknown = False
        self._last_severity = ""  # the severity at the last turn
        self._next_at = self._retry_at = float("-inf")
        self._failures = 0
        self._error = ""

    @property
    def _every_s(self) -> float:
        return self.alert.ping_s or LIGHT_REFRESH_S

    def reconfigure(self, config: Alert) -> None:
        if config != self.alert:
            self.alert = config
            self._next_at = float("-inf")
            self._retry_at = float("-inf")

    def update(self, message: Message | None, now: float, is_blind: bool = False) -> None:
        """Set the message that this node would send now, or None if it cannot send, and collect the results of past
        attempts.

        `is_blind` is true if the coordinator does not respond. The node then only switches a light away from green, and
        does so once, so that any node that knows the state can override it.
        """
        self._message = message
        self._is_state_unknown = is_blind
        for outcome in self.outlet.take_outcomes():
            if outcome.error and outcome.error != self._error:
                log_line(f"{self.alert.name}: {outcome.error}")
            self._error = outcome.error
            self._failures = self._failures + 1 if outcome.error else 0
            if outcome.error:
                self._retry_at = self._next_at = now + (
                    outcome.pause_s or min(retry_delay(self._failures), self._every_s)
                )

    def is_due(self, now: float) -> bool:
        if self._message is None or self.outlet.is_busy or now < self._retry_at:
            return False
        if self._is_state_unknown:
            return self._last_severity in ("", "notice") or bool(self._error)
        return now >= self._next_at or self._message.severity != self._last_severity

    def take_turn(self, is_mine: bool, now: float) -> None:
        """Send the message if it is this node's turn; otherwise leave it to a node ahead."""
        assert self._message is not None
        self._last_severity, self._next_at = self._message.severity, now + self._every_s
        if is_mine:
            self.outlet.start(self.alert, [self._message])
        else:
            self._failures = 0
            self._error = ""

    def report(self, now: float) -> dict[str, Any]:
        error = self.outlet.overdue(self.alert) or self._error
        return {
            "waiting": 0,
            "held": 0,
            "oldest_s": 0.0,
            "failing": bool(error),
            "error": error,
            "able": self._message is not None and not self._is_state_unknown and not error,
        }

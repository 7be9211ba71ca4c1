"""The sending thread of one alert. Each alert has its own, so that a hung server delays no other alert."""

import threading
from collections import deque
from collections.abc import Callable, Sequence
from typing import NamedTuple

from sundog import alert, runtime
from sundog.alert import Message
from sundog.config.model import Alert
from sundog.errors import NoThread
from sundog.messages import msg, text_of
from sundog.system._secret_scope import SENT_TEXT
from sundog.system._trusted_output import quote_trusted
from sundog.system.log import log

#: The retry delays after consecutive failures. The last one repeats.
PAUSES_S = (5.0, 10.0, 20.0, 60.0)
#: The upper limit for a receiver's Retry-After.
LONGEST_PAUSE_S = 3600.0
#: After this long, the rest of a batch returns to the queue, because it may no longer be true.
_BATCH_S = 1.0


def log_line(text: str) -> None:
    """Write a line to the log of svc:/system/sundog/monitor:default."""
    log(f"sundog alerts: {text}")


class SendResult(NamedTuple):
    message: Message
    error: str = ""  # "" if the message was delivered
    is_refused: bool = False  # only this message was refused, and others may be accepted
    pause_s: float = 0.0  # the pause that the receiver asks for
    is_partial: bool = False  # some recipients have the message despite the error


def try_to_send(config: Alert, message: Message) -> SendResult:
    token = SENT_TEXT.set(repr(message))
    try:
        alert.send(config.type, config.params, message)
    except alert.Partly as error:
        log_line(f"{config.name}: {describe_error(error, config)}")
    except alert.Deferred as error:
        return SendResult(message, describe_error(error, config), is_refused=True, is_partial=True)
    except alert.RetryLater as error:
        return SendResult(message, describe_error(error, config), pause_s=min(error.after_s, LONGEST_PAUSE_S))
    except Exception as error:  # noqa: BLE001  # (on any error this message waits, and the other alerts continue)
        return SendResult(message, describe_error(error, config), isinstance(error, alert.Refused))
    finally:
        SENT_TEXT.reset(token)
    return SendResult(message)


def describe_error(error: Exception, config: Alert) -> str:
    """Return the text of an error without secrets.

    The error may quote a reply that repeats the secret path of a URL.
    """
    urls = [value for value in config.params or () if isinstance(value, str) and "://" in value]
    return quote_trusted(text_of(error), secrets=urls) or type(error).__name__


def retry_delay(failures: int, pauses_s: Sequence[float] = PAUSES_S) -> float:
    return pauses_s[min(failures, len(pauses_s)) - 1]


class SenderThread:
    """Sends messages in a thread. The thread calls `wake` when it has finished."""

    def __init__(self, clock: Callable[[], float], wake: Callable[[], None]) -> None:
        self._clock = clock
        self._wake = wake
        self._thread: threading.Thread | None = None
        self._outcomes: deque[SendResult] = deque()
        self._attempt_at = 0.0
        self._is_done = True

    def start(self, config: Alert, messages: Sequence[Message], fallback: Message | None = None) -> None:
        """Send in order until one fails. `fallback` is tried if the first fails."""
        self._attempt_at = self._clock()
        self._is_done = False
        try:
            self._thread = runtime.current().start_thread(lambda: self._send(config, messages, fallback), "alert")
        except RuntimeError as error:
            self._thread = None
            self._is_done = True
            self._outcomes.append(SendResult(messages[0], str(NoThread(error))))

    def _send(self, config: Alert, messages: Sequence[Message], fallback: Message | None) -> None:
        ends_at = self._clock() + _BATCH_S
        try:
            for message in messages:
                outcome = self._attempt(config, message)
                if outcome.error and not outcome.is_refused:
                    if fallback is not None and message is messages[0] and not outcome.pause_s:
                        self._attempt(config, fallback)
                    break
                if self._clock() >= ends_at:
                    break
        finally:
            self._is_done = True
            self._wake()

    def _attempt(self, config: Alert, message: Message) -> SendResult:
        self._attempt_at = self._clock()
        outcome = try_to_send(config, message)
        self._outcomes.append(outcome)
        return outcome

    def take_outcomes(self) -> list[SendResult]:
        return [self._outcomes.popleft() for _ in range(len(self._outcomes))]

    @property
    def is_busy(self) -> bool:
        """True until the last result has been collected."""
        return not self._is_done or bool(self._outcomes)

    @property
    def sending_s(self) -> float:
        """The age of the current attempt, or 0."""
        return 0.0 if self._is_done else self._clock() - self._attempt_at

    def overdue(self, config: Alert) -> str:
        """Return an error if the current attempt takes longer than its type allows, or else ""."""
        limit_s = alert.longest_send_s(config.type)
        if self.sending_s < limit_s:
            return ""
        return msg("the receiver has not accepted a message within {limit_s:g} s", limit_s=limit_s)

    def join(self, within_s: float) -> None:
        if self._thread is not None:
            self._thread.join(within_s)

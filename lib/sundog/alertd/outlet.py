"""The thread in which one alert sends, so that a server that hangs holds up no other alert."""

import threading
from collections import deque
from typing import Callable, NamedTuple, Optional, Sequence

from sundog import alert
from sundog.alert import Message
from sundog.config.model import Alert
from sundog.errors import NoThread
from sundog.solaris.log import log
from sundog.text import clean

#: After a failure the receiver is asked again after the first of these, then the next, then each last one.
PAUSES_S = (5.0, 10.0, 20.0, 60.0)
#: A receiver's Retry-After counts up to this.
LONGEST_PAUSE_S = 3600.0


def say(text: str) -> None:
    """A line for the log of svc:/system/sundog/monitor:default."""
    log(f"sundog alerts: {text}")


class Outcome(NamedTuple):
    message: Message
    error: str = ""  # "": delivered
    is_refused: bool = False  # this message was, and others may be taken
    pause_s: float = 0.0  # as the receiver asks


def try_to_send(one: Alert, message: Message) -> Outcome:
    try:
        alert.send(one.type, one.params, message)
    except alert.Partly as error:
        say(f"{one.name}: {describe(error, one)}")
    except alert.RetryLater as error:
        return Outcome(message, describe(error, one), pause_s=min(error.after_s, LONGEST_PAUSE_S))
    except Exception as error:  # noqa: BLE001 (whatever it is, this message waits, and the other alerts go on)
        return Outcome(message, describe(error, one), isinstance(error, alert.Refused))
    return Outcome(message)


def describe(error: Exception, one: Alert) -> str:
    """The error may quote the receiver, and the receiver the secret path of its URL."""
    urls = [value for value in one.params or () if isinstance(value, str) and "://" in value]
    return clean(str(error), secrets=urls) or type(error).__name__


def pause_after(failures: int, pauses_s: Sequence[float] = PAUSES_S) -> float:
    return pauses_s[min(failures, len(pauses_s)) - 1]


class Outlet:
    """`wake` is called from the thread after each attempt."""

    def __init__(self, clock: Callable[[], float], wake: Callable[[], None]) -> None:
        self._clock = clock
        self._wake = wake
        self._thread: Optional[threading.Thread] = None
        self._outcomes: deque[Outcome] = deque()
        self._attempt_at = 0.0
        self._is_done = True

    def start(self, one: Alert, messages: Sequence[Message], fallback: Optional[Message] = None) -> None:
        """Send in order until one fails. `fallback` is tried if the first fails."""
        self._attempt_at = self._clock()
        self._is_done = False
        self._thread = threading.Thread(target=self._send, args=(one, messages, fallback), daemon=True)
        try:
            self._thread.start()
        except RuntimeError as error:
            self._thread = None
            self._is_done = True
            self._outcomes.append(Outcome(messages[0], str(NoThread(error))))

    def _send(self, one: Alert, messages: Sequence[Message], fallback: Optional[Message]) -> None:
        try:
            for message in messages:
                outcome = self._attempt(one, message)
                if outcome.error and not outcome.is_refused:
                    if fallback is not None and message is messages[0] and not outcome.pause_s:
                        self._attempt(one, fallback)
                    break
        finally:
            self._is_done = True
            self._wake()

    def _attempt(self, one: Alert, message: Message) -> Outcome:
        self._attempt_at = self._clock()
        outcome = try_to_send(one, message)
        self._outcomes.append(outcome)
        return outcome

    def take_outcomes(self) -> list[Outcome]:
        return [self._outcomes.popleft() for _ in range(len(self._outcomes))]

    @property
    def is_busy(self) -> bool:
        """Until the last outcome has been taken."""
        return not self._is_done or bool(self._outcomes)

    def overdue(self, one: Alert) -> str:
        """An error if the present attempt takes longer than its type allows; else ""."""
        limit_s = alert.longest_send_s(one.type)
        if self._is_done or self._clock() - self._attempt_at < limit_s:
            return ""
        return f"the receiver has not taken a message within {limit_s:g} s"

    def join(self, within_s: float) -> None:
        if self._thread is not None:
            self._thread.join(within_s)

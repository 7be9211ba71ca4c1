"""syslog: incidents as lines of syslog(3C), for a facility that is sent elsewhere.

And what the coordinator always does: each entry of its journal is a line `CODE text` from the program sundog, facility
daemon.

syslog(3C) asks syslogd whether it lives, and waits as long as that hangs. Only a thread waits for it, which keeps no
daemon from ending. Lines that do not fit meanwhile are counted, and that is said when it goes on.
"""

import contextlib
import syslog
import threading
from collections import deque
from typing import Annotated, Callable, Mapping, NamedTuple, Union

from sundog.alert import Message
from sundog.config.fields import Word
from sundog.text import clean, printable

#: Lines that may wait.
MOST = 1000
PRIORITIES = {
    "info": syslog.LOG_INFO,
    "notice": syslog.LOG_NOTICE,
    "warning": syslog.LOG_WARNING,
    "error": syslog.LOG_ERR,
}

Line = tuple[int, str]
TITLE = "syslog"
EXAMPLE = "{type: syslog, facility: local3}"


class Facility(Word):
    """As syslog.conf(5) names it."""

    allowed = ("daemon", "user", *(f"local{number}" for number in range(8)))


class Params(NamedTuple):
    facility: Annotated[Facility, "for whom the lines are"] = Facility("daemon")


def send(p: Params, message: Message) -> None:
    """The coordinator logs to `daemon` anyway, each entry of its journal; this is a line for an incident."""
    facility: int = getattr(syslog, f"LOG_{p.facility.upper()}")
    syslog.openlog("sundog", 0, facility)
    syslog.syslog(PRIORITIES[message.severity] | facility, f"INCIDENT {message.incident} {clean(message.headline)}")


class Syslog:
    """Follows a journal; `send` takes a priority and a text, and may take its time."""

    def __init__(self, send: Callable[[int, str], None] = syslog.syslog, most: int = MOST) -> None:
        self._send = send
        self._most = most
        self._waiting: deque[Line] = deque()
        self._lost = 0
        self._more = threading.Condition()
        syslog.openlog("sundog", 0, syslog.LOG_DAEMON)
        self._begin()

    def take(self, entry: Mapping[str, Union[str, float]]) -> None:
        """Have it sent; returns at once."""
        text = f"{entry['code']} {entry['text']}"
        # A byte that is no text, from a file's name perhaps, would raise an error in syslog().
        line = printable(text)
        with self._more:
            if len(self._waiting) < self._most:
                self._waiting.append((PRIORITIES.get(str(entry["severity"]), syslog.LOG_NOTICE), line))
            else:
                self._lost += 1
            self._more.notify()
        if not self._thread.is_alive():
            self._begin()

    def _begin(self) -> None:
        self._thread = threading.Thread(target=self._run, daemon=True, name="syslog")
        # The process table may be full: the lines wait, and the next entry tries it again.
        with contextlib.suppress(RuntimeError):
            self._thread.start()

    def _run(self) -> None:
        while True:
            self._send(*self._next())

    def _next(self) -> Line:
        with self._more:
            self._more.wait_for(lambda: self._waiting or self._lost)
            if self._waiting:
                return self._waiting.popleft()
            lost = self._lost
            self._lost = 0
        return syslog.LOG_WARNING, f"SYSLOG-LOST {lost} lines are missing: syslogd hung; sundog log has them"

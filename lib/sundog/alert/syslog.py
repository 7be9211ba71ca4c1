"""syslog: writes incidents to syslog(3C), for a facility that is forwarded elsewhere.

The coordinator also uses this module, with or without an alert: it writes each journal entry as a line `CODE text`,
with the program name sundog and the facility daemon.

syslog(3C) checks that syslogd is alive, and blocks as long as syslogd hangs. So only a background thread calls it, and
that thread does not keep a daemon from exiting. Lines that overflow the buffer meanwhile are counted, and the count is
logged when syslogd recovers.
"""

import contextlib
import syslog
import threading
from collections import deque
from collections.abc import Callable, Mapping
from typing import Annotated, NamedTuple

from sundog.alert import Message
from sundog.config.fields import Word
from sundog.text import clean, printable

#: The maximum number of buffered lines.
MAX_BUFFERED_LINES = 1000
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
    """A facility, as syslog.conf(5) names it."""

    allowed = ("daemon", "user", *(f"local{number}" for number in range(8)))


class Params(NamedTuple):
    facility: Annotated[Facility, "the syslog facility"] = Facility("daemon")


def send(params: Params, message: Message) -> None:
    """Write one line for the incident. The coordinator logs each journal entry to `daemon` in any case."""
    facility: int = getattr(syslog, f"LOG_{params.facility.upper()}")
    syslog.openlog("sundog", 0, facility)
    syslog.syslog(PRIORITIES[message.severity] | facility, f"INCIDENT {message.incident} {clean(message.headline)}")


class Syslog:
    """Forwards journal entries to syslog. `send` takes a priority and a text, and may block."""

    def __init__(self, send: Callable[[int, str], None] = syslog.syslog, most: int = MAX_BUFFERED_LINES) -> None:
        self._send = send
        self._most = most
        self._waiting: deque[Line] = deque()
        self._lost = 0
        self._more = threading.Condition()
        syslog.openlog("sundog", 0, syslog.LOG_DAEMON)
        self._start_thread()

    def take(self, entry: Mapping[str, str | float]) -> None:
        """Queue an entry, and return at once."""
        text = f"{entry['code']} {entry['text']}"
        # An undecodable byte, perhaps from a file name, would raise an error in syslog().
        line = printable(text)
        with self._more:
            if len(self._waiting) < self._most:
                self._waiting.append((PRIORITIES.get(str(entry["severity"]), syslog.LOG_NOTICE), line))
            else:
                self._lost += 1
            self._more.notify()
        if not self._thread.is_alive():
            self._start_thread()

    def _start_thread(self) -> None:
        self._thread = threading.Thread(target=self._run, daemon=True, name="syslog")
        # The process table may be full. The lines then wait, and the next entry retries.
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

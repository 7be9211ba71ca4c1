"""Client of the coordinator's control socket: receives the list of checks on one connection, and sends results on
another.

Each connection has its own thread, so that a stalled coordinator delays no check. Durations are in seconds.
"""

import queue
from collections.abc import Callable
from typing import Any

from sundog import runtime
from sundog.control.connection import Connection, ConnectionClosed

REPLY_TIMEOUT_S = 30.0
#: Pauses between connection attempts. A restarted coordinator is back within a second, and a disabled one needs no
#: faster polling.
PAUSES_S = (0.1, 0.2, 0.5, 1.0)
RETRY_S = 0.5
#: All checks stop when the coordinator has been absent for this long.
GONE_S = 30.0


def listen(path: str, on_checks: Callable[[bool, dict[str, Any]], None], log: Callable[[str], None]) -> None:
    """Subscribe to the operation `watched`, and pass each list of checks to `on_checks`. Never returns.

    The first argument of `on_checks` is True for the first list of a connection. `log` is called once for each
    connection problem.
    """
    logged_error = ""
    failures = 0
    contact_at = runtime.current().monotonic()
    while True:
        first = True
        try:
            connection = Connection(path, None)
            try:
                connection.say({"op": "watched"})
                while True:
                    message = connection.hear(None)
                    if not isinstance(message.get("watched"), dict):
                        raise ConnectionClosed(str(message.get("error", "the reply has no list of checks")))
                    on_checks(first, message["watched"])
                    first = False
                    logged_error = ""
                    failures = 0
            finally:
                contact_at = contact_at if first else runtime.current().monotonic()
                connection.close()
        except OSError as error:
            if str(error) != logged_error and failures:
                logged_error = str(error)
                log(f"cannot get the list of health checks from the coordinator: {error}")
        runtime.current().sleep(PAUSES_S[min(failures, len(PAUSES_S) - 1)])
        failures += 1
        if runtime.current().monotonic() >= contact_at + GONE_S:
            contact_at = float("inf")
            on_checks(True, {"groups": {}})


class ResultSender:
    """Sends requests to the coordinator in order, from its own thread."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._waiting: queue.SimpleQueue[tuple[int, dict[str, Any]]] = runtime.current().create_queue()
        self._generation = 0  # counts coordinators; identifies the one for which new requests are meant
        self._connection: Connection | None = None
        runtime.current().start_thread(self._work, "teller")

    def send(self, requests: list[dict[str, Any]]) -> None:
        """Queue these requests. Never blocks."""
        for request in requests:
            self._waiting.put((self._generation, request))

    @property
    def is_idle(self) -> bool:
        """Return whether the queue is empty. Keepalives must not pile up while no coordinator runs."""
        return self._waiting.empty()

    def discard_pending(self) -> None:
        """Discard the requests that were meant for the previous coordinator."""
        self._generation += 1

    def _work(self) -> None:
        while True:
            generation, request = self._waiting.get()
            while generation == self._generation and not self._try_send(request):
                runtime.current().sleep(RETRY_S)

    def _try_send(self, request: dict[str, Any]) -> bool:
        try:
            if self._connection is None:
                self._connection = Connection(self._path, REPLY_TIMEOUT_S)
            self._connection.say(request)
            self._connection.hear(REPLY_TIMEOUT_S)
            return True  # a request that the coordinator rejects now would be rejected again
        except OSError:
            if self._connection is not None:
                self._connection.close()
            self._connection = None
            return False

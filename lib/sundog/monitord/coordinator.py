"""The coordinator's control socket: what is to be watched comes in on one connection, findings go out on another.

Each connection has a thread, so that a coordinator that stands still holds up no look. Durations are seconds.
"""

import queue
import threading
import time
from typing import Any, Callable, Optional

from sundog.control.connection import Connection, HungUp

ANSWER_WITHIN_S = 30.0
#: A coordinator that was restarted is back within a second; one that is disabled is not worth more looks than that.
PAUSES_S = (0.1, 0.2, 0.5, 1.0)
TRY_AGAIN_S = 0.5
#: What ran under a coordinator that stays away so long is looked at no more.
GONE_S = 30.0


def listen(path: str, hear: Callable[[bool, dict[str, Any]], None], say: Callable[[str], None]) -> None:
    """For ever: `hear` each line of `watched`, the first of a connection with True. `say` why nobody answers, once."""
    said = ""
    failures = 0
    heard_at = time.monotonic()
    while True:
        first = True
        try:
            line = Connection(path, None)
            try:
                line.say({"op": "watched"})
                while True:
                    told = line.hear(None)
                    if not isinstance(told.get("watched"), dict):
                        raise HungUp(str(told.get("error", "it does not tell what to watch")))
                    hear(first, told["watched"])
                    first = False
                    said = ""
                    failures = 0
            finally:
                heard_at = heard_at if first else time.monotonic()
                line.close()
        except OSError as error:
            if str(error) != said and failures:
                said = str(error)
                say(f"no coordinator tells what to watch: {error}")
        time.sleep(PAUSES_S[min(failures, len(PAUSES_S) - 1)])
        failures += 1
        if time.monotonic() >= heard_at + GONE_S:
            heard_at = float("inf")
            hear(True, {"groups": {}})


class Teller:
    """Tells findings in their order. `tell` does not block; `forget` what another coordinator was to be told."""

    def __init__(self, path: str) -> None:
        self._path = path
        self._waiting: "queue.SimpleQueue[tuple[int, dict[str, Any]]]" = queue.SimpleQueue()
        self._for = 0  # which coordinator what is told now is meant for
        self._line: Optional[Connection] = None
        threading.Thread(target=self._work, daemon=True, name="teller").start()

    def tell(self, findings: list[dict[str, Any]]) -> None:
        for finding in findings:
            self._waiting.put((self._for, finding))

    @property
    def is_idle(self) -> bool:
        """Is nothing queued? Signs of life must not pile up while no coordinator runs."""
        return self._waiting.empty()

    def forget(self) -> None:
        self._for += 1

    def _work(self) -> None:
        while True:
            meant_for, finding = self._waiting.get()
            while meant_for == self._for and not self._told(finding):
                time.sleep(TRY_AGAIN_S)

    def _told(self, finding: dict[str, Any]) -> bool:
        try:
            if self._line is None:
                self._line = Connection(self._path, ANSWER_WITHIN_S)
            self._line.say(finding)
            self._line.hear(ANSWER_WITHIN_S)
            return True  # one that it does not take now, it would not take again either
        except OSError:
            if self._line is not None:
                self._line.close()
            self._line = None
            return False

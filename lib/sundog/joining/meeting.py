"""Hosts that join by one code do so together: each waits until all have come as far, and all go on, or none."""

import threading
import time
from typing import Callable, Optional

from sundog.errors import SundogError

_LOOK_S = 0.5


class NotAll(SundogError):
    """Somebody is missing."""

    def __init__(self) -> None:
        super().__init__("not all hosts that are to join by this code have done so", "join again")


class Meeting:
    """A point that `hosts` threads reach. `then` is called once, when the last has; what it raises, all hear."""

    def __init__(self, hosts: int, then: Callable[[], None]) -> None:
        self._hosts = hosts
        self._then = then
        self._changed = threading.Condition()
        self._here = 0
        self._round = 0
        self._ends: dict[int, Optional[SundogError]] = {}

    @property
    def missing(self) -> int:
        """How many more it waits for, if one comes now."""
        return self._hosts - self._here - 1

    def wait(self, within_s: float, stays: Callable[[], None]) -> None:
        """`stays` raises when who waits has gone away: the others go on waiting. Raises SundogError."""
        until = time.monotonic() + within_s
        with self._changed:
            own = self._round
            self._here += 1
            if self._here == self._hosts:
                self._end(self._outcome())
            try:
                while own == self._round:
                    if not self._changed.wait(_LOOK_S):
                        stays()
                        if time.monotonic() > until:
                            raise NotAll
            except BaseException:
                self._here -= own == self._round
                raise
            end = self._ends[own]
        if end is not None:
            raise end

    def dismiss(self) -> None:
        """Who waits is told that not all have come. It can be tried again."""
        with self._changed:
            if self._here:
                self._end(NotAll())

    def _outcome(self) -> Optional[SundogError]:
        try:
            self._then()
        except SundogError as error:
            return error
        return None

    def _end(self, end: Optional[SundogError]) -> None:
        self._ends[self._round] = end
        self._round = self._round + 1
        self._here = 0
        self._changed.notify_all()

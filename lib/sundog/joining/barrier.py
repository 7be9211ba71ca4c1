"""A barrier for hosts that join with the same code: each waits for the others, and either all continue or none does."""

import threading
import time
from collections.abc import Callable

from sundog.errors import SundogError
from sundog.messages import msg

_POLL_INTERVAL_S = 0.5


class JoinersMissing(SundogError):
    """Not all invited hosts have reached the barrier."""

    def __init__(self) -> None:
        super().__init__(msg("not all hosts that were invited with this code have joined"), msg("join again"))


class JoinBarrier:
    """A barrier for `hosts` threads.

    The action runs once, when the last thread arrives, and its error is raised in all threads.
    """

    def __init__(self, hosts: int, action: Callable[[], None]) -> None:
        self._hosts = hosts
        self._action = action
        self._changed = threading.Condition()
        self._arrived = 0
        self._round = 0
        self._results: dict[int, SundogError | None] = {}

    @property
    def missing(self) -> int:
        """The number of threads that would still be missing if one arrived now."""
        return self._hosts - self._arrived - 1

    def wait(self, within_s: float, check_alive: Callable[[], None]) -> None:
        """Wait for the other threads. Raises SundogError.

        `check_alive` is called periodically, and raises if this thread's host has disconnected. The other threads then
        keep waiting.
        """
        deadline = time.monotonic() + within_s
        with self._changed:
            own_round = self._round
            self._arrived += 1
            if self._arrived == self._hosts:
                self._finish_round(self._run_action())
            try:
                while own_round == self._round:
                    if not self._changed.wait(_POLL_INTERVAL_S):
                        check_alive()
                        if time.monotonic() > deadline:
                            raise JoinersMissing
            except BaseException:
                self._arrived -= own_round == self._round
                raise
            error = self._results[own_round]
        if error is not None:
            raise error

    def abort(self) -> None:
        """Make the waiting threads fail with `JoinersMissing`. The barrier can be used again."""
        with self._changed:
            if self._arrived:
                self._finish_round(JoinersMissing())

    def _run_action(self) -> SundogError | None:
        try:
            self._action()
        except SundogError as error:
            return error
        return None

    def _finish_round(self, error: SundogError | None) -> None:
        self._results[self._round] = error
        self._round = self._round + 1
        self._arrived = 0
        self._changed.notify_all()

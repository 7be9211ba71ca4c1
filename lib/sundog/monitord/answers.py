"""What the host's commands have answered lately: who asks the same within a round gets the same answer.

So 200 resources cost a handful of commands. Threads share it; each waits only for the command that it asks for itself.
"""

import threading
import time
from typing import Callable, Optional, Sequence

from sundog.errors import SundogError
from sundog.solaris.run import Done, Run, named, run

_KEPT_S = 120.0
_MANY = 64

Key = tuple[tuple[str, ...], Optional[str], float]


class Answer:
    """Of one command, which may still run."""

    def __init__(self, began_at: float) -> None:
        self.began_at = began_at
        self.over = threading.Event()
        self.done: Optional[Done] = None
        self.error: Optional[SundogError] = None


class Answers:
    """`run` is solaris.run.run, or a test's stand-in for the world."""

    def __init__(self, run: Run = run, clock: Callable[[], float] = time.monotonic) -> None:
        self._run = run
        self._clock = clock
        self._lock = threading.Lock()
        self._last: dict[Key, Answer] = {}

    def ask(self, argv: Sequence[str], after: float, timeout_s: float, input: Optional[str]) -> tuple[Done, float]:
        """The answer, and when its command was begun: later than `after`. Raises what `run` raises."""
        key = (tuple(argv), input, timeout_s)
        with self._lock:
            answer = self._last.get(key)
            mine = answer is None or answer.began_at <= after
            if mine:
                answer = self._last[key] = Answer(self._clock())
                self._forget_old(answer.began_at)
        assert answer is not None
        if mine:
            self._find(answer, argv, timeout_s, input)
        answer.over.wait()
        if answer.done is None:
            raise answer.error or SundogError(f"'{named(argv)}' could not be asked")
        return answer.done, answer.began_at

    def _find(self, answer: Answer, argv: Sequence[str], timeout_s: float, input: Optional[str]) -> None:
        try:
            answer.done = self._run(argv, timeout_s=timeout_s, input=input)
        except SundogError as error:
            answer.error = error
        finally:
            answer.over.set()

    def _forget_old(self, now: float) -> None:
        if len(self._last) > _MANY:
            self._last = {
                key: one for key, one in self._last.items() if one.began_at > now - _KEPT_S or not one.over.is_set()
            }

"""Caches the results of host commands, so that the checks of one round share identical commands.

200 resources therefore cost only a handful of commands. The cache is shared by threads, and each thread waits only for
the command that it has requested.
"""

import threading
import time
from collections.abc import Callable, Sequence

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.system.run import CommandResult, Run, describe_command, run

_RETENTION_S = 120.0
_PRUNE_ABOVE = 64

Key = tuple[tuple[str, ...], str | None, float]


class CachedCommand:
    """The result of one command, which may still be running."""

    def __init__(self, began_at: float) -> None:
        self.began_at = began_at
        self.finished = threading.Event()
        self.result: CommandResult | None = None
        self.error: SundogError | None = None


class CommandCache:
    """`run` is the `run` of system/run.py, or a test's replacement."""

    def __init__(self, run: Run = run, clock: Callable[[], float] = time.monotonic) -> None:
        self._run = run
        self._clock = clock
        self._lock = threading.Lock()
        self._last: dict[Key, CachedCommand] = {}

    def get_or_run(
        self, argv: Sequence[str], after: float, timeout_s: float, input: str | None
    ) -> tuple[CommandResult, float]:
        """Return the command's result and its start time, which is later than `after`. Raises the errors of `run`."""
        key = (tuple(argv), input, timeout_s)
        with self._lock:
            entry = self._last.get(key)
            must_run = entry is None or entry.began_at <= after
            if must_run:
                entry = self._last[key] = CachedCommand(self._clock())
                self._forget_old(entry.began_at)
        assert entry is not None
        if must_run:
            self._execute(entry, argv, timeout_s, input)
        entry.finished.wait()
        if entry.result is None:
            raise entry.error or SundogError(msg("'{command}' could not be run", command=describe_command(argv)))
        return entry.result, entry.began_at

    def _execute(self, entry: CachedCommand, argv: Sequence[str], timeout_s: float, input: str | None) -> None:
        try:
            entry.result = self._run(argv, timeout_s=timeout_s, input=input)
        except SundogError as error:
            entry.error = error
        finally:
            entry.finished.set()

    def _forget_old(self, now: float) -> None:
        if len(self._last) > _PRUNE_ABOVE:
            self._last = {
                key: last_run
                for key, last_run in self._last.items()
                if last_run.began_at > now - _RETENTION_S or not last_run.finished.is_set()
            }

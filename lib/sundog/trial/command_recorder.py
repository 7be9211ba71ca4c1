"""Runs commands for the resource code during a self-test, and records their results.

Ctrl-C kills the running command.
"""

import contextlib
import threading
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any

from sundog.system.run import CommandNotRun, CommandResult, Run, never_cancelled, observers
from sundog.system.run import run as run_command

NOT_RUN = 127


class TrialInterrupted(KeyboardInterrupt):
    """The operator has interrupted the self-test.

    This is not a SundogError, so that code which retries or ignores errors does not continue.
    """


class CommandRecorder:
    """A `Run` that records every command.

    Once `ended` is set, the running command is killed and no other is started.
    """

    def __init__(self, run: Run | None = None) -> None:
        self.kept: list[CommandResult] = []
        self.ended = self.finishing = False
        # returns True if nothing can succeed any more, which also kills the running command
        self.hopeless: Callable[[], bool] = never_cancelled
        self.run: Run = run or partial(run_command, over=self.should_abort)

    def is_over(self) -> bool:
        return self.ended

    def should_abort(self) -> bool:
        return self.ended or not self.finishing and self.hopeless()

    def end(self, *_: Any) -> None:
        """Interrupt the self-test. This method is also used as a signal handler."""
        self.ended = not self.finishing

    def finish(self) -> None:
        """Enter the cleanup phase, in which commands cannot be interrupted."""
        self.finishing = True
        self.ended = False

    def __call__(
        self, argv: Sequence[str], *, timeout_s: float, input: str | None = None, **more: Any
    ) -> CommandResult:
        """Run a command and record its result. Raises Ended, CommandNotRun."""
        if self.ended:
            raise TrialInterrupted
        try:
            result = self.run(argv, timeout_s=timeout_s, input=input, **more)
        except CommandNotRun as error:
            self.kept.append(CommandResult(tuple(argv), NOT_RUN, "", error.what, False, 0.0))
            raise
        self._record(result)
        if self.ended:
            raise TrialInterrupted
        return result

    def _record(self, result: CommandResult) -> None:
        if not any(result is known for known in self.kept):
            self.kept.append(result)
        if self.ended and threading.current_thread() is threading.main_thread():
            raise TrialInterrupted

    @contextlib.contextmanager
    def recording_all(self) -> Iterator[None]:
        """Also record the commands of code that takes no `Run`. An interruption takes effect when such a one ends."""
        observers.append(self._record)
        try:
            yield
        finally:
            observers.remove(self._record)

    def take(self) -> list[CommandResult]:
        """Return the commands that have run since the last call."""
        taken = self.kept
        self.kept = []
        return taken

"""Runs commands for the product's own code and keeps each with all that came of it. Control-C ends what runs."""

from functools import partial
from typing import Any, Callable, Optional, Sequence

from sundog.solaris.run import CommandNotRun, Done, Run, never
from sundog.solaris.run import run as run_command

NOT_RUN = 127


class Ended(KeyboardInterrupt):
    """The operator has ended the trial. No SundogError: what tries again, or does without, must not go on."""


class Recorder:
    """A `Run`. `ended`: what runs is killed, and nothing more is begun."""

    def __init__(self, run: Optional[Run] = None) -> None:
        self.kept: list[Done] = []
        self.ended = self.finishing = False
        self.hopeless: Callable[[], bool] = never  # can nothing succeed any more? What runs is killed then, too
        self.run: Run = run or partial(run_command, over=self.gives_up)

    def is_over(self) -> bool:
        return self.ended

    def gives_up(self) -> bool:
        return self.ended or not self.finishing and self.hopeless()

    def end(self, *_: Any) -> None:
        """Also a signal's handler."""
        self.ended = not self.finishing

    def finish(self) -> None:
        """What runs from now on takes things away, and nothing ends it."""
        self.finishing = True
        self.ended = False

    def __call__(self, argv: Sequence[str], *, timeout_s: float, input: Optional[str] = None, **more: Any) -> Done:
        """Raises Ended, CommandNotRun."""
        if self.ended:
            raise Ended
        try:
            done = self.run(argv, timeout_s=timeout_s, input=input, **more)
        except CommandNotRun as error:
            self.kept.append(Done(tuple(argv), NOT_RUN, "", error.what, False, 0.0))
            raise
        self.kept.append(done)
        if self.ended:
            raise Ended
        return done

    def take(self) -> list[Done]:
        """What has run since the last call."""
        taken = self.kept
        self.kept = []
        return taken

"""Runs the steps of a self-test in order, and records the outcome of each."""

import time
from typing import Any, Callable, NamedTuple, Protocol, Sequence

from sundog.errors import SundogError
from sundog.messages import msg, text_of
from sundog.system.run import CommandResult
from sundog.trial.cleanup import label_object
from sundog.trial.command_recorder import TrialInterrupted

PASSED = "passed"
FAILED = "failed"
SKIPPED = "skipped"
#: The message for a step that Ctrl-C has interrupted.
INTERRUPTED = msg("interrupted by the operator")


class TrialHost(Protocol):
    """A host that takes part in the self-test, either local or remote."""

    name: str

    def do(self, name: str, **given: Any) -> Any: ...


#: The commands that have run since the last step, in order, each with its host.
Log = list[tuple[str, CommandResult]]


class TrialStep(NamedTuple):
    """One step. `things` names the resource under test, followed by the resources that it depends on.

    If the step fails, all later steps that need that resource are skipped.
    """

    things: Sequence[str]
    text: str
    act: Callable[[], Any]


class StepOutcome(NamedTuple):
    text: str
    verdict: str
    said: str  # the step's result or error message
    took_s: float
    commands: Sequence[tuple[str, CommandResult]]
    is_ended: bool = False  # the operator interrupted the self-test during this step


def step(things: str, text: str, *acts: Callable[[], Any]) -> TrialStep:
    """Build a step from several actions. If the last action returns a string, that is the step's result message."""
    return TrialStep(things.split(), text, lambda: [act() for act in acts][-1])


def run_steps(
    steps: Sequence[TrialStep], hosts: Sequence[TrialHost], log: Log, tell: Callable[[StepOutcome], None]
) -> list[StepOutcome]:
    """Run the steps in order. A resource that fails is removed, so that the remaining steps can run without it."""
    outcomes: list[StepOutcome] = []
    failed: list[str] = []
    ended = False
    for current in steps:
        begun = time.monotonic()
        missing = [thing for thing in current.things if thing in failed]
        if ended or missing:
            message = (
                msg("the trial was interrupted")
                if ended
                else msg("the {kind} failed earlier", kind=label_object(missing[0]))
            )
            outcome = StepOutcome(current.text, SKIPPED, message, 0.0, ())
        else:
            verdict = PASSED
            try:
                result = current.act()
                message = result if isinstance(result, str) else ""
            except TrialInterrupted:
                verdict = FAILED
                message = INTERRUPTED
                ended = True
            except (SundogError, OSError) as error:
                verdict = FAILED
                message = text_of(error)
                failed += [current.things[0], *remove_failed(hosts, current.things)]
            outcome = StepOutcome(current.text, verdict, message, time.monotonic() - begun, tuple(log), ended)
            log.clear()
        outcomes.append(outcome)
        tell(outcome)
    return outcomes


def remove_failed(hosts: Sequence[TrialHost], things: Sequence[str]) -> Sequence[str]:
    """Remove the failed resource from all hosts.

    If that fails, return its dependencies, which then count as failed too.
    """
    try:
        for host in hosts:
            host.do("drop", thing=things[0])
    except (SundogError, OSError, TrialInterrupted):
        return things[1:]
    return ()

"""Runs the steps of a self-test in order, and records the outcome of each."""

import time
from collections.abc import Callable, Sequence
from typing import Any, NamedTuple, Protocol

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


class Assumption(NamedTuple):
    """Something that Sundog assumes about a host. `code` is stable, and `affects` says what relies on it."""

    code: str
    text: str
    affects: str


class FeatureAbsent(SundogError):
    """The step does not apply to this host or these options. It is skipped, which is no failure."""


class TrialStep(NamedTuple):
    """One step. `things` names the resource under test, followed by the resources that it depends on.

    If the step fails, all later steps that need that resource are skipped. The check of an assumption has its code in
    place of a resource.
    """

    things: Sequence[str]
    text: str
    act: Callable[[], Any]
    assumption: Assumption | None = None


class StepOutcome(NamedTuple):
    text: str
    verdict: str
    said: str  # the step's result or error message
    took_s: float
    commands: Sequence[tuple[str, CommandResult]]
    is_ended: bool = False  # the operator interrupted the self-test during this step
    assumption: Assumption | None = None


def step(things: str, text: str, *acts: Callable[[], Any]) -> TrialStep:
    """Build a step from several actions. If the last action returns a string, that is the step's result message."""
    return TrialStep(things.split(), text, lambda: [act() for act in acts][-1])


def run_steps(
    steps: Sequence[TrialStep], hosts: Sequence[TrialHost], log: Log, tell: Callable[[StepOutcome], None]
) -> list[StepOutcome]:
    """Run the steps in order. A resource that fails is removed, so that the remaining steps can run without it."""
    outcomes: list[StepOutcome] = []
    unavailable: dict[str, str] = {}  # the reason for skipping the steps that need a resource or an assumption
    ended = False
    for current in steps:
        begun = time.monotonic()
        subject = current.things[0]
        is_check = current.assumption is not None and subject == current.assumption.code
        reasons = [unavailable[thing] for thing in current.things if thing in unavailable]
        if ended or reasons:
            message = msg("the trial was interrupted") if ended else reasons[0]
            outcome = StepOutcome(current.text, SKIPPED, message, 0.0, (), False, current.assumption)
            if is_check:
                unavailable[subject] = message
        else:
            verdict = PASSED
            try:
                result = current.act()
                message = result if isinstance(result, str) else ""
            except TrialInterrupted:
                verdict = FAILED
                message = INTERRUPTED
                ended = True
            except FeatureAbsent as absent:
                verdict = SKIPPED
                message = unavailable[subject] = absent.what
            except (SundogError, OSError) as error:
                verdict = FAILED
                message = text_of(error)
                if is_check:
                    unavailable[subject] = msg("the assumption {code} has failed", code=subject)
                for thing in () if is_check else (subject, *remove_failed(hosts, current.things)):
                    unavailable[thing] = msg("the {kind} failed earlier", kind=label_object(thing))
            took_s = time.monotonic() - begun
            outcome = StepOutcome(current.text, verdict, message, took_s, tuple(log), ended, current.assumption)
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

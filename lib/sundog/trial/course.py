"""Runs the steps of a self-test in order, and records the outcome of each."""

import time
from typing import Any, Callable, NamedTuple, Protocol, Sequence

from sundog.errors import SundogError
from sundog.solaris.run import CommandResult
from sundog.trial.record import Ended

PASSED = "passed"
FAILED = "failed"
SKIPPED = "skipped"
#: The message for a step that Ctrl-C has interrupted.
ENDED = "interrupted by the operator"


class Host(Protocol):
    """A host that takes part in the self-test, either local or remote."""

    name: str

    def do(self, name: str, **given: Any) -> Any: ...


#: The commands that have run since the last step, in order, each with its host.
Log = list[tuple[str, CommandResult]]


class Step(NamedTuple):
    """One step. `things` names the resource under test, followed by the resources that it depends on.

    If the step fails, all later steps that need that resource are skipped.
    """

    things: Sequence[str]
    text: str
    act: Callable[[], Any]


class Outcome(NamedTuple):
    text: str
    verdict: str
    said: str  # the step's result or error message
    took_s: float
    commands: Sequence[tuple[str, CommandResult]]
    is_ended: bool = False  # the operator interrupted the self-test during this step


def step(things: str, text: str, *acts: Callable[[], Any]) -> Step:
    """Build a step from several actions. If the last action returns a string, that is the step's result message."""
    return Step(things.split(), text, lambda: [act() for act in acts][-1])


def carry_out(steps: Sequence[Step], hosts: Sequence[Host], log: Log, tell: Callable[[Outcome], None]) -> list[Outcome]:
    """Run the steps in order. A resource that fails is removed, so that the remaining steps can run without it."""
    outcomes: list[Outcome] = []
    failed: list[str] = []
    ended = False
    for current in steps:
        begun = time.monotonic()
        missing = [thing for thing in current.things if thing in failed]
        if ended or missing:
            message = "the trial was interrupted" if ended else f"the {missing[0]} failed earlier"
            outcome = Outcome(current.text, SKIPPED, message, 0.0, ())
        else:
            verdict = PASSED
            try:
                result = current.act()
                message = result if isinstance(result, str) else ""
            except Ended:
                verdict = FAILED
                message = ENDED
                ended = True
            except (SundogError, OSError) as error:
                verdict = FAILED
                message = str(error)
                failed += [current.things[0], *dropped(hosts, current.things)]
            outcome = Outcome(current.text, verdict, message, time.monotonic() - begun, tuple(log), ended)
            log.clear()
        outcomes.append(outcome)
        tell(outcome)
    return outcomes


def dropped(hosts: Sequence[Host], things: Sequence[str]) -> Sequence[str]:
    """Remove the failed resource from all hosts.

    If that fails, return its dependencies, which then count as failed too.
    """
    try:
        for host in hosts:
            host.do("drop", thing=things[0])
    except (SundogError, OSError, Ended):
        return things[1:]
    return ()

"""The steps of a trial, in their order, and what came of each."""

import time
from typing import Any, Callable, NamedTuple, Protocol, Sequence

from sundog.errors import SundogError
from sundog.solaris.run import Done
from sundog.trial.record import Ended

PASSED = "passed"
FAILED = "failed"
SKIPPED = "skipped"
#: What is said of the step that control-C has ended.
ENDED = "it was ended by the operator"


class Host(Protocol):
    """One that plays along: this one, or another."""

    name: str

    def do(self, name: str, **given: Any) -> Any: ...


#: The commands that have run since the last step, in their order, each with the host where it ran.
Log = list[tuple[str, Done]]


class Step(NamedTuple):
    """`things`: what it is about, and what that rests on. If it fails, nothing more is tried of what it is about."""

    things: Sequence[str]
    text: str
    act: Callable[[], Any]


class Outcome(NamedTuple):
    text: str
    verdict: str
    said: str  # what was found, or what went wrong
    took_s: float
    commands: Sequence[tuple[str, Done]]
    is_ended: bool = False  # the operator has ended the trial during this step


def step(things: str, text: str, *acts: Callable[[], Any]) -> Step:
    """What the last of the acts returns is told, if it is text."""
    return Step(things.split(), text, lambda: [act() for act in acts][-1])


def carry_out(steps: Sequence[Step], hosts: Sequence[Host], log: Log, tell: Callable[[Outcome], None]) -> list[Outcome]:
    """One after the other. What has failed is taken away, so that the rest can go on without it."""
    outcomes: list[Outcome] = []
    failed: list[str] = []
    ended = False
    for one in steps:
        begun = time.monotonic()
        lacking = [thing for thing in one.things if thing in failed]
        if ended or lacking:
            said = "the trial was ended" if ended else f"the {lacking[0]} failed before"
            outcome = Outcome(one.text, SKIPPED, said, 0.0, ())
        else:
            verdict = PASSED
            try:
                found = one.act()
                said = found if isinstance(found, str) else ""
            except Ended:
                verdict = FAILED
                said = ENDED
                ended = True
            except (SundogError, OSError) as error:
                verdict = FAILED
                said = str(error)
                failed += [one.things[0], *dropped(hosts, one.things)]
            outcome = Outcome(one.text, verdict, said, time.monotonic() - begun, tuple(log), ended)
            log.clear()
        outcomes.append(outcome)
        tell(outcome)
    return outcomes


def dropped(hosts: Sequence[Host], things: Sequence[str]) -> Sequence[str]:
    """Take away what has failed; what it rests on has failed as well if that does not work."""
    try:
        for host in hosts:
            host.do("drop", thing=things[0])
    except (SundogError, OSError, Ended):
        return things[1:]
    return ()

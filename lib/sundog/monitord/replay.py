"""What would a monitor's stored answers have led to with other settings? Pure; it uses the live rules (judge.py).

The record shows only what happened. Where a real restart ended a run of bad answers before the other settings would
have acted, the outcome is UNDECIDED. An answer slower than the other limit is taken for silence.
"""

from collections import defaultdict
from typing import Any, Iterable, NamedTuple, Optional

from sundog.config.model import Monitor, Steps
from sundog.core.recovery.budget import RestartBudget
from sundog.kinds import MONITORS, MOVE, RESTART
from sundog.monitor import PATIENT
from sundog.monitord import history
from sundog.monitord.history import Sample
from sundog.monitord.judge import BAD, GOOD, PROBE, SECOND, UNSURE, Judgement, Look, judged

UNDECIDED = "undecided"
_WORST_LAST = (GOOD, UNSURE, BAD)


class Failure(NamedTuple):
    time: float
    why: str
    decided: bool = True
    node: str = ""


class Replay:
    """One host's answers under one setting; `take` them in order."""

    def __init__(self, within_s: float, tries: int) -> None:
        self._within_s = within_s
        self._tries = tries
        self._judgement = Judgement()
        self._failures: list[Failure] = []
        self._open: Optional[Failure] = None

    @property
    def failures(self) -> list[Failure]:
        return self._failures + ([self._open] if self._open else [])

    def take(self, sample: Sample) -> None:
        if sample.flags & history.FIRST:
            self._failures = self.failures
            self._open = None
            self._judgement = Judgement()
        before = self._judgement
        hung = sample.answer == BAD and bool(sample.flags & history.PATIENT)
        how = SECOND if hung else before.then or PROBE
        if sample.answer == GOOD and sample.took_s <= self._within_s:
            how = PROBE
        look = self._look(sample, how)
        after = self._judgement = judged(before, how, look, self._tries)
        if after.state == BAD and before.state != BAD:
            self._failures.append(Failure(sample.at, look.said or _bad_answers(1 if how == SECOND else self._tries)))
        if after.state == BAD or sample.answer == GOOD:
            self._open = None
        elif sample.answer == BAD and not sample.flags & (history.EXCUSED | history.STARVED):
            seen = f"{sample.took_s:.0f} s of silence" if hung else _bad_answers(max(after.bad, 1))
            self._open = Failure(sample.at, f"the record ends after {seen}", False)

    def _look(self, sample: Sample, how: str) -> Look:
        limit_s = self._within_s * (PATIENT if how == SECOND else 1)
        cut_off = bool(sample.flags & history.CUT_OFF)
        answer = UNSURE if cut_off else sample.answer
        said = ""
        # Durations are stored with three digits.
        if sample.took_s > limit_s * (0.99 if cut_off else 1):
            only_slow = sample.answer == UNSURE and (sample.flags & history.PATIENT or not cut_off)
            answer = BAD if how == SECOND and not only_slow else UNSURE
            said = f"no answer within {limit_s:g} s"
        if answer == BAD and sample.flags & history.EXCUSED:
            answer = UNSURE
        return Look(answer, said, starved=bool(sample.flags & history.STARVED))


def _bad_answers(count: int) -> str:
    return "a bad answer" if count == 1 else f"{count} bad answers in a row"


def acting(monitor: Monitor, beside: Iterable[Monitor]) -> tuple[Monitor, bool]:
    """Whose recovery follows its failure, its own or a combination's; and whether that failure alone is enough."""
    combinations = [
        (one, MONITORS.module(one.type).needed(one.params) >= len(one.members))
        for one in beside
        if monitor.name in one.members
    ]
    return max(combinations, key=lambda pair: pair[1], default=(monitor, True))


def actions(failures: Iterable[Failure], steps: Steps, window_s: float, member_of: str = "") -> list[dict[str, Any]]:
    """Each failure of all hosts with the recovery step that it would have had, if a standby was ready.

    `member_of`: the combination that acts only when other members fail too.
    """
    unless = f"; {member_of} acts only if other members are bad too" if member_of else ""
    budgets: defaultdict[str, RestartBudget] = defaultdict(RestartBudget)  # by node
    moves: list[Failure] = []
    told = []
    for one in sorted(failures):
        moves = [old for old in moves if one.time < old.time + window_s]
        action = steps.final
        if member_of or not one.decided:
            action = UNDECIDED
        elif budgets[one.node].take_restart(one.time, steps):
            action = RESTART
        elif len(moves) < steps.moves:
            action = MOVE
            moves.append(one)
        told.append({"time": one.time, "node": one.node, "why": one.why + unless, "action": action})
    return told


def points(samples: Iterable[Sample], step_s: int) -> list[dict[str, Any]]:
    """For a plot: the slowest and the worst answer of each step, so that no peak is averaged away."""
    steps: dict[int, tuple[float, int, int]] = {}
    for one in samples:
        at = int(one.at // step_s * step_s)
        took_s, worst, count = steps.get(at, (0.0, 0, 0))
        steps[at] = max(took_s, one.took_s), max(worst, _WORST_LAST.index(one.answer)), count + 1
    return [
        {"time": at, "took_s": round(took_s, 4), "state": _WORST_LAST[worst], "count": count}
        for at, (took_s, worst, count) in steps.items()
    ]

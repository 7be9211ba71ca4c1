"""Replays a monitor's stored results with other settings, using the live rules of monitord/health_state.py. Pure.

The history shows only what happened. If a real restart ended a series of bad results before the other settings would
have acted, the outcome is UNDECIDED. A check slower than the other timeout counts as timed out.
"""

from collections import defaultdict
from collections.abc import Iterable
from typing import Any, NamedTuple

from sundog._interfaces.monitor_type import load_monitor_type
from sundog.config.model import Monitor, Steps
from sundog.core.recovery.restart_limit import RestartBudget
from sundog.core.recovery.retries import can_retry_restart
from sundog.kinds import MOVE, RESTART
from sundog.messages import msg
from sundog.monitor import PATIENT
from sundog.monitord import result_history
from sundog.monitord.health_state import (
    BAD,
    GOOD,
    PROBE,
    SECONDARY,
    UNKNOWN,
    HealthState,
    ProbeResult,
    next_health_state,
)
from sundog.monitord.result_history import Sample
from sundog.monitord.retry_rules import RetryRules

UNDECIDED = "undecided"
_WORST_LAST = (GOOD, UNKNOWN, BAD)


class ReplayedFailure(NamedTuple):
    time: float
    why: str
    decided: bool = True
    node: str = ""
    repeats: int = 0  # the preceding failures on this node since its last good result


class Replay:
    """The replay of one host's results with one timeout and one number of tries."""

    def __init__(self, within_s: float, tries: int, retry_every_s: float = 0.0, on_timeout: str = "") -> None:
        self._rules = RetryRules(tries, retry_every_s, on_timeout) if retry_every_s else None
        self._repeats = 0
        self._within_s = within_s
        self._tries = tries
        self._health = HealthState()
        self._failures: list[ReplayedFailure] = []
        self._open: ReplayedFailure | None = None

    @property
    def failures(self) -> list[ReplayedFailure]:
        return self._failures + ([self._open] if self._open else [])

    def add_sample(self, sample: Sample) -> None:
        """Replay the next result. Results must be added in order."""
        if sample.flags & result_history.FIRST:
            self._failures = self.failures
            self._open = None
            self._health = HealthState()
        before = self._health
        hung = sample.answer == BAD and bool(sample.flags & result_history.PATIENT)
        kind = SECONDARY if hung else before.next_check or PROBE
        if sample.answer == GOOD and sample.took_s <= self._within_s:
            kind = PROBE
            self._repeats = 0
        if self._rules is not None and not self._rules.confirms_timeouts:
            kind = PROBE
        result = self._to_result(sample, kind)
        if self._rules is None:
            after = next_health_state(before, kind, result, self._tries)
        else:
            after = self._rules.next_state(before, kind, result, sample.at)
        self._health = after
        if after.state == BAD and before.state != BAD:
            why = result.text or _describe_bad_results(1 if kind == SECONDARY else self._tries)
            self._failures.append(ReplayedFailure(sample.at, why, repeats=self._repeats))
            self._repeats += 1
        if after.state == BAD or sample.answer == GOOD:
            self._open = None
        elif self._may_count(sample, result) and not sample.flags & (result_history.EXCUSED | result_history.STARVED):
            seen = (
                msg("{took_s:.0f} s of silence", took_s=sample.took_s)
                if hung or sample.answer != BAD
                else _describe_bad_results(max(after.bad_count, 1))
            )
            self._open = ReplayedFailure(sample.at, msg("the record ends after {seen}", seen=seen), False)

    def _may_count(self, sample: Sample, result: ProbeResult) -> bool:
        """Return whether more results like this one could have become a failure."""
        if self._rules is None or self._rules.confirms_timeouts:
            return sample.answer == BAD
        if result.timed_out or sample.flags & result_history.CUT_OFF:
            return self._rules.on_timeout != "warn"
        return sample.answer == BAD

    def _to_result(self, sample: Sample, kind: str) -> ProbeResult:
        limit_s = self._within_s * (PATIENT if kind == SECONDARY else 1)
        cut_off = bool(sample.flags & result_history.CUT_OFF)
        state = UNKNOWN if cut_off else sample.answer
        text = ""
        # Durations are stored with three digits.
        if sample.took_s > limit_s * (0.99 if cut_off else 1):
            only_slow = sample.answer == UNKNOWN and (sample.flags & result_history.PATIENT or not cut_off)
            state = BAD if kind == SECONDARY and not only_slow else UNKNOWN
            text = msg("no answer within {limit_s:g} s", limit_s=limit_s)
        if state == BAD and sample.flags & result_history.EXCUSED:
            state = UNKNOWN
        is_hang = sample.answer == BAD and kind == SECONDARY and sample.took_s >= self._within_s
        timed_out = (bool(text) or is_hang) and not sample.flags & result_history.EXCUSED
        return ProbeResult(state, text, starved=bool(sample.flags & result_history.STARVED), timed_out=timed_out)


def _describe_bad_results(count: int) -> str:
    return msg("a bad result") if count == 1 else msg("{count} bad results in a row", count=count)


def acting_monitor(monitor: Monitor, monitors: Iterable[Monitor]) -> tuple[Monitor, bool]:
    """Return the monitor or combination whose recovery applies if `monitor` fails, and whether that failure alone is
    enough.
    """
    combinations = [
        (
            configured,
            load_monitor_type(configured.type).count_needed_members(configured.params) >= len(configured.members),
        )
        for configured in monitors
        if monitor.name in configured.members
    ]
    return max(combinations, key=lambda pair: pair[1], default=(monitor, True))


def predict_actions(
    failures: Iterable[ReplayedFailure], steps: Steps, window_s: float, member_of: str = ""
) -> list[dict[str, Any]]:
    """Return each failure of all hosts with the recovery action that it would have caused, if a standby had been ready.

    `member_of` names the combination that acts only when other members fail too.
    """
    unless = msg("; {member_of} acts only if other members are bad too", member_of=member_of) if member_of else ""
    budgets: defaultdict[str, RestartBudget] = defaultdict(RestartBudget)  # by node
    moves: list[ReplayedFailure] = []
    rows = []
    for failure in sorted(failures):
        moves = [old for old in moves if failure.time < old.time + window_s]
        action = steps.final
        if failure.repeats == steps.restarts:  # as in core/recovery/local.py, slow restarts reach the limit too
            budgets[failure.node].exhaust(failure.time, steps)
        if member_of or not failure.decided:
            action = UNDECIDED
        elif budgets[failure.node].take_restart(failure.time, steps):
            action = RESTART
        elif len(moves) < steps.moves:
            action = MOVE
            moves.append(failure)
        elif can_retry_restart(steps):
            action = RESTART
        rows.append({"time": failure.time, "node": failure.node, "why": failure.why + unless, "action": action})
    return rows


def plot_points(samples: Iterable[Sample], step_s: int) -> list[dict[str, Any]]:
    """Return the longest duration and the worst result of each interval, so that a plot averages no peak away."""
    steps: dict[int, tuple[float, int, int]] = {}
    unavailable: set[int] = set()
    for sample in samples:
        at = int(sample.at // step_s * step_s)
        took_s, worst, count = steps.get(at, (0.0, 0, 0))
        steps[at] = max(took_s, sample.took_s), max(worst, _WORST_LAST.index(sample.answer)), count + 1
        if sample.flags & result_history.UNAVAILABLE:
            unavailable.add(at)
    return [
        {"time": at, "took_s": round(took_s, 4), "state": _WORST_LAST[worst], "count": count}
        | ({"unavailable": True} if at in unavailable else {})
        for at, (took_s, worst, count) in steps.items()
    ]

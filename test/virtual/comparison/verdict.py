"""Decides whether the candidate is worse than the release in one scenario.

Some scenarios are races: whether a lease survives a disk with errors can depend on a millisecond, in both libraries.
A difference is therefore played again with other timings. It is *chance* if the release does as badly with one of
them, or if the candidate does so only once. A second copy and lost writes need no repetition by the candidate.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field
from itertools import islice

from virtual.comparison.differences import DOWNTIME, RESETS, Difference, list_differences
from virtual.comparison.outcome import Outcome
from virtual.comparison.scenario import Scenario
from virtual.comparison.trades import Trade, find_covering_trades

TIMINGS = 12
#: The candidate must repeat a difference within its first few timings.
_CANDIDATE_TIMINGS = 4

#: Plays a scenario with the timing of that number.
Play = Callable[[Scenario, int], Outcome]


@dataclass
class Verdict:
    scenario: Scenario
    release: Outcome
    candidate: Outcome
    regressions: list[Difference] = field(default_factory=list)
    chances: list[Difference] = field(default_factory=list)
    trades: set[str] = field(default_factory=set)  # the names of those that have applied

    @property
    def has_error(self) -> bool:
        return bool(self.release.error or self.candidate.error)

    @property
    def has_failed(self) -> bool:
        return self.has_error or bool(self.regressions)


class _Unplayable(Exception):
    pass


def judge_scenario(scenario: Scenario, play_release: Play, play_candidate: Play, trades: Sequence[Trade]) -> Verdict:
    verdict = Verdict(scenario, play_release(scenario, 0), play_candidate(scenario, 0))
    if verdict.has_error:
        return verdict
    releases = _Repetitions(scenario, play_release)
    candidates = _Repetitions(scenario, play_candidate)
    try:
        for difference in list_differences(scenario, verdict.release, verdict.candidate):
            if names := find_covering_trades(scenario, difference, trades):
                verdict.trades.update(names)
            elif _is_confirmed(scenario, difference, releases, candidates):
                verdict.regressions.append(difference)
            else:
                verdict.chances.append(difference)
    except _Unplayable:
        verdict.release = releases.failure or verdict.release
        verdict.candidate = candidates.failure or verdict.candidate
    return verdict


class _Repetitions:
    """The outcomes of one library with the further timings. Each is played when it is first needed."""

    def __init__(self, scenario: Scenario, play: Play) -> None:
        self._scenario = scenario
        self._play = play
        self._outcomes: dict[int, Outcome] = {}
        self.failure = None

    def __iter__(self):
        for timing in range(1, TIMINGS):
            if timing not in self._outcomes:
                self._outcomes[timing] = self._play(self._scenario, timing)
            if self._outcomes[timing].error:
                self.failure = self._outcomes[timing]
                raise _Unplayable
            yield self._outcomes[timing]


def _is_confirmed(scenario: Scenario, difference: Difference, releases: _Repetitions, candidates: _Repetitions) -> bool:
    measure = difference.measure
    if not all(measure.is_worse(scenario, release, difference.candidate) for release in releases):
        return False
    if measure.kind not in (RESETS, DOWNTIME):
        return True
    worst = max([difference.release, *releases], key=measure.read)
    return any(measure.is_worse(scenario, worst, candidate) for candidate in islice(candidates, _CANDIDATE_TIMINGS - 1))

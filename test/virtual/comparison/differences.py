"""The respects in which the outcome of the candidate is worse than that of the release."""

from collections import Counter
from typing import NamedTuple

from virtual.comparison.outcome import Outcome, Reset
from virtual.comparison.scenario import REPLICATED, Scenario

#: Half of the timeout: the phases of heartbeats and pings, and a later candidate in an election. One more lease is
#: twice as much. A replica's owner acknowledges writes until it stops, so the span of its lost writes varies as much.
TOLERANCE_S = 5.0

RESETS = "resets"
DOWNTIME = "downtime"
LOST_WRITES = "lost writes"
SECOND_COPY = "second copy"


class Measure(NamedTuple):
    """Something of which users want less."""

    kind: str
    subject: str = ""  # a group, or GROUP.RESOURCE for a second copy

    def read(self, outcome: Outcome) -> float:
        if self.kind == RESETS:
            return len(outcome.resets)
        if self.kind == DOWNTIME:
            return outcome.measure_downtime_s(self.subject)
        if self.kind == LOST_WRITES:
            return outcome.measure_lost_writes_s(self.subject)
        return int(self.subject in outcome.second_copies)

    def is_worse(self, scenario: Scenario, release: Outcome, candidate: Outcome) -> bool:
        is_replica = self.kind == LOST_WRITES and scenario.find_group(self.subject).kind == REPLICATED
        tolerance = TOLERANCE_S if self.kind == DOWNTIME or is_replica else 0
        return self.read(candidate) > self.read(release) + tolerance


class Difference(NamedTuple):
    measure: Measure
    release: Outcome
    candidate: Outcome

    @property
    def further_resets(self) -> list[Reset]:
        """The candidate's resets of hosts that the release spares, or resets less often."""
        allowed = Counter(reset.node for reset in self.release.resets)
        further = []
        for reset in self.candidate.resets:
            allowed[reset.node] -= 1
            if allowed[reset.node] < 0:
                further.append(reset)
        return further

    def describe(self) -> str:
        kind, subject = self.measure
        if kind == SECOND_COPY:
            return f"a second copy of {subject}"
        now = self.measure.read(self.candidate)
        before = self.measure.read(self.release)
        if kind == RESETS:
            return f"resets: {now} instead of {before}"
        return f"{kind} of {subject}: {now:.1f} s instead of {before:.1f} s"


def list_differences(scenario: Scenario, release: Outcome, candidate: Outcome) -> list[Difference]:
    measures = [
        Measure(RESETS),
        *(Measure(kind, group.name) for kind in (DOWNTIME, LOST_WRITES) for group in scenario.groups),
        *(Measure(SECOND_COPY, resource) for resource in candidate.second_copies),
    ]
    return [Difference(one, release, candidate) for one in measures if one.is_worse(scenario, release, candidate)]

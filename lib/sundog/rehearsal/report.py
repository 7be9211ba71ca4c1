"""Runs the simulations of a rehearsal, and summarises their results."""

import time
from collections.abc import Callable, Mapping, Sequence
from random import Random

from sundog.config.load import parse
from sundog.config.model import Cluster
from sundog.incident.start_stop_durations import GroupDurations
from sundog.json_types import Plain
from sundog.messages import join
from sundog.rehearsal.environment import ASSUMED_S
from sundog.rehearsal.faults import Fault, fault_schedule, single_faults
from sundog.rehearsal.simulation_run import SimulationRun
from sundog.resource import parameters

Texts = tuple[str, ...]


class RehearsalTally:
    """The accumulated results of a rehearsal's simulation runs."""

    def __init__(self) -> None:
        self.faults = self.trials = 0
        self._outages: dict[str, list[tuple[float, Texts]]] = {}
        self._lost: dict[Texts, set[str]] = {}  # faults -> the groups that stayed down
        self._doubled: dict[Texts, set[str]] = {}

    def add(self, faults: Sequence[Fault], away_s: Mapping[str, float | None], doubled: set[str]) -> None:
        texts = tuple(sorted(fault.text for fault in faults))
        self.faults, self.trials = self.faults + len(faults), self.trials + 1
        if doubled:
            self._doubled.setdefault(texts, set()).update(doubled)
        for group, seconds in away_s.items():
            outages = self._outages.setdefault(group, [])
            if seconds is None:
                self._lost.setdefault(texts, set()).add(group)
            elif seconds:
                outages.append((seconds, texts))

    def plain(self, times: Mapping[str, GroupDurations]) -> Plain:
        return {
            "faults": self.faults,
            "trials": self.trials,
            "assumed_s": ASSUMED_S,
            "groups": [self._group(name, group_times) for name, group_times in times.items()],
            "single_points": _responsible_faults(self._lost, 1),
            "pairs": _responsible_faults(self._lost, 2),
            "two_owners": _responsible_faults(self._doubled, 1) + _responsible_faults(self._doubled, 2),
        }

    def _group(self, name: str, times: GroupDurations) -> Plain:
        outages = self._outages.get(name, [])
        alone = [seconds for seconds, texts in outages if len(texts) == 1]
        worst = max(outages, default=None)
        return {
            "group": name,
            "runs": name in self._outages,
            "outages": len(outages),
            "measured": bool(times.starts),
            "expected_s": round(sum(alone) / len(alone), 2) if alone else None,
            "worst_s": worst and round(worst[0], 2),
            "worst_fault": worst and join(" + ", worst[1]),
        }


def _responsible_faults(affected: Mapping[Texts, set[str]], size: int) -> list[Plain]:
    """Return the combinations of `size` faults with the groups that they affect.

    For a pair, only the groups that neither fault affects alone are listed.
    """
    caused = {
        texts: groups.difference(*(affected.get((text,), ()) for text in texts if size > 1))
        for texts, groups in affected.items()
        if len(texts) == size
    }
    return [
        {"fault": join(" + ", texts), "groups": sorted(groups)} for texts, groups in sorted(caused.items()) if groups
    ]


def rehearse(
    cluster: Cluster,
    times: Mapping[str, GroupDurations],
    faults: int,
    within_s: float,
    seed: int = 1,
    progress: Callable[[int], object] = int,
) -> Plain:
    """Simulate until `faults` faults have been injected or `within_s` has passed, and return the report.

    The report's `untried` counts the single faults that were not reached.
    """
    random = Random(seed)
    tally = RehearsalTally()
    all_faults = single_faults(cluster)
    until = time.monotonic() + within_s
    for drawn in fault_schedule(all_faults, random):
        trial = SimulationRun(cluster, times, random)
        tally.add(drawn, trial.play(drawn), trial.doubled)
        progress(tally.faults)
        if tally.faults >= faults or time.monotonic() >= until:
            break
    return {**tally.plain(times), "seed": seed, "untried": max(len(all_faults) - tally.trials, 0)}


def of_texts(source: str, files: Mapping[str, str], times: Plain, faults: int, within_s: float) -> Plain:
    """Run a rehearsal from JSON arguments, in the coordinator's child process."""
    cluster = parse(source, name="cluster.yaml", types=parameters(), files=files)
    return rehearse(cluster, {name: GroupDurations(*samples) for name, samples in times.items()}, faults, within_s)

"""Runs the trials of a rehearsal and sums them up."""

import time
from random import Random
from typing import Callable, Mapping, Optional, Sequence

from sundog.config.load import parse
from sundog.config.model import Cluster
from sundog.incident.experience import Times
from sundog.json_types import Plain
from sundog.rehearsal.faults import Fault, schedule, singles
from sundog.rehearsal.site import ASSUMED_S
from sundog.rehearsal.trial import Trial
from sundog.resource import parameters

Texts = tuple[str, ...]


class Tally:
    def __init__(self) -> None:
        self.faults = self.trials = 0
        self._outages: dict[str, list[tuple[float, Texts]]] = {}
        self._lost: dict[Texts, set[str]] = {}  # faults -> the groups that stayed down
        self._doubled: dict[Texts, set[str]] = {}

    def add(self, faults: Sequence[Fault], away_s: Mapping[str, Optional[float]], doubled: set[str]) -> None:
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

    def plain(self, times: Mapping[str, Times]) -> Plain:
        return {
            "faults": self.faults,
            "trials": self.trials,
            "assumed_s": ASSUMED_S,
            "groups": [self._group(name, one) for name, one in times.items()],
            "single_points": _causes(self._lost, 1),
            "pairs": _causes(self._lost, 2),
            "two_owners": _causes(self._doubled, 1) + _causes(self._doubled, 2),
        }

    def _group(self, name: str, times: Times) -> Plain:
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
            "worst_fault": worst and " + ".join(worst[1]),
        }


def _causes(found: Mapping[Texts, set[str]], size: int) -> list[Plain]:
    """Of a pair only what neither fault does alone."""
    own = {
        texts: groups.difference(*(found.get((text,), ()) for text in texts if size > 1))
        for texts, groups in found.items()
        if len(texts) == size
    }
    return [{"fault": " + ".join(texts), "groups": sorted(groups)} for texts, groups in sorted(own.items()) if groups]


def rehearse(
    cluster: Cluster,
    times: Mapping[str, Times],
    faults: int,
    within_s: float,
    seed: int = 1,
    progress: Callable[[int], object] = int,
) -> Plain:
    """Until so many faults are tried, or the time is over. `untried` counts the single faults that were left out."""
    random = Random(seed)
    tally = Tally()
    each = singles(cluster)
    until = time.monotonic() + within_s
    for drawn in schedule(each, random):
        trial = Trial(cluster, times, random)
        tally.add(drawn, trial.play(drawn), trial.doubled)
        progress(tally.faults)
        if tally.faults >= faults or time.monotonic() >= until:
            break
    return {**tally.plain(times), "seed": seed, "untried": max(len(each) - tally.trials, 0)}


def of_texts(source: str, files: Mapping[str, str], times: Plain, faults: int, within_s: float) -> Plain:
    """For the coordinator's child process, which gets JSON."""
    cluster = parse(source, name="cluster.yaml", types=parameters(), files=files)
    return rehearse(cluster, {name: Times(*samples) for name, samples in times.items()}, faults, within_s)

"""Tracks when each problem began.

The collecting node's times replace a node's own, so that all nodes show the same times.
"""

from collections.abc import Iterable, Mapping
from typing import NamedTuple

from sundog.health.problem import Key
from sundog.health.problem_codes import OUTAGE_CODES

#: In place of a problem's code, this marks the start of a group's planned interruption. Its problem can be older.
INTERRUPTION = "planned-interruption"


class Onset(NamedTuple):
    at: float  # on this node's monotonic clock
    since: int  # seconds since the epoch


class Onsets:
    def __init__(self) -> None:
        self.by_key: dict[Key, Onset] = {}

    def follow(self, keys: Iterable[Key], now: Onset, is_complete: bool) -> None:
        """Record the current problems, and forget the others unless the evidence is incomplete, as during
        an election.
        """
        earliest: dict[Key, Onset] = {}
        for key, onset in self.by_key.items():
            trouble = _identify_trouble(key)
            earliest[trouble] = min(onset, earliest.get(trouble, onset))
        present = {key: self.by_key.get(key) or earliest.get(_identify_trouble(key), now) for key in keys}
        self.by_key = present if is_complete else {**self.by_key, **present}

    def adopt(self, onsets: Mapping[Key, Onset]) -> None:
        self.by_key.update(onsets)

    def measure_interruptions(self, now: float) -> dict[str, float]:
        """Return the age of each group's planned interruption, in seconds."""
        return {name: now - onset.at for (code, name, _), onset in self.by_key.items() if code == INTERRUPTION}


def _identify_trouble(key: Key) -> Key:
    """Return the same key for all problems that continue one another."""
    code, name, _ = key
    if code in OUTAGE_CODES:
        return "group-down", name, ""
    return (code, name, "") if code == "failure-recorded" else key

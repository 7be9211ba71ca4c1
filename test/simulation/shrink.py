"""Shrinks a fault script to the shortest one that still violates the same invariant.

Delta debugging (ddmin; Zeller & Hildebrandt, 2002) removes faults. Then the storm is ended after its last fault, and
the idle time between faults is shortened for as long as the violation remains.
"""

import time
from collections.abc import Callable
from dataclasses import replace

from simulation.checks.invariants import InvariantViolation
from simulation.fault_script import Fault, Script
from simulation.seed_run import replay

_QUIET_S = 0.5


class Shrinker:
    """Searches for a shorter script, for at most `within_s` seconds of CPU time."""

    def __init__(self, script: Script, rule: str, within_s: float = 60.0) -> None:
        self.best = script
        self.rule = rule
        self.tries = 0
        self._end = time.process_time() + within_s
        self.broken: InvariantViolation | None = None

    def shortest(self) -> Script:
        if not self._reproduces(self.best):
            return self.best
        assert self.broken is not None
        self._cut_at(self.broken.at)
        self._remove_faults()
        if self.best.faults:
            self._cut_at(self.best.faults[-1].at + _QUIET_S)
        self._shorten_gaps()
        return self.best

    def _reproduces(self, script: Script) -> bool:
        """Return whether the script violates the same invariant, and if so keep it as the best so far."""
        if self.tries and time.process_time() > self._end:
            return False
        self.tries += 1
        try:
            replay(script)
        except InvariantViolation as broken:
            if broken.rule == self.rule:
                self.broken = broken
                # The recorded script omits the faults that had no effect.
                self.best = broken.script or script
                return True
        return False

    def _cut_at(self, at: float) -> None:
        """End the storm at time `at`. The storm's length excludes the time in which the cluster first settles."""
        faults = tuple(fault for fault in self.best.faults if fault.at <= at)
        for storm_s in (at, at - 30, at - 55):
            if 0 < storm_s < self.best.storm_s and self._reproduces(replace(self.best, faults=faults, storm_s=storm_s)):
                continue

    def _remove_faults(self) -> None:
        """Remove ever smaller runs of faults while the violation remains (ddmin)."""
        parts = 2
        while len(self.best.faults) > 0 and parts <= 2 * len(self.best.faults):
            faults = self.best.faults
            size = max(1, len(faults) // parts)
            without = [faults[:at] + faults[at + size :] for at in range(0, len(faults), size)]
            if any(self._reproduces(replace(self.best, faults=left)) for left in without):
                parts = max(parts - 1, 2)
            elif size == 1:
                return
            else:
                parts *= 2

    def _shorten_gaps(self) -> None:
        for number in range(len(self.best.faults)):
            for part in (0.1, 0.5):
                if number < len(self.best.faults) and self._reproduces(_move_earlier(self.best, number, part)):
                    break


def _move_earlier(script: Script, number: int, part: float) -> Script:
    """Move fault `number` and all later ones earlier, leaving only `part` of the idle time before it."""
    before = script.faults[number - 1].at if number else min(script.faults[0].at, 5.0)
    earlier = (script.faults[number].at - before) * (1 - part)
    moved: list[Fault] = [replace(fault, at=fault.at - earlier) for fault in script.faults[number:]]
    return replace(script, faults=(*script.faults[:number], *moved), storm_s=max(script.storm_s - earlier, 1.0))


def shortest(
    broken: InvariantViolation, within_s: float = 60.0, say: Callable[[str], None] = lambda text: None
) -> tuple[Script, InvariantViolation]:
    """Shrink the script of a violation. Return the short script, and its violation with the full trace."""
    assert broken.script is not None
    shrinker = Shrinker(broken.script, broken.rule, within_s)
    script = shrinker.shortest()
    say(f"{len(broken.script.faults)} faults shrunk to {len(script.faults)} in {shrinker.tries} runs")
    try:
        replay(script, lanes=True)
    except InvariantViolation as again:
        return script, again
    return script, broken

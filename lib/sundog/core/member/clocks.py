"""Rule 12: was this host paused together with its clock, or its wall clock set? What two clocks can tell. Pure.

A hypervisor that stops a machine stops the clock that leases are read from; the wall clock is put right soon after (on
Solaris and illumos from the time-of-day chip, within a second). So a wall clock that has moved against the other means
a pause, a clock that was set, or both, and which it was only the cluster can tell: by a new grant.
"""

from typing import Optional


def moved(offset: float, lowest: float, highest: float, guard_s: float) -> float:
    """Rule 12: how far the wall clock is from where it was, if by more than the guard; 0.0: not worth a word."""
    by_s = offset - lowest if offset - lowest > guard_s else offset - highest
    return by_s if abs(by_s) > guard_s else 0.0


def said(node: str, by_s: float) -> str:
    way = "forward" if by_s > 0 else "back"
    return (
        f"the wall clock went {way} by {abs(by_s):.3f} s at once: it was set, or {node} was paused; nothing "
        "starts here until the cluster has granted a new lease"
    )


class Clocks:
    """Compares at every step. Shorter pauses than `guard_s` in a window of `window_s` are what the guard of a lease is
    for; adjtime(2) slews by 1/16 at most, which stays below that.
    """

    def __init__(self, guard_s: float, window_s: float) -> None:
        self._guard_s = guard_s
        self._window_s = window_s
        #: Since when, by the steady clock, and the least and the most that the wall clock was ahead of it since then.
        self._since: Optional[tuple[float, float, float]] = None
        self._last: Optional[tuple[float, float, float]] = None  # the same, of the last look alone

    def retime(self, guard_s: float, window_s: float) -> None:
        self._guard_s, self._window_s, self._since = guard_s, window_s, self._last

    def jumped(self, steady: float, wall: float) -> float:
        """Seconds by which the wall clock has moved against the steady one since the last look, or 0.0."""
        offset = wall - steady
        self._last = (steady, offset, offset)
        began_at, lowest, highest = self._since or self._last
        by_s = moved(offset, lowest, highest, self._guard_s)
        if by_s or steady - began_at > self._window_s or self._since is None:
            self._since = (steady, offset, offset)
        elif not lowest <= offset <= highest:
            self._since = (began_at, min(lowest, offset), max(highest, offset))
        return by_s

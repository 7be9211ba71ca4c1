"""Detects that the host was paused together with its clock, or that its wall clock was set (rule 12).

A hypervisor that pauses a machine also stops the monotonic clock on which leases are measured. If the wall clock is
corrected after the resume, it jumps against the monotonic clock. Such a jump means a pause, a clock that was set, or
both. The node cannot tell which, and starts nothing until the cluster grants it a new lease.

Many pauses show on neither clock. Unless `tod_validate_enable` is 0, illumos takes a time-of-day chip that has jumped
by more than 4 s for broken, and ignores it from then on. Only the node's eviction reveals such a pause (eviction.py).
"""

from sundog.messages import msg


def measure_jump(offset: float, lowest: float, highest: float, guard_s: float) -> float:
    """Return how far the wall clock's offset has moved from its recent range, or 0.0 if that is within the guard (rule
    12).
    """
    by_s = offset - lowest if offset - lowest > guard_s else offset - highest
    return by_s if abs(by_s) > guard_s else 0.0


def describe_jump(node: str, by_s: float) -> str:
    """Return the journal text for a jump of `by_s` seconds."""
    template = (
        msg("the wall clock jumped forward by {seconds:.3f} s: it was set, or {node} was paused")
        if by_s > 0
        else msg("the wall clock jumped back by {seconds:.3f} s: it was set, or {node} was paused")
    )
    consequence = msg("no group starts here until the cluster has granted a new lease")
    return template.format(seconds=abs(by_s), node=node) + "; " + consequence


class ClockJumpDetector:
    """Compares the two clocks at every step.

    The guard of a lease covers pauses of less than `guard_s` within a window of `window_s`. adjtime(2) slews the clock
    by at most 1/16, which stays below that limit.
    """

    def __init__(self, guard_s: float, window_s: float) -> None:
        self._guard_s = guard_s
        self._window_s = window_s
        #: The start of the window on the monotonic clock, and the lowest and highest offset of the wall clock since
        #: then.
        self._window: tuple[float, float, float] | None = None
        self._last: tuple[float, float, float] | None = None  # the same for the last sample alone

    def retime(self, guard_s: float, window_s: float) -> None:
        self._guard_s, self._window_s, self._window = guard_s, window_s, self._last

    def check_for_jump(self, steady: float, wall: float) -> float:
        """Return the seconds by which the wall clock has jumped against the monotonic clock since the last call, or
        0.0.
        """
        offset = wall - steady
        self._last = (steady, offset, offset)
        began_at, lowest, highest = self._window or self._last
        by_s = measure_jump(offset, lowest, highest, self._guard_s)
        if by_s or steady - began_at > self._window_s or self._window is None:
            self._window = (steady, offset, offset)
        elif not lowest <= offset <= highest:
            self._window = (began_at, min(lowest, offset), max(highest, offset))
        return by_s

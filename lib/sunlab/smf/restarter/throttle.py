"""Decides whether an instance is restarting too quickly.

The rule differs by platform (startd.h, startd/method.c). No I/O.
"""

from typing import NamedTuple

from sunlab.platform import Platform

FAULT_THRESHOLD = 3  # consecutive failures of a method that lead to maintenance


class Throttle(NamedTuple):
    """A restart limit: a start is refused if the last `starts` attempts, itself included, span less than `span_s`
    seconds.
    """

    starts: int
    span_s: float
    # this many failed exits of a child service, at more than one a second, delay its next start by 1 s
    child_count: int

    def is_exceeded(self, start_times: list[float], own_limit: tuple[int, float] | None) -> bool:
        """Return whether the instance is restarting too quickly.

        `start_times` holds all attempts since the counter was reset, the current one last. `own_limit` is the
        instance's own rule, if any: a number of starts, and the mean gap between them that is too short.
        """
        count, span = (
            (own_limit[0], own_limit[1] * (own_limit[0] - 1)) if own_limit is not None else (self.starts, self.span_s)
        )
        return len(start_times) >= count and start_times[-1] - start_times[-count] < span


def throttle_for(platform: Platform) -> Throttle:
    return Throttle(platform.starts, platform.starts_within_s, platform.child_count)

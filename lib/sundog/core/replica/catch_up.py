"""Decides whether another round before the stop would shorten a switchover to a distant standby.

The final round carries what was written during the round before it. After a long first round over a WAN, the group
would be down for about as long again. So it runs on while each round is clearly shorter than the last.
"""

from typing import Sequence

_SHRINKING = 0.75


def is_converging(durations_s: Sequence[float], short_s: float) -> bool:
    """`durations_s` are those of the rounds since the request. One within `short_s` is good enough."""
    if not durations_s or durations_s[-1] <= short_s:
        return False
    return len(durations_s) == 1 or durations_s[-1] < _SHRINKING * durations_s[-2]

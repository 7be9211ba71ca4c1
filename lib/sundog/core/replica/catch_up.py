"""Decides from the duration of its rounds when a group may stop for a switchover.

The final round carries what was written during the round before it. After a long first round over a WAN, the group
would be down for about as long again. So it runs on while each round is clearly shorter than the last. It does
not stop at all while rounds take longer than the final one may, because it would only start on its source again.
"""

from collections.abc import Sequence

from sundog.config.model import ReplicaRoute
from sundog.messages import msg

_SHRINKING = 0.75
#: A catch-up or a final round gets as long as the lag that is normal for the group, and at least this many timeouts.
_PATIENCE_TIMEOUTS = 5
_LONGEST_FINAL_S = 60.0  # the group is down meanwhile
_LONGEST_CATCH_UP_S = 600.0


def catch_up_limit_s(route: ReplicaRoute, timeout_s: float) -> float:
    return _limit_s(route, timeout_s, _LONGEST_CATCH_UP_S)


def final_limit_s(route: ReplicaRoute, timeout_s: float) -> float:
    return _limit_s(route, timeout_s, _LONGEST_FINAL_S)


def _limit_s(route: ReplicaRoute, timeout_s: float, longest_s: float) -> float:
    return max(_PATIENCE_TIMEOUTS * timeout_s, min(max(route.max_loss_s, route.every_s), longest_s))


def slow_round_objection(group: str, target: str, round_s: float, route: ReplicaRoute, timeout_s: float) -> str:
    """Return why a round of this duration rules a switchover out, or an empty string."""
    limit_s = final_limit_s(route, timeout_s)
    if round_s <= limit_s:
        return ""
    return msg(
        "the last round to {target} took {took:.0f} s, but the final round gets {limit:.0f} s; if this lasts, divide "
        "the datasets among groups, or run 'sundog group offline {group}' and start it on {target} after that round",
        target=target,
        took=round_s,
        limit=limit_s,
        group=group,
    )


def is_converging(durations_s: Sequence[float], short_s: float) -> bool:
    """`durations_s` are those of the rounds since the request. One within `short_s` is good enough."""
    if not durations_s or durations_s[-1] <= short_s:
        return False
    return len(durations_s) == 1 or durations_s[-1] < _SHRINKING * durations_s[-2]

"""The incarnation, a number that identifies one run of a node's coordinator.

It combines two counts: the starts of the coordinator up to the first one in the host's current boot, and the starts
since then. It grows with every start. A host that is restored from a backup returns to an older count. However often
its coordinator is restarted afterwards, the first count is no higher than the starts already recorded for the node,
which exposes the restore.
"""

_SINCE = 1 << 12  # an upper limit


def following(incarnation: int, booted: bool) -> int:
    """Return the incarnation of the next start. `booted` says whether the host has rebooted in between."""
    return (starts(incarnation) + 1) * _SINCE if booted else incarnation + 1


def born(incarnation: int) -> int:
    """Return the number of the first start in this incarnation's boot."""
    return incarnation // _SINCE


def is_first(incarnation: int) -> bool:
    """Return whether this is the first start in its boot, so that no earlier run can have left anything active."""
    return incarnation % _SINCE == 0


def starts(incarnation: int) -> int:
    """Return the number of all starts, including this one."""
    return incarnation // _SINCE + incarnation % _SINCE

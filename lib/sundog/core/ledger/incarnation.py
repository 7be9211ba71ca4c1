"""The incarnation: how often a node's daemon had been started when its host booted, and how often since, in one number.

It grows with every start. A host that is put back from a backup goes back to an older count, and however often its
daemon is started then, its boot began with no more starts than those before it had.
"""

_SINCE = 1 << 12  # starts within a boot, at most


def following(incarnation: int, booted: bool) -> int:
    """The incarnation of the start that follows, in the same boot or, `booted`, in another."""
    return (starts(incarnation) + 1) * _SINCE if booted else incarnation + 1


def born(incarnation: int) -> int:
    """The number of the start that was the first of its boot."""
    return incarnation // _SINCE


def is_first(incarnation: int) -> bool:
    """Is it the first start of its boot? Then no earlier run can have left anything."""
    return incarnation % _SINCE == 0


def starts(incarnation: int) -> int:
    """All starts until then, this one included."""
    return incarnation // _SINCE + incarnation % _SINCE

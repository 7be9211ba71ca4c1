"""The incarnation, a number that identifies one run of a node's coordinator.

It combines two counts: the starts of the coordinator up to the first one in the host's current boot, and the starts
since then. It grows with every start. A host that is restored from a backup returns to an older count. However often
its coordinator is restarted afterwards, the first count is no higher than the starts already recorded for the node,
which exposes the restore.
"""

_STARTS_PER_BOOT = 1 << 12  # an upper limit


def next_incarnation(incarnation: int, booted: bool) -> int:
    """Return the incarnation of the next start. `booted` says whether the host has rebooted in between."""
    return (total_starts(incarnation) + 1) * _STARTS_PER_BOOT if booted else incarnation + 1


def first_start_of_boot(incarnation: int) -> int:
    """Return the number of the first start in this incarnation's boot."""
    return incarnation // _STARTS_PER_BOOT


def is_first_of_boot(incarnation: int) -> bool:
    """Return whether this is the first start in its boot, so that no earlier run can have left anything active."""
    return incarnation % _STARTS_PER_BOOT == 0


def total_starts(incarnation: int) -> int:
    """Return the number of all starts, including this one."""
    return incarnation // _STARTS_PER_BOOT + incarnation % _STARTS_PER_BOOT

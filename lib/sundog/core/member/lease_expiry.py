"""Decides when a silent node's leases have expired, so that its groups may fail over (rule 5).

Times are seconds on the leader's clock.
"""

from typing import NamedTuple

from sundog.messages import msg


class BootEnd(NamedTuple):
    """Proof that a boot cannot write from `at` on, even if its lease lasts longer (rules 22 and 23)."""

    node: str
    boot_id: str
    at: float
    is_off: bool  # a fence device has read "off"; otherwise the boot has announced its reset
    reason: str  # what the device has reported


def leases_expire_at(heard_at: float, others_leases_from: float, timeout_s: float) -> float:
    """Return the first time at which no lease of the node can be valid.

    A lease from this leader ends one timeout, less the guard, after the leader last heard the node. A lease from an
    earlier leader ends the same time after `others_leases_from`, the last acknowledgement that any earlier leader can
    have received.
    """
    return max(heard_at, others_leases_from) + timeout_s


def check_leases_expired(now: float, heard_at: float, others_leases_from: float, timeout_s: float) -> str | None:
    """Return why a node's groups may not fail over yet, or None if it has been silent on all links for long enough
    (rule 5).
    """
    at = leases_expire_at(heard_at, others_leases_from, timeout_s)
    return msg("it may hold a lease for {seconds:.3f} s more", seconds=at - now) if now < at else None

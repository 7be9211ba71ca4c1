"""Leases: a node's time-limited right to run groups (rules 3 and 4). Times are seconds on the node's own clock."""


def expires_at(sent_at: float, timeout_s: float, guard_s: float) -> float:
    """Return the expiry of a lease that was granted for a heartbeat sent at `sent_at` (rule 3).

    The lease counts from the send time, not the receive time, so that it ends on this node before the leader considers
    it expired.
    """
    return sent_at + timeout_s - guard_s


def may_grant(received_at: float, acknowledged_at: float) -> bool:
    """Return whether the leader may grant a lease for a heartbeat that it received at the given time (rule 3).

    A majority must have acknowledged a write that was sent after the heartbeat arrived, because any later leader waits
    for `timing.timeout` from that write. Both times are on the leader's clock. Only their order matters, because that
    clock may have stood still since.
    """
    return acknowledged_at > received_at


def failfast_deadline(active: bool, lease_until: float | None, current_deadline: float | None) -> float | None:
    """Return the deadline that failfast must enforce, or None if no group is or may be active (rule 4).

    A coordinator that has no lease yet keeps the deadline that an earlier run has set.
    """
    if not active:
        return None
    return lease_until if lease_until is not None else current_deadline

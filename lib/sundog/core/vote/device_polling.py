"""Decides how a node that is neither leader nor candidate uses a quorum device in each heartbeat interval.

On a quorum disk the node writes its block, whose counter is its disk heartbeat (PULSE). A device that is reached over
the network carries no heartbeat, because it would add nothing to the network links that fail with it. A witness is only
read, so that the leader's counter is known to within one interval (WATCH). The first candidates
(`election_staggering.WATCHERS`) read a ZooKeeper ensemble in the same way, so that they need not begin to watch it when
the leader has died. The other nodes of a large cluster read it once at the start, and then only while they hear no
leader (WAIT). A node also writes to these devices while it relies on its notes (core/disk_relay.py).

Reading late is safe. A candidate writes before it reads. If the leader's counter differs from the last value seen,
however long ago, it counts as having advanced at the time of the read. The leader then cannot be challenged for another
promise, and the wait for its leases starts from that time (docs/developer/timing.md, claims 10 and 22).
"""

_HEARD_FOR_BEATS = 1.5

PULSE = "pulse"
WATCH = "watch"
WAIT = "wait"


def should_read(idle: str, now: float, read_at: float | None, leader_seen_at: float, beat_s: float) -> bool:
    """Return whether an idle node should read the device now. `idle` is the device's polling mode (config/model.py)."""
    return idle != WAIT or read_at is None or is_leader_missed(now, leader_seen_at, beat_s)


def is_leader_missed(now: float, leader_seen_at: float, beat_s: float) -> bool:
    return now > leader_seen_at + _HEARD_FOR_BEATS * beat_s

"""Tracks when each boot of each node was last known to run, which dates the outages of a lost owner.

Times are seconds on the loop's clock.
"""

_NEVER = float("-inf")
_BOOTS_KEPT = 8
#: A coordinator whose tick is this late has been stalled.
_STALL_S = 2.0
#: It then reads the frames that have waited within this time.
_BACKLOG_S = 0.1


class BootContacts:
    def __init__(self) -> None:
        self._heard: dict[str, dict[str, float]] = {}  # by node and boot ID
        self._first_heard: dict[str, float] = {}  # by node
        self._booted_at: dict[str, float] = {}  # by node: when its latest boot was first heard
        self._leader = ""
        self.leader_since = _NEVER
        self._vouched_at = _NEVER  # the last frame of a lost leader that would have noticed any silent node
        self._tick_at = float("inf")
        self._resumed_at = _NEVER  # the end of this coordinator's last stall

    def expect_tick(self, at: float) -> None:
        self._tick_at = at

    def record_step(self, now: float) -> None:
        if now > self._tick_at + _STALL_S:
            self._resumed_at = now

    def is_backlog(self, heard_at: float) -> bool:
        """Return whether a frame was read just after a stall, so that it may be much older than `heard_at`."""
        return abs(heard_at - self._resumed_at) < _BACKLOG_S

    def record_frame(self, node: str, boot_id: str, now: float) -> None:
        self._first_heard.setdefault(node, now)
        boots = self._heard.setdefault(node, {})
        if boot_id not in boots:
            self._booted_at[node] = now
        boots[boot_id] = now
        if len(boots) > _BOOTS_KEPT:
            del boots[min(boots, key=boots.__getitem__)]

    def heard_at(self, node: str, boot_id: str) -> float:
        """Return when this node itself last got a frame from that boot."""
        return self._heard.get(node, {}).get(boot_id, _NEVER)

    def find_replaced_s(self, node: str, boot_id: str, now: float) -> float:
        """Return for how long this node has heard a later boot. Only a boot that it has heard too is earlier."""
        booted_at = self._booted_at.get(node, now)
        return now - booted_at if _NEVER < self.heard_at(node, boot_id) < booted_at else 0.0

    def follow_leader(self, leader: str, now: float, wait_s: float) -> None:
        if leader == self._leader:
            return
        heard_at = max(self._heard.get(self._leader, {}).values(), default=_NEVER)
        if heard_at > self.leader_since + wait_s:
            self._vouched_at = heard_at
        self._leader = leader
        self.leader_since = now

    def last_known_at(self, node: str, boot_id: str, wait_s: float) -> float | None:
        """Return when a member was last known to run, or None if that was before this coordinator began.

        Only the leader gets every heartbeat. A member that this node does not hear ran as long as the leader kept it.
        """
        heard_at = self.heard_at(node, boot_id)
        if heard_at < self._first_heard.get(node, _NEVER) + _BACKLOG_S:
            heard_at = _NEVER  # a host that wakes from a pause answers the waiting greetings, and then resets itself
        at = self._vouched_at if heard_at < self._vouched_at - wait_s else heard_at
        return None if at == _NEVER else at

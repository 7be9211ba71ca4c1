"""Tracks since when each node has been reachable or silent, for display and hints only."""

from sundog.core.cause import codes
from sundog.core.ledger.ledger import Ledger


def was_proven_off(name: str, ledger: Ledger) -> bool:
    """Return whether a group has left this node because it was known to be off or resetting."""
    return any(entry.cause.node == name and entry.cause.code in codes.PROVEN_DOWN for entry in ledger.groups.values())


class NodeTimestamps:
    """All times and durations are seconds of one monotonic clock."""

    def __init__(self, timeout_s: float, began_at: float) -> None:
        self.timeout_s = timeout_s
        self.began_at = began_at
        self._up_since: dict[str, float] = {}
        self._last_seen: dict[str, float] = {}
        self._leaderless_at = began_at
        self._was_up_earlier: dict[str, bool] = {}

    def record_heartbeat(self, name: str, now: float, has_leader: bool = True) -> None:
        if not has_leader:
            self._leaderless_at = now
        if now - self._last_seen.get(name, float("-inf")) > self.timeout_s:
            self._up_since[name] = now
            self._was_up_earlier[name] = now - self._leaderless_at <= self.timeout_s
        self._last_seen[name] = now

    def recently_seen(self, now: float) -> list[str]:
        return [name for name, at in self._last_seen.items() if now - at <= self.timeout_s]

    def since_s(self, name: str, up: bool, now: float) -> float:
        """Return how long the node has been reachable (if `up`) or silent."""
        times = self._up_since if up else self._last_seen
        return round(now - times.get(name, self.began_at), 1)

    def is_lower_bound(self, name: str, up: bool) -> bool:
        """Return whether the state may be older than `since_s`, because this node found it so when it joined."""
        return name not in self._last_seen or (up and self._was_up_earlier[name])

    def lost_for_s(self, name: str, now: float, ledger: Ledger, leads: bool, wait_s: float) -> float:
        """Return how long a node that the ledger has just lost has been silent.

        Only the leader gets every heartbeat. Any other node assumes the wait for the lease, unless that was cut short.
        """
        silent_s = self.since_s(name, False, now)
        if leads:
            return silent_s
        return min(silent_s, wait_s) if was_proven_off(name, ledger) else wait_s

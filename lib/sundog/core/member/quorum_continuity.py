"""Tracks whether this node can attest that the cluster has had quorum without a long break (rule 24).

Quorum can be forced elsewhere only after `LISTEN_TIMEOUTS` without a leader, so a shorter break is an ordinary
election. The evidence is kept in memory on purpose: a host that has rebooted cannot tell how long it was off.

Contact with a leader counts only once that leader's first plan is chosen, because that plan records any earlier break
(core/lead/silent_sites.py). Otherwise a leader that died at once would hide the break from its successor.
"""

from collections.abc import Iterable
from math import inf

from sundog.core.ledger.forced_quorum_generations import LISTEN_TIMEOUTS
from sundog.core.messages.frames import Ballot, Block


class QuorumContinuity:
    """Times are seconds on this node's clock."""

    def __init__(self) -> None:
        self.saw_succession = False  # the present leader has followed the previous one without a break
        self._unbroken_until = -inf
        self._leader_known_at = inf
        self._last_probe: tuple[Ballot, int] | None = None  # the newest that a quorum device has shown
        self._probed_at = -inf
        self._probed_since = inf

    def is_unbroken(self, now: float) -> bool:
        return now < self._unbroken_until

    def record_new_leader(self, now: float) -> None:
        self.saw_succession = self.is_unbroken(now)
        self._leader_known_at = now

    def record_grant(self, sent_at: float, timeout_s: float, lease_until: float | None) -> None:
        """Record a lease. If its heartbeat was addressed to this leader, the grant follows the leader's first plan."""
        if sent_at >= self._leader_known_at:
            self.record_quorum(sent_at, timeout_s, lease_until)

    def record_device_read(self, now: float, blocks: Iterable[Block], timeout_s: float) -> None:
        """Follow a leader that no link reaches, by its probes on a quorum device.

        A single probe may be old, or lack a majority. A leader that goes on for a timeout has outlasted its first
        authority, so a majority has acknowledged its first plan.
        """
        probe = max(
            ((block.bal, block.led) for block in blocks if block.leads and block.bal == block.mbal), default=None
        )
        last = self._last_probe
        if probe is None or (last is not None and probe <= last):
            return
        if last is None or probe[0] != last[0] or now > self._probed_at + timeout_s:
            self._probed_since = now
        self._last_probe = probe
        self._probed_at = now
        if now > self._probed_since + timeout_s:
            self.record_quorum(now, timeout_s, None)

    def record_quorum(self, at: float, timeout_s: float, lease_until: float | None) -> None:
        self.extend(at + LISTEN_TIMEOUTS * timeout_s)
        self.extend(lease_until)

    def extend(self, until: float | None) -> None:
        if until is not None:
            self._unbroken_until = max(self._unbroken_until, until)

    def record_clock_jump(self, by_s: float) -> None:
        """Count a forward jump of the wall clock as a pause that the monotonic clock has missed."""
        self._unbroken_until -= max(0.0, by_s)
        self._probed_at = -inf

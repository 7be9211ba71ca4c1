"""Switches between waking for every datagram and polling for batches, like a NIC's interrupt moderation.

With a `timing.timeout` of 2 s, the leader of 32 nodes receives about 370 datagrams a second. Waking for each one costs
more than processing it. Three well-timed polls per heartbeat interval are enough:
* soon after a write to the voters, which reply at once;
* just before the node's next heartbeat, so that everything received until then counts for it;
* once in between.

An election has several round trips, and must end before the leases do. Nodes therefore do not poll during one.
"""

# Fractions of the heartbeat interval.
_AFTER_WRITE = 0.06
_BEFORE_TICK = 0.025
_MAX_POLL_GAP = 0.5
_START_POLLING_WAKEUPS = 14  # wake-ups per interval, from which polling is cheaper
_STOP_POLLING_DATAGRAMS = 10  # datagrams per interval, up to which waking is cheaper
#: Longer intervals are capped at this value. Fewer polls would save almost nothing, and each ledger change waits for
#: two polls.
_MAX_INTERVAL_S = 0.4
_NEVER = float("-inf")


class ReceivePacer:
    """Decides whether and when to poll the sockets. Times are seconds on one monotonic clock."""

    def __init__(self, beat_s: float) -> None:
        self.is_polling = False
        self.retime(beat_s)
        self._since = self._wrote_at = self._next_tick_at = self._suspended_until = _NEVER
        self._count = 0  # wake-ups or polled datagrams since `_since`

    def retime(self, beat_s: float) -> None:
        self._beat_s = min(beat_s, _MAX_INTERVAL_S)

    def suspend_until(self, at: float) -> None:
        """Wake for every datagram until `at`, beginning with the next poll."""
        self._suspended_until = max(at, self._suspended_until)

    def record_write(self, now: float) -> None:
        """Record a write to a voter."""
        self._wrote_at = now

    def set_next_tick(self, at: float) -> None:
        """Record when the node's next timer fires."""
        self._next_tick_at = at

    def next_poll_at(self, now: float) -> float:
        """Return the time of the next poll."""
        due = (
            self._wrote_at + _AFTER_WRITE * self._beat_s,
            self._next_tick_at - _BEFORE_TICK * self._beat_s,
            now + _MAX_POLL_GAP * self._beat_s,
        )
        return min(at for at in due if at > now)

    def record_wakeup(self, now: float) -> bool:
        """Record a wake-up by a datagram. Return whether to poll from now on."""
        if now > self._since + self._beat_s:
            self._since = now
            self._count = 0
        self._count += 1
        if self._count >= _START_POLLING_WAKEUPS and now >= self._suspended_until:
            self.is_polling = True
            self._since = now
            self._count = 0
        return self.is_polling

    def record_poll(self, now: float, datagrams: int) -> bool:
        """Record a poll that read the given number of datagrams. Return whether to keep polling."""
        self._count += datagrams
        beats = (now - self._since) / self._beat_s
        if now < self._suspended_until:
            self.is_polling = False
        elif beats >= 2:
            self.is_polling = self._count > _STOP_POLLING_DATAGRAMS * beats
            self._since = now
            self._count = 0
        return self.is_polling

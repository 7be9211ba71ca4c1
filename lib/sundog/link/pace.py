"""When to be woken for every datagram, and when to look for many at once (as a NIC's interrupt moderation does).

The leader of 32 nodes gets some 370 datagrams a second at L = 2 s. To be woken for each costs it more than what they
say. Three looks in a beat do when they come at the right time: soon after a write to the vote holders, which answer at
once; just before the node beats, so that what came until then counts in that beat; and one between.
"""

# of a beat
_SOON = 0.06
_BEFORE = 0.025
_PAUSE = 0.5
_MANY = 14  # wake-ups in a beat: from here on looking is cheaper
_FEW = 10  # datagrams in a beat: so few, or less, cost less when they wake us
#: A longer beat counts as this: fewer looks would save next to nothing, and each change of the ledger waits for two.
_LONGEST_BEAT_S = 0.4
_NEVER = float("-inf")


class Pace:
    """`polls`: look at `look_at`, and do not be woken. Instants are seconds of one monotonic clock."""

    def __init__(self, beat_s: float) -> None:
        self.polls = False
        self.retime(beat_s)
        self._since = self._wrote_at = self._beats_at = _NEVER
        self._count = 0  # of wake-ups, or of datagrams found, since then

    def retime(self, beat_s: float) -> None:
        self._beat_s = min(beat_s, _LONGEST_BEAT_S)

    def wrote(self, now: float) -> None:
        """A vote holder was written to."""
        self._wrote_at = now

    def beats_at(self, at: float) -> None:
        """When the node is going to do something by itself."""
        self._beats_at = at

    def look_at(self, now: float) -> float:
        """When to look next."""
        due = (
            self._wrote_at + _SOON * self._beat_s,
            self._beats_at - _BEFORE * self._beat_s,
            now + _PAUSE * self._beat_s,
        )
        return min(at for at in due if at > now)

    def woken(self, now: float) -> bool:
        """A datagram has woken us; says whether to look from now on."""
        if now > self._since + self._beat_s:
            self._since = now
            self._count = 0
        self._count += 1
        if self._count >= _MANY:
            self.polls = True
            self._since = now
            self._count = 0
        return self.polls

    def looked(self, now: float, found: int) -> bool:
        """A look has found so many datagrams; says whether to go on looking."""
        self._count += found
        beats = (now - self._since) / self._beat_s
        if beats >= 2:
            self.polls = self._count > _FEW * beats
            self._since = now
            self._count = 0
        return self.polls

"""What a node knows of the leader, and the lease that it holds by the leader's grants. Seconds of this node's clock."""

from typing import Optional

from sundog.config.model import Timing
from sundog.core.ledger import lease
from sundog.core.ledger.effects import FetchConfig
from sundog.core.ledger.frames import NO_BALLOT, Ballot, Grant
from sundog.core.ledger.ledger import Ledger

_REMEMBERED = 64
#: L: so long groups wait for a node to get the configuration in force.
_LAGS = 5


class Following:
    def __init__(self, version: int, timing: Timing) -> None:
        self.leader: Optional[str] = None  # another node, the last that we heard leads
        self.ballot: Ballot = NO_BALLOT  # of the highest leader we have heard of
        self.seen_at = float("-inf")  # when that leader last said so
        self.lease_until: Optional[float] = None
        self.leased_from = float("-inf")  # when the heartbeat left that this lease answers
        self._timing = self._first = self.leased_by = timing
        self.doubtful = False  # the clock has jumped, and nobody has granted anything since
        self._newest = version  # the highest version we have heard of
        self._fetching = (0, "")
        self.lags_since = float("inf")  # when the ledger first named another configuration than ours
        self._current = False  # whether the cluster has told us of its newest version
        self._refusal = ""  # why the cluster does not admit this node, as last told
        self._refused_at = float("-inf")  # when that last led to a stop
        self._beats: dict[int, float] = {}  # heartbeats that may still be answered: seq -> sent

    def retime(self, now: float, timing: Timing) -> None:
        """A leader that was in time by the old pace gets the whole of the new one."""
        if self.leader_now(now) is not None:
            self.seen_at = now
        self._timing = timing

    def leader_now(self, now: float) -> Optional[str]:
        """The leader, as long as its authority can last without another word from it."""
        return self.leader if now < self.seen_at + self._timing.promise_s else None

    def follow(self, now: float, leader: str, ballot: Ballot) -> bool:
        """Some node says that it leads; says whether that is new to us. A leader of an older ballot is none."""
        if ballot < self.ballot:
            return False
        new = (leader, ballot) != (self.leader, self.ballot)
        self.leader = leader
        self.ballot = ballot
        self.seen_at = now
        return new

    def lead(self, ballot: Ballot, version: int) -> None:
        """We lead ourselves, with a ledger of this version: whatever was said to be newer was never chosen."""
        self.leader = None
        self.ballot = ballot
        self._newest = version

    def forget_leader(self, version: int) -> None:
        """The ledger's generation is over: its leader and its grants count no more. `version`: the one to go by."""
        self.leader = None
        self._newest = version
        self._current = False
        self._beats = {}

    def knows_of(self, version: int) -> None:
        self._newest = max(self._newest, version)

    def fetch(self, now: float, ledger: Ledger, digest: str, source: str) -> list[FetchConfig]:
        """The order to get the configuration that the ledger names, when it is not ours; once for each version."""
        named = (ledger.config_version, ledger.config_digest)
        if named[1] in ("", digest):
            self.lags_since = float("inf")
            return []
        self.lags_since = min(now, self.lags_since)
        if named == self._fetching:
            return []
        self._fetching = named
        return [FetchConfig(*named, source)]

    def lags_for_long(self, now: float, since: float = float("-inf")) -> bool:
        return now >= max(since, self.lags_since) + _LAGS * self._timing.timeout_s

    def sent(self, now: float, seq: int) -> None:
        self._beats[seq] = now
        if len(self._beats) > _REMEMBERED:
            del self._beats[next(iter(self._beats))]

    def granted(self, grant: Grant) -> bool:
        """Take a grant for a heartbeat that this run of the daemon sent; says whether it was one."""
        if self._beats.pop(grant.seq, None) != grant.sent_at:
            return False
        self._refusal = ""
        self.knows_of(grant.version)
        self.hold(grant.sent_at, grant.lease_s)
        return True

    def hold(self, sent_at: float, lease_s: float = 0.0) -> None:
        """A lease for what was sent then. The newest counts even if it is shorter: a pause may prolong an older one."""
        if sent_at > self.leased_from:
            if lease_s != self.leased_by.timeout_s:
                self.leased_by = Timing(lease_s) if lease_s else self._first
            timing = self.leased_by
            self.leased_from = sent_at
            self.lease_until = lease.until(sent_at, timing.timeout_s, timing.guard_s)
        self._current = True
        self.doubtful = False

    def refused(self, now: float, reason: str) -> tuple[bool, bool]:
        """The cluster does not admit this node: is that new, and is it time to stop what runs here, perhaps again?"""
        new = reason != self._refusal
        due = new or now >= self._refused_at + self._timing.timeout_s
        self._refusal, self._refused_at = reason, now if due else self._refused_at
        return new, due

    def holds(self, now: float) -> bool:
        return self.lease_until is not None and now < self.lease_until

    def doubt(self) -> None:
        """Rule 12: how old our heartbeats are is not known any more, so what answers them proves no right to start."""
        self._beats.clear()
        self._current = False
        self.doubtful = self.lease_until is not None

    def right_until(self, version: int) -> Optional[float]:
        """The lease, unless a newer ledger than `version` is known: ours may assign what has been taken from us."""
        return self.lease_until if self._current and version >= self._newest else None

"""Tracks the leader that a node follows, and the lease that the node holds.

A lease is the leader's reply (a Grant) to one heartbeat. It counts from the time at which that heartbeat was sent, and
ends one guard interval early (rule 3). It therefore ends on this node before the leader, which counts from the
heartbeat's arrival, can give the groups to another node. A Grant also names the newest ledger version, and the node
starts nothing until it has that version (rule 7).

Times are seconds on this node's clock.
"""

from math import inf

from sundog.config.model import Timing
from sundog.core.ledger import lease
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.effects import FetchConfig
from sundog.core.messages.frames import NO_BALLOT, Ballot, Grant

#: Number of heartbeat intervals for which a heartbeat can earn a lease. A count of heartbeats would not do as the
#: limit: each change of the node's report sends one early, and a grant through a quorum disk takes a whole interval.
_PENDING_BEATS = 64
#: Number of timeouts for which groups wait for a node to receive the active configuration.
_CONFIG_LAG_TIMEOUTS = 5
#: Number of heartbeat intervals for which they wait if the node has failed to install it.
_FAILED_CONFIG_BEATS = 2


class FollowerState:
    """The known leader, this node's lease, and the heartbeats that may still earn one."""

    def __init__(self, version: int, timing: Timing) -> None:
        self.leader: str | None = None  # the last other node that claimed to be the leader
        self.ballot: Ballot = NO_BALLOT  # the highest ballot of any leader that we have heard of
        self.seen_at = -inf  # when that leader was last heard
        self.lease_until: float | None = None
        self.leased_from = -inf  # send time of the heartbeat that earned the lease
        self.granted_version = 0  # of the newest ledger under which another node has granted a lease
        self._timing = self._first = self.leased_by = timing
        self.is_lease_in_doubt = False  # the clock has jumped, and no lease was granted since
        self._newest_version = version  # the highest ledger version that we have heard of
        self._fetching = (0, "")
        self.lags_since = inf  # when the ledger first named a configuration other than ours
        self._failed_version: int | None = None  # the last configuration that could not be installed here
        self._knows_newest_version = False  # whether the cluster has told us its newest version
        self._refusal = ""  # the last reason given for not admitting this node
        self._refused_at = -inf  # when a refusal last caused a stop
        self._pending_heartbeats: dict[int, float] = {}  # not answered yet: sequence number -> send time

    def retime(self, now: float, timing: Timing) -> None:
        """Switch to new timing. A leader that was on time under the old timing gets a full period of the new one."""
        if self.current_leader(now) is not None:
            self.seen_at = now
        self._timing = timing

    def current_leader(self, now: float) -> str | None:
        """Return the leader, or None if it has been silent for longer than its authority can last."""
        return self.leader if now < self.seen_at + self._timing.promise_s else None

    def follow(self, now: float, leader: str, ballot: Ballot) -> bool:
        """Follow a node that claims to be the leader, unless its ballot is outdated.

        Return whether leader or ballot is new.
        """
        if ballot < self.ballot:
            return False
        new = (leader, ballot) != (self.leader, self.ballot)
        self.leader = leader
        self.ballot = ballot
        self.seen_at = now
        return new

    def become_leader(self, ballot: Ballot, version: int) -> None:
        """Record that this node leads with this ledger version.

        Any higher version that we heard of was never chosen.
        """
        self.leader = None
        self.ballot = ballot
        self._newest_version = version
        self.granted_version = 0

    def forget_leader(self, version: int) -> None:
        """Forget the leader and its grants, because the ledger's generation has ended.

        `version` is the version to use now.
        """
        self.leader = None
        self._newest_version = version
        self.granted_version = 0
        self._knows_newest_version = False
        self._pending_heartbeats = {}

    def note_version(self, version: int) -> None:
        self._newest_version = max(self._newest_version, version)

    def fetch_config_if_outdated(self, now: float, ledger: Ledger, digest: str, source: str) -> list[FetchConfig]:
        """Return the effect that fetches the ledger's configuration if it differs from ours, once for each version."""
        named = (ledger.config_version, ledger.config_digest)
        if named[1] in ("", digest):
            self.lags_since = inf
            return []
        self.lags_since = min(now, self.lags_since)
        if named == self._fetching:
            return []
        self._fetching = named
        return [FetchConfig(*named, source)]

    def record_failed_rollout(self, version: int) -> None:
        self._failed_version = version

    def is_config_long_outdated(self, now: float, since: float = -inf) -> bool:
        """Return whether the cluster should no longer wait for this node to activate the ledger's configuration."""
        if self._failed_version == self._fetching[0]:
            patience_s = _FAILED_CONFIG_BEATS * self._timing.beat_s
        else:
            patience_s = _CONFIG_LAG_TIMEOUTS * self._timing.timeout_s
        return now >= max(since, self.lags_since) + patience_s

    def record_heartbeat(self, now: float, seq: int) -> None:
        self._pending_heartbeats[seq] = now
        while next(iter(self._pending_heartbeats.values())) < now - _PENDING_BEATS * self._timing.beat_s:
            del self._pending_heartbeats[next(iter(self._pending_heartbeats))]

    def accept_grant(self, grant: Grant) -> bool:
        """Accept a grant if it answers a heartbeat that this run of the coordinator sent. Return whether it does."""
        if self._pending_heartbeats.pop(grant.seq, None) != grant.sent_at:
            return False
        self._refusal = ""
        self.note_version(grant.version)
        self.granted_version = max(self.granted_version, grant.version)
        self.renew_lease(grant.sent_at, grant.lease_s)
        return True

    def renew_lease(self, sent_at: float, lease_s: float = 0.0) -> None:
        """Take a lease that counts from `sent_at`.

        The newest lease applies even if it ends earlier, because a pause may have prolonged an older one.
        """
        if sent_at > self.leased_from:
            if lease_s != self.leased_by.timeout_s:
                self.leased_by = Timing(lease_s) if lease_s else self._first
            timing = self.leased_by
            self.leased_from = sent_at
            self.lease_until = lease.expires_at(sent_at, timing.timeout_s, timing.guard_s)
        self._knows_newest_version = True
        self.is_lease_in_doubt = False

    def record_refusal(self, now: float, reason: str) -> tuple[bool, bool]:
        """Record that the cluster does not admit this node.

        Return whether the reason is new, and whether it is time to stop the local groups, or to retry that stop.
        """
        new = reason != self._refusal
        due = new or now >= self._refused_at + self._timing.timeout_s
        self._refusal, self._refused_at = reason, now if due else self._refused_at
        return new, due

    def has_lease(self, now: float) -> bool:
        return self.lease_until is not None and now < self.lease_until

    def handle_clock_jump(self) -> None:
        """Forget the pending heartbeats.

        Their age is now unknown, so a grant for one proves no right to start (rule 12).
        """
        self._pending_heartbeats.clear()
        self._knows_newest_version = False
        self.is_lease_in_doubt = self.lease_until is not None

    def may_start_until(self, version: int) -> float | None:
        """Return the end of the lease, or None if a ledger newer than `version` may exist.

        An outdated ledger may still assign groups to this node that have since been taken from it.
        """
        return self.lease_until if self._knows_newest_version and version >= self._newest_version else None

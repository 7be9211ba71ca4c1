"""Finds out when this node's long lease is gone for good, so that the leader may shorten its wait (rule 5).

A short lease alone does not show that: a long grant may still be on its way, and failfast may still have the long
deadline. See claims 110 and 111 of docs/developer/timing.md. Times are seconds on this node's clock.
"""

from math import inf

from sundog.config.model import Timing
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.follower import FollowerState


class LeaseShortening:
    """Follows the end of one long lease at a time."""

    def __init__(self, name: str, following: FollowerState) -> None:
        self._name = name
        self._following = following
        self._ending = (0, 0)  # the generation and the version of the ledger that has ended the long lease
        self._learned_at = inf
        self._asked_for = -inf  # the start of the lease for whose deadline failfast was last asked
        self._request_id = 0  # changes with each ending and request, so that a late acknowledgement does not count
        self._deadline = -inf  # the end of that lease
        self._is_confirmed = False

    def next_request_id(self, now: float, ledger: Ledger, timing: Timing, probed_at: float | None) -> int:
        """Return an ID if failfast should acknowledge the deadline of the current lease, or else 0.

        `probed_at` is the send time of the newest write that a majority has acknowledged, if this node leads.
        """
        ending = self._ending_in(ledger)
        if ending != self._ending:
            self._ending = ending
            self._learned_at = now
            self._request_id += 1
            self._is_confirmed = False
        leased_from = self._following.leased_from
        if not ending[1] or self._is_confirmed or leased_from <= self._asked_for:
            return 0
        is_short = self._following.leased_by.timeout_s <= ledger.lease_s(timing, self._name)
        if not is_short or not (leased_from > self._learned_at or leased_from == probed_at):
            return 0
        self._asked_for = leased_from
        self._deadline = self._following.lease_until or -inf
        self._request_id += 1
        return self._request_id

    def record_acknowledgement(self, now: float, request_id: int) -> None:
        if request_id == self._request_id and now < self._deadline:
            self._is_confirmed = True

    def confirmed_version(self, ledger: Ledger) -> int:
        """Return the version that has ended the long lease, once failfast enforces a short one. Otherwise return 0."""
        return self._ending[1] if self._is_confirmed and self._ending == self._ending_in(ledger) else 0

    def _ending_in(self, ledger: Ledger) -> tuple[int, int]:
        record = ledger.long_leases.get(self._name)
        return (0, 0) if record is None else (ledger.generation, record.ended_in)

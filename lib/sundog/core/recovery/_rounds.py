"""The rounds in which the leader tries the nodes of a group of which nothing serves (core/recovery/retries.py).

Each round tries every node once, so a fault that passes on any one node is noticed within one pause.
"""

from collections.abc import Sequence

from sundog.core.ledger.ledger import GroupEntry
from sundog.core.recovery.retries import DAY_S, FIRST_PAUSE_S, LONGEST_PAUSE_S, NEVER, STABLE_S, Pauses


class DisplacingRounds:
    """The rounds over the nodes on which an offline group can start only if other groups stop or move.

    A pause counts from the end of a round, so that slow starts leave those groups their time.
    """

    def __init__(self) -> None:
        self._pauses = Pauses(LONGEST_PAUSE_S, DAY_S)
        self._untried: list[str] = []
        self._paused_at: float | None = None
        self._online_at = (0, NEVER)  # the latest epoch in which the group was online, and since when

    def record_online(self, now: float, epoch: int) -> None:
        if self._online_at[0] != epoch:
            self._online_at = epoch, now
        self._untried = []
        self._paused_at = None
        if self.is_stable(now):
            self._pauses = Pauses(LONGEST_PAUSE_S, DAY_S)

    def is_stable(self, now: float) -> bool:
        return now >= self._online_at[1] + STABLE_S

    def choose_node(self, now: float, able: Sequence[str], displaces: bool) -> str | None:
        """Return the node of `able` that is tried now, or None."""
        self._untried = [node for node in self._untried if node in able]
        if not self._untried:
            if self._paused_at is None:
                self._paused_at = now
            if not able or now < self._paused_at + (self._pauses.length_s if displaces else LONGEST_PAUSE_S):
                return None
            self._pauses.record_retry(now)
            self._untried = list(able)
            self._paused_at = None
        return self._untried.pop(0)


class Rounds:
    """The leader's memory of one group's attempts, since an operator last cleared its failures."""

    def __init__(self, cleared_at: float = NEVER) -> None:
        self._cleared_at = cleared_at
        self.disruptive = DisplacingRounds()
        self.restarts_in_place = Pauses()  # after an unproven stop (core/lead/_unproven_stops.py)
        self._pauses = Pauses()
        self._first_epoch = 0  # of the current round
        self._tried: set[str] = set()
        self._failed_at = NEVER  # the latest report of a failure
        self._waiting_since = (0, NEVER)  # the latest epoch in which the group needed another node, and since when
        self._served_epoch = 0
        self._long_pauses = Pauses(LONGEST_PAUSE_S, DAY_S)  # between the rounds that stop a running server

    def is_just_cleared(self, now: float) -> bool:
        """Return whether the owner may not have begun a retry since the failures were cleared."""
        return now < self._cleared_at + LONGEST_PAUSE_S + FIRST_PAUSE_S

    def record_online(self, now: float, entry: GroupEntry) -> None:
        """Record a report without a failure."""
        self.disruptive.record_online(now, entry.epoch)
        if self.disruptive.is_stable(now) and now >= self._failed_at + STABLE_S:
            self.begin_outage(entry.epoch)

    def record_failure(self, now: float, entry: GroupEntry, has_served: bool) -> None:
        """Record a failure on the owner. A new outage begins if the resource has worked in this epoch."""
        self._failed_at = now
        if has_served and self._served_epoch != entry.epoch:
            self._served_epoch = entry.epoch
            self.begin_outage(entry.epoch)

    def begin_outage(self, epoch: int) -> None:
        """Forget the earlier attempts, because the group has worked in this epoch."""
        self._long_pauses = Pauses(LONGEST_PAUSE_S, DAY_S)
        self._begin_round(epoch)

    def _begin_round(self, first_epoch: int) -> None:
        """Disregard the failures from before this epoch."""
        self._first_epoch = first_epoch
        self._tried = set()

    def choose_start(self, now: float, entry: GroupEntry, able: Sequence[str]) -> str | None:
        """Return the node of `able` on which an offline group starts now, or None."""
        return self._choose_node(now, entry, able, self._pauses.is_due(now, self._note_wait(now, entry)))

    def choose_target(self, now: float, entry: GroupEntry, able: Sequence[str], is_down: bool) -> str | None:
        """Return the node of `able` to which an online group moves now, beyond its limits, or None.

        Unless the group `is_down`, its server runs and fails a check, so the pauses between rounds keep doubling.
        """
        node = self._choose_node(now, entry, able, is_down and self._pauses.is_due(now))
        pause_s = self._long_pauses.length_s
        if node is not None or is_down or not able or now < self._note_wait(now, entry) + pause_s:
            return node
        self._long_pauses.record_retry(now)
        self._begin_round(entry.epoch)
        return self._choose_node(now, entry, able, False)

    def _note_wait(self, now: float, entry: GroupEntry) -> float:
        """Return since when the group has waited for a round in this epoch."""
        if self._waiting_since[0] != entry.epoch:
            self._waiting_since = entry.epoch, now
        return self._waiting_since[1]

    def _choose_node(self, now: float, entry: GroupEntry, able: Sequence[str], may_repeat: bool) -> str | None:
        """Take the first node of `able`, which placement has ranked, that this round has not tried."""
        self._tried.update(failure.node for failure in entry.failures if failure.epoch >= self._first_epoch)
        if able and may_repeat and self._tried.issuperset(able):
            self._pauses.record_retry(now)
            self._begin_round(entry.epoch + 1)
        node = next((candidate for candidate in able if candidate not in self._tried), None)
        if node is not None:
            self._tried.add(node)
        return node

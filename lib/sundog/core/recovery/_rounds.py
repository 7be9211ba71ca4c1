"""The rounds in which the leader tries the nodes of a group of which nothing serves (core/recovery/retries.py).

Each round tries every node once, so a fault that passes on any one node is noticed within one pause.
"""

from typing import Optional, Sequence

from sundog.core.ledger import failure_causes
from sundog.core.ledger.ledger import GroupEntry
from sundog.core.recovery.retries import FIRST_PAUSE_S, LONGEST_PAUSE_S, NEVER, STABLE_S, Pauses, sort_by_oldest_failure

_DAY_S = 86400.0
#: A group forgets its move after this long without a reported failure. A start that hangs reports none for minutes.
_RECOVERED_S = 600.0


def _doubled_s(times: int) -> float:
    return min(LONGEST_PAUSE_S * 2.0 ** min(times, 20), _DAY_S)


class DisplacingRounds:
    """The rounds over the nodes on which an offline group can start only if other groups stop or move.

    A pause counts from the end of a round, so that slow starts leave those groups their time.
    """

    def __init__(self) -> None:
        self._count = 0
        self._untried: list[str] = []
        self._paused_at: Optional[float] = None
        self._online_at = (0, NEVER)  # the latest epoch in which the group was online, and since when

    def record_online(self, now: float, epoch: int) -> None:
        if self._online_at[0] != epoch:
            self._online_at = epoch, now
        self._untried = []
        self._paused_at = None
        if self.is_stable(now):
            self._count = 0

    def is_stable(self, now: float) -> bool:
        return now >= self._online_at[1] + STABLE_S

    def choose_node(self, now: float, able: Sequence[str], displaces: bool) -> Optional[str]:
        """Return the node of `able` that is tried now, or None."""
        self._untried = [node for node in self._untried if node in able]
        if not self._untried:
            if self._paused_at is None:
                self._paused_at = now
            if not able or now < self._paused_at + _doubled_s(self._count if displaces else 0):
                return None
            self._count += 1
            self._untried = list(able)
            self._paused_at = None
        return self._untried.pop(0)


class Rounds:
    """The leader's memory of one group's attempts, since an operator last cleared its failures."""

    def __init__(self, cleared_at: float = NEVER) -> None:
        self._cleared_at = cleared_at
        self.disruptive = DisplacingRounds()
        self._pauses = Pauses()
        self._first_epoch = 0  # of the current round
        self._tried: set[str] = set()
        self._left: set[str] = set()  # the nodes that the group has left for its own failures, even if those expired
        self.failed_at = NEVER  # the latest report of a failure
        self._unhelped: dict[str, float] = {}  # the resources that a move has not helped, with their latest failure
        self._waiting_since = (0, NEVER)  # the latest epoch in which the group needed another node, and since when
        self._served_epoch = 0
        self._repeats = 0  # the further rounds of this outage that have stopped a running server

    def has_moved(self, entry: GroupEntry) -> bool:
        """Return whether the group has left another node for a failure of its own, and has not recovered since."""
        return bool(self._left - {entry.owner})

    def has_moved_in_vain(self, now: float, resource: str) -> bool:
        """Return whether the resource failed on its arrival after a move, and has kept failing since."""
        return now < self._unhelped.get(resource, NEVER) + _RECOVERED_S

    def is_just_cleared(self, now: float) -> bool:
        """Return whether the owner may not have begun a retry since the failures were cleared."""
        return now < self._cleared_at + LONGEST_PAUSE_S + FIRST_PAUSE_S

    def record_move(self, source: str) -> None:
        """Record a move for the group's own failure, which may expire before the next node reports one."""
        self._left.add(source)

    def record_online(self, now: float, entry: GroupEntry) -> None:
        """Record a report without a failure."""
        self.disruptive.record_online(now, entry.epoch)
        if self.disruptive.is_stable(now) and now >= self.failed_at + STABLE_S:
            self.begin_outage(entry.epoch)
        if now >= self.failed_at + _RECOVERED_S:
            self._left.clear()

    def record_failure(self, now: float, entry: GroupEntry, resource: str, has_served: bool) -> None:
        """Record a failure on the owner. A new outage begins if the resource has worked in this epoch."""
        self.failed_at = now
        for failure in entry.failures:
            if failure.cause in failure_causes.EXPLAINED:
                self._left.discard(failure.node)
            elif failure.was_online or failure.resource == resource:
                self._left.add(failure.node)
        if self.has_moved_in_vain(now, resource) or (self.has_moved(entry) and not has_served):
            self._unhelped[resource] = now
        if has_served and self._served_epoch != entry.epoch:
            self._served_epoch = entry.epoch
            self.begin_outage(entry.epoch)

    def begin_outage(self, epoch: int) -> None:
        """Forget the earlier attempts, because the group has worked in this epoch."""
        self._repeats = 0
        self._begin_round(epoch)

    def _begin_round(self, first_epoch: int) -> None:
        """Disregard the failures from before this epoch."""
        self._first_epoch = first_epoch
        self._tried = set()

    def choose_start(self, now: float, entry: GroupEntry, able: Sequence[str]) -> Optional[str]:
        """Return the node of `able` on which an offline group starts now, or None."""
        return self._choose_node(now, entry, able, self._pauses.is_due(now, self._note_wait(now, entry)))

    def choose_target(self, now: float, entry: GroupEntry, able: Sequence[str], is_down: bool) -> Optional[str]:
        """Return the node of `able` to which an online group moves now, beyond its limits, or None.

        Unless the group `is_down`, its server runs and fails a check, so the pauses between rounds keep doubling.
        """
        node = self._choose_node(now, entry, able, is_down and self._pauses.is_due(now))
        if node is not None or is_down or not able or now < self._note_wait(now, entry) + _doubled_s(self._repeats):
            return node
        self._repeats += 1
        self._begin_round(entry.epoch)
        return self._choose_node(now, entry, able, False)

    def _note_wait(self, now: float, entry: GroupEntry) -> float:
        """Return since when the group has waited for a round in this epoch."""
        if self._waiting_since[0] != entry.epoch:
            self._waiting_since = entry.epoch, now
        return self._waiting_since[1]

    def _choose_node(self, now: float, entry: GroupEntry, able: Sequence[str], may_repeat: bool) -> Optional[str]:
        """Take the round's next node: one without a failure, or else the one with the oldest."""
        self._tried.update(failure.node for failure in entry.failures if failure.epoch >= self._first_epoch)
        if able and may_repeat and self._tried.issuperset(able):
            self._pauses.record_retry(now)
            self._begin_round(entry.epoch + 1)
        node = next((one for one in sort_by_oldest_failure(able, entry) if one not in self._tried), None)
        if node is not None:
            self._tried.add(node)
        return node

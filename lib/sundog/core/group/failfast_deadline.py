"""Tracks the deadline that failfast enforces on this host (rule 4). Times are seconds on this node's clock."""

from sundog.core.group.group_agent import GroupAgent
from sundog.core.messages.effects import Effect, SetDeadline


class FailfastDeadline:
    """Remembers the deadline that was last sent to failfast, and sends a new one when it changes."""

    def __init__(self) -> None:
        self.at: float | None = None  # the deadline last sent to failfast; None if it is not armed
        self._has_sent = False

    def update(self, now: float, agent: GroupAgent, lease_until: float | None, detached: bool = False) -> list[Effect]:
        """Extend or disarm the deadline to match the lease and the active groups.

        Return the effect if it has changed.
        """
        at = None if detached and not agent.fenced else agent.deadline(now, lease_until, self.at)
        # A coordinator that has just started first learns which groups run, and then gets its lease. Until then,
        # failfast keeps the deadline that the previous run has set.
        first = not self._has_sent and agent.has_adopted and not agent.active and not agent.unsure
        if at == self.at and not first:
            return []
        self.at = at
        self._has_sent = True
        return [SetDeadline(at)]

    def request_acknowledgement(self, request_id: int) -> list[Effect]:
        """Return the effect that repeats the deadline, unless failfast still keeps that of an earlier run."""
        return [SetDeadline(self.at, request_id)] if self._has_sent else []

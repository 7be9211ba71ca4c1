"""The source's side of the final round, which gives the standbys every write after a stop (rule 19).

The round begins as soon as the group has stopped on this node, and is no part of the stop: the group counts as stopped,
and failfast is disarmed, whatever becomes of the round. The leader waits for the first attempt only. Further attempts
follow for as long as the group is offline and a standby lacks the round. Times are seconds on this node's clock.
"""

from collections.abc import Sequence

from sundog.core.messages.replicas import FinalOutcome

TIMED_OUT = "timed-out"
_LONGEST_PAUSE_S = 60.0


class FinalRound:
    """The attempts after one stop. `name` makes their tokens differ from those of any other stop or coordinator."""

    def __init__(self, now: float, name: str, patience_s: float, pause_s: float) -> None:
        self.name = name
        self.token = ""  # of the attempt in progress
        self.nodes: tuple[str, ...] = ()  # of the last attempt
        self.delivered: dict[str, int] = {}  # the standbys that have a final round, and that the ledger lacks
        self.is_over = False  # the leader need not wait any longer
        self.fault = ""
        self.is_unused = False  # as in ReplicaBeat
        self.outdated: tuple[str, ...] = ()  # as in ReplicaBeat
        self.began_at = now
        self._give_up_at = now + patience_s
        self._attempts = 0
        self._pause_s = pause_s
        self._retry_at = now
        self._urgent: tuple[str, ...] = ()  # the nodes of the last urgent attempt
        self._urgent_at = now  # when that is repeated
        self._ended_at: dict[str, float] = {}  # the last attempt for each standby

    def record_outcome(self, now: float, outcome: FinalOutcome | None) -> None:
        """Take the result of the attempt in progress. An attempt that has timed out goes on, and may still succeed."""
        if self.token and outcome is not None and outcome.token == self.token:
            self.delivered = {**self.delivered, **dict.fromkeys(outcome.nodes, outcome.round)}
            self.token = ""
            self._ended_at.update(dict.fromkeys(self.nodes, now))
            self._retry_at = now + self._pause_s
            self._urgent_at = min(self._urgent_at, self._retry_at)
            self._pause_s = min(2 * self._pause_s, _LONGEST_PAUSE_S)
            self.end(outcome.fault)
        elif now >= self._give_up_at:
            self.end(TIMED_OUT)

    def is_superseded(self, node: str, taken_at: float | None) -> bool:
        """Return whether the standby has a round that no attempt has asked for, as after `sundog replica sync`."""
        return taken_at is not None and taken_at > self._ended_at.get(node, self.began_at)

    def end(self, fault: str = "") -> None:
        if not self.is_over:
            self.is_over = True
            self.fault = fault

    def send_in_turns(self, now: float, urgent: Sequence[str], others: Sequence[str]) -> None:
        """Like `send_to`, but serve the `others` only in the pauses between the attempts for the `urgent` nodes.

        An attempt has no result until its slowest standby has one. The transfers of one that is replaced go on.
        """
        if now >= self._urgent_at or not set(urgent) <= set(self._urgent):
            self._begin(urgent)
            self._urgent = self.nodes
            self._urgent_at = float("inf")
        elif others:
            self.send_to(now, others)

    def send_to(self, now: float, nodes: Sequence[str]) -> None:
        """Begin an attempt for these nodes, unless one is in progress or has just failed for the same nodes."""
        if self.token:
            return
        if not nodes:
            self.end()
        elif now >= self._retry_at or not set(nodes) <= set(self.nodes):
            self._begin(nodes)

    def _begin(self, nodes: Sequence[str]) -> None:
        self._attempts += 1
        self.token = f"{self.name}.{self._attempts}"
        self.nodes = tuple(nodes)

"""Announces a reset of this host, and records the announcements of the others (rule 23).

A node that resets itself would otherwise keep its groups until its lease expires. It therefore gives up the rest of the
lease: failfast gets a final deadline, which nothing can extend, and only then does the node announce it. The others
wait for that deadline and the guard. The announcement is true of its boot for ever, so a late copy does no harm.

Times are seconds on this node's clock.
"""

from collections.abc import Iterable

from sundog.config.model import Timing
from sundog.core.member.lease_expiry import BootEnd
from sundog.core.member.membership import Membership
from sundog.core.messages.effects import AnnounceReset, Send
from sundog.core.messages.frames import Resetting

#: The time that a node has for its announcement before failfast resets it.
NOTICE_S = 0.025


def build_announcement(others: Iterable[str]) -> AnnounceReset:
    """Return the effect that announces a reset to all other nodes, because any of them may be the next leader."""
    return AnnounceReset(NOTICE_S, tuple(Send(node, Resetting(NOTICE_S)) for node in others))


def reset_complete_at(received_at: float, within_s: float, guard_s: float) -> float:
    """Return the first time at which the announcing host can no longer write (rule 23).

    The guard covers the reset itself, as it does at the end of a lease.
    """
    return received_at + within_s + guard_s


class ResetAnnouncements:
    """The announcements that this node has received within the last timeout."""

    def __init__(self, peers: Membership) -> None:
        self._peers = peers
        self._ends: dict[str, BootEnd] = {}  # by node

    def record(self, now: float, node: str, boot_id: str, body: Resetting, timing: Timing) -> None:
        known = self._ends.get(node)
        if known is None or known.boot_id != boot_id:
            at = reset_complete_at(now, body.within_s, timing.guard_s)
            self._ends[node] = BootEnd(node, boot_id, at, False, "")

    def ended_boots(self, now: float, timing: Timing) -> list[BootEnd]:
        """Return the boots that have announced their reset. The lease decides about those that did so long ago."""
        if self._ends:
            self._ends = {
                node: end
                for node, end in self._ends.items()
                if node in self._peers.peers and now < end.at + timing.timeout_s
            }
        return list(self._ends.values())

"""Orders the copies of a dataset by their history, to choose among those that may all lack some writes.

Each takeover by a standby begins a timeline, and the rounds of one timeline are numbered. On the same timeline, the
later round is newer. A copy that took over is newer than the source that it replaced, whose unsent writes were given up
at that takeover. That no longer holds if the old source may have been started again afterwards.

The time of a round says little, because a source takes none while its standbys are absent.
"""

from collections.abc import Sequence

from sundog.core.messages.replicas import COMPLETE, LocalCopy
from sundog.core.replica.copy_comparison import Copies


def is_newer(copy: LocalCopy, other: LocalCopy) -> bool:
    """Return whether `copy` comes after `other`. If neither does, they are equal or cannot be ordered."""
    if copy.state != COMPLETE or other.state != COMPLETE:
        return False
    if not copy.history or not other.history:
        # Without a history, the times of rounds can still show that a standby is behind.
        return not other.was_source and (copy.created, copy.was_source) > (other.created, False)
    timeline, txg = other.history[0]
    reached_txg = dict(copy.history).get(timeline)
    if reached_txg is None:
        return False
    if copy.history[0][0] == timeline:
        return not other.was_source and (reached_txg, copy.was_source) > (txg, False)
    return reached_txg > other.started_txg if other.was_source else reached_txg >= txg


def is_rewound(copy: LocalCopy, position: Sequence[int]) -> bool:
    """Return whether a copy lacks a timeline or a txg that it has had. It needs the copy's whole history.

    A promotion can take all rounds off a source's root. Only the start method sees them on the other datasets.
    """
    if not position or not copy.history:
        return False
    timeline, txg = position
    if copy.history[0][0] != timeline:
        return timeline not in dict(copy.history)
    return bool(copy.round) and copy.history[0][1] < txg


def newer_nodes(node: str, copies: Copies) -> list[str]:
    """Return the nodes whose copies are known to be newer than this node's."""
    own = copies.get(node, LocalCopy())
    return [name for name, copy in copies.items() if is_newer(copy, own)]


def newest_nodes(copies: Copies) -> list[str]:
    """Return the nodes that have a complete copy than which none is newer."""
    return [node for node, copy in copies.items() if copy.state == COMPLETE and not newer_nodes(node, copies)]


def unordered_nodes(copies: Copies) -> list[str]:
    """Return the newest nodes if their data may differ, so that only an operator can choose. Otherwise return none."""
    newest = newest_nodes(copies)
    are_equal = all(not copies[node].was_source and copies[node].round == copies[newest[0]].round for node in newest)
    return newest if len(newest) > 1 and not are_equal else []

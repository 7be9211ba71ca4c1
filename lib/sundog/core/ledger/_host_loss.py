"""The ledger's record that a group has cost a host. core/recovery/_host_losses.py has the rule that reads it."""

from dataclasses import field

from sundog.core.ledger import formats
from sundog.records import dataclass

#: The values of `HostLoss.restraint`, which limits the group's next start.
UNRESTRAINED = ""
PAUSED = "paused"  # it starts on no node
IDLE_HOST = "idle-host"  # the pause is over, and it starts only on a node that serves no other group
ALONE = "alone"  # the group is only suspected, so its start is kept apart from those of other suspects


@dataclass(frozen=True)
class HostLoss:
    """The latest loss of a host that is blamed on the group. Its size does not depend on the number of losses."""

    node: str
    epoch: int
    count: int  # the hosts that the group has cost so far
    by_stop: bool  # the group could not be stopped; otherwise the host was lost during its start, or `by_panic`
    restraint: str = UNRESTRAINED
    pauses: int = 0  # the pauses that have ended, each of which doubles the next
    detail: str = ""  # the failed resource and its error, for people only
    # A host has panicked while the group was online there, so a start that succeeds does not end the record.
    by_panic: bool = field(default=False, metadata=formats.IN_SEVENTH)

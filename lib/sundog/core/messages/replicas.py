"""The core's messages about replicated datasets: to and from the replication service, in permits, and in heartbeats.

A round is identified by the GUID of its snapshot, and 0 means none. Times (`*_at`) are readings of this host's
monotonic clock.
"""

from collections.abc import Mapping
from dataclasses import field
from typing import Final

from sundog.core.ledger import formats
from sundog.records import dataclass

# The values of `ReplicaOrder.role`.
SOURCE: Final = "source"
STANDBY: Final = "standby"
NO_ROLE: Final = "none"  # no source is known, or this node is taking the dataset over

# The values of `LocalCopy.state`.
UNKNOWN: Final = "unknown"
MISSING: Final = "none"  # the dataset does not exist
FOREIGN: Final = "foreign"  # it exists without any round, as the original does before its first start
INCOMPLETE: Final = "partial"  # its first copy is not complete
COMPLETE: Final = "complete"

#: The number of earlier rounds that a heartbeat names for a comparison of copies.
MAX_ANCESTORS = 16
#: The number of timelines that a heartbeat names while the source is known. Standbys in step are that close.
RECENT_TIMELINES = 2


@dataclass(frozen=True)
class ReplicaOrder:
    """What this node's replication service has to do for one group."""

    group: str
    role: str
    source: str  # empty if no source is known
    epoch: int
    peers: tuple[str, ...] = ()  # the group's other nodes, and a source that is no longer among them
    base: int = 0
    is_active: bool = False  # the dataset is in use here, so rounds follow the schedule
    is_paused: bool = False
    is_catching_up: bool = False  # a switchover waits, so each round follows the last at once
    final_token: str = ""  # if set, the group has stopped: take a last round now, and send it to `final_nodes`
    final_nodes: tuple[str, ...] = ()
    target: str = ""  # the standby that is catching up
    final_name: str = ""  # if set, attempts with this name send the same snapshot while the dataset is unchanged
    lacks_pool: bool = False  # the copy is on a shared pool that is not online here, so the service must not touch it


@dataclass(frozen=True)
class LocalCopy:
    """A node's own copy of a dataset."""

    state: str = UNKNOWN
    round: int = 0  # the last complete round
    # The pool itself records that the copy was taken over, and has received nothing since. It may have later writes
    # than `round`.
    was_source: bool = False
    created: int = 0  # when `round` was taken, in seconds since 1970; 0 if unknown
    ancestors: tuple[int, ...] = ()  # the earlier rounds that the copy descends from, newest first
    # Each timeline of the copy with the txg of its last round there, newest first. See core/replica/copy_order.py.
    history: tuple[tuple[int, int], ...] = field(default=(), metadata=formats.IN_FOURTH)
    # Of a former source: the txg of its latest round when the group last started on it.
    started_txg: int = field(default=0, metadata=formats.IN_FOURTH)

    @property
    def latest_timeline(self) -> int | None:
        """The timeline that the copy is on, or None if it reports no history."""
        return next((timeline for timeline, _ in self.history), None)

    @property
    def latest_txg(self) -> int:
        """The txg of the copy's last round on that timeline, or 0 if it reports no history."""
        return next((txg for _, txg in self.history), 0)

    def has_restored(self, restore: tuple[int, ...]) -> bool:
        """Return whether a restore of kept data has reached this copy, which then has the restore's timeline."""
        _kept_guid, timeline = restore
        return timeline in dict(self.history)


@dataclass(frozen=True)
class AcknowledgedRound:
    """The last round that one standby has acknowledged as durable."""

    taken_at: float | None = None  # just before the round's snapshot; None if the standby has acknowledged none
    epoch: int = 0  # of the order under which the round was taken
    bytes_behind: int | None = None
    fault: str = ""  # a short code, such as "no-space", while replication to this standby fails
    suspended_s: float = 0.0  # the source's pool has been suspended for at least this long since `taken_at`
    is_outdated: bool = False  # the dataset of the stopped group has changed since this standby's final round


@dataclass(frozen=True)
class FinalOutcome:
    """The result of a final round, once each of its nodes has the round or has failed. `nodes` have it."""

    token: str
    round: int = 0
    nodes: tuple[str, ...] = ()
    fault: str = ""  # a short code


@dataclass(frozen=True)
class ReplicaStatus:
    """The service's report on one group. `source` and `epoch` are those of the order that it has put into effect."""

    group: str
    dataset: str
    source: str
    epoch: int
    copy: LocalCopy = LocalCopy()
    standbys: Mapping[str, AcknowledgedRound] = field(default_factory=dict)
    final: FinalOutcome | None = None
    copy_read_at: float | None = None  # just before `copy` was read from the pool; None if unknown
    is_suspended: bool = False  # this node's pool


@dataclass(frozen=True)
class ReplicaPermit:
    """What a start method needs to know to take a replicated dataset over.

    The method must refuse a dataset without a complete round unless `is_original`. It must roll back to the last
    complete round unless the pool itself records that the copy was taken over (`LocalCopy.was_source`). The ledger
    cannot decide that: it names a node as the source before the node's takeover has succeeded.
    """

    dataset: str
    base: int  # the copy must have this round or descend from it if `basis` is ON_FINAL; otherwise a hint. 0 if unknown
    basis: str  # the evidence on which this node may start, such as ON_FINAL (core/ledger/replicas.py)
    was_source: bool  # the ledger named this node as the source before this start
    is_original: bool  # the dataset may be without any round
    # Each timeline with the highest txg that a standby has reported. A source that is behind these was rewound.
    received: tuple[tuple[int, int], ...] = ()
    position: tuple[int, ...] = ()  # a timeline and a txg; a copy that lacks them was rewound
    # If kept data is to replace the copy: the GUID of the kept dataset, and the timeline that it gets.
    restore: tuple[int, ...] = ()


@dataclass(frozen=True)
class StandbyLag:
    """How far one standby is behind the sender of a heartbeat, when that was sent."""

    lag_s: float | None  # the age of its last round of this epoch, less `suspended_s`; None if it has none
    peak_s: float = 0.0  # the lag that is expected just before its next acknowledgement
    bytes_behind: int | None = None
    fault: str = ""
    # The source's pool has been suspended for at least this long since that round was taken.
    suspended_s: float = field(default=0.0, metadata=formats.IN_FOURTH)


@dataclass(frozen=True)
class ReplicaBeat:
    """The part of a heartbeat about one replicated group. `epoch` is the group's epoch in the sender's ledger."""

    group: str
    epoch: int
    copy: LocalCopy | None = None  # None unless the service has reported it under the current order
    is_active: bool = False  # the group is, or may be, active on the sender
    active_s: float | None = None  # it has been active for at most this long; None if unknown
    lags: Mapping[str, StandbyLag] = field(default_factory=dict)
    final: Mapping[str, int] = field(default_factory=dict)  # the standbys that have a final round, and its GUID
    is_final_over: bool = False  # the first final round of this stop has succeeded, failed or timed out
    final_fault: str = ""
    is_unused: bool = False  # the group has stopped, and its takeover was never completed, so nothing was written
    # The leader numbers its requests to repeat the final round. `final` answers the request with this number.
    repeats: int = field(default=0, metadata=formats.IN_FOURTH)
    # The standbys whose recorded final round lacks a change that an operator has made since.
    outdated: tuple[str, ...] = field(default=(), metadata=formats.IN_FOURTH)

    @property
    def summary(self) -> tuple[object, ...]:
        """The content without what changes with time or with each round, and so needs no new plan."""
        copy = self.copy
        known = None if copy is None else (copy.state, copy.was_source, copy.ancestors)
        working = [node for node, lag in self.lags.items() if lag.lag_s is not None and not lag.fault]
        final = (self.final, self.is_final_over, self.is_unused, self.repeats, self.outdated)
        return self.group, self.epoch, known, self.is_active, working, final

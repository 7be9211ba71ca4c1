"""The ledger's record of a replicated dataset, which says where a group's data is (rules 17 to 21).

The record changes when a group starts or stops, when a standby falls behind or catches up, and once a minute for the
positions of the copies. A round is identified by the GUID of its snapshot, and 0 means none.

Nodes that share a pool have one copy between them. The record lists it under its *keeper*, the node that owns the pool
or owned it last.
"""

from collections.abc import Iterable, Mapping
from dataclasses import field, replace
from typing import Final

from sundog.core.ledger import formats
from sundog.records import dataclass

# The values of `ReplicaRecord.basis`: the evidence on which the group was last started on `source`.
ON_SOURCE: Final = "source"  # the node had the newest data already
ON_FINAL: Final = "final"  # it has the final round, so nothing is lost
ON_IN_STEP: Final = "in-step"  # it was in step, so at most `max_loss` is lost
ON_CONSENT: Final = "accepted"  # an operator accepted the loss
ON_KEPT: Final = "kept"  # an operator has chosen data that the node had kept aside
#: In place of a basis: the source was removed, replaced or restored, so no comparison of copies can find its data.
SOURCE_GONE: Final = "gone"


@dataclass(frozen=True)
class RemovedReplica:
    """A dataset that is no longer configured, and its last source. A rollback of the configuration needs it."""

    dataset: str
    source: str


@dataclass(frozen=True)
class ReplicaRecord:
    """Where the data of one replicated group is."""

    dataset: str
    max_loss_s: float  # the bound that `in_step` stands for
    source: str = ""  # the node with the newest data; empty if that is not known
    base: int = 0  # a round that the source had when it became the source; 0 if unknown
    basis: str = ""
    is_original: bool = False  # the source's dataset may not have any round yet
    in_step: tuple[str, ...] = ()  # the standbys that lack at most `max_loss_s` of writes, and so may take over
    following: tuple[str, ...] = ()  # the standbys that receive rounds, and so can be the target of a switchover
    carried: tuple[str, ...] = ()  # the standbys that had every write when this epoch began
    # While the group is offline: the standbys that have every write, each with its final round if known.
    final: Mapping[str, int] = field(default_factory=dict)
    is_final_over: bool = False  # while the group is offline: its start no longer waits for a final round
    paused: bool = False  # an operator has stopped the scheduled rounds
    accepted: str = ""  # the node on which an operator has accepted a loss, for the next start only
    # Until the group is online: the nodes that could have started it instead of `source`, whatever the start takes.
    fallback: tuple[str, ...] = ()
    # While the group is offline: how often the leader has asked for the final round to be repeated.
    repeats: int = field(default=0, metadata=formats.IN_FOURTH)
    # While the group is offline: the standbys whose final round lacks a later change on the source.
    outdated: tuple[str, ...] = field(default=(), metadata=formats.IN_FOURTH)
    # While `source` is unknown: the source at the time when the dataset was removed from the configuration.
    # While `restoring`: the source of the data that is being displaced.
    former_source: str = field(default="", metadata=formats.IN_FOURTH)
    # Until the group is online: each timeline with the highest txg that a standby has reported while it was offline.
    received: tuple[tuple[int, int], ...] = field(default=(), metadata=formats.IN_FOURTH)
    # The standbys with another bound than `max_loss_s`. The source keeps the bound under which it took over.
    bounds_s: Mapping[str, float] = field(default_factory=dict, metadata=formats.IN_FOURTH)

    def max_loss_of(self, node: str) -> float:
        return self.bounds_s.get(node, self.max_loss_s)

    # The nodes of a shared pool other than its keeper, each with the keeper.
    sharers: Mapping[str, str] = field(default_factory=dict, metadata=formats.IN_FOURTH)
    # The last known timeline of a source, and the txg of a round on it that each trusted copy has had.
    timeline: int = field(default=0, metadata=formats.IN_FIFTH)
    reached: Mapping[str, int] = field(default_factory=dict, metadata=formats.IN_FIFTH)
    # A restore of kept data is the GUID of the kept dataset, and the timeline that it gets. It is `accepted_restore`
    # until the start on `accepted`, and then `restoring` until the source is known to have taken it over, or not.
    accepted_restore: tuple[int, ...] = field(default=(), metadata=formats.IN_FIFTH)
    restoring: tuple[int, ...] = field(default=(), metadata=formats.IN_FIFTH)
    restored: int = field(default=0, metadata=formats.IN_FIFTH)  # the timeline of the last finished restore
    # The nodes that may still have data that an operator has given up: by a restore or a rollback, by the choice
    # between two histories, or by abandoning a takeover.
    rejected: tuple[str, ...] = field(default=(), metadata=formats.IN_FIFTH)
    # Until the group is online: an operator has stopped it.
    was_stopped: bool = field(default=False, metadata=formats.IN_SEVENTH)
    # Meanwhile, the source's last report was that its dataset is rolled back or replaced.
    is_source_changed: bool = field(default=False, metadata=formats.IN_SEVENTH)

    @property
    def is_restore_due_on_source(self) -> bool:
        return bool(self.accepted_restore) and self.accepted == self.source

    @property
    def trusted_nodes(self) -> set[str]:
        """The nodes whose copies may be started without consent."""
        return {self.source, *self.final, *self.in_step, *self.fallback} - {""}

    def position_of(self, node: str) -> tuple[int, ...]:
        """Return the timeline and the txg that the node's copy must have reached, or nothing if none is known."""
        return (self.timeline, self.reached[node]) if node in self.reached else ()

    def keeper_of(self, node: str) -> str:
        """Return the node under which the record lists the copy that `node` would use."""
        return self.sharers.get(node, node)

    def copy_nodes(self, nodes: Iterable[str]) -> tuple[str, ...]:
        """Return those of the nodes that have a copy now."""
        return tuple(node for node in nodes if node not in self.sharers)

    def is_shared(self, node: str) -> bool:
        """Return whether another node can reach the copy that `node` would use."""
        return self.keeper_of(node) in self.sharers.values()

    def with_keeper(self, node: str) -> "ReplicaRecord":
        """Return the record after the shared pool has moved to `node`. A consent does not move with it."""
        old = self.keeper_of(node)
        if old == node:
            return self
        record = self.without_standby(node)

        def rename(name: str) -> str:
            return node if name == old else name

        def rename_all(names: Iterable[str]) -> tuple[str, ...]:
            return tuple(sorted(map(rename, names)))

        return replace(
            record,
            source=rename(record.source),
            former_source=rename(record.former_source),
            in_step=rename_all(record.in_step),
            following=rename_all(record.following),
            carried=rename_all(record.carried),
            fallback=rename_all(record.fallback),
            outdated=rename_all(record.outdated),
            final={rename(name): guid for name, guid in record.final.items()},
            bounds_s={rename(name): bound_s for name, bound_s in record.bounds_s.items() if name != node},
            reached={rename(name): txg for name, txg in record.reached.items() if name != node},
            sharers=dict.fromkeys(sorted({*self.sharers, old} - {node}), node),
        )

    def has_every_write(self, node: str) -> bool:
        """Return whether the node can start the offline group without any loss."""
        return self.keeper_of(node) in (self.source, *self.final)

    def without_standby(self, node: str) -> "ReplicaRecord":
        """Return the record in which the node's copy counts for nothing."""
        return replace(
            self,
            in_step=_without(self.in_step, node),
            following=_without(self.following, node),
            carried=_without(self.carried, node),
            fallback=_without(self.fallback, node),
            outdated=_without(self.outdated, node),
            final={name: guid for name, guid in self.final.items() if name != node},
        )

    def with_other_copies_rejected(self, node: str, nodes: Iterable[str]) -> "ReplicaRecord":
        """Return the record after an operator has chosen the data on `node`, which none of the other copies has."""
        others = (other for other in nodes if self.keeper_of(other) != self.keeper_of(node))
        return replace(self, rejected=tuple(sorted(others)))

    def started_on(self, node: str) -> "ReplicaRecord":
        """Return the record for a new epoch, in which the node is the source.

        The other nodes that could have started the group stay in step for now, so that the group can still go there if
        this start fails. core/replica/lag_bound.py decides how long that lasts.
        """
        if self.accepted_restore and node == self.accepted:
            return self._restoring_on(node, self.accepted_restore, "" if self.restoring else self.source)
        if self.restoring and node == self.source != self.accepted:
            return self._restoring_on(node, self.restoring, self.former_source)
        rejected = set(self.rejected)
        if self.is_source_changed and node != self.source:
            rejected |= {self.source, *(sharer for sharer, keeper in self.sharers.items() if keeper == self.source)}
        candidates = {"" if self.restoring else self.source, *self.final, *self.in_step} - {"", node}
        # A copy with other data than the chosen one must first receive that.
        able = () if node in rejected else tuple(sorted(candidates - rejected))
        complete = {self.source, *self.final}.intersection(able)
        continues_timeline = node in self.reached and node != self.accepted
        received = self.received
        if node == self.accepted and node in self.reached:
            # A rewound source must begin a new timeline, because it uses its txgs again.
            received = tuple(dict(sorted([*received, (self.timeline, self.reached[node])])).items())
        return replace(
            self,
            source=node,
            base=self.base if node == self.source else self.final.get(node, 0),
            basis=self._basis_for(node),
            is_original=self.is_original and node in (self.source, self.accepted),
            in_step=tuple(filter(self.max_loss_of, able)),
            following=able,
            carried=tuple(sorted(complete)) if self.has_every_write(node) else (),
            final={},
            is_final_over=False,
            accepted="",
            fallback=able,
            repeats=0,
            outdated=(),
            former_source="",
            received=received if node == self.source else (),
            timeline=self.timeline if continues_timeline else 0,
            reached=self.reached if continues_timeline else {},
            accepted_restore=(),
            restoring=(),
            rejected=tuple(sorted(rejected)),
            is_source_changed=False,
        )

    def _restoring_on(self, node: str, restore: tuple[int, ...], displaced: str) -> "ReplicaRecord":
        """No other copy counts until it has received the restored data."""
        return ReplicaRecord(
            self.dataset,
            self.max_loss_s,
            source=node,
            basis=ON_KEPT,
            paused=self.paused,
            former_source=displaced,
            bounds_s=self.bounds_s,
            sharers=self.sharers,
            restoring=restore,
            rejected=self.rejected,
        )

    def after_unused_start(self) -> "ReplicaRecord":
        """Return the record of an offline group whose source has provably not taken the dataset over.

        Nothing was written in this epoch, so every node that could start the group before can do so again.
        """
        return replace(
            self,
            in_step=tuple(filter(self.max_loss_of, sorted({*self.in_step, *self.fallback}))),
            final={**{node: 0 for node in self.fallback if node in self.carried}, **self.final},
            is_final_over=True,
            fallback=(),
        )

    def with_outdated_standby(self, node: str) -> "ReplicaRecord":
        """Return the record in which a start on the node needs another final round, or consent."""
        return replace(
            self.without_standby(node),
            following=tuple(sorted({*self.following, node})),
            outdated=tuple(sorted({*self.outdated, node})),
        )

    def with_repeated_final(self) -> "ReplicaRecord":
        """Return the record in which a start on any standby waits for another final round."""
        return replace(self, is_final_over=False, repeats=self.repeats + 1)

    def without_consent(self) -> "ReplicaRecord":
        """Return the record after a consent has lapsed, and with it the leave to adopt a dataset without rounds."""
        return replace(self, accepted="", is_original=False, accepted_restore=())

    def _basis_for(self, node: str) -> str:
        if node == self.source:
            return ON_SOURCE
        if node in self.final:
            return ON_FINAL
        return ON_CONSENT if node == self.accepted else ON_IN_STEP


def _without(nodes: tuple[str, ...], node: str) -> tuple[str, ...]:
    return tuple(name for name in nodes if name != node)

"""An index of one host's datasets and snapshots, built once for each plan so that planning stays linear."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from sundog.replication.model import Dataset, PoolView, Snapshot
from sundog.replication.planning.names import KEPT_LEAF, STAGING_PREFIX, is_within, leaf_of, parent_of
from sundog.replication.store import is_of_drill


class SnapshotPlace(NamedTuple):
    """Where a snapshot is: in `dataset`, after `number` earlier ones."""

    dataset: Dataset
    number: int

    @property
    def snapshot(self) -> Snapshot:
        return self.dataset.snapshots[self.number]

    @property
    def name(self) -> str:
        return f"{self.dataset.name}@{self.snapshot.name}"

    @property
    def later(self) -> tuple[Snapshot, ...]:
        return self.dataset.snapshots[self.number + 1 :]


class PoolInventory:
    """The datasets of a view, parents first.

    The `working` ones are those that a plan may change: the live tree, and the trees that are staged in the store.
    `kept` names the top of each tree that was kept aside. One GUID can be in several places, after a second transfer.
    """

    def __init__(self, view: PoolView) -> None:
        self.view = view
        self.root = view.live.root
        self.store = view.store.root
        ordered = sorted([*view.live.datasets, *view.store.datasets], key=lambda each: each.name)
        self.datasets = {each.name: each for each in ordered}
        self.kept = [name for name in self.datasets if self._is_kept_top(name)]
        self.working = {name: each for name, each in self.datasets.items() if self._is_working(name)}
        self._places: dict[int, list[tuple[Dataset, int]]] = defaultdict(list)
        self._origins: dict[str, SnapshotPlace] = {}
        self._clones: dict[str, list[Dataset]] = defaultdict(list)
        for dataset in ordered:
            if dataset.origin:
                self._clones[dataset.origin].append(dataset)
            for number, snapshot in enumerate(dataset.snapshots):
                self._places[snapshot.guid].append((dataset, number))
        for name in {origin.partition("@")[0] for origin in self._clones} & self.datasets.keys():
            for place in places_in(self.datasets[name]):
                self._origins.update((clone.name, place) for clone in self._clones.get(place.name, ()))

    def _is_kept_top(self, name: str) -> bool:
        return parent_of(name) == self.store and KEPT_LEAF.fullmatch(leaf_of(name)) is not None

    def _is_working(self, name: str) -> bool:
        return is_within(name, self.root) or name.startswith(f"{self.store}/{STAGING_PREFIX}")

    def top_of(self, name: str) -> str:
        """Return the live root, or the child of the store, that contains a dataset."""
        if is_within(name, self.root):
            return self.root
        return f"{self.store}/{name[len(self.store) + 1 :].partition('/')[0]}"

    def subtree(self, top: str) -> list[Dataset]:
        return [dataset for name, dataset in self.datasets.items() if is_within(name, top)]

    def find(self, guid: int) -> list[SnapshotPlace]:
        return [SnapshotPlace(*each) for each in self._places.get(guid, ())]

    def origin_of(self, dataset: Dataset) -> SnapshotPlace | None:
        """Return the origin of a clone, unless it is outside the view."""
        return self._origins.get(dataset.name)

    def clones_of(self, dataset: Dataset, snapshot: Snapshot) -> list[Dataset]:
        return self._clones.get(f"{dataset.name}@{snapshot.name}", [])

    def is_pinned(self, snapshot: Snapshot) -> bool:
        """Tell whether a hold, or a clone outside the view, depends on a snapshot. %recv is a receive's own clone."""
        unseen = (name for name in snapshot.clones if name not in self.datasets)
        # A drill's clone may have come or gone between the readings of the tree and of the store.
        return snapshot.holds > 0 or any("%" not in name and not is_of_drill(name, self.store) for name in unseen)

    def can_destroy(self, dataset: Dataset, snapshot: Snapshot) -> bool:
        return not self.is_pinned(snapshot) and not self.clones_of(dataset, snapshot)

    def lineage(self, places: Iterable[SnapshotPlace]) -> set[int]:
        """Return the GUIDs of these snapshots and of all before them, also across the origins of clones."""
        reached: dict[str, int] = {}
        for start in places:
            place: SnapshotPlace | None = start
            while place is not None:
                name = place.dataset.name
                is_new = name not in reached
                reached[name] = max(reached.get(name, 0), place.number)
                place = self.origin_of(place.dataset) if is_new else None
        return {each.guid for name, last in reached.items() for each in self.datasets[name].snapshots[: last + 1]}

    def lineage_of_guids(self, guids: Iterable[int]) -> set[int]:
        """Like `lineage`, for snapshots that are given by their GUIDs.

        If a snapshot is in several places, only the snapshots that precede it in all of them count. In one place it may
        follow a snapshot that is not part of its history.
        """
        found = [self.find(guid) for guid in guids]
        lineage = self.lineage(places[0] for places in found if len(places) == 1)
        for places in (places for places in found if len(places) > 1):
            lineage |= set.intersection(*(self.lineage([place]) for place in places))
        return lineage


def places_in(dataset: Dataset) -> Iterator[SnapshotPlace]:
    return (SnapshotPlace(dataset, number) for number in range(len(dataset.snapshots)))

"""Gets the snapshots of a new round onto a standby, without giving up anything that the recorded round needs.

Datasets are matched by the GUIDs of their snapshots, and keep their present names until the round is committed.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace

from sundog.replication.model import (
    AbortReceive,
    ClearProperty,
    Dataset,
    DestroySnapshots,
    Manifest,
    ManifestDataset,
    PlanStep,
    ReceiveSnapshot,
    Rename,
    RollBack,
    SetProperties,
    Snapshot,
)
from sundog.replication.planning.arrangement import can_end_with, drop_snapshots_after, skip_empty
from sundog.replication.planning.clones import branch_off, can_branch_below, can_move_below, clone_and_promote
from sundog.replication.planning.copies import is_proven_ancestor
from sundog.replication.planning.inventory import PoolInventory, SnapshotPlace
from sundog.replication.planning.keeping import keep_aside
from sundog.replication.planning.names import (
    ROUND_SNAPSHOT,
    SCRATCH_PROPERTY,
    displaced_snapshot_name,
    is_round_snapshot,
    leaf_of,
    parent_of,
    staging_name,
)
from sundog.replication.planning.properties import PROTECTIONS, raise_quotas
from sundog.replication.planning.record import CompletionRecord, read_local_snapshots, write_record


class RoundTransfer:
    """The match between a manifest and a standby's pool.

    For each dataset of the manifest, `bases` has the latest of its snapshots that is here, or the last empty snapshot
    that a user has taken after that one. `holders` has the working dataset that can receive what follows it.
    """

    def __init__(self, inventory: PoolInventory, record: CompletionRecord, manifest: Manifest) -> None:
        self.inventory = inventory
        self.record = record
        self.manifest = manifest
        self.listed = set(manifest.by_guid)
        self._local = read_local_snapshots(inventory.view)
        self.recorded = inventory.lineage_of_guids(each.tip for each in record.datasets) - self._local
        expected = record.expected if record.expected_timeline == manifest.round.timeline else frozenset()
        self.received = (expected | inventory.lineage_of_guids(record.retired)) - self._local
        self.is_diverged = record.round is not None and not is_proven_ancestor(record.round, manifest)
        self.bases: dict[str, SnapshotPlace | None] = {}
        self.holders: dict[str, Dataset] = {}
        self.missing: dict[str, int] = {}  # the number of the first snapshot to receive
        self._protected = self.recorded | self.listed
        for wanted in manifest.datasets:
            base, self.missing[wanted.name] = self._find_base(wanted)
            self.bases[wanted.name] = base
            if base is not None and can_end_with(inventory, base, self._protected) and self._can_move(wanted, base):
                self.holders[wanted.name] = base.dataset

    def plan_stage(self, modified: Collection[str]) -> list[PlanStep]:
        """Return the next steps, or none once the standby has every snapshot of the round."""
        steps = self.plan_keeping(modified)
        if steps:
            return steps
        receives = self._list_receives()
        resumed = {each.dataset for each in receives if each.resume_token} - self._list_datasets_to_change()
        stale = [name for name, each in self.inventory.working.items() if each.partial and name not in resumed]
        if stale:
            return [AbortReceive(name) for name in stale]
        steps = branch_off(self.inventory, self.bases, self.holders) or self._roll_back() or self._name_snapshots()
        if steps:
            return steps
        return [*self._prepare(receives), *receives] if receives else self._begin_orphan()

    def plan_keeping(self, modified: Collection[str] = ()) -> list[PlanStep]:
        """Return the next steps of keeping aside what only this standby has, or none if there is nothing."""
        used = self.inventory.lineage(base for base in self.bases.values() if base is not None)
        return keep_aside(self.inventory, used, self._is_valuable, modified)

    def has_every_tip(self) -> bool:
        return all(self.missing[each.name] == len(each.snapshots) for each in self.manifest.datasets)

    def list_retired(self) -> frozenset[int]:
        holder_names = {each.name for each in self.holders.values()}
        extras = (each for name, each in self.inventory.working.items() if name not in holder_names)
        return frozenset(each.snapshots[-1].guid for each in extras if each.snapshots)

    def list_local(self) -> frozenset[int]:
        """Return the snapshots that the source has never had.

        Once a round follows such a snapshot, only the record still shows that it is local.
        """
        inventory = self.inventory
        # The arrangement may promote what precedes the round in a kept tree.
        earlier = inventory.lineage(place for guid in self.listed for place in inventory.find(guid))
        foreign = (
            each.guid
            for name, dataset in inventory.datasets.items()
            for each in dataset.snapshots
            if (name in inventory.working or each.guid in earlier) and self._is_foreign(each)
        )
        return frozenset(filter(inventory.find, self._local - self.listed)).union(foreign)

    def _is_foreign(self, snapshot: Snapshot) -> bool:
        """Tell whether a user's snapshot was taken on this host, or came from a source that is gone."""
        guid = snapshot.guid
        is_known = guid in self.listed or guid in self.recorded or guid in self.received
        return not is_known and not is_round_snapshot(snapshot)

    def _is_valuable(self, snapshot: Snapshot) -> bool:
        """Tell whether a snapshot that precedes no base must be kept aside, instead of being destroyed.

        A snapshot from which the source descends is not valuable, because the source has destroyed it.
        """
        if self.is_diverged and snapshot.guid in self.recorded:
            return snapshot.written != 0 or not is_round_snapshot(snapshot)
        return self._is_foreign(snapshot)

    def _find_usable(self, wanted: ManifestDataset, guid: int) -> SnapshotPlace | None:
        """Return the best place of a snapshot from which `wanted` can go on."""
        parent = self._parent_of(wanted)
        places = [
            each
            for each in self.inventory.find(guid)
            if not wanted.name or can_branch_below(self.inventory, each.dataset, parent)
        ]
        working = self.inventory.working
        return max(places, key=lambda each: (each.dataset.name in working, not each.later), default=None)

    def _parent_of(self, wanted: ManifestDataset) -> Dataset | None:
        base = self.bases.get(parent_of(wanted.name))
        return base.dataset if base else None

    def _can_move(self, wanted: ManifestDataset, place: SnapshotPlace) -> bool:
        """Tell whether the dataset of `place` can move below the parent of `wanted`, or that parent is not here yet."""
        parent = self._parent_of(wanted)
        return not wanted.name or parent is None or can_move_below(place.dataset, parent)

    def _find_base(self, wanted: ManifestDataset) -> tuple[SnapshotPlace | None, int]:
        for number in reversed(range(len(wanted.snapshots))):
            base = self._find_usable(wanted, wanted.snapshots[number].guid)
            if base is not None:
                return skip_empty(self.inventory, base, self._is_foreign, self._protected), number + 1
        return None, 0

    def _roll_back(self) -> list[PlanStep]:
        """Remove what an incomplete round has left after a base."""
        steps: list[PlanStep] = []
        for name, holder in self.holders.items():
            base = self.bases[name]
            assert base is not None
            if base.later or SCRATCH_PROPERTY in holder.properties:
                steps += [
                    *drop_snapshots_after(base),
                    RollBack(base.name),
                    ClearProperty(holder.name, SCRATCH_PROPERTY),
                ]
        return steps

    def _name_snapshots(self) -> list[PlanStep]:
        """Follow renamed snapshots, and free the names that the source has used again."""
        freeing: list[PlanStep] = []
        naming: list[PlanStep] = []
        for wanted in (each for each in self.manifest.datasets if each.name in self.holders):
            holder = self.holders[wanted.name]
            names = {each.guid: each.name for each in wanted.snapshots}
            taken = set(names.values())
            for snapshot in holder.snapshots:
                if names.get(snapshot.guid) == snapshot.name:
                    continue
                name = f"{holder.name}@{snapshot.name}"
                if snapshot.name in taken:
                    is_dropped = snapshot.guid not in self.listed and not self._is_foreign(snapshot)
                    if is_dropped and self.inventory.can_destroy(holder, snapshot):
                        freeing.append(DestroySnapshots((name,)))
                        continue
                    spare = f"{holder.name}@{displaced_snapshot_name(snapshot)}"
                    freeing.append(Rename(name, spare))
                    name = spare
                if snapshot.guid in names and name != f"{holder.name}@{names[snapshot.guid]}":
                    naming.append(Rename(name, f"{holder.name}@{names[snapshot.guid]}"))
        return freeing + naming

    def _list_datasets_to_change(self) -> set[str]:
        """Return the datasets that cannot resume a receive: they have to lose snapshots, or a user has taken one."""
        return {
            base.dataset.name
            for name, base in self.bases.items()
            if base is not None and (base.later or name not in self.holders or self._is_foreign(base.snapshot))
        }

    def _list_unheld(self) -> list[ManifestDataset]:
        """Return the datasets without a holder, except new clones whose origin has yet to arrive."""
        arriving = {
            each.guid for wanted in self.manifest.datasets for each in wanted.snapshots[self.missing[wanted.name] :]
        }
        unheld = (each for each in self.manifest.datasets if each.name not in self.holders)
        return [each for each in unheld if self.bases[each.name] or each.origin not in arriving]

    def _list_receives(self) -> list[ReceiveSnapshot]:
        """Return the receives that depend on no other dataset's. A new dataset waits for its parent and its origin."""
        working = self.inventory.working.values()
        begun = {each.partial.guid: each.name for each in working if each.partial and not each.snapshots}
        receives: list[ReceiveSnapshot] = []
        for wanted in (each for each in self.manifest.datasets if each.name in self.holders):
            receives += self._receive_into(wanted, self.holders[wanted.name].name)
        for wanted in (each for each in self._list_unheld() if self.bases[each.name] is None):
            first = wanted.snapshots[0].guid
            parent = self.holders.get(parent_of(wanted.name))
            if first in begun:
                receives += self._receive_into(wanted, begun[first])
            elif not wanted.name:
                receives += self._receive_into(
                    wanted, self._free_name(self.inventory.root, self.inventory.store, first)
                )
            elif parent is not None:
                name = f"{parent.name}/{leaf_of(wanted.name)}"
                receives += self._receive_into(wanted, self._free_name(name, parent.name, first))
        return receives

    def _free_name(self, preferred: str, parent: str, guid: int) -> str:
        taken = self.inventory.datasets
        return staging_name(parent, guid, taken) if preferred in taken else preferred

    def _begin_orphan(self) -> list[PlanStep]:
        """Stage a dataset that cannot wait for its parent, because an ancestor is a clone of it."""
        wanted = next(iter(self._list_unheld()), None)
        if wanted is None:
            return []
        ancestor = wanted.name
        while ancestor and ancestor not in self.holders:
            ancestor = parent_of(ancestor)
        parent = self.holders[ancestor].name if ancestor in self.holders else self.inventory.store
        name = staging_name(parent, wanted.snapshots[0].guid, self.inventory.datasets)
        base = self.bases[wanted.name]
        if base is not None:
            return clone_and_promote(self.inventory, base, name)
        receives = self._receive_into(wanted, name)
        return [*self._prepare(receives), *receives]

    def _receive_into(self, wanted: ManifestDataset, target: str) -> list[ReceiveSnapshot]:
        start = self.missing[wanted.name]
        base = wanted.snapshots[start - 1].guid if start else None
        origin = None
        if not start and wanted.origin is not None:
            place = self._find_usable(wanted, wanted.origin)
            if place is not None:
                base, origin = wanted.origin, place.name
        partial = self.inventory.datasets[target].partial if target in self.inventory.datasets else None
        receives = []
        for snapshot in wanted.snapshots[start:]:
            token = partial.token if partial and partial.guid == snapshot.guid else None
            receives.append(ReceiveSnapshot(f"{target}@{snapshot.name}", snapshot.guid, base, origin, token))
            base, origin, partial = snapshot.guid, None, None
        return receives

    def _prepare(self, receives: list[ReceiveSnapshot]) -> list[PlanStep]:
        """Announce users' snapshots in the record, protect the copy from writes, and make room."""
        steps: list[PlanStep] = []
        coming = {each.guid for each in receives if not ROUND_SNAPSHOT.fullmatch(each.snapshot.partition("@")[2])}
        if not coming <= self.received:
            expected = coming | {guid for guid in self.received & self.record.expected if self.inventory.find(guid)}
            announced = replace(
                self.record, expected=frozenset(expected), expected_timeline=self.manifest.round.timeline
            )
            steps += write_record(self.inventory.view, announced)
        root = self.inventory.datasets.get(self.inventory.root)
        if root is not None and root.snapshots and root.properties.get("readonly") != "on":
            steps.append(SetProperties(root.name, PROTECTIONS))
        for wanted in (each for each in self.manifest.datasets if each.name in self.holders):
            steps += raise_quotas(self.holders[wanted.name], wanted.properties)
        return steps

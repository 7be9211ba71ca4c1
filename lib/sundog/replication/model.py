"""The data that replication is planned with: what a pool holds, what a round consists of, and the steps between them.

Names are complete, such as tank/shop/db, except in a `Manifest`, where they are relative to the replicated dataset.
planning/__init__.py lists the planning functions, and docs/developer/replication.md explains the design.
"""

from __future__ import annotations

import enum
from collections.abc import Mapping
from dataclasses import field
from functools import cached_property
from typing import NamedTuple

from sundog.errors import SundogError
from sundog.records import dataclass
from sundog.replication._user_hold import UserHold

MAX_DATASETS = 1000
MAX_SNAPSHOTS = 50_000
#: The number of takeovers that a round remembers. A copy that has missed more of them counts as diverged.
MAX_HISTORY = 32
HOLD_TAG = "sundog"


class Snapshot(NamedTuple):
    name: str  # the part after the @
    guid: int
    createtxg: int = 0
    written: int | None = None  # None where ZFS lacks the property
    holds: int = 0  # the property userrefs
    created: int = 0  # seconds since 1970; only for display
    clones: tuple[str, ...] = ()  # empty where ZFS lacks the property


class PartialReceive(NamedTuple):
    """The state of an interrupted receive. `guid` is that of the snapshot that was arriving, or 0 if it is unknown."""

    token: str
    guid: int


@dataclass(frozen=True)
class Dataset:
    """A file system or volume.

    `snapshots` are in the order of their createtxg. `properties` has the values that are set on this dataset itself,
    locally or by a receive, as `zfs get -p` prints them.
    """

    name: str
    snapshots: tuple[Snapshot, ...] = ()
    properties: Mapping[str, str] = field(default_factory=dict)
    is_volume: bool = False
    origin: str | None = None
    written: int | None = None  # since the latest snapshot; None where ZFS lacks the property
    is_mounted: bool = False
    encryption_root: str | None = None
    partial: PartialReceive | None = None
    guid: int = 0  # of the dataset itself; a rename, a rollback and a promotion keep it
    unknown_properties: frozenset[str] = frozenset()  # a mount option hides them; see zfs/hidden_properties.py


@dataclass(frozen=True)
class Tree:
    """A dataset and its descendants, in any order. There are none if `root` does not exist."""

    root: str
    datasets: tuple[Dataset, ...] = ()


@dataclass(frozen=True)
class PoolView:
    """One host's copy: the trees of the replicated dataset and of its `store_name`, and what its ZFS can do."""

    live: Tree
    store: Tree
    stream_format: str
    can_send_raw: bool = False


class BranchPoint(NamedTuple):
    """The last round of an earlier timeline: the round that a takeover began with."""

    guid: int
    timeline: int
    txg: int


class Round(NamedTuple):
    """The identity and ancestry of a round.

    `guid` is that of the root's snapshot. Each takeover by a standby begins a new `timeline`. Within one, rounds are
    ordered by `txg`, the createtxg of that snapshot on its source. `history` ends with the latest takeover.
    """

    guid: int
    timeline: int
    txg: int
    history: tuple[BranchPoint, ...] = ()


class ManifestSnapshot(NamedTuple):
    name: str
    guid: int


@dataclass(frozen=True)
class ManifestDataset:
    """One dataset of a round. Its last snapshot is its content in that round. The root's name is empty."""

    name: str
    snapshots: tuple[ManifestSnapshot, ...]
    properties: Mapping[str, str] = field(default_factory=dict)
    origin: int | None = None  # a GUID
    is_volume: bool = False
    is_encrypted: bool = False


@dataclass(frozen=True)
class Manifest:
    """All that a standby needs to know about a round. Parents come before their children. See manifest_codec.py."""

    round: Round
    stream_format: str
    datasets: tuple[ManifestDataset, ...]
    holds: frozenset[UserHold] = frozenset()
    inherited_holds: frozenset[UserHold] = frozenset()  # those that the source placed when it took over

    @cached_property
    def by_guid(self) -> Mapping[int, tuple[ManifestDataset, ManifestSnapshot]]:
        return {snapshot.guid: (dataset, snapshot) for dataset in self.datasets for snapshot in dataset.snapshots}


@dataclass(frozen=True)
class CreateStore:
    """Zfs.create"""

    dataset: str
    properties: Mapping[str, str]


@dataclass(frozen=True)
class TakeSnapshot:
    """Zfs.snapshot, always recursive"""

    snapshot: str


@dataclass(frozen=True)
class ReceiveSnapshot:
    """Zfs.receive of the stream that the source finds with `resolve_stream(manifest, guid, base_guid)`.

    Without `base_guid` it is a full copy. If it fails because the dataset is modified, plan again with `modified`.
    """

    snapshot: str
    guid: int
    base_guid: int | None
    origin: str | None = None
    resume_token: str | None = None

    @property
    def dataset(self) -> str:
        return self.snapshot.partition("@")[0]


@dataclass(frozen=True)
class AbortReceive:
    """Zfs.abort_receive"""

    dataset: str


@dataclass(frozen=True)
class RollBack:
    """Zfs.rollback"""

    snapshot: str


@dataclass(frozen=True)
class CloneSnapshot:
    """Zfs.clone"""

    snapshot: str
    dataset: str


@dataclass(frozen=True)
class PromoteClone:
    """Zfs.promote"""

    dataset: str


@dataclass(frozen=True)
class Rename:
    """Zfs.rename, of a dataset or of a snapshot"""

    name: str
    new_name: str


@dataclass(frozen=True)
class SetProperties:
    """Zfs.set_properties. If it `is_optional` and fails, report that and go on."""

    dataset: str
    properties: Mapping[str, str]
    is_optional: bool = False


@dataclass(frozen=True)
class ClearProperty:
    """Zfs.clear_property"""

    dataset: str
    name: str


@dataclass(frozen=True)
class UnmountDataset:
    """Zfs.unmount"""

    dataset: str


@dataclass(frozen=True)
class DestroySnapshots:
    """Zfs.destroy_snapshots"""

    snapshots: tuple[str, ...]


@dataclass(frozen=True)
class DestroyDataset:
    """Zfs.destroy, never recursive"""

    dataset: str


@dataclass(frozen=True)
class HoldSnapshots:
    """Zfs.hold"""

    snapshots: tuple[str, ...]
    tag: str = HOLD_TAG


@dataclass(frozen=True)
class ReleaseSnapshots:
    """Zfs.release"""

    snapshots: tuple[str, ...]
    tag: str = HOLD_TAG


PlanStep = (
    CreateStore
    | TakeSnapshot
    | ReceiveSnapshot
    | AbortReceive
    | RollBack
    | CloneSnapshot
    | PromoteClone
    | Rename
    | SetProperties
    | ClearProperty
    | UnmountDataset
    | DestroySnapshots
    | DestroyDataset
    | HoldSnapshots
    | ReleaseSnapshots
)


@dataclass(frozen=True)
class Plan:
    """The next stage of a job.

    Run `steps` in order, and give up at the first error. Consecutive `ReceiveSnapshot` steps of different datasets may
    run in parallel. Unless the plan `is_last`, read the pool again and ask for the next stage. Only a last stage has
    `cleanup`: the job is done without it, so log an error there and go on with the next step.
    """

    steps: tuple[PlanStep, ...] = ()
    is_last: bool = False
    cleanup: tuple[PlanStep, ...] = ()


class RefusalCode(str, enum.Enum):
    NO_DATASET = "no-dataset"
    FOREIGN_DATA = "foreign-data"
    NO_COMPLETE_ROUND = "no-complete-round"
    NOT_SOURCE = "not-source"
    TREE_CHANGED = "tree-changed"  # since the round's snapshot; take another one
    STREAM_FORMAT = "stream-format"
    ENCRYPTION = "encryption"
    TOO_LARGE = "too-large"
    BAD_MANIFEST = "bad-manifest"
    BAD_RECORD = "bad-record"
    NOT_KEPT = "not-kept"
    KEPT_IN_USE = "kept-in-use"


class PlanRefused(SundogError):
    """A job cannot be planned. Nothing has to be undone."""

    def __init__(self, refusal: RefusalCode, what: str, remedy: str = "") -> None:
        super().__init__(what, remedy, code=f"replica-{refusal.value}")
        self.refusal = refusal


@dataclass(frozen=True)
class CopySummary:
    """What a host has.

    `round` is a standby's last complete round, or a source's latest one; `created` is its time. A source may have
    later writes. `is_managed` says that a completion record covers the copy. `kept` names the trees kept aside.
    """

    exists: bool
    is_managed: bool
    is_source: bool = False
    round: Round | None = None
    created: int = 0
    kept: tuple[str, ...] = ()


class RoundOrder(str, enum.Enum):
    """How one round relates to another."""

    SAME = "same"
    OLDER = "older"
    NEWER = "newer"
    DIVERGED = "diverged"

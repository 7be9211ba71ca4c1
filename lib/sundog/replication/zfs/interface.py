"""The operations that replication needs from ZFS. `selection.open_zfs` returns the best implementation for this host.

Names are complete, such as tank/shop/db@snap. Calls block, may come from several threads, and raise `ZfsError`. A
change is on disk when its call returns. No call mounts or shares a file system that was not mounted before.
"""

from __future__ import annotations

import enum
from collections.abc import Callable, Mapping, Sequence
from typing import Protocol

from sundog.errors import SundogError
from sundog.records import dataclass
from sundog.replication.model import Dataset, Tree
from sundog.replication.zfs.action_messages import describe_failed_action
from sundog.system.run import never_cancelled

#: Returns True once the caller has given up a transfer.
IsCancelled = Callable[[], bool]
Properties = Mapping[str, str]


class ZfsFailure(str, enum.Enum):
    """Why an operation failed. Every implementation gives the same value for the same situation."""

    NOT_FOUND = "not-found"  # the pool, dataset, snapshot or incremental source
    EXISTS = "exists"
    BUSY = "busy"  # in use, held, being received, or with the state of an interrupted receive
    HAS_DEPENDENTS = "has-dependents"  # clones or children; for a rollback, later snapshots or bookmarks
    NO_SPACE = "no-space"  # the pool is full, or a quota is reached
    MODIFIED = "modified"  # the target of a receive has changed since the base
    WRONG_BASE = "wrong-base"  # the target lacks the base, or the base is no ancestor of the sent snapshot
    BROKEN_STREAM = "broken-stream"  # the stream ended early or is damaged, or its reader has gone
    CANNOT_RESUME = "cannot-resume"  # the token is useless: call `abort_receive` on the standby
    KEY = "key"  # an encryption key is not loaded, or does not match
    UNSUPPORTED = "unsupported"  # by this platform, or by the features of this pool
    SUSPENDED = "suspended"  # the pool's I/O is suspended
    CANCELLED = "cancelled"
    TIMED_OUT = "timed-out"
    OTHER = "other"


class ZfsError(SundogError):
    """An operation on `name` failed. Callers decide by `failure`; `said` has the words of ZFS for the operator."""

    def __init__(self, failure: ZfsFailure, action: str, name: str, said: str | None = None) -> None:
        super().__init__(
            describe_failed_action(action, name),
            said=said,
            code=f"zfs-{failure.value}",
            fields={"name": name},
        )
        self.failure = failure
        self.name = name


@dataclass(frozen=True)
class ZfsCapabilities:
    """What this host's ZFS can do. Hosts can replicate to each other only if their `stream_format` is the same."""

    implementation: str  # command, ctypes or pyzfs
    stream_format: str  # illumos or solaris
    can_resume: bool = False
    has_bookmarks: bool = False
    has_written: bool = False
    can_send_compressed: bool = False
    can_send_raw: bool = False
    can_send_large_blocks: bool = False
    can_estimate_size: bool = False


@dataclass(frozen=True)
class SendRequest:
    """The stream of one snapshot, without properties. It is compressed and has large blocks wherever ZFS can do so.

    `base` is an earlier snapshot or bookmark of the dataset, or the origin of a clone; None asks for a full stream.
    `is_encrypted` says that the dataset is encrypted, and is therefore sent as stored. `resume_token` is the standby's
    token of an interrupted receive of this same stream.
    """

    snapshot: str
    base: str | None
    is_encrypted: bool
    resume_token: str | None = None


@dataclass(frozen=True)
class DatasetSpace:
    """The properties of the same names, in bytes."""

    used: int
    available: int
    used_by_snapshots: int


class Zfs(Protocol):
    """One host's ZFS."""

    @property
    def capabilities(self) -> ZfsCapabilities: ...

    def import_pool(self, pool: str, guid: str = "") -> None:
        """Import a local pool without mounting, and without an entry in the host's cache file.

        A pool that is imported already stays as it is; resource/parts/replica_pool.py decides on its entry.
        With `guid`, no other pool of that name is imported.

        The import is never forced. Raises the errors of solaris/storage/zpool.py, such as PoolNotFound and PoolInUse.
        """

    def read_tree(self, dataset: str) -> Tree:
        """Return a dataset with its descendants. The tree is empty if the pool is imported but lacks the dataset.

        Properties with a neutral value, such as canmount=on or quota=none, are left out. A dataset's `written` counts
        only what has reached the disk, whereas a snapshot's is exact.
        """

    def find_unlisted_clones(self, dataset: str) -> dict[str, tuple[str, ...]]:
        """Return the clones in the dataset's pool by their origins, or nothing where `read_tree` lists them."""

    def has_changes(self, dataset: Dataset) -> bool:
        """Tell whether a dataset with a snapshot and a nonzero `written` may really differ from its latest snapshot.

        The caller must keep the group from starting, because a mount would fail meanwhile. See change_probe.py.
        """

    def read_space(self, dataset: str) -> DatasetSpace: ...

    def create(self, dataset: str, properties: Properties | None = None) -> None:
        """Create a file system with canmount=off, to hold other datasets. Its parent must exist."""

    def snapshot(self, snapshot: str, *, recursive: bool = False, properties: Properties | None = None) -> None:
        """Take a snapshot with these user properties; if `recursive`, of all descendants at the same instant."""

    def destroy_snapshots(self, snapshots: Sequence[str]) -> None:
        """Destroy snapshots in as few transactions as possible. Missing ones are no error.

        If one is held (BUSY) or cloned (HAS_DEPENDENTS), some of the others may remain.
        """

    def destroy(self, dataset: str, *, recursive: bool = False) -> None:
        """Unmount and destroy a dataset; if `recursive`, with its snapshots and descendants, but never other clones.

        On Solaris a clone does not protect its origin, so the caller must look for clones. The space comes back later.
        """

    def hold(self, tag: str, snapshots: Sequence[str]) -> None:
        """Put a hold on snapshots. One that already has it is no error."""

    def release(self, tag: str, snapshots: Sequence[str]) -> None:
        """Release a hold. A missing hold or snapshot is no error."""

    def bookmark(self, snapshot: str, bookmark: str) -> None:
        """Create a bookmark such as tank/shop#name."""

    def destroy_bookmark(self, bookmark: str) -> None:
        """Destroy a bookmark. A missing one is no error."""

    def clone(self, snapshot: str, dataset: str) -> None:
        """Create a clone, which has no local properties, except a `keysource` that it cannot inherit."""

    def promote(self, dataset: str) -> None: ...

    def rename(self, dataset: str, new_name: str) -> None:
        """Rename a snapshot, or a dataset even if it has zoned=on. The new parent must exist."""

    def begin_renames(self) -> Callable[[str, str], None]:
        """Return a faster `rename` for many datasets of one pool. It is valid until anything else changes them."""

    def rollback(self, snapshot: str) -> None:
        """Discard the changes since a dataset's latest snapshot. No snapshot is ever destroyed."""

    def set_properties(self, name: str, properties: Properties) -> None:
        """Set local properties of a dataset or snapshot, to values as `read_tree` returns them. Not atomic."""

    def clear_property(self, name: str, prop: str) -> None:
        """Remove the local value of a property, even of one that cannot be inherited, such as quota."""

    def unmount(self, dataset: str) -> None:
        """Unmount a file system if it is mounted."""

    def load_keys(self, dataset: str) -> None:
        """Load the missing keys of a dataset and its descendants.

        A received dataset is its own encryption root. If it has no key location, that of its nearest ancestor is used.
        """

    def send_size(self, request: SendRequest) -> int | None:
        """Estimate the bytes of a stream, or return None if this platform cannot."""

    def send(self, request: SendRequest, fd: int, is_cancelled: IsCancelled = never_cancelled) -> None:
        """Write a stream to a blocking pipe, which the caller closes afterwards.

        To cancel, let `is_cancelled` return True and close the other end of the pipe. Both are needed: the kernel does
        the transfer, and only the closed pipe wakes it up.
        """

    def receive(
        self,
        snapshot: str,
        fd: int,
        is_cancelled: IsCancelled = never_cancelled,
        *,
        origin: str | None = None,
        guid: int = 0,
        raw_properties: Properties | None = None,
    ) -> None:
        """Create `snapshot` from the stream in a blocking pipe. Nothing is rolled back or overwritten.

        `origin` is needed if the stream creates a clone. Where ZFS can resume, an interrupted receive leaves a token in
        the tree. Sundog cannot read a Solaris token, so the adapter remembers `guid`, that of the arriving snapshot,
        for it. A receive is cancelled like a send. For an encrypted dataset, `raw_properties` has its properties on
        the source. Solaris puts them into the stream, and the adapter keeps them from taking effect.
        """

    def abort_receive(self, dataset: str) -> None:
        """Discard the state of an interrupted receive, if there is any."""

"""Checks encrypted datasets, replicas and their shares in the self-test's pool. Each check returns what it has seen."""

import contextlib
import os
from collections.abc import Iterator, Sequence
from functools import cached_property

from sundog.messages import msg
from sundog.replication.drill_site import MOUNTS
from sundog.replication.local_pool import mount_ancestors
from sundog.replication.zfs.dialect import ZfsDialect, detect_dialect
from sundog.replication.zfs.interface import Zfs
from sundog.replication.zfs.invocation import call_zfs
from sundog.replication.zfs.selection import open_zfs
from sundog.solaris.os_release import is_solaris
from sundog.solaris.storage import shares, zfs
from sundog.solaris.storage.dataset_trees import is_in_tree
from sundog.trial.assumptions.nfs_server import TrialNfsServer, check_state_directories
from sundog.trial.assumptions.scratch_replica import STANDBY, ScratchReplica, remove_runtime_files
from sundog.trial.cleanup import NAME, TRIAL_DIRECTORY, TrialFailed
from sundog.trial.command_recorder import CommandRecorder
from sundog.trial.pool import MOUNT_POINT, TrialPool, append_synced
from sundog.trial.steps import FeatureAbsent

KEY_FILE = f"{TRIAL_DIRECTORY}/key"
#: The replicas of these checks, below the pool.
REPLICAS = ("plain", "secret", "shared")
_SHARE_OPTIONS = "ro=@127.0.0.1/32"


class StorageChecks:
    """A check creates its own datasets, and may leave the pool imported without mounts."""

    def __init__(self, run: CommandRecorder, pool: TrialPool, nfs: TrialNfsServer) -> None:
        self.run = run
        self.pool = pool
        self.nfs = nfs

    @cached_property
    def adapter(self) -> Zfs:
        return open_zfs()

    @cached_property
    def _dialect(self) -> ZfsDialect:
        return detect_dialect(self.run)

    def open_replica(self, name: str) -> ScratchReplica:
        """Import the pool as the replication service does, if necessary, and return a replica of its child `name`."""
        self.pool.link_as_device()
        self.adapter.import_pool(NAME)
        if not zfs.has_dataset(self.run, STANDBY):
            mount_ancestors(STANDBY, self.run)
            _create(STANDBY)
        mount_ancestors(f"{STANDBY}/{name}", self.run)
        return ScratchReplica(self.pool.host, self.adapter, f"{NAME}/{name}", self.run.should_abort)

    def _import_as_after_boot(self) -> None:
        self.pool.stop()
        remove_runtime_files()
        self.pool.link_as_device()
        self.adapter.import_pool(NAME)

    # ---- keys

    def _create_encrypted(self, dataset: str) -> None:
        """Create a dataset with a key file, and a child that inherits the key. Raises FeatureAbsent."""
        if is_solaris(self.run):
            key = [f"keysource=passphrase,file://{KEY_FILE}"]
        elif self._dialect.encryption_property:
            key = ["keyformat=passphrase", f"keylocation=file://{KEY_FILE}"]
        else:
            raise FeatureAbsent(msg("this host's ZFS has no encryption"))
        if not os.path.exists(KEY_FILE):
            with open(os.open(KEY_FILE, os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="ascii") as file:
                file.write(os.urandom(16).hex())
        _create(dataset, "encryption=on", *key)
        _create(f"{dataset}/child")

    def check_key_at_import(self) -> str:
        self.pool.start()
        self._create_encrypted(f"{NAME}/locked")
        append_synced(f"{MOUNT_POINT}/locked/child/notes", "secret")
        self.pool.stop()
        self.pool.start()
        require_notes(f"{MOUNT_POINT}/locked/child/notes", "secret")
        return ""

    def check_key_without_mount(self) -> str:
        dataset = self.open_replica("unmounted").source
        self._create_encrypted(dataset)
        if not self._dialect.encryption_property:
            raise FeatureAbsent(msg("this host's ZFS cannot send encrypted datasets as stored"))
        self._import_as_after_boot()
        at_import = _read_key_status(dataset)
        self.adapter.load_keys(dataset)
        seen = msg(
            "keystatus is {before} after the import, and {after} after Sundog has loaded the keys",
            before=at_import,
            after=_read_key_status(f"{dataset}/child"),
        )
        mounted = [each.name for each in zfs.list_file_systems(self.run, dataset) if each.mounted]
        if mounted:
            raise TrialFailed(msg("{dataset} is mounted; {detail}", dataset=mounted[0], detail=seen))
        if _read_key_status(f"{dataset}/child") != "available":
            raise TrialFailed(seen)
        return seen

    # ---- replicas

    def check_replica(self) -> str:
        replica = self.open_replica("plain")
        _create(replica.source)
        _create(f"{replica.source}/child")
        return self._replicate(replica)

    def check_encrypted_replica(self) -> str:
        if not self._dialect.capabilities.can_send_raw:
            raise FeatureAbsent(msg("this host's ZFS cannot send encrypted datasets as stored"))
        replica = self.open_replica("secret")
        self._create_encrypted(replica.source)
        return self._replicate(replica)

    def _replicate(self, replica: ScratchReplica) -> str:
        """Send a full and an incremental round. Each use of the copy follows an import, which unloads its keys."""
        for text in ("first", "second"):
            append_synced(f"{replica.start(replica.source)}/child/notes", text)
            replica.send_round()
            replica.stop(replica.source)
            self._import_as_after_boot()
        with replica.drill() as (_, paths):
            require_notes(paths.resolve(f"{replica.find_mountpoint(replica.copy)}/child/notes"), "first second")
            mounted = [each.name for each in zfs.list_file_systems(self.run, replica.copy) if each.mounted]
            if mounted:
                raise TrialFailed(msg("the drill has mounted the standby's copy {dataset}", dataset=mounted[0]))
        self._import_as_after_boot()
        require_notes(f"{replica.start(replica.copy)}/child/notes", "first second")
        replica.stop(replica.copy)
        return ""

    # ---- shares

    @contextlib.contextmanager
    def _sharing(self, dataset: str) -> Iterator[None]:
        """Create an empty dataset with a share that is stored in it: a named one on Solaris, else a property."""
        self.nfs.prepare()
        try:
            if is_solaris(self.run):
                _create(dataset)
                shares.share(self.run, "nfs", f"/{dataset}", options=_SHARE_OPTIONS)
            else:
                _create(dataset, f"sharenfs={_SHARE_OPTIONS}")
            self.nfs.start()
            yield
        finally:
            if not self.run.is_over():
                self.nfs.remove()

    def check_nfs_state(self) -> str:
        self.pool.start()
        with self._sharing(f"{NAME}/exported"):
            try:
                return check_state_directories()
            finally:
                self.adapter.destroy(f"{NAME}/exported")

    def check_drill_shares(self) -> str:
        replica = self.open_replica("shared")
        with self._sharing(replica.source):
            place = replica.start(replica.source)
            if not shares.is_shared("nfs", place):
                raise TrialFailed(msg("{path} is not shared", path=place))
            replica.send_round()
            # While the origin is shared, a clone's share of the same name would be refused.
            replica.stop(replica.source)
            with replica.drill():
                published = [
                    share.path
                    for share in shares.list_shares()
                    if is_in_tree(share.path, f"/{STANDBY}") or is_in_tree(share.path, MOUNTS)
                ]
        if published:
            raise TrialFailed(msg("{path} is shared", path=published[0]))
        return ""


def require_notes(path: str, wanted: str) -> None:
    """Raise TrialFailed unless the file ends with these words, and OSError if it is missing."""
    with open(path, encoding="utf-8") as file:
        actual = " ".join(file.read().split())
    if not actual.endswith(wanted):
        raise TrialFailed(msg("{path} contains '{actual}', not '{wanted}'", path=path, actual=actual, wanted=wanted))


def _create(dataset: str, *settings: str) -> None:
    options: Sequence[str] = [word for setting in settings for word in ("-o", setting)]
    call_zfs("create", dataset, "create", *options, dataset)


def _read_key_status(dataset: str) -> str:
    return call_zfs("read", dataset, "get", "-H", "-o", "value", "keystatus", dataset).strip()

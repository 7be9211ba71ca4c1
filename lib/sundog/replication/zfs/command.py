"""The ZFS adapter that uses only the zfs and zpool commands. interface.py describes each method."""

import base64
import tempfile
from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.replication._pool_identity import select_pool
from sundog.replication.model import Dataset, Tree
from sundog.replication.zfs import change_probe, mount_guard, resume_tokens, solaris_encryption
from sundog.replication.zfs._queries import query_zfs
from sundog.replication.zfs.dialect import ZfsDialect
from sundog.replication.zfs.interface import (
    DatasetSpace,
    IsCancelled,
    Properties,
    SendRequest,
    ZfsCapabilities,
    ZfsError,
    ZfsFailure,
)
from sundog.replication.zfs.invocation import (
    TIMEOUT_S,
    call_zfs,
    call_zfs_for_each,
    call_zfs_with_stream,
    check_name,
    check_property,
)
from sundog.replication.zfs.tree_reader import NEUTRAL_VALUES, TreeReader
from sundog.solaris.storage import zpool
from sundog.solaris.storage._zone_values import find_zoned
from sundog.solaris.storage.dataset_trees import is_in_tree
from sundog.solaris.storage.path_sets import list_enclosing
from sundog.system._scratch import find_scratch_directory
from sundog.system.run import CommandFailed, never_cancelled, run

SNAPSHOTS_PER_COMMAND = 100
_MISSING = ("does not exist", "could not find any snapshots")
_POOL_FAILURES = (ZfsFailure.SUSPENDED, ZfsFailure.TIMED_OUT)


class CommandZfs:
    def __init__(self, dialect: ZfsDialect) -> None:
        self._dialect = dialect
        self._reader = TreeReader(dialect)
        self._resuming_pools: set[str] = set()
        self._pool_versions: dict[str, int] = {}
        #: By dataset: the GUID of the latest snapshot, and `written`, when it was last found to be unchanged.
        self._unchanged: dict[str, tuple[int, int | None]] = {}

    @property
    def capabilities(self) -> ZfsCapabilities:
        return self._dialect.capabilities

    def import_pool(self, pool: str, guid: str = "") -> None:
        listed = run([zpool.ZPOOL, "list", "-H", "-o", "bootfs", check_name(pool)], timeout_s=TIMEOUT_S)
        if listed.ok:
            if listed.out.strip() != "-":
                raise ZfsError(ZfsFailure.UNSUPPORTED, "replicate in the boot pool", pool)
            return
        if "no such pool" not in listed.said:
            raise CommandFailed(listed)
        try:
            # The listing takes longer than an import, because it tries every pool that it finds (zutil_import.c).
            selected = select_pool(zpool.list_importable(run, TIMEOUT_S), pool, guid)
            result = run([zpool.ZPOOL, "import", "-N", "-o", "cachefile=none", selected.guid], timeout_s=TIMEOUT_S)
            if not result.ok:
                raise zpool.import_error(pool, result, force=False)
        except SundogError:
            # The replication service and a start method may import at the same time.
            if pool not in zpool.list_imported(run):
                raise

    def read_tree(self, dataset: str) -> Tree:
        tree = self._reader.read(check_name(dataset))
        if not _has_guard_notes(tree):
            return tree
        with mount_guard.lock_notes():
            _restore_after_crash(self._reader.read(dataset))
            tree = self._reader.read(dataset)
        # Only a zone can have written a note meanwhile. It must not reach a standby.
        return replace(tree, datasets=tuple(map(_without_note, tree.datasets)))

    def find_unlisted_clones(self, dataset: str) -> dict[str, tuple[str, ...]]:
        if self.capabilities.has_written:  # the property `clones` came with it
            return {}
        pool = check_name(dataset).partition("/")[0]
        output = call_zfs("list", pool, "list", "-H", "-r", "-t", "filesystem,volume", "-o", "name,origin", pool)
        clones: dict[str, tuple[str, ...]] = {}
        for name, _, origin in (line.partition("\t") for line in output.splitlines()):
            if "@" in origin:
                clones[origin] = (*clones.get(origin, ()), name)
        return clones

    def has_changes(self, dataset: Dataset) -> bool:
        latest = dataset.snapshots[-1]
        if self._unchanged.get(dataset.name) == (latest.guid, dataset.written):
            return False
        if dataset.is_mounted or (dataset.written or 0) > change_probe.MAX_HEADER_BYTES:
            return True
        options = self._dialect.raw_send_options if dataset.encryption_root else self._dialect.send_options
        try:
            if not change_probe.is_unchanged_since(check_name(f"{dataset.name}@{latest.name}", "@"), options):
                return True
        except ZfsError as error:
            if error.failure is not ZfsFailure.BUSY:
                raise
            return True
        self._unchanged[dataset.name] = (latest.guid, dataset.written)
        return False

    def read_space(self, dataset: str) -> DatasetSpace:
        output = call_zfs("read", dataset, "get", "-Hp", "-o", "value", "used,available,usedbysnapshots", dataset)
        return DatasetSpace(*(int(value) if value.isdigit() else 0 for value in output.split()))

    def create(self, dataset: str, properties: Properties | None = None) -> None:
        options = _property_options({"canmount": "off", **(properties or {})})
        call_zfs("create", dataset, "create", *options, check_name(dataset))

    def snapshot(self, snapshot: str, *, recursive: bool = False, properties: Properties | None = None) -> None:
        options = [*(["-r"] if recursive else []), *_property_options(properties or {})]
        call_zfs("create the snapshot", snapshot, "snapshot", *options, check_name(snapshot, "@"))

    def destroy_snapshots(self, snapshots: Sequence[str]) -> None:
        by_dataset = defaultdict(list)
        for snapshot in _destroy_recursive_snapshots([check_name(each, "@") for each in snapshots]):
            dataset, _, name = snapshot.partition("@")
            by_dataset[dataset].append(name)
        count = SNAPSHOTS_PER_COMMAND if self._dialect.takes_lists else 1
        operands = [
            f"{dataset}@{','.join(names[first : first + count])}"
            for dataset, names in by_dataset.items()
            for first in range(0, len(names), count)
        ]
        call_zfs_for_each("destroy", operands, "destroy", harmless=_MISSING)

    def destroy(self, dataset: str, *, recursive: bool = False) -> None:
        call_zfs("destroy", dataset, "destroy", *(["-r"] if recursive else []), check_name(dataset))

    def hold(self, tag: str, snapshots: Sequence[str]) -> None:
        names = [check_name(snapshot, "@") for snapshot in snapshots]
        call_zfs_for_each("hold", names, "hold", tag, harmless=("tag already exists",))

    def release(self, tag: str, snapshots: Sequence[str]) -> None:
        names = [check_name(snapshot, "@") for snapshot in snapshots]
        call_zfs_for_each("release", names, "release", tag, harmless=("no such tag", *_MISSING))

    def bookmark(self, snapshot: str, bookmark: str) -> None:
        call_zfs("create the bookmark", bookmark, "bookmark", check_name(snapshot, "@"), check_name(bookmark, "#"))

    def destroy_bookmark(self, bookmark: str) -> None:
        if self.capabilities.has_bookmarks:
            call_zfs("destroy", bookmark, "destroy", check_name(bookmark, "#"), harmless=_MISSING)

    def clone(self, snapshot: str, dataset: str) -> None:
        origin = check_name(snapshot, "@").partition("@")[0]
        key = solaris_encryption.prepare_clone(origin, check_name(dataset)) if self._dialect.is_solaris else {}
        if call_zfs("read", origin, "get", "-H", "-o", "value", "type", origin).strip() == "volume":
            call_zfs("create the clone", dataset, "clone", *_property_options(key), snapshot, check_name(dataset))
            return
        with mount_guard.lock_notes():
            options = _property_options({**key, "canmount": "off", mount_guard.NOTE: "canmount=on"})
            call_zfs("create the clone", dataset, "clone", *options, snapshot, check_name(dataset))
            mount_guard.restore({dataset: "canmount=on"})

    def promote(self, dataset: str) -> None:
        call_zfs("promote", dataset, "promote", check_name(dataset))

    def rename(self, dataset: str, new_name: str) -> None:
        self._rename_in(mount_guard.RenameSeries(), dataset, new_name)

    def begin_renames(self) -> Callable[[str, str], None]:
        return partial(self._rename_in, mount_guard.RenameSeries())

    def _rename_in(self, series: mount_guard.RenameSeries, dataset: str, new_name: str) -> None:
        separator = "@" if "@" in dataset else ""
        names = (check_name(dataset, separator), check_name(new_name, separator))
        states = [] if separator else series.find_dependents(dataset)
        with mount_guard.guard_mounts(dataset, states, new_name=new_name):
            call_zfs("rename", dataset, "rename", *names)
        if not separator:
            series.record_rename(dataset, new_name)

    def rollback(self, snapshot: str) -> None:
        arguments = ("rollback", check_name(snapshot, "@"))
        try:
            call_zfs("roll back to", snapshot, *arguments)
        except ZfsError as error:
            if not (self._dialect.is_solaris and solaris_encryption.unlock_after(error, snapshot.partition("@")[0])):
                raise
            call_zfs("roll back to", snapshot, *arguments)

    def set_properties(self, name: str, properties: Properties) -> None:
        check_name(name, "@" if "@" in name else "")
        guarded = {prop: value for prop, value in properties.items() if mount_guard.affects_mounts(prop)}
        zoned = guarded.pop("zoned", None)
        self._set(name, {prop: value for prop, value in properties.items() if not mount_guard.affects_mounts(prop)})
        if guarded:
            adds_share = any(prop != "mountpoint" for prop in guarded)
            with mount_guard.guard_mounts(name, mount_guard.read_mount_states(name), adds_share=adds_share):
                self._set(name, guarded)
        if zoned is not None:
            with mount_guard.guard_mounts(name, mount_guard.read_mount_states(name), lifts_zoned=False):
                self._set(name, {"zoned": zoned})

    def _set(self, name: str, properties: Properties) -> None:
        settings = [_format_setting(prop, value) for prop, value in properties.items()]
        commands = [settings] if settings and self._dialect.takes_lists else [[setting] for setting in settings]
        for arguments in commands:
            call_zfs("set a property of", name, "set", *arguments, name)

    def clear_property(self, name: str, prop: str) -> None:
        check_name(name, "@" if "@" in name else "")
        if prop in NEUTRAL_VALUES:
            self._set(name, {prop: NEUTRAL_VALUES[prop]})
        elif prop == "keylocation":
            self._set(name, {prop: "prompt"})
        else:
            states = mount_guard.read_mount_states(name) if mount_guard.affects_mounts(prop) else []
            adds_share = prop.startswith("share")
            with mount_guard.guard_mounts(name, states, adds_share=adds_share, lifts_zoned=prop != "zoned"):
                call_zfs("clear a property of", name, "inherit", check_property(prop), name)
            if prop == "readonly":
                _require_inherited(name, prop)

    def unmount(self, dataset: str) -> None:
        call_zfs("unmount", dataset, "unmount", check_name(dataset), harmless=("not currently mounted",))

    def load_keys(self, dataset: str) -> None:
        if not self._dialect.encryption_property:
            return
        if self._dialect.is_solaris:
            solaris_encryption.load_keys(check_name(dataset))
            return
        pool = check_name(dataset).partition("/")[0]
        columns = "name,keystatus,encryptionroot,keylocation,zoned"
        rows = query_zfs("list", pool, "list", "-H", "-r", "-t", "filesystem,volume", "-o", columns, pool)
        zoned = find_zoned((name, value) for name, *_, value in rows)
        locked = [root for name, status, root, *_ in rows if is_in_tree(name, dataset) and status == "unavailable"]
        locations = {name: location for name, _, _, location, _ in rows if "://" in location}
        host_locations = {location for name, location in locations.items() if name not in zoned}
        for root in dict.fromkeys(locked):
            location = next((locations[name] for name in list_enclosing(root) if name in locations), "")
            try:
                if location not in host_locations:
                    raise ZfsError(ZfsFailure.KEY, "load the key of", root, msg("its keylocation is prompt"))
                call_zfs("load the key of", root, "load-key", "-L", location, root, harmless=("already loaded",))
            except ZfsError as error:
                if root not in zoned or error.failure in _POOL_FAILURES:  # a zone loads its own keys
                    raise

    def send_size(self, request: SendRequest) -> int | None:
        # illumos has no dry run from a bookmark.
        if not self.capabilities.can_estimate_size or "#" in (request.base or ""):
            return None
        output = call_zfs("estimate the size of", request.snapshot, "send", "-nP", *self._send_arguments(request))
        sizes = [line.split("\t")[-1] for line in output.splitlines() if line.startswith(("full\t", "incremental\t"))]
        return sum(int(size) for size in sizes if size.isdigit())

    def send(self, request: SendRequest, fd: int, is_cancelled: IsCancelled = never_cancelled) -> None:
        arguments = ["send", *self._send_arguments(request)]
        if request.resume_token and self._dialect.is_solaris:
            self._resume_on_solaris(request, arguments, fd, is_cancelled)
        else:
            call_zfs_with_stream("send", request.snapshot, arguments, is_cancelled, stdout=fd)

    def _send_arguments(self, request: SendRequest) -> list[str]:
        self._check_request(request)
        if request.resume_token and not self._dialect.is_solaris:
            return ["-t", request.resume_token]
        options = self._dialect.raw_send_options if request.is_encrypted else self._dialect.send_options
        base = ["-i", request.base] if request.base else []
        return [*(["-C"] if request.resume_token else []), *options, *base, request.snapshot]

    def _check_request(self, request: SendRequest) -> None:
        check_name(request.snapshot, "@")
        if request.base:
            check_name(request.base, "#" if "#" in request.base else "@")
        if request.is_encrypted and not self.capabilities.can_send_raw:
            raise ZfsError(ZfsFailure.UNSUPPORTED, "send encrypted data as stored from", request.snapshot)
        if request.resume_token and not self.capabilities.can_resume:
            raise ZfsError(ZfsFailure.CANNOT_RESUME, "resume sending", request.snapshot)

    def _resume_on_solaris(
        self, request: SendRequest, arguments: list[str], fd: int, is_cancelled: IsCancelled
    ) -> None:
        """Oracle does not document the messages for a useless checkpoint, so any unknown error counts as one."""
        try:
            with tempfile.TemporaryFile(dir=find_scratch_directory()) as checkpoint:
                checkpoint.write(base64.b64decode(request.resume_token or ""))
                checkpoint.seek(0)
                call_zfs_with_stream(
                    "send", request.snapshot, arguments, is_cancelled, stdin=checkpoint.fileno(), stdout=fd
                )
        except ValueError as error:
            raise ZfsError(ZfsFailure.CANNOT_RESUME, "resume sending", request.snapshot) from error
        except ZfsError as error:
            if error.failure in (ZfsFailure.CANCELLED, ZfsFailure.BROKEN_STREAM, ZfsFailure.SUSPENDED):
                raise
            raise ZfsError(ZfsFailure.CANNOT_RESUME, "resume sending", request.snapshot, error.said) from error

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
        options = ["-u"]
        if self._dialect.is_solaris:
            if raw_properties is not None:
                self._check_encrypted_receive(check_name(snapshot, "@"), raw_properties)
            self._reader.arriving_guids[snapshot.partition("@")[0]] = guid
            options += solaris_encryption.exclusion_options(raw_properties or {})
        if self._can_save_partial_state(check_name(snapshot, "@")):
            # Without -o origin, zfs takes any snapshot of the pool that has the right GUID.
            options += ["-s", *(["-o", f"origin={check_name(origin, '@')}"] if origin else [])]
        try:
            call_zfs_with_stream("receive", snapshot, ["receive", *options, snapshot], is_cancelled, stdin=fd)
        except ZfsError as error:
            if self._dialect.is_solaris and raw_properties is not None:
                self._pool_versions = {}  # the pool may have been replaced
                error.remedy = solaris_encryption.find_remedy(error, raw_properties) or error.remedy
                solaris_encryption.unlock_after(error, snapshot.partition("@")[0])
            raise

    def _check_encrypted_receive(self, snapshot: str, properties: Properties) -> None:
        pool = snapshot.partition("/")[0]
        version = self._pool_versions.get(pool, 0)
        if version < solaris_encryption.MIN_POOL_VERSION:
            version = self._pool_versions[pool] = solaris_encryption.read_pool_version(pool)
        solaris_encryption.check_receiver(snapshot, properties, version)

    def _can_save_partial_state(self, name: str) -> bool:
        """Return whether `receive -s` works. It needs a pool feature. Solaris saves the state without being asked."""
        if self._dialect.is_solaris or not self.capabilities.can_resume:
            return False
        pool = name.partition("/")[0]
        if pool not in self._resuming_pools:
            query = [zpool.ZPOOL, "get", "-H", "-o", "value", "feature@extensible_dataset", pool]
            if run(query, timeout_s=TIMEOUT_S).out.strip() in ("enabled", "active"):
                self._resuming_pools.add(pool)
        return pool in self._resuming_pools

    def abort_receive(self, dataset: str) -> None:
        action = "discard the interrupted receive of"
        check_name(dataset)
        if not self.capabilities.can_resume:
            return
        if self._dialect.is_solaris:
            incomplete = resume_tokens.list_solaris_incomplete(dataset).get(dataset)
            if incomplete:
                call_zfs(action, dataset, "destroy", incomplete)  # without -r, this spares a dataset with snapshots
            return
        query = ("get", "-H", "-o", "value", "receive_resume_token", dataset)
        if call_zfs(action, dataset, *query, harmless=_MISSING).strip() not in ("", "-"):
            call_zfs(action, dataset, "receive", "-A", dataset)


def _destroy_recursive_snapshots(snapshots: Sequence[str]) -> Sequence[str]:
    """Destroy each recursive snapshot that is listed in full with one command, and return the remaining snapshots.

    A command for each dataset would wait for a transaction group each time, and take much of a round.
    """
    datasets = {snapshot.partition("@")[0] for snapshot in snapshots}
    top = min(datasets, default="")
    by_name = _group_by_name(snapshots)
    candidates = {name: group for name, group in by_name.items() if f"{top}@{name}" in group and len(group) > 2}
    if not candidates or len(candidates) >= len(datasets):
        return snapshots
    listing = call_zfs("list", top, "list", "-H", "-r", "-t", "snapshot", "-o", "name", top, harmless=_MISSING)
    existing = _group_by_name(listing.splitlines())
    destroyed: set[str] = set()
    for name, group in candidates.items():
        if existing.get(name) == group:
            try:
                call_zfs("destroy", f"{top}@{name}", "destroy", "-r", f"{top}@{name}")
                destroyed |= group
            except ZfsError as error:
                # One held or cloned snapshot must not keep the others, which are then destroyed one by one.
                if error.failure in _POOL_FAILURES:
                    raise
    return [snapshot for snapshot in snapshots if snapshot not in destroyed]


def _group_by_name(snapshots: Sequence[str]) -> dict[str, set[str]]:
    groups = defaultdict(set)
    for snapshot in snapshots:
        groups[snapshot.partition("@")[2]].add(snapshot)
    return groups


def _has_guard_notes(tree: Tree) -> bool:
    return any(mount_guard.NOTE in dataset.properties for dataset in tree.datasets)


def _without_note(dataset: Dataset) -> Dataset:
    properties = {prop: value for prop, value in dataset.properties.items() if prop != mount_guard.NOTE}
    return replace(dataset, properties=properties)


def _restore_after_crash(tree: Tree) -> None:
    """Restore what the guard has noted. A zone can write notes too, and must gain nothing from that.

    So `zoned` is restored only where it is off, which no zone can bring about. Any other note may fail.
    """
    for dataset in sorted(tree.datasets, key=lambda each: each.name):
        if mount_guard.NOTE not in dataset.properties:
            continue
        is_lifted = dataset.properties.get("zoned") == "off"
        words = dataset.properties[mount_guard.NOTE].split()
        try:
            mount_guard.restore({dataset.name: " ".join(word for word in words if is_lifted or "zoned" not in word)})
        except ZfsError as error:
            if is_lifted or not _is_zoned(tree, dataset.name) or error.failure in _POOL_FAILURES:
                raise
            call_zfs(
                "restore a property of", dataset.name, "inherit", mount_guard.NOTE, dataset.name, harmless=_MISSING
            )


def _require_inherited(name: str, prop: str) -> None:
    """A copy that became the source while it was still read-only would replicate that setting to all others."""
    source = call_zfs("read", name, "get", "-H", "-o", "source", prop, name).strip()
    if source in ("local", "received"):
        said = msg("{property} is still set after 'zfs inherit'", property=prop)
        raise ZfsError(ZfsFailure.OTHER, "clear a property of", name, said)


def _is_zoned(tree: Tree, name: str) -> bool:
    return name in find_zoned(sorted((each.name, each.properties.get("zoned", "-")) for each in tree.datasets))


def _format_setting(prop: str, value: str) -> str:
    """`zfs get -p` prints the absence of a limit as a number, which `zfs set` refuses."""
    is_unlimited = value.isdigit() and NEUTRAL_VALUES.get(prop) == value
    return f"{check_property(prop)}={'none' if is_unlimited else value}"


def _property_options(properties: Properties) -> list[str]:
    return [word for prop, value in properties.items() for word in ("-o", _format_setting(prop, value))]

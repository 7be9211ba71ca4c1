"""The snapshot of a zone's root by which an update is undone. No other snapshot is ever rolled back to.

Its name is unique, and is recorded in the zonepath, where the zone cannot write and the next owner finds it.
"""

import contextlib
import os
from typing import NamedTuple

from sundog import atomic_files, polling
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.solaris.storage._listing import read_listing
from sundog.solaris.storage.zfs import MOUNT_TIMEOUT_S, QUERY_TIMEOUT_S, ZFS
from sundog.solaris.zone import root_datasets
from sundog.system import _untrusted_files
from sundog.system.run import CommandFailed, Run

MARKER = "sundog-update-snapshot"
#: 0.5.0 wrote this empty file just after a snapshot with a fixed name. On finding the file, it rolls back to any
#: snapshot of that name, so the file must not be used while such a node may take the zone over.
LEGACY_MARKER = "sundog-update"
LEGACY_NAME = "before-pkg-update"
_RETRY_S = 0.2


class _Entry(NamedTuple):
    """A snapshot or a bookmark."""

    full_name: str
    txg: int
    created_at: int

    @property
    def dataset(self) -> str:
        return self.full_name.replace("#", "@").partition("@")[0]

    @property
    def snapshot_name(self) -> str:
        return self.full_name.partition("@")[2]


def take(run: Run, zonepath: str, root_dataset: str) -> str:
    """Record and take the snapshot, and return its full name. Raises CommandFailed, OSError."""
    name = f"pkg-update-{os.urandom(8).hex()}"  # names that begin with "sundog-" belong to replication
    atomic_files.write_atomically(f"{zonepath}/{MARKER}", name.encode())
    _run_zfs(run, "snapshot", "-r", f"{root_dataset}@{name}")
    return f"{root_dataset}@{name}"


def commit(run: Run, zonepath: str, snapshot: str) -> None:
    """Make the update final: ZFS destroys a snapshot only together with writing all earlier changes."""
    run([ZFS, "destroy", "-r", snapshot], timeout_s=MOUNT_TIMEOUT_S)
    _remove_markers(zonepath)


def undo(run: Run, zonepath: str) -> None:
    """Return the halted zone to the recorded snapshot, if there is one. Raises SundogError, OSError.

    A zone that someone has booted since then is left as it is, because it may have new data. After an error the
    snapshot remains, and is the operator's.
    """
    legacy_began_at = _read_mtime(f"{zonepath}/{LEGACY_MARKER}")
    began_at = legacy_began_at or _read_mtime(f"{zonepath}/{MARKER}")
    if began_at is None:
        return
    try:
        root_datasets.mount_last_root(run, zonepath)
        root_dataset = root_datasets.find_datasets(run, zonepath)[1]
        entries = _list_entries(run, root_dataset)
        own = _select_legacy(entries, began_at) if legacy_began_at else _select_recorded(entries, zonepath)
        if not _has_booted_since(zonepath, began_at):
            _roll_back(run, own, root_dataset)
        for snapshot in own:
            run([ZFS, "destroy", snapshot.full_name], timeout_s=MOUNT_TIMEOUT_S)  # a hold may keep it
    finally:
        _remove_markers(zonepath)


def _has_booted_since(zonepath: str, since: float) -> bool:
    """Raises OSError at a link, which the zone could point at any file system of the host."""
    try:
        with _untrusted_files.open_below(f"{zonepath}/root", "var/adm") as directory:
            return os.lstat("utmpx", dir_fd=directory).st_mtime > since
    except FileNotFoundError:
        return False


def _list_entries(run: Run, root_dataset: str) -> list[_Entry]:
    query = ("get", "-Hp", "-r", "-o", "name,property,value", "createtxg,creation", root_dataset)
    found: dict[str, dict[str, int]] = {}
    for name, key, value in read_listing(run, *query, timeout_s=QUERY_TIMEOUT_S).checked_rows():
        if "@" in name or "#" in name:
            found.setdefault(name, {})[key] = int(value)
    return [_Entry(name, values["createtxg"], values["creation"]) for name, values in found.items()]


def _select_recorded(entries: list[_Entry], zonepath: str) -> list[_Entry]:
    with open(f"{zonepath}/{MARKER}", encoding="utf-8", errors="replace") as file:
        ending = f"@{file.read()}"
    return [entry for entry in entries if entry.full_name.endswith(ending)]


def _select_legacy(entries: list[_Entry], began_at: float) -> list[_Entry]:
    named = [entry for entry in entries if entry.snapshot_name == LEGACY_NAME]
    return [entry for entry in named if 0 <= began_at - entry.created_at <= MOUNT_TIMEOUT_S]


def _roll_back(run: Run, own: list[_Entry], root_dataset: str) -> None:
    """A replica's round is busy while it is being sent, and the next one can come between two commands."""
    pending = list(own)
    rounds = _list_later_rounds(run, pending, root_dataset)
    for _ in polling.attempts(MOUNT_TIMEOUT_S, _RETRY_S):
        try:
            for name in rounds:
                _run_zfs(run, "destroy", name)
            while pending:
                _run_zfs(run, "rollback", pending[0].full_name)
                del pending[0]
            return
        except CommandFailed as error:
            failure = error
        earlier = rounds
        rounds = _list_later_rounds(run, pending, root_dataset)
        if not earlier and not rounds:
            break
    raise failure


def _list_later_rounds(run: Run, own: list[_Entry], root_dataset: str) -> list[str]:
    """ZFS returns only to the newest snapshot. Of later ones, only a replica's rounds are Sundog's to destroy."""
    from sundog.replication.planning.names import ROUND_SNAPSHOT  # imported late, because few starts need it

    own_txgs = {snapshot.dataset: snapshot.txg for snapshot in own}
    entries = _list_entries(run, root_dataset) if own else []
    later = [entry for entry in entries if entry.dataset in own_txgs and entry.txg > own_txgs[entry.dataset]]
    for entry in later:
        if not ROUND_SNAPSHOT.fullmatch(entry.snapshot_name):
            raise SundogError(
                msg("a rollback to {snapshot} would destroy {later}", snapshot=own[0].full_name, later=entry.full_name),
                msg("repeat the update, or halt the zone and roll it back by hand"),
            )
    return [entry.full_name for entry in later]


def _remove_markers(zonepath: str) -> None:
    for marker in (MARKER, LEGACY_MARKER):
        with contextlib.suppress(OSError):
            os.unlink(f"{zonepath}/{marker}")
            atomic_files.sync_directory(zonepath)


def _run_zfs(run: Run, *arguments: str) -> None:
    result = run([ZFS, *arguments], timeout_s=MOUNT_TIMEOUT_S)
    if not result.ok:
        raise CommandFailed(result)


def _read_mtime(path: str) -> float | None:
    try:
        return os.lstat(path).st_mtime
    except OSError:
        return None

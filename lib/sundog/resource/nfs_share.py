"""Resource type nfs-share: a directory of the group that NFS clients mount, or a dataset that ZFS shares with them.

The share starts after its file system and before its address. NFSv4 clients can reclaim their locks on another host
only if its server knows them and grants a grace period. The server's client records are in /var/nfs, so a copy is kept
with the shared directory. The next owner's server reads the records only when it starts (nfs4_state.c, rfs4_ss_init;
nfsd.c), so a running server is restarted. So is a server that shares the directory again: unsharing has discarded the
clients' locks (nfs_export.c, unexport), and only a grace period lets the clients reclaim them.

With `dataset`, the resource neither shares nor unshares: the pool's import and export do that. The import also enables
the server (libshare_nfs.c, nfs_enable_share), before the records are restored, and without waiting for it.
"""

import contextlib
import hashlib
import os
import shutil
import time
from collections.abc import Mapping
from typing import Annotated, Any, NamedTuple

from sundog.config.fields import AbsPath, Fmri
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import Activity, Condition, Permit, Problem, State
from sundog.messages import join, msg
from sundog.platforms._ratings import FailsBecauseOf, NextStart, rate
from sundog.platforms.problems import CodedProblem
from sundog.resource import service
from sundog.resource.parts import host_dependencies, share_operations, shared_datasets, smb_server_state
from sundog.resource.parts.nfs_server import (
    SERVER,
    has_server_started,
    is_share_changing,
    share_lock,
    stop_server,
    without_auto_enable,
)
from sundog.resource.parts.share_operations import SharedDirectory, ShareOptions
from sundog.resource.parts.shared_datasets import SharedDataset
from sundog.solaris import smf
from sundog.solaris.host import Host
from sundog.solaris.os_release import is_solaris
from sundog.solaris.storage import shares, zfs
from sundog.solaris.storage.path_sets import PathSet
from sundog.system._untrusted import Report
from sundog.system.log import log

TITLE = "NFS share"
EXAMPLE = "{type: nfs-share, path: /shop/files, options: 'rw=@10.0.0.0/24'}"
STARTING_TEXT = msg("is being shared")
STOPPING_TEXT = msg("is being unshared")

INSTANCES = shared_datasets.INSTANCES
SHELL = "/sbin/sh"
STATE_DIR = "/var/nfs/v4_state"
OLD_STATE_DIR = "/var/nfs/v4_oldstate"
CLIENTS_DIR_NAME = ".nfs-clients"
#: Has a file for each directory that was unshared while the server had NFSv4 clients, until the server is restarted.
UNSHARED_DIR = "/var/run/sundog/nfs-unshared"
#: Has a file for each started resource, which names the directory whose client records it has restored.
RESTORED_DIR = "/var/run/sundog/nfs-restored"
COPY_TIMEOUT_S = 20.0
#: A server that has run for longer has too little of its grace period (60 s on illumos) left for further clients.
#: The lease is as long as that period (klmmod.c, lm_svc), and an idle Linux client is silent for two thirds of it.
JOINS_GRACE_WITHIN_S = 15.0
#: The subject of an empty note in RESTORED_DIR, which is written at the end of each restart of the server.
_RESTART_NOTE = "server restart"
#: A client can put a link in place of a directory on the share. Root therefore works only inside one that it has
#: entered without a link, and that it owns.
_ENTER = (
    'enter() { above=$(cd -P "${1%/*}/" && pwd -P) && cd -P "$1" && '
    'test "$(pwd -P)" = "${above%/}/${1##*/}" && test -O .; }; '
)
#: Run as `sh -c SCRIPT sundog STATE OLD_STATE COPY`. The first two directories may be missing on a host without an
#: NFS server. During the grace period, a client that has not reconnected yet is only in OLD_STATE. Each client's file
#: has a unique name (rfs4_ss_clid).
SAVE_CLIENTS_SCRIPT = _ENTER + (
    'test -d "$1" && test -d "$2" || exit 0; test -d "$3" && '
    'test "$( (ls "$1"; ls "$2") | sort -u)" = "$(ls "$3")" && exit 0; rm -rf "$3.new"; mkdir -m 700 "$3.new" && '
    'enter "$3.new" && for from in "$2" "$1"; do for one in "$from"/*; do test ! -f "$one" || cp -p "$one" . || '
    'exit 1; done; done && cd / && rm -rf "$3" && mv "$3.new" "$3"'
)
#: Run as `sh -c SCRIPT sundog COPY OLD_STATE STATE`. A COPY directory that a client has created is ignored. After a
#: crash during a save, only COPY.new may exist.
RESTORE_CLIENTS_SCRIPT = _ENTER + (
    'test -d "$2" || exit 0; for from in "$1" "$1.new"; do test -O "$from" || continue; enter "$from" || continue; '
    'for one in *; do test ! -f "$one" || test -e "$2/$one" || test -e "$3/$one" || '
    '{ cp -p "$one" "$2" && echo "$one"; } || failed=1; done; done; exit "${failed:-0}"'
)


class ClientsDirectory(AbsPath):
    """The directory for client records. It is replaced as a whole, so a fixed name protects other data."""

    kind = msg("the path of a dedicated directory")
    example = f"/shop/{CLIENTS_DIR_NAME}"

    @classmethod
    def objection(cls, text: str) -> str:
        return super().objection(text) or (
            ""
            if text.endswith(f"/{CLIENTS_DIR_NAME}")
            else msg("its last component must be {clients_dir_name}", clients_dir_name=CLIENTS_DIR_NAME)
        )


class Params(NamedTuple):
    path: Annotated[SharedDirectory | None, "the directory to share", "none; set `dataset`"] = None
    options: Annotated[ShareOptions | None, "options of share_nfs(8), with the clients in `rw=` or `ro=`", "none"] = (
        None
    )
    clients: Annotated[
        ClientsDirectory | None,
        "the directory for the NFSv4 client records",
        "`.nfs-clients` in the shared directory or dataset",
    ] = None
    dataset: Annotated[
        SharedDataset | None, "a pool or file system in which `sharenfs` creates the shares", "none; set `path`"
    ] = None

    @staticmethod
    def one_of() -> tuple[str, ...]:
        return ("path", "dataset")

    @staticmethod
    def nested_keys() -> Mapping[str, Any]:
        from sundog.config.share_access import KEYS

        return KEYS

    def find_missing_access_list(self) -> str:
        return share_operations.find_missing_access_list(self.options) if self.path else ""

    def defaults(self) -> Mapping[str, str]:
        return {"clients": f"{self.path}/{CLIENTS_DIR_NAME}"} if self.path else {}

    @property
    def subject(self) -> str:
        """The directory or the dataset."""
        return self.path or self.dataset or ""


def get_smf_properties(params: Params) -> Mapping[str, Mapping[str, str]]:
    """The stop of the server removes all shares, which clients must not see while their address is up."""
    return host_dependencies.stop_before(SERVER, host_dependencies.NAME_SERVICES)


def start(host: Host, params: Params, permit: Permit) -> None:
    """Restore the client records, share the directory and start the server.

    Raises ConfigProblem, CommandFailed, ServiceFailed.
    """
    check_start(host, params, {})  # before locking, so that a hung pool does not hold the lock
    params = with_clients_directory(host, params)
    wanted = shared_datasets.list_shares(host.run, params.dataset) if params.dataset else []
    saved = list_records(clients_directory(params))
    with share_lock():
        # Do this even if the directory is shared: Solaris 11.4 stores a share in the pool, so after a crash the import
        # publishes it.
        if restore_clients(host, params) or has_dropped_locks(params.subject) or has_missed_grace(host, params, saved):
            restart_server(host, params)
            shutil.rmtree(UNSHARED_DIR, ignore_errors=True)
        note_restored(params)
        if params.path:
            existing = share_operations.find_share("nfs", params.path)
            if existing is None or params.options and has_different_options(existing.options, params.options):
                share_directory(host, params.path, params.options or "")
        if params.path or wanted:  # some versions of the server disable themselves if nothing is shared
            share_operations.start_server(host, SERVER)
        complete_shares(host, wanted)


def complete_shares(host: Host, wanted: "list[zfs.ConfiguredShare]") -> None:
    """Create the shares that neither the import nor the server has. Raises ShareUnchanged if none of them exists."""
    errors = zfs.share_missing(host.run, wanted)
    if errors and len(errors) == len(wanted):
        raise shares.ShareUnchanged(errors[0], f"zfs get sharenfs {wanted[0].name}")
    for error in errors:
        log(f"sundog: {error}")


def check_start(host: Host, params: Params, files: Mapping[str, str]) -> None:
    """Check that the directory exists, or the dataset and a place for its records. Raises ConfigProblem."""
    if params.path:
        share_operations.check_directory(params.path)
        return
    if not shared_datasets.list_mountpoints(host.run, PathSet([params.subject])):
        error = ConfigProblem(
            _describe_unmounted(params), msg("check its name, and add the resource of its pool to the share's needs")
        )
        # The next import would mount a dataset that was only unmounted.
        is_missing = not zfs.has_dataset(host.run, params.subject)
        raise rate(error, FailsBecauseOf(params.subject) if is_missing else NextStart.FAILS_HERE)
    directory = clients_directory(with_clients_directory(host, params))
    if not directory:
        raise ConfigProblem(_describe_no_records(params), _name_clients_directory())
    if not os.path.isdir(os.path.dirname(directory)):
        error = ConfigProblem(
            msg("there is no directory {path} for the NFSv4 client records", path=os.path.dirname(directory)),
            msg("correct clients, or add the resource of its file system to the share's needs"),
        )
        raise rate(error, FailsBecauseOf(os.path.dirname(directory)))


def _describe_unmounted(params: Params) -> str:
    return msg("no file system of {dataset} is mounted", dataset=params.dataset)


def _describe_no_records(params: Params) -> str:
    return msg("{dataset} is not mounted, so the NFSv4 client records have no place", dataset=params.dataset)


def _name_clients_directory() -> str:
    return msg("mount it, or set clients to {name} in another file system of the pool", name=CLIENTS_DIR_NAME)


def with_clients_directory(host: Host, params: Params) -> Params:
    """Fill in the default of `clients` for a dataset, if that is mounted. Raises CommandFailed."""
    if params.clients or not params.dataset:
        return params
    mountpoint = shared_datasets.find_mountpoint(host.run, params.dataset)
    if mountpoint is None:
        return params
    return params._replace(clients=ClientsDirectory(f"{mountpoint}/{CLIENTS_DIR_NAME}"))


def share_directory(host: Host, path: str, options: str) -> None:
    """Share a directory. NFS can nest with SMB only if it is shared first, so the cluster's SMB shares are redone.

    Raises NestedShare if another share conflicts, ShareUnchanged, CommandFailed.
    """
    try:
        shares.share(host.run, "nfs", path, options=options)
        return
    except shares.NestedShare:
        nested = smb_server_state.nested_shares(host.run, path)
        if not nested:
            raise
    with contextlib.ExitStack() as afterwards:
        for smb_share in nested:
            shares.unshare(host.run, "smb", smb_share.path)
            afterwards.callback(shares.share, host.run, "smb", smb_share.path, smb_share.name, smb_share.options)
        shares.share(host.run, "nfs", path, options=options)


def has_different_options(listed: str, wanted: str) -> bool:
    """Return whether two option lists differ, ignoring the default sec=sys that the share table adds."""
    return bool(({*listed.split(",")} ^ {*wanted.split(",")}) - {"sec=sys"})


def restore_clients(host: Host, params: Params) -> bool:
    """Copy the saved client records that this host's server does not have. Return whether there were any."""
    result = host.run(
        Report([SHELL, "-c", RESTORE_CLIENTS_SCRIPT, "sundog", clients_directory(params), OLD_STATE_DIR, STATE_DIR]),
        timeout_s=COPY_TIMEOUT_S,
    )
    if not result.ok:
        log(
            f"sundog: NFSv4 clients of {params.subject} will lose their locks: "
            f"{result.last_line or 'the client records cannot be read'}"
        )
    return bool(result.out.strip())


def clients_directory(params: Params) -> str:
    """Return the directory of the saved records. For a dataset, call `with_clients_directory` first."""
    return params.clients or params.defaults().get("clients", "")


def list_records(directory: str) -> set[str]:
    try:
        return set(os.listdir(directory))
    except OSError:
        return set()


def has_missed_grace(host: Host, params: Params, saved: set[str]) -> bool:
    """Return whether the server has old records of the arriving clients, but no longer lets them reclaim.

    Every copy has all records of its host, so another group may have brought these long ago. The server does not delete
    them at the end of its grace period (nfs4_state.c, rfs4_ss_chkclid). Raises CommandFailed.
    """
    if saved.isdisjoint(list_records(OLD_STATE_DIR)) or clients_directory(params) in _list_restored():
        return False
    # Restoring many shares may itself take longer than the limit. Each further share would then restart the server.
    with contextlib.suppress(OSError):
        if abs(time.time() - os.path.getmtime(_note_path(RESTORED_DIR, _RESTART_NOTE))) <= JOINS_GRACE_WITHIN_S:
            return False
    started_at = smf.read_property(host.run, SERVER, "restarter/start_method_timestamp")
    return not started_at or abs(time.time() - float(started_at)) > JOINS_GRACE_WITHIN_S


def note_restored(params: Params) -> None:
    """Record that this host's server has the resource's client records. A failure is logged."""
    try:
        _write_note(RESTORED_DIR, params.subject, clients_directory(params))
    except OSError as error:
        log(f"sundog: NFSv4 clients of {params.subject} may lose their locks at the next move: {error}")


def _list_restored() -> list[str]:
    """Return the directories from which the started resources have restored their client records."""
    directories = []
    with contextlib.suppress(OSError):
        for name in os.listdir(RESTORED_DIR):
            with open(f"{RESTORED_DIR}/{name}", encoding="utf-8") as file:
                directories.append(file.read())
    return directories


def has_v4_clients() -> bool:
    """Return whether this host's server has a record of any NFSv4 client."""
    return bool(list_records(STATE_DIR) or list_records(OLD_STATE_DIR))


def note_dropped_locks(path: str) -> None:
    """Record that unsharing the directory may discard locks. A failure is logged, and must not fail the stop."""
    try:
        _write_note(UNSHARED_DIR, path)
    except OSError as error:
        log(f"sundog: NFSv4 clients of {path} will lose their locks if it is shared here again: {error}")


def has_dropped_locks(path: str) -> bool:
    """Return whether the server may still have clients whose locks it discarded when the directory was unshared."""
    return os.path.exists(_note_path(UNSHARED_DIR, path)) and has_v4_clients()


def _note_path(directory: str, subject: str) -> str:
    return f"{directory}/{hashlib.sha256(os.fsencode(subject)).hexdigest()}"


def _write_note(directory: str, subject: str, text: str = "") -> None:
    os.makedirs(directory, 0o700, exist_ok=True)
    with open(_note_path(directory, subject), "w", encoding="utf-8") as file:
        file.write(text)


def restart_server(host: Host, starting: Params | None = None) -> None:
    """Restart the server so that it reads the client records, and restore the temporary shares that its stop drops."""
    if not has_server_started(host.run):
        return
    cluster_paths = set(smf.read_property_of_instances(host.run, "sundog/path", INSTANCES).values())
    # The server's start restores the shares of the resources' datasets, unless their pool is exported in the meantime.
    datasets = shared_datasets.read_configured(host.run)
    by_zfs = shared_datasets.list_mountpoints(host.run, PathSet(datasets)) - cluster_paths if datasets else set()
    previous = [entry for entry in shares.list_shares() if entry.protocol == "nfs" and entry.path not in by_zfs]
    of_cluster = [entry for entry in previous if entry.path in cluster_paths]
    # A server that runs without one of these shares would tell its clients that their files are gone.
    with without_auto_enable(host.run) if of_cluster else contextlib.nullcontext():
        stop_server(host)
        # The stop has deleted the old records that the server read at its last start (nfs4_state.c, rfs4_ss_fini). The
        # import of another pool may start the server again before they are back.
        while _restore_all_clients(host, starting) and has_server_started(host.run):
            stop_server(host)
        restore_shares(host, of_cluster)
    share_operations.start_server(host, SERVER)
    # The host's own shares come last: the server restores the persistent ones, and share(8) would overwrite them.
    restore_shares(host, previous)
    with contextlib.suppress(OSError):
        _write_note(RESTORED_DIR, _RESTART_NOTE)


def _restore_all_clients(host: Host, starting: Params | None) -> bool:
    """Like `restore_clients`, also for the started resources, whose clients may not have reclaimed their locks yet."""
    others = (name for name in _list_restored() if name and not (starting and name == clients_directory(starting)))
    resources = [Params(SharedDirectory(os.path.dirname(name)), clients=ClientsDirectory(name)) for name in others]
    restored = [restore_clients(host, params) for params in (starting, *resources) if params is not None]
    return any(restored)


def restore_shares(host: Host, previous: list[shares.Share]) -> None:
    """Recreate the shares that are missing. A failure is logged, and blocks neither other shares nor the server."""
    present = _list_shared_paths()
    for entry in previous:
        if entry.path not in present:
            try:
                share_directory(host, entry.path, entry.options)
            except SundogError as error:
                log(f"sundog: cannot share {entry.path} again: {error}")


def _list_shared_paths() -> set[str]:
    return {entry.path for entry in shares.list_shares() if entry.protocol == "nfs"}


def stop(host: Host, params: Params) -> None:
    """Save the client records and unshare the directory. A dataset's shares end with its pool. Raises CommandFailed."""
    with share_lock():
        is_active = _is_restored(params) if params.dataset else params.path in _list_shared_paths()
        if is_active:
            error = _save_clients(host, params)
            if error:
                log(f"sundog: cannot save the NFSv4 client records of {params.subject}: {error}")
            if has_v4_clients():
                note_dropped_locks(params.subject)
            if params.path:
                shares.unshare(host.run, "nfs", params.path)
        with contextlib.suppress(OSError):
            os.unlink(_note_path(RESTORED_DIR, params.subject))


def can_stop_alone(params: Params) -> bool:
    return not params.dataset


def _is_restored(params: Params) -> bool:
    return os.path.exists(_note_path(RESTORED_DIR, params.subject))


def maintain_resource(host: Host, params: Params) -> str:
    """Save the current client records with the shared directory. Return an error message, or "" on success."""
    # Another share's start may be restarting the server, which deletes the old records for a moment.
    return "" if is_share_changing() else _save_clients(host, params)


def _save_clients(host: Host, params: Params) -> str:
    try:
        # A server that never got the saved records, or whose stop has deleted them, must not replace them with its own.
        if params.dataset and not (_is_restored(params) and has_server_started(host.run)):
            return ""
        directory = clients_directory(with_clients_directory(host, params))
        if not directory:
            return _describe_no_records(params)
        result = host.run(
            Report([SHELL, "-c", SAVE_CLIENTS_SCRIPT, "sundog", STATE_DIR, OLD_STATE_DIR, directory]),
            timeout_s=COPY_TIMEOUT_S,
        )
    except SundogError as error:
        return error.what
    return "" if result.ok else result.last_line or msg("the copy timed out")


def probe(host: Host, params: Params) -> State:
    was_changing = is_share_changing()
    if params.path:
        state = share_operations.check_share(host, "nfs", SERVER, params.path)
    else:
        state = check_dataset(host, params)
    if state.condition is not Condition.ONLINE and (was_changing or is_share_changing()):
        return State(Condition.UNKNOWN, msg("{detail} while another share starts or stops", detail=state.detail))
    return state


def check_dataset(host: Host, params: Params) -> State:
    """Check the server of a dataset's shares. ZFS is queried only if the server or all shares are missing.

    A missing share restarts nothing, because an operator may have removed it. The pool's check warns of it.
    """
    mountpoints = shared_datasets.list_mountpoints(host.run, PathSet([params.subject]))
    if not mountpoints:
        return State(Condition.OFFLINE, _describe_unmounted(params))
    server = service.probe(host, service.Params(Fmri(SERVER)))
    count = len(mountpoints & _list_shared_paths())
    is_running = server.condition is Condition.ONLINE
    if not (is_running and count) and not shared_datasets.list_shares(host.run, params.subject):
        warning = msg("no file system of {dataset} has the property sharenfs", dataset=params.dataset)
        return State(Condition.ONLINE, msg("nothing is shared"), warning=warning)
    if not is_running:
        return server
    detail = msg("shared file systems: {count}", count=count)
    if not count and not is_share_changing():
        outage = msg(
            "no file system of {dataset} is shared as sharenfs asks: run 'zfs share -a'", dataset=params.dataset
        )
        return server._replace(detail=detail).as_unavailable("not-listening", outage)
    if clients_directory(with_clients_directory(host, params)):
        return server._replace(detail=detail)
    return server._replace(detail=detail, warning=join(": ", (_describe_no_records(params), _name_clients_directory())))


def find_activity(host: Host, params: Params, known: Mapping[str, str]) -> Activity | None:
    """The shares of a dataset are no strays of their own: they exist only while its storage is active."""
    if not params.path or share_operations.find_share("nfs", params.path) is None:
        return None
    return Activity(msg("{path} is shared by NFS", path=params.path), f"unshare -F nfs {params.path}", adoptable=True)


def preflight(host: Host, params: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    return share_operations.server_problems(host, SERVER, "service/file-system/nfs") or _check_highest_version(host)


def _check_highest_version(host: Host) -> list[Problem]:
    """Warn of NFSv4.1 on illumos. Its server scope differs between hosts, so Linux clients reclaim no locks.

    Sources: nfs4x_srv.c, rfs4x_set_trunkinfo; and Linux's nfs4state.c, nfs4_reclaim_lease.
    """
    try:
        version = smf.read_property(host.run, SERVER, "nfs-props/server_versmax", current=True)
        if not version.startswith("4.") or version == "4.0" or is_solaris(host.run):
            return []
    except SundogError:
        return []  # the share works without this advice
    return [
        CodedProblem(
            "settings-invalid",
            msg("this host offers NFS version {version}, whose clients lose their locks at a move", version=version),
            "sharectl set -p server_versmax=4 nfs",
            is_latent=True,
        )
    ]

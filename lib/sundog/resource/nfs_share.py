"""Resource type nfs-share: a directory of the group that NFS clients mount.

The share starts after its file system and before its address. NFSv4 clients can reclaim their locks on another host
only if its server knows them and grants a grace period. The server's client records are in /var/nfs, so a copy is kept
with the shared directory. The next owner's server reads the records only when it starts (nfs4_state.c, rfs4_ss_init;
nfsd.c), so a running server is restarted. So is a server that shares the directory again: unsharing has discarded the
clients' locks (nfs_export.c, unexport), and only a grace period lets the clients reclaim them.
"""

import contextlib
import hashlib
import os
import shutil
from typing import Annotated, ContextManager, Mapping, NamedTuple, Optional

from sundog.config.fields import AbsPath, Fmri
from sundog.errors import SundogError
from sundog.kinds import Activity, Condition, Permit, Problem, State
from sundog.messages import msg
from sundog.resource import service
from sundog.resource.parts import host_dependencies, share_operations, smb_server_state
from sundog.resource.parts.share_operations import SharedDirectory, ShareOptions
from sundog.solaris import smf
from sundog.solaris.host import Host
from sundog.solaris.storage import shares
from sundog.system import lock
from sundog.system.log import log

TITLE = "NFS share"
EXAMPLE = "{type: nfs-share, path: /shop/files, options: 'rw=@10.0.0.0/24'}"
SINCE = 2
STARTING = msg("is being shared")
STOPPING = msg("is being unshared")

SERVER = "svc:/network/nfs/server:default"
INSTANCES = "svc:/system/sundog/resource/nfs-share:*"
SHELL = "/sbin/sh"
STATE_DIR = "/var/nfs/v4_state"
OLD_STATE_DIR = "/var/nfs/v4_oldstate"
CLIENTS_DIR_NAME = ".nfs-clients"
LOCK = "/var/run/sundog/nfs.lock"
#: Has a file for each directory that was unshared while the server had NFSv4 clients, until the server is restarted.
UNSHARED_DIR = "/var/run/sundog/nfs-unshared"
COPY_TIMEOUT_S = 20.0
#: Run as `sh -c SCRIPT sundog STATE OLD_STATE COPY`. The first two directories may be missing on a host without an
#: NFS server. During the grace period, a client that has not reconnected yet is only in OLD_STATE. Each client's file
#: has a unique name (rfs4_ss_clid).
SAVE_CLIENTS_SCRIPT = (
    'test -d "$1" && test -d "$2" || exit 0; test -d "$3" && '
    'test "$( (ls "$1"; ls "$2") | sort -u)" = "$(ls "$3")" && exit 0; rm -rf "$3.new"; mkdir -m 700 "$3.new" && '
    'for from in "$2" "$1"; do for one in "$from"/*; do test ! -f "$one" || cp -p "$one" "$3.new" || exit 1; done; '
    'done && rm -rf "$3" && mv "$3.new" "$3"'
)
#: Run as `sh -c SCRIPT sundog COPY OLD_STATE STATE`. A COPY directory that a client has created is ignored. After a
#: crash during a save, only COPY.new may exist.
RESTORE_CLIENTS_SCRIPT = (
    'test -d "$2" || exit 0; for from in "$1" "$1.new"; do test -O "$from" || continue; cd "$from" || exit 1; '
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
    path: Annotated[SharedDirectory, "the directory to share"]
    options: Annotated[Optional[ShareOptions], "options of share_nfs(8)", "read and write access for all clients"] = (
        None
    )
    clients: Annotated[
        Optional[ClientsDirectory],
        "the directory for the NFSv4 client records",
        "`.nfs-clients` in the shared directory",
    ] = None

    def defaults(self) -> Mapping[str, str]:
        return {"clients": f"{self.path}/{CLIENTS_DIR_NAME}"}


def in_smf(params: Params) -> Mapping[str, Mapping[str, str]]:
    """The stop of the server removes all shares, which clients must not see while their address is up."""
    return host_dependencies.stop_before(SERVER, host_dependencies.NAME_SERVICES)


def start(host: Host, params: Params, permit: Permit) -> None:
    """Restore the client records, share the directory and start the server.

    Raises ConfigProblem, CommandFailed, ServiceFailed.
    """
    check_start(host, params, {})  # before locking, so that a hung pool does not hold the lock
    with share_lock():
        # Do this even if the directory is shared: Solaris 11.4 stores a share in the pool, so after a crash the import
        # publishes it.
        if restore_clients(host, params) or has_dropped_locks(params.path):
            restart_server(host, params)
            shutil.rmtree(UNSHARED_DIR, ignore_errors=True)
        existing = share_operations.find_share("nfs", params.path)
        if existing is None or params.options and has_different_options(existing.options, params.options):
            share_directory(host, params.path, params.options or "")
        share_operations.start_server(host, SERVER)


def check_start(host: Host, params: Params, files: Mapping[str, str]) -> None:
    """Check that the directory exists. Raises ConfigProblem."""
    share_operations.check_directory(params.path)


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


def share_lock() -> ContextManager[bool]:
    """Return the lock that serialises changes of shares. SMF runs their methods in parallel, on one server."""
    return lock.exclusive_lock(LOCK, wait=True)


def is_share_changing() -> bool:
    """Return whether a share is being started or stopped."""
    return lock.is_locked(LOCK)


def restore_clients(host: Host, params: Params) -> bool:
    """Copy the saved client records that this host's server does not have. Return whether there were any."""
    result = host.run(
        [SHELL, "-c", RESTORE_CLIENTS_SCRIPT, "sundog", clients_directory(params), OLD_STATE_DIR, STATE_DIR],
        timeout_s=COPY_TIMEOUT_S,
    )
    if not result.ok:
        log(
            f"sundog: NFSv4 clients of {params.path} will lose their locks: "
            f"{result.last_line or 'the client records cannot be read'}"
        )
    return bool(result.out.strip())


def clients_directory(params: Params) -> str:
    return params.clients or params.defaults()["clients"]


def has_v4_clients() -> bool:
    """Return whether this host's server has a record of any NFSv4 client."""
    try:
        return bool(os.listdir(STATE_DIR) or os.listdir(OLD_STATE_DIR))
    except OSError:
        return False


def note_dropped_locks(path: str) -> None:
    """Record that unsharing the directory may discard locks. A failure is logged, and must not fail the stop."""
    try:
        os.makedirs(UNSHARED_DIR, 0o700, exist_ok=True)
        with open(_unshared_note(path), "w", encoding="utf-8"):
            pass
    except OSError as error:
        log(f"sundog: NFSv4 clients of {path} will lose their locks if it is shared here again: {error}")


def has_dropped_locks(path: str) -> bool:
    """Return whether the server may still have clients whose locks it discarded when the directory was unshared."""
    return os.path.exists(_unshared_note(path)) and has_v4_clients()


def _unshared_note(path: str) -> str:
    return f"{UNSHARED_DIR}/{hashlib.sha256(os.fsencode(path)).hexdigest()}"


def restart_server(host: Host, starting: Optional[Params] = None) -> None:
    """Restart the server so that it reads the client records, and restore the temporary shares that its stop drops."""
    server = service.Params(Fmri(SERVER))
    if smf.read_states(host.run, SERVER).get(SERVER, smf.InstanceState(smf.DISABLED, "-")).state != smf.ONLINE:
        return
    previous = [entry for entry in shares.list_shares() if entry.protocol == "nfs"]
    cluster_paths = smf.read_property_of_instances(host.run, "sundog/path", INSTANCES).values()
    service.stop(host, server)
    if starting is not None:
        # The stop has deleted the old records that the server read at its last start (nfs4_state.c, rfs4_ss_fini).
        restore_clients(host, starting)
    # A server that runs without a share would tell its clients that their files are gone.
    restore_shares(host, [entry for entry in previous if entry.path in cluster_paths])
    share_operations.start_server(host, SERVER)
    # The host's own shares come last: the server restores the persistent ones, and share(8) would overwrite them.
    restore_shares(host, previous)


def restore_shares(host: Host, previous: list[shares.Share]) -> None:
    """Recreate the shares that are missing. A failure is logged, and blocks neither other shares nor the server."""
    for entry in previous:
        if share_operations.find_share("nfs", entry.path) is None:
            try:
                share_directory(host, entry.path, entry.options)
            except SundogError as error:
                log(f"sundog: cannot share {entry.path} again: {error}")


def stop(host: Host, params: Params) -> None:
    """Save the client records and unshare the directory. Raises CommandFailed."""
    with share_lock():
        if share_operations.find_share("nfs", params.path) is None:
            return
        error = keep(host, params)
        if error:
            log(f"sundog: cannot save the NFSv4 client records of {params.path}: {error}")
        if has_v4_clients():
            note_dropped_locks(params.path)
        shares.unshare(host.run, "nfs", params.path)


def keep(host: Host, params: Params) -> str:
    """Save the current client records with the shared directory. Return an error message, or "" on success."""
    try:
        result = host.run(
            [SHELL, "-c", SAVE_CLIENTS_SCRIPT, "sundog", STATE_DIR, OLD_STATE_DIR, clients_directory(params)],
            timeout_s=COPY_TIMEOUT_S,
        )
    except SundogError as error:
        return error.what
    return "" if result.ok else result.last_line or msg("the copy timed out")


def probe(host: Host, params: Params) -> State:
    state = share_operations.check_share(host, "nfs", SERVER, params.path)
    if state.condition is not Condition.ONLINE and is_share_changing():
        return State(Condition.UNKNOWN, msg("{detail} while another share starts or stops", detail=state.detail))
    return state


def activity(host: Host, params: Params, known: Mapping[str, str]) -> Optional[Activity]:
    if share_operations.find_share("nfs", params.path) is None:
        return None
    return Activity(msg("{path} is shared by NFS", path=params.path), f"unshare -F nfs {params.path}", adoptable=True)


def preflight(host: Host, params: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    return share_operations.server_problems(host, SERVER, "service/file-system/nfs")

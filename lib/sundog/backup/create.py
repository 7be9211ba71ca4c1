"""Gathers the contents of a backup on this host, and writes its file."""

import contextlib
import grp
import os
import pwd
import stat
import time

from sundog import platforms
from sundog.atomic_files import write_atomically
from sundog.backup import envelope, included_files, ledger_and_vote_files, user_attr_rights
from sundog.backup.contents import CONSOLE, CREDENTIAL, KEY, SCRIPT, BackupContents, HostFile
from sundog.config.install import DIRECTORY, write_failure_hint
from sundog.config.model import Cluster
from sundog.errors import SundogError
from sundog.linux import mounts
from sundog.messages import msg, strerror
from sundog.net.key_files import load_key
from sundog.resource.parts._pool import first_import_after_restore, pool_keys
from sundog.resource.parts.local_storage import local_paths
from sundog.secret.store import SecretStore
from sundog.solaris.host import Host
from sundog.version import VERSION

MAX_FILE_BYTES = 4 << 20


class Omitted(Exception):
    """A file cannot be included in the backup. The message is the reason."""


def gather_contents(cluster: Cluster, author: str, host: Host) -> BackupContents:
    """Collect the contents of a backup.

    Raises SundogError if the cluster key, which a restore needs, cannot be included.
    """
    if not cluster.single or os.path.lexists(cluster.key_file):
        load_key(cluster.key_file)
    omitted: dict[str, str] = {}
    store = SecretStore()
    secrets = store.updates()
    for name in store.versions().keys() - secrets.keys():
        omitted[msg("secret {name}", name=name)] = msg(
            "its file is missing or was changed by hand; run 'sundog secret set' again"
        )
    managed = {store.path(name) for name, update in secrets.items() if update.value is not None}
    files = [file for file in _host_files(cluster, host, omitted) if file.path not in managed]
    if os.path.lexists(cluster.key_file) and not any(file.kind == KEY for file in files):
        raise SundogError(
            msg("the cluster key {key_file} cannot be included", key_file=cluster.key_file),
            msg("keep it in {directory}", directory=DIRECTORY),
            omitted.get(cluster.key_file),
        )
    pools = _pools(cluster, omitted)
    _note_other_software(cluster, omitted)
    return BackupContents(
        cluster=cluster.name,
        host=os.uname().nodename.split(".")[0],
        author=author,
        release=VERSION,
        time=time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()),
        source=cluster.source,
        files=dict(cluster.files),
        host_files=tuple(files),
        secrets=secrets,
        rights=user_attr_rights.read_rights(),
        pools=pools,
        omitted=omitted,
    )


def _host_files(cluster: Cluster, host: Host, omitted: dict[str, str]) -> list[HostFile]:
    console = ""
    with contextlib.suppress(Omitted):
        console = _read(included_files.CONSOLE_SETTINGS, CONSOLE).data.decode("utf-8-sig", "replace")
    named = included_files.referenced_files(cluster, console)
    is_run = included_files.command_paths(cluster)
    optional = {
        included_files.CONSOLE_SETTINGS,
        *included_files.CONSOLE_CERTIFICATE,
        *included_files.CONSOLE_STATE,
        os.path.normpath(cluster.key_file),
    }
    # Check this before opening any file, because a file on a suspended pool or a dead server would block forever.
    local = set(_local_paths(host, list(named)))
    files = []
    for path, kind in named.items():
        # An argument of a command is included only if it turns out to be a script.
        is_argument = kind == SCRIPT and not is_run[path]
        try:
            if path not in local or not _local_paths(host, [os.path.realpath(path)]):
                raise Omitted(msg("it is not on this host's own storage"))
            if path in optional and not os.path.lexists(path):
                continue
            if path == included_files.CONSOLE_TOKENS:
                raise Omitted(msg("a restore would bring back revoked tokens; create the tokens again afterwards"))
            # Skip the system's own programs silently. A script in a system directory may be the operator's, so it is
            # reported.
            if kind == SCRIPT and included_files.is_system(path) and not (_first_bytes(path) or b"").startswith(b"#!"):
                continue
            file = _read(path, kind)
        except Omitted as reason:
            if not is_argument:
                omitted[path] = str(reason)
            continue
        if not is_argument or file.data.startswith(b"#!"):
            files.append(file)
    return files


def _local_paths(host: Host, paths: list[str]) -> list[str]:
    if platforms.current() is platforms.LINUX:
        return mounts.local_paths(paths)
    return local_paths(host, paths)


def _read(path: str, kind: str) -> HostFile:
    if included_files.is_system(path) or included_files.is_system(os.path.realpath(os.path.dirname(path))):
        raise Omitted(msg("it is in a system directory; install it from a package"))
    try:
        # A link that the console's account has made must not lead root to another file.
        is_state = path in included_files.CONSOLE_STATE
        status = os.stat(path, follow_symlinks=not is_state)
        if not stat.S_ISREG(status.st_mode) or (is_state and status.st_nlink > 1):
            raise Omitted(msg("it is not a regular file"))
        with open(path, "rb") as file:
            if is_state and not os.path.samestat(status, os.fstat(file.fileno())):
                raise Omitted(msg("it was replaced during the backup"))
            data = file.read(MAX_FILE_BYTES + 1)
    except FileNotFoundError:
        raise Omitted(msg("it does not exist on this host")) from None
    except OSError as error:
        raise Omitted(strerror(error)) from None
    if data.startswith(b"\x7fELF"):
        raise Omitted(msg("it is a compiled program; install it before a restore"))
    if len(data) > MAX_FILE_BYTES:
        raise Omitted(msg("it is larger than {max_file_bytes} MiB", max_file_bytes=MAX_FILE_BYTES >> 20))
    owner, group = _names(status)
    mode = status.st_mode & 0o777
    if kind in (KEY, CREDENTIAL):
        mode &= 0o700
    return HostFile(path, kind, mode, owner, group, data)


def _names(about: os.stat_result) -> tuple[str, str]:
    """Return the owner and group by name, because a reinstalled host may use different IDs."""
    owner = str(about.st_uid)
    group = str(about.st_gid)
    with contextlib.suppress(KeyError):
        owner = pwd.getpwuid(about.st_uid).pw_name
    with contextlib.suppress(KeyError):
        group = grp.getgrgid(about.st_gid).gr_name
    return owner, group


def _pools(cluster: Cluster, omitted: dict[str, str]) -> dict[str, str]:
    """Return the GUID of each configured pool, by name."""
    known: dict[str, str] = {}
    with contextlib.suppress(SundogError):
        ledger = ledger_and_vote_files.stored_ledger()
        for entry in ledger.groups.values() if ledger is not None else ():
            known.update(entry.identities)
    pending = first_import_after_restore.pending_pools()
    pools = {}
    for group in cluster.groups.values():
        for pool in group.pools:
            pools[pool] = known.get(f"pool {pool}") or pending.get(pool, "")
            if not pools[pool]:
                omitted[msg("the GUID of pool {pool}", pool=pool)] = msg("this host has not seen its group online yet")
            for path in known.get(pool_keys.identity_key(pool), "").split():
                omitted[path] = msg("it is an encryption key of pool {pool}; keep a copy elsewhere", pool=pool)
    return pools


def _note_other_software(cluster: Cluster, omitted: dict[str, str]) -> None:
    for group in cluster.groups.values():
        for resource in (candidate for candidate in group.resources if candidate.exclusive_names("service")):
            service = msg(
                "the {manager} service of {group}.{resource}",
                manager=platforms.current().manager_name,
                group=group.name,
                resource=resource.name,
            )
            omitted[service] = msg("install it before a restore")
    if os.path.exists(f"{DIRECTORY}/witness.yaml"):
        omitted[f"{DIRECTORY}/witness.yaml"] = msg("a witness is not restored; set it up again")


def check_target(path: str) -> None:
    """Check that `path` can be written, and is new or an earlier backup. Raises SundogError."""
    directory = os.path.dirname(os.path.abspath(path))
    if not os.path.isdir(directory):
        raise SundogError(
            msg("the directory {directory} does not exist", directory=directory), msg("create it, or name another file")
        )
    if os.path.lexists(path) and _first_bytes(path) not in (envelope.MAGIC, b""):
        raise SundogError(msg("{path} exists and is not a Sundog backup", path=path), msg("name another file"))


def _first_bytes(path: str) -> bytes | None:
    """Return the first bytes of a regular file, or None for anything else."""
    with contextlib.suppress(OSError):
        if stat.S_ISREG(os.lstat(path).st_mode):
            with open(path, "rb") as file:
                return file.read(len(envelope.MAGIC))
    return None


def write_file(path: str, raw: bytes) -> None:
    """Write the backup atomically with mode 0600. Raises SundogError."""
    directory = os.path.dirname(os.path.abspath(path))
    try:
        write_atomically(path, raw)
    except OSError as error:
        raise SundogError(
            msg("{path}: {error}", path=path, error=strerror(error)), write_failure_hint(directory)
        ) from None

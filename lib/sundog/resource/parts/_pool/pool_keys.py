"""Loads the keys of a pool's encrypted datasets. An import may silently leave them locked.

A key file must exist on every host. A key that is entered at a prompt is not loaded at a start. The parameter `pool`
may also be the top of a replicated dataset tree.
"""

import os
from collections.abc import Callable, Iterator, Mapping

from sundog.kinds import Problem
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts import exec_program_checks
from sundog.resource.parts._pool import key_digests
from sundog.resource.parts.local_storage import local_paths
from sundog.solaris.host import Host
from sundog.solaris.storage import encryption_keys, mnttab, zpool
from sundog.solaris.storage.dataset_trees import describe_tree, is_in_tree
from sundog.system.log import log
from sundog.system.run import CommandFailed

FILE_SCHEME = "file://"
#: The file systems of each pool that were mounted at the last call of `has_new_mounts`.
_seen_mounts: dict[str, set[str]] = {}


def identity_key(pool: str) -> str:
    """Return the key under which the ledger records the key files. Like programs, they must exist on every host."""
    return exec_program_checks.identity_key(f"keys of {'dataset' if '/' in pool else 'pool'} {pool}")


def load_keys(host: Host, pool: str, is_wanted: Callable[[str], bool] = bool) -> bool:
    """Load the missing keys that need no prompt, and return whether there were any. Raises CommandFailed."""
    loaded, locked = encryption_keys.load_missing_keys(host.run, pool, is_wanted)
    for key in locked:
        log(encryption_keys.describe_locked(key))
    return bool(loaded)


def key_file_identities(host: Host, pool: str) -> dict[str, str]:
    """Return the ledger entries that describe the key files on the host's own disks, if the pool uses encryption.

    Raises CommandFailed.
    """
    if not zpool.has_encryption(host.run, pool.partition("/")[0]):
        return key_digests.describe_files(pool, ())
    keys = [key for key in encryption_keys.list_keys(host.run, pool) if key.place.startswith(FILE_SCHEME)]
    # A zone could name any file, and thus make every standby unready.
    paths = [key.place.removeprefix(FILE_SCHEME) for key in keys if not key.is_zoned]
    local = local_paths(host, list(dict.fromkeys(paths)))
    listed = [path for path in local if " " not in path]
    return {identity_key(pool): " ".join(listed), **key_digests.describe_files(pool, listed)}


def has_new_mounts(host: Host, pool: str) -> bool:
    """Return whether a file system has been mounted since the last call. It may be new, and have its own key file.

    This shares its command with the probe, and touches no disk.
    """
    try:
        mounts = mnttab.list_mounts(host.run)
    except CommandFailed:
        return False
    mounted = {mount.source for mount in mounts if mount.source.startswith(pool) and is_in_tree(mount.source, pool)}
    before = _seen_mounts.get(pool, mounted)
    _seen_mounts[pool] = mounted
    return not mounted <= before


def key_file_problems(pool: str, known: Mapping[str, str]) -> Iterator[Problem]:
    """Yield a problem for each recorded key file that is missing, empty or different on this host."""
    paths = known.get(identity_key(pool), "").split()
    different = key_digests.find_different(pool, paths, known)
    for path in paths:
        is_doubtful = False
        if not os.path.exists(path):
            what = msg("this host has no {path}, an encryption key of {tree}", path=path, tree=describe_tree(pool))
        elif os.path.isfile(path) and not os.path.getsize(path):
            what = msg("{path}, an encryption key of {tree}, is empty", path=path, tree=describe_tree(pool))
        elif path in different:
            what = msg(
                "{path}, an encryption key of {tree}, differs from the owner's", path=path, tree=describe_tree(pool)
            )
            is_doubtful = True  # the owner's file may be the wrong one
        else:
            continue
        remedy = msg("copy it from the host that has the pool, and make it readable only by root")
        yield CodedProblem("key-unusable", what, remedy, is_doubtful=is_doubtful)

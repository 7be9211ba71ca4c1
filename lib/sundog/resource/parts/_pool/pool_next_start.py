"""Finds the changes to a running pool, or replicated dataset tree, that would harm its next start."""

import os
from collections.abc import Iterator, Sequence

from sundog.kinds import Problem
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts._pool import blocked_mounts, mount_record, zone_keys
from sundog.resource.parts._pool.pool_keys import FILE_SCHEME
from sundog.solaris.storage import encryption_keys, mnttab, zfs, zpool
from sundog.solaris.storage.encryption_keys import EncryptionKey
from sundog.system._answers import require_end
from sundog.system.run import Run

#: The errors of a key file's contents (libzfs_crypto.c).
_WRONG_KEY = ("Incorrect key", "too short", "too long", "Invalid hex")
#: For each dataset, the version of its key file that has unlocked it. A test of a passphrase is slow by design.
_verified: dict[str, tuple[object, ...]] = {}


def find_problems(run: Run, top: str) -> list[Problem]:
    """Raises CommandFailed."""
    problems = blocked_mounts.review_mounts(run, top, mount_record.list_expected(top))
    if zpool.has_encryption(run, top.partition("/")[0]):
        keys = encryption_keys.list_keys(run, top)
        problems += _check_keys(run, top, keys)
        problems += zone_keys.find_problems(run, top, keys)
    return problems


def _check_keys(run: Run, top: str, keys: Sequence[EncryptionKey]) -> Iterator[Problem]:
    """Check the loaded keys of the host. The health check reports a dataset that is locked now."""
    on_request = {dataset.name for dataset in zfs.list_file_systems(run, top) if dataset.noauto and dataset.name != top}
    places = {key.name: key.place for key in keys}
    for key in keys:
        is_inherited = key.is_solaris and places.get(key.name.rpartition("/")[0]) == key.place
        if key.is_zoned or key.status != "available" or is_inherited:
            continue
        if key.place == "prompt" and key.name not in on_request:
            yield CodedProblem(
                "key-unusable",
                msg("the key of {dataset} needs a prompt, so a start leaves it locked", dataset=key.name),
                msg("keep the key in a file on every node, or set canmount=noauto if that is intended"),
            )
        elif key.place.startswith(FILE_SCHEME) and (defect := _find_defect(run, key)):
            yield CodedProblem(
                "key-unusable", defect, msg("restore the key file while the key is loaded, or change the key")
            )


def _find_defect(run: Run, key: EncryptionKey) -> str:
    path = key.place.removeprefix(FILE_SCHEME)
    try:
        status = os.stat(path)
    except (FileNotFoundError, NotADirectoryError):
        return msg("{path}, the key file of {dataset}, does not exist", path=path, dataset=key.name)
    if not os.path.isfile(path):
        return ""
    holder = blocked_mounts.find_holder(mnttab.list_mounts(run), os.path.realpath(path))
    if holder.kind == "zfs" and holder.source == key.name:
        return msg("{path}, the key file of {dataset}, is in that dataset itself", path=path, dataset=key.name)
    if not status.st_size or not _is_right_key(run, key, (path, status.st_ino, status.st_ctime_ns)):
        return msg("{path} does not hold the key of {dataset}", path=path, dataset=key.name)
    return ""


def _is_right_key(run: Run, key: EncryptionKey, version: tuple[object, ...]) -> bool:
    """`zfs load-key -n` tests a key that is loaded too. Solaris has no such test."""
    if key.is_solaris or _verified.get(key.name) == version:
        return True
    result = run([zfs.ZFS, "load-key", "-n", key.name], timeout_s=zfs.QUERY_TIMEOUT_S)
    if result.ok:
        _verified[key.name] = version
    return not any(phrase in require_end(result).said for phrase in _WRONG_KEY)

"""Caches on which disks this host has seen each pool, so that an import need not scan all disks.

Each pool has a directory of symbolic links, named by its GUID, because `zpool import -d` accepts only a directory on
illumos (zpool_find_import_impl). If a disk is missing there, the import falls back to a scan of all disks.
"""

import contextlib
import os
import re
import time
from collections.abc import Iterable, Sequence

from sundog.solaris.storage.path_sets import PathSet
from sundog.solaris.storage.zpool import ZPOOL, ImportablePool, parse_pools, parse_working_disks
from sundog.system.run import Run

CACHE_DIRECTORY = "/var/sundog/pools"
BLOCK_DEVICES = "/dev/dsk"
RAW_DEVICES = "/dev/rdsk"
QUERY_TIMEOUT_S = 60.0
MOUNTS_MAX_AGE_S = 600.0
#: A directory that has not been verified for this long is not used. Another host may have replaced disks since then, so
#: the only link left for a mirror may lead to a removed disk with old data.
LINKS_MAX_AGE_S = 1800.0
_SLICE = re.compile(r"[sp]\d+$")


def link_directory(guid: str) -> str:
    """Return the directory of links to a pool's disks, or "" if this host has not recently seen the complete pool."""
    path = f"{CACHE_DIRECTORY}/{guid}"
    return path if guid and _list_directory(path) and _age_s(path) < LINKS_MAX_AGE_S else ""


def record_disks(pool: ImportablePool) -> None:
    """Record the disks of a healthy pool. Errors are ignored, because this is only a cache.

    A pool is ONLINE with a dead cache device, which the next import would wait for.
    """
    if not pool.guid or not pool.disks or pool.other_devices or pool.state != "ONLINE":
        return
    with contextlib.suppress(OSError):
        write_links(pool.guid, map(_with_slice, pool.working_disks))


def write_links(guid: str, disks: Iterable[str]) -> str:
    """Make the pool's directory hold links to exactly these devices, and return its path. Raises OSError."""
    path = f"{CACHE_DIRECTORY}/{guid}"
    wanted = set(disks)
    known = set(_list_directory(path))
    if known != wanted:
        os.makedirs(path, 0o700, exist_ok=True)
        for name in known - wanted:
            os.unlink(f"{path}/{name}")
        for name in wanted - known:
            os.symlink(f"{BLOCK_DEVICES}/{name}", f"{path}/{name}")
    os.utime(path)
    return path


def linked_devices(path: str) -> list[str]:
    """Return the names of the devices in a pool's directory."""
    return _list_directory(path)


def raw_paths(disk: str) -> list[str]:
    """Return the paths that may hold the labels of the device that zpool calls `disk`.

    A bootable whole disk has its labels in slice 1.
    """
    if disk.startswith("/") and not disk.startswith((f"{CACHE_DIRECTORY}/", f"{BLOCK_DEVICES}/")):
        return [disk]
    name = disk.rpartition("/")[2]
    return [f"{RAW_DEVICES}/{name}"] if _SLICE.search(name) else [f"{RAW_DEVICES}/{name}s0", f"{RAW_DEVICES}/{name}s1"]


def _with_slice(disk: str) -> str:
    """Return the device name with its slice, which zpool omits for a whole disk."""
    return disk if _SLICE.search(disk) else f"{disk}s0"


def last_raw_devices(pool: str) -> Sequence[str]:
    """Return the raw devices of an imported pool as ZFS last reported them, for reads that bypass ZFS."""
    return [f"{RAW_DEVICES}/{name}" for name in _read_lines(f"{CACHE_DIRECTORY}/{pool}.disks")]


def forget_raw_devices(pool: str) -> None:
    """Forget the raw devices of a pool, because the record does not apply to a new import."""
    with contextlib.suppress(OSError):
        os.unlink(f"{CACHE_DIRECTORY}/{pool}.disks")


def record_given_up(pool: str, epoch: int | None) -> None:
    """Tell the coordinator that the start in this epoch takes missing devices out of the pool. None withdraws that."""
    path = f"{CACHE_DIRECTORY}/{pool}.given-up"
    with contextlib.suppress(OSError):
        if epoch is None:
            os.unlink(path)
        else:
            _write_lines(path, [str(epoch)])


def has_given_up(pool: str, epoch: int) -> bool:
    return _read_lines(f"{CACHE_DIRECTORY}/{pool}.given-up") == [str(epoch)]


def mark_imported(guid: str) -> None:
    """Record that a pool was imported through the links.

    ZFS names its disks by the links until `record_imported_disks` runs.
    """
    with contextlib.suppress(OSError), open(f"{CACHE_DIRECTORY}/{guid}.imported", "w", encoding="ascii"):
        pass


def record_imported_disks(run: Run, pool: str, guid: str) -> None:
    """Record the disks of an imported pool, and make ZFS use their usual names, such as c0t5d0.

    `zpool status` looks up a disk's name again if the old path does not lead to its device ID (libzfs_pool.c,
    zpool_vdev_name), so the links are moved away during that command. The kernel keeps the disks open meanwhile.
    """
    marker = f"{CACHE_DIRECTORY}/{guid}.imported"
    path = f"{CACHE_DIRECTORY}/{guid}"
    uses_link_names = os.path.exists(marker)
    if uses_link_names:
        _move_links(path, f"{path}.aside")
    try:
        result = run([ZPOOL, "status", pool], timeout_s=QUERY_TIMEOUT_S)
    finally:
        if uses_link_names:
            _move_links(f"{path}.aside", path)
    if not result.ok:
        return
    with contextlib.suppress(OSError):
        if uses_link_names:
            os.unlink(marker)
        _write_lines(f"{CACHE_DIRECTORY}/{pool}.disks", map(_with_slice, parse_working_disks(result.out)))
    for listed in parse_pools(result.out)[:1]:
        record_disks(listed._replace(guid=guid))


def recorded_mounts(guid: str) -> Sequence[str]:
    """Return the recorded mount points of a pool on this host. Of nested mount points, only the topmost is listed."""
    return _read_lines(f"{CACHE_DIRECTORY}/{guid}.mounts")


def is_mount_record_stale(guid: str) -> bool:
    return _age_s(f"{CACHE_DIRECTORY}/{guid}.mounts") > MOUNTS_MAX_AGE_S


def record_mounts(guid: str, mountpoints: Iterable[str]) -> None:
    """Record the topmost mount points of a pool."""
    places = set(mountpoints)
    parents = PathSet(places)
    topmost = sorted(place for place in places if not parents.has_ancestor_of(place))
    if guid:
        with contextlib.suppress(OSError):
            _write_lines(f"{CACHE_DIRECTORY}/{guid}.mounts", topmost)


def is_below(path: str, parent: str) -> bool:
    """Return whether the path `path` is `parent` or lies below it."""
    return f"{path}/".startswith(f"{parent.rstrip('/')}/")


def _list_directory(path: str) -> list[str]:
    try:
        return sorted(os.listdir(path))
    except OSError:
        return []


def _age_s(path: str) -> float:
    """Return the age of a file, or infinity if it is missing or its time lies in the future."""
    try:
        age_s = time.time() - os.stat(path).st_mtime
    except OSError:
        return float("inf")
    return age_s if age_s >= 0 else float("inf")


def _read_lines(path: str) -> list[str]:
    try:
        with open(path, encoding="utf-8") as file:
            return file.read().splitlines()
    except OSError:
        return []


def _write_lines(path: str, lines: Iterable[str]) -> None:
    os.makedirs(CACHE_DIRECTORY, 0o700, exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write("".join(f"{line}\n" for line in lines))


def _move_links(path: str, new_path: str) -> None:
    """Rename a directory of links, if it exists. Replace one that a killed or a concurrent process has left there."""
    with contextlib.suppress(OSError):
        if os.path.isdir(path):
            for name in _list_directory(new_path):
                os.unlink(f"{new_path}/{name}")
            os.rename(path, new_path)

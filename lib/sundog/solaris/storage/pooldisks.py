"""Where this host has seen the disks of each pool, so that an import need not read all the disks that there are.

A folder of symbolic links for each pool, by its GUID, since `zpool import -d` takes nothing but a folder on illumos
(zpool_find_import_impl). What is missing there is found by the search of all disks.
"""

import contextlib
import os
import re
import time
from typing import Iterable, Sequence

from sundog.solaris.run import Run
from sundog.solaris.storage.zpool import ZPOOL, Importable, listing, serving

FOLDER = "/var/sundog/pools"
DISKS = "/dev/dsk"
RAW = "/dev/rdsk"
LOOK_S = 60.0
MOUNTS_EACH_S = 600.0
#: A folder that nobody has found right for so long is not searched. Another host may have replaced disks since, and of
#: a mirror it may name none but one that was left behind, with old data.
FRESH_S = 1800.0
_SLICE = re.compile(r"[sp]\d+$")


def folder(guid: str) -> str:
    """The links to a pool's disks; "" if this host has not seen it whole lately."""
    path = f"{FOLDER}/{guid}"
    return path if guid and _names(path) and _age_s(path) < FRESH_S else ""


def note(pool: Importable) -> None:
    """Keep where its disks are. Nothing is lost if that fails."""
    if not pool.guid or not pool.disks or pool.others or pool.state != "ONLINE":
        return
    with contextlib.suppress(OSError):
        link(pool.guid, map(_slice, pool.disks))


def link(guid: str, disks: Iterable[str]) -> str:
    """Make the pool's folder hold just these devices, and return it. Raises OSError."""
    path = f"{FOLDER}/{guid}"
    wanted = set(disks)
    known = set(_names(path))
    if known != wanted:
        os.makedirs(path, 0o700, exist_ok=True)
        for name in known - wanted:
            os.unlink(f"{path}/{name}")
        for name in wanted - known:
            os.symlink(f"{DISKS}/{name}", f"{path}/{name}")
    os.utime(path)
    return path


def linked(path: str) -> list[str]:
    """The devices in a pool's folder."""
    return _names(path)


def raw_paths(disk: str) -> list[str]:
    """Where the labels of a device may be that zpool calls so. A whole disk has them in slice 1 if it can boot."""
    if disk.startswith("/") and not disk.startswith((f"{FOLDER}/", f"{DISKS}/")):
        return [disk]
    name = disk.rpartition("/")[2]
    return [f"{RAW}/{name}"] if _SLICE.search(name) else [f"{RAW}/{name}s0", f"{RAW}/{name}s1"]


def _slice(disk: str) -> str:
    """Of a disk that it has as a whole zpool leaves out the slice."""
    return disk if _SLICE.search(disk) else f"{disk}s0"


def raw(pool: str) -> Sequence[str]:
    """The disks on which an imported pool was when ZFS answered last, for reading them past ZFS."""
    return [f"{RAW}/{name}" for name in _lines(f"{FOLDER}/{pool}.disks")]


def forget(pool: str) -> None:
    """It is imported anew: on which disks it was before says nothing."""
    with contextlib.suppress(OSError):
        os.unlink(f"{FOLDER}/{pool}.disks")


def imported(guid: str) -> None:
    """It has been imported by the links, so ZFS calls its disks by them until `note_imported` has been."""
    with contextlib.suppress(OSError), open(f"{FOLDER}/{guid}.imported", "w", encoding="ascii"):
        pass


def note_imported(run: Run, pool: str, guid: str) -> None:
    """Keep where the disks of an imported pool are, and have ZFS call them as an operator does: c0t5d0.

    `zpool status` looks up the name of a disk anew when there is none of its device id at its old one (libzfs_pool.c,
    zpool_vdev_name). The kernel keeps the disks open meanwhile.
    """
    mark = f"{FOLDER}/{guid}.imported"
    path = f"{FOLDER}/{guid}"
    renames = os.path.exists(mark)
    if renames:
        _rename(path, f"{path}.aside")
    try:
        done = run([ZPOOL, "status", pool], timeout_s=LOOK_S)
    finally:
        if renames:
            _rename(f"{path}.aside", path)
    if not done.ok:
        return
    with contextlib.suppress(OSError):
        if renames:
            os.unlink(mark)
        _write(f"{FOLDER}/{pool}.disks", map(_slice, serving(done.out)))
    for one in listing(done.out)[:1]:
        note(one._replace(guid=guid))


def mounts(guid: str) -> Sequence[str]:
    """Where the pool was mounted on this host; only the uppermost of places below one another."""
    return _lines(f"{FOLDER}/{guid}.mounts")


def mounts_are_old(guid: str) -> bool:
    return _age_s(f"{FOLDER}/{guid}.mounts") > MOUNTS_EACH_S


def note_mounts(guid: str, places: Iterable[str]) -> None:
    upper: list[str] = []
    for place in sorted(places):
        if not any(is_below(place, one) for one in upper):
            upper.append(place)
    if guid:
        with contextlib.suppress(OSError):
            _write(f"{FOLDER}/{guid}.mounts", upper)


def is_below(place: str, other: str) -> bool:
    """Is one place within the other, or the same?"""
    return f"{place}/".startswith(f"{other.rstrip('/')}/")


def _names(path: str) -> list[str]:
    try:
        return sorted(os.listdir(path))
    except OSError:
        return []


def _age_s(path: str) -> float:
    """Without end where it is not there, or is of a clock that was wrong."""
    try:
        age_s = time.time() - os.stat(path).st_mtime
    except OSError:
        return float("inf")
    return age_s if age_s >= 0 else float("inf")


def _lines(path: str) -> list[str]:
    try:
        with open(path, encoding="utf-8") as file:
            return file.read().splitlines()
    except OSError:
        return []


def _write(path: str, lines: Iterable[str]) -> None:
    os.makedirs(FOLDER, 0o700, exist_ok=True)
    with open(path, "w", encoding="utf-8") as file:
        file.write("".join(f"{line}\n" for line in lines))


def _rename(path: str, other: str) -> None:
    with contextlib.suppress(OSError):
        os.rename(path, other)

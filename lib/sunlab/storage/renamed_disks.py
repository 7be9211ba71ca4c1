"""Gives a disk its name in /dev/dsk again, when `zpool status` finds that the path of its import is gone.

libzfs looks a working disk up by its device ID, and stores the new path (libzfs_pool.c, zpool_vdev_name). zfs-fuse has
no device IDs and keeps the old path, so the wrapper translates between the two until the export.
"""

from __future__ import annotations

import os

from sunlab.storage.devices import DISKS

TYPE_CHECKING = False
if TYPE_CHECKING:
    from collections.abc import Callable

RUN = "/var/run/renamed-disks"  # POOL,DISK is a link to the path that zfs-fuse has


def rename_in_status(text: str) -> str:
    """Rename the disks in the converted output of `zpool status`."""
    lines = []
    pool = ""
    for line in text.splitlines(True):
        path, state = [*line.split(), "", ""][:2]
        if path == "pool:":
            pool = state
        is_renamed = line.startswith("\t ") and path.startswith("/") and _rename(pool, path, state)
        lines.append(line.replace(path, os.path.basename(path).ljust(len(path))) if is_renamed else line)
    return "".join(lines)


def _rename(pool: str, path: str, state: str) -> bool:
    disk = os.path.basename(path)
    link = f"{RUN}/{pool},{disk}"
    if state in ("ONLINE", "DEGRADED") and not os.path.lexists(path) and os.path.exists(f"{DISKS}/{disk}"):
        try:
            os.makedirs(RUN, exist_ok=True)
            os.symlink(path, link)
        except OSError:
            pass  # it is renamed already, or the caller has no privilege to store the path
    return os.path.lexists(link)


def translate_arguments(command: str, args: list[str], read_status: Callable[[str], str]) -> list[str]:
    """Replace the paths of renamed disks by those that zfs-fuse has."""
    operands = [index for index, word in enumerate(args) if not word.startswith("-")]
    translated = list(args)
    for index in operands[1:2] if command in ("attach", "replace") else operands[1:]:
        pool = args[operands[0]]
        link = f"{RUN}/{pool},{args[index].removeprefix(DISKS + '/')}"
        if command not in ("create", "add") and os.path.islink(link) and os.readlink(link) in read_status(pool):
            translated[index] = os.readlink(link)
    return translated


def forget(pool: str) -> None:
    for name in os.listdir(RUN) if os.path.isdir(RUN) else ():
        if name.startswith(f"{pool},"):
            os.unlink(f"{RUN}/{name}")


def link_cached_disks(cache: str) -> list[str]:
    """Let a boot open the cached disks whose paths are gone, as the kernel does by device ID (vdev_disk.c).

    Return the links and directories that `remove_links` must remove once the pools are open.
    """
    import re  # imported late: only a boot needs it

    with open(cache, "rb") as file:
        paths = re.findall(rb"/\w[\w./]*/c\d+t\w+d\d+s\d+", file.read())
    created = []
    for path in map(os.fsdecode, paths):
        disk = f"{DISKS}/{os.path.basename(path)}"
        if os.path.lexists(path) or not os.path.exists(disk):
            continue
        parts = path.split("/")
        for directory in ("/".join(parts[:length]) for length in range(2, len(parts))):
            if not os.path.isdir(directory):
                os.mkdir(directory)
                created.append(directory)
        os.symlink(disk, path)
        created.append(path)
    return created


def remove_links(created: list[str]) -> None:
    for path in reversed(created):
        (os.unlink if os.path.islink(path) else os.rmdir)(path)

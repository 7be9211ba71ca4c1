"""The file systems of a node's pools, and which of them an import of illumos leaves unmounted (libzfs_mount.c)."""

from __future__ import annotations

import os

from sunlab.spawn import run

ZFS = "/usr/lib/sunlab/zfs-fuse/zfs"
COLUMNS = "name,mounted,canmount,zoned,sharenfs,sharesmb,mountpoint"


class Dataset:
    """A file system, from its line of `zfs list -H -o COLUMNS`."""

    def __init__(self, line: str) -> None:
        self.name, mounted, self.canmount, zoned, sharenfs, sharesmb, self.place = line.split("\t")
        self.mounted = mounted == "yes"
        self.automatic = self.canmount == "on" and zoned != "on" and self.place.startswith("/")
        self.protocols = [kind for kind, value in (("nfs", sharenfs), ("smb", sharesmb)) if value != "off"]


def listed(*operands: str) -> list[Dataset]:
    """Parents first."""
    _, said = run([ZFS, "list", "-H", "-t", "filesystem", "-o", COLUMNS, *operands])
    return [Dataset(line) for line in said.splitlines() if line.count("\t") == COLUMNS.count(",")]


def of_pool(pool: str) -> list[Dataset]:
    return listed("-r", pool)


def not_mounted_by_import(systems: list[Dataset]) -> list[Dataset]:
    """What zfs-fuse has mounted and illumos does not, the deepest first.

    illumos skips the descendants of a dataset with canmount=noauto, unless that is the pool's own (zfs_iter_cb), and
    every mount point below one that it could not mount (zfs_mount_task).
    """
    skipped = tuple(f"{one.name}/" for one in systems[1:] if one.canmount == "noauto")
    failed = tuple(
        f"{one.place}/" for one in systems if one.automatic and not one.mounted and not one.name.startswith(skipped)
    )
    extra = [one for one in systems if one.mounted and (one.name.startswith(skipped) or one.place.startswith(failed))]
    return sorted(extra, key=lambda one: one.place, reverse=True)


def remove_folders(unmounted: Dataset, systems: list[Dataset]) -> None:
    """Remove the empty folders that zfs-fuse has made for a mount point, up to the next mount point above it."""
    above = {one.place for one in systems if one is not unmounted}
    place = unmounted.place
    while place != "/" and place not in above:
        try:
            os.rmdir(place)
        except OSError:
            return
        place = os.path.dirname(place)

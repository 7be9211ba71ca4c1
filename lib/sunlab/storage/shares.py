"""What a node shares: /etc/dfs/sharetab (sharetab(5)), as share(8), zfs(8) and zpool(8) keep it. Nothing is served.

After libzfs_mount.c: an import shares all that has sharenfs and is mounted; an export unshares everything before it
unmounts anything, and does not share it again when it then fails.
"""
from __future__ import annotations

import os

from sunlab.spawn import run

TABLE = "/etc/dfs/sharetab"
ZFS = "/usr/lib/sunlab/zfs-fuse/zfs"


def rows() -> list[list[str]]:
    """Of each share: place, name, kind, options, description."""
    try:
        with open(TABLE) as file:
            return [line.rstrip("\n").split("\t") for line in file]
    except FileNotFoundError:
        return []


def write(table: list[list[str]]) -> None:
    os.makedirs(os.path.dirname(TABLE), exist_ok=True)
    with open(f"{TABLE}.new", "w") as file:
        file.writelines("\t".join(row) + "\n" for row in table)
    os.replace(f"{TABLE}.new", TABLE)


def shared() -> list[str]:
    """The places that are shared by NFS."""
    return [row[0] for row in rows() if row[2] == "nfs"]


def add(places: list[str]) -> None:
    """By NFS, as a property of ZFS has it."""
    there = shared()
    write([*rows(), *([place, "-", "nfs", "sec=sys,rw", ""] for place in places if place not in there)])


def wanted(*of: str) -> dict[str, str]:
    """Name -> place of the mounted file systems that are to be shared."""
    _, said = run([ZFS, "list", "-H", "-t", "filesystem", "-o", "name,sharenfs,mounted,mountpoint", *of])
    rows = [line.split("\t") for line in said.splitlines() if line.count("\t") == 3]
    return {name: place for name, share, mounted, place in rows if share != "off" and mounted == "yes"}


def share_pool(pool: str) -> None:
    found = wanted("-r", pool)
    if found:
        add([*dict.fromkeys(found.values())])


def unshare(places: list[str], kind: str = "") -> None:
    """From every protocol, or from one."""
    before = rows()
    kept = [row for row in before if row[0] not in places or kind not in ("", row[2])]
    if kept != before:
        write(kept)

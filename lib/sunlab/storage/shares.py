"""Maintains /etc/dfs/sharetab (sharetab(5)) for share(8), zfs(8) and zpool(8). No data is served.

As in libzfs_mount.c, an import shares every mounted file system that has sharenfs or sharesmb. An export unshares
everything before it unmounts anything, and does not restore the shares if it then fails.
"""

from __future__ import annotations

import fcntl
import os

from sunlab.storage.datasets import Dataset

TABLE = "/etc/dfs/sharetab"
LOCK = "/run/sunlab-sharetab.lock"


class LockedSharetab:
    """A context manager that locks sharetab, provides its rows for editing, and writes them on exit."""

    def __enter__(self) -> list[list[str]]:
        self.lock = os.open(LOCK, os.O_RDWR | os.O_CREAT, 0o600)
        fcntl.flock(self.lock, fcntl.LOCK_EX)
        self.rows = read_sharetab()
        return self.rows

    def __exit__(self, *_: object) -> None:
        if self.rows != read_sharetab():
            os.makedirs(os.path.dirname(TABLE), exist_ok=True)
            with open(f"{TABLE}.new", "w") as file:
                file.writelines("\t".join(row) + "\n" for row in self.rows)
            os.replace(f"{TABLE}.new", TABLE)
        os.close(self.lock)


def read_sharetab() -> list[list[str]]:
    """Return the path, name, protocol, options and description of each share."""
    try:
        with open(TABLE) as file:
            return [line.rstrip("\n").split("\t") for line in file]
    except FileNotFoundError:
        return []


def share_all(filesystems: list[Dataset]) -> None:
    """Share the mounted file systems according to their properties."""
    wanted = [(dataset.mountpoint, kind) for dataset in filesystems if dataset.mounted for kind in dataset.protocols]
    if not wanted:
        return
    with LockedSharetab() as table:
        existing = {(row[0], row[2]) for row in table}
        table += [
            [path, "-", kind, "sec=sys,rw" if kind == "nfs" else "-", ""]
            for path, kind in wanted
            if (path, kind) not in existing
        ]


def unshare(paths: list[str], kind: str = "") -> None:
    """Remove the shares of the paths, for the protocol `kind` or else for all protocols."""
    if any(row[0] in paths for row in read_sharetab()):
        with LockedSharetab() as table:
            table[:] = [row for row in table if row[0] not in paths or kind not in ("", row[2])]

"""What a node shares: /etc/dfs/sharetab (sharetab(5)), as share(8), zfs(8) and zpool(8) keep it. Nothing is served.

After libzfs_mount.c: an import shares all that has sharenfs or sharesmb and is mounted; an export unshares everything
before it unmounts anything, and does not share it again when it then fails.
"""

from __future__ import annotations

import fcntl
import os

from sunlab.storage.datasets import Dataset

TABLE = "/etc/dfs/sharetab"
LOCK = "/run/sunlab-sharetab.lock"


class Table:
    """The rows, for a change that no other command interleaves with; they are written at the end."""

    def __enter__(self) -> list[list[str]]:
        self.lock = os.open(LOCK, os.O_RDWR | os.O_CREAT, 0o600)
        fcntl.flock(self.lock, fcntl.LOCK_EX)
        self.rows = rows()
        return self.rows

    def __exit__(self, *_: object) -> None:
        if self.rows != rows():
            os.makedirs(os.path.dirname(TABLE), exist_ok=True)
            with open(f"{TABLE}.new", "w") as file:
                file.writelines("\t".join(row) + "\n" for row in self.rows)
            os.replace(f"{TABLE}.new", TABLE)
        os.close(self.lock)


def rows() -> list[list[str]]:
    """Of each share: place, name, kind, options, description."""
    try:
        with open(TABLE) as file:
            return [line.rstrip("\n").split("\t") for line in file]
    except FileNotFoundError:
        return []


def share_all(systems: list[Dataset]) -> None:
    """Share those that are mounted, as their properties say."""
    wanted = [(one.place, kind) for one in systems if one.mounted for kind in one.protocols]
    if not wanted:
        return
    with Table() as table:
        there = {(row[0], row[2]) for row in table}
        table += [
            [place, "-", kind, "sec=sys,rw" if kind == "nfs" else "-", ""]
            for place, kind in wanted
            if (place, kind) not in there
        ]


def unshare(places: list[str], kind: str = "") -> None:
    """From every protocol, or from one."""
    if any(row[0] in places for row in rows()):
        with Table() as table:
            table[:] = [row for row in table if row[0] not in places or kind not in ("", row[2])]

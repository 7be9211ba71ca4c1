"""Maintains /etc/dfs/sharetab (sharetab(5)) for share(8), zfs(8) and zpool(8).

As in libzfs_mount.c, an import shares every mounted file system that has sharenfs or sharesmb. An export unshares
everything before it unmounts anything, and does not restore the shares if it then fails. Each new NFS share
enables the server.
"""

from __future__ import annotations

import fcntl
import os

from sunlab.spawn import run
from sunlab.storage.datasets import Dataset

TABLE = "/etc/dfs/sharetab"
LOCK = "/run/sunlab-sharetab.lock"
#: Only a lab with `file-servers: true` has this file. In other labs, no data is served.
FILE_SERVER_METHOD = "/usr/lib/sunlab/file-server"
NFS_SERVER = "svc:/network/nfs/server:default"
SVCS = "/usr/bin/svcs"


class LockedSharetab:
    """A context manager that locks sharetab, provides its rows for editing, and publishes them on exit."""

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
        try:
            if has_file_servers():
                from sunlab.fileserver import nfs_server, smb_server

                nfs_server.reload(self.rows)
                smb_server.reload(self.rows)
        finally:
            os.close(self.lock)


def has_file_servers() -> bool:
    return os.path.exists(FILE_SERVER_METHOD)


def read_sharetab() -> list[list[str]]:
    """Return the path, name, protocol, options and description of each share."""
    try:
        with open(TABLE) as file:
            return [line.rstrip("\n").split("\t") for line in file]
    except FileNotFoundError:
        return []


def share_all(filesystems: list[Dataset]) -> None:
    """Share the mounted file systems according to their properties."""
    wanted = [(dataset, kind) for dataset in filesystems if dataset.mounted for kind in dataset.protocols]
    if not wanted:
        return
    with LockedSharetab() as table:
        existing = {(row[0], row[2]) for row in table}
        added = [
            [dataset.mountpoint, "-", kind, dataset.nfs_options if kind == "nfs" else "-", ""]
            for dataset, kind in wanted
            if (dataset.mountpoint, kind) not in existing
        ]
        table += added
    if any(row[2] == "nfs" for row in added):
        enable_nfs_server()


def enable_nfs_server() -> None:
    """Enable a disabled server until the next boot, and do not wait for it (libshare_nfs.c, nfs_enable_share).

    A test of ZFS alone has no SMF.
    """
    if not os.path.exists(SVCS) or run([SVCS, "-H", "-o", "state", NFS_SERVER])[1].strip() != "disabled":
        return
    if run(["/usr/bin/svcprop", "-c", "-p", "application/auto_enable", NFS_SERVER])[1].strip() != "false":
        run(["/usr/sbin/svcadm", "enable", "-t", NFS_SERVER])


def unshare(paths: list[str], kind: str = "") -> None:
    """Remove the shares of the paths, for the protocol `kind` or else for all protocols."""
    removed = set(paths)
    if any(row[0] in removed for row in read_sharetab()):
        with LockedSharetab() as table:
            table[:] = [row for row in table if row[0] not in removed or kind not in ("", row[2])]

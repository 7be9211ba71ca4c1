"""The SMF methods of the NFS and SMB servers in a lab with `file-servers: true`.

Usage: file-server nfs|smb start, or file-server nfs|smb stop CONTRACT.
"""

from __future__ import annotations

import shutil
import sys

from sunlab.fileserver import nfs_server, server_process, smb_server
from sunlab.storage import datasets, shares, smbserver

SMF_EXIT_ERR_FATAL = 95


def main(argv: list[str]) -> int:
    protocol, method, *contract = argv
    try:
        if method == "start":
            start(protocol)
        else:
            stop(protocol, "".join(contract))
    except server_process.ServerFailed as failure:
        sys.stderr.write(f"{failure}\n")
        return SMF_EXIT_ERR_FATAL
    return 0


def start(protocol: str) -> None:
    """Start a server. The NFS server first restores the shares of ZFS (cmd/fs.d/nfs/svc/nfs-server)."""
    if protocol == "nfs":
        shares.share_all(datasets.list_filesystems())
    with shares.LockedSharetab() as rows:
        (nfs_server.start if protocol == "nfs" else smb_server.start)(rows)


def stop(protocol: str, contract: str) -> None:
    """End a server, and then drop its shares. Only NFS also removes them from sharetab."""
    with shares.LockedSharetab() as rows:
        server_process.kill_contract(contract)
        if protocol == "nfs":
            nfs_server.delete_old_records()
            rows[:] = [row for row in rows if row[2] != "nfs"]
        else:
            shutil.rmtree(smbserver.SERVED, ignore_errors=True)

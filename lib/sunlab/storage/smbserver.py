"""The shares of an illumos node's SMB server, which sharetab(5) does not show (smb_share.c, libshare_smb.c).

The server loses its shares when it stops. Until then each share keeps its file system busy. unshare(8) removes a share
from the server by name, and it knows the name only if the share was stored with `share -p`.
"""

from __future__ import annotations

import os

#: This directory exists while svc:/network/smb/server runs. It has a symbolic link to the path of each share.
SERVED = "/run/smbsrv"
#: This directory has a file with the options of each share.
OPTIONS = "/run/smbsrv-options"
STORED = "/etc/sunlab-smb-shares"
BUILT_IN = ("ipc$", "c$", "vss$")


def add(name: str, path: str, options: str, persistent: bool) -> bool:
    """Add a share, unless its name is in use. Return False if the server is not running."""
    if persistent:
        os.makedirs(STORED, exist_ok=True)
        _link(STORED, name, path)
    if not os.path.isdir(SERVED):
        return False
    if name.lower() not in (*BUILT_IN, *_links(SERVED)):
        os.makedirs(OPTIONS, exist_ok=True)
        with open(f"{OPTIONS}/{name.lower()}", "w") as file:
            file.write(options)
        _link(SERVED, name, path)
    return True


def remove(path: str, persistent: bool) -> None:
    """Remove the path's stored shares from the server, and if `persistent` also from the store."""
    for name in [name for name, stored in _links(STORED).items() if stored == path]:
        if name in _links(SERVED):
            os.unlink(f"{SERVED}/{name}")
        if persistent:
            os.unlink(f"{STORED}/{name}")


def list_served() -> list[tuple[str, str, str]]:
    """Return the name, path and options of each share that the server has."""
    served = []
    for name, path in _links(SERVED).items():
        with open(f"{OPTIONS}/{name}") as file:
            served.append((name, path, file.read()))
    return served


def has_share_on(point: str, points: list[str]) -> bool:
    """Return whether the file system that is mounted on `point` has a share. `points` lists all mount points."""
    return any(
        max((other for other in points if f"{path}/".startswith(f"{other}/")), key=len, default="") == point
        for path in _links(SERVED).values()
    )


def _link(directory: str, name: str, path: str) -> None:
    if name.lower() not in _links(directory):
        os.symlink(path, f"{directory}/{name.lower()}")


def _links(directory: str) -> dict[str, str]:
    try:
        return {name: os.readlink(f"{directory}/{name}") for name in os.listdir(directory)}
    except FileNotFoundError:
        return {}

"""The shares that the SMB server of an illumos node has, which sharetab(5) does not tell (smb_share.c, libshare_smb.c).

The server forgets them when it stops. Each keeps its file system busy. unshare(8) removes a share from the server by
its name, and knows the name only of a share that was stored with `share -p`.
"""

from __future__ import annotations

import os

#: Exists while svc:/network/smb/server runs, and has a symbolic link to the folder for each share.
SERVED = "/run/smbsrv"
STORED = "/etc/sunlab-smb-shares"
BUILT_IN = ("ipc$", "c$", "vss$")


def add(name: str, place: str, persistent: bool) -> bool:
    """False if the server does not run. A name that it has already stays as it is."""
    if persistent:
        os.makedirs(STORED, exist_ok=True)
        _link(STORED, name, place)
    if not os.path.isdir(SERVED):
        return False
    if name.lower() not in BUILT_IN:
        _link(SERVED, name, place)
    return True


def remove(place: str, persistent: bool) -> None:
    for name in [name for name, stored in _links(STORED).items() if stored == place]:
        if name in _links(SERVED):
            os.unlink(f"{SERVED}/{name}")
        if persistent:
            os.unlink(f"{STORED}/{name}")


def holds(point: str, points: list[str]) -> bool:
    """Is a share on the file system that is mounted on `point`? `points`: all mount points."""
    return any(
        max((one for one in points if f"{place}/".startswith(f"{one}/")), key=len, default="") == point
        for place in _links(SERVED).values()
    )


def _link(folder: str, name: str, place: str) -> None:
    if name.lower() not in _links(folder):
        os.symlink(place, f"{folder}/{name.lower()}")


def _links(folder: str) -> dict[str, str]:
    try:
        return {name: os.readlink(f"{folder}/{name}") for name in os.listdir(folder)}
    except FileNotFoundError:
        return {}

"""mount of type zfs: a legacy file system is mounted where one says (manual_mount in zfs_main.c).

zfs(8) asks zfs-fuse by its socket to mount a file system; what is asked here is the same (zfsfuse_socket.h).
"""

from __future__ import annotations

import os
import struct
import sys

from sunlab.spawn import run

SOCKET = "/run/zfs/zfs_socket"
MOUNT = 6  # MOUNT_REQ of zfsfuse_cmdtype_t
REFUSED = """filesystem '{name}' cannot be mounted using 'mount -F zfs'
Use 'zfs set mountpoint={place}' instead.
If you must use 'mount -F zfs' or /etc/vfstab, use 'zfs set mountpoint=legacy'.
See zfs(8) for more information.
"""


def mount(name: str, place: str) -> int:
    status, said = run(["/usr/sbin/zfs", "get", "-H", "-o", "value", "mountpoint", name])
    if status:
        sys.stderr.write(said)
        return 1
    if said.strip() != "legacy":
        sys.stderr.write(REFUSED.format(name=name, place=place))
        return 1
    if os.listdir(place):
        sys.stderr.write(f"cannot mount '{name}': directory is not empty\n")
        return 1
    problem = ask(name, place)
    if problem:
        sys.stderr.write(f"mount failed: {os.strerror(problem)}\n")
    return 1 if problem else 0


def ask(name: str, place: str) -> int:
    """0 or an errno. Raises OSError."""
    import _socket

    server = _socket.socket(_socket.AF_UNIX, _socket.SOCK_STREAM)
    server.connect(SOCKET)
    spec = name.encode()
    where = place.encode()
    server.sendall(struct.pack("=i4xIIiI8x", MOUNT, len(spec), len(where), 0, 0) + spec + where)
    answer = server.recv(4)
    server.close()
    return int.from_bytes(answer, sys.byteorder)

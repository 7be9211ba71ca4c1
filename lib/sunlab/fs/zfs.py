"""mount for ZFS: mounts a legacy file system on the given mount point (manual_mount in zfs_main.c).

The module sends zfs-fuse the same mount request that zfs(8) sends through the socket (zfsfuse_socket.h).
"""

from __future__ import annotations

import errno
import os
import struct
import sys

from sunlab.spawn import run
from sunlab.storage._ioctl import SOCKET

MOUNT = 6  # MOUNT_REQ of zfsfuse_cmdtype_t
NOT_LEGACY_MESSAGE = """filesystem '{name}' cannot be mounted using 'mount -F zfs'
Use 'zfs set mountpoint={place}' instead.
If you must use 'mount -F zfs' or /etc/vfstab, use 'zfs set mountpoint=legacy'.
See zfs(8) for more information.
"""


def mount(name: str, place: str, overlay: bool = False) -> int:
    """Run `mount -F zfs`. Return the exit status. Unlike `zfs mount`, it accepts a directory that is not empty."""
    status, output = run(["/usr/sbin/zfs", "get", "-H", "-o", "value", "mountpoint", name])
    if status:
        sys.stderr.write(output)
        return 1
    if output.strip() != "legacy":
        sys.stderr.write(NOT_LEGACY_MESSAGE.format(name=name, place=place))
        return 1
    is_busy = os.path.ismount(place) and not overlay  # zfs_mount in zfs_vfsops.c
    error_number = errno.EBUSY if is_busy else request_mount(name, place)
    if error_number:
        sys.stderr.write(f"mount failed: {os.strerror(error_number)}\n")
    return 1 if error_number else 0


def request_mount(name: str, place: str) -> int:
    """Ask zfs-fuse to mount the file system. Return 0 or an errno. Raise OSError if zfs-fuse cannot be reached."""
    import _socket

    server = _socket.socket(_socket.AF_UNIX, _socket.SOCK_STREAM)
    server.connect(SOCKET)
    spec = name.encode()
    path = place.encode()
    options = b"nonempty"
    server.sendall(struct.pack("=i4xIIiI8x", MOUNT, len(spec), len(path), 0, len(options)) + spec + path + options)
    reply = server.recv(4)
    server.close()
    return int.from_bytes(reply, sys.byteorder)

"""Makes a node's Python behave like that of OmniOS or Solaris. python.c calls `adapt` before a program runs."""

import _socket
import fcntl
import os
import select
import sys
import time

from sunlab import platform

LINUX_ONLY = ((select, "epoll"), (time, "CLOCK_BOOTTIME"), (_socket, "AF_PACKET"), (_socket, "SO_PEERCRED"))
#: This file holds the seconds by which the node's clock is ahead. It affects only processes that start while it exists.
CLOCK_OFFSET = "/var/tmp/sunlab-clock"
_makedirs = os.makedirs
_uname = os.uname
_ioctl = fcntl.ioctl
_fsync = os.fsync
I_STR = 0x5308
DKIOCFLUSHWRITECACHE = 0x0422


def makedirs(name: str, mode: int = 0o777, exist_ok: bool = False) -> None:
    """Create directories like the patched os.makedirs of both systems, which also gives `mode` to the parents that it
    creates.
    """
    parent = os.path.dirname(os.path.normpath(name))
    if parent and not os.path.exists(parent):
        makedirs(parent, mode, True)
    _makedirs(name, mode, exist_ok)


def _is_disk(descriptor: int) -> bool:
    try:
        return os.readlink(f"/proc/self/fd/{descriptor}").startswith(("/dev/rdsk/", "/dev/dsk/"))
    except OSError:
        return False


def _fsync_like_specfs(descriptor: int) -> None:
    """Flush a file or a disk, but discard the error of a disk (specvnops.c, spec_fsync)."""
    try:
        _fsync(descriptor)
    except OSError:
        if not _is_disk(descriptor):
            raise


def ioctl(descriptor: int, request: int, *arguments: object) -> object:
    """Add the flush of a disk's cache, and the STREAMS request that aborts TCP connections."""
    if request == DKIOCFLUSHWRITECACHE and _is_disk(descriptor):
        _fsync(descriptor)
        return 0
    if request != I_STR:
        return _ioctl(descriptor, request, *arguments)  # type: ignore[call-overload]
    from sunlab.net import tcp_connections

    return tcp_connections.handle_ioctl(descriptor, *arguments)  # type: ignore[arg-type]


def adapt() -> None:
    here = platform.here()

    def uname() -> os.uname_result:
        linux = _uname()
        return os.uname_result((*linux[:3], here.version, linux.machine))

    vars(os)["uname"] = uname
    vars(sys)["platform"] = "sunos5"
    for module, name in LINUX_ONLY:
        delattr(module, name)
    vars(os)["makedirs"] = makedirs
    vars(os).update(fsync=_fsync_like_specfs, fdatasync=_fsync_like_specfs)
    vars(fcntl)["ioctl"] = ioctl
    if here.flock_is_fcntl:
        vars(fcntl)["flock"] = fcntl.lockf
    if os.path.exists(CLOCK_OFFSET):
        from sunlab.standin.clock import follow_offset

        follow_offset(CLOCK_OFFSET)

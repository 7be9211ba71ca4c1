"""The kernel's FUSE protocol over /dev/fuse, implemented without a library.

A request may be answered at any later time, so one thread can serve both a hung disk and a working one. Source:
linux/fuse.h, minor version 31, which all newer kernels support.
"""

from __future__ import annotations

import errno
import os
import struct

from sunlab import linux

LOOKUP = 1
FORGET = 2
GETATTR = 3
SETATTR = 4
READLINK = 5
SYMLINK = 6
MKNOD = 8
MKDIR = 9
UNLINK = 10
RMDIR = 11
RENAME = 12
LINK = 13
OPEN = 14
READ = 15
WRITE = 16
STATFS = 17
RELEASE = 18
FSYNC = 20
FLUSH = 25
INIT = 26
OPENDIR = 27
READDIR = 28
RELEASEDIR = 29
FSYNCDIR = 30
ACCESS = 34
CREATE = 35
INTERRUPT = 36
DESTROY = 38
BATCH_FORGET = 42
RENAME2 = 45
#: The kernel expects no reply to these requests.
NO_REPLY_OPCODES = (FORGET, BATCH_FORGET, INTERRUPT, DESTROY)
MAX_WRITE = 128 * 1024
#: The buffer for a read of /dev/fuse must hold the largest request and its headers.
READ_BUFFER_SIZE = MAX_WRITE + 4096
FOPEN_DIRECT_IO = 1
FOPEN_PARALLEL_DIRECT_WRITES = 64
ASYNC_READ = 1
BIG_WRITES = 1 << 5
ASYNC_DIO = 1 << 15
PARALLEL_DIROPS = 1 << 18
MAJOR = 7
MINOR = 31
HEADER = struct.Struct("<IIQQIIIHH")
REPLY_HEADER = struct.Struct("<IiQ")
ATTR = struct.Struct("<QQQQQQIIIIIIIIII")
IO = struct.Struct("<QQIIQII")


class UnmountedError(Exception):
    """The file system has been unmounted."""


class FuseRequest:
    """A request of the kernel: the operation `opcode` on the inode `node`, with its arguments in `body`."""

    def __init__(self, packet: bytes) -> None:
        (_, self.opcode, self.unique, self.node, self.uid, self.gid, self.pid, _, _) = HEADER.unpack_from(packet)
        self.body = packet[HEADER.size :]


class FuseMount:
    """The connection to the kernel for one mounted file system. `descriptor` is an open /dev/fuse."""

    def __init__(self, descriptor: int) -> None:
        self.descriptor = descriptor

    def receive(self) -> FuseRequest | None:
        """Return the next request, or None if the kernel has withdrawn it. Raise `UnmountedError` after an unmount."""
        try:
            packet = os.read(self.descriptor, READ_BUFFER_SIZE)
        except OSError as failure:
            if failure.errno in (errno.ENOENT, errno.EINTR, errno.EAGAIN):
                return None
            raise UnmountedError(failure.strerror) from failure
        if not packet:
            raise UnmountedError("end of file")
        return FuseRequest(packet)

    def answer(self, request: FuseRequest, body: bytes = b"", error: int = 0) -> None:
        """Reply to a request. `error` is an errno, or 0. It is harmless if the kernel has abandoned the request."""
        if request.opcode in NO_REPLY_OPCODES:
            return
        try:
            os.writev(self.descriptor, (REPLY_HEADER.pack(REPLY_HEADER.size + len(body), -error, request.unique), body))
        except OSError as failure:
            if failure.errno not in (errno.ENOENT, errno.ENODEV):
                raise

    def reply_to_init(self, request: FuseRequest, flags: int) -> None:
        """Reply to INIT, and enable those of `flags` that the kernel offers."""
        major, _, readahead, offered = struct.unpack_from("<IIII", request.body)
        if major != MAJOR:
            self.answer(request, error=errno.EPROTO)
            return
        body = struct.pack("<IIIIHHIIHHI", MAJOR, MINOR, readahead, offered & flags, 64, 48, MAX_WRITE, 1, 0, 0, 0)
        self.answer(request, body.ljust(64, b"\0"))


def mount_fuse(target: str, source: str, mode: int, kind: str = "fuse", options: str = "", flags: int = 0) -> int:
    """Mount a FUSE file system, and return its descriptor of /dev/fuse before the first request is answered.

    `mode` is the file type of the root. A root that is a regular file can be mounted on a file.
    """
    descriptor = os.open("/dev/fuse", os.O_RDWR | os.O_CLOEXEC)
    try:
        linux.mount(
            source,
            target,
            kind,
            flags,
            f"fd={descriptor},rootmode={mode:o},user_id=0,group_id=0,default_permissions,allow_other{options}",
        )
    except OSError:
        os.close(descriptor)
        raise
    return descriptor


def pack_attributes(status: os.stat_result, inode: int) -> bytes:
    """Return the struct fuse_attr for a file's status."""
    times = [int(moment) for moment in (status.st_atime, status.st_mtime, status.st_ctime)]
    nanoseconds = [moment % 1_000_000_000 for moment in (status.st_atime_ns, status.st_mtime_ns, status.st_ctime_ns)]
    return ATTR.pack(
        inode,
        status.st_size,
        status.st_blocks,
        *times,
        *nanoseconds,
        status.st_mode,
        status.st_nlink,
        status.st_uid,
        status.st_gid,
        0,
        status.st_blksize,
        0,
    )

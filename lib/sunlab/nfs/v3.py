"""Encodes the arguments and decodes the results of NFS version 3 and MOUNT version 3 (RFC 1813)."""

from __future__ import annotations

import errno
import stat
import struct

from sunlab.disks import fuse_protocol
from sunlab.nfs.xdr import Reader, long, numbers, opaque

PORTMAP = 100000
MOUNT = 100005
NFS = 100003
PORTMAP_PORT = 111
TCP = 6
GETPORT = 3
MNT = 1
UMNT = 3
GETATTR = 1
SETATTR = 2
LOOKUP = 3
READLINK = 5
READ = 6
WRITE = 7
CREATE = 8
MKDIR = 9
SYMLINK = 10
MKNOD = 11
REMOVE = 12
RMDIR = 13
RENAME = 14
LINK = 15
READDIR = 16
FSSTAT = 18
FILE_SYNC = 2
UNCHECKED = 0
GUARDED = 1
FILE_TYPES = {
    1: stat.S_IFREG,
    2: stat.S_IFDIR,
    3: stat.S_IFBLK,
    4: stat.S_IFCHR,
    5: stat.S_IFLNK,
    6: stat.S_IFSOCK,
    7: stat.S_IFIFO,
}
#: The NFS statuses whose numbers differ from the corresponding Linux errno.
ERRNOS = {
    63: errno.ENAMETOOLONG,
    66: errno.ENOTEMPTY,
    69: errno.EDQUOT,
    70: errno.ESTALE,
    71: errno.EREMOTE,
    10001: errno.ESTALE,
    10002: errno.EIO,
    10003: errno.EINVAL,
    10004: errno.EOPNOTSUPP,
    10005: errno.EIO,
    10006: errno.EIO,
    10007: errno.EINVAL,
    10008: errno.EAGAIN,
}
#: Bits of FUSE's SETATTR (linux/fuse.h).
MODE = 1
UID = 2
GID = 4
SIZE = 8
ATIME = 16
MTIME = 32
ATIME_NOW = 128
MTIME_NOW = 256
SETATTR_IN = struct.Struct("<IIQQQQQQIIIIIIII")


class Attributes:
    """The attributes of a file (fattr3)."""

    def __init__(self, reader: Reader) -> None:
        kind, mode, self.links, self.uid, self.gid = reader.take(">5I")
        self.size, self.used = reader.take(">2Q")
        self.device = reader.take(">2I")
        _, self.number = reader.take(">2Q")
        self.times = reader.take(">6I")
        self.mode = FILE_TYPES.get(kind, 0) | mode & 0o7777

    def fuse(self) -> bytes:
        """Return the attributes as a struct fuse_attr."""
        atime, atime_ns, mtime, mtime_ns, ctime, ctime_ns = self.times
        return fuse_protocol.ATTR.pack(
            self.number,
            self.size,
            -(-self.used // 512),
            atime,
            mtime,
            ctime,
            atime_ns,
            mtime_ns,
            ctime_ns,
            self.mode,
            self.links,
            self.uid,
            self.gid,
            self.device[0] << 8 | self.device[1] & 255,
            32768,
            0,
        )


def check_status(reader: Reader) -> Reader:
    """Read the status, and return the reader.

    Raise OSError with the corresponding errno unless the status is NFS3_OK.
    """
    status = reader.number()
    if status:
        raise OSError(ERRNOS.get(status, status), "the server says so")
    return reader


def read_post_op_attr(reader: Reader) -> Attributes | None:
    """Read a post_op_attr. Return None if the server sent no attributes."""
    return Attributes(reader) if reader.number() else None


def skip_wcc_data(reader: Reader) -> None:
    """Skip a wcc_data."""
    if reader.number():
        reader.take(">Q4I")
    read_post_op_attr(reader)


def read_created(reader: Reader) -> tuple[bytes | None, Attributes | None]:
    """Read the handle and the attributes from the result of CREATE, MKDIR, SYMLINK or MKNOD."""
    handle = reader.opaque() if reader.number() else None
    return handle, read_post_op_attr(reader)


def encode_sattr(
    mode: int | None = None,
    uid: int | None = None,
    gid: int | None = None,
    size: int | None = None,
    atime: bytes = b"",
    mtime: bytes = b"",
) -> bytes:
    """Encode a sattr3. The times are already encoded. An attribute that is omitted stays unchanged."""
    encoded = b"".join(numbers(0) if value is None else numbers(1, value) for value in (mode, uid, gid))
    encoded += numbers(0) if size is None else numbers(1) + long(size)
    return encoded + (atime or numbers(0)) + (mtime or numbers(0))


def encode_setattr_arguments(handle: bytes, body: bytes) -> bytes:
    """Convert the body of a FUSE SETATTR request to the arguments of the NFS procedure SETATTR."""
    (valid, _, _, size, _, atime, mtime, _, atime_ns, mtime_ns, _, mode, _, uid, gid, _) = SETATTR_IN.unpack_from(body)

    def time(bit: int, now: int, seconds: int, nanoseconds: int) -> bytes:
        if not valid & bit:
            return b""
        return numbers(1) if valid & now else numbers(2, seconds & 0xFFFFFFFF, nanoseconds)

    return (
        opaque(handle)
        + encode_sattr(
            mode & 0o7777 if valid & MODE else None,
            uid if valid & UID else None,
            gid if valid & GID else None,
            size if valid & SIZE else None,
            time(ATIME, ATIME_NOW, atime, atime_ns),
            time(MTIME, MTIME_NOW, mtime, mtime_ns),
        )
        + numbers(0)
    )


def read_directory_entries(reader: Reader) -> tuple[bytes, list[tuple[int, bytes, int]]]:
    """Read the result of READDIR. Return the cookie verifier, and the file ID, name and cookie of each entry."""
    read_post_op_attr(reader)
    verifier = reader.fixed(8)
    dirents = []
    while reader.number():
        number = reader.long()
        name = reader.opaque()
        dirents.append((number, name, reader.long()))
    return verifier, dirents


def pack_dirents(dirents: list[tuple[int, bytes, int]], max_size: int) -> bytes:
    """Encode as many entries as fit in `max_size` bytes, each as a struct fuse_dirent."""
    data = b""
    for number, name, cookie in dirents:
        entry = struct.pack("<QQII", number, cookie, len(name), 0) + name
        entry += bytes(-len(entry) % 8)
        if len(data) + len(entry) > max_size:
            break
        data += entry
    return data

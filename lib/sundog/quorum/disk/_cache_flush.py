"""Flushes the write cache of a disk, and reports a failure.

On illumos, fsync(3C) asks a disk to flush its cache, but discards the answer (specvnops.c, spec_fsync). The same
request as an ioctl returns it. On Linux, fsync(2) reports the error itself.
"""

import errno
import fcntl
import os
import stat
import sys

_IS_SUNOS = sys.platform.startswith("sunos")
#: From sys/dkio.h. A process passes NULL, and waits until the flush has ended.
DKIOCFLUSHWRITECACHE = 0x0422
#: sd and blkdev return ENOTSUP for a disk without the command. lofi, which writes synchronously, and the file systems
#: return ENOTTY. Another driver or file system may refuse an unknown request with EINVAL or ENOSYS.
_NOT_SUPPORTED = (errno.ENOTSUP, errno.ENOTTY, errno.EINVAL, errno.ENOSYS)


def flush_to_medium(fd: int) -> None:
    """Make the completed writes to a raw device, block device or file survive a power failure. Raises OSError."""
    if not _IS_SUNOS:
        os.fsync(fd)
        return
    if stat.S_ISBLK(os.fstat(fd).st_mode):
        os.fsync(fd)  # the ioctl does not write the pages that the kernel has cached
    try:
        fcntl.ioctl(fd, DKIOCFLUSHWRITECACHE, 0)
    except OSError as error:
        if error.errno not in _NOT_SUPPORTED:
            raise
        os.fsync(fd)  # for a file, and for a driver that takes the request only from the kernel

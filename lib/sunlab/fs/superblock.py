"""Reads the superblock of a UFS, which in the lab is an ext4 (Linux, Documentation/filesystems/ext4/super.rst).

The ext4 journal stands for the UFS log, and the flag for a clean unmount stands for fs_clean.
"""

from __future__ import annotations

import os
import struct

OFFSET = 1024
SIZE = 1024
MAGIC = 0xEF53
VALID = 1
ERRORS = 2
HAS_JOURNAL = 4
RECOVER = 4


class Superblock:
    """A decoded superblock. `state` is clean, logging, active or bad, as in printclean() of fsck_ufs."""

    def __init__(self, data: bytes) -> None:
        self.inodes: int = struct.unpack_from("<I", data, 0)[0]
        self.block_kb = (1024 << int(struct.unpack_from("<I", data, 24)[0])) // 1024
        state = struct.unpack_from("<H", data, 58)[0]
        compatible, incompatible = struct.unpack_from("<II", data, 92)
        self.last_mounted = data[136:200].split(b"\0")[0].decode(errors="replace")
        self.has_log = bool(compatible & HAS_JOURNAL)
        self.needs_log_replay = bool(incompatible & RECOVER)
        if state & ERRORS:
            self.state = "bad"
        elif self.has_log and (self.needs_log_replay or state & VALID):
            self.state = "logging"
        else:
            self.state = "clean" if state & VALID else "active"

    @property
    def is_mountable(self) -> bool:
        """Whether the file system may be mounted read/write (ufs_vfsops.c, mountfs())."""
        return self.state in ("clean", "logging")


def decode(data: bytes) -> Superblock | None:
    """Decode a superblock. Return None if the data is not that of a UFS."""
    if len(data) < SIZE or struct.unpack_from("<H", data, 56)[0] != MAGIC:
        return None
    return Superblock(data)


def read(device: str) -> Superblock | None:
    """Return the superblock of the device, or None if it has no UFS. Raise OSError if the device cannot be read."""
    descriptor = os.open(device, os.O_RDONLY | os.O_CLOEXEC)
    try:
        return decode(os.pread(descriptor, SIZE, OFFSET))
    finally:
        os.close(descriptor)

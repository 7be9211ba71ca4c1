"""fstyp(8): identifies the file system on a device as ufs or zfs. -a and -v are not modelled."""

from __future__ import annotations

import os
import sys

from sunlab.fs import superblock

USAGE = "Usage: fstyp [-av] <device>\n"
NO_MATCH = 1
CANNOT_OPEN = 7
IO_ERROR = 8
ERROR_MESSAGES = {NO_MATCH: "no matches", CANNOT_OPEN: "cannot open device", IO_ERROR: "I/O error"}
#: A pool's label has a name-value list 16 KiB into the disk, and the list's header gives its encoding (vdev_label.c).
#: The list contains the pool's state, which is 2 for a destroyed pool.
LABEL_OFFSET = 16 * 1024
LABEL_SIZE = 112 * 1024
STATE = b"\0\0\0\x05state\0\0\0\0\0\0\x08\0\0\0\x01\0\0\0\0\0\0\0"
DESTROYED = 2


def main(argv: list[str]) -> int:
    operands = [word for word in argv if not word.startswith("-")]
    letters = "".join(word[1:] for word in argv if word.startswith("-"))
    if len(operands) != 1 or set(letters) - set("av"):
        sys.stderr.write(USAGE)
        return 1
    if letters:
        sys.stderr.write(f"fstyp: sunlab: -{letters[0]} is not modelled in this lab\n")
        return 1
    status, name = identify(operands[0])
    if status:
        sys.stderr.write(f"unknown_fstyp ({ERROR_MESSAGES[status]})\n")
    else:
        sys.stdout.write(f"{name}\n")
    return status


def identify(device: str) -> tuple[int, str]:
    """Return the exit status and the type of the file system on the device."""
    try:
        descriptor = os.open(device, os.O_RDONLY)
    except OSError:
        return CANNOT_OPEN, ""
    try:
        if superblock.decode(os.pread(descriptor, superblock.SIZE, superblock.OFFSET)):
            return 0, "ufs"
        return (0, "zfs") if has_pool(os.pread(descriptor, LABEL_SIZE, LABEL_OFFSET)) else (NO_MATCH, "")
    except OSError:
        return IO_ERROR, ""
    finally:
        os.close(descriptor)


def has_pool(label: bytes) -> bool:
    """Return whether the label belongs to a pool that has not been destroyed."""
    offset = label.find(STATE)
    return label[:2] in (b"\1\0", b"\1\1") and offset >= 0 and label[offset + len(STATE)] != DESTROYED

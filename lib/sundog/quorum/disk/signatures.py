"""Identifies the contents of a raw partition by their on-disk signatures, so that no data is overwritten by accident.

Offsets are in bytes from the start of the slice. Sources: ZFS On-Disk Specification (Sun, 2006), chapter 1;
sys/fs/ufs_fs.h, sys/dklabel.h, sys/vtoc.h; UEFI 2.9, 5.3 (GPT); sys/dktp/fdisk.h; ECMA-119, section 8;
sys/fs/pc_label.h.
"""

import os
import re
import struct
from collections.abc import Callable
from typing import NamedTuple

from sundog.messages import msg

_SCANNED_BYTES = 512 * 1024  # covers two ZFS labels and every other signature
_SECTOR = 512

_UBERBLOCK = 0x00BAB10C
_UBERBLOCKS_AT = 128 * 1024
_UBERBLOCK_STEP = 1024
_ZFS_LABEL = 256 * 1024
_NVLIST_AT = 16 * 1024
_UFS_AT = 8192
_UFS_MAGIC_AT = 1372
_UFS_MAGICS = (0x00011954, 0x00DECADE)
_VTOC_MAGIC = 0xDABE
_VTOC_SANE = 0x600DDEEE
_SLICE = re.compile(r"(.*/c\d+(?:t\w+)?d\d+)s\d+")
_DESTROYED = 2


class PartitionContents(NamedTuple):
    """The contents of a partition. `kind` is the value that --force must name, and `text` is a description."""

    kind: str
    text: str


def detect_contents(device: str) -> PartitionContents | None:
    """Identify contents other than a Sundog label. Return None if the scanned area is blank. Raises OSError."""
    fd = os.open(device, os.O_RDONLY | os.O_CLOEXEC)
    try:
        head = os.pread(fd, _SCANNED_BYTES, 0)
        size = os.lseek(fd, 0, os.SEEK_END)
        tail = b"" if size < 2 * _ZFS_LABEL else os.pread(fd, _ZFS_LABEL, (size // _ZFS_LABEL - 1) * _ZFS_LABEL)
    finally:
        os.close(fd)
    for detect in _DETECTORS:
        contents = detect(head)
        if contents is not None:
            return contents
    # A pool's leading labels may have been overwritten, but its trailing labels still identify it.
    trailing = _detect_zfs_label(tail)
    if trailing is not None:
        return trailing
    return PartitionContents("unknown", msg("data with no known signature")) if head.strip(b"\0") else None


def find_whole_disk_pool(device: str) -> str:
    """Return the ZFS pool that owns the whole disk of this slice, or "" if none is found.

    ZFS writes its own label to such a disk. The only usable slice belongs to the pool: slice 0, or slice 1 after a boot
    loader (libzfs_pool.c, zpool_label_disk).
    """
    own = _SLICE.fullmatch(device)
    for other in (f"{own[1]}s0", f"{own[1]}s1") if own else ():
        raw = b"" if other == device else read_first_bytes(other, _ZFS_LABEL)
        pairs = raw[_NVLIST_AT:_UBERBLOCKS_AT]
        if (
            _detect_zfs_label(raw) is not None
            and _nvlist_number(pairs, b"state") != _DESTROYED
            and (_nvlist_number(pairs, b"whole_disk") == 1 or not read_first_bytes(device, 4096))
        ):
            return _nvlist_string(pairs, b"name") or msg("of an unknown name")
    return ""


def read_first_bytes(device: str, size: int) -> bytes:
    """Return the first `size` bytes of the device, or b"" if it is unreadable or empty."""
    try:
        fd = os.open(device, os.O_RDONLY | os.O_CLOEXEC)
    except OSError:
        return b""
    try:
        return os.pread(fd, size, 0)
    except OSError:
        return b""
    finally:
        os.close(fd)


def _detect_pool(raw: bytes) -> PartitionContents | None:
    return _detect_zfs_label(raw) or _detect_zfs_label(raw[_ZFS_LABEL:])


def _detect_zfs_label(raw: bytes) -> PartitionContents | None:
    """Detect a vdev label: 8 KiB blank, boot header, name-value pairs at 16 KiB, a ring of uberblocks at 128 KiB."""
    ring = range(_UBERBLOCKS_AT, min(_ZFS_LABEL, len(raw)) - 8, _UBERBLOCK_STEP)
    if not any(
        _UBERBLOCK in struct.unpack("<Q", raw[at : at + 8]) + struct.unpack(">Q", raw[at : at + 8]) for at in ring
    ):
        return None
    name = _nvlist_string(raw[_NVLIST_AT:_UBERBLOCKS_AT], b"name")
    return PartitionContents(
        "zfs", msg("a device of the ZFS pool {pool}", pool=name) if name else msg("a device of a ZFS pool")
    )


def _nvlist_string(raw: bytes, key: bytes) -> str:
    """Return the string `key` of an XDR name-value list (nvpair: size, decoded size, name, type 9, 1, string)."""
    value = _nvlist_value(raw, key, 9)
    length = struct.unpack_from(">I", value)[0] if len(value) >= 4 else 0
    return value[4 : 4 + min(length, 256)].decode("utf-8", "replace")


def _nvlist_number(raw: bytes, key: bytes) -> int:
    """Return the 64-bit number `key` (type 8), or -1 if it is absent."""
    value = _nvlist_value(raw, key, 8)
    return int(struct.unpack_from(">Q", value)[0]) if len(value) >= 8 else -1


def _nvlist_value(raw: bytes, key: bytes, kind: int) -> bytes:
    """Return the bytes that follow the header of the pair `key`."""
    mark = struct.pack(">I", len(key)) + key.ljust(-(-len(key) // 4) * 4, b"\0") + struct.pack(">II", kind, 1)
    at = raw.find(mark)
    return b"" if at < 0 else raw[at + len(mark) :]


def _detect_ufs(raw: bytes) -> PartitionContents | None:
    """Detect the superblock in sector 16. Its magic number is near the end, in the byte order of the creating host."""
    magic = raw[_UFS_AT + _UFS_MAGIC_AT : _UFS_AT + _UFS_MAGIC_AT + 4]
    known = [struct.pack(order + "I", number) for number in _UFS_MAGICS for order in "<>"]
    return PartitionContents("ufs", msg("a UFS file system")) if magic in known else None


def _detect_efi(raw: bytes) -> PartitionContents | None:
    at = next((at for at in (_SECTOR, 4096) if raw[at : at + 8] == b"EFI PART"), None)
    return (
        None
        if at is None
        else PartitionContents("efi", msg("an EFI (GPT) label: this is a whole disk, not a slice of it"))
    )


def _detect_vtoc(raw: bytes) -> PartitionContents | None:
    """Detect a VTOC label, which is in sector 0 of a SPARC disk and in sector 1 of an x86 Solaris partition."""
    for at in (0, _SECTOR):
        sector = raw[at : at + _SECTOR]
        for order in "<>":
            if (
                len(sector) == _SECTOR
                and struct.unpack_from(order + "H", sector, 508)[0] == _VTOC_MAGIC
                and _has_valid_checksum(sector)
            ):
                return PartitionContents("vtoc", msg("a disk's VTOC label: the slice begins where the disk does"))
            if len(sector) == _SECTOR and struct.unpack_from(order + "I", sector, 12)[0] == _VTOC_SANE:
                return PartitionContents("vtoc", msg("a disk's VTOC label: the slice begins where the disk does"))
    return None


def _has_valid_checksum(sector: bytes) -> bool:
    """Return whether the XOR of the sector's 16-bit words is zero, as the VTOC checksum requires."""
    total = 0
    for (word,) in struct.iter_unpack(">H", sector):
        total ^= word
    return total == 0


def _detect_pcfs(raw: bytes) -> PartitionContents | None:
    fat = raw[54:57] == b"FAT" or raw[82:87] == b"FAT32"
    return PartitionContents("pcfs", msg("a PC (FAT) file system")) if fat and raw[510:512] == b"\x55\xaa" else None


def _detect_fdisk(raw: bytes) -> PartitionContents | None:
    return (
        PartitionContents("fdisk", msg("an fdisk partition table: this is a whole disk"))
        if raw[510:512] == b"\x55\xaa"
        else None
    )


def _detect_hsfs(raw: bytes) -> PartitionContents | None:
    return (
        PartitionContents("hsfs", msg("a High Sierra (ISO 9660) file system")) if raw[32769:32774] == b"CD001" else None
    )


# The order matters: a pool or file system in a slice at the start of the disk also contains the disk's own label.
_DETECTORS: tuple[Callable[[bytes], PartitionContents | None], ...] = (
    _detect_pool,
    _detect_ufs,
    _detect_hsfs,
    _detect_efi,
    _detect_vtoc,
    _detect_pcfs,
    _detect_fdisk,
)

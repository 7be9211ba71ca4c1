"""Reads the mount table with getextmntent(3C), which gets each field separately from the kernel (mntvnops.c)."""

import ctypes
from functools import cache
from typing import Any

MNTTAB = b"/etc/mnttab"
_END_OF_TABLE = -1


class MountEntry(ctypes.Structure):
    """struct extmnttab."""

    _fields_ = (
        *((name, ctypes.c_char_p) for name in ("source", "place", "kind", "options", "time")),
        *((name, ctypes.c_uint) for name in ("major", "minor")),
    )


@cache
def load_libc() -> Any:
    libc = ctypes.CDLL("libc.so.1")
    libc.fopen.restype = ctypes.c_void_p
    return libc


def read_mount_entries(libc: Any) -> list[list[str]]:
    """Return the source, mount point, type and options of each mount, or nothing if the table cannot be read."""
    file = ctypes.c_void_p(libc.fopen(MNTTAB, b"r"))
    if not file:
        return []
    entry = MountEntry()
    entries = []
    try:
        while (status := libc.getextmntent(file, ctypes.byref(entry), ctypes.c_size_t(ctypes.sizeof(entry)))) == 0:
            fields = (entry.source, entry.place, entry.kind, entry.options)
            entries.append([(field or b"").decode("utf-8", "replace") for field in fields])
    finally:
        libc.fclose(file)
    return entries if status == _END_OF_TABLE else []

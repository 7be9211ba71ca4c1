"""Rules for the values of a dataset with zoned=on, which the root of a zone chooses (zfs_ioctl.c, zfs_dozonecheck)."""

from collections.abc import Iterable

#: The longest component of a mount point, in bytes (zfs_namecheck.c, mountpoint_namecheck), and the longest path.
MAX_COMPONENT_BYTES = 255
MAX_PATH_BYTES = 1023


def find_zoned(settings: Iterable[tuple[str, str]]) -> set[str]:
    """Return the datasets of zones, given each dataset's name and value of `zoned`, parents first.

    A volume shows "-", and belongs to the zone of its parent.
    """
    zoned = set()
    for name, value in settings:
        if value == "on" or value != "off" and name.rpartition("/")[0] in zoned:
            zoned.add(name)
    return zoned


def is_valid_mountpoint(value: str) -> bool:
    """Return whether `zfs set` accepts the value. Only that command checks it, and the kernel stores any text."""
    path = value.encode(errors="replace")
    is_short = len(path) <= MAX_PATH_BYTES and all(len(part) <= MAX_COMPONENT_BYTES for part in path.split(b"/"))
    return value in ("legacy", "none") or value.startswith("/") and is_short

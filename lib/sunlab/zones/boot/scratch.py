"""`zoneadm mount`: mounts a zone's file systems under ZONEPATH/lu/a without starting any process (Z_MNT_UPDATE)."""

from __future__ import annotations

import os

from sunlab import linux
from sunlab.zones.config import ZoneConfig


def mount_point(zonepath: str) -> str:
    return f"{zonepath}/lu/a"


def mount(zonepath: str, zone_config: ZoneConfig) -> None:
    """Mount the zone's root and its `fs` resources. Raises OSError."""
    top = mount_point(zonepath)
    os.makedirs(top, mode=0o755, exist_ok=True)
    linux.mount(f"{zonepath}/root", top, flags=linux.MS_BIND)
    for resource in zone_config.resources_of_kind("fs"):
        target = f"{top}{resource.get('dir')}"
        os.makedirs(target, exist_ok=True)
        linux.mount(resource.get("special"), target, flags=linux.MS_BIND)


def unmount(zonepath: str) -> None:
    """Unmount the zone's file systems. Raises OSError if one is in use."""
    top = mount_point(zonepath)
    with open("/proc/self/mounts") as file:
        points = [line.split(" ")[1].replace("\\040", " ") for line in file]
    for point in reversed([path for path in points if path == top or path.startswith(f"{top}/")]):
        linux.umount(point)
    for directory in (top, os.path.dirname(top)):
        if os.path.isdir(directory):
            os.rmdir(directory)

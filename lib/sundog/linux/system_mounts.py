"""Tells the paths on the system's own file systems from those on storage that a resource may mount."""

import re
from collections.abc import Sequence

MOUNT_TABLE = "/proc/self/mounts"
_SYSTEM_MOUNT_POINTS = ("/", "/usr")


def list_mounts() -> list[list[str]]:
    """Return the source, mount point and type of each mount."""
    with open(MOUNT_TABLE, encoding="utf-8", errors="surrogateescape") as file:
        rows = [line.split(" ")[:3] for line in file]
    return [[re.sub(r"\\([0-7]{3})", lambda code: chr(int(code[1], 8)), field) for field in row] for row in rows]


def select_system_paths(paths: Sequence[str]) -> list[str]:
    """Return the paths that are on / or /usr. It accesses none of them, because their storage may hang."""
    mount_points = {point for _, point, _ in list_mounts()}
    others = tuple(f"{point}/" for point in mount_points.difference(_SYSTEM_MOUNT_POINTS))
    return [path for path in paths if not f"{path}/".startswith(others)]

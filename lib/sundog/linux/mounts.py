"""Tells which paths are on this host's own storage, from the kernel's table of mounts. No file system is accessed."""

import re
from collections.abc import Sequence
from pathlib import Path

MOUNTS = "/proc/self/mounts"
#: File systems that depend on a server or on a process, so that an access may block forever.
_REMOTE = ("nfs", "cifs", "smb", "ceph", "9p", "afs", "lustre", "gfs2", "ocfs2", "autofs", "fuse.")


def local_paths(paths: Sequence[str]) -> list[str]:
    """Return the paths that are not on a file server. Raises OSError."""
    kinds = {}
    for line in Path(MOUNTS).read_text(encoding="utf-8", errors="surrogateescape").splitlines():
        _, place, kind = line.split(" ")[:3]
        # A later mount hides an earlier one. The kernel writes a space as \040.
        kinds[re.sub(r"\\([0-7]{3})", lambda match: chr(int(match[1], 8)), place).rstrip("/") + "/"] = kind

    def kind_of(path: str) -> str:
        return kinds.get(max((place for place in kinds if f"{path}/".startswith(place)), key=len, default=""), "")

    return [path for path in paths if not kind_of(path).startswith(_REMOTE)]

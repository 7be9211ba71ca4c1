"""Inspects and clears the directory on which a ZFS file system is to be mounted, which must be empty."""

import contextlib
import os
import stat
from collections.abc import Set as AbstractSet

#: OmniOS writes this log below the zonepath when it boots without the zone's pool, as every host does that crashed
#: while it ran the zone (svc-zones, sysboot; omniosorg/pkg5, shared/log.ksh).
ZONE_BOOT_LOG = "/log/zone.log"


def list_contents(mountpoint: str, mounted: AbstractSet[str]) -> list[str]:
    """Return the relative paths in a directory, except empty directories, zone boot logs and other mounts."""
    entries: list[str] = []
    for path, directories, files in os.walk(mountpoint):
        directories[:] = sorted(name for name in directories if os.path.join(path, name) not in mounted)
        links = [name for name in directories if os.path.islink(os.path.join(path, name))]
        entries += [
            os.path.relpath(os.path.join(path, name), mountpoint)
            for name in sorted([*files, *links])
            if not os.path.join(path, name).endswith(ZONE_BOOT_LOG)
        ]
        if len(entries) > 100:
            break
    return entries


def clear_mountpoint(mountpoint: str) -> None:
    """Remove zone boot logs and empty directories from a mount point that contains nothing else."""
    if _has_link_of_user(mountpoint):
        return
    for path, _, files in os.walk(mountpoint, topdown=False):
        for boot_log in [name for name in files if os.path.join(path, name).endswith(ZONE_BOOT_LOG)]:
            os.unlink(os.path.join(path, boot_log))
        if path != mountpoint:
            with contextlib.suppress(OSError):
                os.rmdir(path)


def _has_link_of_user(path: str) -> bool:
    """A user who owns a directory of the parent file system can put a link in the place of a mount point."""
    while path != os.path.dirname(path):
        with contextlib.suppress(OSError):
            status = os.lstat(path)
            if stat.S_ISLNK(status.st_mode) and status.st_uid:
                return True
        path = os.path.dirname(path)
    return False

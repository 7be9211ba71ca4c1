"""Tells the paths on a host's own storage from those that move with a group."""

from collections.abc import Sequence

from sundog import platforms
from sundog.solaris.host import Host
from sundog.solaris.storage import mnttab
from sundog.solaris.storage.path_sets import list_enclosing

LOCAL_FSTYPES = ("ufs", "tmpfs", "dev", "devfs")


def local_paths(host: Host, paths: Sequence[str]) -> list[str]:
    """Return the paths that are on the host's own storage. Raises CommandFailed.

    This excludes paths on a pool other than the root pool, which may move too, on a file server, or on a file system
    that a resource mounts.
    """
    if not paths:
        return []
    if platforms.current() is platforms.LINUX:
        from sundog.linux.system_mounts import select_system_paths

        return select_system_paths(paths)
    mounts = mnttab.list_mounts(host.run)

    def containing_mount(path: str) -> tuple[str, str, str]:
        """Return the mount point, type and pool of the file system that contains the path."""
        enclosing = list_enclosing(path)
        ancestors = [mount for mount in mounts if mount.place == "/" or mount.place.rstrip("/") in enclosing]
        top = max(reversed(ancestors), key=lambda mount: len(mount.place), default=mnttab.Mount("", "/", ""))
        return top.place, top.kind, top.source.partition("/")[0] if top.kind == "zfs" else ""

    local = [
        path
        for path in paths
        if containing_mount(path)[1:] == containing_mount("/")[1:] or containing_mount(path)[1] in LOCAL_FSTYPES
    ]
    if all(containing_mount(path)[0] == "/" for path in local):
        return local
    from sundog.resource.parts import stop_blockers

    moving = stop_blockers.configured_values(host, "mountpoint")
    return [path for path in local if containing_mount(path)[0] not in moving]

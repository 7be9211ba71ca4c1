"""Tells on whose storage a path is. It reads only the mount table and the list of zones."""

import posixpath
from collections.abc import Sequence
from enum import Enum, auto

from sundog import platforms
from sundog.resource.parts.group_surroundings import GroupSurroundings
from sundog.solaris.host import Host
from sundog.solaris.storage import mnttab

_NETWORK_TYPES = ("nfs", "nfs4", "autofs", "smbfs", "cifs", "ceph", "fuse.glusterfs", "gfs2", "ocfs2", "samfs")


class StoragePlace(Enum):
    GROUP = auto()
    OTHER_GROUP = auto()
    NETWORK = auto()  # outside the cluster, and other hosts may have it too
    HOST = auto()
    UNCERTAIN = auto()  # a script of another group may have mounted it


def read_mounts(host: Host) -> list[mnttab.Mount]:
    if platforms.current() is platforms.LINUX:
        from sundog.linux.system_mounts import list_mounts

        return [mnttab.Mount(source, place, kind) for source, place, kind in list_mounts()]
    return mnttab.list_mounts(host.run)


def read_root(host: Host, zone: str) -> str:
    """Return what precedes a zone's paths in the global zone. Raises CommandFailed."""
    if not zone:
        return ""
    from sundog.solaris.zone.zones import list_zones

    found = list_zones(host.run).get(zone)
    return "" if found is None else f"{found.path}/root"


def is_within(path: str, top: str) -> bool:
    return f"{path}/".startswith(f"{top.rstrip('/')}/")


class StorageMap:
    def __init__(self, mounts: Sequence[mnttab.Mount], surroundings: GroupSurroundings, root: str = "") -> None:
        self._root = root
        self._mounts = mounts
        self._surroundings = surroundings

    def locate(self, path: str) -> StoragePlace:
        """Return the place of a path whose directories are no links."""
        path = self._root + path
        mount = self._find_mount(path)
        if mount.kind == "lofs":
            mount = self._find_mount(posixpath.join(mount.source, posixpath.relpath(path, mount.place)))
        if _belongs_to(mount, self._surroundings.storage):
            return StoragePlace.GROUP
        if _belongs_to(mount, self._surroundings.foreign_storage):
            return StoragePlace.OTHER_GROUP
        local_pools = [name.partition("/")[0] for name in (self._find_mount("/").source, *self._surroundings.storage)]
        if _belongs_to(mount, ["/", "/usr", "/var", *filter(None, local_pools)]):
            return StoragePlace.HOST
        if self._surroundings.follows_script:
            return StoragePlace.GROUP
        if mount.kind in _NETWORK_TYPES:
            return StoragePlace.NETWORK
        return StoragePlace.UNCERTAIN if self._surroundings.has_foreign_scripts else StoragePlace.HOST

    def is_movable(self, path: str) -> bool:
        """Return whether a standby cannot be expected to have the path."""
        return self.locate(path) in (StoragePlace.GROUP, StoragePlace.OTHER_GROUP)

    def is_created_by_mount(self, path: str) -> bool:
        return any(is_within(mount.place, path) and self.is_movable(mount.place) for mount in self._mounts)

    def _find_mount(self, path: str) -> mnttab.Mount:
        above = [mount for mount in reversed(self._mounts) if is_within(path, mount.place)]
        return max(above, key=lambda mount: len(mount.place), default=mnttab.Mount("", "/", ""))


def _belongs_to(mount: mnttab.Mount, storage: Sequence[str]) -> bool:
    return mount.place in storage or mount.kind == "zfs" and any(is_within(mount.source, name) for name in storage)

"""The dataset of an nfs-share resource, which stands for all that the property sharenfs shares from there down."""

from sundog.config.fields import LETTERS, Field, strangers
from sundog.messages import msg
from sundog.solaris import smf
from sundog.solaris.storage import mnttab, zfs
from sundog.solaris.storage.path_sets import PathSet, list_enclosing
from sundog.system.run import CommandFailed, Run

INSTANCES = "svc:/system/sundog/resource/nfs-share:*"


class SharedDataset(Field):
    """A pool or a file system. Its shares must be served before clients connect, so the address depends on it."""

    kind = msg("the name of a pool or a ZFS file system")
    example = "tank/projects"
    before_address = True

    @classmethod
    def objection(cls, text: str) -> str:
        if text.startswith("/"):
            return msg("it is a path, and 'zfs list PATH' shows the name of its dataset")
        parts = text.split("/")
        if not all(parts) or text[0] not in LETTERS or {".", ".."} & set(parts):
            return msg("it is neither POOL nor POOL/NAME")
        return strangers(text, "/_-.:")

    @property
    def beneath(self) -> tuple[tuple[str, str], ...]:
        *datasets, pool = list_enclosing(self)
        return (*(("dataset", name) for name in datasets), ("pool", pool))


def list_shares(run: Run, dataset: str) -> list[zfs.ConfiguredShare]:
    """Return the NFS shares that the mounted file systems from `dataset` down ask for. Raises CommandFailed."""
    return [share for share in zfs.list_configured_shares(run, dataset) if share.protocol == "nfs"]


def find_mountpoint(run: Run, dataset: str) -> str | None:
    """Return where the dataset is mounted in the global zone, or None. This touches no disk. Raises CommandFailed."""
    return next((mount.place for mount in _list_zfs_mounts(run) if mount.source == dataset), None)


def list_mountpoints(run: Run, datasets: PathSet) -> set[str]:
    """Return the mount points of the datasets and their descendants. This touches no disk. Raises CommandFailed."""
    return {mount.place for mount in _list_zfs_mounts(run) if datasets.covers(mount.source)}


def _list_zfs_mounts(run: Run) -> list[mnttab.Mount]:
    return [mount for mount in mnttab.list_mounts(run) if mount.kind == "zfs" and not mount.in_zone]


def read_configured(run: Run) -> list[str]:
    """Return the datasets of this host's nfs-share resources. Raises CommandFailed."""
    try:
        return list(filter(None, smf.read_property_of_instances(run, "sundog/dataset", INSTANCES).values()))
    except CommandFailed as failed:
        if smf.is_missing_property(failed.done):  # an earlier version has written the instances
            return []
        raise

"""Finds the storage that a zone uses on its node, and the commands that move a zone to another pool."""

import re
import shlex
from pathlib import PurePosixPath
from typing import Mapping, NamedTuple, Sequence

from sundog.control.replies.inventory import HostPool, HostZone
from sundog.resource.parts import zone_file
from sundog.solaris.zone.brands import get_brand

ZONEPATH = "zonepath"
DATASET = "dataset"  # a file system or volume that the zone is given
PATH = "path"  # a directory or device of the host
#: With these resources, Solaris itself imports and exports a zone's pools.
_OWN_POOL_RESOURCES = ("rootzpool", "zpool")
#: Only for these brands does `zoneadm move` copy a dataset to another pool.
_SOLARIS_BRANDS = ("solaris", "solaris10")
_VOLUME_URI = re.compile(r"dev:/*(?:dev/)?zvol/r?dsk/(.+)")


class StorageUse(NamedTuple):
    kind: str
    name: str
    dataset: str  # "" for a path in the boot environment, or outside ZFS

    @property
    def pool(self) -> str:
        return self.dataset.partition("/")[0]


def find_dataset(path: str, mountpoints: Mapping[str, str]) -> str:
    """Return the file system that holds the path, or "" if none of these does."""
    holders = [(len(place), name) for name, place in mountpoints.items() if PurePosixPath(path).is_relative_to(place)]
    return max(holders, default=(0, ""))[1]


def list_uses(zone: HostZone, pools: Sequence[HostPool]) -> list[StorageUse]:
    """Return the zone's storage, beginning with its zonepath. `pools` are those of the zone's node."""
    mountpoints = {name: place for pool in pools for name, place in pool["file_systems"].items()}
    root_pool = next((pool["name"] for pool in pools if pool["is_root"]), "rpool")
    text = zone["config"].replace("%{zonename}", zone["name"]).replace("%{global-rootzpool}", root_pool)
    uris = (_VOLUME_URI.fullmatch(entry.get("storage", "")) for _, entry in zone_file.zone_resources(text))
    datasets = [*zone_file.ZoneFile.datasets(text), *(uri[1] for uri in uris if uri)]
    zonepaths = [zone["path"]] if get_brand(zone["brand"]).files else []
    uses = [
        *(StorageUse(ZONEPATH, path, find_dataset(path, mountpoints)) for path in zonepaths),
        *(StorageUse(DATASET, name, name) for name in datasets if name),
        *(StorageUse(PATH, path, find_dataset(path, mountpoints)) for path in zone_file.host_paths(text)),
    ]
    return list(dict.fromkeys(uses))


def has_own_pools(config: str) -> bool:
    return any(kind in _OWN_POOL_RESOURCES for kind, _ in zone_file.zone_resources(config))


def list_move_commands(zone: str, brand: str, dataset: str) -> list[str]:
    """Return the commands that move a running zone to POOL. `dataset` is the one mounted at its zonepath, if any.

    On illumos, `zoneadm move` only changes the mount point of such a dataset, which stays in its pool (zoneadm's zfs.c,
    move_zfs). The copy is made before the detach, because that ties the root's mount point to the old zonepath
    (omniosorg/pkg5, ipkg/detach). The copy is thus still attached to this host, and -F skips the brand's attach.
    """
    zoneadm = f"zoneadm -z {zone}"
    steps = [f"{zoneadm} move /POOL/{zone}"]
    if dataset and brand not in _SOLARIS_BRANDS:
        snapshot = shlex.quote(f"{dataset}@move")
        steps = [
            f"zfs snapshot -r {snapshot}",
            f"zfs send -R {snapshot} | zfs receive -u POOL/{zone}",
            f"zfs inherit mountpoint POOL/{zone}",
            "zfs mount -a",
            f"{zoneadm} detach",
            f"zonecfg -z {zone} set zonepath=/POOL/{zone}",
            f"{zoneadm} attach -F",
        ]
    return [f"{zoneadm} shutdown", *steps, f"{zoneadm} boot"]

"""Finds the storage that a zone uses on its node."""

import re
from collections.abc import Iterator, Mapping, Sequence
from pathlib import PurePosixPath
from typing import NamedTuple

from sundog.config.fields import ROOT_POOL
from sundog.control.replies.inventory import HostPool, HostZone
from sundog.resource.parts._zone import zone_file
from sundog.solaris.storage.dataset_trees import is_in_tree
from sundog.solaris.zone.brands import get_brand

ZONEPATH = "zonepath"
DATASET = "dataset"  # a file system or volume that the zone is given
PATH = "path"  # a directory or device of the host
#: With these resources, Solaris itself imports and exports a zone's pools.
_OWN_POOL_RESOURCES = ("rootzpool", "zpool")
_DISK_ATTR = re.compile(r"bootdisk|disk\d*")
_DISK_VALUE = re.compile(r"(?:/dev/zvol/r?dsk/)?([^/,][^,]*)")  # a volume, and then options
_VOLUME_URI = re.compile(r"dev:/*(?:dev/)?zvol/r?dsk/(.+)")


class StorageUse(NamedTuple):
    kind: str
    name: str
    dataset: str  # "" for a path in the boot environment, or outside ZFS
    is_manual: bool = False  # an import would not mount the dataset

    @property
    def pool(self) -> str:
        return self.dataset.partition("/")[0]


def find_dataset(path: str, mountpoints: Mapping[str, str]) -> str:
    """Return the file system that holds the path, or "" if none of these does."""
    holders = [(len(place), name) for name, place in mountpoints.items() if PurePosixPath(path).is_relative_to(place)]
    return max(holders, default=(0, ""))[1]


def list_uses(zone: HostZone, pools: Sequence[HostPool]) -> list[StorageUse]:
    """Return the zone's storage, beginning with its zonepath. `pools` are those of the zone's node."""
    manual = {
        name: place
        for pool in pools
        for name, place in pool.get("manual_mounts", {}).items()
        if not (zone["path"] and is_in_tree(place, f"{zone['path']}/root"))  # the zone's boot mounts those
    }
    mountpoints = {name: place for pool in pools for name, place in pool["file_systems"].items()} | manual
    root_pool = next((pool["name"] for pool in pools if pool["is_root"]), ROOT_POOL)
    text = zone["config"].replace("%{zonename}", zone["name"]).replace("%{global-rootzpool}", root_pool)
    uses = []
    if get_brand(zone["brand"]).files:
        holder = find_dataset(zone["path"], mountpoints)
        uses.append(StorageUse(ZONEPATH, zone["path"], holder, holder in manual))
    datasets = [*zone_file.ZoneFile.datasets(text), *_list_guest_volumes(zone["brand"], text)]
    uses += [StorageUse(DATASET, name, name) for name in datasets if name]
    for path in zone_file.host_paths(text):
        # A lofs mount also shows the file systems below its source.
        below = [name for name, place in mountpoints.items() if is_in_tree(place, path.rstrip("/"))]
        uses += [StorageUse(PATH, path, name, name in manual) for name in (find_dataset(path, mountpoints), *below)]
    return list(dict.fromkeys(uses))


def _list_guest_volumes(brand: str, config: str) -> Iterator[str]:
    for kind, properties in zone_file.zone_resources(config):
        if uri := _VOLUME_URI.fullmatch(properties.get("storage", "")):
            yield uri[1].replace("%{id}", properties.get("id", ""))
        is_disk = (
            brand in zone_file.VIRTUAL_MACHINE_BRANDS
            and kind == "attr"
            and _DISK_ATTR.fullmatch(properties.get("name", ""))
        )
        if is_disk and (volume := _DISK_VALUE.match(properties.get("value", ""))):
            yield volume[1]


def list_unchecked_devices(config: str) -> list[str]:
    """Return the storage URIs and the device patterns that name no volume. No preflight looks for them."""
    devices = [properties for kind, properties in zone_file.zone_resources(config) if kind in ("device", "suspend")]
    names = [properties.get("storage") or properties.get("match", "") for properties in devices]
    checked = zone_file.host_paths(config)
    return [name for name in names if name and name not in checked and "zvol/" not in name]


def has_own_pools(config: str) -> bool:
    return any(kind in _OWN_POOL_RESOURCES for kind, _ in zone_file.zone_resources(config))

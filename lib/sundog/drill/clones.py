"""Clones a standby's last complete round or a kept tree, and mounts it below the drill's directory."""

import os
import posixpath
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

from sundog.directories import make_directory
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.replication.drill_site import MOUNTS, DrillSite
from sundog.replication.execution import new_token
from sundog.replication.model import PoolView
from sundog.replication.planning.arrangement import has_complete_round
from sundog.replication.planning.inventory import PoolInventory
from sundog.replication.planning.kept_layout import find_kept, read_layout, resolve_tips
from sundog.replication.planning.names import absolute_name, is_within, kept_snapshot_name, leaf_of, parent_of
from sundog.replication.planning.properties import SPACE_PROPERTIES, TUNING_PROPERTIES, replicated_properties
from sundog.replication.planning.record import RecordedDataset, read_record
from sundog.replication.store import store_name
from sundog.replication.zfs import solaris_encryption
from sundog.replication.zfs._queries import query_zfs
from sundog.replication.zfs.dialect import SOLARIS
from sundog.replication.zfs.interface import Zfs
from sundog.replication.zfs.invocation import call_zfs
from sundog.replication.zfs.selection import open_zfs
from sundog.solaris.storage import zfs
from sundog.system.lock import exclusive_lock
from sundog.system.run import run

_NOT_COPIED = SPACE_PROPERTIES | {"canmount", "keylocation", "keysource", "mountpoint", "zoned"}


class PlannedClone(NamedTuple):
    name: str
    origin: str
    properties: Mapping[str, str]  # at its creation, which must not mount it
    mountpoint: str = "none"  # in production
    canmount: str = "off"
    is_zoned: bool = False
    sets_zoned: bool = False


def clone_name(site: DrillSite, dataset: str) -> str:
    return f"{site.top}/copy{dataset[len(site.dataset) :]}"


def exist(site: DrillSite) -> bool:
    return zfs.has_dataset(run, site.top)


def limit_space(site: DrillSite, wanted: int) -> int:
    """Return the drill's limit in bytes. Half of the free space is always left to replication."""
    half = int(_read("available", parent_of(site.dataset))[0]) // 2
    return max(min(wanted or half, half), 1)


def measure_space(site: DrillSite) -> int:
    """Return the bytes that the drill has written, plus those that only its origins keep; 0 if that is unknown."""
    try:
        origins = call_zfs("list", site.top, "list", "-H", "-r", "-o", "origin", site.top).splitlines()
        return sum(map(int, _read("used", site.top, *(name for name in origins if "@" in name))))
    except SundogError:
        return 0


def plan_clones(
    site: DrillSite,
    inventory: PoolInventory,
    datasets: Sequence[RecordedDataset],
    root_mountpoint: str,
    managed: Collection[str] = (),
) -> list[PlannedClone]:
    """Return the clones, parents first. The mount point of a zone's dataset applies within the zone, and stays."""
    planned: dict[str, PlannedClone] = {}
    for recorded in datasets:
        tip = max(inventory.find(recorded.tip), key=lambda place: place.dataset.name in inventory.working)
        dataset = absolute_name(site.dataset, recorded.name)
        name = clone_name(site, dataset)
        if tip.dataset.is_volume:
            planned[name] = PlannedClone(name, tip.name, {})
            continue
        own = replicated_properties(recorded.properties)
        parent = planned.get(parent_of(name))
        inherited = root_mountpoint if parent is None else parent.mountpoint
        if parent is not None and inherited.startswith("/"):
            inherited = posixpath.join(inherited, leaf_of(name))
        mountpoint = posixpath.normpath(own.get("mountpoint", inherited))
        is_zoned = own["zoned"] == "on" if "zoned" in own else parent is not None and parent.is_zoned
        properties = {
            key: value
            for key, value in own.items()
            if key not in _NOT_COPIED and not key.startswith("share")
            if key not in TUNING_PROPERTIES or tip.dataset.properties.get(key) == value
        }
        properties["canmount"] = "off"
        if own.get("zoned") == "off":
            properties["zoned"] = "off"
        if parent is None or "mountpoint" in own or is_zoned != parent.is_zoned:
            is_moved = mountpoint.startswith("/") and not is_zoned
            properties["mountpoint"] = site.directory + mountpoint if is_moved else mountpoint
        canmount = own.get("canmount", "on")
        if (parent is None or dataset in managed) and canmount == "noauto":
            canmount = "on"  # a takeover mounts the root and each dataset resource all the same
        planned[name] = PlannedClone(
            name, tip.name, properties, mountpoint, canmount, is_zoned, own.get("zoned") == "on"
        )
    return list(planned.values())


def clone_last_round(
    site: DrillSite, space: int, zonepaths: Collection[str], managed: Collection[str], kept: str = ""
) -> list[str]:
    """Create and mount the clones, and return the mount points that they have in production.

    `managed` has the datasets that the group's resources mount. Raises SundogError.
    """
    planned = _create_clones(site, space, managed, kept)
    for clone in reversed(planned):
        if clone.sets_zoned:
            _set(clone.name, "zoned=on")
    for clone in planned:
        if clone.canmount != "off":
            _set(clone.name, f"canmount={clone.canmount if clone.is_zoned else 'noauto'}")
    mounts = {
        clone.mountpoint: clone.name
        for clone in planned
        if clone.canmount == "on" and not clone.is_zoned and clone.mountpoint.startswith("/")
    }
    places = list(mounts)
    # The brands require a dataset at the parent of a zonepath.
    for number, parent in enumerate({posixpath.dirname(path) for path in zonepaths if path in mounts}):
        if parent != "/" and not any(is_within(parent, place) for place in places):
            mounts[parent] = f"{site.top}/zones-{number}"
            _create(mounts[parent], {"mountpoint": site.directory + parent})
    make_directory(MOUNTS, 0o755)
    call_zfs("mount", site.top, "mount", site.top, harmless=("already mounted",))
    # A user who could enter the clone might put a link in the place of a mount point that has just been checked.
    os.chmod(site.directory, 0o700)
    for place, name in sorted(mounts.items()):
        if not is_within(os.path.realpath(site.directory + place), site.directory):
            raise SundogError(msg("a symbolic link leads the mount point {place} out of the clone", place=place))
        call_zfs("mount", name, "mount", name, harmless=("already mounted",))
    os.chmod(site.directory, 0o755)
    return places


def _create_clones(site: DrillSite, space: int, managed: Collection[str], kept: str) -> list[PlannedClone]:
    adapter = open_zfs("command")
    with exclusive_lock(site.cloning_lock, wait=True):
        planned = _plan_kept(adapter, site, managed, kept) if kept else _plan_last_round(adapter, site, managed)
        adapter.load_keys(kept or site.dataset)
        off = dict.fromkeys(("readonly", "sharenfs", "sharesmb"), "off")
        _create(site.top, {**off, "mountpoint": site.directory, "quota": str(space)})
        for clone in planned:
            properties = dict(clone.properties)
            if adapter.capabilities.stream_format == SOLARIS:
                properties.update(solaris_encryption.prepare_clone(clone.origin.partition("@")[0], clone.name))
            call_zfs("create the clone", clone.name, "clone", *_options(properties), clone.origin, clone.name)
    return planned


def _read_inventory(adapter: Zfs, site: DrillSite) -> PoolInventory:
    # The record is read first, so that the tree has every snapshot that it names.
    store = adapter.read_tree(store_name(site.dataset))
    return PoolInventory(PoolView(adapter.read_tree(site.dataset), store, adapter.capabilities.stream_format))


def _plan_last_round(adapter: Zfs, site: DrillSite, managed: Collection[str]) -> list[PlannedClone]:
    inventory = _read_inventory(adapter, site)
    record = read_record(inventory.view)
    if record is None or record.is_source or not has_complete_round(inventory, record):
        raise SundogError(msg("this node has received no complete round of {dataset}", dataset=site.dataset))
    return plan_clones(site, inventory, record.datasets, _read("mountpoint", site.dataset)[0], managed)


def _plan_kept(adapter: Zfs, site: DrillSite, managed: Collection[str], kept: str) -> list[PlannedClone]:
    """Clone the data that a restore would serve. The empty snapshot for that stays as long as the kept tree."""
    snapshot = kept_snapshot_name(new_token())
    top = find_kept(_read_inventory(adapter, site), kept)
    adapter.snapshot(f"{top}@{snapshot}", recursive=True)
    inventory = _read_inventory(adapter, site)
    datasets = resolve_tips(inventory, top, read_layout(inventory, top), snapshot)
    if datasets is None:
        raise SundogError(msg("{dataset} keeps changing while Sundog works on it", dataset=top))
    mountpoint = _read("mountpoint", parent_of(site.dataset))[0]
    if mountpoint.startswith("/"):
        mountpoint = posixpath.join(mountpoint, leaf_of(site.dataset))
    return plan_clones(site, inventory, datasets, mountpoint, managed)


def _create(name: str, properties: Mapping[str, str]) -> None:
    call_zfs("create", name, "create", *_options({**properties, "canmount": "noauto"}), name)


def _options(properties: Mapping[str, str]) -> list[str]:
    return [word for key, value in properties.items() for word in ("-o", f"{key}={value}")]


def _set(name: str, setting: str) -> None:
    call_zfs("set a property of", name, "set", setting, name)


def _read(key: str, *names: str) -> list[str]:
    return [value for (value,) in query_zfs("read", names[0], "get", "-Hp", "-o", "value", key, *names)]

"""Writes the commands with which an operator moves a zone, or its datasets and volumes, to a shared pool."""

import re
import shlex
from collections.abc import Iterable, Iterator, Mapping, Sequence

from sundog.resource.parts._zone import zone_file
from sundog.solaris.storage.dataset_trees import is_in_tree
from sundog.solaris.zone.brands import get_brand

#: For each zonecfg resource that can name storage: the property that selects it, and those that name the storage.
_STORAGE_PROPERTIES = {
    "attr": ("name", ("value",)),  # the disks of a bhyve or kvm guest
    "dataset": ("name", ("name",)),
    "device": ("match", ("match",)),
    "fs": ("dir", ("special", "raw")),
}
_DATASET_PREFIXES = ("", "/dev/zvol/dsk/", "/dev/zvol/rdsk/")
_WILDCARD_COMPONENTS = re.compile(r"/[^/]*[*?\[].*")


def join_commands(commands: Iterable[str]) -> str:
    """After a failed step, the remaining ones might boot the zone from the copy of an earlier attempt."""
    return " &&\n".join(commands)


def list_commands(zone: str, brand: str, dataset: str, config: str, others: Sequence[str]) -> list[str]:
    """Return the commands that move a running zone to POOL, with its `others` datasets and volumes.

    `dataset` is the one mounted at its zonepath, if any. On illumos, `zoneadm move` only changes the mount point of
    such a dataset, which stays in its pool (zoneadm's zfs.c, move_zfs). The copy is made before the detach, because
    that ties the root's mount point to the old zonepath (omniosorg/pkg5, ipkg/detach). The copy is thus still attached
    to this host, and -F skips the brand's attach.
    """
    zoneadm = f"zoneadm -z {zone}"
    steps = [f"{zoneadm} move /POOL/{zone}"]
    copies = {}
    if dataset and not get_brand(brand).moves_between_pools:
        copies[dataset] = f"POOL/{zone}"
        steps = [
            *_list_copy_commands(dataset, f"POOL/{zone}"),
            f"zfs inherit mountpoint POOL/{zone}",
            "zfs mount -a",
            f"{zoneadm} detach",
            f"zonecfg -z {zone} set zonepath=/POOL/{zone}",
            f"{zoneadm} attach -F",
        ]
    steps += _plan_copies(zone, others, "POOL", copies)
    moved = {zone_file.zonepath(zone, config): f"/POOL/{zone}", **_spell_out(copies)}
    return _around_shutdown(zone, steps, _list_renames(config, moved))


def list_dataset_commands(zone: str, config: str, datasets: Sequence[str], pool: str) -> list[str]:
    """Return the commands that move these datasets to the zone's pool, or none if zonecfg could not follow."""
    copies: dict[str, str] = {}
    steps = _plan_copies(zone, datasets, pool, copies)
    if not copies or not all(any(_list_renames(config, _spell_out({old: new}))) for old, new in copies.items()):
        return []
    return _around_shutdown(zone, steps, _list_renames(config, _spell_out(copies)))


def _around_shutdown(zone: str, steps: Sequence[str], edits: Iterable[str]) -> list[str]:
    zonecfg = [f"zonecfg -z {zone} {shlex.quote(edit)}" for edit in edits]
    return [f"zoneadm -z {zone} shutdown", *steps, *zonecfg, f"zoneadm -z {zone} boot"]


def _plan_copies(zone: str, datasets: Sequence[str], pool: str, copies: dict[str, str]) -> list[str]:
    """Return the commands that copy each dataset that `copies` does not cover yet, and add it there.

    A dataset keeps its name within the pool, unless that is the name of the zonepath's dataset.
    """
    steps = []
    for dataset in sorted(_WILDCARD_COMPONENTS.sub("", name) for name in datasets):
        name = dataset.partition("/")[2]
        if not name or any(is_in_tree(dataset, copied) for copied in copies):
            continue
        copy = f"{pool}/{name}-data" if name == zone else f"{pool}/{name}"
        copies[dataset] = copy
        parent = copy.rpartition("/")[0]
        if parent != pool:
            steps.append(f"zfs create -p {shlex.quote(parent)}")
        steps += _list_copy_commands(dataset, copy)
    return list(dict.fromkeys(steps))


def _list_copy_commands(dataset: str, copy: str) -> list[str]:
    snapshot = shlex.quote(f"{dataset}@move")
    return [f"zfs snapshot -r {snapshot}", f"zfs send -R {snapshot} | zfs receive -u {shlex.quote(copy)}"]


def _spell_out(copies: Mapping[str, str]) -> dict[str, str]:
    return {prefix + old: prefix + new for old, new in copies.items() for prefix in _DATASET_PREFIXES}


def _list_renames(config: str, moved: Mapping[str, str]) -> Iterator[str]:
    """Yield the zonecfg subcommands without which the zone would keep writing to the originals of what has moved."""
    for kind, properties in zone_file.zone_resources(config):
        selector, names = _STORAGE_PROPERTIES.get(kind, ("", ()))
        settings = [
            f'set {name}="{new}{properties[name].removeprefix(old)}"'
            for name in names
            for old, new in moved.items()
            # The disk of a guest may have options after a comma.
            if old and is_in_tree(properties.get(name, "").partition(",")[0], old)
        ]
        if settings:
            yield "; ".join([f'select {kind} {selector}="{properties.get(selector, "")}"', *settings, "end"])

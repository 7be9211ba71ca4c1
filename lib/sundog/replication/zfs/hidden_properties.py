"""Finds the stored value of a property that a mount option hides.

While a file system is mounted with an option such as `ro`, or on Solaris `mountpoint=`, zfs shows that value with the
source `temporary`, and no command shows the stored one. Solaris mounts the datasets of a zone like that.

Each reading of a tree therefore notes the visible values in a file, which the service and the start method share. It
need not outlast a boot: a replica is read before it is mounted.
"""

import contextlib
import json
import os
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace

from sundog import directories
from sundog.atomic_files import write_atomically
from sundog.replication.model import Dataset
from sundog.solaris.storage.dataset_trees import is_in_tree

DIRECTORY = os.path.join(directories.RUN, directories.PRIVATE, "stored-properties")
#: The properties that have a mount option.
OVERRIDABLE = frozenset(
    {"atime", "devices", "exec", "mountpoint", "nbmand", "readonly", "relatime", "rstchown", "setuid", "xattr"}
)
_ZONE_BOOT_ENVIRONMENT = re.compile(r"(.+/rpool)/ROOT/[^/]+")

#: By a dataset's GUID: the properties that have been visible, with "" for those that were not set on it.
_Notes = dict[str, dict[str, str]]


def reveal_stored_values(
    root: str, datasets: Sequence[Dataset], temporary: Mapping[str, Mapping[str, str]], is_solaris: bool
) -> list[Dataset]:
    """Add the hidden properties to the datasets of a tree. `temporary` has the values that hide them, by dataset."""
    path = os.path.join(DIRECTORY, root.replace("/", "+"))
    earlier = _load_notes(path)
    in_zones = _find_mounts_in_zones(datasets, temporary) if is_solaris else {}
    notes: _Notes = {}
    revealed = []
    for dataset in datasets:
        shown = dict(temporary.get(dataset.name, {}))
        if dataset.name in in_zones:
            shown["mountpoint"] = in_zones[dataset.name]
        known = {prop: dataset.properties.get(prop, "") for prop in OVERRIDABLE - shown.keys()}
        for prop, value in earlier.get(str(dataset.guid), {}).items():
            # An option such as `ro` shows only if it differs from the stored value, so an equal note is out of date.
            if prop in shown and (prop == "mountpoint" or value != shown[prop]):
                known[prop] = value
        if dataset.name in in_zones and _may_have_moved(dataset.name, known.get("mountpoint"), in_zones):
            known.pop("mountpoint", None)
        notes[str(dataset.guid)] = known
        revealed.append(_with_stored_values(dataset, shown, known, dataset.name in in_zones) if shown else dataset)
    if notes != earlier:
        with contextlib.suppress(OSError):  # the values then count as unknown
            directories.make_directory(os.path.dirname(DIRECTORY), 0o700)
            directories.make_directory(DIRECTORY, 0o700)
            write_atomically(path, json.dumps(notes).encode(), sync=False)
    return revealed


def _with_stored_values(
    dataset: Dataset, shown: Mapping[str, str], known: Mapping[str, str], is_in_zone: bool
) -> Dataset:
    """A mount point that has never been visible is taken to be the present one, where the data is being used."""
    stored = {prop: known.get(prop, value if prop == "mountpoint" else "") for prop, value in shown.items()}
    unknown = {prop for prop in shown if prop not in known and not (prop == "mountpoint" and is_in_zone)}
    properties = {prop: value for prop, value in dataset.properties.items() if prop not in shown}
    properties.update((prop, value) for prop, value in stored.items() if value)
    return replace(dataset, properties=properties, unknown_properties=frozenset(unknown))


def _may_have_moved(name: str, noted: str | None, in_zones: Mapping[str, str]) -> bool:
    """A zone may change the mount point of a mounted dataset, except in its boot environments."""
    parent, _, leaf = name.rpartition("/")
    is_still_inherited = noted == "" and in_zones[name] == f"{in_zones.get(parent)}/{leaf}"
    return "/rpool/ROOT/" not in name and not is_still_inherited


def _find_mounts_in_zones(datasets: Sequence[Dataset], temporary: Mapping[str, Mapping[str, str]]) -> dict[str, str]:
    """Map each mounted dataset of a Solaris zone that shows a path below ZONEPATH/root to its path within the zone.

    Oracle's listings have such paths, but do not say whether their source is `temporary` or `local`.
    """
    places = {
        each.name: {**each.properties, **temporary.get(each.name, {})}.get("mountpoint", "")
        for each in datasets
        if each.is_mounted
    }
    zoned = [each.name for each in datasets if each.properties.get("zoned") == "on"]
    found = {}
    for environment, zone_root in places.items():
        match = _ZONE_BOOT_ENVIRONMENT.fullmatch(environment)
        if match and zone_root.endswith("/root") and any(is_in_tree(environment, top) for top in zoned):
            for name, place in places.items():
                if is_in_tree(name, match[1]) and is_in_tree(place, zone_root):
                    found[name] = place.removeprefix(zone_root) or "/"
    return found


def _load_notes(path: str) -> _Notes:
    try:
        with open(path, encoding="utf-8") as file:
            return dict(json.load(file))
    except (OSError, ValueError, TypeError):
        return {}

"""Finds the logical units that no iscsi-target resource of this host covers."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence

from sundog.method_args import decode_value
from sundog.solaris import smf
from sundog.solaris.host import Host
from sundog.solaris.storage import mnttab
from sundog.solaris.storage.comstar import LogicalUnit
from sundog.solaris.storage.dataset_trees import is_in_tree
from sundog.solaris.storage.path_sets import list_enclosing
from sundog.system.run import CommandFailed

_INSTANCES = "svc:/system/sundog/resource/iscsi-target:*"


def select_uncovered(host: Host, units: Mapping[str, str]) -> dict[str, str]:
    """Return the entries of `units`, a mapping from volumes to GUIDs, that no resource has. Raises CommandFailed."""
    listed = _read_names(host, "volumes") if units else set()
    unlisted = {volume: guid for volume, guid in units.items() if volume not in listed}
    tops = _read_names(host, "volumes_below") if unlisted else set()
    return {volume: guid for volume, guid in unlisted.items() if not any(is_in_tree(volume, top) for top in tops)}


def select_stored_in_files(host: Host, units: Sequence[LogicalUnit], pools: Collection[str]) -> list[LogicalUnit]:
    """Return the pools' units that have their data or metadata in a file. A start imports only volumes.

    Raises CommandFailed.
    """
    candidates = [unit for unit in units if unit.file]
    mounts = mnttab.list_mounts(host.run) if candidates else []
    sources = {mount.place.rstrip("/"): mount.source for mount in mounts}

    def find_pool(unit: LogicalUnit) -> str:
        dataset = unit.volume or next((sources[path] for path in list_enclosing(unit.file) if path in sources), "")
        return dataset.partition("/")[0]

    return [unit for unit in candidates if find_pool(unit) in pools]


def _read_names(host: Host, key: str) -> set[str]:
    try:
        values = smf.read_property_of_instances(host.run, f"sundog/{key}", _INSTANCES).values()
    except CommandFailed as failed:
        if failed.done.timed_out or "Couldn't find property" not in failed.done.err:
            raise
        return set()  # the instances of an earlier release
    return {name for value in values for name in decode_value(value).replace(",", " ").split()}

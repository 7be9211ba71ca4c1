"""Finds the paths of a running group that are in a file system which its next start would not mount.

`zfs set canmount=noauto` leaves a file system mounted, and so does an operator who has mounted one by hand.
"""

from collections.abc import Iterator, Mapping, Sequence

from sundog.config.model import Group, Resource
from sundog.core.group.readiness import WARNING, Finding
from sundog.messages import msg
from sundog.resource.parts import group_surroundings
from sundog.resource.parts._pool.blocked_mounts import find_holder
from sundog.resource.parts._zone.zone_file import ZoneFile
from sundog.solaris.storage import mnttab, zfs
from sundog.solaris.storage.path_sets import PathSet, list_enclosing
from sundog.system.run import Run


def find_manual_mounts(
    run: Run, group: Group, all_groups: Sequence[Group], files: Mapping[str, str]
) -> Iterator[Finding]:
    """A resource that starts after a script is not judged, because that may mount anything. Raises CommandFailed."""
    tops = [name for resource in group.resources for name in resource.exclusive_names("pool")]
    tops += [group.replica.dataset] if group.replica is not None else []
    systems = [dataset for top in tops for dataset in zfs.list_file_systems(run, top)[1:]]
    # A start skips the descendants of such a file system too (libzfs_mount.c, zfs_iter_cb).
    skipped = {dataset.name for dataset in systems if dataset.noauto}
    if not skipped:
        return
    resources = [resource for other in (group, *all_groups) for resource in other.resources]
    of_resources = PathSet(
        name for resource in resources for name in resource.exclusive_names("dataset") if name not in tops
    )
    candidates = {
        dataset.name
        for dataset in systems
        if dataset.mountpoint.startswith("/") and not of_resources.covers(dataset.name)
    }
    mounts = mnttab.list_mounts(run)
    for config in group.resources:
        for path in () if group_surroundings.may_be_prepared(group, config) else _list_paths(config, files):
            holder = find_holder(mounts, path).source
            cause = next((name for name in list_enclosing(holder) if name in skipped), "")
            if cause and holder in candidates:
                text = msg(
                    "{path} is in dataset {dataset}, which a start does not mount: {other} has canmount=noauto",
                    path=path,
                    dataset=holder,
                    other=cause,
                )
                yield Finding("storage-missing", config.name, WARNING, text, f"zfs set canmount=on {cause}")


def _list_paths(config: Resource, files: Mapping[str, str]) -> Sequence[str]:
    """Return the host's paths that a resource names. That of a command is its program."""
    if config.exclusive_names("zone"):
        return ZoneFile.paths(files.get(config.params.config, ""))
    if getattr(config.params, "zone", None):
        return ()
    return [value.split()[0] for value in config.param_values if isinstance(value, str) and value.startswith("/")]

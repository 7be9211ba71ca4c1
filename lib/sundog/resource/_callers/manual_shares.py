"""Finds what an operator has changed with share(8) on a group's storage, and what a move would therefore lose."""

from collections.abc import Iterator, Sequence

from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.model import Group
from sundog.core.group.readiness import WARNING, Finding
from sundog.messages import msg
from sundog.resource.parts._pool.blocked_mounts import find_holder
from sundog.resource.parts.name_lists import abbreviate_names
from sundog.solaris.os_release import is_solaris
from sundog.solaris.storage import mnttab, shares, zfs
from sundog.solaris.storage.path_sets import PathSet
from sundog.system.run import Run

_MAX_NAMES = 3


def find_manual_shares(run: Run, group: Group, all_groups: Sequence[Group]) -> Iterator[Finding]:
    """Raises CommandFailed."""
    listed = {(f"{exported.protocol}-share", exported.path): exported for exported in shares.list_shares()}
    for other in (group, *all_groups) if listed else ():
        for config in other.resources:
            share = listed.pop((config.type, getattr(config.params, "path", "")), None)
            if share is None or other is not group or share.protocol != "nfs":
                continue
            if _list_access(share.options) != _list_access(config.params.options or ""):
                text = msg(
                    "{path} is shared with {options}, which the next start replaces with the resource's options",
                    path=share.path,
                    options=share.options,
                )
                remedy = msg("put the change into the key options and run 'sundog apply', or undo it")
                yield Finding("share-edited", config.name, WARNING, text, remedy)
    scripts = (resource for resource in group.resources if load_type_or_defaults(resource.type).RUNS_COMMANDS)
    # A script of the global zone may share anything, and Solaris keeps every share in its pool.
    if listed and all(getattr(resource.params, "zone", None) for resource in scripts) and not is_solaris(run):
        yield from _find_unmanaged(run, group, list(listed.values()))


def _list_access(options: str) -> set[tuple[str, str]]:
    """Return the entries of the access lists. sharetab has the other options in a spelling of its own.

    It also adds the default, and merges a repeated option, in which a list replaces "*" (add_security_prop).
    """
    pairs = (option.partition("=") for option in options.split(","))
    lists = [(name, clients or "*") for name, _, clients in pairs if name in ("rw", "ro", "root", "none")]
    entries = {(name, client) for name, clients in lists for client in clients.split(":")}
    return entries - {("rw", "*")} - {(name, "*") for name, client in entries if client != "*"}


def _find_unmanaged(run: Run, group: Group, listed: Sequence[shares.Share]) -> Iterator[Finding]:
    tops = {name: configured.name for configured in group.resources for name in configured.exclusive_names("pool")}
    if group.replica is not None and not PathSet(tops).covers(group.replica.dataset):
        tops[group.replica.dataset] = group.replica.resource
    mounts = mnttab.list_mounts(run)
    sources = {mount.place: mount.source for mount in mounts}
    for top, resource in tops.items():
        tree = PathSet([top])
        own = [
            share for share in listed if tree.covers(sources.get(share.path) or find_holder(mounts, share.path).source)
        ]
        by_zfs = (
            {(share.mountpoint, share.protocol) for share in zfs.list_configured_shares(run, top)} if own else set()
        )
        paths = sorted({share.path for share in own if (share.path, share.protocol) not in by_zfs})
        if paths:
            text = msg("a move would lose the manual shares of {paths}", paths=abbreviate_names(paths, _MAX_NAMES))
            remedy = msg("replace each share with an nfs-share or smb-share resource, or with sharenfs or sharesmb")
            yield Finding("share-unmanaged", resource, WARNING, text, remedy)

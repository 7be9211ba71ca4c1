"""Finds the installed zones that use a group's storage, and that no group manages.

Such a zone blocks a switchover while it runs, and nothing boots it after a failover.
"""

import re
from collections.abc import Iterator, Sequence

from sundog.config.model import Group
from sundog.core.group.readiness import WARNING, Finding
from sundog.messages import msg, msg_plural
from sundog.replication.store import store_name
from sundog.resource.parts._pool.blocked_mounts import find_holder
from sundog.solaris.storage import mnttab
from sundog.solaris.storage.path_sets import list_enclosing
from sundog.solaris.zone import zones
from sundog.system.run import Run

_STORAGE_KINDS = ("pool", "dataset", "mountpoint")
#: A delegated dataset, a volume or the source of a mount, in a zone's XML file. An export would cost a command.
_GIVEN_STORAGE = re.compile(
    r'<(?:dataset [^>]*?\bname="|device [^>]*?\bmatch="/dev/zvol/[^/"]+/|filesystem [^>]*?\bspecial=")([^"]+)'
)


def has_storage(group: Group) -> bool:
    return any(resource.exclusive_names(kind) for resource in group.resources for kind in _STORAGE_KINDS)


def find_unmanaged(run: Run, group: Group, all_groups: Sequence[Group]) -> Iterator[Finding]:
    """Yield a finding for each storage resource of the group that has such zones. Raises CommandFailed."""
    for (resource, is_running), names in list_unmanaged(run, group, all_groups).items():
        text = msg_plural(
            "zone {names} is on this storage but in no group, so a failover would leave it down",
            "zones {names} are on this storage but in no group, so a failover would leave them down",
            len(names),
            names=", ".join(names),
        )
        remedy = "sundog zone add " + " ".join(names)
        if not is_running:
            detach = "; ".join(f"zoneadm -z {name} detach" for name in names)
            remedy = msg("to protect a zone, boot it and run '{add}'; otherwise: {detach}", add=remedy, detach=detach)
        yield Finding("zone-unmanaged", resource, WARNING, text, remedy)


def list_unmanaged(run: Run, group: Group, all_groups: Sequence[Group]) -> dict[tuple[str, bool], list[str]]:
    """Return the zones' names, by the storage resource that they use and by whether they run. Raises CommandFailed."""
    installed = {name: zone for name, zone in zones.list_zones(run).items() if zone.state in ("installed", "running")}
    groups = [group, *all_groups] if installed else []
    resources = [(other.name, configured) for other in groups for configured in other.resources]
    managed = {name for _, configured in resources for name in configured.exclusive_names("zone")}
    if installed.keys() <= managed:
        return {}
    claims = {
        name.rstrip("/"): (group_name, configured.name)
        for group_name, configured in resources
        for kind in _STORAGE_KINDS
        for name in configured.exclusive_names(kind)
    }
    # The store of a replica has the zones of drills.
    claims.update({store_name(other.replica.dataset): ("", "") for other in groups if other.replica is not None})
    mounts = mnttab.list_mounts(run)
    by_resource: dict[tuple[str, bool], list[str]] = {}
    for name in sorted(installed.keys() - managed):
        uses = (installed[name].path, *_GIVEN_STORAGE.findall(zones.read_config_xml(name)))
        users = (next((claims[key] for key in _list_keys(mounts, use) if key in claims), ("", "")) for use in uses)
        if resource := next((resource for group_name, resource in users if group_name == group.name), ""):
            by_resource.setdefault((resource, installed[name].state == "running"), []).append(name)
    return by_resource


def _list_keys(mounts: Sequence[mnttab.Mount], use: str) -> list[str]:
    """Return the names under which a resource could hold this path or dataset, nearest first."""
    if not use.startswith("/"):
        return list_enclosing(use)
    holder = find_holder(mounts, use)
    return list_enclosing(holder.source) if holder.kind == "zfs" else [holder.place]

"""Finds the resources that a change would start on their group's owner although they are active on this standby.

The permit is not enough. The owner may start an added resource before this node has the configuration with which to
report it, and a working resource should not be stopped for a restart that is then refused.
"""

from collections.abc import Iterator
from typing import Protocol

from sundog.config.diff import resources_to_stop
from sundog.config.model import Cluster, Resource
from sundog.daemon.config_changes.impact import changed_resources, owner
from sundog.daemon.coordinator_interface import Coordinator
from sundog.daemon.owed_stops import OwedStops
from sundog.daemon.strays.local_scan import StrayScanner
from sundog.messages import msg
from sundog.resource._callers.activity_checks import has_activity_check
from sundog.resource._start_marker import StartRecord


class SecondCopyContext(Coordinator, Protocol):
    owed_stops: OwedStops
    stray_scanner: StrayScanner


async def list_second_copies(daemon: SecondCopyContext, new: Cluster) -> list[str]:
    """Return an error for each such resource. Raises SundogError."""
    old = daemon.cluster
    errors = list(_describe_owed_stops(daemon, new))
    for name, group in new.groups.items():
        node = owner(daemon.node.ledger, name)
        if not node or node == daemon.name or name not in old.groups or daemon.name not in group.nodes:
            continue
        changed = changed_resources(old, new, group)
        strays = set(daemon.stray_scanner.register.list_copies(old.groups[name]))
        active = strays and strays.intersection([*changed, *resources_to_stop(old, new, name, node)])
        added = [resource for resource in group.resources if resource.name in changed and _is_new(resource, old)]
        for resource in filter(has_activity_check, added):
            if await daemon.stray_scanner.is_active(name, resource):
                active.add(resource.name)
        errors += [
            msg(
                "group {group}: {name} is active here, so {owner} would start a second copy; stop it first",
                group=name,
                name=resource.name,
                owner=node,
            )
            for resource in group.resources
            if resource.name in active and resource.watch.standby
        ]
    return errors


def _describe_owed_stops(daemon: SecondCopyContext, new: Cluster) -> Iterator[str]:
    """Yield an error for each removed resource that would start on another node while this one owes its stop.

    A start on this node takes the stop over. A group without an owner is expected to start on its first node.
    """
    for record in daemon.owed_stops.list_unconfigured():
        for name, group in new.groups.items():
            node = owner(daemon.node.ledger, name)
            if (node if node in group.nodes else group.nodes[0]) == daemon.name:
                continue
            if any(_is_added_again(record, name, resource, daemon.cluster) for resource in group.resources):
                yield msg(
                    "group {group} would start {resource} on another node, but parts of it may be left here; remove "
                    "them, then run 'sundog resource confirm-stop {resource} --node {node}'",
                    group=name,
                    resource=record.label,
                    node=daemon.name,
                )


def _is_added_again(record: StartRecord, group: str, resource: Resource, old: Cluster) -> bool:
    """Return whether the change adds the recorded resource, under its old name or with the same start."""
    if group in old.groups and old.groups[group].find_resource(resource.name) is not None:
        return False
    renamed = StartRecord.describe(record.group, record.resource, resource.type, resource.params)
    return f"{group}.{resource.name}" == record.label or renamed.file_name == record.file_name


def _is_new(resource: Resource, old: Cluster) -> bool:
    """Return whether no group has the resource yet. Otherwise the cluster itself may be running it here."""
    return not any(
        (known.type, known.params) == (resource.type, resource.params)
        or set(known.local_holds) & set(resource.local_holds)
        for group in old.groups.values()
        for known in group.resources
    )

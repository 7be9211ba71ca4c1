"""The ledger's records of resources that are stopped on request, while their groups run without them.

A record names one resource. Its dependents stay off with it, so a dependent that a later configuration adds is covered
too. The permit refuses them all (core/group/permits.py), on every node and in every epoch, until the record is removed.
A record is no proof of a stop: when its group leaves a host, the resource is stopped there like any other.

A resource that is down during its suspension gets a record too. That one changes nothing on the host where the
operator works. It counts from the group's next start, and ends with the suspension.
"""

from collections.abc import Collection, Mapping
from dataclasses import replace

from sundog.config.model import Group
from sundog.messages import msg
from sundog.records import dataclass


@dataclass(frozen=True)
class StopRecord:
    """The reason, author and time of the stop of one resource."""

    reason: str
    by: str
    since: int  # seconds since 1970, by the clock of the host where it was requested
    halted_in: int = 0  # for a suspended resource: the group's epoch in which it was found down

    def __str__(self) -> str:
        return msg("{comment} ({user})", comment=self.reason, user=self.by) if self.reason else self.by

    def without_reason(self) -> "StopRecord":
        """Return the record as a full ledger keeps it."""
        return replace(self, reason="…") if self.reason else self


def find_stop_origins(group: Group, stopped: Collection[str]) -> dict[str, str]:
    """Map each resource that stays off to the stopped resource that keeps it off: itself, or one that it needs."""
    origins = {resource.name: resource.name for resource in group.resources if resource.name in stopped}
    added: Mapping[str, str] = origins
    while added:
        added = {
            resource.name: origins[need]
            for resource in group.resources
            for need in resource.needs
            if need in origins and resource.name not in origins
        }
        origins.update(added)
    return origins


def without_resources(group: Group, absent: Collection[str]) -> Group:
    """Return the group without these resources and their monitors. A combination of monitors goes as a whole."""
    if not absent:
        return group
    dropped = {monitor.name for monitor in group.monitors if monitor.resource in absent}
    for family in ({monitor.name, *monitor.members} for monitor in group.monitors):
        if not dropped.isdisjoint(family):
            dropped |= family
    return replace(
        group,
        resources=tuple(resource for resource in group.resources if resource.name not in absent),
        monitors=tuple(monitor for monitor in group.monitors if monitor.name not in dropped),
    )

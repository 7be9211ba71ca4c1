"""Carries the list of a pool's current devices from its owner into the ledger (rule 15).

core/group/stale_pool_devices.py determines which devices are current.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace

from sundog.config.model import Group, Resource
from sundog.core.ledger import device_tags, pool_devices
from sundog.core.ledger.ledger import NEW_ENTRY, GroupEntry, Ledger
from sundog.core.ledger.maintenance import find_drain
from sundog.core.ledger.pool_devices import PoolDevices
from sundog.core.messages.events import DevicesChecked
from sundog.core.messages.frames import GroupReport
from sundog.core.placement.manual_standbys import automatic_nodes

#: The ledger must fit into a quorum disk's slot, even when all groups have failed. It has room for _ROOM devices, less
#: _ROOM_PER_GROUP for each group.
_ROOM = 4000
_ROOM_PER_GROUP = 7


class DeviceObservations:
    """This node's latest device records for its own pools. They are attached to every report of the same epoch."""

    def __init__(self) -> None:
        self._groups: dict[str, tuple[int, Mapping[str, PoolDevices]]] = {}

    def add(self, event: DevicesChecked) -> bool:
        """Store the result of a check, and return whether it differs from the previous one."""
        before = self._records_of(event.group, event.epoch)
        self._groups[event.group] = event.epoch, {**before, event.pool: event.devices}
        return before.get(event.pool) != event.devices

    def forget(self, group: str) -> None:
        self._groups.pop(group, None)

    def attach(self, report: GroupReport) -> GroupReport:
        """Return the report with the device records of its group and epoch."""
        records = self._records_of(report.group, report.epoch)
        return replace(report, devices=records) if records else report

    def _records_of(self, group: str, epoch: int) -> Mapping[str, PoolDevices]:
        of_epoch, records = self._groups.get(group, (epoch, {}))
        return records if of_epoch == epoch else {}


def without_recorded(report: GroupReport, ledger: Ledger) -> GroupReport:
    """Omit from the report of an online group the device records that the ledger already has.

    Reports in other states always carry the records, because the last report of an epoch must override an earlier one
    that is still in transit.
    """
    if (
        report.devices
        and report.state == "online"
        and report.devices.items() <= ledger.groups.get(report.group, NEW_ENTRY).devices.items()
    ):
        return replace(report, devices={})
    return report


def max_devices(ledger: Ledger) -> int:
    """Return the number of devices that the ledger can record. No further pool gets a record beyond this limit."""
    return max(_ROOM - _ROOM_PER_GROUP * len(ledger.groups), 0)


def has_room(ledger: Ledger, record: PoolDevices) -> bool:
    """Return whether the ledger has room for this record of a pool that has none yet."""
    recorded = sum(existing.count for entry in ledger.groups.values() for existing in entry.devices.values())
    return recorded + record.count <= max_devices(ledger)


def record_devices(entry: GroupEntry, report: GroupReport, ledger: Ledger) -> GroupEntry:
    """Return the entry with the devices that its owner reports (rule 15).

    An existing record is always kept up to date.
    """
    if report.epoch != entry.epoch:
        return entry
    changes = {
        pool: record
        for pool, record in report.devices.items()
        if pool in entry.exclusive_resources
        and record != entry.devices.get(pool)
        and (pool in entry.devices or has_room(ledger, record))
    }
    return replace(entry, devices={**entry.devices, **changes}) if changes else entry


def list_pools(entry: GroupEntry) -> set[str]:
    """Return the identity keys of the group's pools, with or without a record."""
    return {*entry.devices, *(key for key in entry.exclusive_resources if key.startswith("pool "))}


def identities_with_devices(entry: GroupEntry, accepting: Iterable[Resource] = ()) -> Mapping[str, str]:
    """Return the identities and device records that start methods and preflight checks receive for the group.

    The key `lost_half` counts only for the pools among `accepting`.
    """
    if not (entry.devices or entry.force):
        return entry.identities
    identities = {**entry.identities, **pool_devices.to_identities(entry.devices)}
    if entry.force:
        accepted = {pool for resource in accepting if resource.lost_half == "accept" for pool in resource.holds}
        for pool in list_pools(entry) - set(entry.unforced):
            record = entry.devices.get(pool, PoolDevices(()))
            identities[device_tags.lost_owner_key(pool)] = ",".join(record.written)
            if pool in accepted:
                identities[device_tags.lost_half_key(pool)] = "yes"
    return identities


def is_last_chance(group: Group, node: str, ledger: Ledger) -> bool:
    """Return whether a start on this node may lose writes under `lost_half: accept`.

    Another node may see both halves, so each gets its turn first. One that is not ready never does. The group is then
    retried on a node that has refused already.
    """
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    failed = {failure.node for failure in entry.failures}
    return node in failed or not any(
        other in ledger.members and ledger.members[other].joined and not find_drain(ledger.maintenance, other)
        for other in set(automatic_nodes(group, entry)) - failed - {node}
    )

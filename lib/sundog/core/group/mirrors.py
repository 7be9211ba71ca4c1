"""How the current devices of a pool get from its owner into the ledger (rule 15; staleness.py works them out)."""

from dataclasses import replace
from typing import Mapping

from sundog.core.ledger import devices
from sundog.core.ledger.devices import PoolDevices
from sundog.core.ledger.events import DevicesChecked
from sundog.core.ledger.frames import GroupReport
from sundog.core.ledger.ledger import NEW, GroupEntry, Ledger

#: The ledger must fit into a quorum disk's slot, even when all groups have failed. It has room for so many devices,
#: less some for each group.
_ROOM = 4000
_ROOM_PER_GROUP = 7


class Observations:
    """What this node has last found out about its own pools. It goes with every report of that epoch."""

    def __init__(self) -> None:
        self._groups: dict[str, tuple[int, Mapping[str, PoolDevices]]] = {}

    def add(self, event: DevicesChecked) -> bool:
        """Is it news?"""
        before = self._of(event.group, event.epoch)
        self._groups[event.group] = event.epoch, {**before, event.thing: event.devices}
        return before.get(event.thing) != event.devices

    def forget(self, group: str) -> None:
        self._groups.pop(group, None)

    def attach(self, report: GroupReport) -> GroupReport:
        found = self._of(report.group, report.epoch)
        return replace(report, devices=found) if found else report

    def _of(self, group: str, epoch: int) -> Mapping[str, PoolDevices]:
        of_epoch, found = self._groups.get(group, (epoch, {}))
        return found if of_epoch == epoch else {}


def without_recorded(report: GroupReport, ledger: Ledger) -> GroupReport:
    """Leave out what the ledger has already, while the group is online.

    Other reports always carry it: the last one of an epoch must overrule an earlier one that is still on its way.
    """
    if (
        report.devices
        and report.state == "online"
        and report.devices.items() <= ledger.groups.get(report.group, NEW).devices.items()
    ):
        return replace(report, devices={})
    return report


def most_devices(ledger: Ledger) -> int:
    """No further pool gets a record once so many devices are recorded."""
    return max(_ROOM - _ROOM_PER_GROUP * len(ledger.groups), 0)


def has_room(ledger: Ledger, record: PoolDevices) -> bool:
    """May a pool that has no record yet get this one?"""
    recorded = sum(one.count for entry in ledger.groups.values() for one in entry.devices.values())
    return recorded + record.count <= most_devices(ledger)


def recorded(entry: GroupEntry, report: GroupReport, ledger: Ledger) -> GroupEntry:
    """Rule 15: the entry with the devices that its owner reports. An existing record is always kept up to date."""
    if report.epoch != entry.epoch:
        return entry
    changes = {
        thing: record
        for thing, record in report.devices.items()
        if thing in entry.holds
        and record != entry.devices.get(thing)
        and (thing in entry.devices or has_room(ledger, record))
    }
    return replace(entry, devices={**entry.devices, **changes}) if changes else entry


def known(entry: GroupEntry) -> Mapping[str, str]:
    """All that start methods and preflight checks are told about the group's things."""
    return {**entry.known, **devices.as_known(entry.devices)} if entry.devices else entry.known

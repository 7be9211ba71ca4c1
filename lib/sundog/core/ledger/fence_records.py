"""The ledger's record of the evidence that decides whether a fence device's "off" is believed (rule 5).

The evidence can be gathered only while the node runs, and is needed when it has failed, perhaps by another leader.
"""

from dataclasses import field, replace

from sundog.core.ledger import formats
from sundog.records import dataclass

MAX_STALE_HOSTS = 8
#: In `stale_on`, this stands for every hypervisor that is not in `running_on`.
ALL_OTHERS = "*"


@dataclass(frozen=True)
class PowerOff:
    """Sundog has told a device to end this boot, and has not powered the host on yet.

    Without a `device`, the host is off and stays off: an operator has confirmed that, or the device has `stay-off`.
    """

    boot_id: str
    device: str = ""  # the tag of the fence device
    at: int = 0  # seconds since the epoch
    host: str = field(default="", metadata=formats.IN_SEVENTH)  # the only hypervisor on which the guest was running


@dataclass(frozen=True)
class FenceRecord:
    """The findings about one node. The tuples are sorted sets."""

    uuid: str = ""  # from the node's SMBIOS
    running_on: tuple[str, ...] = ()  # the hypervisors that last showed its guest running
    stale_on: tuple[str, ...] = ()  # those that showed it stopped, or did not answer, while it ran
    distrusted: tuple[str, ...] = ()  # the tags of the devices that read "off" while it sent heartbeats
    seen_by: tuple[str, ...] = ()  # the tags of the devices that, with their present hosts, found its guest running
    power_off: PowerOff | None = field(default=None, metadata=formats.IN_SIXTH)

    def with_change(self, before: "FenceRecord", after: "FenceRecord") -> "FenceRecord":
        """Apply only the difference between two records, so that the findings of other nodes are kept."""
        return FenceRecord(
            self.uuid if before.uuid == after.uuid else after.uuid,
            _merge(self.running_on, before.running_on, after.running_on),
            _merge(self.stale_on, before.stale_on, after.stale_on),
            _merge(self.distrusted, before.distrusted, after.distrusted),
            _merge(self.seen_by, before.seen_by, after.seen_by),
            after.power_off if self.power_off == before.power_off else self.power_off,
        ).bounded()

    def bounded(self) -> "FenceRecord":
        """Return the record with a long `stale_on` widened to ALL_OTHERS. Dropping a host would make it trusted."""
        if len(self.stale_on) <= MAX_STALE_HOSTS and ALL_OTHERS not in self.stale_on:
            return self
        return replace(self, stale_on=(ALL_OTHERS, *(host for host in self.stale_on if host in self.running_on)))

    def is_stale_on(self, host: str) -> bool:
        return host in self.stale_on or (ALL_OTHERS in self.stale_on and host not in self.running_on)


def _merge(current: tuple[str, ...], before: tuple[str, ...], after: tuple[str, ...]) -> tuple[str, ...]:
    removed = set(before) - set(after)
    added = set(after) - set(before)
    return tuple(sorted((set(current) - removed) | added))

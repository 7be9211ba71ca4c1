"""Keeps the evidence that decides whether a fence device's "off" is believed."""

import asyncio
import hashlib
import math
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from sundog.config.model import Cluster, FenceLevel
from sundog.core.member.power_readings import READ_OFF_WHILE_HEARD
from sundog.daemon.fence_devices.access import DeviceAccess
from sundog.daemon.fence_devices.guest_location import check_stop, follow_guest
from sundog.daemon.fence_devices.login_limits import DeviceKey, LoginPurpose
from sundog.daemon.fence_devices.shared_findings import SharedFindings
from sundog.fence.parts.device import ON, GuestSighting
from sundog.messages import msg

TOO_SLOW = msg("its fence device needs longer than timing.timeout for a power reading")
#: The keys that select the machine which a device controls. The ledger stores tags that depend on them.
_TARGET_KEYS = ("address", "port", "system", "agent", "uuid", "vmid")


def device_tag(level: FenceLevel) -> str:
    """Return a short ID of a device, which a new timeout or password file does not change."""
    parts = [
        level.type,
        *(str(getattr(level.params, key, "")) for key in _TARGET_KEYS),
        *sorted(getattr(level.params, "hosts", ())),
        *sorted(f"{name}={value}" for name, value in getattr(level.params, "options", ())),
    ]
    return hashlib.sha256("\n".join(parts).encode()).hexdigest()[:6]


class DeviceTrust:
    """`last_heard` returns when a node was last heard on each link."""

    def __init__(
        self,
        access: DeviceAccess,
        cluster: Callable[[], Cluster],
        last_heard: Callable[[str], Mapping[str, float]],
        findings: SharedFindings,
    ) -> None:
        self.loop = access.loop
        self.cluster = cluster
        self.last_heard = last_heard
        self._access = access
        self.findings = findings
        # For each device that has read "on" in a power reading: the time until which its "off" counts.
        self.believed_until: dict[DeviceKey, float] = {}
        self.reading_s: dict[DeviceKey, float] = {}  # the duration of the last successful reading

    def is_distrusted(self, node: str, level: FenceLevel) -> bool:
        return device_tag(level) in self.findings.read(node).distrusted

    def distrust(self, node: str, level: FenceLevel, sightings: Sequence[GuestSighting] = ()) -> None:
        """Record that the device has reported "off" while the node was sending heartbeats."""
        record = self.findings.read(node)
        tags = self._with_tag(node, level, record.distrusted)
        stale = set(record.stale_on).union(*(sighting.stopped for sighting in sightings))
        self.findings.write(node, replace(record, distrusted=tags, stale_on=tuple(sorted(stale))))

    def _with_tag(self, node: str, level: FenceLevel, tags: Sequence[str]) -> tuple[str, ...]:
        """Add the level's tag, and drop those of devices that are no longer configured."""
        configured = {device_tag(fence_level) for fence_level in self.cluster().fence.get(node, ())}
        return tuple(sorted(configured.intersection(tags) | {device_tag(level)}))

    def has_seen_guest(self, node: str, level: FenceLevel) -> bool:
        return device_tag(level) in self.findings.read(node).seen_by

    def end_distrust(self, node: str, level: FenceLevel) -> None:
        record = self.findings.read(node)
        tags = tuple(tag for tag in record.distrusted if tag != device_tag(level))
        self.findings.write(node, replace(record, distrusted=tags))

    def record_sighting(self, node: str, level: FenceLevel, sighting: GuestSighting) -> None:
        if sighting.running:
            others = self._other_hosts(node, level)
            record = follow_guest(self.findings.read(node), sighting, others, self.is_heard(node))
            self.findings.write(node, replace(record, seen_by=self._with_tag(node, level, record.seen_by)))

    def check_off(self, node: str, level: FenceLevel, sightings: Sequence[GuestSighting]) -> None:
        """Raise UnprovenOff if a call that ended with "off" may have missed the node's guest."""
        if sightings:
            others = self._other_hosts(node, level)
            check_stop(node, self.findings.read(node), sightings[-1], others, self.has_seen_guest(node, level))

    def _other_hosts(self, node: str, level: FenceLevel) -> set[str]:
        others = (other_level for other_level in self.cluster().fence.get(node, ()) if other_level != level)
        return {host for other_level in others for host in getattr(other_level.params, "hosts", ())}

    def record_routine_reading(self, node: str, level: FenceLevel, state: str) -> None:
        """After any state but "on", believe the device for one more timeout: the host may just have lost power."""
        key = (node, level)
        if key not in self.believed_until:
            return
        end = min(self.believed_until[key], self.loop.time() + self.cluster().timing.timeout_s)
        self.believed_until[key] = math.inf if state == ON else end

    def is_too_slow(self, key: DeviceKey) -> bool:
        """Return whether the core would discard a reading that takes as long as the last one."""
        return self.reading_s.get(key, 0.0) >= self.cluster().timing.timeout_s

    def find_doubt(self, node: str, level: FenceLevel) -> str:
        """Return why a power reading of a verified device would not count now, or ""."""
        key = (node, level)
        if self.is_distrusted(node, level):
            return READ_OFF_WHILE_HEARD
        if self.loop.time() >= self.believed_until.get(key, math.inf):
            return msg("its fence device did not read on when it was last asked")
        if self.is_too_slow(key):
            return TOO_SLOW
        return self._access.explain_pause(node, level, LoginPurpose.READING)

    def is_heard(self, node: str) -> bool:
        return self._heard_at(node) >= self.loop.time() - self.cluster().timing.timeout_s

    async def is_still_heard(self, node: str) -> bool:
        """Return whether the node sends heartbeats after its device was read.

        Frames that were in transit do not count.
        """
        read_at = self.loop.time()
        timeout_s = self.cluster().timing.timeout_s
        if not self.is_heard(node):
            return False
        await asyncio.sleep(timeout_s)
        return self._heard_at(node) > read_at + timeout_s / 2

    def boot_id(self, node: str) -> str:
        member = self.findings.ledger().members.get(node)
        return "" if member is None else member.boot_id

    def _heard_at(self, node: str) -> float:
        return max(self.last_heard(node).values(), default=float("-inf"))

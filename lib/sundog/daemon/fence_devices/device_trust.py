"""Keeps the evidence that decides whether a fence device's "off" is believed."""

import asyncio
import math
from typing import Callable, Mapping

from sundog.config.model import Cluster, FenceLevel
from sundog.core.member.power_readings import READ_OFF_WHILE_HEARD
from sundog.daemon.fence_devices.access import DeviceAccess
from sundog.daemon.fence_devices.login_limits import DeviceKey, LoginPurpose
from sundog.fence.parts.device import ON
from sundog.messages import msg

TOO_SLOW = msg("its fence device needs longer than timing.timeout for a power reading")


class DeviceTrust:
    """`last_heard` returns when a node was last heard on each link."""

    def __init__(
        self, access: DeviceAccess, cluster: Callable[[], Cluster], last_heard: Callable[[str], Mapping[str, float]]
    ) -> None:
        self.loop = access.loop
        self.cluster = cluster
        self.last_heard = last_heard
        self._access = access
        self.distrusted: set[DeviceKey] = set()  # devices that reported "off" for a node that was heard
        # For each device that has read "on" in a power reading: the time until which its "off" counts.
        self.believed_until: dict[DeviceKey, float] = {}
        self.reading_s: dict[DeviceKey, float] = {}  # the duration of the last successful reading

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
        if key in self.distrusted:
            return READ_OFF_WHILE_HEARD
        if self.loop.time() >= self.believed_until.get(key, math.inf):
            return msg("its fence device did not read on when it was last asked")
        if self.is_too_slow(key):
            return TOO_SLOW
        return self._access.explain_pause(node, level, LoginPurpose.READING)

    async def is_still_heard(self, node: str) -> bool:
        """Return whether the node sends heartbeats after its device was read.

        Frames that were in transit do not count.
        """
        read_at = self.loop.time()
        timeout_s = self.cluster().timing.timeout_s
        if self._heard_at(node) < read_at - timeout_s:
            return False
        await asyncio.sleep(timeout_s)
        return self._heard_at(node) > read_at + timeout_s / 2

    def _heard_at(self, node: str) -> float:
        return max(self.last_heard(node).values(), default=float("-inf"))

"""Gathers the UUIDs of the nodes and of the guests that their fence devices control.

A node that must be fenced can no longer be asked, so each node stores its own UUID in the ledger. Until it has done so,
its last health report counts.
"""

import contextlib
from collections.abc import Callable, Mapping

from sundog._interfaces.fence_type import load_fence_type_or_defaults
from sundog.config.model import Cluster, FenceLevel
from sundog.config.sections.fencing import level_label
from sundog.daemon.fence_devices.access import DeviceAccess, LoginPaused
from sundog.daemon.fence_devices.guest_identity import MATCH, GuestComparison, compare_guest
from sundog.daemon.fence_devices.login_limits import DeviceKey, LoginPurpose
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.fence.parts.device import FenceFailed, LoginRefused, NoAnswer
from sundog.messages import msg
from sundog.solaris.virtual_machine import read_system_uuid
from sundog.system.run import run

_OWN_UUID_RETRY_S = 300.0


def is_hypervisor(level: FenceLevel) -> bool:
    return load_fence_type_or_defaults(level.type).IS_HYPERVISOR


class GuestChecks:
    def __init__(self, access: DeviceAccess, node_uuids: Callable[[], Mapping[str, str]]) -> None:
        self.own_uuid = ""
        self._access = access
        self._node_uuids = node_uuids
        self._guest_uuids: dict[DeviceKey, str] = {}
        self._read_own_at = float("-inf")

    async def find_own_uuid(self, cluster: Cluster) -> None:
        """Read this host's UUID, if it is still unknown and a hypervisor fences any node."""
        loop = self._access.loop
        if self.own_uuid or loop.time() < self._read_own_at:
            return
        if any(is_hypervisor(level) for levels in cluster.fence.values() for level in levels):
            self._read_own_at = loop.time() + _OWN_UUID_RETRY_S
            with contextlib.suppress(SundogError, OSError, MemoryError):
                self.own_uuid = await in_thread(loop, lambda: read_system_uuid(run))

    def compare(self, node: str, level: FenceLevel) -> GuestComparison | None:
        """Compare the UUIDs that are known now. Return None if the device is no hypervisor."""
        if not is_hypervisor(level):
            return None
        return compare_guest(node, self._guest_uuids.get((node, level), ""), self._node_uuids())

    def find_objection(self, node: str, level: FenceLevel) -> str:
        """Return why the device must not fence the node, or ""."""
        comparison = self.compare(node, level)
        if comparison is None or not comparison.forbids_fencing:
            return ""
        return msg("{device} may control the wrong guest: {text}", device=level_label(level), text=comparison.text)

    async def read_guest(self, node: str, level: FenceLevel, purpose: LoginPurpose, by_operator: bool = False) -> None:
        """Ask a hypervisor for its guest's UUID. Raises FenceFailed if it cannot be asked.

        A missing answer ends a match, but not a mismatch.
        """
        if not is_hypervisor(level):
            return
        uuid = ""
        try:
            uuid = await self._access.call(
                node, level, purpose, lambda device: device.guest_uuid(level.timeout_s), by_operator
            )
        except FenceFailed as error:
            # After any other error, such as a missing right to read the UUID, the device may still be able to fence.
            if purpose is LoginPurpose.TEST or isinstance(error, (LoginPaused, LoginRefused, NoAnswer)):
                raise
        if uuid or not self.find_objection(node, level):
            self._guest_uuids[(node, level)] = uuid

    async def check_servers(self, node: str, level: FenceLevel) -> None:
        """Raise FenceFailed if one of a hypervisor device's servers could not stand in for the others."""
        if is_hypervisor(level):
            await self._access.call_unlimited(level, node, lambda device: device.check_servers(level.timeout_s))

    async def check_before_fencing(self, node: str, level: FenceLevel) -> None:
        """Raise FenceFailed if the device may stop another guest. After a test that matched, this takes no time."""
        comparison = self.compare(node, level)
        if comparison is None or comparison.result == MATCH:
            return
        await self.read_guest(node, level, LoginPurpose.FENCING)
        objection = self.find_objection(node, level)
        if objection:
            raise FenceFailed(objection, msg("check that this device controls {node}", node=node))

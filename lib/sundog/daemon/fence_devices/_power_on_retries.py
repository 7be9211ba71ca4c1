"""Powers on the nodes that fencing has switched off, if the fencing node could not do so.

A device that reads "off" does not say who switched the host off. The fencing node therefore records its power-off in
the ledger, and removes the record when the host is on again. If the record stays, because that node or the device has
failed, every node that should reach the device retries at random times.

Fencing waits only briefly for the record. A record that is lost leaves the host off, which is safe.
"""

import asyncio
from collections.abc import Callable, Coroutine, Sequence
from dataclasses import replace
from typing import Any

from sundog import runtime
from sundog.config.model import Cluster, FenceLevel
from sundog.config.sections.fencing import cuts_power, level_label, must_reach
from sundog.core.ledger.fence_records import PowerOff
from sundog.core.ledger.maintenance import find_drain
from sundog.daemon.fence_devices.access import DeviceAccess
from sundog.daemon.fence_devices.device_tests import WATCH_INTERVAL_S, Log
from sundog.daemon.fence_devices.device_trust import DeviceTrust, device_tag
from sundog.daemon.fence_devices.login_limits import LoginPurpose
from sundog.daemon.tasks import sleep_aligned
from sundog.fence.parts.device import OFF, Device, FenceFailed, GuestSighting
from sundog.fence.parts.power_control import read_power_state, switch_on
from sundog.messages import msg
from sundog.polling import wait_until

#: The mean interval between two retries, of all nodes together.
_RETRY_INTERVAL_S = 10.0
#: The retries end this long after the power-off, because a technician may be working on the host by then.
_RETRY_LIMIT_S = 1800.0
#: A power-off waits at most this long for the ledger to have its record.
_RECORD_WAIT_S = 0.5
_RECORD_POLL_S = 0.005


class PowerOnRetries:
    def __init__(
        self,
        access: DeviceAccess,
        trust: DeviceTrust,
        cluster: Callable[[], Cluster],
        has_quorum: Callable[[], bool],
        start_task: Callable[[Coroutine[Any, Any, None]], None],
        log: Log,
    ) -> None:
        self._loop = access.loop
        self._access = access
        self._trust = trust
        self._findings = trust.findings
        self._cluster = cluster
        self._has_quorum = has_quorum
        self._start_task = start_task
        self._log = log
        self._followed: set[str] = set()  # nodes

    # ---- the record

    def record_power_off(self, node: str, boot_id: str, level: FenceLevel, sightings: Sequence[GuestSighting]) -> None:
        """Record that the level's device is about to switch off a host that is on. Call this in the device's thread."""
        if not cuts_power(level):
            return
        hosts = sightings[-1].running if sightings else set()
        host = min(hosts) if len(hosts) == 1 else ""
        power_off = PowerOff(boot_id, device_tag(level), int(runtime.current().time()), host)
        if host:  # otherwise the next leader might never have seen the guest there, and would doubt its "off"
            self._loop.call_soon_threadsafe(self._trust.record_sighting, node, level, sightings[-1])
        self._loop.call_soon_threadsafe(self._write, node, power_off)
        if level.after == "start":
            wait_until(lambda: self._findings.read_stored(node).power_off == power_off, _RECORD_WAIT_S, _RECORD_POLL_S)

    def cancel(self, node: str) -> None:
        if self._read(node) is not None:
            self._write(node, None)

    def is_kept_off(self, node: str, boot_id: str) -> bool:
        """Return whether an operator has confirmed the end of this boot."""
        return self._findings.read(node).power_off == PowerOff(boot_id)

    def is_held(self, node: str) -> bool:
        """Return whether an operator has drained the node, perhaps to repair it."""
        return find_drain(self._findings.ledger().maintenance, node) is not None

    def _read(self, node: str) -> PowerOff | None:
        """Return the record of a power-off by Sundog."""
        power_off = self._findings.read(node).power_off
        return power_off if power_off is not None and power_off.device else None

    def _write(self, node: str, power_off: PowerOff | None) -> None:
        self._findings.write(node, replace(self._findings.read(node), power_off=power_off))
        self._start_task(self._findings.send())

    # ---- retries

    async def watch(self) -> None:
        while True:
            for node in self._cluster().fence:
                power_off = self._findings.read(node).power_off
                if power_off is None or node == self._access.name:
                    continue
                if power_off.boot_id != self._trust.boot_id(node):
                    self._write(node, None)
                elif power_off.device and node not in self._followed:
                    self._followed.add(node)
                    self._start_task(self._follow(node, power_off))
            await sleep_aligned(WATCH_INTERVAL_S)

    async def _follow(self, node: str, power_off: PowerOff) -> None:
        """Retry until the record is gone or obsolete."""
        seen_at = self._loop.time()
        due_at: float | None = None
        has_warned = False
        backoff = 1

        def slow_down() -> None:
            """A host that ignores a power-on is probably broken, and each attempt takes many logins."""
            nonlocal backoff
            backoff *= 4

        while self._read(node) == power_off:
            level = next(
                (device for device in self._cluster().fence.get(node, ()) if _must_undo(device, power_off)), None
            )
            if level is None or self._is_obsolete(node, power_off, seen_at + level.timeout_s):
                self.cancel(node)
            elif not self._can_retry(node, level):
                due_at = None
            elif due_at is None:
                due_at = max(self._loop.time(), seen_at + level.timeout_s) + backoff * self._choose_pause_s(node, level)
            elif self._loop.time() >= due_at:
                due_at = None
                try:
                    await self._power_on(node, power_off, level, slow_down)
                except FenceFailed as error:
                    if not has_warned:
                        self.log_failure(node, error)
                    has_warned = True
            # The nodes begin together, so whole intervals would make their logins coincide.
            left_s = WATCH_INTERVAL_S if due_at is None else due_at - self._loop.time()
            await asyncio.sleep(min(WATCH_INTERVAL_S, max(left_s, _RECORD_POLL_S)))
        self._followed.remove(node)

    def _is_obsolete(self, node: str, power_off: PowerOff, deadline: float) -> bool:
        """Return whether somebody else may have switched the host off since. `deadline` is that of the power-off."""
        ledger = self._findings.ledger()
        has_survived = self._trust.is_heard(node) and self._loop.time() > deadline + self._cluster().timing.timeout_s
        return (
            has_survived
            or self._trust.boot_id(node) != power_off.boot_id
            or node in ledger.written_off
            or abs(runtime.current().time() - power_off.at) > _RETRY_LIMIT_S
        )

    def _can_retry(self, node: str, level: FenceLevel) -> bool:
        """A leader needs to read "off" while the node has groups. Without quorum, an operator's order may be unseen."""
        ledger = self._findings.ledger()
        member = ledger.members.get(node)
        return (
            self._has_quorum()
            and member is not None
            and not member.joined
            and node not in ledger.active_owners()
            and not self.is_held(node)
            and must_reach(self._cluster(), self._access.name, node, level)
        )

    def _choose_pause_s(self, node: str, level: FenceLevel) -> float:
        cluster = self._cluster()
        count = sum(must_reach(cluster, peer, node, level) for peer in cluster.nodes if peer != node)
        return runtime.current().uniform(0.5, 1.5) * _RETRY_INTERVAL_S * count

    async def _power_on(
        self, node: str, power_off: PowerOff, level: FenceLevel, on_request: Callable[[], None]
    ) -> None:
        """Power the host on if it is really off, and remove the record. Raises FenceFailed."""
        have_groups_waited = self._cluster().recovery.fencing == "required"

        def read(device: Device) -> tuple[bool, list[GuestSighting]]:
            is_off = read_power_state(device) == OFF
            may_be_suspended = device.resumes or bool(device.unproven_off_remedy)
            return is_off and (have_groups_waited or not may_be_suspended), device.sightings

        def start(device: Device) -> None:
            if power_off.host:
                device.recall_stop(power_off.host)
            switch_on(device)

        is_off, sightings = await self._access.call(node, level, LoginPurpose.TEST, read)
        if self._read(node) != power_off or not self._can_retry(node, level):
            return
        if is_off and not self._trust.is_distrusted(node, level):
            self._trust.check_off(node, level, sightings)
            on_request()
            await self._access.call(node, level, LoginPurpose.TEST, start)
            text = msg("{node} is powered on again through {device}", node=node, device=level_label(level))
            self._log("FENCE-POWERED-ON", "notice", text, node=node)
        if self._read(node) == power_off:
            self.cancel(node)

    def log_failure(self, node: str, error: FenceFailed) -> None:
        text = msg("{node} could not be powered on again: {error}", node=node, error=error)
        self._log("FENCE-STAYS-OFF", "warning", text, node=node)


def _must_undo(level: FenceLevel, power_off: PowerOff) -> bool:
    """Return whether the level has made the power-off, and is configured to undo it."""
    return device_tag(level) == power_off.device and level.after == "start"

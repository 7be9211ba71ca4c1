"""Takes the power readings that may replace a lease (core/member/power_readings.py), and rechecks their devices."""

import asyncio
import math
from collections.abc import Callable, Coroutine
from typing import Any

from sundog import runtime
from sundog.config.model import Cluster, FenceLevel
from sundog.config.sections.fencing import level_label
from sundog.core.messages.effects import ReadPower
from sundog.core.messages.events import PowerRead
from sundog.daemon.fence_devices.access import DeviceAccess
from sundog.daemon.fence_devices.device_tests import (
    DeviceTester,
)
from sundog.daemon.fence_devices.device_trust import TOO_SLOW, DeviceTrust
from sundog.daemon.fence_devices.guest_checks import GuestChecks
from sundog.daemon.fence_devices.login_limits import LoginPurpose
from sundog.fence.parts.device import OFF, ON, UNKNOWN, Device, FenceFailed, LoginRefused
from sundog.fence.parts.power_control import read_power_state
from sundog.messages import msg, msg_in

#: The range of the pause between two rounds of readings of the verified controllers.
RECHECK_DELAY_S = (240.0, 300.0)

_POWER_WORDS = {ON: msg_in("power", "on"), OFF: msg_in("power", "off")}


def _read_with_cross_check(device: Device) -> tuple[str, bool]:
    """Return the power state, and whether "off" may mean suspended. No lease covers an error in this reading."""
    state = read_power_state(device)
    if state != OFF:
        device.cross_check_on(device.level.timeout_s)
        return state, device.off_may_mean_suspended(device.level.timeout_s)
    if not device.resumes:
        device.cross_check_off(device.level.timeout_s)
    return state, device.resumes


class PowerReader:
    def __init__(
        self,
        access: DeviceAccess,
        guests: GuestChecks,
        trust: DeviceTrust,
        cluster: Callable[[], Cluster],
        start_task: Callable[[Coroutine[Any, Any, None]], None],
        tester: DeviceTester,
    ) -> None:
        self.loop = access.loop
        self.cluster = cluster
        self.guests = guests
        self.start_task = start_task
        self._access = access
        self._trust = trust
        self._tester = tester
        self._recheck_timer: asyncio.TimerHandle | None = None

    def close(self) -> None:
        self._trust.believed_until.clear()
        if self._recheck_timer is not None:
            self._recheck_timer.cancel()

    async def read(self, order: ReadPower) -> PowerRead:
        """Read the device once, and switch nothing."""
        name = level_label(order.level)
        key = (order.node, order.level)
        is_on: bool | None = None
        try:
            state, resumes = await self._read_unless_refused(order.node, order.level, _read_with_cross_check)
        except FenceFailed as error:
            reason = str(error)
        else:
            reason = msg("{name} reports that the power is {state}", name=name, state=_POWER_WORDS.get(state, state))
            if state != OFF and resumes:
                reason = msg("{name} may report a suspended host as off", name=name)
            elif state != OFF and self._trust.is_too_slow(key):
                reason = TOO_SLOW
            elif state != OFF:
                is_on = True
                self._trust.believed_until[key] = math.inf
                self._schedule_recheck()
            elif resumes:
                reason = msg("{name} reports that the power is off, which it also does for a suspended host", name=name)
            elif self._trust.is_distrusted(*key):
                reason = msg(
                    "{name} reports that the power is off, which it also did while the node was sending heartbeats",
                    name=name,
                )
            elif self.loop.time() < self._trust.believed_until.get(key, math.inf):
                is_on = False
        return PowerRead(order.request, order.node, is_on, reason)

    async def _read_unless_refused(self, node: str, level: FenceLevel, read: Callable[[Device], Any]) -> Any:
        """Read a device, unless its logins pause or it controls another guest. Raises FenceFailed."""
        objection = self.guests.find_objection(node, level)
        if objection:
            raise FenceFailed(objection, "")
        began_at = self.loop.time()
        try:
            result = await self._access.call(node, level, LoginPurpose.READING, read)
        except LoginRefused as error:
            self._tester.record_refusal(node, level, error)
            self._tester.log_failed_test(node, str(error))
            raise
        self._trust.reading_s[(node, level)] = self.loop.time() - began_at
        return result

    def _schedule_recheck(self) -> None:
        if self._recheck_timer is None and self._trust.believed_until:
            delay_s = runtime.current().uniform(*RECHECK_DELAY_S)
            self._recheck_timer = self.loop.call_later(delay_s, lambda: self.start_task(self.recheck_controllers()))

    async def recheck_controllers(self) -> None:
        """Read each verified controller, because one that sticks at "off" would turn a short silence into a failover.

        A controller that does not respond may be restarting, and some come back with the state "off". That alone raises
        no alert, but its "off" does not count until it has read "on" again.
        """
        for node, level in list(self._trust.believed_until):
            key = (node, level)
            if level not in self.cluster().fence.get(node, ()):
                self._trust.believed_until.pop(key, None)
                continue
            try:
                state = await self._read_unless_refused(node, level, read_power_state)
            except FenceFailed:
                state = UNKNOWN
            self._trust.record_routine_reading(node, level, state)
            if state == OFF:
                await self._tester.test_if_still_heard(node, level)
        self._recheck_timer = None
        self._schedule_recheck()

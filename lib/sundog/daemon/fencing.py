"""Fences nodes, and is the coordinator's interface to their fence devices.

A node's devices are tried in the order of their levels. daemon/fence_devices/ tests the devices, takes power readings,
limits the logins, identifies guests, and retries a failed power-on.
"""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Mapping
from functools import partial
from typing import Any

from sundog._interfaces.fence_type import load_fence_type_or_defaults
from sundog.config.model import Cluster, FenceLevel
from sundog.config.sections.fencing import cuts_power, level_label, must_reach
from sundog.control.replies.common import FenceDeviceStatus
from sundog.core.member.power_readings import Verification
from sundog.core.messages.effects import Fence, ReadPower
from sundog.core.messages.events import Event, FenceDone, OwnControllerFound
from sundog.daemon.fence_devices._power_on_retries import PowerOnRetries
from sundog.daemon.fence_devices.access import DeviceAccess
from sundog.daemon.fence_devices.device_tests import (
    FIRST_TEST_DELAY_S,
    TEST_INTERVAL_S,
    WATCH_INTERVAL_S,
    DeviceTester,
    DeviceTestResult,
    Log,
    UnknownNode,
)
from sundog.daemon.fence_devices.device_trust import TOO_SLOW, DeviceTrust
from sundog.daemon.fence_devices.guest_checks import GuestChecks
from sundog.daemon.fence_devices.login_limits import LoginPurpose
from sundog.daemon.fence_devices.power_reader import RECHECK_DELAY_S, PowerReader
from sundog.daemon.fence_devices.shared_findings import SharedFindings
from sundog.daemon.tasks import in_thread
from sundog.errors import SundogError
from sundog.fence.parts.device import UNKNOWN, Device, FenceFailed, GuestSighting, LoginRefused
from sundog.fence.parts.power_control import PowerOffResult, create_device, switch_off, switch_on
from sundog.health.evidence import NodeReport
from sundog.json_types import Plain
from sundog.messages import join, msg
from sundog.polling import wait_until_async
from sundog.solaris.bmc_address import find_bmc_address
from sundog.system.run import run

__all__ = [
    "FIRST_TEST_DELAY_S",
    "RECHECK_DELAY_S",
    "TEST_INTERVAL_S",
    "TOO_SLOW",
    "WATCH_INTERVAL_S",
    "DeviceOpener",
    "DeviceTestResult",
    "Fencer",
    "Log",
    "UnknownNode",
]

DeviceOpener = Callable[[FenceLevel, str], Device]

_POWER_ON_WAIT_S = 30.0
_POWER_ON_POLL_S = 0.1


class Fencer:
    """Fences nodes for the leader, and keeps the test results of the fence devices.

    The constructor's callbacks say whether a fence in progress is still needed, return when a node was last heard on
    each link, submit events to the core, write to the journal, start tasks, and say which device of a node is verified.
    The next three say whether an operator has ordered a fence, and return the nodes' health reports and UUIDs.
    `delegate` has a node at another site fenced by its neighbours.
    """

    def __init__(
        self,
        loop: asyncio.AbstractEventLoop,
        name: str,
        cluster: Callable[[], Cluster],
        is_needed: Callable[[str, str], bool],
        last_heard: Callable[[str], Mapping[str, float]],
        submit: Callable[[Event], None],
        log: Log,
        start_task: Callable[[Coroutine[Any, Any, None]], None],
        open_device: DeviceOpener | None = None,
        *,
        verification_of: Callable[[str], Verification | None],
        is_ordered: Callable[[str, str], bool],
        reports: Callable[[], Mapping[str, NodeReport]],
        node_uuids: Callable[[], Mapping[str, str]],
        delegate: Callable[[Fence], Awaitable[FenceDone | None]],
        findings: SharedFindings,
        has_quorum: Callable[[], bool],
    ) -> None:
        self.loop = loop
        self.name = name
        self.cluster = cluster
        self.is_needed = is_needed
        self.last_heard = last_heard
        self.submit = submit
        self.log = log
        self.start_task = start_task
        self.open_device = open_device or (lambda level, node: create_device(level, node, name))
        self.verification_of = verification_of
        self.is_ordered = is_ordered
        self._delegate = delegate
        self._access = DeviceAccess(
            loop,
            name,
            lambda level, node: self.open_device(level, node),
            reports,
            lambda node, level, sighting: self._trust.record_sighting(node, level, sighting),
        )
        self._trust: DeviceTrust = DeviceTrust(self._access, cluster, lambda node: self.last_heard(node), findings)
        self.guests = GuestChecks(self._access, lambda: {**node_uuids(), **self._trust.findings.node_uuids()})
        self._tester = DeviceTester(self._access, self.guests, self._trust, cluster, start_task, log)
        self._reader = PowerReader(self._access, self.guests, self._trust, cluster, start_task, self._tester)
        self._power_ons = PowerOnRetries(self._access, self._trust, cluster, has_quorum, start_task, log)
        self._last_logged: dict[tuple[str, int], tuple[str, str]] = {}  # (node, level) -> boot ID and last logged text
        self._switching: set[str] = set()  # the nodes whose power-off is requested, until their power-on has ended

    def close(self) -> None:
        self._tester.close()
        self._reader.close()

    # ---- fencing

    def fence(self, order: Fence) -> None:
        self._log_once(order, 0, "FENCING", msg("fencing {node}: {reason}", node=order.node, reason=order.reason))
        self.start_task(self._fence(order))

    async def await_power_ons(self) -> None:
        """Wait before an exit, because no other node powers on a host that has booted again since its record."""
        await wait_until_async(lambda: not self._switching, _POWER_ON_WAIT_S, _POWER_ON_POLL_S)

    async def _fence(self, order: Fence) -> None:
        """Submit exactly one `FenceDone`."""
        cluster = self.cluster()
        result = await self._delegate(order)
        if result is None or (
            not result.ok
            and any(must_reach(cluster, self.name, order.node, level) for level in cluster.fence.get(order.node, ()))
        ):
            await self._try_levels(order, lambda: self.is_needed(order.node, order.boot_id), self.submit)
        else:
            self.submit(result)

    async def fence_for_leader(self, order: Fence, is_needed: Callable[[], bool]) -> FenceDone:
        """Fence a neighbour for a leader at another site, and return the result."""
        self._log_once(order, 0, "FENCING", msg("fencing {node}: {reason}", node=order.node, reason=order.reason))
        result: asyncio.Future[FenceDone] = self.loop.create_future()
        self.start_task(self._try_levels(order, is_needed, result.set_result))
        return await asyncio.shield(result)

    def _log_once(self, order: Fence, level: int, code: str, text: str) -> None:
        """Log a message unless it repeats the last one. The core repeats its order for as long as the devices fail."""
        boot_id, last_text = self._last_logged.get((order.node, level), ("", ""))
        if (boot_id, last_text) != (order.boot_id, text):
            self._last_logged[(order.node, level)] = (order.boot_id, text)
            self.log(code, "warning", text, node=order.node)

    async def _try_levels(
        self, order: Fence, is_needed: Callable[[], bool], report: Callable[[FenceDone], None]
    ) -> None:
        """Try the levels in order until one has fenced the node. Report exactly one `FenceDone`."""
        errors: list[str] = []
        for number, level in enumerate(self.cluster().fence.get(order.node, ())):
            if level.delay_s:
                await asyncio.sleep(level.delay_s)
            if (number or level.delay_s) and not is_needed():
                errors.append(msg("fencing is no longer needed"))
                break
            try:
                result = await self._switch_off(order, level, is_needed)
            except FenceFailed as error:
                self._switching.discard(order.node)
                errors.append(str(error))
                self._log_once(
                    order,
                    number + 1,
                    "FENCE-LEVEL",
                    msg("{node}, level {number}: {error}", node=order.node, number=number + 1, error=error),
                )
                continue
            self._tester.record_fencing(order.node, level)
            report(FenceDone(order.node, order.boot_id, True, result.message, result.barred))
            await self._power_on_again(order, level, result)
            self._switching.discard(order.node)
            if not result.barred:
                await self._tester.test_if_still_heard(order.node, level)
            return
        report(FenceDone(order.node, order.boot_id, False, join("; ", errors) or msg("no fence device is configured")))

    async def _switch_off(self, order: Fence, level: FenceLevel, is_needed: Callable[[], bool]) -> PowerOffResult:
        """Fence the node through one level. Raises FenceFailed."""
        node = order.node
        groups_wait = self.cluster().recovery.fencing == "required"
        has_answered = False
        was_on = False

        def is_still_wanted() -> bool:
            nonlocal has_answered
            has_answered = True  # `switch_off` asks after its first reading
            return is_needed()

        def record(device: Device, is_pending: bool) -> None:
            nonlocal was_on
            if is_pending:
                was_on = True
                self._switching.add(node)
                self._power_ons.record_power_off(node, order.boot_id, level, device.sightings)
            elif cuts_power(level):  # a later "off" is somebody else's doing
                self.loop.call_soon_threadsafe(self._power_ons.cancel, node)

        def switch(device: Device) -> tuple[PowerOffResult, list[GuestSighting]]:
            result = switch_off(
                device,
                wanted=is_still_wanted,
                doubted=is_distrusted,
                groups_wait=groups_wait,
                note_request=partial(record, device),
            )
            return result, device.sightings

        if self.is_ordered(node, order.boot_id):
            self._access.limits.allow_retry(level)
        try:
            await self.guests.check_before_fencing(node, level)
            is_distrusted = self._trust.is_distrusted(node, level)
            reply: tuple[PowerOffResult, list[GuestSighting]] = await self._access.call(
                node, level, LoginPurpose.FENCING, switch, has_logged_in=lambda: has_answered
            )
        except LoginRefused as error:
            self._tester.record_refusal(node, level, error)
            raise
        result, sightings = reply
        self._trust.check_off(node, level, sightings)
        if not was_on and self._power_ons.is_held(node):
            return result._replace(acted=False)  # an earlier attempt has switched it off, and a repair may have begun
        return result

    async def _power_on_again(self, order: Fence, level: FenceLevel, result: PowerOffResult) -> None:
        """Power the node on again, but only if this node powered it off: a host that was already off may be under
        repair.
        """
        if result.barred or self._power_ons.is_kept_off(order.node, order.boot_id):
            return
        if level.after != "start":
            self._power_ons.cancel(order.node)  # an earlier level may have recorded its attempt
        elif result.acted:
            try:
                await self._access.call_unlimited(level, order.node, switch_on)
            except FenceFailed as error:
                self._power_ons.log_failure(order.node, error)
            else:
                self._power_ons.cancel(order.node)

    # ---- power readings (core/member/power_readings.py)

    def read_power(self, order: ReadPower) -> None:
        self.start_task(self._read_power(order))

    async def _read_power(self, order: ReadPower) -> None:
        reading = await self._reader.read(order)
        self.submit(reading)
        if reading.is_on is False:
            await self._tester.test_if_still_heard(order.node, order.level)

    async def recheck_controllers(self) -> None:
        await self._reader.recheck_controllers()

    def find_own_controller(self) -> None:
        self.start_task(self._find_own_controller())

    async def _find_own_controller(self) -> None:
        try:
            address = await in_thread(self.loop, lambda: find_bmc_address(run))
        except (SundogError, OSError, MemoryError):
            address = ""
        self.submit(OwnControllerFound(address))

    # ---- tests and their results

    async def watch(self) -> None:
        await asyncio.gather(self._tester.watch(), self._power_ons.watch())

    def test_soon(self) -> None:
        self._tester.test_soon()

    async def test(self, node: str = "", by_operator: bool = True) -> Plain:
        """Test the devices of `node`, or of all other nodes, and return the results. Raises UnknownNode."""
        await self._tester.test(node, by_operator)
        states = self.device_states()
        return {node: states.get(node, [])} if node else states

    def refused_accounts(self) -> tuple[str, ...]:
        """Return the accounts that the other nodes should spare, for the health report."""
        return tuple(sorted({refusal.account for refusal in self._access.limits.refusals.values()}))

    def device_states(self) -> dict[str, list[FenceDeviceStatus]]:
        """Return the state of each node's fence levels, in order, for `sundog status` and `sundog fence list`."""
        return {
            node: [self._device_state(node, level) for level in levels] for node, levels in self.cluster().fence.items()
        }

    def _device_state(self, node: str, level: FenceLevel) -> FenceDeviceStatus:
        result = self._tester.results.get((node, level), DeviceTestResult())
        if not must_reach(self.cluster(), self.name, node, level):
            result = DeviceTestResult("remote")
        state = "operator" if load_fence_type_or_defaults(level.type).IS_MANUAL else result.state or "untested"
        status: FenceDeviceStatus = {
            "device": level_label(level),
            "type": level.type,
            "state": state,
            "error": result.error,
            "tested": result.at,
        }
        if result.took_s is not None:
            status["took_s"] = round(result.took_s, 3)
        comparison = self.guests.compare(node, level) if result.at else None
        if comparison is not None:
            status["guest"] = comparison.result
            status["guest_text"] = comparison.text
            if comparison.forbids_fencing:
                status["state"] = UNKNOWN
                status["error"] = self.guests.find_objection(node, level)
        verification = self.verification_of(node) if cuts_power(level) else None
        if verification is not None:
            doubt = "" if verification.level is None else self._trust.find_doubt(node, verification.level)
            if doubt:
                verification = Verification(None, doubt)
            status["verified"] = level == verification.level
            if verification.reason:
                status["why_unverified"] = verification.reason
        return status

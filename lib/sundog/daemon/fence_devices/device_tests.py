"""Tests the fence devices of the other nodes, so that a broken device is noticed before it is needed.

A test reads the power state. It runs soon after the start, after a change, and then every hour.
"""

import asyncio
import contextlib
import time
from collections.abc import Callable, Coroutine
from dataclasses import replace
from typing import Any, NamedTuple

from sundog import runtime
from sundog._interfaces.fence_type import load_fence_type_or_defaults
from sundog.config.model import Cluster, FenceLevel
from sundog.config.sections.fencing import level_label, must_reach
from sundog.daemon.fence_devices.access import DeviceAccess, LoginPaused
from sundog.daemon.fence_devices.device_trust import DeviceTrust
from sundog.daemon.fence_devices.guest_checks import GuestChecks, is_hypervisor
from sundog.daemon.fence_devices.login_limits import DeviceKey, LoginPurpose, account_of
from sundog.daemon.tasks import sleep_aligned
from sundog.errors import SundogError
from sundog.fence.parts.device import OFF, UNKNOWN, Device, FenceFailed, GuestSighting, LoginRefused
from sundog.fence.parts.power_control import read_power_state
from sundog.messages import msg

TEST_INTERVAL_S = 3600.0
#: The delay of the first test is chosen at random from this range, so that nodes do not query all devices at once.
FIRST_TEST_DELAY_S = (2.0, 20.0)
#: So many nodes test within that range. The others follow one by one, and so hear of a refused login in time.
_FIRST_TESTERS = 3
_TEST_STAGGER_S = 5.0
WATCH_INTERVAL_S = 2.0
#: The interval between readings of a device whose "off" might not be believed.
_DOUBT_INTERVAL_S = 60.0

Log = Callable[..., None]


class DeviceTestResult(NamedTuple):
    """The result of testing a fence device. `state` is "" before the first test."""

    state: str = ""
    error: str = ""
    at: str = ""  # UTC
    took_s: float | None = None  # None if the device was not contacted


class UnknownNode(SundogError):
    """The configuration has no such node, or no fence device for it."""


def _utc_now() -> str:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(runtime.current().time()))


def _read_and_check(device: Device) -> tuple[str, list[GuestSighting]]:
    state = read_power_state(device)
    device.check_power_off()
    return state, device.sightings


class DeviceTester:
    def __init__(
        self,
        access: DeviceAccess,
        guests: GuestChecks,
        trust: DeviceTrust,
        cluster: Callable[[], Cluster],
        start_task: Callable[[Coroutine[Any, Any, None]], None],
        log: Log,
    ) -> None:
        self.name = access.name
        self.log = log
        self.loop = access.loop
        self.cluster = cluster
        self.guests = guests
        self.start_task = start_task
        self._access = access
        self._trust = trust
        self.results: dict[DeviceKey, DeviceTestResult] = {}
        self._result_began_at: dict[DeviceKey, float] = {}
        self._skipped: set[DeviceKey] = set()  # devices whose last test fell into a pause of the logins
        self._node_states: dict[str, tuple[object, ...]] = {}
        self._read_doubted_at = self.loop.time() + _DOUBT_INTERVAL_S
        self._timer = self.loop.call_later(self._choose_test_delay(), self._test_others)

    def close(self) -> None:
        self._timer.cancel()

    def record_refusal(self, node: str, level: FenceLevel, error: LoginRefused) -> None:
        """Count a login that was refused outside a test as a failed test."""
        self.results[(node, level)] = DeviceTestResult(UNKNOWN, str(error), _utc_now())

    def record_fencing(self, node: str, level: FenceLevel) -> None:
        """Replace a failed test of a device that has now fenced the node."""
        if self._has_failed(node, level):
            self.results[(node, level)] = DeviceTestResult(OFF, "", _utc_now())
            self._log_recovery(node, level)

    def _has_failed(self, node: str, level: FenceLevel) -> bool:
        return bool(self.results.get((node, level), DeviceTestResult()).error)

    async def watch(self) -> None:
        """Test the devices when their configuration or a refused password changes, or a pause of the logins ends."""
        configured = self._settings()
        while True:
            await self.guests.find_own_uuid(self.cluster())
            self._share_findings()
            self._follow_nodes()
            if self.loop.time() >= self._read_doubted_at:
                self._read_doubted_at = float("inf")
                self.start_task(self._read_doubted_devices())
            if await self._access.follow_credential_files(self.cluster()):
                self._skipped.clear()
                self.start_task(self._test_nodes(self._other_nodes()))
            can_resume = any(not self._access.explain_pause(*key, LoginPurpose.READING) for key in self._skipped)
            if can_resume or configured != self._settings():
                configured = self._settings()
                self._skipped.clear()
                self.test_soon()
            await sleep_aligned(WATCH_INTERVAL_S)

    def _share_findings(self) -> None:
        findings = self._trust.findings
        if self.guests.own_uuid:
            findings.write(self.name, replace(findings.read(self.name), uuid=self.guests.own_uuid))
        if findings.can_send:
            self.start_task(findings.send())

    def _follow_nodes(self) -> None:
        """Repeat the tests that a node's boot, its completed failover or the end of a distrust may have outdated."""
        findings = self._trust.findings
        ledger = findings.ledger()
        for node in self._other_nodes():
            member = ledger.members.get(node)
            if member is None:
                continue
            is_released = not member.joined and node not in ledger.active_owners()
            state = (member.boot_id, is_released, findings.read(node).distrusted)
            if self._node_states.get(node, state) != state:
                self.start_task(self._repeat_tests(node))
            self._node_states[node] = state

    async def _repeat_tests(self, node: str) -> None:
        for level in self._testable_levels(node):
            may_have_moved = is_hypervisor(level) and self._trust.is_heard(node)
            if may_have_moved or self._has_failed(node, level):
                await asyncio.sleep(self._choose_test_delay())
                if level in self._testable_levels(node):
                    await self.test_device(node, level)

    async def _read_doubted_devices(self) -> None:
        """Notice soon that a distrusted device works again, and locate each guest whose "off" might not count."""
        for node in filter(self._trust.is_heard, self._other_nodes()):
            for level in self._testable_levels(node):
                is_distrusted = self._trust.is_distrusted(node, level)
                is_unsure = self._trust.findings.read(node).stale_on or not self._trust.has_seen_guest(node, level)
                if (is_distrusted or (is_hypervisor(level) and is_unsure)) and self._is_first_tester(node, level):
                    await self._read_doubted_device(node, level)
        self._read_doubted_at = self.loop.time() + _DOUBT_INTERVAL_S

    async def _read_doubted_device(self, node: str, level: FenceLevel) -> None:
        try:
            state = await self._access.call(node, level, LoginPurpose.READING, read_power_state)
        except LoginRefused as error:
            self.record_refusal(node, level, error)
            self.log_failed_test(node, str(error))
            return
        except FenceFailed:
            return  # the hourly test reports it
        if state == OFF:
            await self.test_if_still_heard(node, level)
        elif self._trust.is_distrusted(node, level):
            await self.test_device(node, level)

    def _is_first_tester(self, node: str, level: FenceLevel) -> bool:
        cluster = self.cluster()
        earlier = (peer for peer in cluster.nodes if peer < self.name and peer != node)
        return not any(self._trust.is_heard(peer) and must_reach(cluster, peer, node, level) for peer in earlier)

    async def test_if_still_heard(self, node: str, level: FenceLevel) -> None:
        """Test a device that has just reported "off", if the node keeps sending heartbeats."""
        if not self._trust.is_distrusted(node, level) and await self._trust.is_still_heard(node):
            await self.test_device(node, level)

    def _testable_levels(self, node: str) -> list[FenceLevel]:
        return [
            level
            for level in self.cluster().fence.get(node, ())
            if not load_fence_type_or_defaults(level.type).IS_MANUAL
            and must_reach(self.cluster(), self.name, node, level)
        ]

    def _settings(self) -> tuple[object, ...]:
        cluster = self.cluster()
        return cluster.fence, cluster.sites, cluster.site_failover

    def _other_nodes(self) -> list[str]:
        return [node for node in self.cluster().fence if node != self.name]

    def _choose_test_delay(self) -> float:
        position = sum(node <= self.name for node in self.cluster().nodes)
        if position <= _FIRST_TESTERS:
            return runtime.current().uniform(*FIRST_TEST_DELAY_S)
        return FIRST_TEST_DELAY_S[1] + (position - _FIRST_TESTERS) * _TEST_STAGGER_S

    def test_soon(self) -> None:
        """Test the devices soon instead of at the next hourly test, because something has changed."""
        self._timer.cancel()
        self._timer = self.loop.call_later(self._choose_test_delay(), self._test_others)

    def _test_others(self) -> None:
        self._timer = self.loop.call_later(TEST_INTERVAL_S, self._test_others)
        self.start_task(self._test_nodes(self._other_nodes()))

    async def test(self, node: str, by_operator: bool) -> None:
        """Read the power state of `node`, or of all other nodes, through each fence device.

        `by_operator` tries each account once, even if its logins pause.
        """
        configured = self.cluster().fence
        if node and node not in configured:
            raise UnknownNode(
                msg("there is no fence device for {node}", node=node),
                msg("nodes with fence devices: {configured}", configured=", ".join(configured) or msg("none")),
            )
        await self._test_nodes([node] if node else self._other_nodes(), by_operator)
        self._share_findings()

    async def _test_nodes(self, nodes: list[str], by_operator: bool = False) -> None:
        accounts: dict[str, list[DeviceKey]] = {}
        for node in nodes:
            for level in self._testable_levels(node):
                accounts.setdefault(account_of(level), []).append((node, level))
        await asyncio.gather(*(self._test_account(devices, by_operator) for devices in accounts.values()))

    async def _test_account(self, devices: list[DeviceKey], by_operator: bool) -> None:
        """Test the devices of one account: one by one while its login is in doubt, and then the rest together."""
        limits = self._access.limits
        if by_operator:
            limits.allow_retry(devices[0][1])
        # Devices that have failed come last, or they would keep the others from ever being tested.
        pending = sorted(devices, key=lambda key: key in limits.refusals)
        while pending:
            node, level = pending.pop(0)
            await self.test_device(node, level, by_operator)
            if not limits.of_account(level):
                break
        await asyncio.gather(*(self.test_device(node, level, by_operator) for node, level in pending))

    async def test_device(self, node: str, level: FenceLevel, by_operator: bool = False) -> None:
        key = (node, level)
        before = self.results.get(key, DeviceTestResult())
        at = _utc_now()
        self._skipped.discard(key)
        began_at = self.loop.time()
        took_s: float | None = None
        try:
            state, sightings = await self._read_for_test(node, level, by_operator)
            took_s = self._trust.reading_s[key] = self.loop.time() - began_at
            # A node that has no reservation keys yet can still be heard.
            if state == OFF and not load_fence_type_or_defaults(level.type).BLOCKS_DISK_ACCESS:
                state = await self._compare_with_heartbeats(node, level, sightings, by_operator)
            if state == OFF:
                self._trust.check_off(node, level, sightings)
            # These come last, so that their failure cannot hide a false "off".
            await self.guests.read_guest(node, level, LoginPurpose.TEST, by_operator)
            objection = self.guests.find_objection(node, level)
            await self.guests.check_servers(node, level)
        except FenceFailed as error:
            if not self._advance_result(key, began_at) and not self._trust.is_distrusted(node, level):
                return
            if isinstance(error, LoginPaused):
                self._skipped.add(key)
            elif took_s is None:
                took_s = self.loop.time() - began_at
            self._record_failed_test(node, level, DeviceTestResult(UNKNOWN, str(error), at, took_s))
            return
        if not self._advance_result(key, began_at):
            return
        self.results[key] = DeviceTestResult(state, "", at, took_s)
        if objection:
            # The result does not store it, because it also comes and goes with the reports of the nodes.
            self.log_failed_test(node, objection)
            return
        if state != OFF:
            self._trust.end_distrust(node, level)
        if before.error:
            self._log_recovery(node, level)

    def _advance_result(self, key: DeviceKey, began_at: float) -> bool:
        """Record the end of a test. Return False if a test that began later has already ended."""
        self._result_began_at[key] = max(began_at, self._result_began_at.get(key, began_at))
        return self._result_began_at[key] == began_at

    async def _compare_with_heartbeats(
        self, node: str, level: FenceLevel, sightings: list[GuestSighting], by_operator: bool
    ) -> str:
        """Return the state of a device that has just read "off", or distrust it and raise FenceFailed.

        A node that is heard afterwards may have booted in between, so the device is read again.
        """
        boot_id = self._trust.boot_id(node)
        if not await self._trust.is_still_heard(node):
            return OFF
        state = OFF
        with contextlib.suppress(FenceFailed):
            state, _ = await self._read_for_test(node, level, by_operator)
        if state != OFF:
            return state
        if self._trust.boot_id(node) != boot_id:  # the new boot may have lost power too
            return await self._compare_with_heartbeats(node, level, sightings, by_operator)
        self._trust.distrust(node, level, sightings)
        raise FenceFailed(
            msg(
                "{device} reports {node} as 'off', but {node} still sends heartbeats",
                device=level_label(level),
                node=node,
            ),
            msg("check that this device controls {node}", node=node),
        )

    def _log_recovery(self, node: str, level: FenceLevel) -> None:
        self.log(
            "FENCE-REACHABLE",
            "notice",
            msg("fence device {device} of {node} is reachable again", device=level_label(level), node=node),
            node=node,
        )

    def _record_failed_test(self, node: str, level: FenceLevel, result: DeviceTestResult) -> None:
        self.results[(node, level)] = result
        self.log_failed_test(node, result.error)

    def log_failed_test(self, node: str, error: str) -> None:
        self.log(
            "FENCE-UNREACHABLE", "warning", msg("fence device of {node}: {error}", node=node, error=error), node=node
        )

    async def _read_for_test(self, node: str, level: FenceLevel, by_operator: bool) -> tuple[str, list[GuestSighting]]:
        """Return the power state, and the sightings behind it. Raises FenceFailed."""
        try:
            state, sightings = await self._access.call(node, level, LoginPurpose.TEST, _read_and_check, by_operator)
        except FenceFailed:
            self._trust.record_routine_reading(node, level, UNKNOWN)
            raise
        self._trust.record_routine_reading(node, level, state)
        return state, sightings

"""The schedule of device tests and the delays of fence levels, on a clock that skips idle time."""

import asyncio
import selectors
from collections import namedtuple
from collections.abc import Callable, Coroutine
from dataclasses import replace
from typing import Any

import pytest

from sundog.config.model import FenceLevel
from sundog.core.messages.effects import Fence
from sundog.daemon.fence_devices import access
from sundog.daemon.fencing import FIRST_TEST_DELAY_S, TEST_INTERVAL_S
from sundog.fence.libvirt import Params as Libvirt
from sundog.fence.manual import Params as Manual
from sundog.fence.parts.device import OFF, ON, GuestSighting
from unit.fence.fake_devices import FakeBmc, FenceEnvironment, level

SOON, LATE = FIRST_TEST_DELAY_S


class SkippingSelector(selectors.SelectSelector):
    """Advances the clock to the end of the timeout instead of waiting."""

    now = 0.0

    def select(self, timeout: float | None = None) -> "list[tuple[selectors.SelectorKey, int]]":
        self.now += timeout or 0.0
        return super().select(0)


class SkippingLoop(asyncio.SelectorEventLoop):
    def __init__(self) -> None:
        self.skip = SkippingSelector()
        super().__init__(self.skip)

    def time(self) -> float:
        return self.skip.now


@pytest.fixture(autouse=True)
def at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make devices respond immediately. While a thread worked, the clock would skip past its deadline."""

    def answered(loop: asyncio.AbstractEventLoop, call: Callable[[], Any]) -> "asyncio.Future[Any]":
        answer = loop.create_future()
        try:
            answer.set_result(call())
        except Exception as error:  # noqa: BLE001  # passed on, as from a thread
            answer.set_exception(error)
        return answer

    monkeypatch.setattr(access, "in_thread", answered)


def run(scenario: Callable[[], "Coroutine[Any, Any, None]"]) -> None:
    loop = SkippingLoop()
    try:
        loop.run_until_complete(scenario())
    finally:
        loop.close()


async def until(at: float) -> None:
    await asyncio.sleep(at - asyncio.get_running_loop().time())


def test_devices_of_other_nodes_are_tested_soon_after_start_and_then_hourly() -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1"), FenceLevel("manual", Manual())), n9=(level("10.0.0.9"),))
        fencer = world.fencer()
        await until(LATE + 1)
        assert world.asked == ["10.0.0.1"], "not its own device, and not the operator"
        first = world.asked_at[0]
        assert SOON <= first <= LATE
        await until(first + 3 * TEST_INTERVAL_S + 1)
        assert world.asked_at == pytest.approx([first + hour * TEST_INTERVAL_S for hour in range(4)])
        assert fencer.device_states()["n1"][0]["state"] == ON and world.journal == []
        fencer.close()
        await until(first + 9 * TEST_INTERVAL_S)
        assert len(world.asked) == 4, "a daemon that ends tests nothing more"

    run(scenario)


def test_the_first_tests_of_nodes_that_start_together_are_spread() -> None:
    async def scenario() -> None:
        worlds = [FenceEnvironment(n1=(level("10.0.0.1"),)) for _ in range(20)]
        fencers = [world.fencer() for world in worlds]
        await until(LATE + 1)
        assert len({world.asked_at[0] for world in worlds}) > 10
        for fencer in fencers:
            fencer.close()

    run(scenario)


def test_failing_device_is_reported_hourly_and_once_on_recovery() -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1"),), n2=(level("10.0.0.2"),))
        world.dead = ["10.0.0.1"]
        fencer = world.fencer()
        await until(LATE + 1)
        silent = "FENCE-UNREACHABLE n1 fence device of n1: 10.0.0.1 does not answer"
        assert world.journal == [silent]
        assert fencer.device_states()["n1"][0]["error"] == "10.0.0.1 does not answer"
        await until(LATE + 1 + TEST_INTERVAL_S)
        assert world.journal == [silent] * 2
        world.dead = []
        await until(LATE + 1 + 3 * TEST_INTERVAL_S)
        assert world.journal == [silent] * 2 + [
            "FENCE-REACHABLE n1 fence device ipmi 10.0.0.1 of n1 is reachable again"
        ]
        assert fencer.device_states()["n1"][0]["error"] == ""
        fencer.close()

    run(scenario)


def test_changed_device_is_tested_soon_and_restarts_the_hourly_schedule() -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1"),))
        fencer = world.fencer()
        await until(1000.0)
        fencer.test_soon()
        await until(1000.0 + LATE + 1)
        assert len(world.asked) == 2 and world.asked_at[1] >= 1000.0 + SOON
        await until(world.asked_at[1] + TEST_INTERVAL_S + 1)
        assert world.asked_at[2] == pytest.approx(world.asked_at[1] + TEST_INTERVAL_S) and len(world.asked) == 3
        fencer.close()

    run(scenario)


def test_level_is_used_only_after_its_delay() -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1", delay_s=30.0), level("10.0.0.2", delay_s=5.0)))
        world.dead = ["10.0.0.1"]
        fencer = world.fencer()
        fencer.close()  # stop the periodic tests, which would call the device too
        fencer.fence(Fence("n1", "b", "x"))
        assert (await world.done.get()).ok
        asked = dict(zip(world.asked[:2], world.asked_at))
        assert asked == pytest.approx({"10.0.0.1": 30.0, "10.0.0.2": 35.0})

    run(scenario)


def test_fencing_cancelled_during_the_delay_calls_no_device() -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1", delay_s=30.0), level("10.0.0.2")))
        fencer = world.fencer()
        fencer.close()
        fencer.fence(Fence("n1", "b", "x"))
        await until(29.0)
        assert world.done.empty()
        world.needed = False
        done = await world.done.get()
        assert (done.ok, done.reason, world.asked) == (False, "fencing is no longer needed", [])
        assert asyncio.get_running_loop().time() == pytest.approx(30.0)

    run(scenario)


Either = namedtuple("Either", "address disks")


@pytest.mark.parametrize(
    ("kind", "last_word_at", "wrong"), [("ipmi", 100.0, True), ("ipmi", 1.1, False), ("scsi", 100.0, False)]
)
def test_device_that_reports_a_running_node_as_off_fails_its_test(kind: str, last_word_at: float, wrong: bool) -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(FenceLevel(kind, Either("10.0.0.1", ("/dev/rdsk/c0t3d0s2",))),))
        world.power["n1"] = OFF
        fencer = world.fencer()
        fencer.close()
        fencer.last_heard = lambda node: {"lan": min(last_word_at, asyncio.get_running_loop().time())}
        await until(1.0)
        (device,) = (await fencer.test("n1"))["n1"]
        assert ("reports n1 as 'off', but n1 still sends heartbeats" in device["error"]) == wrong
        assert [line.split()[0] for line in world.journal] == ["FENCE-UNREACHABLE"] * wrong
        fencer.fence(Fence("n1", "b", "x"))
        assert (await world.done.get()).ok != wrong, "and frees no groups by that word"
        world.power["n1"] = ON
        await fencer.test("n1")
        fencer.fence(Fence("n1", "b", "x"))
        assert (await world.done.get()).ok

    run(scenario)


def test_a_boot_just_after_a_reading_of_off_is_no_fault_of_the_device() -> None:
    async def scenario() -> None:
        world = FenceEnvironment(n1=(level("10.0.0.1"),))
        world.power["n1"] = OFF
        fencer = world.fencer()
        fencer.close()
        fencer.last_heard = lambda node: {"lan": world.loop.time() if world.power["n1"] == ON else 0.0}
        world.loop.call_later(1.0, world.power.update, {"n1": ON})
        (device,) = (await fencer.test("n1"))["n1"]
        assert (device["state"], world.journal) == (ON, [])

    run(scenario)


class FakeHypervisors(FakeBmc):
    """`power` has the guest's state on each host that defines it."""

    def status(self, patience_s: float) -> str:
        hosts = set(self.level.params.hosts)
        running, stopped = ({host for host in hosts if self.world.power.get(host) == state} for state in (ON, OFF))
        self.sightings.append(GuestSighting(hosts, running, stopped, set()))
        return ON if running else OFF


@pytest.mark.parametrize(
    ("is_tested", "later_hosts", "stopped_on", "is_fenced"),
    [(True, "ab", "b", True), (True, "abc", "a", True), (True, "abc", "c", False), (False, "ab", "a", False)],
)
def test_off_counts_only_from_a_hypervisor_that_was_asked_while_the_guest_ran(
    is_tested: bool, later_hosts: str, stopped_on: str, is_fenced: bool
) -> None:
    def levels(hosts: str) -> tuple[FenceLevel, ...]:
        return (FenceLevel("libvirt", Libvirt(tuple(hosts), "uuid", "u", "/key", "/hosts")),)

    async def scenario() -> None:
        world = FenceEnvironment(n1=levels("ab"))
        world.power = {"a": ON}
        fencer = world.fencer()
        fencer.close()
        fencer.open_device = lambda level, node: FakeHypervisors(level, node, world)
        if is_tested:
            await fencer.test("n1")
        world.power = {stopped_on: OFF}
        world.cluster = replace(world.cluster, fence={"n1": levels(later_hosts)})
        fencer.fence(Fence("n1", "b", "x"))
        assert (await world.done.get()).ok == is_fenced

    run(scenario)

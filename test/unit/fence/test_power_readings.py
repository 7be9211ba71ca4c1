"""A power reading switches nothing, and reports "off" only for a host that cannot resume."""

import asyncio
from dataclasses import replace
from typing import Any

import pytest

from sundog.core.member.power_readings import Verification
from sundog.core.messages.effects import Fence, ReadPower
from sundog.daemon.fence_devices import device_tests, power_reader
from sundog.daemon.fencing import Fencer
from sundog.fence import agent
from sundog.fence.parts.device import OFF, ON, UNKNOWN, FenceFailed, LoginRefused
from unit.fence.fake_devices import FakeBmc, FenceEnvironment, level
from virtual import threads
from virtual.process import run_in_virtual_time


def read(world: FenceEnvironment, is_distrusted: bool = False) -> Any:
    async def scene() -> Any:
        fencer = world.fencer()
        [device] = world.cluster.fence["n1"]
        if is_distrusted:
            fencer._trust.distrust("n1", device)
        fencer.read_power(ReadPower(7, "n1", device))
        return await world.done.get()

    return run_in_virtual_time(scene())


@pytest.mark.parametrize(
    ("state", "resumes", "is_distrusted", "is_on"),
    [
        (ON, False, False, True),
        (ON, True, False, None),
        (OFF, False, False, False),
        (OFF, True, False, None),
        (OFF, False, True, None),
        (UNKNOWN, False, False, None),
    ],
)
def test_only_a_certain_state_is_reported(
    state: str, resumes: bool, is_distrusted: bool, is_on: bool | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(FakeBmc, "resumes", resumes)
    world = FenceEnvironment(n1=(level("10.9.0.1"),))
    world.power["n1"] = state
    result = read(world, is_distrusted)
    assert (result.request, result.node, result.is_on) == (7, "n1", is_on)
    assert world.power["n1"] == state and world.asked == ["10.9.0.1"]


def test_a_device_that_fails_reports_no_state() -> None:
    world = FenceEnvironment(n1=(level("10.9.0.1"),))
    world.power["n1"] = OFF
    world.dead.append("10.9.0.1")
    assert read(world).is_on is None


@pytest.mark.parametrize("state", [ON, OFF])
def test_a_reading_that_the_device_contradicts_is_no_state(state: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def contradict(device: FakeBmc, timeout_s: float) -> None:
        raise FenceFailed("the chassis has power", "")

    monkeypatch.setattr(FakeBmc, f"cross_check_{state}", contradict)
    world = FenceEnvironment(n1=(level("10.9.0.1"),))
    world.power["n1"] = state
    assert read(world).is_on is None


async def read_through(fencer: Fencer, world: FenceEnvironment) -> bool | None:
    fencer.read_power(ReadPower(7, "n1", world.cluster.fence["n1"][0]))
    result: Any = await world.done.get()
    return result.is_on


@pytest.mark.parametrize(
    ("type_name", "error", "logins"),
    [
        ("ipmi", LoginRefused("wrong password", ""), 1),
        ("agent", FenceFailed("unable to obtain the plug status", ""), 1),
        ("ipmi", FenceFailed("no free session", ""), 6),
    ],
)
def test_a_wrong_password_is_not_repeated_until_the_account_locks(
    type_name: str, error: Exception, logins: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(agent, "describe_device", lambda params: params.address)
    world = FenceEnvironment(n1=(replace(level("10.9.0.1"), type=type_name),))
    world.broken["10.9.0.1"] = error

    async def scene() -> None:
        fencer = world.fencer()
        assert [await read_through(fencer, world) for _ in range(6)] == [None] * 6
        assert len(world.asked) == logins
        world.broken.clear()
        await fencer.test("n1")
        assert await read_through(fencer, world) is True

    run_in_virtual_time(scene())


def test_a_controller_that_sticks_at_off_is_reported_between_the_hourly_tests(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(device_tests, "FIRST_TEST_DELAY_S", (3600.0, 3600.0))
    monkeypatch.setattr(power_reader, "RECHECK_DELAY_S", (0.001, 0.001))
    world = FenceEnvironment(n1=(level("10.9.0.1"),))
    world.cluster = replace(world.cluster, timing=replace(world.cluster.timing, timeout_s=0.01))

    async def scene() -> None:
        fencer = world.fencer()
        fencer.last_heard = lambda node: {"lan0": world.loop.time()}
        reported = asyncio.Event()
        fencer._tester.log = lambda *_, **__: reported.set()
        assert await read_through(fencer, world) is True
        world.power["n1"] = OFF
        await asyncio.wait_for(reported.wait(), 60)
        assert "still sends heartbeats" in fencer.device_states()["n1"][0]["error"]
        assert await read_through(fencer, world) is None
        fencer.close()

    run_in_virtual_time(scene())


@pytest.mark.parametrize("is_restarting", [False, True])
def test_off_counts_only_if_the_last_routine_reading_was_on(
    is_restarting: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    """A follower does not hear other followers, so it cannot tell that their controllers are wrong."""
    world = FenceEnvironment(n1=(level("10.9.0.1"),))

    async def scene() -> None:
        fencer = world.fencer()
        now = [world.loop.time()]
        monkeypatch.setattr(world.loop, "time", lambda: now[0])
        assert await read_through(fencer, world) is True
        world.power["n1"] = OFF
        world.dead += ["10.9.0.1"] * is_restarting
        await fencer.recheck_controllers()
        world.dead.clear()
        assert await read_through(fencer, world) is False  # the power may have failed just before the routine reading
        now[0] += world.cluster.timing.timeout_s
        assert await read_through(fencer, world) is None and not world.journal
        world.power["n1"] = ON
        await fencer.recheck_controllers()
        world.power["n1"] = OFF
        assert await read_through(fencer, world) is False

    run_in_virtual_time(scene())


def test_a_verified_device_is_shown_as_unverified_while_its_reading_would_not_count() -> None:
    async def scene() -> None:
        world = FenceEnvironment(n1=(level("10.9.0.1"),))
        [device] = world.cluster.fence["n1"]
        fencer = world.fencer()
        assert "verified" not in fencer.device_states()["n1"][0]
        fencer.verification_of = lambda node: Verification(device)
        assert fencer.device_states()["n1"][0]["verified"]
        world.broken["10.9.0.1"] = LoginRefused("the login was refused", "")
        await fencer.test("n1")
        [status] = fencer.device_states()["n1"]
        assert not status["verified"] and status["why_unverified"].endswith("the login was refused")
        world.broken.clear()
        assert (await fencer.test("n1"))["n1"][0]["verified"]
        fencer._trust.believed_until[("n1", device)] = fencer.loop.time()
        assert not fencer.device_states()["n1"][0]["verified"]

    run_in_virtual_time(scene())


def test_a_device_that_is_too_slow_for_a_reading_is_not_verified(monkeypatch: pytest.MonkeyPatch) -> None:
    world = FenceEnvironment(n1=(level("10.9.0.1"),))
    delays = [world.cluster.timing.timeout_s + 1]
    monkeypatch.setattr(FakeBmc, "_begin", lambda device: threads.sleep(delays[-1]))

    async def scene() -> None:
        fencer = world.fencer(verification_of=lambda node: Verification(world.cluster.fence[node][0]))
        fencer.close()
        assert await read_through(fencer, world) is None
        [status] = (await fencer.test("n1"))["n1"]
        assert (status["verified"], status["error"]) == (False, "")
        assert status["took_s"] == pytest.approx(delays[-1], abs=0.1)
        delays.append(0.1)
        assert await read_through(fencer, world) is True and fencer.device_states()["n1"][0]["verified"]

    run_in_virtual_time(scene())


@pytest.mark.parametrize("mode", ["required", "tried"])
def test_a_suspended_node_is_woken_only_while_its_groups_wait(mode: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(FakeBmc, "resumes", True)
    world = FenceEnvironment(n1=(level("10.9.0.1"),))
    world.cluster = replace(world.cluster, recovery=replace(world.cluster.recovery, fencing=mode))
    world.power["n1"] = OFF

    async def scene() -> None:
        world.fencer().fence(Fence("n1", "boot", "silent"))
        assert (await world.done.get()).ok == (mode == "required")

    run_in_virtual_time(scene())

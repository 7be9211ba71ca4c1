"""A power reading switches nothing, and reports "off" only for a host that cannot resume."""

import asyncio
from typing import Any, Optional

import pytest

from sundog.core.messages.effects import ReadPower
from sundog.fence.parts.device import OFF, ON, UNKNOWN, FenceFailed
from unit.fence.fake_devices import FakeBmc, FenceEnvironment, level


def read(world: FenceEnvironment, is_distrusted: bool = False) -> Any:
    async def scene() -> Any:
        fencer = world.fencer()
        [device] = world.cluster.fence["n1"]
        if is_distrusted:
            fencer._distrusted.add(("n1", device))
        fencer.read_power(ReadPower(7, "n1", device))
        return await world.done.get()

    return asyncio.run(scene())


@pytest.mark.parametrize(
    ("state", "resumes", "is_distrusted", "is_on"),
    [
        (ON, False, False, True),
        (ON, True, False, True),
        (OFF, False, False, False),
        (OFF, True, False, None),
        (OFF, False, True, None),
        (UNKNOWN, False, False, None),
    ],
)
def test_only_a_certain_state_is_reported(
    state: str, resumes: bool, is_distrusted: bool, is_on: Optional[bool], monkeypatch: pytest.MonkeyPatch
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


def test_an_off_that_the_device_contradicts_is_no_state(monkeypatch: pytest.MonkeyPatch) -> None:
    def contradict(device: FakeBmc, timeout_s: float) -> None:
        raise FenceFailed("the chassis has power", "")

    monkeypatch.setattr(FakeBmc, "cross_check_off", contradict)
    world = FenceEnvironment(n1=(level("10.9.0.1"),))
    world.power["n1"] = OFF
    assert read(world).is_on is None

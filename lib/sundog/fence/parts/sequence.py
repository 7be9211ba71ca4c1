"""Power is believed to be off, or on again, only when the device reads so. Blocks; durations are seconds."""

import contextlib
import time
from typing import Callable, NamedTuple, Optional

from sundog.config.model import FenceLevel
from sundog.errors import SundogError
from sundog.fence.parts.device import OFF, ON, UNKNOWN, Device, FenceFailed, NoAnswer
from sundog.kinds import FENCES

#: Pause between two readings: a BMC has no event for it.
_AGAIN_S = 0.2
#: Pause before "on" is asked for again.
_ON_AGAIN_S = 1.0


class Off(NamedTuple):
    """A node that is off, or `barred` from its disks. `acted`: by this call. `said` is for the journal."""

    acted: bool
    said: str
    barred: bool = False


def device_of(level: FenceLevel, node: str, me: str = "") -> Device:
    """The device of a level of `node`, used by node `me`."""
    device: Device = FENCES.module(level.type).device(level, node, me)
    return device


def reading(device: Device) -> str:
    """ON or OFF. Raises FenceFailed, CommandNotRun: also where the device says neither, as no power-off by it would
    ever be believed."""
    state = device.status(device.level.timeout_s)
    if state == UNKNOWN:
        raise FenceFailed(f"{device.name} does not say whether {device.node} is on or off", device.unsaid)
    return state


def switch_off(
    device: Device,
    clock: Callable[[], float] = time.monotonic,
    sleep: Callable[[float], None] = time.sleep,
    wanted: Callable[[], bool] = lambda: True,
    doubted: bool = False,
) -> Off:
    """Have the node off, within the level's timeout (twice that where it `resumes`). Raises FenceFailed, CommandNotRun.

    A node that is off already is left alone, unless it may only be suspended: that one is switched on first, which does
    no harm as long as nobody else has its groups. A device that cannot be read is not asked: it would not be believed.
    A reading that fails after that is made again: a BMC may lose one while it acts, and this host may be full.
    `doubted`: the device has said "off" of the node while that was heard, so it proves nothing that it says so now.
    """
    until = clock() + device.level.timeout_s
    was_off = device.status(device.level.timeout_s) == OFF
    if was_off and doubted:
        raise FenceFailed(
            f"{device.name} says 'off' of {device.node}, as it did when {device.node} was heard",
            f"is it {device.node}'s device? sundog fence test {device.node}",
        )
    if was_off and not device.resumes:
        return Off(False, f"{device.name} {device.found}", device.bars)
    if not wanted():
        # A device may take its whole time to be read: the node may have booted meanwhile.
        raise FenceFailed("it is not needed any more", "")
    if was_off:
        _switch_on(device, until, clock, sleep)
        until = clock() + device.level.timeout_s  # a cloud may need all of it for each
    trouble: Optional[SundogError] = None
    try:
        device.off(_left(device, until, clock, trouble))
    except NoAnswer as error:
        trouble = error  # what was lost may be the answer, not the order
    while True:
        try:
            state = device.status(_left(device, until, clock, trouble))
        except SundogError as error:
            state = UNKNOWN
            trouble = error
        if state == OFF:
            return Off(not was_off, f"{device.name} {device.done}", device.bars)
        _left(device, until, clock, trouble)
        sleep(_AGAIN_S)


def switch_on(
    device: Device, clock: Callable[[], float] = time.monotonic, sleep: Callable[[float], None] = time.sleep
) -> None:
    """Have the node on, within the level's timeout. Raises FenceFailed, CommandNotRun.

    A BMC may refuse it for some seconds after it has cut the power, or take it and do nothing.
    """
    _switch_on(device, clock() + device.level.timeout_s, clock, sleep)


def _switch_on(device: Device, until: float, clock: Callable[[], float], sleep: Callable[[float], None]) -> None:
    trouble: Optional[SundogError] = None
    while True:
        try:
            device.on(_left(device, until, clock, trouble, ON))
            trouble = None
        except SundogError as error:
            trouble = error
        # Also after a refusal: some refuse it because the power is on by now.
        with contextlib.suppress(SundogError):
            if device.status(_left(device, until, clock, trouble, ON)) == ON:
                return
        _left(device, until, clock, trouble, ON)
        sleep(_ON_AGAIN_S)


def _left(
    device: Device, until: float, clock: Callable[[], float], trouble: Optional[SundogError], wanted: str = OFF
) -> float:
    left_s = until - clock()
    if left_s > 0:
        return left_s
    if trouble is not None:
        raise trouble
    raise NoAnswer(
        f"{device.name} does not read back '{wanted}' within {device.level.timeout_s:g} s",
        f"sundog fence test {device.node}",
    )

"""Powers a node off or on, and verifies the result by reading the device. Calls block, and durations are in seconds."""

import contextlib
from typing import Callable, NamedTuple, Optional

from sundog import runtime
from sundog.config.model import FenceLevel
from sundog.errors import SundogError
from sundog.fence.parts.device import OFF, ON, UNKNOWN, Device, FenceFailed, NoAnswer
from sundog.kinds import FENCES

#: The interval between two status readings. A BMC sends no event when the power changes.
_POLL_INTERVAL_S = 0.2
#: The interval between two power-on requests.
_POWER_ON_RETRY_S = 1.0


class PowerOffResult(NamedTuple):
    """The proof that a node is off, or `barred` from its disks, with a message for the journal.

    `acted` is True if this call fenced the node.
    """

    acted: bool
    message: str
    barred: bool = False


def create_device(level: FenceLevel, node: str, me: str = "") -> Device:
    """Create the device of one fence level of `node`, for use by the node `me`."""
    device: Device = FENCES.module(level.type).device(level, node, me)
    return device


def read_power_state(device: Device) -> str:
    """Return ON or OFF. Raises FenceFailed, CommandNotRun.

    A device that reports neither state fails too, because a power-off through it could never be verified.
    """
    state = device.status(device.level.timeout_s)
    if state == UNKNOWN:
        raise FenceFailed(f"{device.name} does not report whether {device.node} is on or off", device.unsaid)
    return state


def switch_off(
    device: Device,
    clock: Callable[[], float] = lambda: runtime.current().monotonic(),
    sleep: Callable[[float], None] = lambda seconds: runtime.current().sleep(seconds),
    wanted: Callable[[], bool] = lambda: True,
    doubted: bool = False,
) -> PowerOffResult:
    """Power the node off within the level's timeout, or twice that if the device `resumes`.

    A node that is already off is left alone, unless it may only be suspended. Such a node is powered on first, which is
    harmless as long as no other node runs its groups. If the device cannot be read, no power-off is requested, because
    it could not be verified. A reading that fails after the request is repeated: a BMC may drop one while it acts, and
    this host may be short of resources.

    `doubted` means that the device has reported "off" while the node was sending heartbeats, so an initial "off" proves
    nothing. Raises FenceFailed, CommandNotRun.
    """
    deadline = clock() + device.level.timeout_s
    was_off = device.status(device.level.timeout_s) == OFF
    if was_off and doubted:
        raise FenceFailed(
            f"{device.name} reports {device.node} as 'off', but also did so while {device.node} was sending heartbeats",
            f"check that the device belongs to {device.node}: sundog fence test {device.node}",
        )
    if was_off and not device.resumes:
        return PowerOffResult(False, f"{device.name} {device.found}", device.bars)
    if not wanted():
        # Reading a device may take its whole timeout, and the node may have booted meanwhile.
        raise FenceFailed("fencing is no longer needed", "")
    if was_off:
        _switch_on(device, deadline, clock, sleep)
        deadline = clock() + device.level.timeout_s  # a cloud may need the whole timeout for each step
    last_error: Optional[SundogError] = None
    try:
        device.off(_remaining_time(device, deadline, clock, last_error))
    except NoAnswer as error:
        last_error = error  # the request may have arrived, and only the reply been lost
    while True:
        try:
            state = device.status(_remaining_time(device, deadline, clock, last_error))
        except SundogError as error:
            state = UNKNOWN
            last_error = error
        if state == OFF:
            return PowerOffResult(not was_off, f"{device.name} {device.done}", device.bars)
        _remaining_time(device, deadline, clock, last_error)
        sleep(_POLL_INTERVAL_S)


def switch_on(
    device: Device,
    clock: Callable[[], float] = lambda: runtime.current().monotonic(),
    sleep: Callable[[float], None] = lambda seconds: runtime.current().sleep(seconds),
) -> None:
    """Power the node on within the level's timeout. Raises FenceFailed, CommandNotRun.

    For some seconds after a power-off, a BMC may refuse the request, or accept it and do nothing.
    """
    _switch_on(device, clock() + device.level.timeout_s, clock, sleep)


def _switch_on(device: Device, deadline: float, clock: Callable[[], float], sleep: Callable[[float], None]) -> None:
    last_error: Optional[SundogError] = None
    while True:
        try:
            device.on(_remaining_time(device, deadline, clock, last_error, ON))
            last_error = None
        except SundogError as error:
            last_error = error
        # Read the state even after a refusal: some devices refuse because the power is already on.
        with contextlib.suppress(SundogError):
            if device.status(_remaining_time(device, deadline, clock, last_error, ON)) == ON:
                return
        _remaining_time(device, deadline, clock, last_error, ON)
        sleep(_POWER_ON_RETRY_S)


def _remaining_time(
    device: Device, deadline: float, clock: Callable[[], float], last_error: Optional[SundogError], wanted: str = OFF
) -> float:
    """Return the seconds until the deadline. After the deadline, raise the last error or NoAnswer."""
    remaining_s = deadline - clock()
    if remaining_s > 0:
        return remaining_s
    if last_error is not None:
        raise last_error
    raise NoAnswer(
        f"{device.name} does not read back '{wanted}' within {device.level.timeout_s:g} s",
        f"sundog fence test {device.node}",
    )

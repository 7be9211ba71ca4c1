"""Powers a node off or on, and verifies the result by reading the device. Calls block, and durations are in seconds."""

from collections.abc import Callable
from typing import NamedTuple

from sundog import runtime
from sundog._interfaces.fence_type import load_fence_type
from sundog.config.model import FenceLevel
from sundog.errors import SundogError
from sundog.fence.parts.device import OFF, ON, UNKNOWN, Device, FenceFailed, LoginRefused, NoAnswer
from sundog.messages import join, msg

#: The first interval between two status readings. A BMC sends no event when the power changes.
_POLL_INTERVAL_S = 0.2
#: The first interval between two power-on requests.
_POWER_ON_RETRY_S = 1.0
#: Both intervals double up to this one. Each call is a login, and too many of them overwhelm some controllers.
_LONGEST_INTERVAL_S = 2.0
#: The key in `Device.memory` for the time until which an "off" is attributed to an unconfirmed power-off.
_OFF_EXPECTED_UNTIL = "off_expected_until"
#: That time, counted from the deadline of the failed attempt. It covers a few retries.
_OFF_EXPECTED_FOR_S = 180.0


class PowerOffResult(NamedTuple):
    """The proof that a node is off, or `barred` from its disks, with a message for the journal.

    `acted` is True if this call fenced the node, or a recent one that could not confirm it.
    """

    acted: bool
    message: str
    barred: bool = False


def create_device(level: FenceLevel, node: str, me: str = "") -> Device:
    """Create the device of one fence level of `node`, for use by the node `me`."""
    return load_fence_type(level.type).make_device(level, node, me)


def read_power_state(device: Device) -> str:
    """Return ON or OFF. Raises FenceFailed, CommandNotRun.

    A device that reports neither state fails too, because a power-off through it could never be verified.
    """
    state = device.status(device.level.timeout_s)
    if state == UNKNOWN:
        raise FenceFailed(
            msg("{device} does not report whether {node} is on or off", device=device.name, node=device.node),
            device.unsaid,
        )
    if state == ON:
        device.memory.pop(_OFF_EXPECTED_UNTIL, None)
    return state


def switch_off(
    device: Device,
    clock: Callable[[], float] = lambda: runtime.current().monotonic(),
    sleep: Callable[[float], None] = lambda seconds: runtime.current().sleep(seconds),
    wanted: Callable[[], bool] = lambda: True,
    doubted: bool = False,
    groups_wait: bool = True,
    note_request: Callable[[bool], object] = lambda is_pending: None,
) -> PowerOffResult:
    """Power the node off within the level's timeout, or twice that if the device `resumes`.

    A node that is already off is left alone, unless it may only be suspended. Such a node is powered on first, which is
    harmless only if `groups_wait` for the result. If the device cannot be read, no power-off is requested, because it
    could not be verified. A reading that fails after the request is repeated: a BMC may drop one while it acts, and
    this host may be short of resources. A refused login is not repeated, because that would lock the account.

    `doubted` means that the device has reported "off" while the node was sending heartbeats, so an initial "off" proves
    nothing. `note_request` gets True before a node that was on is switched off, and False if the device refuses that.
    Raises FenceFailed, CommandNotRun.
    """
    deadline = clock() + device.level.timeout_s
    was_off = device.status(device.level.timeout_s) == OFF
    if was_off and doubted:
        raise FenceFailed(
            msg(
                "{device} reports {node} as 'off', but also did so while {node} was sending heartbeats",
                device=device.name,
                node=device.node,
            ),
            msg("check that the device belongs to {node}: sundog fence test {node}", node=device.node),
        )
    if was_off and (device.unproven_off_remedy or (device.resumes and not groups_wait)):
        raise FenceFailed(
            msg(
                "{device} reports {node} as 'off', but it may be suspended or running elsewhere",
                device=device.name,
                node=device.node,
            ),
            device.unproven_off_remedy or msg("make sure that {node} is off and cannot resume", node=device.node),
        )
    acted = not was_off or clock() < float(device.memory.get(_OFF_EXPECTED_UNTIL, "-inf"))
    if was_off and not device.resumes:
        device.memory.pop(_OFF_EXPECTED_UNTIL, None)
        return PowerOffResult(acted, join(" ", (device.name, device.done if acted else device.found)), device.bars)
    if not wanted():
        # Reading a device may take its whole timeout, and the node may have booted meanwhile.
        raise FenceFailed(msg("fencing is no longer needed"), "")
    if was_off:
        _switch_on(device, deadline, clock, sleep)
        deadline = clock() + device.level.timeout_s  # a cloud may need the whole timeout for each step
    else:
        note_request(True)
    last_error: SundogError | None = None
    remaining_s = _remaining_time(device, deadline, clock, last_error)
    try:
        device.off(remaining_s)
    except NoAnswer as error:
        last_error = error  # the request may have arrived, and only the reply been lost
    except SundogError:
        note_request(False)
        raise
    if acted:
        device.memory[_OFF_EXPECTED_UNTIL] = str(deadline + _OFF_EXPECTED_FOR_S)
    interval_s = _POLL_INTERVAL_S
    while True:
        try:
            state = device.status(_remaining_time(device, deadline, clock, last_error))
        except LoginRefused:
            raise
        except SundogError as error:
            state = UNKNOWN
            last_error = error
        if state == OFF:
            device.memory.pop(_OFF_EXPECTED_UNTIL, None)
            return PowerOffResult(acted, join(" ", (device.name, device.done)), device.bars)
        interval_s = _pause(interval_s, _remaining_time(device, deadline, clock, last_error), sleep)


def _pause(interval_s: float, remaining_s: float, sleep: Callable[[float], None]) -> float:
    """Sleep, and return the next interval. A pause is shortened to leave time for a reading before the deadline."""
    sleep(min(interval_s, max(remaining_s / 2, _POWER_ON_RETRY_S), remaining_s))
    return min(2 * interval_s, _LONGEST_INTERVAL_S)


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
    last_error: SundogError | None = None
    interval_s = _POWER_ON_RETRY_S
    while True:
        try:
            device.on(_remaining_time(device, deadline, clock, last_error, ON))
            last_error = None
        except LoginRefused:
            raise
        except SundogError as error:
            last_error = error
        # Read the state even after a refusal: some devices refuse because the power is already on.
        try:
            if device.status(_remaining_time(device, deadline, clock, last_error, ON)) == ON:
                return
        except LoginRefused:
            raise
        except SundogError as error:
            last_error = last_error or error
        interval_s = _pause(interval_s, _remaining_time(device, deadline, clock, last_error, ON), sleep)


def _remaining_time(
    device: Device, deadline: float, clock: Callable[[], float], last_error: SundogError | None, wanted: str = OFF
) -> float:
    """Return the seconds until the deadline. After the deadline, raise the last error or NoAnswer."""
    remaining_s = deadline - clock()
    if remaining_s > 0:
        return remaining_s
    if last_error is not None:
        raise last_error
    raise NoAnswer(
        msg(
            "{device} does not read back '{wanted}' within {timeout_s:g} s",
            device=device.name,
            wanted=wanted,
            timeout_s=device.level.timeout_s,
        ),
        f"sundog fence test {device.node}",
    )

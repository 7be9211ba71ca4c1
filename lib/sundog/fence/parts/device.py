"""The interface of a fence device, and its errors."""

import os
from typing import NamedTuple

from sundog.config.model import FenceLevel
from sundog.config.sections.fencing import level_label
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg
from sundog.net.key_files import read_password as password_of

ON = "on"
OFF = "off"
UNKNOWN = "unknown"


class FenceFailed(SundogError):
    """A fence device failed to carry out a command, or to report its state."""


class NoAnswer(FenceFailed):
    """The device cannot be reached, or did not respond in time."""


class DeviceNotReady(FenceFailed):
    """The device was not contacted, because this host lacks a prerequisite."""


class LoginRefused(FenceFailed):
    """The device rejects the user or the password."""


class OperatorNeeded(FenceFailed):
    """Fencing is manual: an operator must confirm that the node is off."""


class GuestSighting(NamedTuple):
    """The hypervisors of one reading, by how they showed the guest."""

    answered: set[str]
    running: set[str]
    stopped: set[str]  # it has ended or is saved there
    silent: set[str]


class Device:
    """One fence device of one node.

    Every call blocks for at most `timeout_s` seconds. It raises FenceFailed, or CommandNotRun if it runs a command.

    A device with `bars` set leaves the node running and blocks its writes to the disks. OFF then means that they are
    blocked.
    """

    bars = False
    resumes = False  # True if OFF may mean suspended, so that the node resumes when it is powered on
    #: If not empty, OFF is proof only after a power-off, and a power-on could boot a second copy. This is the remedy.
    unproven_off_remedy = ""
    found = msg("reports that the node was already off")
    done = msg("switched the node off and confirmed it")
    unsaid = msg("query the device by hand: it must report on or off")  # the remedy for the state UNKNOWN

    def __init__(self, level: FenceLevel, node: str) -> None:
        self.level = level
        self.node = node
        self.name = level_label(level)
        #: State kept between calls. The coordinator gives the same object to all devices of this node and level.
        self.memory: dict[str, str] = {}
        #: A hypervisor's device appends each of its readings.
        self.sightings: list[GuestSighting] = []

    def ready(self) -> None:
        """Check this host's prerequisites for the device, without contacting the device. Raises FenceFailed."""

    def status(self, timeout_s: float) -> str:
        """Return ON, OFF, or UNKNOWN if the device reports another state. Changes nothing."""
        raise NotImplementedError

    def off_may_mean_suspended(self, timeout_s: float) -> bool:
        """Return what `resumes` would be at an OFF, after `status` has just returned ON."""
        return self.resumes

    def cross_check_on(self, timeout_s: float) -> None:
        """Raise FenceFailed if a later OFF could not replace a lease, after `status` has just returned ON."""

    def cross_check_off(self, timeout_s: float) -> None:
        """Raise FenceFailed if the OFF that `status` has just returned is too uncertain to replace a lease."""

    def check_power_off(self) -> None:
        """Raise FenceFailed if earlier readings show that a power-off could not be confirmed. Contacts nothing."""

    def guest_uuid(self, timeout_s: float) -> str:
        """Return the UUID that the guest sees in its SMBIOS, or "" if the device knows none."""
        return ""

    def check_servers(self, timeout_s: float) -> None:
        """Raise FenceFailed if a server that the readings may have skipped is set up wrongly. Attempts no login."""

    def off(self, timeout_s: float) -> None:
        """Request an immediate power-off. Only `status` proves that the node is off."""
        raise NotImplementedError

    def on(self, timeout_s: float) -> None:
        """Request a power-on."""
        raise NotImplementedError

    def recall_stop(self, host: str) -> None:
        """Let `on` start the guest on this hypervisor, where some node has switched it off."""

    def close(self) -> None:
        """Release any session on the device, without waiting. No further calls follow."""


def read_password(path: str) -> str:
    """Return the password in a file. Raises FenceFailed."""
    try:
        return password_of(path)
    except ConfigProblem as error:
        raise FenceFailed(error.what, error.remedy) from None


def find_executable(*candidates: str) -> str | None:
    """Return the first of these paths that is executable on this host, or None."""
    return next((path for path in candidates if os.access(path, os.X_OK)), None)

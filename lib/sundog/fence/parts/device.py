"""What every fence device can be asked, and how it says that it cannot."""

import os
from typing import Optional

from sundog.config.model import FenceLevel
from sundog.config.sections.fencing import name_of
from sundog.errors import ConfigProblem, SundogError
from sundog.link.key import password_of

ON = "on"
OFF = "off"
UNKNOWN = "unknown"


class FenceFailed(SundogError):
    """A device did not do, or did not say, what it was asked for."""


class NoAnswer(FenceFailed):
    """The device cannot be reached, or did not answer in time."""


class LoginRefused(FenceFailed):
    """The device does not take the user or the password."""


class OperatorNeeded(FenceFailed):
    """There is no device here: an operator must confirm."""


class Device:
    """One device of one node. Every call blocks for at most `patience_s` seconds and raises FenceFailed, or
    CommandNotRun where it runs a command.

    One that `bars` does not end the node but keeps it from writing to its disks; OFF means that it is kept so.
    """

    bars = False
    resumes = False  # OFF may mean suspended: then it goes on where it was when it is switched on
    found = "says that it was off already"
    done = "switched it off and says so"
    unsaid = "ask it by hand: it must say one of them"  # what to do about UNKNOWN

    def __init__(self, level: FenceLevel, node: str) -> None:
        self.level = level
        self.node = node
        self.name = name_of(level)

    def ready(self) -> None:
        """Has this host what it takes to use the device? Asks nothing of it. Raises FenceFailed."""

    def status(self, patience_s: float) -> str:
        """ON, OFF, or UNKNOWN where the device says something else. Changes nothing."""
        raise NotImplementedError

    def off(self, patience_s: float) -> None:
        """Ask for the power to be cut at once. That it is off, only `status` tells."""
        raise NotImplementedError

    def on(self, patience_s: float) -> None:
        """Ask for the power to be switched on."""
        raise NotImplementedError

    def close(self) -> None:
        """Nothing more is asked: leave nothing open there. Does not wait."""


def secret(path: str) -> str:
    """The password in a file. Raises FenceFailed."""
    try:
        return password_of(path)
    except ConfigProblem as error:
        raise FenceFailed(error.what, error.remedy) from None


def installed(*candidates: str) -> Optional[str]:
    """The first of some paths that this host can execute."""
    return next((path for path in candidates if os.access(path, os.X_OK)), None)

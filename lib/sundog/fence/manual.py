"""Manual fencing: an operator makes sure that the node is powered off, and confirms it."""

from typing import NamedTuple

from sundog.config.model import FenceLevel
from sundog.fence.parts.device import UNKNOWN, Device, OperatorNeeded

TITLE = "confirmation by an operator"
EXAMPLE = "{type: manual}"
BY_HAND = True


class Params(NamedTuple):
    """This type has no keys."""


def device(level: FenceLevel, node: str, me: str) -> Device:
    return ManualDevice(level, node)


class ManualDevice(Device):
    def status(self, timeout_s: float) -> str:
        return UNKNOWN

    def off(self, timeout_s: float) -> None:
        raise OperatorNeeded(
            f"an operator must make sure that {self.node} is off", f"then: sundog fence confirm {self.node}"
        )

    def on(self, timeout_s: float) -> None:
        """Do nothing: the operator who powered the node off also powers it on."""

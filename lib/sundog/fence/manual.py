"""Manual fencing: an operator makes sure that the node is powered off, and confirms it."""

from typing import NamedTuple

from sundog.config.model import FenceLevel
from sundog.fence.parts.device import UNKNOWN, Device, OperatorNeeded
from sundog.messages import msg

TITLE = "confirmation by an operator"
EXAMPLE = "{type: manual}"
IS_MANUAL = True


class Params(NamedTuple):
    """This type has no keys."""


def make_device(level: FenceLevel, node: str, me: str) -> Device:
    return ManualDevice(level, node)


class ManualDevice(Device):
    def status(self, timeout_s: float) -> str:
        return UNKNOWN

    def off(self, timeout_s: float) -> None:
        raise OperatorNeeded(
            msg("an operator must make sure that {node} is off", node=self.node),
            msg("then: sundog fence confirm {node}", node=self.node),
        )

    def on(self, timeout_s: float) -> None:
        """Do nothing: the operator who powered the node off also powers it on."""

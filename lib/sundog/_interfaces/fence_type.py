"""The interface of a type of fence device: every operation and trait, with its default."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from sundog._plugin_type import PluginType
from sundog.errors import ConfigProblem
from sundog.kinds import FENCES

if TYPE_CHECKING:
    from sundog.config.model import FenceLevel
    from sundog.config.schema_shapes import ParsedSection, ProblemCollector
    from sundog.fence.parts.device import Device


class FenceType(PluginType):
    """A kind of device that ensures that a node is powered off or cannot write. Each file in sundog/fence/ is one.

    A type defines `Params` and `make_device`, and whatever else differs from the defaults.
    """

    # The device

    #: It blocks the node's disk access and leaves the node running.
    BLOCKS_DISK_ACCESS: bool = False
    #: An operator takes the place of a device.
    IS_MANUAL: bool = False
    #: The node is a guest of the device (fence/parts/guest.py).
    IS_HYPERVISOR: bool = False
    #: Its errors do not distinguish a wrong password from other failures.
    HIDES_REFUSED_LOGIN: bool = False

    def make_device(self, level: FenceLevel, node: str, me: str) -> Device:
        """Return the device of one fence level of `node`, for use by the node `me`.

        All calls of a device block, at most for the timeout that they are given, in seconds. A device does not retry,
        decide or log.
        """
        raise self._report_undefined("make_device")

    def get_needed_time_s(self, params: Any) -> float:
        """Return the time that the device needs. It counts only if it is longer than the usual timeout."""
        return 0

    def describe_device(self, params: Any) -> str:
        """Return the name of the device in messages, or "" for the type's name and the key `address`."""
        return ""

    # Configuration

    def validate_keys(self, node: str, spec: ParsedSection, report: ProblemCollector) -> None:
        """Report the errors in one fence level of `node` that are specific to the type."""

    def read_params(self, spec: ParsedSection, cluster: str) -> Any:
        """Return the parameters of a type that has KEYS. Call it only if the type defines it."""
        raise self._report_undefined("read_params")

    def identify_device(self, spec: ParsedSection) -> tuple[str, ...]:
        """Return a value that no two nodes may share, or () if the device is not specific to one host."""
        return (spec.value("address").identity, str(spec.value("system", ""))) if "address" in spec else ()


def load_fence_type(name: str) -> FenceType:
    """Import a type of fence device. Raises ConfigProblem if there is none, and SundogError if it is defective."""
    return FenceType(FENCES.module(name))


def load_fence_type_or_defaults(name: str) -> FenceType:
    """Like `load_fence_type`, but a type that does not exist has the defaults."""
    try:
        return load_fence_type(name)
    except ConfigProblem:
        return FenceType()

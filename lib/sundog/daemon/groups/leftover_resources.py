"""Resources that may still be active although their units are stopped, and that therefore need a direct stop. Pure."""

from collections.abc import Mapping

from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.config.model import Group, Resource
from sundog.daemon.groups.state_machine_types import DirectStop, stop_order
from sundog.messages import msg
from sundog.units import STOPPED, WAITING, UnitStatus

#: The codes of the reasons why a unit may have left something behind.
NO_KNOWN_START = "no-known-start"
START_UNREPORTED = "start-unreported"
START_FAILED = "start-failed"  # the start method has reported an error
METHOD_FAILED = "method-failed"  # the method that failed may be the stop

#: The text of each reason that comes without a method's error.
DESCRIPTIONS = {
    NO_KNOWN_START: msg("no start of it is known"),
    START_UNREPORTED: msg("its start has begun, but has reported no outcome"),
    METHOD_FAILED: msg("its start or stop has failed"),
}


def infer_leftover_reason(status: UnitStatus) -> str:
    """Return why a unit that is not online, and has reported no outcome, may have left something behind.

    A unit that is neither stopped nor waiting has run a method.
    """
    if status.state in (STOPPED, WAITING):
        return START_UNREPORTED if status.in_transition else NO_KNOWN_START
    return METHOD_FAILED


def command_resources(group: Group) -> list[Resource]:
    """Return the resources whose processes the service manager kills if they have no stop command."""
    return [resource for resource in group.resources if load_type_or_defaults(resource.type).IN_CONTRACT]


def plan_direct_stop(group: Group, epoch: int, left: Mapping[str, str]) -> DirectStop:
    """Return the direct stop of the resources in `left`, which gives the reason for each. Dependents come first."""
    return DirectStop(group.name, epoch, tuple(name for name in stop_order(group) if name in left))

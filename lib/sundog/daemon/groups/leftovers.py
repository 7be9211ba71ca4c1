"""Resources that may still be active although SMF shows them disabled, and that therefore need a direct stop. Pure."""

from typing import Mapping

from sundog.config.model import Group, Resource
from sundog.daemon.groups.findings import DISABLED, OFFLINE, Seen, Sweep, needing, stop_order
from sundog.resource import trait
from sundog.solaris.smf import UNFINISHED

UNHEARD = "no start of it is known"
BEGUN = "its start has begun, but has reported no outcome"
LEFT = "its start or stop has failed"
KILLED = "it did not exit on SIGTERM"


def known_of(status: Seen) -> str:
    """Return why an instance that is not online, and has reported no outcome, may have left something behind.

    An instance that is neither disabled nor waiting has run a method.
    """
    if status.state in (DISABLED, OFFLINE, *UNFINISHED):
        return BEGUN if status.moving else UNHEARD
    return LEFT


def commands_of(group: Group) -> list[Resource]:
    """Return the resources whose processes SMF itself kills if they have no stop command."""
    return [one for one in group.resources if trait(one.type, "IN_CONTRACT")]


def sweep(group: Group, epoch: int, left: Mapping[str, str]) -> Sweep:
    """Return the direct stop of the resources in `left`, which gives the reason for each. Dependents come first."""
    commands = [one.name for one in commands_of(group) if one.name in left]
    on_storage = {name for one in group.resources if trait(one.type, "CARRIES") for name in needing(group, one.name)}
    # The stop command of a one-shot may fail because its failed start did nothing.
    oneshots = {one.name for one in commands_of(group) if getattr(one.params, "oneshot", None) == "true"}
    tried = (UNHEARD, LEFT, KILLED)
    return Sweep(
        group.name,
        epoch,
        tuple(name for name in stop_order(group) if name in left),
        unheard=tuple(
            name for name in commands if left[name] == UNHEARD or name in oneshots and left[name] not in tried
        ),
        stranded=tuple(name for name in commands if left[name] not in tried and name in on_storage),
    )

"""What may be here of a group though SMF shows it disabled, and why: that is stopped directly. Pure."""

from typing import Mapping

from sundog.config.model import Group, Resource
from sundog.daemon.groups.findings import DISABLED, OFFLINE, Seen, Sweep, needing, stop_order
from sundog.resource import trait
from sundog.solaris.smf import UNFINISHED

UNHEARD = "no start of it is known of"
BEGUN = "its start has begun, and nothing more was heard"
LEFT = "its stop, or its start, has failed"
KILLED = "it did not end when it was told to"


def known_of(seen: Seen) -> str:
    """What was not seen online, and nobody has reported of. What is neither off nor waiting has been run."""
    if seen.state in (DISABLED, OFFLINE, *UNFINISHED):
        return BEGUN if seen.moving else UNHEARD
    return LEFT


def commands_of(group: Group) -> list[Resource]:
    """Those whose processes SMF itself ends, where there is no stop command."""
    return [one for one in group.resources if trait(one.type, "IN_CONTRACT")]


def sweep(group: Group, epoch: int, left: Mapping[str, str]) -> Sweep:
    """The direct stops of these resources, each with its reason; each before what it needs."""
    commands = [one.name for one in commands_of(group) if one.name in left]
    moored = {name for one in group.resources if trait(one.type, "CARRIES") for name in needing(group, one.name)}
    # The stop command of a one-shot may fail because its failed start has done nothing.
    oneshots = {one.name for one in commands_of(group) if getattr(one.params, "oneshot", None) == "true"}
    tried = (UNHEARD, LEFT, KILLED)
    return Sweep(
        group.name,
        epoch,
        tuple(name for name in stop_order(group) if name in left),
        unheard=tuple(
            name for name in commands if left[name] == UNHEARD or name in oneshots and left[name] not in tried
        ),
        stranded=tuple(name for name in commands if left[name] not in tried and name in moored),
    )

"""Stops of storage that the coordinator has not ordered: `svcadm restart` or `disable`, or SMF's own restart.

svc.startd runs such a stop method under dependents that are online, or whose start method still runs. So the method
asks first, and waits while the coordinator takes them down in layers. Pure.
"""

from sundog.daemon.groups.findings import DISABLED, MAINTENANCE, OFFLINE, States, needing
from sundog.daemon.groups.instances import Instances
from sundog.solaris.smf import UNFINISHED

_NOT_RUNNING = (DISABLED, OFFLINE, MAINTENANCE, *UNFINISHED)


def running_above(instances: Instances, fmri: str, states: States) -> tuple[str, ...]:
    """The resources that need this instance, and that run, start or stop."""
    above = needing(instances.group, instances.names[fmri])
    return tuple(
        name
        for other, name in instances.names.items()
        if name in above
        and other != fmri
        and other in states
        and (states[other].moving or states[other].state not in _NOT_RUNNING)
    )

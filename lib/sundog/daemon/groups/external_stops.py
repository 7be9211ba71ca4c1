"""Stops of storage that the coordinator has not ordered: `svcadm restart`, `svcadm disable`, or SMF's own restart.
Pure.

svc.startd runs such a stop method while dependents are online or still starting. The method therefore asks the
coordinator first, and waits while the coordinator stops the dependents in layers.
"""

from sundog.daemon.groups.smf_instance_states import GroupInstances
from sundog.daemon.groups.state_machine_types import DISABLED, MAINTENANCE, OFFLINE, States, with_dependents
from sundog.solaris.smf import UNFINISHED

_NOT_RUNNING = (DISABLED, OFFLINE, MAINTENANCE, *UNFINISHED)


def active_dependents(instances: GroupInstances, fmri: str, states: States) -> tuple[str, ...]:
    """Return the dependents of this instance that are running, starting or stopping."""
    dependents = with_dependents(instances.group, instances.names[fmri])
    return tuple(
        name
        for other, name in instances.names.items()
        if name in dependents
        and other != fmri
        and other in states
        and (states[other].in_transition or states[other].state not in _NOT_RUNNING)
    )

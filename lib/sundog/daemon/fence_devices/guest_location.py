"""Follows a guest between hypervisors, and decides whether their "off" proves that the node has stopped.

A hypervisor may keep the definition of a guest that has left, and shows it as stopped for ever. "Off" therefore counts
only if the hypervisor on which the guest last ran was asked, and some definition has stopped since. That may be on any
hypervisor that was asked while the guest ran, because the guest may have migrated unobserved.

`other_hosts` are the servers of the node's other fence levels. Those may show the same guest under another name, as a
vCenter does for its ESXi hosts.
"""

from dataclasses import replace

from sundog.core.ledger.fence_records import FenceRecord
from sundog.fence.parts.device import FenceFailed, GuestSighting
from sundog.messages import msg


class UnprovenOff(FenceFailed):
    """The hypervisors report "off", but the guest may run or resume on one that was not asked."""


def follow_guest(record: FenceRecord, sighting: GuestSighting, other_hosts: set[str], is_heard: bool) -> FenceRecord:
    """Return the record after a reading that found the guest running.

    A hypervisor that gave no answer is ruled out only while the node is heard. Otherwise the guest may be a copy.
    """
    kept = {*record.running_on, *record.stale_on, *filter(record.is_stale_on, other_hosts)} - sighting.answered
    if is_heard:
        kept &= other_hosts
    running = sighting.running | kept.intersection(record.running_on)
    stale = sighting.stopped | sighting.silent | set(filter(record.is_stale_on, kept))
    return replace(record, running_on=tuple(sorted(running)), stale_on=tuple(sorted(stale - running)))


def check_stop(
    node: str, record: FenceRecord, sighting: GuestSighting, other_hosts: set[str], has_seen: bool = False
) -> None:
    """Raise UnprovenOff unless a reading of "off" is about the guest that last ran as the node.

    `has_seen` means that this device has found the guest running, so that its old definitions are known.
    """
    stopped = sighting.stopped if has_seen else sighting.stopped.intersection(record.running_on)
    unasked = set(record.running_on) - sighting.answered
    if sighting.answered.intersection(record.running_on):
        unasked -= other_hosts
    if unasked:
        problem = msg(
            "{node} last ran on {host}, which this device does not ask", node=node, host=", ".join(sorted(unasked))
        )
    elif all(map(record.is_stale_on, stopped)):
        problem = msg(
            "{host} shows {node} as 'off', but that definition may have been off while {node} ran",
            host=", ".join(sorted(sighting.stopped)),
            node=node,
        )
    else:
        return
    raise UnprovenOff(
        problem,
        msg(
            "list the guest's hypervisor in 'hosts'; or make sure that the guest neither runs nor is saved there, "
            "and run 'sundog fence confirm {node}'",
            node=node,
        ),
    )

"""Decides whether the end of an owner's lease proves that it has stopped writing a group's data (rule 5).

It usually does, because the owner has reset itself by then. In three cases it does not. A hypervisor can pause a guest
together with its clock, and the guest then resumes its writes. With ping targets, the other side of a split renews
its own lease. And a Solaris kernel flushes UFS while it panics. In each case the group fails over only when its owner
is known to be off: a fence device or an operator has confirmed that, or the host has booted again.
"""

from collections.abc import Collection

from sundog.config.model import Cluster, Group, Resource
from sundog.messages import msg

#: The traits of a host, which its node reports in every heartbeat.
GUEST = "guest"  # a virtual machine
SOLARIS = "solaris"  # Oracle Solaris, as opposed to illumos
UNIDENTIFIED = "unidentified"  # the node does not know yet whether it is a guest

#: The doubts.
SPLIT = "split"
PAUSE = "pause"
PANIC = "panic"

DESCRIPTIONS = {
    SPLIT: msg("ping targets cannot tell its failure from a split of the network"),
    PAUSE: msg("it may be a virtual machine that is only paused"),
    PANIC: msg("it runs Solaris, which may still flush UFS after a panic"),
}


def list_lease_doubts(
    cluster: Cluster, group: Group, node: str, traits: Collection[str], held: Collection[str] = ()
) -> list[str]:
    """Return why the node may write the group's data after its lease, while another node uses that data.

    `held` are the exclusive resources with which the group runs. They count even if `group` no longer has them.
    """
    if set(group.nodes) <= {node}:
        return []
    storage = [resource for resource in group.resources if resource.is_shared_storage]
    other_kinds = {key.partition(" ")[0] for key in held if key not in group.holds}
    has_storage = bool(storage) or not other_kinds.isdisjoint(("pool", "disk"))
    may_be_guest = GUEST in traits or UNIDENTIFIED in traits
    applies = {
        SPLIT: cluster.arbiter is not None and (has_storage or _fails_over_with_loss(group, node)),
        PAUSE: has_storage and may_be_guest and cluster.unfenced_vms != "accept",
        PANIC: SOLARIS in traits and ("disk" in other_kinds or any(map(_is_writable_ufs, storage))),
    }
    return [doubt for doubt, is_present in applies.items() if is_present]


def is_fencing_required(cluster: Cluster, node: str) -> bool:
    """Return whether all groups of the node wait for its fence devices.

    A node that this configuration does not include yet is assumed to have a device, because the active configuration
    may give it one.
    """
    return (node in cluster.fence or node not in cluster.nodes) and cluster.recovery.fencing == "required"


def _fails_over_with_loss(group: Group, source: str) -> bool:
    replica = group.replica
    return replica is not None and any(replica.route(source, node).max_loss_s for node in group.nodes if node != source)


def _is_writable_ufs(resource: Resource) -> bool:
    return bool(getattr(resource.params, "is_writable_ufs", False))

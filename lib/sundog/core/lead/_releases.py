"""The leader's part of a release, in which resources leave the cluster while they run.

One ledger both activates the configuration that lacks the resources, and records their release. Before that ledger they
are ordinary resources under the owner's lease. After it no node starts them, because their group is marked as changed
(core/group/exclusive_resources.py). The owner then drops their units (daemon/config_changes/_release.py).

A release is never withdrawn, and no other configuration is accepted while it is pending. A unit that stops without its
resource therefore never belongs to a resource that the cluster could start elsewhere.

A released resource has no lease. `Ledger.released` remembers its host, which must be checked before the resource is
added again (daemon/config_changes/additions.py), even to a group with other nodes. That record ends when the resource
is configured again, or when the host has booted again, is off, or is removed from the cluster.
"""

from collections.abc import Callable
from dataclasses import replace

from sundog.config.model import Cluster, Resource
from sundog.core.cause.state_words import describe_group_state
from sundog.core.group import exclusive_resources
from sundog.core.ledger._release import GroupRelease, Release
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, STARTING, Ledger
from sundog.core.member.join import is_member
from sundog.core.member.membership import Membership
from sundog.core.placement import pending_restart_marks
from sundog.errors import ConfigProblem
from sundog.messages import msg


def refuse_if_pending(ledger: Ledger) -> ConfigProblem | None:
    """Return the refusal of any configuration change, if an owner has yet to finish a release."""
    for name, part in ledger.release.pending.items() if ledger.release else ():
        return ConfigProblem(
            msg("{node} has not finished the release of resources of group {name}", node=part.node, name=name),
            msg("try again in a moment, or see 'sundog status' on {node}", node=part.node),
        )
    return None


def refuse_unless_running(release: Release | None, ledger: Ledger) -> ConfigProblem | None:
    """Return the refusal of a release that a move or a failure has overtaken. A rollback need not await a start."""
    if release is None:
        return None
    for name in release.groups:
        state = ledger.groups.get(name, NEW_ENTRY).state
        if state != ONLINE and not (state == STARTING and release.is_rollback):
            return ConfigProblem(
                msg("group {name} cannot keep running: it is {state}", name=name, state=describe_group_state(state)),
                msg("see 'sundog status'"),
            )
    return None


def identify_released(resource: Resource) -> tuple[str, ...]:
    """Return the keys by which a released resource is recognised when it is added again."""
    return resource.holds or (f"{resource.type} {resource.name}",)


def record_release(release: Release | None, config_version: int, ledger: Ledger) -> Ledger:
    """Replace the record with that of a new configuration, and take the groups offline that do not stay online."""
    if release is None:
        return replace(ledger, release=None)
    parts = {}
    for name, part in release.groups.items():
        entry = ledger.groups[name]
        parts[name] = replace(part, node=entry.owner or "", boot_id=entry.boot_id, holds=())
        if part.holds and entry.owner:
            keys = tuple(sorted({*ledger.released.get(entry.owner, ()), *part.holds}))
            ledger = replace(ledger, released={**ledger.released, entry.owner: keys})
        if part.stops_group:
            ledger = ledger.with_group(name, pending_restart_marks.begin_restart(entry, release.sender))
    return replace(ledger, release=replace(release, groups=parts, config_version=config_version))


def prune_released(cluster: Cluster, ledger: Ledger, has_ended: Callable[[str], bool]) -> Ledger:
    """Forget what is configured again, and what has run on a node whose boot `has_ended`."""
    if not ledger.released:
        return ledger
    groups = cluster.groups.values() if cluster.digest == ledger.config_digest else ()
    configured = {key for group in groups for resource in group.resources for key in identify_released(resource)}
    released = {}
    for node, keys in ledger.released.items():
        remaining = tuple(key for key in keys if key not in configured)
        if remaining and not has_ended(node):
            released[node] = remaining
    return ledger if released == ledger.released else replace(ledger, released=released)


def update_release(cluster: Cluster, peers: Membership, ledger: Ledger) -> Ledger:
    """Record which owners have finished. The record itself stays, for the nodes that have yet to tidy up."""
    release = ledger.release
    if release is None:
        return ledger
    if release.digest != ledger.config_digest:  # a forced quorum has replaced the configuration
        return replace(ledger, release=None)
    finished = {}
    for name, part in release.pending.items():
        entry = ledger.groups[name]
        if entry.waits_for and name not in cluster.groups:  # placement orders only the stops of configured groups
            running = tuple(other for other in entry.waits_for if ledger.groups[other].state != OFFLINE)
            ledger = ledger.with_group(name, replace(entry, waits_for=running))
        if _has_finished(peers, ledger, name, part):
            finished[name] = replace(part, is_pending=False)
    return replace(ledger, release=replace(release, groups={**release.groups, **finished})) if finished else ledger


def _has_finished(peers: Membership, ledger: Ledger, name: str, part: GroupRelease) -> bool:
    """Return whether the owner has activated the configuration, or has left the cluster and lost the group."""
    if not is_member(part.node, part.boot_id, ledger):
        return not ledger.groups[name].is_assigned_to(part.node, part.boot_id)
    peer = peers.peers.get(part.node)
    return peer is not None and peer.beat is not None and exclusive_resources.has_released(peer.beat, ledger)

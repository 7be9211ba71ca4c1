"""Tracks which group holds each exclusive resource (pool, zone or address) across configuration changes (rule 6).

The leader may not have received the active configuration yet. In that case it starts no group that has changed since
its own configuration.

A running group whose resources change holds both the old and the new ones until its owner has shown that it runs the
new configuration. An owner adopts a configuration only after it has stopped the resources that the configuration
changes or removes.

The loss of an owner proves only that this owner has ended. A pool that the group gains afterwards may be in use on any
host, so it is listed as `unforced` until an owner has held it, and ZFS keeps its own protection.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace

from sundog.config.diff import ConfigDiff
from sundog.config.model import Cluster, Group
from sundog.core.cause.state_words import describe_check_remedy
from sundog.core.ledger.ledger import NEW_ENTRY, OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.core.member.membership import LastHeartbeat
from sundog.core.placement import state_transitions
from sundog.messages import msg

_CONFIGURATION_DIFFERS = msg(
    "its resources differ between the active configuration and the leader's: either a rollout is in "
    "progress, or cluster.yaml was edited by hand and must be applied"
)


def mark_changed(groups: Iterable[str], ledger: Ledger) -> Ledger:
    """Mark these groups as changed by a new configuration. Each must be offline or among the groups of
    `live_groups`.
    """
    for name in groups:
        ledger = ledger.with_group(name, replace(ledger.groups.get(name, GroupEntry()), changed=True))
    return ledger


def live_groups(change: ConfigDiff, new: Cluster, ledger: Ledger) -> dict[str, tuple[str, ...]]:
    """Return the groups that stay online during a change, each with the exclusive resources that it holds
    afterwards.
    """
    partial = [name for name in change.partial if ledger.groups.get(name, NEW_ENTRY).owner in new.groups[name].nodes]
    live = [name for name in (*change.extended, *partial) if _keeps_replica(new.groups[name], ledger)]
    return changeable_online({name: new.groups[name].holds for name in live}, ledger)


def _keeps_replica(group: Group, ledger: Ledger) -> bool:
    """Return whether the group replicates the same dataset as before, if any. Only an offline group gets another."""
    record = ledger.groups.get(group.name, NEW_ENTRY).replica
    return (record.dataset if record else None) == (group.replica.dataset if group.replica else None)


def changeable_online(wanted: Mapping[str, tuple[str, ...]], ledger: Ledger) -> dict[str, tuple[str, ...]]:
    """Return the groups in `wanted` that may switch to the given exclusive resources while they run.

    The ledger must not list an added resource under another group, because only an offline group inherits a resource's
    GUID and the right to import it by force.
    """
    held = {key for entry in ledger.groups.values() for key in entry.exclusive_resources}
    online = {name: set(entry.exclusive_resources) for name, entry in ledger.groups.items() if entry.state == ONLINE}
    return {name: holds for name, holds in wanted.items() if name in online and held & set(holds) <= online[name]}


def reserve_added(groups: Mapping[str, tuple[str, ...]], ledger: Ledger) -> Ledger:
    """Record the added resources in the ledger before any owner starts them, so that no other group can get them."""
    for name, holds in groups.items():
        entry = ledger.groups[name]
        added = set(holds).difference(entry.exclusive_resources)
        entry = replace(
            entry,
            exclusive_resources=tuple(sorted(added.union(entry.exclusive_resources))),
            unforced=tuple(sorted(added.union(entry.unforced))),  # the owner may have been lost already
        )
        ledger = ledger.with_group(name, entry)
    return ledger


def has_released(beat: LastHeartbeat, ledger: Ledger) -> bool:
    """Return whether the heartbeat's sender has stopped all resources that the active configuration removed from its
    groups.

    The ledger version rules out a heartbeat from before a change that has since been rolled back, which has the same
    digest.
    """
    return (beat.config, beat.version) == (ledger.config_digest, ledger.version)


def with_added_held(entry: GroupEntry, beat: LastHeartbeat, ledger: Ledger) -> GroupEntry:
    """Return the entry of a group that its owner, the sender of `beat`, reports as online.

    That owner holds what the group has gained, as soon as it has the active configuration.
    """
    return replace(entry, unforced=()) if entry.unforced and beat.config == ledger.config_digest else entry


def without_released(name: str, beat: LastHeartbeat, cluster: Cluster, ledger: Ledger) -> GroupEntry:
    """Return the entry of a running group without the resources that its owner, the sender of `beat`, has released.

    The entry keeps the identity and device records of resources that move to another group, until
    `follow_configuration` has passed them on.
    """
    entry = ledger.groups[name]
    group = cluster.groups.get(name)
    if group is None or entry.exclusive_resources == group.holds or cluster.digest != ledger.config_digest:
        return entry
    removed = set(entry.exclusive_resources) - set(group.holds)
    if not removed or not holds_all(ledger, group) or not has_released(beat, ledger):
        return entry
    return _without_records(replace(entry, exclusive_resources=group.holds), removed - _configured_resources(cluster))


def _configured_resources(cluster: Cluster) -> set[str]:
    return {key for group in cluster.groups.values() for key in group.holds}


def start_records(entry: GroupEntry) -> dict[str, str]:
    """Return what the start commands of 0.1.0 have left (resource/parts/exec_legacy.py). The next owner needs that."""
    prefixes = ("program server ", "program oneshot ")
    return {key: value for key, value in entry.identities.items() if key.startswith(prefixes)}


def _without_records(entry: GroupEntry, keys: set[str]) -> GroupEntry:
    return replace(
        entry,
        identities={key: identity for key, identity in entry.identities.items() if key not in keys},
        devices={key: record for key, record in entry.devices.items() if key not in keys},
    )


def holds_all(ledger: Ledger, group: Group) -> bool:
    """Return whether the ledger gives an active group all its configured resources, so that its owner may start new
    ones.
    """
    entry = ledger.groups.get(group.name, NEW_ENTRY)
    return entry.state != OFFLINE and set(group.holds) <= set(entry.exclusive_resources)


def start_objection(group: Group, entry: GroupEntry, cluster: Cluster, ledger: Ledger) -> str | None:
    """Return the reason why the group cannot start with the resources in this node's configuration, or None
    if it can.
    """
    lags = entry.changed and cluster.digest != ledger.config_digest
    differs = lags or ((entry.epoch or entry.exclusive_resources) and entry.exclusive_resources != group.holds)
    if not differs and not entry.epoch and cluster.digest != ledger.config_digest:
        # A group that was added to cluster.yaml by hand has not passed the checks of a change.
        for node in filter(ledger.is_unchecked, group.nodes):
            return msg("{node} cannot be checked; {remedy}", node=node, remedy=describe_check_remedy(node))
    return _CONFIGURATION_DIFFERS if differs else state_transitions.resource_conflict(group, ledger)


def follow_configuration(cluster: Cluster, ledger: Ledger, agreed: bool) -> Ledger:
    """Give the offline groups the resources that the active configuration assigns. Return the same ledger if nothing
    changes.

    All groups change in one step, so that a pool whose host failed can still be imported by force, whichever group now
    has it. A pool that no group has any more belongs to the operator, who may have imported it anywhere. `agreed` means
    that every node has the active configuration.
    """
    if cluster.digest != ledger.config_digest:
        return ledger
    groups = dict(ledger.groups)
    # A running group's record comes last and takes precedence, because the receiving group has only a copy.
    sources = sorted(groups.values(), key=lambda entry: entry.state != OFFLINE)
    identities = {thing: identity for entry in sources for thing, identity in entry.identities.items()}
    devices = {thing: record for entry in sources for thing, record in entry.devices.items()}
    configured = _configured_resources(cluster)
    lost = [entry for entry in groups.values() if entry.state == OFFLINE and entry.force]
    orphaned = {key for entry in lost for key in entry.exclusive_resources}
    unforced = {key for entry in groups.values() for key in entry.unforced}
    held = {key for entry in groups.values() for key in entry.exclusive_resources} - unforced
    forceable = orphaned - unforced
    for name in {**groups, **cluster.groups}:
        holds = cluster.groups[name].holds if name in cluster.groups else ()
        entry = groups.get(name, NEW_ENTRY)
        force = bool(orphaned.intersection(holds)) or (entry.force and not entry.exclusive_resources)
        unheld = unforced.intersection(holds)
        if entry.force and not (entry.epoch or entry.exclusive_resources):
            force = bool(holds)  # the nodes that a forced quorum has left behind may have started the group
        elif force:
            unheld = set(holds) - forceable
        elif entry.force:
            unheld = set(holds) - held
        # A new or renamed group has never run, but its pool may have a record from another group.
        inherits = force or entry.force or unheld or any(key in identities or key in devices for key in holds)
        if entry.state == OFFLINE and (entry.changed or entry.epoch or entry.exclusive_resources or inherits):
            entry = replace(
                entry,
                exclusive_resources=holds,
                force=force,
                unforced=tuple(sorted(unheld)),
                identities={key: identities[key] for key in holds if key in identities}
                | (start_records(entry) if name in cluster.groups else {}),
                devices={key: devices[key] for key in holds if key in devices},
            )
        elif entry.identities or entry.devices:
            passed_on = {*entry.identities, *entry.devices}.intersection(configured).difference(
                entry.exclusive_resources
            )
            entry = _without_records(entry, passed_on) if passed_on else entry
        if entry.changed and agreed and name in cluster.groups:
            entry = replace(entry, changed=False)
        if entry != groups.get(name, NEW_ENTRY):
            groups[name] = entry
    return replace(ledger, groups=groups) if groups != ledger.groups else ledger

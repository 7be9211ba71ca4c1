"""What groups are made of, their pools, zones and addresses, while another configuration changes that (rule 6). Pure.

A leader may not have got the configuration yet that is in force: it starts nothing that has changed since its own.

A running group whose resources change holds both the old and the new things, until its owner has shown that it runs
the new configuration. An owner takes a configuration only after it has stopped what that changes or removes.
"""

from dataclasses import replace
from typing import Iterable, Mapping, Optional

from sundog.config.diff import Diff
from sundog.config.model import Cluster, Group
from sundog.core.group import moves
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.core.member.membership import Beat

_DIFFERS = (
    "what it is made of differs between the configuration in force and the leader's: the first is on its way, "
    "or cluster.yaml was changed by hand and has to be applied"
)


def changes(groups: Iterable[str], ledger: Ledger) -> Ledger:
    """The ledger of a configuration that changes these groups, each offline or among `live`."""
    for name in groups:
        ledger = ledger.with_group(name, replace(ledger.groups.get(name, GroupEntry()), changed=True))
    return ledger


def live(change: Diff, new: Cluster, ledger: Ledger) -> dict[str, tuple[str, ...]]:
    """The groups that stay online during the change, each with all that it holds afterwards: `live_groups`."""
    partial = [
        name
        for name in change.partial
        if ledger.format >= formats.THIRD and ledger.groups.get(name, NEW).owner in new.groups[name].nodes
    ]
    return extensible({name: new.groups[name].holds for name in (*change.extended, *partial)}, ledger)


def extensible(wanted: Mapping[str, tuple[str, ...]], ledger: Ledger) -> dict[str, tuple[str, ...]]:
    """Those of the groups that may come to hold these things while they run.

    The ledger must know no added thing with another group: only an offline group inherits its GUID and its force.
    """
    if ledger.format < formats.SECOND:
        return {}
    held = {thing for entry in ledger.groups.values() for thing in entry.holds}
    online = {name: set(entry.holds) for name, entry in ledger.groups.items() if entry.state == ONLINE}
    may_release = ledger.format >= formats.THIRD
    return {
        name: holds
        for name, holds in wanted.items()
        if name in online and held & set(holds) <= online[name] and (may_release or online[name] <= set(holds))
    }


def extended(groups: Mapping[str, tuple[str, ...]], ledger: Ledger) -> Ledger:
    """The ledger names what is added before any owner starts it, so that no other group gets it."""
    for name, holds in groups.items():
        entry = ledger.groups[name]
        ledger = ledger.with_group(name, replace(entry, holds=tuple(sorted({*entry.holds, *holds}))))
    return ledger


def has_released(beat: Beat, ledger: Ledger) -> bool:
    """Has the sender stopped everything that the configuration in force has taken from its groups?

    The version rules out a heartbeat from before a change that was rolled back since: it has the same digest.
    """
    return (beat.config, beat.version) == (ledger.config_digest, ledger.version)


def released(name: str, beat: Beat, cluster: Cluster, ledger: Ledger) -> GroupEntry:
    """The entry of a running group without the things that its owner, the sender of `beat`, has given up.

    It keeps the records of those that another group gets, until `followed` has passed them on.
    """
    entry = ledger.groups[name]
    group = cluster.groups.get(name)
    if group is None or entry.holds == group.holds or cluster.digest != ledger.config_digest:
        return entry
    gone = set(entry.holds) - set(group.holds)
    if not gone or not covers(ledger, group) or not has_released(beat, ledger):
        return entry
    return _without_records(replace(entry, holds=group.holds), gone - _configured(cluster))


def _configured(cluster: Cluster) -> set[str]:
    return {thing for group in cluster.groups.values() for thing in group.holds}


def _without_records(entry: GroupEntry, things: set[str]) -> GroupEntry:
    return replace(
        entry,
        known={thing: told for thing, told in entry.known.items() if thing not in things},
        devices={thing: record for thing, record in entry.devices.items() if thing not in things},
    )


def covers(ledger: Ledger, group: Group) -> bool:
    """May a node on which the group is active start the resources that were added or changed?"""
    entry = ledger.groups.get(group.name, NEW)
    return entry.state != OFFLINE and set(group.holds) <= set(entry.holds)


def objection(group: Group, entry: GroupEntry, cluster: Cluster, ledger: Ledger) -> Optional[str]:
    """Why the group cannot be started with what our configuration names; None: it can."""
    lags = entry.changed and cluster.digest != ledger.config_digest
    differs = lags or ((entry.epoch or entry.holds) and entry.holds != group.holds)
    return _DIFFERS if differs else moves.taken(group, ledger)


def followed(cluster: Cluster, ledger: Ledger, agreed: bool) -> Ledger:
    """The ledger in which groups that are offline hold what the configuration in force says; the same one if they do.

    All of them in one step, so that a pool which died with its host can still be imported by force, whichever group has
    it now. With no group it is the operator's, who may have imported it anywhere. `agreed`: every node has that
    configuration.
    """
    if cluster.digest != ledger.config_digest:
        return ledger
    groups = dict(ledger.groups)
    # The record of a group that runs comes last and wins: that of the group which is to get the thing is a copy.
    sources = sorted(groups.values(), key=lambda entry: entry.state != OFFLINE)
    known = {thing: told for entry in sources for thing, told in entry.known.items()}
    devices = {thing: record for entry in sources for thing, record in entry.devices.items()}
    configured = _configured(cluster)
    died = {thing for entry in groups.values() if entry.state == OFFLINE and entry.force for thing in entry.holds}
    for name in {**groups, **cluster.groups}:
        holds = cluster.groups[name].holds if name in cluster.groups else ()
        entry = groups.get(name, NEW)
        force = bool(died.intersection(holds)) or (entry.force and not entry.holds)
        if entry.state == OFFLINE and (entry.changed or entry.epoch or force):
            entry = replace(
                entry,
                holds=holds,
                force=force,
                known={one: known[one] for one in holds if one in known},
                devices={one: devices[one] for one in holds if one in devices},
            )
        elif entry.known or entry.devices:
            passed_on = {*entry.known, *entry.devices}.intersection(configured).difference(entry.holds)
            entry = _without_records(entry, passed_on) if passed_on else entry
        if entry.changed and agreed and name in cluster.groups:
            entry = replace(entry, changed=False)
        if entry != groups.get(name, NEW):
            groups[name] = entry
    return replace(ledger, groups=groups) if groups != ledger.groups else ledger

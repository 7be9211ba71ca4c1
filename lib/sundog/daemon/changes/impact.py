"""What a new configuration does to each group, and for how long. Pure."""

from dataclasses import replace
from typing import Collection, Iterator, Mapping, NamedTuple, Optional

from sundog.config.diff import Diff, affected
from sundog.config.model import Cluster, Group
from sundog.config.textdiff import unified
from sundog.core.group.objections import Nodes
from sundog.core.lead import failback, upkeep, whole
from sundog.core.ledger.ledger import NEW, OFFLINE, ONLINE, GroupEntry, Ledger
from sundog.core.place import restarts
from sundog.core.place.forecast import played, played_in_steps
from sundog.incident.experience import Times

STOP, RESTART, MOVE, EXTEND, START, KEEP = ACTIONS = "stop", "restart", "move", "extend", "start", "keep"
INTERRUPTING = (STOP, RESTART, MOVE)


class Impact(NamedTuple):
    """`node`, `to`: where it runs now, and afterwards. `seconds`: by experience; None: there is none.

    `stops`, `starts`: the resources that a restart concerns; `keeps`: those that run on meanwhile.
    """

    group: str
    action: str
    node: Optional[str]
    to: Optional[str]
    why: str
    seconds: Optional[float] = None
    stops: tuple[str, ...] = ()
    starts: tuple[str, ...] = ()
    keeps: tuple[str, ...] = ()


def owner(ledger: Ledger, group: str) -> Optional[str]:
    entry = ledger.groups.get(group, GroupEntry())
    return None if entry.state == OFFLINE else entry.owner


def must_stop(change: Diff, ledger: Ledger, extended: Collection[str]) -> list[str]:
    """The groups that have to be offline for the change, and are not."""
    return [name for name in change.removed + change.changed if name not in extended and owner(ledger, name)]


def dependents(cluster: Cluster, ledger: Ledger, groups: Collection[str]) -> list[str]:
    """The running groups that stop with these, because they run `after` one of them."""
    found = set(groups)
    while True:
        more = {name for name, group in cluster.groups.items() if found.intersection(group.rules.after)} - found
        if not more:
            return [name for name in cluster.groups if name in found and name not in groups and owner(ledger, name)]
        found |= more


def impacts(
    old: Cluster, new: Cluster, change: Diff, ledger: Ledger, extended: Collection[str], times: Mapping[str, Times]
) -> list[Impact]:
    """The gravest first; a group that the change does not concern is left out."""
    stopped = must_stop(change, ledger, extended)
    waiting = dependents(old, ledger, stopped)
    displaced = [
        name
        for name, group in new.groups.items()
        if owner(ledger, name) not in (None, *group.nodes) and (name in stopped or owner(ledger, name) in change.going)
    ]
    freed = {name: GroupEntry(wanted=whole.wanted(ledger), reconfigured=True) for name in change.added}
    entries = failback.reconfigured(old, ledger).groups
    freed.update(
        (name, restarts.due(entries[name]))
        for name in (*displaced, *stopped, *waiting)
        if entries[name].wanted == ONLINE
    )
    freed.update(
        (name, replace(freed.get(name, entries[name]), failures=(), holds=new.groups[name].holds))
        for name in change.changed
        if name in entries and name not in extended
    )
    unchanged, _ = played(old, _nodes(old, ledger), ledger)
    later, why_stopped, why_placed = played_in_steps(
        new, _nodes(new, ledger), replace(ledger, groups={**entries, **freed})
    )

    def impact(name: str) -> Impact:
        node = owner(ledger, name)
        to = owner(later, name)
        took = times.get(name, Times())
        if name in change.removed:
            return Impact(name, STOP if node else KEEP, node, None, "it is removed", took.stop_s if node else None)
        if name in change.added:
            return Impact(name, START if to else KEEP, None, to, "it is new" + ("" if to else ", and stays offline"))
        why = "; ".join(_differences(old, new, old.groups[name], new.groups[name]))
        if name in displaced:
            return Impact(name, MOVE if to else STOP, node, to, f"{node} is no longer among its nodes", took.away_s)
        if name in stopped or name in waiting:
            why = why if name in stopped else "it runs after a group that stops"
            if to == node:
                return Impact(
                    name,
                    RESTART,
                    node,
                    node,
                    why,
                    took.away_s,
                    *(tuple(one.name for one in cluster.groups[name].resources) for cluster in (old, new)),
                )
            why += f"; it cannot start on {node} again" if to else f"; {later.groups[name].why}"
            return Impact(name, MOVE if to else STOP, node, to, why, took.away_s if to else took.stop_s)
        if entries.get(name, NEW).state == ONLINE and to != node == owner(unchanged, name):
            return Impact(
                name,
                MOVE if to else STOP,
                node,
                to,
                why_stopped.get(name) or why_placed[name],
                took.away_s if to else took.stop_s,
            )
        if to and not node and (why or not owner(unchanged, name)):
            return Impact(name, START, None, to, why or f"{to} can run it now", took.start_s)
        if name in extended and name in change.partial:
            return _partial_restart(old, new, name, node, why)
        return Impact(name, EXTEND if name in extended else KEEP, node, node, why)

    found = (one for one in map(impact, {**old.groups, **new.groups}) if one.why)
    return sorted(found, key=lambda one: ACTIONS.index(one.action))


def _partial_restart(old: Cluster, new: Cluster, name: str, node: Optional[str], why: str) -> Impact:
    stops = tuple(affected(old, new, name))
    keeps = tuple(one.name for one in old.groups[name].resources if one.name not in stops)
    starts = tuple(one.name for one in new.groups[name].resources if one.name not in keeps)
    return Impact(name, RESTART, node, node, why, None, stops, starts, keeps)


def _nodes(cluster: Cluster, ledger: Ledger) -> Nodes:
    down = {
        name: "it is not in the cluster now"
        for name in cluster.nodes
        if name not in ledger.members or not ledger.members[name].joined
    }
    return Nodes({**down, **upkeep.away(ledger, cluster.nodes)}, held=upkeep.keeps(ledger, cluster.groups))


def altered(old: Cluster, new: Cluster, group: Group) -> list[str]:
    """The resources of a group of `new` that are added, have other parameters, or name a file that has changed."""
    before = old.groups[group.name].resources if group.name in old.groups else ()
    files = [name for name, text in new.files.items() if old.files.get(name) != text]
    return [one.name for one in group.resources if one not in before or any(word in files for word in one.words)]


def _differences(old: Cluster, new: Cluster, before: Group, after: Group) -> Iterator[str]:
    had, has = ({one.name: one for one in group.resources} for group in (before, after))
    yield from (f"{name} {'changes' if name in had else 'is added'}" for name in altered(old, new, after))
    yield from (f"{name} is removed" for name in had if name not in has)
    # The groups that run after this one are no rule of its own.
    rules = replace(before.rules, before=after.rules.before, depth=after.rules.depth)
    if (before.nodes, before.failback, rules) != (after.nodes, after.failback, after.rules):
        yield "its placement changes"
    if is_watched_differently(before, after):
        yield "its monitoring or recovery changes"


def is_watched_differently(before: Group, after: Group) -> bool:
    has = {one.name: (one.watch, one.steps) for one in after.resources}
    return before.monitors != after.monitors or any(
        has[one.name] != (one.watch, one.steps) for one in before.resources if one.name in has
    )


def lines(old: Cluster, new: Cluster) -> list[str]:
    """The unified diff of cluster.yaml and of the files that it names."""
    before, after = ({"cluster.yaml": one.source, **one.files} for one in (old, new))
    return [
        line
        for name in {**before, **after}
        for line in unified(before.get(name, ""), after.get(name, ""), f"old/{name}", f"new/{name}")
    ]

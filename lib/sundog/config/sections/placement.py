"""The placement keys of groups: nodes, capacity, priority, affinity, anti-affinity, ordering, failback and start."""

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from graphlib import CycleError, TopologicalSorter

from sundog.config import shared_pools
from sundog.config.fields import BYTES, Field, Name, Size, Word, quoted
from sundog.config.model import Cluster, Group, Rules
from sundog.config.schema_shapes import (
    Integer,
    Key,
    ListOf,
    ListOrWord,
    LocatedValue,
    Named,
    ParsedSection,
    ProblemCollector,
    Scalar,
    closest_match,
)
from sundog.config.validation_errors import WARNING
from sundog.messages import join, msg, msg_in

_NUMBER = re.compile(r"[0-9]{1,6}(\.[0-9]{1,3})?")
FAILBACK_WINDOW = re.compile(r"([01]?[0-9]|2[0-3]):([0-5][0-9]) ?[-–] ?([01]?[0-9]|2[0-3]|24(?=:00)):([0-5][0-9])")
_RELATIONS = ("together", "apart", "after")


class Amount(Field):
    """A size, or a plain number below a million."""

    kind = msg("an amount")
    example = msg("8G, 4 or 0.5")

    @classmethod
    def objection(cls, text: str) -> str:
        if _NUMBER.fullmatch(text):
            return ""
        return Size.objection(text) if text[-1:].isalpha() else msg("it is not a number from 0 to 999999.999")

    @property
    def is_size(self) -> bool:
        return self[-1].isalpha()

    @property
    def number(self) -> float:
        return float(Size(self).bytes if self.is_size else self)


def format_amount(amount: float) -> str:
    """Format an amount as in the configuration. Only sizes reach a million."""
    unit = next((unit for unit in "PTGM" if amount >= BYTES[unit]), "")
    return f"{amount / BYTES[unit]:.4g}{unit}" if unit else f"{amount:g}"


class Failback(Field):
    kind = msg("manual, automatic or a daily time window")
    example = msg("manual, automatic or 02:00-04:00")

    @classmethod
    def objection(cls, text: str) -> str:
        if text in ("manual", "automatic"):
            return ""
        if not FAILBACK_WINDOW.fullmatch(text):
            return msg("it is not known")
        return DailyWindow.objection(text)


class DailyWindow(Field):
    kind = msg("a daily time window")
    example = "02:00-04:00"

    @classmethod
    def objection(cls, text: str) -> str:
        if not FAILBACK_WINDOW.fullmatch(text):
            return msg("it is not HH:MM-HH:MM")
        return msg("it begins and ends at the same time") if len(set(_minutes(text))) == 1 else ""

    @property
    def first_minute(self) -> int:
        return _minutes(self)[0]


def _minutes(window: str) -> tuple[int, int]:
    hour, minute, last_hour, last_minute = map(int, re.findall("[0-9]+", window))
    return 60 * hour + minute, 60 * last_hour + last_minute


def is_window_open(failback: str, minute: int) -> bool:
    """Return whether `failback` is a time window that contains this minute of the day. A window may span midnight."""
    if not FAILBACK_WINDOW.fullmatch(failback):
        return False
    begin, end = _minutes(failback)
    return begin <= minute < end if begin < end else not end <= minute < begin


class PlacementPolicy(Word):
    allowed = ("order", "spread", "ready")


class StartMode(Word):
    allowed = ("automatic", "manual")


AMOUNTS = Named(Scalar(Amount))
KEYS = {
    "nodes": Key(
        ListOrWord(Scalar(Name), 1, "any"),
        True,
        msg("the nodes that may run the group, in order of preference; or any"),
    ),
    "manual_nodes": Key(
        ListOf(Scalar(Name)), False, msg("those of its nodes that take the group over only on request")
    ),
    "place": Key(
        Scalar(PlacementPolicy),
        False,
        msg("how the group's node is chosen"),
        msg("order; spread with nodes: any"),
    ),
    "uses": Key(AMOUNTS, False, msg("how much of a node's capacity the group uses"), msg("nothing")),
    "priority": Key(
        Integer(0, 1000), False, msg("groups with a higher priority run first when not all groups fit"), "0"
    ),
    "together": Key(ListOf(Scalar(Name)), False, msg("affinity: groups that run on the same node")),
    "apart": Key(ListOf(Scalar(Name)), False, msg("anti-affinity: groups that never run on the same node")),
    "after": Key(ListOf(Scalar(Name)), False, msg("ordering: groups that start before this group and stop after it")),
    "failback": Key(Scalar(Failback), False, msg("when the group returns to a preferred node"), "manual"),
    "start": Key(Scalar(StartMode), False, msg("whether the group starts automatically"), "automatic"),
}


def expand_any_nodes(top: ParsedSection) -> None:
    """Replace `nodes: any` by the list of all nodes, so that the other checks always see a list."""
    for _, spec in top.record("groups").records():
        if spec.value("nodes") == ():
            found = spec["nodes"]
            names = top.record("nodes").names
            spec["nodes"] = found._replace(value=tuple(found._replace(value=name) for name in names))
            spec.setdefault("place", found._replace(value="spread"))


def check(top: ParsedSection, report: ProblemCollector) -> None:
    groups = top.record("groups")
    for name, spec in groups.records():
        for key in _RELATIONS:
            _check_names(name, key, spec.value(key, ()), groups, report)
        _check_manual_nodes(name, spec, report)
        if spec.value("failback", "manual") != "manual" and spec.value("place", "order") != "order":
            report.say(
                spec["failback"].mark,
                msg(
                    "group {group} has no preferred node to fail back to with place: {policy}",
                    group=name,
                    policy=spec.value("place"),
                ),
                msg("write 'place: order'; or remove failback, and use 'sundog balance'"),
            )
    _check_units(top, report)
    try:
        TopologicalSorter({name: _related_groups(name, "after", groups) for name in groups}).prepare()
    except CycleError as error:
        cycle = error.args[1][::-1]
        report.say(
            groups.record(cycle[0])["after"].mark,
            msg(
                "ordering cycle, so none of these groups can start: {cycle}",
                cycle=join(msg_in("between the members of a cycle", " after "), cycle),
            ),
            msg("remove one of these rules"),
        )
    for bundle in dict.fromkeys(
        _affinity_sets({name: _related_groups(name, "together", groups) for name in groups}).values()
    ):
        _check_affinity_set(bundle, top, report)


def _check_manual_nodes(group: str, spec: ParsedSection, report: ProblemCollector) -> None:
    nodes = {item.value for item in spec.value("nodes", ())}
    manual = spec.value("manual_nodes", ()) if nodes else ()
    for node, mark, _ in manual:
        if node not in nodes:
            report.say(
                mark,
                msg("{node} is not among the nodes of group {group}", node=node, group=group),
                msg("list it under 'nodes' as well"),
            )
    if manual and nodes <= {item.value for item in manual}:
        report.say(
            spec["manual_nodes"].mark,
            msg("every node of group {group} is in manual_nodes", group=group),
            msg("leave out the node on which it normally runs"),
        )


def _related_groups(group: str, key: str, groups: ParsedSection) -> list[str]:
    return [
        str(item.value) for item in groups.record(group).value(key, ()) if item.value in groups and item.value != group
    ]


def _check_names(
    group: str, key: str, named: Iterable[LocatedValue], groups: ParsedSection, report: ProblemCollector
) -> None:
    for name, mark, _ in named:
        if name == group:
            report.say(mark, msg("groups.{group}.{key} names the group itself", group=group, key=key), msg("remove it"))
        elif name not in groups.names:
            near = closest_match(name, groups.names)
            report.say(
                mark,
                msg("groups.{group}.{key}: there is no group {other}", group=group, key=key, other=quoted(name)),
                msg("did you mean '{near}'?", near=near) if near else msg("name a group of this file"),
            )


def _check_units(top: ParsedSection, report: ProblemCollector) -> None:
    """Check that each unit is always a size or always a number. A unit that some nodes lack is probably misspelt."""
    capacities = {name: spec.record("capacity") for name, spec in top.record("nodes").records()}
    uses = [spec.record("uses") for _, spec in top.record("groups").records()]
    sized = {"memory": True, "cpu": False}
    for record in (*capacities.values(), *uses):
        for unit, (amount, mark, _) in record.items():
            if amount.number and sized.setdefault(unit, amount.is_size) != amount.is_size:
                report.say(
                    mark,
                    msg("{unit} is a size, and {amount} is not", unit=unit, amount=quoted(amount))
                    if sized[unit]
                    else msg("{unit} is a plain number, and {amount} is not", unit=unit, amount=quoted(amount)),
                    msg("write it like {example}", example="8G" if sized[unit] else "4"),
                )
    known = [unit for record in capacities.values() for unit in record.names]
    for unit, found in {unit: found for record in reversed(uses) for unit, found in record.items()}.items():
        unlimited = [node for node, record in capacities.items() if unit not in record.names]
        if known and unlimited:
            near = "" if unit in known else closest_match(unit, known)
            report.say(
                found.key,
                msg("{unit} has no limit on {unlimited}", unit=unit, unlimited=", ".join(unlimited)),
                msg("did you mean '{near}'?", near=near)
                if near
                else msg("add {unit} to the capacity there; 0 for none", unit=unit),
                WARNING,
            )


def _check_affinity_set(bundle: Sequence[str], top: ParsedSection, report: ProblemCollector) -> None:
    """Check that a set of groups with affinity, or a single group, has a common node with enough capacity."""
    specs = [top.record("groups").record(name) for name in bundle]
    uses: dict[str, float] = {}
    for name, spec in zip(bundle, specs):
        for unit, amount in amounts(spec.record("uses")).items():
            uses[unit] = round(uses.get(unit, 0.0) + amount, 3)
        for other, mark, _ in spec.value("apart", ()):
            if other in bundle and other != name:
                report.say(
                    mark,
                    msg("groups {group} and {other} are both together and apart", group=name, other=other),
                    msg("remove one of the two"),
                )
    if (len(bundle) == 1 and not uses) or any("nodes" not in spec for spec in specs):
        return
    common = sorted(set.intersection(*({str(node_name.value) for node_name in spec.value("nodes")} for spec in specs)))
    fitting = [
        node
        for node in common
        if all(
            uses.get(unit, 0.0) <= amount.number
            for unit, (amount, _, _) in top.record("nodes").record(node).record("capacity").items()
        )
    ]
    mark = next(spec[key].mark for key in ("together", "uses") for spec in specs if key in spec)
    subject = msg("group {bundle}", bundle=join(msg(" together with "), bundle))
    if not common:
        report.say(
            mark, msg("{subject}: they have no node in common", subject=subject), msg("give them the same nodes")
        )
    elif not fitting:
        report.say(
            mark,
            msg("{subject} needs more capacity than any of its nodes has", subject=subject),
            msg("correct its 'uses', or the nodes' 'capacity'"),
        )
    elif len(fitting) == 1 and all(len(spec.value("nodes")) > 1 for spec in specs):
        report.say(
            mark,
            msg("{subject} fits on {node} only and cannot fail over", subject=subject, node=fitting[0]),
            msg("give it another node"),
            WARNING,
        )


def amounts(record: ParsedSection) -> dict[str, float]:
    return {unit: found.value.number for unit, found in record.items()}


def build(spec: ParsedSection) -> Rules:
    """Build a group's rules as they are written. `resolve_rules` adds the effects of other groups' rules."""
    together, apart, after = (
        tuple(dict.fromkeys(str(item.value) for item in spec.value(key, ()))) for key in _RELATIONS
    )
    uses = {unit: amount for unit, amount in amounts(spec.record("uses")).items() if amount}
    return Rules(
        str(spec.value("place", Rules.place)),
        uses,
        spec.value("priority", 0),
        together,
        apart,
        after,
        str(spec.value("start", Rules.start)),
    )


def with_node_sites(cluster: Cluster) -> Cluster:
    """Return the cluster with `Group.node_sites` set for each group that changes its site only on request."""
    if not cluster.sites or cluster.site_failover != "manual":
        return cluster
    sites = {name: node.site for name, node in cluster.nodes.items()}
    groups = {
        name: replace(group, node_sites=sites) if len({sites[node] for node in group.nodes}) > 1 else group
        for name, group in cluster.groups.items()
    }
    return replace(cluster, groups=groups)


def resolve_rules(groups: Mapping[str, Group]) -> dict[str, Group]:
    """Return the groups, each with the effects of the other groups' rules added to its own."""
    bundles = _affinity_sets({name: group.rules.together for name, group in groups.items()})
    apart = _reverse_edges({name: group.rules.apart for name, group in groups.items()})
    after = {name: group.rules.after for name, group in groups.items()}
    before = _reverse_edges(after)
    priorities = _inherited_priorities(groups, bundles)
    depth: dict[str, int] = {}
    for name in TopologicalSorter(after).static_order():
        depth[name] = max((depth[other] + 1 for other in after[name]), default=0)
    result = {}
    for name, group in groups.items():
        # Only one group of an affinity set may fail back. Two that prefer different nodes would pull each other back
        # and forth.
        keeps_failback = (
            next((partner for partner in bundles[name] if groups[partner].failback != "manual"), name) == name
        )
        result[name] = replace(
            group,
            failback=group.failback if keeps_failback else "manual",
            rules=replace(
                group.rules,
                together=tuple(partner for partner in bundles[name] if partner != name),
                priority=priorities[name],
                apart=tuple(sorted({*group.rules.apart, *apart[name]})),
                before=tuple(before[name]),
                depth=depth[name],
            ),
        )
    return shared_pools.link_groups(result)


def _reverse_edges(edges: Mapping[str, Sequence[str]]) -> dict[str, list[str]]:
    reverse: dict[str, list[str]] = {name: [] for name in edges}
    for name, others in edges.items():
        for other in others:
            reverse[other].append(name)
    return reverse


def _affinity_sets(together: Mapping[str, Sequence[str]]) -> dict[str, tuple[str, ...]]:
    """Return for each group the sorted names of all groups that must share its node, including itself."""
    sets: dict[str, tuple[str, ...]] = {name: (name,) for name in together}
    for name, others in together.items():
        joined = tuple(sorted({member for group in (name, *others) for member in sets[group]}))
        sets.update(dict.fromkeys(joined, joined))
    return sets


def _inherited_priorities(groups: Mapping[str, Group], bundles: Mapping[str, Sequence[str]]) -> dict[str, int]:
    """Return each group's effective priority.

    A group passes its priority to the groups that it needs, so it never displaces them.
    """
    priorities: dict[str, int] = {}
    for group in sorted(groups.values(), key=lambda group: -group.rules.priority):
        todo = [group.name]
        while todo:
            name = todo.pop()
            if name not in priorities:
                priorities[name] = group.rules.priority
                todo += [*bundles[name], *groups[name].rules.after]
    return priorities

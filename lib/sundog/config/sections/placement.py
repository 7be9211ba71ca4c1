"""The keys that say where groups run: nodes, capacity, priority, relations between groups, failback, start."""

import re
from dataclasses import replace
from graphlib import CycleError, TopologicalSorter
from typing import Iterable, Mapping, Sequence

from sundog.config.fields import BYTES, Field, Name, Size, Word, quoted
from sundog.config.model import Cluster, Group, Rules
from sundog.config.problems import WARNING
from sundog.config.shape import Found, Integer, Key, ListOf, ListOrWord, Named, Record, Report, Scalar, nearest

_NUMBER = re.compile(r"[0-9]{1,6}(\.[0-9]{1,3})?")
_WINDOW = re.compile(r"([01]?[0-9]|2[0-3]):([0-5][0-9]) ?[-–] ?([01]?[0-9]|2[0-3]|24(?=:00)):([0-5][0-9])")
_RELATIONS = ("together", "apart", "after")


class Amount(Field):
    """A size, or a plain number below a million."""

    kind = "an amount"
    example = "8G, 4 or 0.5"

    @classmethod
    def objection(cls, text: str) -> str:
        if _NUMBER.fullmatch(text):
            return ""
        return Size.objection(text) if text[-1:].isalpha() else "it is no number from 0 to 999999.999"

    @property
    def is_size(self) -> bool:
        return self[-1].isalpha()

    @property
    def number(self) -> float:
        return float(Size(self).bytes if self.is_size else self)


def written(amount: float) -> str:
    """An amount as the configuration has it. Only sizes reach a million."""
    unit = next((unit for unit in "PTGM" if amount >= BYTES[unit]), "")
    return f"{amount / BYTES[unit]:.4g}{unit}" if unit else f"{amount:g}"


class Failback(Field):
    kind = "manual, automatic or a window of the day"
    example = "manual, automatic or 02:00-04:00"

    @classmethod
    def objection(cls, text: str) -> str:
        if text in ("manual", "automatic"):
            return ""
        if not _WINDOW.fullmatch(text):
            return "it is not known"
        return "it ends when it begins" if len(set(_minutes(text))) == 1 else ""


def _minutes(window: str) -> tuple[int, int]:
    hour, minute, last_hour, last_minute = map(int, re.findall("[0-9]+", window))
    return 60 * hour + minute, 60 * last_hour + last_minute


def window_is_open(failback: str, minute: int) -> bool:
    """Is this `failback` a window that has this minute of the day? A window may span midnight."""
    if not _WINDOW.fullmatch(failback):
        return False
    begin, end = _minutes(failback)
    return begin <= minute < end if begin < end else not end <= minute < begin


class Place(Word):
    allowed = ("order", "spread", "ready")


class Start(Word):
    allowed = ("automatic", "manual")


AMOUNTS = Named(Scalar(Amount))
KEYS = {
    "nodes": Key(ListOrWord(Scalar(Name), 1, "any"), True, "where it may run, in order of preference; or any"),
    "place": Key(Scalar(Place), False, "how its node is chosen", "order; spread with nodes: any"),
    "uses": Key(AMOUNTS, False, "what it takes of a node's capacity", "nothing"),
    "priority": Key(Integer(0, 1000), False, "the higher one runs when not all groups fit", "0"),
    "together": Key(ListOf(Scalar(Name)), False, "groups that run on the same node"),
    "apart": Key(ListOf(Scalar(Name)), False, "groups that never run on the same node"),
    "after": Key(ListOf(Scalar(Name)), False, "groups that start before it and stop after it"),
    "failback": Key(Scalar(Failback), False, "when it goes back to a node that it prefers", "manual"),
    "start": Key(Scalar(Start), False, "whether it starts by itself", "automatic"),
}


def expand(top: Record) -> None:
    """Write out `nodes: any`, so that every other check finds a list."""
    for _, spec in top.record("groups").records():
        if spec.value("nodes") == ():
            found = spec["nodes"]
            names = top.record("nodes").names
            spec["nodes"] = found._replace(value=tuple(found._replace(value=name) for name in names))
            spec.setdefault("place", found._replace(value="spread"))


def check(top: Record, report: Report) -> None:
    groups = top.record("groups")
    for name, spec in groups.records():
        for key in _RELATIONS:
            _check_names(name, key, spec.value(key, ()), groups, report)
        if spec.value("failback", "manual") != "manual" and spec.value("place", "order") != "order":
            report.say(
                spec["failback"].mark,
                f"group {name} has no preferred node to go back to with place: {spec.value('place')}",
                "write 'place: order'; or remove failback, and use 'sundog balance'",
            )
    _check_units(top, report)
    try:
        TopologicalSorter({name: _named(name, "after", groups) for name in groups}).prepare()
    except CycleError as error:
        cycle = error.args[1][::-1]
        report.say(
            groups.record(cycle[0])["after"].mark,
            f"none of these can start: {' after '.join(cycle)}",
            "remove one of these",
        )
    for bundle in dict.fromkeys(_bundles({name: _named(name, "together", groups) for name in groups}).values()):
        _check_bundle(bundle, top, report)


def _named(group: str, key: str, groups: Record) -> list[str]:
    return [str(one.value) for one in groups.record(group).value(key, ()) if one.value in groups and one.value != group]


def _check_names(group: str, key: str, named: Iterable[Found], groups: Record, report: Report) -> None:
    for name, mark, _ in named:
        if name == group:
            report.say(mark, f"groups.{group}.{key} names the group itself", "remove it")
        elif name not in groups.names:
            near = nearest(name, groups.names)
            report.say(
                mark,
                f"groups.{group}.{key}: there is no group {quoted(name)}",
                f"did you mean '{near}'?" if near else "name a group of this file",
            )


def _check_units(top: Record, report: Report) -> None:
    """A unit is a size everywhere or a number everywhere. One that only some nodes have is probably misspelt."""
    capacities = {name: spec.record("capacity") for name, spec in top.record("nodes").records()}
    uses = [spec.record("uses") for _, spec in top.record("groups").records()]
    sized = {"memory": True, "cpu": False}
    for record in (*capacities.values(), *uses):
        for unit, (amount, mark, _) in record.items():
            if amount.number and sized.setdefault(unit, amount.is_size) != amount.is_size:
                report.say(
                    mark,
                    f"{unit} is {'a size' if sized[unit] else 'a plain number'}, and {quoted(amount)} is not",
                    f"write it like {'8G' if sized[unit] else '4'}",
                )
    known = [unit for record in capacities.values() for unit in record.names]
    for unit, found in {unit: found for record in reversed(uses) for unit, found in record.items()}.items():
        unlimited = [node for node, record in capacities.items() if unit not in record.names]
        if known and unlimited:
            near = "" if unit in known else nearest(unit, known)
            report.say(
                found.key,
                f"{unit} has no limit on {', '.join(unlimited)}",
                f"did you mean '{near}'?" if near else f"add {unit} to the capacity there; 0 for none",
                WARNING,
            )


def _check_bundle(bundle: Sequence[str], top: Record, report: Report) -> None:
    """Groups that run together, or a single one, need a node that all may use and that holds them."""
    specs = [top.record("groups").record(name) for name in bundle]
    uses: dict[str, float] = {}
    for name, spec in zip(bundle, specs):
        for unit, amount in amounts(spec.record("uses")).items():
            uses[unit] = round(uses.get(unit, 0.0) + amount, 3)
        for other, mark, _ in spec.value("apart", ()):
            if other in bundle and other != name:
                report.say(mark, f"groups {name} and {other} are both together and apart", "remove one of the two")
    if (len(bundle) == 1 and not uses) or any("nodes" not in spec for spec in specs):
        return
    common = sorted(set.intersection(*({str(one.value) for one in spec.value("nodes")} for spec in specs)))
    fitting = [
        node
        for node in common
        if all(
            uses.get(unit, 0.0) <= amount.number
            for unit, (amount, _, _) in top.record("nodes").record(node).record("capacity").items()
        )
    ]
    mark = next(spec[key].mark for key in ("together", "uses") for spec in specs if key in spec)
    who = f"group {' together with '.join(bundle)}"
    if not common:
        report.say(mark, f"{who}: they have no node in common", "give them the same nodes")
    elif not fitting:
        report.say(mark, f"{who} uses more than any of its nodes has", "correct its uses, or their capacity")
    elif len(fitting) == 1 and all(len(spec.value("nodes")) > 1 for spec in specs):
        report.say(mark, f"{who} fits on {fitting[0]} only and cannot fail over", "give it another node", WARNING)


def amounts(record: Record) -> dict[str, float]:
    return {unit: found.value.number for unit, found in record.items()}


def build(spec: Record) -> Rules:
    """A group's rules as written; `resolved` completes them."""
    together, apart, after = (tuple(dict.fromkeys(str(one.value) for one in spec.value(key, ()))) for key in _RELATIONS)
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


def has_rules(cluster: Cluster) -> bool:
    """Does it use placement keys that the first release cannot read?"""
    return any(node.capacity for node in cluster.nodes.values()) or any(
        group.rules != Rules() or _WINDOW.fullmatch(group.failback) for group in cluster.groups.values()
    )


def resolved(groups: Mapping[str, Group]) -> dict[str, Group]:
    """The groups with what the rules of each imply for the others."""
    bundles = _bundles({name: group.rules.together for name, group in groups.items()})
    apart = _reversed({name: group.rules.apart for name, group in groups.items()})
    after = {name: group.rules.after for name, group in groups.items()}
    before = _reversed(after)
    priorities = _inherited(groups, bundles)
    depth: dict[str, int] = {}
    for name in TopologicalSorter(after).static_order():
        depth[name] = max((depth[other] + 1 for other in after[name]), default=0)
    found = {}
    for name, group in groups.items():
        # Two partners that fail back to different nodes would pull each other to and fro.
        leads = next((one for one in bundles[name] if groups[one].failback != "manual"), name) == name
        found[name] = replace(
            group,
            failback=group.failback if leads else "manual",
            rules=replace(
                group.rules,
                together=tuple(one for one in bundles[name] if one != name),
                priority=priorities[name],
                apart=tuple(sorted({*group.rules.apart, *apart[name]})),
                before=tuple(before[name]),
                depth=depth[name],
            ),
        )
    return found


def _reversed(edges: Mapping[str, Sequence[str]]) -> dict[str, list[str]]:
    found: dict[str, list[str]] = {name: [] for name in edges}
    for name, others in edges.items():
        for other in others:
            found[other].append(name)
    return found


def _bundles(together: Mapping[str, Sequence[str]]) -> dict[str, tuple[str, ...]]:
    """Group -> all groups that share its node, itself too, by name."""
    found: dict[str, tuple[str, ...]] = {name: (name,) for name in together}
    for name, others in together.items():
        joined = tuple(sorted({member for one in (name, *others) for member in found[one]}))
        found.update(dict.fromkeys(joined, joined))
    return found


def _inherited(groups: Mapping[str, Group], bundles: Mapping[str, Sequence[str]]) -> dict[str, int]:
    """A group passes its priority on to those that it needs, so that it never displaces them."""
    found: dict[str, int] = {}
    for group in sorted(groups.values(), key=lambda group: -group.rules.priority):
        todo = [group.name]
        while todo:
            name = todo.pop()
            if name not in found:
                found[name] = group.rules.priority
                todo += [*bundles[name], *groups[name].rules.after]
    return found

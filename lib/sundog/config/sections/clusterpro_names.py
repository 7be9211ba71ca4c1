"""The section `clusterpro`: the names and types that the objects of an imported cluster had under CLUSTERPRO.

The clp commands and the CLP_* variables use these names. They do not affect what runs, so an entry for an object that
has since been removed is only a warning.
"""

from collections.abc import Collection, Mapping

from sundog.config.fields import Field, Name, quoted
from sundog.config.model import ClusterproNames, FormerName
from sundog.config.schema_shapes import Integer, Key, ListOf, ParsedSection, ProblemCollector, Scalar, Section
from sundog.config.validation_errors import WARNING
from sundog.messages import msg

#: Each list of the section, and the key with which its entries refer to Sundog's objects.
_TARGET_KEYS = {
    "servers": "node",
    "heartbeats": "link",
    "groups": "group",
    "resources": "resource",
    "monitors": "checks",
}


class ClusterproName(Field):
    kind = msg("a CLUSTERPRO name")
    example = "failover1"

    @classmethod
    def objection(cls, text: str) -> str:
        return super().objection(text) or (msg("it is longer than 255 characters") if len(text) > 255 else "")


class PartName(Field):
    """A resource or monitor of a group, or a host monitor."""

    kind = msg("the name of a resource or monitor")
    example = msg("db.server, or a host monitor's name")

    @classmethod
    def objection(cls, text: str) -> str:
        return next(filter(None, map(Name.objection, text.split(".", 1))), "")


def _entries(**keys: Key) -> Key:
    return Key(ListOf(Section({"name": Key(Scalar(ClusterproName), True), **keys, "comment": Key(Scalar(Field))})))


_TYPE = Key(Scalar(Name), True)
SECTION = Section(
    {
        "cluster": Key(Scalar(ClusterproName)),
        "servers": _entries(node=Key(Scalar(Name), True), priority=Key(Integer(0, 999))),
        "heartbeats": _entries(type=_TYPE, link=Key(Scalar(Name))),
        "groups": _entries(group=Key(Scalar(Name), True)),
        "resources": _entries(type=_TYPE, resource=Key(Scalar(PartName), True)),
        "monitors": _entries(type=_TYPE, checks=Key(ListOf(Scalar(PartName)))),
    }
)


def check(top: ParsedSection, report: ProblemCollector) -> None:
    """Check that no name occurs twice in a list, and warn of entries for objects that do not exist."""
    existing = _existing_objects(top) if "clusterpro" in top else {}
    for kind, objects in existing.items():
        seen = set()
        for entry, mark, _ in top.record("clusterpro").value(kind, ()):
            name = entry.value("name")
            if name is not None and name in seen:
                report.say(
                    mark,
                    msg("clusterpro.{kind} has {name} twice", kind=kind, name=quoted(name)),
                    msg("keep one of them"),
                )
            seen.add(name)
            for target in _targets(entry, kind):
                if target not in objects:
                    problem = msg(
                        "clusterpro.{kind} refers to {target}, which does not exist", kind=kind, target=target
                    )
                    report.say(mark, problem, msg("correct the entry, or remove it"), WARNING)


def _existing_objects(top: ParsedSection) -> Mapping[str, Collection[str]]:
    def parts(key: str) -> set[str]:
        return {f"{group}.{name}" for group, spec in top.record("groups").records() for name in spec.record(key).names}

    return {
        "servers": top.record("nodes").names,
        "heartbeats": {*top.record("links").names, *top.record("quorum").record("holders").names},
        "groups": top.record("groups").names,
        "resources": parts("resources"),
        "monitors": {*parts("resources"), *parts("monitors"), *top.record("monitors").names},
    }


def _targets(entry: ParsedSection, kind: str) -> tuple[str, ...]:
    value = entry.value(_TARGET_KEYS[kind], ())
    return tuple(str(found.value) for found in value) if isinstance(value, tuple) else (str(value),)


def build(section: ParsedSection) -> ClusterproNames:
    def names(kind: str) -> tuple[FormerName, ...]:
        entries = [found.value for found in section.value(kind, ())]
        ranked = sorted(enumerate(entries), key=lambda item: item[1].value("priority", item[0]))
        return tuple(
            FormerName(
                str(entry.value("name")),
                _targets(entry, kind),
                str(entry.value("type", "")),
                str(entry.value("comment", "")),
            )
            for _, entry in ranked
        )

    return ClusterproNames(str(section.value("cluster", "")), **{kind: names(kind) for kind in _TARGET_KEYS})

"""`mode: single`: one host without links, quorum devices or fence devices. Its node is named after the cluster."""

from dataclasses import replace

from yaml.nodes import MappingNode, Node

from sundog.config.fields import Word
from sundog.config.shape import Found, Named, Record, Report, Section

SINGLE = "single"
OF_CLUSTERS = ("nodes", "links", "quorum", "ledger", "zookeeper", "fence", "on_double_owner")


class Mode(Word):
    allowed = ("cluster", SINGLE)


def shape_for(tree: Node, top: Section) -> Section:
    """Return the shape `top`, with nodes and links made optional if the file sets `mode: single`."""
    if not isinstance(tree, MappingNode) or ("mode", SINGLE) not in [
        (key.value, value.value) for key, value in tree.value
    ]:
        return top
    groups = top.keys["groups"]
    assert isinstance(groups.shape, Named) and isinstance(groups.shape.item, Section)
    groups = replace(groups, shape=replace(groups.shape, item=_relaxed(groups.shape.item)))
    return _relaxed(replace(top, keys={**top.keys, "groups": groups}))


def _relaxed(section: Section) -> Section:
    return replace(
        section,
        keys={name: replace(key, required=False) if name in OF_CLUSTERS else key for name, key in section.keys.items()},
    )


def is_on(top: Record) -> bool:
    return bool(top.value("mode") == SINGLE)


def complete(top: Record, report: Report) -> None:
    """In single mode, reject the cluster-only keys and add the one node, so that all other checks apply unchanged."""
    if not is_on(top):
        return
    groups = [group for _, group in top.record("groups").records()]
    for record, key in [*((top, key) for key in OF_CLUSTERS), *((group, "nodes") for group in groups)]:
        if key in record.names:
            report.say(
                record.names.pop(key),
                f"'{key}' has no meaning in single mode, which has one host",
                "remove it, or remove 'mode: single'",
            )
            record.pop(key, None)
    name = top.value("cluster", SINGLE)
    mark = top["mode"].mark
    node = Record(mark)
    nodes = Record(mark)
    for record, key, value in (
        (node, "addresses", ()),
        (nodes, str(name), node),
        (top, "nodes", nodes),
        *((group, "nodes", (Found(name, mark, mark),)) for group in groups),
    ):
        record[key] = Found(value, mark, mark)
        record.names[key] = mark

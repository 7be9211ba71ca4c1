"""`mode: single`: one host without links, quorum devices or fence devices. Its node is named after the cluster."""

from dataclasses import replace

from yaml.nodes import MappingNode, Node

from sundog.config.fields import Word
from sundog.config.schema_shapes import LocatedValue, Named, ParsedSection, ProblemCollector, Section
from sundog.messages import msg

SINGLE = "single"
CLUSTER_ONLY_KEYS = (
    "nodes",
    "links",
    "quorum",
    "ledger",
    "zookeeper",
    "fence",
    "on_double_owner",
    "unfenced_vms",
    "no_tie_breaker",
    "site_failover",
    "silent_site",
)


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
    groups = replace(groups, shape=replace(groups.shape, item=_without_cluster_requirements(groups.shape.item)))
    return _without_cluster_requirements(replace(top, keys={**top.keys, "groups": groups}))


def _without_cluster_requirements(section: Section) -> Section:
    return replace(
        section,
        keys={
            name: replace(key, required=False) if name in CLUSTER_ONLY_KEYS else key
            for name, key in section.keys.items()
        },
    )


def is_single_mode(top: ParsedSection) -> bool:
    return bool(top.value("mode") == SINGLE)


def add_implicit_node(top: ParsedSection, report: ProblemCollector) -> None:
    """In single mode, reject the cluster-only keys and add the one node, so that all other checks apply unchanged."""
    if not is_single_mode(top):
        return
    groups = [group for _, group in top.record("groups").records()]
    for record, key in [*((top, key) for key in CLUSTER_ONLY_KEYS), *((group, "nodes") for group in groups)]:
        if key in record.names:
            report.say(
                record.names.pop(key),
                msg("'{key}' has no meaning in single mode, which has one host", key=key),
                msg("remove it, or remove 'mode: single'"),
            )
            record.pop(key, None)
    name = top.value("cluster", SINGLE)
    mark = top["mode"].mark
    node = ParsedSection(mark)
    nodes = ParsedSection(mark)
    for record, key, value in (
        (node, "addresses", ()),
        (nodes, str(name), node),
        (top, "nodes", nodes),
        *((group, "nodes", (LocatedValue(name, mark, mark),)) for group in groups),
    ):
        record[key] = LocatedValue(value, mark, mark)
        record.names[key] = mark

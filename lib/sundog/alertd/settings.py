"""Reads the parts of the active cluster.yaml that alertd uses.

The coordinator has validated the file. To do that again, alertd would have to load every section and every type.
"""

from yaml.nodes import MappingNode, Node, SequenceNode

from sundog.config.fields import Name
from sundog.config.model import Cluster, Group
from sundog.config.plugin_sections import PluginSections
from sundog.config.schema_shapes import TOP, Key, Named, ProblemCollector, Scalar, Section, Typed
from sundog.config.sections import alerts
from sundog.config.validation_errors import ConfigError
from sundog.config.yaml_parser import compose
from sundog.kinds import ALERTS


def parse_alert_settings(text: str, file_name: str, previous: Cluster | None = None) -> Cluster | None:
    """Return a cluster that has only its name, its alerts and the nodes of its groups; None if those are invalid.

    The result is `previous` if the text cannot be parsed at all. No coordinator has accepted such a file.
    """
    try:
        tree = compose(text, file_name)
    except ConfigError:
        return previous
    if not isinstance(tree, MappingNode):
        return previous
    sections = _entries(tree)
    keys = {
        "cluster": Key(Scalar(Name), required=True),
        "alerts": Key(Named(Typed(PluginSections(ALERTS, lambda _: alerts.KEYS)))),
    }
    tree.value = [(key, value) for key, value in tree.value if str(key.value) in keys]
    report = ProblemCollector(file_name, dict, in_force=True)
    top = Section(keys).read(tree, report, TOP)
    if top is not None:
        alerts.check(top, report, checks_groups=False)
    if top is None or report.failed:
        return None
    name = str(top.value("cluster"))
    all_nodes = tuple(_entries(sections.get("nodes"))) or (name,)  # a single host is named after its cluster
    groups = {
        group: Group(group, _listed_nodes(section) or all_nodes, ())
        for group, section in _entries(sections.get("groups")).items()
    }
    return Cluster(name, "", {}, {}, groups, alerts=alerts.build(top.record("alerts")))


def _entries(mapping: Node | None) -> dict[str, Node]:
    return {str(key.value): value for key, value in mapping.value} if isinstance(mapping, MappingNode) else {}


def _listed_nodes(group: Node) -> tuple[str, ...]:
    """Return the nodes that a group names. It names none with `nodes: any`, or in single mode."""
    nodes = _entries(group).get("nodes")
    return tuple(str(item.value) for item in nodes.value) if isinstance(nodes, SequenceNode) else ()

"""Adds or removes a node or a quorum device in the text of a configuration, with config/yaml_editor.py.

The text must be one that config.load reads without errors. The caller loads the result again before it uses it.
"""

from functools import reduce
from typing import Any

from sundog.config.yaml_editor import CannotEdit as CannotEdit
from sundog.config.yaml_editor import Change, parse_root, value_of, with_new_entry, with_value, with_values
from sundog.messages import msg

_HOLDERS = ("quorum", "holders")


def with_quorum_device(text: str, name: str, spec: str) -> str:
    """Return the text with the quorum device `name`. `spec` is its value in YAML's flow style."""
    if "quorum" not in _values(text):
        text = f"{text.rstrip()}\n\nquorum:\n"
    return with_new_entry(text, (*_HOLDERS, name), spec)


def without_quorum_device(text: str, name: str) -> str:
    """Return the text without the quorum device `name`. Raises CannotEdit if there is none."""
    if name not in _section(_values(text), *_HOLDERS):
        raise CannotEdit(
            msg("there is no quorum device {name} in the configuration", name=name),
            msg("'sundog quorum status' lists the voters; to remove a node's vote, set 'votes: 0'"),
        )
    return with_value(text, (*_HOLDERS, name), None)


def with_node(text: str, name: str, spec: str, remark: str = "") -> str:
    """Return the text with the node `name`.

    `spec` is its value in YAML's flow style. `remark` becomes a comment if the node gets its own line.
    """
    if not _node_names(text):
        raise CannotEdit(msg("the configuration has no nodes"), msg("add the section 'nodes' by hand"))
    return with_new_entry(text, ("nodes", name), spec, remark)


def with_node_retired(text: str, name: str) -> str:
    """Return the text in which the node `name` has no vote, and runs no group that another node can run."""
    values = _values(text)
    _require_node(values, name)
    # `nodes_removed_by_step` recognises this step in stored configurations by its words.
    return with_values(text, [(("nodes", name, "votes"), "0"), *_removals_from_groups(values, name)], keep_flow=True)


def without_node(text: str, name: str) -> str:
    """Return the text without the node `name`, its fence devices, serial links and disk paths. Raises CannotEdit."""
    values = _values(text)
    _require_node(values, name)
    paths: list[tuple[str, ...]] = [("nodes", name), ("fence", name), ("protection", "watchdog", "addresses", name)]
    for link in _section(values, "links"):
        if _is_serial_link_of(_section(values, "links", link), name):
            paths.append(("links", link))
        else:
            paths.append(("links", link, "devices", name))
    paths += [(*_HOLDERS, device, "devices", name) for device in _section(values, *_HOLDERS)]
    paths += _standby_entries(values, name)
    removals: list[Change] = [(path, None) for path in paths if path[-1] in _section(values, *path[:-1])]
    return with_values(text, [*removals, *_removals_from_groups(values, name)], keep_flow=True)


def nodes_removed_by_step(before: str, step: str, after: str) -> list[str]:
    """Return the nodes that `after` removes, if `step` is `before` with those nodes `with_node_retired`; else none."""
    staying = _node_names(after)
    removed = [name for name in _node_names(before) if name not in staying]
    choices = dict.fromkeys((tuple(removed), *((name,) for name in removed)))
    # White space is ignored, because version 0.1.0 wrote `step` with slightly different spacing.
    tokens = step.split()
    if tokens == before.split():
        return []
    return removed if any(reduce(with_node_retired, names, before).split() == tokens for names in choices) else []


def _values(text: str) -> dict[str, Any]:
    return _section(value_of(parse_root(text)))


def _section(values: Any, *path: str) -> dict[str, Any]:
    """Return the mapping at `path`, or an empty one if there is none."""
    for key in path:
        values = values.get(key) if isinstance(values, dict) else None
    return values if isinstance(values, dict) else {}


def _node_names(text: str) -> list[str]:
    return list(_section(_values(text), "nodes"))


def _require_node(values: dict[str, Any], name: str) -> None:
    if name not in _section(values, "nodes"):
        raise CannotEdit(msg("there is no node {node} in the configuration", node=name), "sundog node list")


def _node_list(section: dict[str, Any]) -> list[str]:
    nodes = section.get("nodes")
    return nodes if isinstance(nodes, list) else []


def _is_serial_link_of(link: dict[str, Any], name: str) -> bool:
    return link.get("type") == "serial" and name in _node_list(link)


def _standby_entries(values: dict[str, Any], name: str) -> list[tuple[str, ...]]:
    """Return the paths of the replicas' settings for the node, and for its site if no other node is there."""
    sites = {node: _section(values, "nodes", node).get("site") for node in _section(values, "nodes")}
    leaving = {name, sites.pop(name)} - {*sites, *sites.values()}
    paths: list[tuple[str, ...]] = []
    for group in _section(values, "groups"):
        for resource in _section(values, "groups", group, "resources"):
            path = ("groups", group, "resources", resource, "standbys")
            entries = _section(values, *path)
            paths += [path] if entries.keys() <= leaving else [(*path, key) for key in entries if key in leaving]
    return paths


def _removals_from_groups(values: dict[str, Any], name: str) -> list[Change]:
    """Return the changes that take the node out of each group that has other nodes."""
    changes: list[Change] = []
    for group in _section(values, "groups"):
        nodes = _node_list(_section(values, "groups", group))
        if name in nodes and len(nodes) > 1:
            changes.append((("groups", group, "nodes", nodes.index(name)), None))
        manual = _section(values, "groups", group).get("manual_nodes")
        if manual == [name]:
            changes.append((("groups", group, "manual_nodes"), None))
        elif isinstance(manual, list) and name in manual:
            changes.append((("groups", group, "manual_nodes", manual.index(name)), None))
    return changes

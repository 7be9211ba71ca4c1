"""Add or take out a node, or a vote holder, in the text of a configuration; every other character stays as it is.

The text is one that config.load reads without errors. What comes out is read again by the caller before it is used.
"""

from functools import lru_cache, reduce
from typing import Iterator, Optional

from yaml.nodes import MappingNode, Node, SequenceNode

from sundog.config.tree import compose
from sundog.errors import ConfigProblem

Pair = tuple[Node, Node]


class CannotEdit(ConfigProblem):
    """The text is written in a way that is not understood here."""


def with_holder(text: str, name: str, spec: str) -> str:
    """The text with a holder `name` under quorum.holders; `spec` is its value in YAML's flow style."""
    quorum = _child(_root(text), "quorum")
    if quorum is None or not _filled(quorum[1]):
        rest = text if quorum is None else _without(text, _mapping(_root(text)), quorum)
        return f"{rest.rstrip()}\n\nquorum:\n  holders:\n    {name}: {spec}\n"
    holders = _child(quorum[1], "holders")
    if holders is None:
        return _insert(text, _mapping(quorum[1]), f"holders: {{{name}: {spec}}}")
    if not _filled(holders[1]):
        return _replace(text, holders, f"holders: {{{name}: {spec}}}")
    return _insert(text, _mapping(holders[1]), f"{name}: {spec}")


def without_holder(text: str, name: str) -> str:
    """The text without the holder `name`. Raises CannotEdit when it has none."""
    quorum = _child(_root(text), "quorum")
    holders = _child(quorum[1], "holders") if quorum is not None else None
    pair = _child(holders[1], name) if holders is not None else None
    if holders is None or pair is None:
        raise CannotEdit(
            f"there is no vote holder {name} in the configuration",
            "sundog quorum status lists them; a node's vote is taken with 'votes: 0'",
        )
    if len(holders[1].value) == 1:
        return _replace(text, holders, "holders: {}")
    return _without(text, _mapping(holders[1]), pair)


def with_node(text: str, name: str, spec: str, remark: str = "") -> str:
    """The text with a node `name`; `spec` is its value in YAML's flow style, `remark` a comment where there is room."""
    nodes = _child(_root(text), "nodes")
    if nodes is None or not _filled(nodes[1]):
        raise CannotEdit("the configuration has no nodes", "write the section nodes by hand")
    place = _mapping(nodes[1])
    return _insert(text, place, f"{name}: {spec}" + (f"    # {remark}" if remark and not place.flow_style else ""))


def without_work(text: str, name: str) -> str:
    """The text in which the node `name` has no vote, and runs no group that another node can run."""
    text = _out_of_groups(text, name)
    node = _node(text, name)
    votes = _child(node[1], "votes")
    return _insert(text, _mapping(node[1]), "votes: 0") if votes is None else _replace(text, votes, "votes: 0")


def removal_step(before: str, step: str, after: str) -> list[str]:
    """Return the nodes that `after` removes, if `step` is `before` with those nodes `without_work`; else none."""
    staying = _node_names(after)
    going = [name for name in _node_names(before) if name not in staying]
    choices = dict.fromkeys((tuple(going), *((name,) for name in going)))
    return going if step != before and any(reduce(without_work, names, before) == step for names in choices) else []


def _node_names(text: str) -> list[str]:
    nodes = _at(text, ("nodes",))
    return [key.value for key, _ in nodes[1].value] if nodes is not None and _filled(nodes[1]) else []


def without_node(text: str, name: str) -> str:
    """The text without the node `name`: its fence devices, its lines, its paths to shared disks. Raises CannotEdit."""
    _node(text, name)
    text = _out_of_groups(text, name)
    for path in _places(_root(text)):
        place = _at(text, path)
        if place is not None and isinstance(place[1], MappingNode) and _is_line_of(place[1], name):
            parent = _at(text, path[:-1])
            assert parent is not None
            text = _drop(text, parent, path[-1])
        elif place is not None and _child(place[1], name) is not None:
            text = _drop(text, place, name)
    return text


def _places(root: Node) -> list[tuple[str, ...]]:
    """Where a configuration has something for each node; serial lines as a whole."""
    links = _child(root, "links")
    quorum = _child(root, "quorum")
    holders = _child(quorum[1], "holders") if quorum is not None else None
    found: list[tuple[str, ...]] = [("fence",), ("protection", "watchdog", "addresses")]
    for path, section in ((("links",), links), (("quorum", "holders"), holders)):
        for key, _ in section[1].value if section is not None and _filled(section[1]) else ():
            found += [(*path, key.value), (*path, key.value, "devices")]
    return [*found, ("nodes",)]


def _is_line_of(link: Node, name: str) -> bool:
    """Is it a serial line with an end at this node?"""
    kind = _child(link, "type")
    ends = _child(link, "nodes")
    return (
        kind is not None
        and kind[1].value == "serial"
        and ends is not None
        and isinstance(ends[1], SequenceNode)
        and any(end.value == name for end in ends[1].value)
    )


def _at(text: str, path: tuple[str, ...]) -> Optional[Pair]:
    node = _root(text)
    pair = None
    for key in path:
        pair = _child(node, key)
        if pair is None:
            return None
        node = pair[1]
    return pair


def _node(text: str, name: str) -> Pair:
    found = _at(text, ("nodes", name))
    if found is None:
        raise CannotEdit(f"there is no node {name} in the configuration", "sundog node list")
    return found


def _drop(text: str, parent: Pair, name: str) -> str:
    pair = _child(parent[1], name)
    assert pair is not None
    return (
        _replace(text, parent, f"{parent[0].value}: {{}}")
        if len(parent[1].value) == 1
        else _without(text, _mapping(parent[1]), pair)
    )


def _out_of_groups(text: str, name: str) -> str:
    """The text in which no group that has other nodes has this one."""
    kept = []
    done = 0
    for begin, end in _mentions_in_groups(text, name):
        kept.append(text[done:begin])
        done = end
    return "".join((*kept, text[done:]))


def _mentions_in_groups(text: str, name: str) -> Iterator[tuple[int, int]]:
    """Yield the ranges of the text that `_out_of_groups` cuts out, in order."""
    groups = _child(_root(text), "groups")
    for _, group in groups[1].value if groups is not None and _filled(groups[1]) else ():
        nodes = _child(group, "nodes")
        items = nodes[1].value if nodes is not None and isinstance(nodes[1], SequenceNode) else []
        place = next((place for place, one in enumerate(items) if one.value == name), None)
        if nodes is None or place is None or len(items) == 1:
            continue
        begin = items[place].start_mark.index
        end = items[place].end_mark.index
        if not getattr(nodes[1], "flow_style", True):
            yield text.rfind("\n", 0, begin) + 1, _line_end(text, end)
        elif place + 1 < len(items):
            yield begin, items[place + 1].start_mark.index
        else:
            yield items[place - 1].end_mark.index, end


@lru_cache(maxsize=1)  # an edit looks at the same text many times, and a large one takes seconds
def _root(text: str) -> Node:
    return compose(text, "cluster.yaml")


def _child(node: Node, key: str) -> Optional[Pair]:
    pairs: list[Pair] = node.value if isinstance(node, MappingNode) else []
    return next((pair for pair in pairs if pair[0].value == key), None)


def _mapping(node: Node) -> MappingNode:
    assert isinstance(node, MappingNode)
    return node


def _filled(node: Node) -> bool:
    return isinstance(node, MappingNode) and bool(node.value)


def _insert(text: str, mapping: MappingNode, entry: str) -> str:
    """One more entry at the end of a mapping that has some."""
    at = _end(mapping.value[-1][1])
    if mapping.flow_style:
        return f"{text[:at]}, {entry}{text[at:]}"
    column = mapping.value[0][0].start_mark.column
    line_end = _line_end(text, at)
    before = text[:line_end] if text[:line_end].endswith("\n") else text[:line_end] + "\n"
    return f"{before}{' ' * column}{entry}\n{text[line_end:]}"


def _replace(text: str, pair: Pair, entry: str) -> str:
    return text[: pair[0].start_mark.index] + entry + text[_end(pair[1]) :]


def _without(text: str, mapping: MappingNode, pair: Pair) -> str:
    begin = pair[0].start_mark.index
    end = _end(pair[1])
    if not mapping.flow_style:
        return text[: text.rfind("\n", 0, begin) + 1] + text[_line_end(text, end) :]
    place = mapping.value.index(pair)
    if place + 1 < len(mapping.value):
        return text[:begin] + text[mapping.value[place + 1][0].start_mark.index :]
    return text[: _end(mapping.value[place - 1][1])] + text[end:]


def _end(node: Node) -> int:
    """Where the last character of a value is; a block mapping's own mark lies behind the comments that follow it."""
    if isinstance(node, MappingNode) and not node.flow_style and node.value:
        return _end(node.value[-1][1])
    if not isinstance(node.value, str) and not getattr(node, "flow_style", True) and node.value:
        return _end(node.value[-1])
    return int(node.end_mark.index)


def _line_end(text: str, at: int) -> int:
    """The beginning of the line after the one that `at` is in."""
    newline = text.find("\n", at)
    return len(text) if newline < 0 else newline + 1

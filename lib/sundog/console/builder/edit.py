"""Set, remove or rename one entry in the text of a configuration; comments and layout stay as they are.

A path is keys and list indexes from the top. A value is a text, a list or a mapping of values. Each result is read
again, and refused unless it means exactly what was asked for.
"""

import json
import re
from typing import Any, Optional, Sequence, Union

from yaml.nodes import CollectionNode, MappingNode, Node, ScalarNode, SequenceNode

from sundog.config.edit import CannotEdit
from sundog.config.problems import ConfigError
from sundog.config.tree import compose

Step = Union[str, int]
_BARE = re.compile(r"(?!(?:yes|no|on|off|true|false|null)$)(?:-?\d|[a-z/])(?:[\w./@+=% -]*[\w./%])?", re.I | re.A)
_LONGEST_FLOW = 80


def root_of(text: str) -> Node:
    return compose(text, "cluster.yaml")


def value_of(node: Node) -> Any:
    """Every scalar as the text that was written."""
    if isinstance(node, MappingNode):
        return {key.value: value_of(child) for key, child in node.value if isinstance(key, ScalarNode)}
    return [value_of(child) for child in node.value] if isinstance(node, SequenceNode) else node.value


def with_value(text: str, path: Sequence[Step], value: Any) -> str:
    """The text with `value` at `path`; None removes the entry. An index past the end of a list appends."""
    root = root_of(text)
    parent, depth = _deepest(root, path)
    step = path[depth]
    entry = _entry(parent, path[depth])
    if value is None and (entry is None or depth + 1 < len(path)):
        return text
    for missing in reversed(path[depth + 1 :]):
        value = [value] if isinstance(missing, int) else {missing: value}
    if entry is None:
        edited = _appended(text, parent, step, value)
    elif value is not None:
        edited = _replaced(text, parent, entry, value)
    elif len(parent.value) > 1:
        edited = _removed(text, parent, entry)
    elif depth:
        return with_value(text, path[:depth], [] if isinstance(parent, SequenceNode) else {})
    else:
        raise _refusal(path)
    wanted = value_of(root)
    holder = _at(wanted, path[:depth])
    if value is None:
        del holder[step]
    elif entry is None and isinstance(holder, list):
        holder.append(value)
    else:
        holder[step] = value
    return _verified(edited, wanted, path)


def renamed(text: str, path: Sequence[Step], name: str) -> str:
    """The text in which the key at `path` is `name`. What refers to the old name is left for the check to point at."""
    root = root_of(text)
    parent, depth = _deepest(root, path)
    entry = _entry(parent, path[-1])
    if entry is None or depth + 1 < len(path) or not isinstance(parent, MappingNode):
        raise _refusal(path)
    if name != path[-1] and _entry(parent, name):
        raise CannotEdit(f"the name {name} is taken", "choose another")
    wanted = value_of(root)
    holder = _at(wanted, path[:-1])
    holder[name] = holder.pop(path[-1])
    return _verified(text[: entry[0].start_mark.index] + _flow(name) + text[entry[0].end_mark.index :], wanted, path)


def line_of(root: Node, path: Sequence[Step]) -> int:
    """The line of the entry, or of the nearest one above it that exists; from 1."""
    line = 0
    node = root
    for step in path:
        entry = _entry(node, step)
        if entry is None:
            break
        line = entry[0].start_mark.line
        node = entry[1]
    return line + 1


def path_at(node: Node, line: int, column: int) -> list[Step]:
    """The path of the entry that begins last before or at this place; both from 1."""

    def entry(index: int) -> tuple[Node, Node]:
        return tuple(node.value[index]) if isinstance(node, MappingNode) else (node.value[index],) * 2

    # A binary search, because every group of a large file may have a problem.
    begun = 0
    end = len(node.value) if isinstance(node, CollectionNode) else 0
    while begun < end:
        middle = (begun + end) // 2
        mark = entry(middle)[0].start_mark
        begun, end = (middle + 1, end) if (mark.line + 1, mark.column + 1) <= (line, column) else (begun, middle)
    if not begun:
        return []
    head, child = entry(begun - 1)
    return [begun - 1 if head is child else str(head.value), *path_at(child, line, column)]


def _entries(node: Node) -> list[tuple[Node, Node]]:
    """Where each entry begins, and its value: the same node in a list."""
    if isinstance(node, MappingNode):
        return list(node.value)
    return [(item, item) for item in node.value] if isinstance(node, SequenceNode) else []


def _entry(node: Node, step: Step) -> Optional[tuple[Node, Node]]:
    """Of a key that is written twice the last one, as in `value_of`."""
    return next(
        (
            entry
            for index, entry in reversed(list(enumerate(_entries(node))))
            if step == (entry[0].value if isinstance(node, MappingNode) else index)
        ),
        None,
    )


def _deepest(root: Node, path: Sequence[Step]) -> tuple[CollectionNode, int]:
    """The last filled mapping or list on the path, and the index of the step into it."""

    def takes(node: Node, step: Step) -> bool:
        return isinstance(node, SequenceNode if isinstance(step, int) else MappingNode) and bool(node.value)

    if not path or not takes(root, path[0]):
        raise _refusal(path)
    node = root
    depth = 0
    while depth + 1 < len(path):
        entry = _entry(node, path[depth])
        if entry is None or not takes(entry[1], path[depth + 1]):
            break
        node = entry[1]
        depth = depth + 1
    assert isinstance(node, CollectionNode)
    return node, depth


def _appended(text: str, parent: CollectionNode, step: Step, value: Any) -> str:
    end = _end(text, _entries(parent)[-1][1])
    if parent.flow_style:
        return f"{text[:end]}, {'' if isinstance(step, int) else _flow(step) + ': '}{_flow(value)}{text[end:]}"
    first = _entries(parent)[0][0].start_mark
    if isinstance(step, int):
        lines = f"\n{text[first.index - first.column : first.index]}{_flow(value)}"
    else:
        lines = _block({step: value}, first.column)
    at = _line_end(text, end)
    return text[:at] + lines + text[at:]


def _replaced(text: str, parent: CollectionNode, entry: tuple[Node, Node], value: Any) -> str:
    head, old = entry
    begin = old.start_mark.index
    end = _end(text, old)
    if head is old:
        return text[:begin] + _flow(value) + text[end:]
    colon = text.find(":", head.end_mark.index) + 1
    same_line = old.start_mark.line == head.start_mark.line
    # Comments between a key and its old value stay behind the key.
    between = "" if same_line else re.sub(r"\n[ -]*\Z", "", text[colon:begin])
    line_end = _line_end(text, end)
    if not parent.flow_style and not _is_small(value):
        return text[:colon] + between + text[end:line_end] + _block(value, head.start_mark.column + 2) + text[line_end:]
    gap = text[colon:begin] if same_line and begin > colon else " "
    return text[:colon] + gap + _flow(value) + between + text[end:]


def _removed(text: str, parent: CollectionNode, entry: tuple[Node, Node]) -> str:
    entries = _entries(parent)
    index = entries.index(entry)
    begin = entry[0].start_mark.index
    end = _end(text, entry[1])
    line = begin - entry[0].start_mark.column
    after_dash = isinstance(parent, MappingNode) and text[line:begin].strip()
    if not parent.flow_style and not after_dash:
        return text[:line] + text[_line_end(text, end) + 1 :]
    if index + 1 < len(entries):
        gap = text[end : entries[index + 1][0].start_mark.index]
        return text[:begin] + gap.lstrip(", \n") + text[end + len(gap) :]
    before = _end(text, entries[index - 1][1])
    return text[: begin if "#" in text[before:begin] else before] + text[end:]


def _is_small(value: Any) -> bool:
    """Does it read well on one line?"""
    return not isinstance(value, dict) or (
        len(_flow(value)) <= _LONGEST_FLOW and not any(isinstance(child, dict) for child in value.values())
    )


def _flow(value: Any) -> str:
    if isinstance(value, dict):
        return "{" + ", ".join(f"{_flow(key)}: {_flow(child)}" for key, child in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(_flow, value)) + "]"
    return str(value) if _BARE.fullmatch(value) else json.dumps(value, ensure_ascii=not value.isprintable())


def _block(mapping: Any, column: int) -> str:
    return "".join(
        f"\n{' ' * column}{_flow(key)}:" + (f" {_flow(child)}" if _is_small(child) else _block(child, column + 2))
        for key, child in mapping.items()
    )


def _end(text: str, node: Node) -> int:
    """After the last character of a value; the mark of a block lies behind the comments that follow it."""
    if isinstance(node, CollectionNode) and not node.flow_style:
        return _end(text, _entries(node)[-1][1])
    return len(text[: node.end_mark.index].rstrip())


def _line_end(text: str, at: int) -> int:
    return (text + "\n").index("\n", at)


def _at(value: Any, path: Sequence[Step]) -> Any:
    for step in path:
        value = value[step]
    return value


def _verified(text: str, wanted: Any, path: Sequence[Step]) -> str:
    try:
        if value_of(root_of(text)) == wanted:
            return text
    except ConfigError as error:
        raise _refusal(path) from error
    raise _refusal(path)


def _refusal(path: Sequence[Step]) -> CannotEdit:
    return CannotEdit(
        f"{'.'.join(map(str, path))} is written in a way that the form cannot change", "change it in the text"
    )

"""Sets, removes or renames entries in the text of a configuration, and keeps its comments and layout.

A path is a sequence of keys and list indexes from the top. A value is a string, or a list or mapping of values. An edit
finds its entry by the positions that PyYAML records, and replaces only that range of the text. The result is parsed
again, and refused unless it means exactly what was asked for.

New mappings are written in block style. A collection that is written in flow style stays so while it is flat and its
line is short. An edit that would change this unfolds the collections on its path, and keeps their other entries as
they were written.
"""

import json
import re
from collections.abc import Sequence
from functools import lru_cache
from typing import Any, NamedTuple

from yaml.nodes import CollectionNode, MappingNode, Node, ScalarNode, SequenceNode

from sundog.config.validation_errors import ConfigError
from sundog.config.yaml_parser import compose
from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.records import dataclass

Step = str | int
#: A path and its new value. None removes the entry.
Change = tuple[Sequence[Step], Any]
_BARE = re.compile(r"(?!(?:yes|no|on|off|true|false|null)$)(?:-?\d|[a-z/])(?:[\w./@+=% -]*[\w./%])?", re.I | re.A)
_LONGEST_FLOW = 80
_LONGEST_LINE = 120


class Keyword(str):
    """A word that is written without quotes although YAML gives it a meaning, such as `false` for a boolean."""


class CannotEdit(ConfigProblem):
    """The requested change cannot be made in this text."""


class _Splice(NamedTuple):
    """A range of the text and its replacement."""

    begin: int
    end: int
    replacement: str


@dataclass(frozen=True)
class _Verbatim:
    """A value that is YAML text already. The comment is written only if the entry gets its own line."""

    text: str
    comment: str = ""


@lru_cache(maxsize=1)  # An edit reads the same text several times, and parsing a large one takes seconds.
def parse_root(text: str) -> Node:
    """Parse the text. Callers share the result and must not change it. Raises ConfigError."""
    return compose(text, "cluster.yaml")


def value_of(node: Node) -> Any:
    """Return the node as plain lists and dictionaries, with every scalar as the text that was written."""
    if isinstance(node, MappingNode):
        return {key.value: value_of(child) for key, child in node.value if isinstance(key, ScalarNode)}
    return [value_of(child) for child in node.value] if isinstance(node, SequenceNode) else node.value


def with_value(text: str, path: Sequence[Step], value: Any) -> str:
    """Return the text with `value` at `path`; None removes the entry. An index past the end of a list appends."""
    return with_values(text, [(path, value)])


def with_values(text: str, changes: Sequence[Change], keep_flow: bool = False) -> str:
    """Make several changes at once, without parsing the text again for each. Raises CannotEdit.

    No path may lead through the entry of another change, and at most one may end in a given list. With `keep_flow`,
    no collection is unfolded.
    """
    root = parse_root(text)
    wanted = value_of(root)
    splices = []
    changed = set()
    postponed = []
    for path, value in changes:
        parent, _ = _deepest(root, path)
        flow_depth = None if keep_flow else _outermost_flow(root, path)
        # The ranges of neighbouring entries can overlap, so each collection takes one change in a pass. So does a whole
        # value in flow style, because a change may unfold it.
        collection = parent if flow_depth is None else _node_at(root, path[:flow_depth])
        if id(collection) in changed:
            postponed.append((path, value))
            continue
        splice = _plan_change(text, root, wanted, path, value)
        if splice is None:
            continue
        if flow_depth is not None and _needs_unfolding(text, collection, splice, path, value):
            splice = _unfolded(text, root, path, flow_depth, value)
        splices.append(splice)
        changed.add(id(collection))
    if not splices:
        return text
    edited = _verified(_spliced(text, splices), wanted, changes[0][0])
    return with_values(edited, postponed, keep_flow) if postponed else edited


def block_text(values: dict[str, Any]) -> str:
    """Return a whole file in block style."""
    return _block(values, 0).lstrip("\n") + "\n"


def with_new_entry(text: str, path: Sequence[str], flow_text: str, comment: str = "") -> str:
    """Return the text with one more entry at `path`, whose value is `flow_text`, YAML in flow style.

    The result is not verified. The caller must load it, which also reports a duplicate key or a mistake in the value.
    """
    parent, depth = _deepest(parse_root(text), path)
    value = _nested(path[depth + 1 :], _Verbatim(flow_text, comment))
    entry = _entry(parent, path[depth])
    if entry is None or depth + 1 == len(path):
        return _spliced(text, [_appended(text, parent, path[depth], value)])
    return _spliced(text, [_replaced(text, parent, entry, value)])


def with_renames(text: str, keys: Sequence[Change], values: Sequence[Change]) -> str:
    """Return the text with new names for the `keys`, and new texts for the scalar `values`. Raises CannotEdit.

    All paths use the old names.
    """
    root = parse_root(text)
    wanted = value_of(root)
    replaced = []
    for path, value in values:
        _at(wanted, path[:-1])[path[-1]] = value
        replaced.append((_node_at(root, path), value))
    for path, name in sorted(keys, key=lambda change: -len(change[0])):
        parent, depth = _deepest(root, path)
        entry = _entry(parent, path[-1])
        if entry is None or depth + 1 < len(path) or not isinstance(parent, MappingNode):
            raise _refusal(path)
        if name != path[-1] and _entry(parent, name):
            raise CannotEdit(msg("the name {name} is taken", name=name), msg("choose another"))
        container = _at(wanted, path[:-1])
        container[name] = container.pop(path[-1])
        replaced.append((entry[0], name))
    splices = [_Splice(node.start_mark.index, _end(text, node), _flow(name)) for node, name in replaced]
    return _verified(_spliced(text, splices), wanted, keys[0][0])


def line_of(root: Node, path: Sequence[Step]) -> int:
    """Return the line, counted from 1, of the entry or of its nearest existing ancestor."""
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
    """Return the path of the last entry that begins at or before this position. Lines and columns count from 1."""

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


def _plan_change(text: str, root: Node, wanted: Any, path: Sequence[Step], value: Any) -> _Splice | None:
    """Return the splice for one change, or None if there is nothing to do. Makes the same change in `wanted`."""
    parent, depth = _deepest(root, path)
    step = path[depth]
    entry = _entry(parent, step)
    container = _at(wanted, path[:depth])
    if value is None:
        if entry is None or depth + 1 < len(path):
            return None
        if len(parent.value) > 1:
            del container[step]
            return _removed(text, parent, entry)
        if not depth:
            raise _refusal(path)
        return _plan_change(text, root, wanted, path[:depth], [] if isinstance(parent, SequenceNode) else {})
    value = _nested(path[depth + 1 :], value)
    if entry is None and isinstance(container, list):
        container.append(value)
    else:
        container[step] = value
    return _appended(text, parent, step, value) if entry is None else _replaced(text, parent, entry, value)


def _node_at(root: Node, path: Sequence[Step]) -> Node:
    node = root
    for step in path:
        entry = _entry(node, step)
        if entry is None:
            raise _refusal(path)
        node = entry[1]
    return node


def _outermost_flow(root: Node, path: Sequence[Step]) -> int | None:
    """Return the number of steps to the outermost collection in flow style that holds the entry, or None.

    A file that is in flow style as a whole, such as JSON, stays so.
    """
    _, depth = _deepest(root, path)
    for steps in range(depth + 1):
        if getattr(_node_at(root, path[:steps]), "flow_style", False):
            return steps or None
    return None


def _needs_unfolding(text: str, collection: Node, splice: _Splice, path: Sequence[Step], value: Any) -> bool:
    """Return True if the splice would put a mapping into this flow collection, or make its line too long."""
    written = text[collection.start_mark.index : collection.end_mark.index]
    # Comments inside the braces have no place of their own in another layout.
    if value is None or ("\n" in written and "#" in written):
        return False
    _, depth = _deepest(parse_root(text), path)
    growth = len(splice.replacement) - (splice.end - splice.begin)
    length = _line_end(text, splice.end) - text.rfind("\n", 0, splice.begin) - 1 + growth
    return _has_mapping(_nested(path[depth + 1 :], value)) or (growth > 0 and length > _LONGEST_LINE)


def _unfolded(text: str, root: Node, path: Sequence[Step], flow_depth: int, value: Any) -> _Splice:
    """Return the splice that makes the change, and writes the collections on its path in block style."""
    _, depth = _deepest(root, path)

    def unfold(node: Node, steps: int) -> Any:
        entries = _entries(node)
        children: list[Any] = [_Verbatim(text[child.start_mark.index : child.end_mark.index]) for _, child in entries]
        entry = _entry(node, path[steps])
        changed = unfold(entry[1], steps + 1) if entry and steps < depth else _nested(path[steps + 1 :], value)
        if isinstance(node, MappingNode):
            return {**{key.value: child for (key, _), child in zip(entries, children)}, path[steps]: changed}
        index = entries.index(entry) if entry else len(entries)
        return [*children[:index], changed, *children[index + 1 :]]

    parent, _ = _deepest(root, path[:flow_depth])
    outermost = _entry(parent, path[flow_depth - 1])
    assert outermost is not None
    return _replaced(text, parent, outermost, unfold(outermost[1], flow_depth))


def _nested(missing: Sequence[Step], value: Any) -> Any:
    """Wrap the value in the mappings and lists that the text does not have yet."""
    for step in reversed(missing):
        value = [value] if isinstance(step, int) else {step: value}
    return value


def _spliced(text: str, splices: Sequence[_Splice]) -> str:
    pieces = []
    done = 0
    for begin, end, replacement in sorted(splices):
        pieces += [text[done:begin], replacement]
        done = end
    return "".join((*pieces, text[done:]))


def _entries(node: Node) -> list[tuple[Node, Node]]:
    """Return each entry as its first node and its value. In a list, both are the same node."""
    if isinstance(node, MappingNode):
        return list(node.value)
    return [(item, item) for item in node.value] if isinstance(node, SequenceNode) else []


def _entry(node: Node, step: Step) -> tuple[Node, Node] | None:
    """Return the entry for one step, or None. For a duplicate key this is the last entry, as in `value_of`."""
    if isinstance(node, MappingNode):
        return next((entry for entry in reversed(node.value) if entry[0].value == step), None)
    entries = _entries(node)
    return entries[step] if isinstance(step, int) and 0 <= step < len(entries) else None


def _deepest(root: Node, path: Sequence[Step]) -> tuple[CollectionNode, int]:
    """Return the deepest non-empty mapping or list on the path, and the index of the step into it."""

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


def _appended(text: str, parent: CollectionNode, step: Step, value: Any) -> _Splice:
    end = _end(text, _entries(parent)[-1][1])
    if parent.flow_style:
        key = "" if isinstance(step, int) else f"{_flow(step)}: "
        return _Splice(end, end, f", {key}{_flow(value)}")
    first = _entries(parent)[0][0].start_mark
    if isinstance(step, int):
        lines = _block([value], parent.start_mark.column if text[parent.start_mark.index] == "-" else first.column - 2)
    else:
        lines = _block({step: value}, first.column)
    at = _line_end(text, end)
    return _Splice(at, at, lines)


def _replaced(text: str, parent: CollectionNode, entry: tuple[Node, Node], value: Any) -> _Splice:
    head, old = entry
    begin = old.start_mark.index
    end = _end(text, old)
    line_end = _line_end(text, end)
    is_flow = parent.flow_style or _is_small(value)
    if head is old and is_flow:
        return _Splice(begin, end, _flow(value))
    if head is old:
        first, newline, rest = _block(value, old.start_mark.column).lstrip().partition("\n")
        return _Splice(begin, line_end, first + text[end:line_end] + newline + rest)
    colon = text.find(":", head.end_mark.index) + 1
    same_line = old.start_mark.line == head.start_mark.line
    # Comments between a key and its old value stay behind the key.
    between = "" if same_line else re.sub(r"\r?\n[ -]*\Z", "", text[colon:begin])
    if not is_flow:
        return _Splice(colon, line_end, between + text[end:line_end] + _block(value, head.start_mark.column + 2))
    gap = text[colon:begin] if same_line and begin > colon else " "
    return _Splice(colon, end, gap + _flow(value) + between)


def _removed(text: str, parent: CollectionNode, entry: tuple[Node, Node]) -> _Splice:
    entries = _entries(parent)
    index = entries.index(entry)
    begin = entry[0].start_mark.index
    end = _end(text, entry[1])
    line = begin - entry[0].start_mark.column
    after_dash = isinstance(parent, MappingNode) and text[line:begin].strip()
    if not parent.flow_style and not after_dash:
        return _Splice(line, _line_end(text, end) + 1, "")
    if index + 1 < len(entries):
        gap = text[end : entries[index + 1][0].start_mark.index]
        return _Splice(begin, end + len(gap), gap.lstrip(", \r\n"))
    before = _end(text, entries[index - 1][1])
    return _Splice(begin if "#" in text[before:begin] else before, end, "")


def _has_mapping(value: Any) -> bool:
    """Return True if the value is a mapping with entries, or a list that holds one."""
    if isinstance(value, _Verbatim):
        return value.text.startswith("{")
    if isinstance(value, list):
        return any(map(_has_mapping, value))
    return isinstance(value, dict) and bool(value)


def _is_small(value: Any) -> bool:
    """Return True if the value is written on the line of its key: a scalar, or a short list of scalars."""
    if not isinstance(value, (dict, list)):
        return True
    return not _has_mapping(value) and len(_flow(value)) <= _LONGEST_FLOW


def _flow(value: Any) -> str:
    if isinstance(value, _Verbatim):
        return value.text
    if isinstance(value, dict):
        return "{" + ", ".join(f"{_flow(key)}: {_flow(child)}" for key, child in value.items()) + "}"
    if isinstance(value, list):
        return "[" + ", ".join(map(_flow, value)) + "]"
    if isinstance(value, Keyword):
        return str(value)
    return str(value) if _BARE.fullmatch(value) else json.dumps(value, ensure_ascii=not value.isprintable())


def _block(collection: Any, column: int) -> str:
    """Return a mapping or list in block style. Each line is preceded by a newline."""
    indent = "\n" + " " * column
    if isinstance(collection, list):
        items = (_flow(item) if _is_small(item) else _block(item, column + 2).lstrip() for item in collection)
        return "".join(f"{indent}- {item}" for item in items)
    pieces = []
    for key, child in collection.items():
        pieces.append(f"{indent}{_flow(key)}:")
        pieces.append(f" {_flow(child)}" if _is_small(child) else _block(child, column + 2))
        if isinstance(child, _Verbatim) and child.comment:
            pieces.append(f"    # {child.comment}")
    return "".join(pieces)


def _end(text: str, node: Node) -> int:
    """Return the index after a value's last character.

    PyYAML's end mark of a block lies after its trailing comments.
    """
    if isinstance(node, CollectionNode) and not node.flow_style:
        return _end(text, _entries(node)[-1][1])
    end = int(node.end_mark.index)
    while end and text[end - 1].isspace():
        end -= 1
    return end


def _line_end(text: str, at: int) -> int:
    newline = text.find("\n", at)
    return len(text) if newline < 0 else newline


def _at(value: Any, path: Sequence[Step]) -> Any:
    for step in path:
        value = value[step]
    return value


def _verified(text: str, wanted: Any, path: Sequence[Step]) -> str:
    try:
        if value_of(parse_root(text)) == wanted:
            return text
    except ConfigError as error:
        raise _refusal(path) from error
    raise _refusal(path)


def _refusal(path: Sequence[Step]) -> CannotEdit:
    return CannotEdit(
        msg("{path} is written in a way that cannot be edited automatically", path=".".join(map(str, path))),
        msg("edit the YAML text by hand"),
    )

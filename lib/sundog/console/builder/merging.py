"""Merges a draft with the changes that another editor has applied in the meantime.

cluster.yaml is merged by key, so that changes to different fields never conflict, also on the same line. The text of
the result begins as a merge by line, which keeps the layout of both sides; its values are then corrected to those of
the merge by key. Other files, and a cluster.yaml that is not valid YAML, are merged by line only.

A conflict is a field or a range of lines that both sides have changed differently. A choice is a conflict with the key
`keep`, which names the side that counts. It applies only while both sides still have the values that it shows.
"""

import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from typing import Any, NamedTuple

from yaml.nodes import MappingNode, Node, ScalarNode

from sundog.config.install import FILE
from sundog.config.text_diff import LineMatcher
from sundog.config.validation_errors import ConfigError
from sundog.config.yaml_editor import CannotEdit, Change, Step, line_of, parse_root, path_at, value_of, with_values
from sundog.console.builder.drafts import Draft
from sundog.messages import msg

MINE = "mine"
THEIRS = "theirs"
#: Each correction of one mapping parses the text again, so a text that needs more is used only if none is closer.
_FEW_CHANGES = 10
#: `file`, `path`, and the values `mine` and `theirs`; None if that side has removed the entry.
Conflict = dict[str, Any]
#: Takes the path and both values of a conflict. Returns the side to keep, or None if there is no choice yet.
Decide = Callable[[Sequence[Step], Any, Any], str | None]
#: Takes the lines of the base and of both sides where they conflict, and returns the lines of the result.
Resolve = Callable[[list[str], list[str], list[str]], list[str]]


class Merged(NamedTuple):
    """An undecided field has the draft's value, and undecided lines are marked as in git."""

    draft: Draft
    undecided: list[Conflict]


class Hunk(NamedTuple):
    """A replacement for the lines from `begin` up to, but not including, `end`."""

    begin: int
    end: int
    lines: Sequence[str]
    mine: bool


def is_choice(value: Any) -> bool:
    return isinstance(value, dict) and value.get("keep") in (MINE, THEIRS)


def merge(base: Draft, mine: Draft, theirs: Draft, choices: Sequence[Conflict] = ()) -> Merged:
    """Merge two sets of changes to `base`. Raises CannotEdit."""
    undecided: list[Conflict] = []
    files = {}
    for name in {**mine, **theirs}:

        def decide(path: Sequence[Step], my: Any, their: Any, name: str = name) -> str | None:
            conflict = {"file": name, "path": list(path), MINE: my, THEIRS: their}
            for side in (MINE, THEIRS):
                if {**conflict, "keep": side} in choices:
                    return side
            undecided.append(conflict)
            return None

        texts = [draft.get(name, "") for draft in (base, mine, theirs)]
        values = [_read_mapping(text) for text in texts] if name == FILE else [None]
        if None in values:
            text = _merge_text(texts, decide)
        else:
            text = _write_merged(texts, _merge_values((), values, decide))
        if text or name == FILE:
            files[name] = text
    return Merged(files, undecided)


def _read_mapping(text: str) -> dict[str, Any] | None:
    """Return the values of a YAML mapping, or None if the text is something else or repeats a key."""
    try:
        root = parse_root(text)
    except ConfigError:
        return None
    values = value_of(root)
    is_complete = sum(1 for _ in _scalars(root)) == _count_scalars(values)
    return values if isinstance(values, dict) and is_complete else None


def _scalars(node: Node) -> Iterator[ScalarNode]:
    if isinstance(node, ScalarNode):
        yield node
        return
    for entry in node.value:
        for child in entry if isinstance(node, MappingNode) else (entry,):
            yield from _scalars(child)


def _count_scalars(value: Any) -> int:
    if isinstance(value, dict):
        return len(value) + sum(map(_count_scalars, value.values()))
    return sum(map(_count_scalars, value)) if isinstance(value, list) else 1


def _merge_values(path: tuple[Step, ...], sides: Sequence[Any], decide: Decide) -> Any:
    """Merge the values of the base, the draft and the other editor. None is an absent entry."""
    base, mine, theirs = sides
    if mine in (base, theirs):
        return theirs
    if theirs == base:
        return mine
    # A section that both have begun is merged too. Two objects that were added under one name are not the same object.
    is_new_object = base is None and len(path) > 1 and _is_object(mine, theirs)
    if isinstance(mine, dict) and isinstance(theirs, dict) and not is_new_object and _has_one_type(sides):
        earlier = base if isinstance(base, dict) else {}
        merged = {
            key: _merge_values((*path, key), [earlier.get(key), mine.get(key), theirs.get(key)], decide)
            for key in {**theirs, **mine}
        }
        return {key: value for key, value in merged.items() if value is not None}
    if _are_parallel_lists(sides):
        return [_merge_values((*path, index), items, decide) for index, items in enumerate(zip(*sides))]
    return theirs if decide(path, mine, theirs) == THEIRS else mine


def _is_object(*values: Any) -> bool:
    """Return True if a value is a group, a node, or anything with a type, rather than a section of settings."""
    return any(isinstance(value, dict) and value.keys() & {"type", "resources", "addresses"} for value in values)


def _has_one_type(sides: Sequence[Any]) -> bool:
    """Return False if a side has changed the type, on which the meaning of the other keys depends."""
    return bool(sides[1].get("type") == sides[2].get("type"))


def _are_parallel_lists(sides: Sequence[Any]) -> bool:
    """Return True for lists of sections, such as fence devices, whose positions still hold the same objects."""
    if not all(isinstance(side, list) and all(isinstance(item, dict) for item in side) for side in sides):
        return False
    base, mine, theirs = ([(item.get("type"), item.get("name")) for item in side] for side in sides)
    return base == mine == theirs and all(base.count(identity) == 1 for identity in base)


def _write_merged(texts: Sequence[str], wanted: dict[str, Any]) -> str:
    """Return a text with the wanted values, and as much as possible of both sides' layout and comments."""
    base, mine, theirs = texts
    attempts = []
    for start in _merge_layouts(texts):
        values = _read_mapping(start)
        if values is not None:
            attempts.append((start, list(_find_changes((), values, wanted))))
            if len(attempts[-1][1]) <= _FEW_CHANGES:
                break
    text = with_values(*min(attempts, key=lambda attempt: len(attempt[1])))
    for side in (theirs, mine):
        text = _with_new_comments(text, base, side)
    return text


def _merge_layouts(texts: Sequence[str]) -> Iterator[str]:
    """Yield texts from which the result can be made, the one with the most of the active layout first."""
    yield _merge_lines(texts, lambda old, my, their: their if old else [*their, *my])
    yield _merge_lines(texts, lambda old, my, their: my)
    yield texts[2]
    yield texts[1]


def _find_changes(path: tuple[Step, ...], old: Any, new: Any) -> Iterator[Change]:
    if old == new:
        return
    if isinstance(old, dict) and isinstance(new, dict) and old and new:
        # Additions come first, so that a mapping is never empty in between.
        for key in {**new, **old}:
            yield from _find_changes((*path, key), old.get(key), new.get(key))
    else:
        yield path, new


def _find_comments(text: str) -> Iterator[tuple[str, list[Step]]]:
    """Yield each comment, and the path of the entry that it follows on its line or that begins below it."""
    root = parse_root(text)
    before: Node | None = None
    for after in [*_scalars(root), None]:
        gap = text[before.end_mark.index if before else 0 : after.start_mark.index if after else len(text)]
        for match in re.finditer("#.*", gap):
            is_trailing = before is not None and "\n" not in gap[: match.start()]
            owner = before if is_trailing else after or before
            mark = (owner or root).start_mark
            yield match[0], path_at(root, mark.line + 1, mark.column + 1)
        before = after


def _with_new_comments(text: str, base: str, side: str) -> str:
    """Return the text with the comments that this side has added and the merge has lost, each above its entry."""
    if all(comment in base or comment in text for comment in re.findall("#.*", side)):
        return text
    lost = [(comment, path) for comment, path in _find_comments(side) if comment not in base and comment not in text]
    root = parse_root(text)
    lines = text.split("\n")
    above: dict[int, list[str]] = {}
    for comment, path in lost:
        index = line_of(root, path) - 1
        indent = len(lines[index]) - len(lines[index].lstrip())
        above.setdefault(index, []).append(" " * indent + comment)
    commented = "\n".join(line for index, old in enumerate(lines) for line in [*above.get(index, []), old])
    with suppress(ConfigError):
        if value_of(parse_root(commented)) == value_of(root):
            return commented
    raise CannotEdit(
        msg("the comments of both sides cannot be merged"), msg("export the draft, and merge the text by hand")
    )


def _merge_text(texts: Sequence[str], decide: Decide) -> str:
    def resolve(old: list[str], my: list[str], their: list[str]) -> list[str]:
        side = decide((), "\n".join(my), "\n".join(their))
        if side is None:
            return ["<<<<<<< your draft", *my, "=======", *their, ">>>>>>> active configuration"]
        return my if side == MINE else their

    return _merge_lines(texts, resolve)


def _merge_lines(texts: Sequence[str], resolve: Resolve) -> str:
    base, mine, theirs = (text.splitlines() for text in texts)
    changes = sorted([*_find_hunks(base, mine, True), *_find_hunks(base, theirs, False)])
    lines: list[str] = []
    position = 0
    while changes:
        overlap = [changes.pop(0)]
        begin, end = overlap[0][:2]
        while changes and (changes[0].begin < end or changes[0].begin == begin):
            overlap.append(changes.pop(0))
            end = max(end, overlap[-1].end)
        my, their = (
            _apply_hunks(base, begin, end, [hunk for hunk in overlap if hunk.mine == side]) for side in (True, False)
        )
        lines += base[position:begin]
        if my is None or their is None or my == their:
            lines += my or their or []
        else:
            lines += resolve(base[begin:end], my, their)
        position = end
    return "".join(f"{line}\n" for line in lines + base[position:])


def _find_hunks(base: list[str], edited: list[str], mine: bool) -> list[Hunk]:
    return [
        Hunk(begin, end, edited[first:last], mine)
        for kind, begin, end, first, last in LineMatcher(base, edited).get_opcodes()
        if kind != "equal"
    ]


def _apply_hunks(base: list[str], begin: int, end: int, changes: Sequence[Hunk]) -> list[str] | None:
    """Return the lines of `base` from `begin` to `end` with the changes applied, or None if there are no changes."""
    lines = base[begin:end]
    for change in reversed(changes):
        lines[change.begin - begin : change.end - begin] = change.lines
    return lines if changes else None

"""A draft of a configuration: its problems, its difference to another, and two drafts merged."""

from typing import Any, Mapping, NamedTuple, Optional, Sequence

from sundog.config import yaml_editor
from sundog.config.fields import BadValue, quoted
from sundog.config.install import FILE
from sundog.config.load import examine
from sundog.config.problems import ConfigError
from sundog.config.textdiff import LineMatcher, unified
from sundog.resource import parameters

#: File name -> text; cluster.yaml is among them.
Draft = Mapping[str, str]


class Change(NamedTuple):
    """Lines that stand in place of those from `begin` to before `end`."""

    begin: int
    end: int
    lines: Sequence[str]
    mine: bool


def checked(draft: Draft, in_force: bool = False) -> dict[str, Any]:
    """What `sundog check` finds, each problem with its path. `values` is None while the text is no YAML."""
    missing: list[str] = []

    def fetch(name: str) -> str:
        if name not in draft:
            missing.append(name)
            raise BadValue(f"file {quoted(name)} is not in the draft", "import it, or choose it above the text")
        return draft[name]

    reading = examine(draft[FILE], name=FILE, types=parameters(), fetch=fetch, in_force=in_force)
    try:
        root = yaml_editor.root_of(draft[FILE])
    except ConfigError:
        root = None
    return {
        "usable": reading.cluster is not None,
        "values": yaml_editor.value_of(root) if root else None,
        "missing": missing,
        "problems": [
            {**one.plain(), "path": yaml_editor.path_at(root, *one.mark) if root and one.file == FILE else []}
            for one in reading.problems
        ],
    }


def tolerated_error(draft: Draft) -> Optional[dict[str, Any]]:
    """An error of `sundog check` that a coordinator lets pass, because earlier versions took such files."""
    errors = [one for one in checked(draft)["problems"] if one["severity"] == "error"]
    return errors[0] if errors and checked(draft, in_force=True)["usable"] else None


def difference(old: Draft, new: Draft) -> list[str]:
    """As `diff -u` prints it."""
    return [line for name in {**old, **new} for line in unified(old.get(name, ""), new.get(name, ""), name, name, 2)]


def merged(base: Draft, mine: Draft, theirs: Draft) -> tuple[Draft, int]:
    """Both people's changes to `base`, and the number of conflicts, which are marked as git marks them."""
    texts = {
        name: _merged(*(one.get(name, "").splitlines() for one in (base, mine, theirs))) for name in {**mine, **theirs}
    }
    return (
        {name: "\n".join([*lines, ""]) for name, (lines, _) in texts.items() if lines or name == FILE},
        sum(conflicts for _, conflicts in texts.values()),
    )


def _merged(base: list[str], mine: list[str], theirs: list[str]) -> tuple[list[str], int]:
    changes = sorted([*_changes(base, mine, True), *_changes(base, theirs, False)])
    lines: list[str] = []
    done = conflicts = 0
    while changes:
        overlap = [changes.pop(0)]
        begin, end = overlap[0][:2]
        while changes and (changes[0].begin < end or changes[0].begin == begin):
            overlap.append(changes.pop(0))
            end = max(end, overlap[-1].end)
        my, their = (_applied(base, begin, end, [one for one in overlap if one.mine == side]) for side in (True, False))
        lines += base[done:begin]
        if my is None or their is None or my == their:
            lines += my or their or []
        else:
            lines += ["<<<<<<< your draft", *my, "=======", *their, ">>>>>>> in force"]
            conflicts += 1
        done = end
    return lines + base[done:], conflicts


def _changes(base: list[str], edited: list[str], mine: bool) -> list[Change]:
    return [
        Change(begin, end, edited[first:last], mine)
        for kind, begin, end, first, last in LineMatcher(base, edited).get_opcodes()
        if kind != "equal"
    ]


def _applied(base: list[str], begin: int, end: int, changes: Sequence[Change]) -> Optional[list[str]]:
    """That part of `base` after the changes; None if there are none."""
    lines = base[begin:end]
    for change in reversed(changes):
        lines[change.begin - begin : change.end - begin] = change.lines
    return lines if changes else None

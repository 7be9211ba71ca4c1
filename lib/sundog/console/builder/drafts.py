"""Checks, compares and merges draft configurations."""

from typing import Any, Mapping, NamedTuple, Optional, Sequence

from sundog.config import yaml_editor
from sundog.config.fields import BadValue, quoted
from sundog.config.install import FILE
from sundog.config.load import validate
from sundog.config.problems import ConfigError
from sundog.config.textdiff import LineMatcher, unified_diff
from sundog.resource import parameters

#: The text of each file by name, including cluster.yaml.
Draft = Mapping[str, str]


class Change(NamedTuple):
    """A replacement for the lines from `begin` up to, but not including, `end`."""

    begin: int
    end: int
    lines: Sequence[str]
    mine: bool


def checked(draft: Draft, in_force: bool = False) -> dict[str, Any]:
    """Check a draft as `sundog check` does, and return the report, with the YAML path of each problem.

    The report's `values` is None if the text is not valid YAML.
    """
    missing: list[str] = []

    def fetch(name: str) -> str:
        if name not in draft:
            missing.append(name)
            raise BadValue(f"file {quoted(name)} is not in the draft", "import it, or select it above the text editor")
        return draft[name]

    reading = validate(draft[FILE], name=FILE, types=parameters(), fetch=fetch, in_force=in_force)
    try:
        root = yaml_editor.parse_root(draft[FILE])
    except ConfigError:
        root = None
    return {
        "usable": reading.cluster is not None,
        "values": yaml_editor.value_of(root) if root else None,
        "missing": missing,
        "problems": [
            {
                **problem.plain(),
                "path": yaml_editor.path_at(root, *problem.mark) if root and problem.file == FILE else [],
            }
            for problem in reading.problems
        ],
    }


def tolerated_error(draft: Draft) -> Optional[dict[str, Any]]:
    """Return an error of `sundog check` that a coordinator would accept because earlier versions did, or None."""
    errors = [problem for problem in checked(draft)["problems"] if problem["severity"] == "error"]
    return errors[0] if errors and checked(draft, in_force=True)["usable"] else None


def difference(old: Draft, new: Draft) -> list[str]:
    """Return the differences as the lines of `diff -u`."""
    return [
        line for name in {**old, **new} for line in unified_diff(old.get(name, ""), new.get(name, ""), name, name, 2)
    ]


def merged(base: Draft, mine: Draft, theirs: Draft) -> tuple[Draft, int]:
    """Merge two sets of changes to `base`.

    Return the result and the number of conflicts, which are marked as in git.
    """
    texts = {
        name: _merged(*(draft.get(name, "").splitlines() for draft in (base, mine, theirs)))
        for name in {**mine, **theirs}
    }
    return (
        {name: "\n".join([*lines, ""]) for name, (lines, _) in texts.items() if lines or name == FILE},
        sum(conflicts for _, conflicts in texts.values()),
    )


def _merged(base: list[str], mine: list[str], theirs: list[str]) -> tuple[list[str], int]:
    changes = sorted([*_changes(base, mine, True), *_changes(base, theirs, False)])
    lines: list[str] = []
    position = conflicts = 0
    while changes:
        overlap = [changes.pop(0)]
        begin, end = overlap[0][:2]
        while changes and (changes[0].begin < end or changes[0].begin == begin):
            overlap.append(changes.pop(0))
            end = max(end, overlap[-1].end)
        my, their = (
            _applied(base, begin, end, [hunk for hunk in overlap if hunk.mine == side]) for side in (True, False)
        )
        lines += base[position:begin]
        if my is None or their is None or my == their:
            lines += my or their or []
        else:
            lines += ["<<<<<<< your draft", *my, "=======", *their, ">>>>>>> active configuration"]
            conflicts += 1
        position = end
    return lines + base[position:], conflicts


def _changes(base: list[str], edited: list[str], mine: bool) -> list[Change]:
    return [
        Change(begin, end, edited[first:last], mine)
        for kind, begin, end, first, last in LineMatcher(base, edited).get_opcodes()
        if kind != "equal"
    ]


def _applied(base: list[str], begin: int, end: int, changes: Sequence[Change]) -> Optional[list[str]]:
    """Return the lines of `base` from `begin` to `end` with the changes applied, or None if there are no changes."""
    lines = base[begin:end]
    for change in reversed(changes):
        lines[change.begin - begin : change.end - begin] = change.lines
    return lines if changes else None

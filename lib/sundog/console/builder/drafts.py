"""Checks, compares and merges draft configurations."""

from typing import Any, Mapping, NamedTuple, Optional, Sequence

from sundog.config import yaml_editor
from sundog.config.fields import BadValue, quoted
from sundog.config.install import FILE
from sundog.config.load import validate
from sundog.config.text_diff import LineMatcher, unified_diff
from sundog.config.validation_errors import ConfigError
from sundog.resource import parameters

#: The text of each file by name, including cluster.yaml.
Draft = Mapping[str, str]


class Hunk(NamedTuple):
    """A replacement for the lines from `begin` up to, but not including, `end`."""

    begin: int
    end: int
    lines: Sequence[str]
    mine: bool


def check_draft(draft: Draft, in_force: bool = False) -> dict[str, Any]:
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


def find_tolerated_error(draft: Draft) -> Optional[dict[str, Any]]:
    """Return an error of `sundog check` that a coordinator would accept because earlier versions did, or None."""
    errors = [problem for problem in check_draft(draft)["problems"] if problem["severity"] == "error"]
    return errors[0] if errors and check_draft(draft, in_force=True)["usable"] else None


def diff_drafts(old: Draft, new: Draft) -> list[str]:
    """Return the differences as the lines of `diff -u`."""
    return [
        line for name in {**old, **new} for line in unified_diff(old.get(name, ""), new.get(name, ""), name, name, 2)
    ]


def merge_drafts(base: Draft, mine: Draft, theirs: Draft) -> tuple[Draft, int]:
    """Merge two sets of changes to `base`.

    Return the result and the number of conflicts, which are marked as in git.
    """
    texts = {
        name: _merge_lines(*(draft.get(name, "").splitlines() for draft in (base, mine, theirs)))
        for name in {**mine, **theirs}
    }
    return (
        {name: "\n".join([*lines, ""]) for name, (lines, _) in texts.items() if lines or name == FILE},
        sum(conflicts for _, conflicts in texts.values()),
    )


def _merge_lines(base: list[str], mine: list[str], theirs: list[str]) -> tuple[list[str], int]:
    changes = sorted([*_find_hunks(base, mine, True), *_find_hunks(base, theirs, False)])
    lines: list[str] = []
    position = conflicts = 0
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
            lines += ["<<<<<<< your draft", *my, "=======", *their, ">>>>>>> active configuration"]
            conflicts += 1
        position = end
    return lines + base[position:], conflicts


def _find_hunks(base: list[str], edited: list[str], mine: bool) -> list[Hunk]:
    return [
        Hunk(begin, end, edited[first:last], mine)
        for kind, begin, end, first, last in LineMatcher(base, edited).get_opcodes()
        if kind != "equal"
    ]


def _apply_hunks(base: list[str], begin: int, end: int, changes: Sequence[Hunk]) -> Optional[list[str]]:
    """Return the lines of `base` from `begin` to `end` with the changes applied, or None if there are no changes."""
    lines = base[begin:end]
    for change in reversed(changes):
        lines[change.begin - begin : change.end - begin] = change.lines
    return lines if changes else None

"""Checks and compares draft configurations."""

from collections.abc import Mapping
from typing import Any

from sundog.config import yaml_editor
from sundog.config.fields import BadValue, quoted
from sundog.config.install import FILE
from sundog.config.load import validate
from sundog.config.text_diff import unified_diff
from sundog.config.validation_errors import ConfigError
from sundog.messages import msg
from sundog.resource import parameters

#: The text of each file by name, including cluster.yaml.
Draft = Mapping[str, str]


def check_draft(draft: Draft, in_force: bool = False) -> dict[str, Any]:
    """Check a draft as `sundog check` does, and return the report, with the YAML path of each problem.

    The report's `values` is None if the text is not valid YAML.
    """
    missing: list[str] = []

    def fetch(name: str) -> str:
        if name not in draft:
            missing.append(name)
            raise BadValue(
                msg("file {file} is not in the draft", file=quoted(name)),
                msg("import it, or select it above the text editor"),
            )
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


def find_tolerated_error(draft: Draft) -> dict[str, Any] | None:
    """Return an error of `sundog check` that a coordinator tolerates in a stored configuration, or None."""
    errors = [problem for problem in check_draft(draft)["problems"] if problem["severity"] == "error"]
    return errors[0] if errors and check_draft(draft, in_force=True)["usable"] else None


def diff_drafts(old: Draft, new: Draft) -> list[str]:
    """Return the differences as the lines of `diff -u`."""
    return [
        line for name in {**old, **new} for line in unified_diff(old.get(name, ""), new.get(name, ""), name, name, 2)
    ]

"""Adds a host or a vote holder to a draft, or takes one out, as `sundog node` and `sundog quorum` do."""

from typing import Any

from sundog.config import yaml_editor
from sundog.config.edit import CannotEdit, without_holder, without_node
from sundog.config.install import FILE
from sundog.console.builder import drafts

PLACES = {"node": ("nodes",), "quorum": ("quorum", "holders")}


def changed(draft: drafts.Draft, kind: str, name: str, value: Any) -> dict[str, Any]:
    """The new text, and the warnings that the change brings. `value` None takes `name` out. Raises CannotEdit."""
    before = _usable(draft)
    present = before["values"]
    for key in PLACES[kind]:
        present = present.get(key) or {}
    if value is None:
        source = (without_node if kind == "node" else without_holder)(draft[FILE], name)
    elif name in present:
        raise CannotEdit(f"{name} is in the cluster already", "choose another name")
    else:
        source = yaml_editor.with_value(draft[FILE], [*PLACES[kind], name], value)
    after = _usable({**draft, FILE: source})
    return {"source": source, "warnings": [text for text in _problems(after) if text not in _problems(before)]}


def _usable(draft: drafts.Draft) -> dict[str, Any]:
    report = drafts.checked(draft)
    errors = [one for one in report["problems"] if one["severity"] == "error"]
    if errors:
        # The new entry is the last of its section, and errors before it are often its consequences.
        raise CannotEdit(errors[-1]["text"], errors[-1]["remedy"])
    return report


def _problems(report: dict[str, Any]) -> list[str]:
    return [f"{one['text']}; {one['remedy']}" for one in report["problems"]]

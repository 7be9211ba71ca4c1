"""Adds a node or quorum device to a draft, or removes one, as `sundog node` and `sundog quorum` do."""

from typing import Any

from sundog.config import yaml_editor
from sundog.config.install import FILE
from sundog.config.membership_edits import CannotEdit, without_node, without_quorum_device
from sundog.console.builder import drafts
from sundog.messages import msg

SECTION_PATHS = {"node": ("nodes",), "quorum": ("quorum", "holders")}


def change_member(draft: drafts.Draft, kind: str, name: str, value: Any) -> dict[str, Any]:
    """Add the member `name`, or remove it if `value` is None. Return the new text and the new warnings.

    Raise `CannotEdit` if the draft is invalid before or after the change.
    """
    before = _require_valid(draft)
    present = before["values"]
    for key in SECTION_PATHS[kind]:
        present = present.get(key) or {}
    if value is None:
        source = (without_node if kind == "node" else without_quorum_device)(draft[FILE], name)
    elif name in present:
        raise CannotEdit(msg("{name} is already in the cluster", name=name), msg("choose another name"))
    else:
        if kind == "node" and isinstance(value, dict) and _is_standby_site(before["values"], value.get("site")):
            value = {**value, "votes": value.get("votes", "0")}
        source = yaml_editor.with_value(draft[FILE], [*SECTION_PATHS[kind], name], value)
    after = _require_valid({**draft, FILE: source})
    return {
        "source": source,
        "warnings": [text for text in _format_problems(after) if text not in _format_problems(before)],
    }


def _is_standby_site(values: dict[str, Any], site: Any) -> bool:
    """Return whether a vote at this site would make the main site's quorum depend on the WAN."""
    voting = [node.get("site") for node in values.get("nodes", {}).values() if node.get("votes") != "0"]
    return bool(site) and site not in voting and values.get("site_failover", "manual") == "manual"


def _require_valid(draft: drafts.Draft) -> dict[str, Any]:
    report = drafts.check_draft(draft)
    errors = [problem for problem in report["problems"] if problem["severity"] == "error"]
    if errors:
        # Report the last error: the new entry is the last of its section, and earlier errors often follow from it.
        raise CannotEdit(errors[-1]["text"], errors[-1]["remedy"])
    return report


def _format_problems(report: dict[str, Any]) -> list[str]:
    return [msg("{text}; {remedy}", text=problem["text"], remedy=problem["remedy"]) for problem in report["problems"]]

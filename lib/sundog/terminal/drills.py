"""Formats the steps and results of drills, for `sundog drill` and `sundog status`."""

from __future__ import annotations

from collections.abc import Mapping
from datetime import UTC, datetime
from typing import TYPE_CHECKING

from sundog.durations import format_seconds
from sundog.messages import join, msg, msg_in
from sundog.terminal import formatting
from sundog.terminal.formatting import Row, TerminalSize
from sundog.terminal.vocabulary import word

if TYPE_CHECKING:
    from sundog.control.replies.drills import DrillResultInfo, DrillStepInfo, NodeDrillInfo
    from sundog.control.replies.groups import GroupStatus

COLUMNS = ("GROUP", "NODE", "LAST DRILL", "STATE")
_STEPS = {
    "clone": msg_in("drill step", "clone"),
    "start": msg_in("drill step", "start"),
    "check": msg_in("drill step", "check"),
    "command": msg_in("drill step", "command"),
    "config-test": msg_in("drill step", "config-test"),
    "monitor": msg_in("drill step", "monitor"),
    "hold": msg_in("drill step", "hold"),
    "remove": msg_in("drill step", "remove"),
}


def name_step(step: DrillStepInfo) -> str:
    return formatting.printable(join(" ", filter(None, (_STEPS.get(step["step"], step["step"]), step["resource"]))))


def format_step(step: DrillStepInfo) -> str:
    is_skipped = step["outcome"] == "skipped"
    took = "-" if is_skipped else format_seconds(step["seconds"], 1)
    outcome = msg("not tried") if is_skipped else word(step["outcome"])
    details = ": " + formatting.printable(step["text"]) if step["text"] else ""
    return join("  ", (formatting.pad_left(took, 8), formatting.pad(outcome, 9), name_step(step) + details))


def status_lines(groups: Mapping[str, GroupStatus], page: TerminalSize, every: bool) -> list[str]:
    """Return the table of last results. If it would fill a terminal, failed and running drills come first."""
    drills = [(name, node, drill) for name, group in groups.items() for node, drill in group.get("drills", {}).items()]
    notes = []
    if page.height and not every and len(drills) > page.height // 6:
        notes = [msg("'sundog status --all' shows all {count} drills", count=len(drills))]
        drills.sort(key=lambda item: _has_passed(item[2]))
        del drills[page.height // 6 :]
    if not drills:
        return []
    return ["", *formatting.table(COLUMNS, [_row(*item) for item in drills], page, cut=True).splitlines(), *notes]


def _has_passed(drill: NodeDrillInfo) -> bool:
    return not drill["running"] and drill["last"] is not None and drill["last"]["outcome"] == "passed"


def _row(group: str, node: str, drill: NodeDrillInfo) -> Row:
    last = drill["last"]
    ended = formatting.format_clock_time(datetime.fromtimestamp(last["ended"], UTC).isoformat()) if last else "-"
    return group, node, ended, "running" if drill["running"] else _describe_result(last)


def _describe_result(result: DrillResultInfo | None) -> str:
    if result is None:
        return "-"
    if result["outcome"] != "passed":
        return msg("failed: {text}", text=result["text"])
    text = msg("passed in {seconds:.1f} s", seconds=result["seconds"])
    return (
        msg("{text}; steps not tried: {skipped}", text=text, skipped=result["skipped"]) if result["skipped"] else text
    )

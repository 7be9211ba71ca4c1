"""Formats the steps and results of drills, for `sundog drill` and `sundog status`."""

from datetime import datetime, timezone
from typing import Any, Mapping

from sundog.durations import format_seconds
from sundog.messages import join, msg
from sundog.terminal import formatting
from sundog.terminal.formatting import Row, TerminalSize
from sundog.terminal.vocabulary import word

COLUMNS = ("GROUP", "NODE", "LAST DRILL", "STATE")


def name_step(step: Mapping[str, Any]) -> str:
    return formatting.printable(join(" ", filter(None, (word(step["step"]), step["resource"]))))


def format_step(step: Mapping[str, Any]) -> str:
    is_skipped = step["outcome"] == "skipped"
    took = "-" if is_skipped else format_seconds(step["seconds"], 1)
    outcome = msg("not tried") if is_skipped else word(step["outcome"])
    details = ": " + formatting.printable(step["text"]) if step["text"] else ""
    return join("  ", (formatting.pad_left(took, 8), formatting.pad(outcome, 9), name_step(step) + details))


def status_lines(groups: Mapping[str, Any], page: TerminalSize, every: bool) -> list[str]:
    """Return the table of last results. If it would fill a terminal, failed and running drills come first."""
    drills = [(name, node, drill) for name, group in groups.items() for node, drill in group.get("drills", {}).items()]
    notes = []
    if page.height and not every and len(drills) > page.height // 6:
        notes = [msg("'sundog status --all' shows all {count} drills", count=len(drills))]
        drills.sort(key=lambda item: not item[2]["running"] and item[2]["last"]["outcome"] == "passed")
        del drills[page.height // 6 :]
    if not drills:
        return []
    return ["", *formatting.table(COLUMNS, [_row(*item) for item in drills], page, cut=True).splitlines(), *notes]


def _row(group: str, node: str, drill: Mapping[str, Any]) -> Row:
    last = drill["last"]
    ended = (
        formatting.format_clock_time(datetime.fromtimestamp(last["ended"], timezone.utc).isoformat()) if last else "-"
    )
    return group, node, ended, "running" if drill["running"] else _describe_result(last)


def _describe_result(result: Mapping[str, Any]) -> str:
    if result["outcome"] != "passed":
        return msg("failed: {text}", text=result["text"])
    text = msg("passed in {seconds:.1f} s", seconds=result["seconds"])
    return (
        msg("{text}; steps not tried: {skipped}", text=text, skipped=result["skipped"]) if result["skipped"] else text
    )

"""Builds the drill results of a group's status from the nodes' health reports."""

from collections.abc import Mapping

from sundog.config.model import Group
from sundog.control.replies.drills import DrillResultInfo, NodeDrillInfo
from sundog.health.evidence import DrillResult, NodeReport


def build_drill_status(group: Group, reports: Mapping[str, NodeReport]) -> dict[str, NodeDrillInfo]:
    """Return an entry for each node that runs a drill of the group, or has the result of one."""
    drills: dict[str, NodeDrillInfo] = {}
    for node in group.nodes:
        report = reports.get(node, NodeReport())
        result = report.drill_results.get(group.name)
        is_running = report.running_drill == group.name
        if is_running or result is not None:
            drills[node] = {"running": is_running, "last": None if result is None else _describe(result)}
    return drills


def _describe(result: DrillResult) -> DrillResultInfo:
    return {
        "outcome": result.outcome,
        "ended": result.ended,
        "seconds": result.seconds,
        "skipped": result.skipped,
        "text": result.text,
    }

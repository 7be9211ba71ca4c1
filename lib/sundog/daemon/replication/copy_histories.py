"""Describes how the copies of a dataset compare, for the status and for `--accept-loss`. Pure."""

import time
from collections.abc import Mapping

from sundog.control.replies.replicas import CopyHistoryInfo
from sundog.core.replica import copy_order
from sundog.daemon.replication.translation import copies_for_core
from sundog.replication.duties import CopyReport, CopyState


def compare_copies(reports: Mapping[str, CopyReport]) -> dict[str, CopyHistoryInfo]:
    """Return the place of each complete copy, by node. Return nothing if there are fewer than two."""
    complete = {node: report for node, report in reports.items() if report.state is CopyState.COMPLETE}
    if len(complete) < 2:
        return {}
    copies = copies_for_core(complete)
    leading = "unordered" if copy_order.unordered_nodes(copies) else "newest"
    newest = copy_order.newest_nodes(copies)
    return {
        node: {
            "order": leading if node in newest else "older",
            "was_source": report.was_source,
            "last_round": format_reported_time(report.created),
            "last_start": format_reported_time(report.started),
        }
        for node, report in complete.items()
    }


def format_reported_time(seconds: int) -> str | None:
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(seconds)) if seconds else None

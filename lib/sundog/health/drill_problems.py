"""Finds the problems that a node's drills have shown or left."""

from typing import Iterable, Iterator, Mapping

from sundog.health.evidence import DrillResult
from sundog.health.problem import Problem


def find_drill_problems(
    node: str, results: Mapping[str, DrillResult], overdue: Iterable[str], cleanup_error: str
) -> Iterator[Problem]:
    for group, result in results.items():
        if result.outcome == "failed":
            yield Problem(
                "drill-failed",
                group,
                node,
                f"the drill of group {group} failed on {node}: {result.text}",
                f"remove the cause, then run 'sundog drill {group} --node {node}'",
                group,
            )
    for group in overdue:
        yield Problem(
            "drill-overdue",
            group,
            node,
            f"the scheduled drill of group {group} is overdue on {node}",
            f"run 'sundog drill {group} --node {node}'",
            group,
        )
    if cleanup_error:
        yield Problem(
            "drill-leftovers",
            node,
            node,
            f"{node} cannot remove the leftovers of a drill: {cleanup_error}",
            f"remove the cause on {node}; the node tries again by itself",
        )

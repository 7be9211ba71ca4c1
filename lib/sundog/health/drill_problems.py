"""Finds the problems that a node's drills have shown or left."""

from collections.abc import Iterable, Iterator, Mapping

from sundog.health.evidence import DrillResult
from sundog.health.problem import Problem
from sundog.messages import msg


def find_drill_problems(
    node: str, results: Mapping[str, DrillResult], overdue: Iterable[str], cleanup_error: str
) -> Iterator[Problem]:
    for group, result in results.items():
        if result.outcome == "failed":
            yield Problem(
                "drill-failed",
                group,
                node,
                msg("the drill of group {group} failed on {node}: {text}", group=group, node=node, text=result.text),
                msg("remove the cause, then run 'sundog drill {group} --node {node}'", group=group, node=node),
                group,
            )
    for group in overdue:
        yield Problem(
            "drill-overdue",
            group,
            node,
            msg("the scheduled drill of group {group} is overdue on {node}", group=group, node=node),
            msg("run 'sundog drill {group} --node {node}'", group=group, node=node),
            group,
        )
    if cleanup_error:
        yield Problem(
            "drill-leftovers",
            node,
            node,
            msg(
                "{node} cannot remove the leftovers of a drill: {cleanup_error}", node=node, cleanup_error=cleanup_error
            ),
            msg("remove the cause on {node}; the node tries again by itself", node=node),
        )

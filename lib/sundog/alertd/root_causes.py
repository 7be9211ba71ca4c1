"""Finds in the status the root causes of an incident, so that its message has the same next step. Pure."""

from typing import Any, Mapping, Optional, Sequence

from sundog.health.problem_folds import fold_problems
from sundog.incident.model import Incident

Problem = Mapping[str, Any]

_MAX_CONSEQUENCES = 10


class RootCauses:
    """`status` is None if the coordinator does not answer."""

    def __init__(self, status: Optional[Mapping[str, Any]]) -> None:
        self._folds: list[list[Problem]] = fold_problems(status.get("problems", ()) if status else ())

    def list_problems(self) -> list[Problem]:
        """Return all problems. A root cause has the messages of its `consequences`."""
        return [problem for fold in self._folds for problem in (_add_consequences(fold), *fold[1:])]

    def select(self, incident: Incident) -> list[Problem]:
        """Return the present causes of the incident's loss of quorum, and of its nodes that are still down."""
        down = {one.node for one in incident.nodes if not one.back and not one.cut_off_leader}

        def is_reported(problem: Problem) -> bool:
            if problem["code"] == "no-quorum":
                return bool(incident.leaderless)
            return problem["code"] == "node-down" and problem["node"] in down

        return [_add_consequences(fold) for fold in self._folds if "id" in fold[0] and any(map(is_reported, fold))]


def _add_consequences(fold: Sequence[Problem]) -> Problem:
    root, *consequences = fold
    messages = [one["message"] for one in consequences[:_MAX_CONSEQUENCES]]
    if len(consequences) > len(messages):
        messages.append(f"{len(consequences) - len(messages)} more; see 'sundog health --all'")
    return {**root, "consequences": messages} if messages else root

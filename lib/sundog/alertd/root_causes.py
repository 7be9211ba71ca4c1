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
        """Return the present causes of the incident's loss of quorum, its nodes that are down, and its waits."""
        down = {one.node for one in incident.nodes if not one.back and not one.cut_off_leader}

        def is_reported(problem: Problem) -> bool:
            if problem["code"] == "no-quorum":
                return bool(incident.leaderless)
            if problem["code"] == "group-awaits-site":
                return not incident.ended and any(one.group == problem["group"] for one in incident.groups)
            return problem["code"] == "node-down" and problem["node"] in down

        folds = [fold for fold in self._folds if "id" in fold[0] and any(map(is_reported, fold))]
        if incident.leaderless:  # its own cause names the missing votes
            folds = [[root, *(one for one in rest if one["code"] != "no-quorum")] for root, *rest in folds]
        return [_add_consequences(fold) for fold in folds]


def list_site_groups(problem: Problem) -> list[str]:
    """Return the groups that ran at a silent site, or wait for it."""
    return [*problem["site"]["groups"], *problem["site"].get("waiting", ())]


def _add_consequences(fold: Sequence[Problem]) -> Problem:
    root, *consequences = fold
    messages = [one["message"] for one in consequences[:_MAX_CONSEQUENCES]]
    if len(consequences) > len(messages):
        messages.append(f"{len(consequences) - len(messages)} more; see 'sundog health --all'")
    return {**root, "consequences": messages} if messages else root

"""Finds in the status the root causes of an incident, so that it has the same cause and next step. Pure."""

from collections.abc import Mapping, Sequence
from typing import Any

from sundog.health.problem_codes import OUTAGE_CODES
from sundog.health.problem_folds import fold_problems
from sundog.incident.entry_fields import entry_check_result
from sundog.incident.model import OFF, SERVES, Incident
from sundog.incident.timestamps import parse_timestamp
from sundog.messages import msg

Problem = Mapping[str, Any]

_MAX_CONSEQUENCES = 10
#: A fail count that appears later than this after an incident's last entry is that of another incident.
_LATEST_ONSET_S = 30.0


class RootCauses:
    """`status` is None if the coordinator does not answer."""

    def __init__(self, status: Mapping[str, Any] | None) -> None:
        self._folds: list[list[Problem]] = fold_problems(status.get("problems", ()) if status else ())
        self._groups = status.get("groups", {}) if status else {}

    def list_problems(self) -> list[Problem]:
        """Return all problems. A root cause has the messages of its `consequences`."""
        return [problem for fold in self._folds for problem in (_add_consequences(fold), *fold[1:])]

    def select(self, incident: Incident) -> list[Problem]:
        """Return the present causes of the incident's loss of quorum, and of its nodes, groups and host monitor."""
        down = {
            node_outcome.node
            for node_outcome in incident.nodes
            if not node_outcome.back and not node_outcome.cut_off_leader
        }
        outcomes = {outcome.group: outcome for outcome in incident.groups}
        host_monitor = None
        if incident.finding and not incident.finding.group and not incident.ended:
            check = entry_check_result(incident.entries[0])
            host_monitor = incident.finding.node, check.monitor or check.resource

        def is_reported(problem: Problem) -> bool:
            code = problem["code"]
            outcome = outcomes.get(problem.get("group") or "")
            if code == "no-quorum":
                return bool(incident.leaderless)
            if code == "host-monitor-failed":
                return (problem["node"], problem["subject"]["name"]) == host_monitor
            if outcome is None:
                return code == "node-down" and problem["node"] in down
            if code == "failure-recorded":
                since = parse_timestamp(incident.changed) + _LATEST_ONSET_S
                return problem["since"] <= since and problem["node"] in (None, outcome.was) and not incident.asked
            is_down = not incident.ended and outcome.state not in (SERVES, OFF)
            if code == "stop-unproven":
                return is_down
            if "resource" in problem:
                return is_down and self._has_application_of(incident, problem)
            return is_down and code in (*OUTAGE_CODES, "group-awaits-site")

        folds = [fold for fold in self._folds if "id" in fold[0] and any(map(is_reported, fold))]
        if incident.leaderless:  # its own cause names the missing votes
            folds = [[root, *(problem for problem in rest if problem["code"] != "no-quorum")] for root, *rest in folds]
        return [_add_consequences(fold) for fold in folds]

    def _has_application_of(self, incident: Incident, problem: Problem) -> bool:
        """Return whether the problem's resource keeps an application of this incident down, and not of another."""
        affected = [item for item in incident.applications if item["group"] == problem["group"]]
        states = self._groups.get(problem["group"], {}).get("applications", {})
        names = [item["application"] for item in affected if not item["ended"]]
        down = [states.get(name, {"resource": name}) for name in names]  # it has the name of its main resource
        return not affected or any(state.get("resource") == problem["resource"] for state in down)


def list_site_groups(problem: Problem) -> list[str]:
    """Return the groups that ran at a silent site, or wait for it."""
    return [*problem["site"]["groups"], *problem["site"].get("waiting", ())]


def _add_consequences(fold: Sequence[Problem]) -> Problem:
    root, *consequences = fold
    messages = [problem["message"] for problem in consequences[:_MAX_CONSEQUENCES]]
    if len(consequences) > len(messages):
        messages.append(msg("{count} more; see 'sundog health --all'", count=len(consequences) - len(messages)))
    return {**root, "consequences": messages} if messages else root

"""Builds the part of a node's status that says for which groups it stands by. Pure."""

from typing import Mapping, Sequence

from sundog.control.replies.replicas import ReplicaInfo
from sundog.control.replies.status import StandbyGroup, StandbyRole
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE
from sundog.core.placement.manual_standbys import is_manual_standby
from sundog.health.evidence import Evidence
from sundog.health.problem import Problem

#: A full list would have nodes times groups entries.
_MAX_GROUPS = 5


def build_standby_role(
    node: str, evidence: Evidence, replicas: Mapping[str, ReplicaInfo], problems: Sequence[Problem]
) -> StandbyRole:
    """Return the groups that should be online, belong to another node, and may run on this one."""
    names = []
    for name, group in evidence.cluster.groups.items():
        entry = evidence.ledger.groups.get(name, NEW_ENTRY)
        if entry.wanted == ONLINE and entry.owner not in (None, node) and node in group.nodes:
            names.append(name)
    names.sort(key=lambda name: name not in replicas)
    return {
        "count": len(names),
        "groups": [_describe(name, node, evidence, replicas, problems) for name in names[:_MAX_GROUPS]],
    }


def _describe(
    name: str, node: str, evidence: Evidence, replicas: Mapping[str, ReplicaInfo], problems: Sequence[Problem]
) -> StandbyGroup:
    is_manual = is_manual_standby(evidence.cluster.groups[name], evidence.ledger.groups[name], node)
    is_ready = not any(_is_obstacle(problem, node, is_manual) for problem in problems if problem.group == name)
    row: StandbyGroup = {"group": name, "manual": is_manual, "ready": is_ready and not _is_unfit(name, node, evidence)}
    if name in replicas and node in replicas[name]["copies"]:
        row["lag_s"] = replicas[name]["copies"][node]["lag_s"]
    return row


def _is_unfit(name: str, node: str, evidence: Evidence) -> bool:
    return evidence.view is not None and node in evidence.view.unready_standbys.get(name, ())


def _is_obstacle(problem: Problem, node: str, is_manual: bool) -> bool:
    if problem.code == "no-standby":
        return not is_manual
    return problem.code == "failure-recorded" and problem.node == node

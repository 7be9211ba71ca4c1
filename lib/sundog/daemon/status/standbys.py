"""Builds the part of a node's status that says for which groups it stands by. Pure."""

from collections import defaultdict
from collections.abc import Mapping, Sequence

from sundog.control.replies.replicas import ReplicaInfo
from sundog.control.replies.status import StandbyGroup, StandbyRole
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE
from sundog.core.placement.manual_standbys import is_manual_standby
from sundog.health.evidence import Evidence
from sundog.health.problem import Problem

#: A full list would have nodes times groups entries.
_MAX_GROUPS = 5


def build_standby_roles(
    evidence: Evidence, replicas: Mapping[str, ReplicaInfo], problems: Sequence[Problem]
) -> dict[str, StandbyRole]:
    """Return for each node the groups that should be online, belong to another node, and may run on this one."""
    groups = evidence.cluster.groups
    by_node: dict[str, list[str]] = defaultdict(list)
    for name in sorted(groups, key=lambda name: name not in replicas):
        entry = evidence.ledger.groups.get(name, NEW_ENTRY)
        if entry.wanted == ONLINE and entry.owner is not None:
            for node in set(groups[name].nodes) - {entry.owner}:
                by_node[node].append(name)
    return {
        node: {
            "count": len(names),
            "groups": [_describe(name, node, evidence, replicas, problems) for name in names[:_MAX_GROUPS]],
        }
        for node, names in by_node.items()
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

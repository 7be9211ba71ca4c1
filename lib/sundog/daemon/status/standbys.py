"""Builds the part of a node's status that says for which groups it stands by. Pure."""

from typing import Mapping

from sundog.control.replies.replicas import ReplicaInfo
from sundog.control.replies.status import StandbyGroup, StandbyRole
from sundog.core.ledger.ledger import NEW_ENTRY, ONLINE
from sundog.core.placement.manual_standbys import is_manual_standby
from sundog.health.evidence import Evidence

#: A full list would have nodes times groups entries.
_MAX_GROUPS = 5


def build_standby_role(node: str, evidence: Evidence, replicas: Mapping[str, ReplicaInfo]) -> StandbyRole:
    """Return the groups that should be online, belong to another node, and may run on this one."""
    names = []
    for name, group in evidence.cluster.groups.items():
        entry = evidence.ledger.groups.get(name, NEW_ENTRY)
        if entry.wanted == ONLINE and entry.owner not in (None, node) and node in group.nodes:
            names.append(name)
    names.sort(key=lambda name: name not in replicas)
    return {"count": len(names), "groups": [_describe(name, node, evidence, replicas) for name in names[:_MAX_GROUPS]]}


def _describe(name: str, node: str, evidence: Evidence, replicas: Mapping[str, ReplicaInfo]) -> StandbyGroup:
    is_manual = is_manual_standby(evidence.cluster.groups[name], evidence.ledger.groups[name], node)
    row: StandbyGroup = {"group": name, "manual": is_manual}
    if name in replicas and node in replicas[name]["copies"]:
        row["lag_s"] = replicas[name]["copies"][node]["lag_s"]
    return row

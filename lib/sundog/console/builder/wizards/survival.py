"""Decides which failures a configuration survives, as a list of codes for the wizard "New cluster"."""

from collections.abc import Mapping
from typing import Any

from sundog.config.fault_tolerance import FaultTolerance, describe_fault_tolerance
from sundog.config.model import Cluster

#: The outcomes of a failure.
SURVIVES = "survives"
STOPS = "stops"
WAITS = "waits"  # the groups fail over when an operator has confirmed that the node is off
DEPENDS = "depends"  # on whether the fence device has power of its own
DATA_AT_RISK = "data-at-risk"
_NEEDS_POWER_OR_OPERATOR = {"ipmi", "redfish", "libvirt", "proxmox", "vsphere", "manual"}


def describe_survival(cluster: Cluster, values: Mapping[str, Any]) -> dict[str, Any]:
    """Return the outcome of each failure in the worst case. `values` is cluster.yaml as plain data."""
    tolerance = describe_fault_tolerance(cluster)
    kinds = {voter.kind for voter in tolerance.voters}
    is_required = (values.get("recovery") or {}).get("fencing", "required") == "required"
    levels = [{level["type"] for level in node} for node in (values.get("fence") or {}).values() if is_required]
    node_loss = _lose_nodes(cluster, tolerance, 1)
    if node_loss == SURVIVES and {"manual"} in levels:
        node_loss = WAITS
    outcomes = {"one-node": node_loss, "node-power": _lose_power(node_loss, levels)}
    if len(cluster.nodes) > 2:
        two_nodes = _lose_nodes(cluster, tolerance, 2)
        outcomes["two-nodes"] = node_loss if two_nodes == SURVIVES else two_nodes
    if len(cluster.nodes) > 1:
        has_disk_link = len(cluster.nodes) == 2 and "disk" in kinds
        outcomes["one-link"] = SURVIVES if len(values["links"]) > 1 or has_disk_link else STOPS
        if kinds - {"node", "zookeeper"}:
            outcomes["tie-breaker"] = SURVIVES if tolerance.may_fail else STOPS
        if "ping" in kinds:
            outcomes["split"] = DATA_AT_RISK
        outcomes["paused-node"] = node_loss
        if len(levels) < len(cluster.nodes) and node_loss != STOPS:
            outcomes["paused-node"] = DATA_AT_RISK if values.get("unfenced_vms") == "accept" else WAITS
    return {
        "failures": [{"failure": failure, "outcome": outcome} for failure, outcome in outcomes.items()],
        "votes": len(tolerance.voters),
        "majority": tolerance.majority,
        "report": [*tolerance.lines()[:3], *tolerance.assumptions()],
    }


def _lose_nodes(cluster: Cluster, tolerance: FaultTolerance, count: int) -> str:
    lost_votes = min(count, sum(voter.kind == "node" for voter in tolerance.voters))
    return SURVIVES if len(cluster.nodes) > count and lost_votes <= tolerance.may_fail else STOPS


def _lose_power(node_loss: str, levels: list[set[str]]) -> str:
    """A controller on the node's own power supply cannot confirm that the node is off."""
    if node_loss != SURVIVES:
        return node_loss
    if any(types <= _NEEDS_POWER_OR_OPERATOR for types in levels):
        return WAITS
    return SURVIVES if all("scsi" in types for types in levels) else DEPENDS

"""Finds the maintenance in a reading: maintenance mode, nodes in standby or maintenance, and unmanaged groups. Pure."""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from sundog.pacemaker.model import ClusterReport, TopResource
from sundog.pacemaker.notes import maintenance_key
from sundog.pacemaker.reader import Reading


class ActiveMaintenance(NamedTuple):
    """`done` is suspended or drained, and `setting` names the attribute in Pacemaker."""

    group: str
    node: str
    done: str
    setting: str


def find_maintenance(reading: Reading) -> Mapping[str, ActiveMaintenance]:
    """Return the maintenance by its key."""
    return {
        maintenance_key(maintenance.group, maintenance.node): maintenance for maintenance in _list_maintenance(reading)
    }


def _list_maintenance(reading: Reading) -> Iterator[ActiveMaintenance]:
    report = reading.report
    if report.is_in_maintenance:
        yield ActiveMaintenance("", "", "suspended", "maintenance-mode=true")
    for node in report.nodes.values():
        # Pacemaker derives these flags from other causes too, such as on-fail=standby.
        if "standby" in node.flags and any(reading.cib.find_node_attribute(node.name, "standby")):
            yield ActiveMaintenance("", node.name, "drained", "standby=on")
        elif "maintenance" in node.flags and any(reading.cib.find_node_attribute(node.name, "maintenance")):
            yield ActiveMaintenance("", node.name, "suspended", "maintenance=true")
    for name, resource in report.resources.items():
        if resource.is_managed:
            continue
        if reading.cib.is_meta_attribute(name, "maintenance", True):
            yield ActiveMaintenance(name, "", "suspended", "maintenance=true")
        elif reading.cib.is_meta_attribute(name, "is-managed", False) or not _is_covered(resource, report):
            yield ActiveMaintenance(name, "", "suspended", "is-managed=false")


def _is_covered(resource: TopResource, report: ClusterReport) -> bool:
    """Return whether the maintenance of the cluster or of a node makes the resource unmanaged."""
    return report.is_in_maintenance or any("maintenance" in report.nodes[node].flags for node in resource.nodes)

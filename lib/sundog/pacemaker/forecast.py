"""Asks Pacemaker's scheduler where resources would run after a change. The change is made only in a copy of the CIB."""

import os
import tempfile
from collections import Counter
from collections.abc import Iterable
from xml.etree.ElementTree import Element, SubElement, tostring

from sundog.messages import msg
from sundog.pacemaker.cib import RESOURCE_TAGS, move_constraint_id
from sundog.pacemaker.model import PROMOTED, FailedAction, TopResource, UnreadableOutput, strip_instance_number
from sundog.pacemaker.reader import Reading
from sundog.pacemaker.tools import PacemakerTools
from sundog.pacemaker.xml_documents import parse_document

#: The change that an action makes to the number of instances on its node. A live migration ends with a stop.
_EFFECTS = {"start": 1, "migrate_from": 1, "stop": -1}
#: The same for promoted instances. A promoted instance is demoted before it stops.
_ROLE_EFFECTS = {"promote": 1, "demote": -1}


class Forecast:
    """The places and roles of all primitives after the transition that the scheduler has planned."""

    def __init__(self, reading: Reading, graph: Element) -> None:
        resources = reading.report.resources.values()
        self._instances = Counter(
            (primitive.id, node)
            for resource in resources
            for primitive in resource.primitives
            for node in primitive.nodes
            if reading.report.nodes[node].is_up
        )
        self._promoted = Counter(
            (primitive.id, node)
            for resource in resources
            for primitive in resource.primitives
            for node in primitive.nodes
            if primitive.role in (PROMOTED, "promoting")
        )
        for action in graph.iterfind("synapse/action_set/rsc_op"):
            for primitive in action.iterfind("primitive"):
                place = strip_instance_number(primitive.get("id", "")), action.get("on_node", "")
                self._instances[place] += _EFFECTS.get(action.get("operation", ""), 0)
                self._promoted[place] += _ROLE_EFFECTS.get(action.get("operation", ""), 0)

    def nodes_of(self, primitive_ids: set[str]) -> list[str]:
        """Return the nodes on which all these primitives would be active."""
        counts = Counter(node for (name, node), count in self._instances.items() if name in primitive_ids and count > 0)
        return sorted(node for node, count in counts.items() if count == len(primitive_ids))

    def list_promoted(self, resource: TopResource) -> set[str]:
        """Return the IDs of the resource's primitives that would have a promoted instance."""
        promoted = {name for name, _ in self._promoted & self._instances}
        return promoted & {primitive.id for primitive in resource.primitives}

    def is_stopped(self, resource: TopResource) -> bool:
        """Return whether a part of the resource that is active now would be active nowhere."""
        active = {primitive.id for primitive in resource.primitives if primitive.nodes}
        lost = [name for name in active if not self.nodes_of({name})]
        # Each replica of a bundle has primitives of its own.
        return len(lost) == len(active) > 0 if resource.kind == "bundle" else bool(lost)


class Scenario:
    """A copy of the CIB with planned changes."""

    def __init__(self, reading: Reading) -> None:
        self._reading = reading
        self._root = parse_document(reading.cib.text, "cibadmin")

    def _section(self, name: str) -> Element:
        section = self._root.find(f"configuration/{name}")
        if section is None:
            raise UnreadableOutput(
                msg("the CIB has no section {name}", name=name), msg("run 'cibadmin --query' to see its output")
            )
        return section

    def drop_preference(self, resource: str) -> "Scenario":
        constraints = self._section("constraints")
        constraints[:] = [
            constraint for constraint in constraints if constraint.get("id") != move_constraint_id(resource)
        ]
        return self

    def locate(self, resource: str, node: str, score: str) -> "Scenario":
        """Replace the constraint of an earlier move, as `crm_resource --move` does."""
        self.drop_preference(resource)
        attributes = {"id": move_constraint_id(resource), "rsc": resource, "role": "Started", "node": node}
        SubElement(self._section("constraints"), "rsc_location", attributes, score=score)
        return self

    def enable(self, resource: str) -> "Scenario":
        return self._set_target_role(resource, "Started")

    def disable(self, resource: str) -> "Scenario":
        return self._set_target_role(resource, "Stopped")

    def _set_target_role(self, resource: str, role: str) -> "Scenario":
        for top in self._section("resources"):
            if top.get("id") == resource:
                _override(top, "meta_attributes", "target-role", role)
        return self

    def put_in_standby(self, node: str) -> "Scenario":
        nodes = self._section("nodes")
        element: Element | None = next((candidate for candidate in nodes if candidate.get("uname") == node), None)
        if element is None:  # A remote node has no entry until it has an attribute.
            element = SubElement(nodes, "node", id=f"sundog-{len(nodes)}", uname=node, type="remote")
        _override(element, "instance_attributes", "standby", "on")
        return self

    def end_maintenance(self, resource: str, node: str, names: Iterable[str]) -> "Scenario":
        """Delete these attributes of the node, or else of the resource, or else end maintenance mode."""
        if node:
            owners = self._find_node_entries(node)
        elif resource:
            tops = [top for top in self._section("resources") if top.get("id") == resource]
            members = [element for top in tops for element in top.iter() if element.tag in RESOURCE_TAGS]
            owners = [attributes for member in members for attributes in member.iterfind("meta_attributes")]
        else:
            owners, names = [self._section("crm_config")], ["maintenance-mode"]
        _delete_attributes(owners, set(names))
        return self

    def clear_failures(self, failures: Iterable[FailedAction]) -> "Scenario":
        """Delete the fail counts, which may keep a resource off a node that it prefers."""
        for failure in failures:
            entries = self._find_node_entries(failure.node)
            names = {pair.get("name", "") for entry in entries for pair in entry.iter("nvpair")}
            count = f"fail-count-{failure.resource}"
            _delete_attributes(entries, {name for name in names if strip_instance_number(name.split("#")[0]) == count})
        return self

    def _find_node_entries(self, node: str) -> list[Element]:
        entries = (*self._section("nodes"), *self._root.iterfind("status/node_state"))
        return [entry for entry in entries if entry.get("uname") == node]

    def forecast(self, tools: PacemakerTools) -> Forecast:
        """Run the scheduler. Raises SundogError."""
        with tempfile.TemporaryDirectory(prefix="sundog-") as directory:
            path = os.path.join(directory, "graph.xml")
            tools.write_transition(tostring(self._root, encoding="unicode"), path)
            try:
                with open(path, encoding="utf-8", errors="replace") as file:
                    text = file.read()
            except FileNotFoundError:
                text = ""
        return Forecast(self._reading, parse_document(text, "crm_simulate"))


def _delete_attributes(owners: Iterable[Element], names: set[str]) -> None:
    for element in [element for owner in owners for element in owner.iter()]:
        element[:] = [child for child in element if child.tag != "nvpair" or child.get("name") not in names]


def _override(element: Element, set_tag: str, name: str, value: str) -> None:
    """Set an attribute on the element, and wherever its descendants set it."""
    for pair in element.iter("nvpair"):
        if pair.get("name") == name:
            pair.set("value", value)
    attribute_set = Element(set_tag, id=f"sundog-forecast-{name}")
    SubElement(attribute_set, "nvpair", id=f"sundog-forecast-{name}-value", name=name, value=value)
    element.append(attribute_set)

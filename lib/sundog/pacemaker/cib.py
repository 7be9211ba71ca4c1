"""Reads from the CIB what crm_mon does not show: where attributes are set, and which constraints exist."""

import re
from collections import defaultdict
from collections.abc import Iterator
from functools import cached_property
from typing import NamedTuple

from sundog.messages import msg
from sundog.pacemaker.model import UnreadableOutput, strip_instance_number
from sundog.pacemaker.xml_documents import parse_document

#: `master` is the promotable clone of Pacemaker 1.1, which a CIB may still have.
RESOURCE_TAGS = ("primitive", "group", "clone", "master", "bundle")
_TRUE = ("true", "on", "yes", "y", "1")


class LinkedGroups(NamedTuple):
    """The groups that a request for one group affects too. The field names are those that control/rights.py reads."""

    before: list[str]  # they stop with it
    together: list[str]  # they may move or restart when it moves


class MovePreference(NamedTuple):
    """The constraint that a move of `resource` has left. `until` is the end of its lifetime, or ""."""

    resource: str
    node: str
    until: str

    def describe(self) -> str:
        constraint = move_constraint_id(self.resource)
        if not self.until:
            return msg("constraint {constraint} prefers {node}", constraint=constraint, node=self.node)
        return msg(
            "constraint {constraint} prefers {node} until {time}",
            constraint=constraint,
            node=self.node,
            time=self.until,
        )


class CibDocument:
    """One version of the CIB. Raises UnreadableOutput."""

    def __init__(self, text: str) -> None:
        self.text = text
        self._root = parse_document(text, "cibadmin")
        if self._root.tag != "cib" or self._root.find("configuration") is None:
            raise UnreadableOutput(
                msg("the output of cibadmin is not a CIB"), msg("run 'cibadmin --query' to see its output")
            )
        self._resources = {
            element.get("id", ""): element for element in self._root.iterfind("configuration/resources/*")
        }
        self._constraints = {
            element.get("id", ""): element for element in self._root.iterfind("configuration/constraints/*")
        }

    @property
    def epoch(self) -> int:
        """The version of the configuration."""
        epoch = self._root.get("epoch", "")
        return int(epoch) if epoch.isdecimal() else 0

    @property
    def cluster_name(self) -> str:
        return self._read_property("cluster-name")

    @property
    def has_watchdog_fencing(self) -> bool:
        """True if a lost node resets itself through SBD, which needs no fence device."""
        timeout = self._read_property("fencing-watchdog-timeout") or self._read_property("stonith-watchdog-timeout")
        return self._read_property("have-watchdog").lower() in _TRUE and re.search("[1-9]", timeout) is not None

    def _read_property(self, name: str) -> str:
        pair = self._root.find(f"configuration/crm_config/*/nvpair[@name='{name}']")
        return "" if pair is None else pair.get("value", "")

    @cached_property
    def last_starts(self) -> dict[tuple[str, str], str]:
        """By node and primitive, an ID of its last action, if that is a start or a promotion."""
        return {
            (node.get("uname", ""), strip_instance_number(resource.get("id", ""))): (
                f"{action.get('call-id')} {action.get('transition-key')}"
            )
            for node in self._root.iterfind("status/node_state")
            for resource in node.iter("lrm_resource")
            for action in resource.iterfind("lrm_rsc_op")
            if action.get("id", "").endswith("_last_0") and action.get("operation") in ("start", "promote")
        }

    def find_top(self, primitive: str) -> str:
        """Return the ID of the resource without a parent that has this primitive."""
        return next(iter(self._tops_by_reference[primitive]), primitive)

    def find_meta_attribute(self, resource: str, name: str) -> list[str]:
        """Return the IDs of the resource and of its members that set this meta-attribute themselves."""
        top = self._resources.get(resource)
        return [
            element.get("id", "")
            for element in (() if top is None else top.iter())
            if element.tag in RESOURCE_TAGS
            and any(pair.get("name") == name for pair in element.iterfind("meta_attributes/nvpair"))
        ]

    def is_meta_attribute(self, resource: str, name: str, value: bool) -> bool:
        """Return whether the resource or one of its members sets this meta-attribute to this truth value."""
        top = self._resources.get(resource)
        pairs = () if top is None else top.iterfind(".//meta_attributes/nvpair")
        return any(pair.get("name") == name and (pair.get("value", "").lower() in _TRUE) == value for pair in pairs)

    def find_node_attribute(self, node: str, name: str) -> Iterator[str]:
        """Yield each lifetime, `forever` or `reboot`, for which the node has this attribute."""
        for lifetime, path in (("forever", "configuration/nodes/node"), ("reboot", "status/node_state")):
            elements = [element for element in self._root.iterfind(path) if element.get("uname") == node]
            if any(pair.get("name") == name for element in elements for pair in element.iter("nvpair")):
                yield lifetime

    def preferred_node(self, resource: str) -> str | None:
        """Return the node of the permanent constraint that `crm_resource --move` has left, if there is one."""
        constraint = self._constraints.get(move_constraint_id(resource))
        return None if constraint is None else constraint.get("node")

    def list_preferences(self, resource: str) -> Iterator[MovePreference]:
        """Yield the constraints that moves of the resource and of its members have left, whichever tool made them."""
        top = self._resources.get(resource)
        for name in (
            element.get("id", "") for element in (() if top is None else top.iter()) if element.tag in RESOURCE_TAGS
        ):
            constraint = self._constraints.get(move_constraint_id(name))
            if constraint is None:
                continue
            # A constraint with a lifetime has a rule in place of a node.
            nodes = [
                expression.get("value", "")
                for expression in constraint.iterfind("rule/expression[@attribute='#uname']")
            ]
            ends = [expression.get("end", "") for expression in constraint.iterfind("rule/date_expression")]
            node = constraint.get("node") or next(iter(nodes), "")
            if node:
                yield MovePreference(name, node, next(iter(ends), ""))

    def find_links(self) -> dict[str, LinkedGroups]:
        """Return, for each resource without a parent, the others that its order and colocation constraints affect.

        Scores are ignored, and all members of a resource set count as affected, so the result may name too many.
        """
        tops = self._tops_by_reference
        links = {name: LinkedGroups([], []) for name in self._resources}
        for constraint in self._constraints.values():
            is_colocation = constraint.tag == "rsc_colocation"
            if not is_colocation and constraint.tag != "rsc_order":
                continue
            in_sets = [top for reference in constraint.iter("resource_ref") for top in tops[reference.get("id", "")]]
            primaries = in_sets or tops[constraint.get("with-rsc" if is_colocation else "first", "")]
            dependents = in_sets or tops[constraint.get("rsc" if is_colocation else "then", "")]
            for primary in primaries:
                links[primary].before.extend(dependents)
                links[primary].together.extend(dependents)
            for dependent in dependents if is_colocation else ():
                links[dependent].together.extend(primaries)
        return links

    @cached_property
    def _tops_by_reference(self) -> dict[str, list[str]]:
        """Map everything that a constraint can name (a resource, a template or a tag) to resources without a parent."""
        tops: dict[str, list[str]] = defaultdict(list)
        for name, top in self._resources.items():
            for element in top.iter():
                if element.tag in RESOURCE_TAGS:
                    for reference in filter(None, (element.get("id"), element.get("template"))):
                        tops[reference].append(name)
        for tag in self._root.iterfind("configuration/tags/tag"):
            tops[tag.get("id", "")] = [name for member in tag for name in tops[member.get("id", "")]]
        return tops


def move_constraint_id(resource: str) -> str:
    return f"cli-prefer-{resource}"

"""Parses the XML status of crm_mon, of Pacemaker 2.0 to 3.0.

Unknown attributes are ignored, because most releases add some. An unknown kind of node or resource, role or truth value
is recorded as a surprise, and never counts as running.
"""

import re
from collections.abc import Iterator
from xml.etree.ElementTree import Element

from sundog.messages import join, msg
from sundog.pacemaker.model import (
    INFINITY,
    PROMOTED,
    RUNNING_ROLES,
    STOPPED,
    UNPROMOTED,
    Ban,
    ClusterNode,
    ClusterReport,
    FailedAction,
    Instance,
    PacemakerDown,
    Primitive,
    TopResource,
    UnreadableOutput,
    strip_instance_number,
)
from sundog.pacemaker.xml_documents import parse_document
from sundog.system._known_secrets import quote_safely
from sundog.text import clean

#: The newest version of Pacemaker's XML schema (xml/api in its source) that this parser was written for.
NEWEST_SCHEMA = (2, 42)
MAX_GROUPS = 500
MAX_NODES = 256
MAX_PRIMITIVES = 5000
START_REMEDY = msg("run 'systemctl status pacemaker corosync' on this node")
_UPGRADE_REMEDY = msg("upgrade Sundog, and use 'crm_mon' until then")
_FORMER_ROLES = {"master": PROMOTED, "slave": UNPROMOTED}
_ROLES = (STOPPED, *RUNNING_ROLES, "starting", "stopping", "migrating", "promoting", "demoting")
_NODE_FLAGS = ("online", "standby", "standby_onfail", "maintenance", "pending", "unclean", "shutdown")
_OPERATION_KEY = re.compile(r"(.+?)_(?:migrate_to|migrate_from|[a-z-]+)_\d+")


def parse_report(text: str) -> ClusterReport:
    """Parse the output of crm_mon. Raises PacemakerDown, UnreadableOutput."""
    return _ReportParser(parse_document(text, "crm_mon")).parse()


class _ReportParser:
    def __init__(self, root: Element) -> None:
        self._root = root
        self._surprises: list[str] = []
        self._orphans: list[Primitive] = []

    def parse(self) -> ClusterReport:
        root = self._root
        self._check_schema()
        # crm_mon 2.1.5 reports success even if it cannot reach the CIB, so only the content tells.
        error = root.findtext("status/errors/error") or root.findtext("pacemakerd")
        if root.find("summary") is None and root.find("status") is not None:
            raise PacemakerDown(
                msg("crm_mon shows no status: {error}", error=clean(error or msg("Pacemaker is not ready"), 200)),
                START_REMEDY,
            )
        dc = self._require("summary/current_dc")
        options = self._require("summary/cluster_options")
        has_dc = self._flag(dc, "present")
        nodes = [self._parse_node(element) for element in self._require("nodes")]
        is_fencing_enabled = any(self._flag(options, name, False) for name in ("fencing-enabled", "stonith-enabled"))
        # crm_mon omits an empty list.
        is_empty = root.find("resources") is None and root.find("summary/resources_configured[@number='0']") is not None
        parsed = [] if is_empty else [self._parse_top(element) for element in self._require("resources")]
        resources = [resource for resource in parsed if resource is not None]
        # crm_mon may show a resource on a node that has been removed from the configuration.
        listed = {node.name for node in nodes}
        for name in sorted({name for resource in resources for name in resource.nodes} - listed):
            nodes.append(ClusterNode(name, "", "member", frozenset(), ""))
        _check_limit(len(nodes), MAX_NODES, msg("nodes"))
        _check_limit(len(resources), MAX_GROUPS, msg("groups"))
        _check_limit(sum(len(list(resource.primitives)) for resource in resources), MAX_PRIMITIVES, msg("resources"))
        return ClusterReport(
            dc=dc.get("name") if has_dc else None,
            has_quorum=has_dc and self._flag(dc, "with_quorum"),
            is_in_maintenance=self._flag(options, "maintenance-mode", False),
            stops_all=self._flag(options, "stop-all-resources", False),
            nodes={node.name: node for node in nodes},
            resources={resource.id: resource for resource in resources if not _is_fence_device(resource)},
            fence_devices=tuple(
                primitive for top in filter(_is_fence_device, resources) for primitive in top.primitives
            ),
            orphans=tuple(self._orphans),
            failures=self._parse_failures(),
            bans=tuple(self._parse_bans()),
            surprises=tuple(dict.fromkeys(self._surprises)),
            is_fencing_enabled=is_fencing_enabled,
        )

    def _check_schema(self) -> None:
        if self._root.tag == "crm_mon":
            return  # the format of --as-xml, which has no version
        text = clean(self._root.get("api-version", "none"), 20)
        version = re.fullmatch(r"([0-9]+)\.([0-9]+)", text)
        if self._root.tag != "pacemaker-result" or version is None or int(version[1]) != NEWEST_SCHEMA[0]:
            raise UnreadableOutput(
                msg("crm_mon uses XML schema {version}, which Sundog cannot read", version=text), _UPGRADE_REMEDY
            )
        if int(version[2]) > NEWEST_SCHEMA[1]:
            known = ".".join(map(str, NEWEST_SCHEMA))
            self._surprises.append(msg("XML schema {version} is newer than {known}", version=text, known=known))

    def _require(self, path: str) -> Element:
        element = self._root.find(path)
        if element is None:
            raise UnreadableOutput(msg("the output of crm_mon has no element {path}", path=path), _UPGRADE_REMEDY)
        return element

    def _name(self, element: Element, attribute: str) -> str:
        name = element.get(attribute, "")
        if not name:
            raise UnreadableOutput(
                msg(
                    "the output of crm_mon has an element {tag} without {attribute}",
                    tag=clean(element.tag, 40),
                    attribute=attribute,
                ),
                _UPGRADE_REMEDY,
            )
        return name

    def _note_value(self, element: Element, attribute: str) -> None:
        name = clean(element.get("name") or element.get("id") or element.tag, 80)
        value = clean(element.get(attribute, ""), 40)
        self._surprises.append(
            msg("{name} has the unknown value {attribute}='{value}'", name=name, attribute=attribute, value=value)
        )

    def _note_element(self, element: Element) -> None:
        self._surprises.append(msg("element {tag} is unknown", tag=clean(element.tag, 40)))

    def _flag(self, element: Element, attribute: str, default: bool | None = None) -> bool:
        value = element.get(attribute)
        if value is None and default is not None:
            return default
        if value not in ("true", "false"):
            self._note_value(element, attribute)
        return value == "true"

    def _parse_node(self, element: Element) -> ClusterNode:
        kind = element.get("type", "")
        if kind not in ("member", "remote", "ping"):
            self._note_value(element, "type")
        is_guest = "id_as_resource" in element.attrib or "container_id" in element.attrib
        return ClusterNode(
            self._name(element, "name"),
            element.get("id", ""),
            "guest" if is_guest else kind,
            frozenset(flag for flag in _NODE_FLAGS if self._flag(element, flag)),
            element.get("health", "green"),
        )

    def _parse_top(self, element: Element) -> TopResource | None:
        if element.tag not in ("resource", "group", "clone", "bundle"):
            self._note_element(element)
            return None
        name = self._name(element, "id")
        if element.tag in ("resource", "group"):
            instance = self._parse_instance(element)
            kind = "primitive" if element.tag == "resource" else "group"
            return TopResource(name, kind, (instance,)) if instance else None
        instances = tuple(filter(None, map(self._parse_instance, element)))
        if not instances:
            return None
        roles = {primitive.role for instance in instances for primitive in instance}
        is_promotable = self._flag(element, "multi_state", False) or not roles.isdisjoint((PROMOTED, UNPROMOTED))
        return TopResource(name, element.tag, instances, is_promotable)

    def _parse_instance(self, element: Element) -> Instance:
        primitives = []
        for child in element if element.tag in ("group", "replica") else [element]:
            if child.tag != "resource":
                self._note_element(child)
                continue
            primitive = self._parse_primitive(child)
            # Pacemaker 3.0.2 calls an orphan "removed".
            if not (self._flag(child, "orphaned", False) or self._flag(child, "removed", False)):
                primitives.append(primitive)
            elif primitive.nodes:
                self._orphans.append(primitive)
        return tuple(primitives)

    def _parse_primitive(self, element: Element) -> Primitive:
        role = _normalise_role(element.get("role", ""))
        if role not in _ROLES:
            self._note_value(element, "role")
            role = "unknown"
        nodes = tuple(self._name(node, "name") for node in element.findall("node"))
        return Primitive(
            id=strip_instance_number(self._name(element, "id")),
            agent=element.get("resource_agent", "").replace("::", ":"),
            role=role,
            target_role=_normalise_role(element.get("target_role", "")),
            nodes=nodes if self._flag(element, "active") else (),
            is_failed=self._flag(element, "failed"),
            is_blocked=self._flag(element, "blocked", False),
            is_managed=self._flag(element, "managed"),
        )

    def _parse_failures(self) -> tuple[FailedAction, ...]:
        """Merge the fail counts with the failed actions. Either can exist without the other."""
        failures: dict[tuple[str, str], FailedAction] = {}
        for node in self._root.iterfind("node_history/node"):
            for history in node.iterfind("resource_history[@fail-count]"):
                key = strip_instance_number(self._name(history, "id")), self._name(node, "name")
                count = _parse_score(history.get("fail-count", ""))
                threshold = _parse_score(history.get("migration-threshold", ""))
                failures[key] = FailedAction(*key, count, "", "", "", 0 < threshold <= count)
        for element in self._root.iterfind("failures/failure"):
            operation = element.get("op_key") or self._name(element, "id")
            match = _OPERATION_KEY.fullmatch(operation)
            key = strip_instance_number(match[1] if match else operation), self._name(element, "node")
            interval_ms = operation.rpartition("_")[2]
            status = element.get("status", "")
            result = element.get("exitstatus", "") if status.lower() in ("complete", "done") else status
            failures[key] = failures.get(key, FailedAction(*key, 0, "", "", "", False))._replace(
                action=clean(element.get("task", ""), 40),
                reason=quote_safely(join(": ", filter(None, (result, element.get("exitreason")))), 300),
                call=f"{element.get('call')} {element.get('last-rc-change')}",
                interval_s=int(interval_ms) / 1000 if interval_ms.isdecimal() else 0.0,
            )
        return tuple(failures.values())

    def _parse_bans(self) -> Iterator[Ban]:
        for ban in self._root.iterfind("bans/ban"):
            is_for_one_role = "true" in (ban.get("promoted-only"), ban.get("master_only"))
            if _parse_score(ban.get("weight", "")) <= -INFINITY and not is_for_one_role:
                yield Ban(ban.get("id", ""), ban.get("resource", ""), ban.get("node", ""))


def _normalise_role(role: str) -> str:
    return _FORMER_ROLES.get(role.lower(), role.lower())


def _parse_score(text: str) -> int:
    number = text.replace("INFINITY", str(INFINITY))
    return int(number) if re.fullmatch(r"[-+]?[0-9]{1,12}", number) else 0


def _is_fence_device(resource: TopResource) -> bool:
    return all(primitive.is_fence_device for primitive in resource.primitives)


def _check_limit(count: int, limit: int, noun: str) -> None:
    if count > limit:
        raise UnreadableOutput(
            msg(
                "the cluster has too many {noun}: {count}, and the limit is {limit}",
                noun=noun,
                count=count,
                limit=limit,
            ),
            msg("use 'crm_mon' for this cluster"),
        )

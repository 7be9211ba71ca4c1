"""The analysis behind svcs -x: finds why instances are not running, and which others they block (svcs's explain.c).

An offline instance inherits the causes of the dependencies that it waits for. Any other instance that is not running is
its own cause.
"""

import os

from sunlab.smf.configd.fmri import MASTER, parse
from sunlab.smf.configd.properties import first_value, values
from sunlab.smf.configd.repository import Instance, Repository
from sunlab.smf.milestone import is_enabled

RUNNING = ("online", "degraded")


class InstanceNode:
    """An instance in the analysis. A running instance has no causes of its own."""

    def __init__(self, instance: Instance) -> None:
        self.instance = instance
        self.fmri = str(instance.fmri)
        restarter = instance.groups.get("restarter")
        props = restarter.props if restarter is not None else {}

        def value(name: str, default: str) -> str:
            return props[name].values[0] if name in props and props[name].values else default

        self.state = value("state", "uninitialized")
        self.next = value("next_state", "none")
        self.aux = value("auxiliary_state", "none")
        self.status = int(value("start_method_waitstatus", "0"))
        self.since = float(value("state_timestamp", "0"))
        self.logfile = value("logfile", "")
        # cause -> next hop towards it, or None for this instance
        self.causes: dict[str, InstanceNode | None] | None = None
        self.absent: list[str] = []  # dependencies that do not exist
        self.waiting: dict[str, InstanceNode] = {}  # the instances that wait for it directly
        self.restarter_bad = ""  # invalid or absent
        self.active = False

    @property
    def is_running(self) -> bool:
        return self.state in RUNNING

    @property
    def enabled(self) -> bool:
        return is_enabled(self.instance)

    @property
    def temporary(self) -> bool:
        """Whether a temporary setting overrides the persistent enabled state."""
        general = first_value(self.instance.groups, "general", "enabled", "false")
        return first_value(self.instance.groups, "general_ovr", "enabled", general) != general

    @property
    def restarter(self) -> str:
        return first_value(self.instance.running(), "general", "restarter", MASTER)


class CauseAnalysis:
    def __init__(self, repository: Repository) -> None:
        self.repository = repository
        self.nodes: dict[str, InstanceNode] = {}
        self.causes: dict[str, InstanceNode] = {}  # the root causes, which keep themselves or others from running
        for instance in repository.instances():
            state = first_value(instance.groups, "restarter", "state")
            if state and state not in RUNNING:
                self.analyse(self.node(instance))

    def node(self, instance: Instance) -> InstanceNode:
        name = str(instance.fmri)
        if name not in self.nodes:
            self.nodes[name] = InstanceNode(instance)
        return self.nodes[name]

    def impact(self, node: InstanceNode) -> list[InstanceNode]:
        """Return the instances that are not running because of this one, directly or indirectly."""
        blocked: dict[str, InstanceNode] = {}
        pending = list(node.waiting.values())
        while pending:
            dependent = pending.pop(0)
            if dependent.fmri not in blocked:
                blocked[dependent.fmri] = dependent
                pending += dependent.waiting.values()
        return list(blocked.values())

    def path(self, node: InstanceNode, cause: str) -> list[InstanceNode]:
        """Return the chain of dependencies from `node` to the cause, without `node` itself."""
        hops: list[InstanceNode] = []
        hop = (node.causes or {}).get(cause)
        while hop is not None and hop not in hops:
            hops.append(hop)
            hop = (hop.causes or {}).get(cause) if hop.fmri != cause else None
        return hops

    # --- causes

    def analyse(self, node: InstanceNode) -> bool:
        """Fill in `node.causes`. Return False if the instance depends on itself."""
        if node.active:
            return False
        if node.causes is not None:
            return True
        node.causes = {}
        if node.state != "offline" or node.next != "none":
            node.causes[node.fmri] = None
            own = node.state not in RUNNING + ("uninitialized",) and (node.state != "disabled" or node.enabled)
            if own:
                self.causes[node.fmri] = node
            return True
        node.active = True
        self._analyse_dependencies(node)
        if not node.causes:
            self._blame_restarter_or_self(node)
        node.active = False
        return True

    def _blame_restarter_or_self(self, node: InstanceNode) -> None:
        name = parse(node.restarter)
        entity = self.repository.find(name) if name is not None else None
        restarter = self.node(entity) if isinstance(entity, Instance) else None
        if not node.absent and restarter is not None and not restarter.is_running:
            self._inherit_causes(node, restarter)
            return
        if not node.absent and restarter is None:
            node.restarter_bad = "invalid" if name is None else "absent"
        node.causes = {**(node.causes or {}), node.fmri: None}
        self.causes[node.fmri] = node

    def _analyse_dependencies(self, node: InstanceNode) -> None:
        view = node.instance.running()
        for group in [name for name in view if view[name].type == "dependency"]:
            grouping = first_value(view, group, "grouping")
            entities = values(view, group, "entities")
            if first_value(view, group, "type") == "path":
                existing = [e for e in entities if os.path.exists(e[len("file:") :].replace("//localhost", "", 1))]
                if grouping == "require_any":
                    node.absent += [] if existing else list(entities)
                else:
                    node.absent += [e for e in entities if (e in existing) == (grouping == "exclude_all")]
            else:
                self._analyse_service_dependency(node, grouping, entities)

    def _analyse_service_dependency(self, node: InstanceNode, grouping: str, entities: tuple[str, ...]) -> None:
        resolved = [(entity, self._resolve_entity(entity)) for entity in entities]
        if grouping == "require_any" and any(
            candidate.is_running for _, candidates in resolved for candidate in candidates or ()
        ):
            return
        for entity, candidates in resolved:
            if candidates is None:
                if grouping in ("require_all", "require_any"):
                    node.absent.append(entity)
                continue
            for candidate in self._find_blockers(grouping, candidates):
                self._inherit_causes(node, candidate)

    @staticmethod
    def _find_blockers(grouping: str, candidates: list[InstanceNode]) -> list[InstanceNode]:
        """Return the instances of an entity that keep the dependency from being satisfied."""
        if grouping == "exclude_all":
            return [candidate for candidate in candidates if candidate.is_running]
        if grouping == "optional_all":
            return [
                candidate
                for candidate in candidates
                if candidate.enabled and not candidate.is_running and candidate.state != "maintenance"
            ]
        if grouping == "require_all" and any(candidate.is_running for candidate in candidates):
            return []
        return [candidate for candidate in candidates if not candidate.is_running]

    def _resolve_entity(self, entity: str) -> list[InstanceNode] | None:
        """Return the instances of an entity, or None if the service or instance does not exist."""
        name = parse(entity)
        target = self.repository.find(name) if name is not None else None
        if target is None:
            return None
        return [
            self.node(instance)
            for instance in ([target] if isinstance(target, Instance) else target.instances.values())
        ]

    def _inherit_causes(self, node: InstanceNode, source: InstanceNode) -> None:
        """Add the causes of `source` to those of `node`."""
        if not self.analyse(source) or node.causes is None:
            return
        source.waiting[node.fmri] = node
        for cause in source.causes or {}:
            if cause not in node.causes:
                node.causes[cause] = source
                self.causes[cause] = self.nodes[cause]

"""The dependency graph: evaluates dependencies, finds dependents and orders stops (svc.startd's graph.c). No I/O.

An evaluation returns 1 (satisfied), 0 (not satisfied yet) or -1 (not satisfiable without an administrator).
"""

from collections.abc import Callable, Iterator

from sunlab.smf.restarter.instance_spec import FILE, Dependency, InstanceSpec

RUNNING = ("online", "degraded")


class Vertex:
    """An instance in the dependency graph."""

    def __init__(self, fmri: str, spec: InstanceSpec, enabled: bool) -> None:
        self.fmri = fmri
        self.spec = spec
        self.enabled = enabled
        self.state = "uninitialized"
        self.to_disable = False  # an administrator's disable is in progress
        self.to_offline = False  # must go offline for such a disable, its own or a dependency's

    @property
    def is_marked(self) -> bool:
        """Whether the instance is marked to go down, and so ignores changes of its dependencies (is_inst_bypassed)."""
        return self.to_disable or self.to_offline

    @property
    def running(self) -> bool:
        return self.state in RUNNING


class Graph:
    def __init__(self, exists: Callable[[str], bool]) -> None:
        self.vertices: dict[str, Vertex] = {}
        self.services: dict[str, set[str]] = {}
        self.dependents_by_entity: dict[str, set[str]] = {}  # entity -> the instances that depend on it
        self.exists = exists

    def put(self, vertex: Vertex) -> None:
        self.drop(vertex.fmri)
        self.vertices[vertex.fmri] = vertex
        self.services.setdefault(service_of(vertex.fmri), set()).add(vertex.fmri)
        for dependency in vertex.spec.dependencies:
            for entity in dependency.entities:
                self.dependents_by_entity.setdefault(entity, set()).add(vertex.fmri)

    def drop(self, fmri: str) -> None:
        old = self.vertices.pop(fmri, None)
        if old is None:
            return
        self.services[service_of(fmri)].discard(fmri)
        for dependency in old.spec.dependencies:
            for entity in dependency.entities:
                self.dependents_by_entity[entity].discard(fmri)

    def instances(self, entity: str) -> list[str]:
        """Return the instances that an entity stands for. A file has none."""
        if entity in self.vertices:
            return [entity]
        return sorted(self.services.get(entity, ()))

    def dependents(self, fmri: str) -> Iterator[tuple[Vertex, Dependency]]:
        """Yield each dependent of this instance or of its service, with the dependency that names it."""
        service = service_of(fmri)
        names = self.dependents_by_entity.get(fmri, set()) | self.dependents_by_entity.get(service, set())
        for name in sorted(names):
            for dependency in self.vertices[name].spec.dependencies:
                if fmri in dependency.entities or service in dependency.entities:
                    yield self.vertices[name], dependency

    def evaluate_dependencies(self, fmri: str, seen: frozenset[str] = frozenset()) -> int:
        """Evaluate all dependencies of an instance. Return 1, 0 or -1."""
        results = [self.evaluate_group(d, seen | {fmri}) for d in self.vertices[fmri].spec.dependencies]
        return min(results, default=1)

    def evaluate_group(self, dependency: Dependency, seen: frozenset[str] = frozenset()) -> int:
        if dependency.grouping == "exclude_all":
            return min((self._evaluate_exclusion(e) for e in dependency.entities), default=1)
        results = [self.evaluate_entity(e, seen) for e in dependency.entities]
        if dependency.grouping == "require_all":
            return min(results, default=1)
        if dependency.grouping == "require_any":
            return max(results, default=1)
        return min((0 if v == 0 else 1 for v in results), default=1)

    def evaluate_entity(self, entity: str, seen: frozenset[str]) -> int:
        if entity.startswith(FILE):
            return 1 if self.exists(entity[len(FILE) :]) else -1
        return max((self._evaluate_instance(i, seen) for i in self.instances(entity)), default=-1)

    def _evaluate_instance(self, fmri: str, seen: frozenset[str]) -> int:
        vertex = self.vertices[fmri]
        if vertex.to_disable:
            return -1
        if vertex.running:
            return 0 if vertex.to_offline else 1
        if vertex.state == "uninitialized":
            return 0
        if vertex.state == "offline" and vertex.enabled and fmri not in seen:
            return -1 if self.evaluate_dependencies(fmri, seen) < 0 else 0
        return -1

    def _evaluate_exclusion(self, entity: str) -> int:
        if entity.startswith(FILE):
            return -1 if self.exists(entity[len(FILE) :]) else 1
        results = []
        for fmri in self.instances(entity):
            vertex = self.vertices[fmri]
            if vertex.state in ("disabled", "maintenance"):
                results.append(1)
            else:
                results.append(-1 if vertex.running and vertex.enabled else 0)
        return min(results, default=1)

    def is_in_cycle(self, fmri: str) -> bool:
        """Return whether this instance can be reached from its own dependencies. exclude_all edges are not followed."""
        pending = self.list_dependencies(fmri)
        seen = set()
        while pending:
            name = pending.pop()
            if name == fmri:
                return True
            if name not in seen:
                seen.add(name)
                pending += self.list_dependencies(name)
        return False

    def list_dependencies(self, fmri: str) -> list[str]:
        """Return the instances that this one depends on directly, ignoring exclude_all dependencies."""
        return [
            i
            for d in self.vertices[fmri].spec.dependencies
            if d.grouping != "exclude_all"
            for e in d.entities
            for i in self.instances(e)
        ]

    def mark_subtree(self, fmri: str) -> None:
        """Recursively mark the running dependents whose restart_on is restart or refresh.

        A dependent that is still starting is not marked.
        """
        pending = [fmri]
        while pending:
            for vertex, dependency in self.dependents(pending.pop()):
                if is_stopped_by_restart(dependency) and vertex.running and not vertex.to_offline:
                    vertex.to_offline = True
                    pending.append(vertex.fmri)

    def is_leaf_of_subtree(self, fmri: str) -> bool:
        """Return whether none of the instance's marked dependents is running (insubtree_dependents_down)."""
        return not any(
            is_stopped_by_restart(dependency) and vertex.running and vertex.to_offline
            for vertex, dependency in self.dependents(fmri)
        )

    def list_downstream(self, fmri: str) -> list[str]:
        """Return the instances whose dependencies a change of this one may have made satisfied or unsatisfiable,
        nearest first.
        """
        affected: list[str] = []
        pending = [fmri]
        while pending:
            for vertex, _ in self.dependents(pending.pop(0)):
                if vertex.fmri not in affected and not vertex.running:
                    affected.append(vertex.fmri)
                    pending.append(vertex.fmri)
        return affected


def service_of(fmri: str) -> str:
    """Return the service of an instance FMRI: svc:/a/b for svc:/a/b:c."""
    return fmri[: fmri.index(":", 4)]


def is_stopped_by_restart(dependency: Dependency) -> bool:
    """Return whether a dependent stops when this dependency is disabled or restarted."""
    return dependency.restart_on in ("restart", "refresh") and dependency.grouping != "exclude_all"


def is_stopped_by(dependency: Dependency, cause: str) -> bool:
    """Return whether the dependent stops when its dependency stops for this cause: error, restart or refresh (smf(7),
    restart_on).
    """
    reach = {"error": ("error", "restart", "refresh"), "restart": ("restart", "refresh"), "refresh": ("refresh",)}
    return dependency.grouping != "exclude_all" and dependency.restart_on in reach[cause]

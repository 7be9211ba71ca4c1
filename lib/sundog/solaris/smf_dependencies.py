"""Finds out why SMF instances are offline: whether they will start by themselves, and what they wait for.

The rules are those by which svc.startd evaluates an optional_all dependency (graph.c, dependency_satisfied). It waits
for an offline instance, unless that requires something that only an administrator can bring online.
"""

import re
from collections.abc import Collection
from typing import NamedTuple

from sundog.solaris import smf
from sundog.system import host_speed
from sundog.system.run import CommandFailed, Run

_UNINITIALIZED = "uninitialized"
_ABSENT = "absent"
#: svcs shows "multiple" for a service that has several instances.
_UNDECIDED = (smf.OFFLINE, _UNINITIALIZED, "multiple")
_ENTITY = re.compile(r"(\S+) \(([a-z_]+)\*?\)")
#: A zone chooses its graph, and could extend it without end. What lies beyond these limits counts as absent.
_MAX_LEVELS = 32
_MAX_INSTANCES = 2000


class Blocker(NamedTuple):
    """The instance or file at the end of a chain of unsatisfied dependencies."""

    fmri: str
    state: str

    @property
    def is_starting(self) -> bool:
        return self.state in (smf.OFFLINE, _UNINITIALIZED)


class ListedInstance(NamedTuple):
    """A block of `svcs -l`. A dependency consists of its grouping, and the state of each of its entities."""

    status: smf.InstanceState
    dependencies: list[tuple[str, dict[str, str]]]


class DependencyGraph:
    """The part of a host's graph that decides about some instances."""

    def __init__(self, run: Run, fmris: Collection[str]) -> None:
        """Read the graph, with one svcs call for each level of offline instances. Raises CommandFailed."""
        self.instances: dict[str, ListedInstance] = {}
        self._blockers: dict[str, Blocker | None] = {}
        asked: set[str] = set()
        for _ in range(_MAX_LEVELS):
            asked.update(fmris)
            if not fmris or len(asked.union(self.instances)) > _MAX_INSTANCES:
                break
            listed = _list_instances(run, sorted(fmris))
            self.instances.update(listed)
            fmris = {
                entity
                for instance in listed.values()
                if instance.status.state in (smf.OFFLINE, smf.DISABLED)
                for _, entities in instance.dependencies
                for entity, state in entities.items()
                if state in _UNDECIDED and entity not in asked
            }

    def find_blocker(self, fmri: str) -> Blocker | None:
        """Return what keeps an instance from running, which may be the instance itself, or None if it runs."""
        if fmri not in self._blockers:
            status = self.instances[fmri].status
            self._blockers[fmri] = None if _is_running(status.state) else Blocker(fmri, status.state)
            if status.state == smf.OFFLINE and not status.moving and (found := self.list_blockers(fmri)):
                self._blockers[fmri] = min(found, key=lambda blocker: blocker.is_starting)
        return self._blockers[fmri]

    def list_blockers(self, fmri: str) -> list[Blocker]:
        """Return the blockers of the unsatisfied dependencies of an instance, which may be disabled."""
        blockers: list[Blocker] = []
        for grouping, entities in self.instances[fmri].dependencies:
            if grouping == "exclude_all":
                blockers += [Blocker(entity, state) for entity, state in entities.items() if _is_running(state)]
                continue
            by_entity = [self._evaluate_entity(entity, state) for entity, state in entities.items()]
            flattened = [blocker for each in by_entity for blocker in each]
            if grouping == "optional_all":
                blockers += [blocker for blocker in flattened if blocker is not None and blocker.is_starting]
            elif grouping == "require_any":
                blockers += _require_any(flattened)
            else:
                blockers += [blocker for each in by_entity for blocker in _require_any(each)]
        return blockers

    def _evaluate_entity(self, entity: str, state: str) -> list[Blocker | None]:
        """Return the result of `find_blocker` for each instance that the entity stands for."""
        if state not in _UNDECIDED:
            return [None if _is_running(state) else Blocker(entity, state)]
        fmris = [fmri for fmri in self.instances if entity in (fmri, fmri.rpartition(":")[0])]
        return [self.find_blocker(fmri) for fmri in fmris] or [Blocker(entity, _ABSENT)]


def _is_running(state: str) -> bool:
    return state in (smf.ONLINE, smf.DEGRADED)


def _require_any(results: list[Blocker | None]) -> list[Blocker]:
    """Return the most hopeful blocker of several alternatives, or none if one of them runs."""
    if None in results:
        return []
    return sorted(filter(None, results), key=lambda blocker: not blocker.is_starting)[:1]


def _list_instances(run: Run, fmris: list[str]) -> dict[str, ListedInstance]:
    result = run([smf.SVCS, "-l", *fmris], timeout_s=host_speed.scale(smf.COMMAND_TIMEOUT_S))
    if not result.ok and not (result.rc == 1 and smf.has_only_unmatched_patterns(result.err)):
        raise CommandFailed(result)
    instances = {}
    for block in result.out.split("\n\n"):
        rows = [(row[0], row[1]) for line in block.splitlines() if len(row := line.strip().split(None, 1)) == 2]
        fields = dict(rows)
        if "fmri" in fields and "state" in fields:
            next_state = fields.get("next_state", "none")
            state = fields["state"]
            if state == _UNINITIALIZED and fields.get("enabled", "").startswith("false"):
                state = smf.DISABLED  # only its restarter changes the state, and inetd may never run
            instances[fields["fmri"]] = ListedInstance(
                smf.InstanceState(state, "-" if next_state == "none" else next_state),
                [(value.partition("/")[0], dict(_ENTITY.findall(value))) for key, value in rows if key == "dependency"],
            )
    return instances

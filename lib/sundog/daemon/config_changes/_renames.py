"""Finds the resources that a change gives another name or another group. All functions are pure.

The ledger follows pools, zones and addresses by their identity, but knows everything else only by GROUP.RESOURCE. To
the cluster, a renamed server is therefore a new one, which nothing keeps from starting.
"""

from collections.abc import Collection, Sequence
from typing import NamedTuple

from sundog.config.diff import ConfigDiff
from sundog.config.model import Cluster, Resource
from sundog.core.ledger.ledger import NEW_ENTRY, Ledger
from sundog.core.ledger.maintenance import record_key
from sundog.errors import ConfigProblem
from sundog.messages import msg


class Rename(NamedTuple):
    group: str
    resource: str
    new_group: str
    new_resource: str

    @property
    def labels(self) -> dict[str, str]:
        """The fields of a message."""
        return {"resource": f"{self.group}.{self.resource}", "other": f"{self.new_group}.{self.new_resource}"}


def list_renames(old: Cluster, new: Cluster, diff: ConfigDiff) -> list[Rename]:
    """Return a rename wherever one resource loses a mark that another one gains.

    Hundreds of groups may gain the same mark. Two of them include one that is not the resource's own, which suffices.
    """
    gained = _find_own_marks(new, old, diff.added + diff.changed)
    heirs = {mark: list(dict(resources).items())[:2] for mark, resources in gained.items()}
    lost = _find_own_marks(old, new, diff.removed + diff.changed)
    return sorted({Rename(*former, *heir) for mark in lost for former in lost[mark] for heir in heirs.get(mark, ())})


def _find_own_marks(cluster: Cluster, other: Cluster, groups: Collection[str]) -> dict[str, list[tuple[str, str]]]:
    """Return, by mark, the group and name of each resource whose namesake in `other` lacks that mark."""
    found: dict[str, list[tuple[str, str]]] = {}
    for group in groups:
        for resource in cluster.groups[group].resources:
            namesake = other.groups[group].find_resource(resource.name) if group in other.groups else None
            for mark in _list_marks(resource) - (_list_marks(namesake) if namesake else set()):
                found.setdefault(mark, []).append((group, resource.name))
    return found


def _list_marks(resource: Resource) -> set[str]:
    """Return what identifies a resource, even if the change also edits some of its keys."""
    if resource.holds:
        return set(resource.holds)
    values = resource.param_values
    if servers := [value for value in values if getattr(value, "unique_in_zone", "")]:
        zone = getattr(resource.params, "zone", None)
        return {f"{zone} {value.unique_in_zone} {value.identity}" for value in servers}
    # Unrelated resources often share a name such as `app`, so a name counts only together with the program or path.
    namesake = f"{resource.type} {resource.name} {[str(value).split()[:1] for value in values[:1]]}"
    start = getattr(resource.params, "start", None)
    return {namesake, f"start {start}" if start else f"{resource.type} {resource.params!r}"}


def list_unordered(old: Cluster, new: Cluster, renames: Sequence[Rename]) -> list[Rename]:
    """Return the moves to a group that would not wait for the stop, because it takes no exclusive resource along."""
    return [
        rename
        for rename in renames
        if rename.group != rename.new_group
        and set(old.groups[rename.group].holds).isdisjoint(new.groups[rename.new_group].holds)
    ]


def refuse_if_held(ledger: Ledger, renames: Sequence[Rename]) -> ConfigProblem | None:
    """Return an error if a resource would start, because what keeps it off is recorded under its old name."""
    for rename in renames:
        entry = ledger.groups.get(rename.group, NEW_ENTRY)
        if rename.resource in entry.stop_records:
            return ConfigProblem(
                msg("{resource} is stopped on request, and would start as {other}").format(**rename.labels),
                msg("keep its name until it is started again"),
            )
        if any(stray.includes(rename.resource) for stray in entry.strays):
            text = msg("{resource} may be active outside the cluster, and would start a second time as {other}")
            return ConfigProblem(text.format(**rename.labels), msg("see 'sundog status {group}'", group=rename.group))
        leaves_suspension = rename.group != rename.new_group and record_key(rename.group) in ledger.maintenance
        if leaves_suspension or record_key(rename.labels["resource"]) in ledger.maintenance:
            return ConfigProblem(
                msg("{resource} is suspended, and would start as {other}").format(**rename.labels),
                msg("keep its name until it is resumed"),
            )
    return None

"""Requires an access list for each share and iSCSI target, or the user's word that it may admit every client.

That word is `access: all`. It is no parameter of the resource, so adding it restarts nothing.
"""

from collections.abc import Mapping
from typing import Any

from sundog.config.fields import Word
from sundog.config.model import Cluster, Resource
from sundog.config.schema_shapes import Key, ParsedSection, ProblemCollector, Scalar
from sundog.config.yaml_editor import with_values
from sundog.errors import ConfigProblem
from sundog.messages import msg

KEY = "access"
ALL = "all"


class Access(Word):
    allowed = (ALL,)


#: For `nested_keys` of a parameter class that has `find_missing_access_list`.
KEYS: Mapping[str, Key] = {
    KEY: Key(
        Scalar(Access),
        False,
        msg("`all` admits every client, in place of an access list"),
        msg("an access list is required"),
        since=9,
    )
}


def _find_missing_list(params: Any) -> str:
    """Return an example of the access list that the resource lacks, or "" if it has one or needs none."""
    return str(params.find_missing_access_list()) if hasattr(params, "find_missing_access_list") else ""


def _describe(group: str, resource: str, example: str) -> tuple[str, str]:
    return (
        msg("{group}.{resource} has no access list, so it would admit every client", group=group, resource=resource),
        msg("name its clients, as in \"{example}\", or add 'access: all'", example=example),
    )


def _is_unchanged(group: str, resource: Resource, active: Cluster | None) -> bool:
    """Such a resource must not block a change, because `access` cannot be set until every node can read it."""
    before = active.groups[group].find_resource(resource.name) if active and group in active.groups else None
    return before is not None and before.params == resource.params


def check(
    top: ParsedSection, cluster: Cluster, active: Cluster | None, report: ProblemCollector
) -> tuple[tuple[str, str], ...]:
    """Report each resource with neither an access list nor `access: all`. Return their groups and names."""
    unconfirmed = []
    for group, spec in top.record("groups").records():
        sections = dict(spec.record("resources").records())
        for resource in cluster.groups[group].resources:
            keys = sections[resource.name]
            example = _find_missing_list(resource.params)
            if example and KEY not in keys:
                if not _is_unchanged(group, resource, active):
                    report.refuse(keys.mark, *_describe(group, resource.name, example))
                unconfirmed.append((group, resource.name))
            elif not example and KEY in keys and hasattr(resource.params, "find_missing_access_list"):
                report.say(
                    keys[KEY].mark,
                    msg(
                        "'access: all' has no effect, because other settings decide who may use {group}.{resource}",
                        group=group,
                        resource=resource.name,
                    ),
                    msg("remove '{key}'", key=KEY),
                )
    return tuple(unconfirmed)


def require_access_lists(cluster: Cluster, active: Cluster | None = None) -> None:
    """Raise ConfigProblem for a resource that admits every client without the user's word, unless it does in `active`.

    This is for a new configuration that was parsed as leniently as an active one.
    """
    for group, name in cluster.unconfirmed_shares:
        resource = cluster.groups[group].find_resource(name)
        assert resource is not None
        if not _is_unchanged(group, resource, active):
            raise ConfigProblem(*_describe(group, name, _find_missing_list(resource.params)))


def write_access_keys(cluster: Cluster) -> str:
    """Return cluster.yaml with `access: all` for each share and target that lacks it. Raises CannotEdit."""
    paths = [("groups", group, "resources", name, KEY) for group, name in cluster.unconfirmed_shares]
    return with_values(cluster.source, [(path, ALL) for path in paths], keep_flow=True)

"""Leaves the change of a zone's file for the zone's next boot (`sundog apply --next-boot`).

Each node finds the resources to stop by comparing two configurations, so the operator's choice is part of the new one:
a comment in the first line of the zone's file. It has the digests of the versions with which the zone may still run. A
change between the file and one of those versions restarts nothing, in either direction, so neither does a rollback.
"""

import hashlib
import re
from collections.abc import Iterator, Mapping

from sundog.config._zone_file_meaning import find_global_value, find_meaning, has_same_meaning
from sundog.config.model import Cluster, Resource
from sundog.config.zone_config_field import ZoneDescription

_COMMENT = "# sundog apply --next-boot; a running zone may still have: "
_COMMENT_LINE = re.compile(rf"(?m)^{re.escape(_COMMENT)}([0-9a-f ]*)\r?\n")
_MAX_VERSIONS = 4
#: The group's other resources and its dependencies follow these properties at once.
_IMMEDIATE_PROPERTIES = ("zonepath", "brand", "ip-type")


def may_keep_running(old_text: str, new_text: str) -> bool:
    """Return whether a zone keeps running when its file changes in this way."""
    return (
        has_same_meaning(old_text, new_text)
        or _digest(old_text) in _list_versions(new_text)
        or _digest(new_text) in _list_versions(old_text)
    )


def has_comment(text: str) -> bool:
    """Return whether this version of a zone's file was left for the next boot."""
    return bool(_list_versions(text))


def annotate_files(active: Cluster, new: Cluster, is_deferred: bool) -> Mapping[str, str]:
    """Return the files of `new`, in which each zone's file has the right comment or none.

    A file that means the same as the active one gets its comment, so that applying it again changes nothing.
    """
    files = dict(new.files)
    for name, group in new.groups.items():
        before = (
            {previous.name: previous for previous in active.groups[name].resources} if name in active.groups else {}
        )
        for resource in (candidate for candidate in group.resources if candidate.name in before):
            for old_file, new_file in pair_zone_files(before[resource.name], resource):
                if active.files[old_file] != new.files[new_file]:
                    files[new_file] = _annotate(active.files[old_file], new.files[new_file], is_deferred)
    return files


def pair_zone_files(before: Resource, after: Resource) -> Iterator[tuple[str, str]]:
    """Yield the name of the zone's file in two versions of a resource, if it is a zone."""
    old, new = (
        [value for value in each.param_values if isinstance(value, ZoneDescription)] for each in (before, after)
    )
    yield from zip(old, new)


def _annotate(old_text: str, new_text: str, is_deferred: bool) -> str:
    versions = []
    if has_same_meaning(old_text, new_text):
        versions = _list_versions(old_text)
    elif is_deferred and _can_wait(old_text, new_text):
        versions = list(dict.fromkeys([_digest(old_text), *_list_versions(old_text)]))[:_MAX_VERSIONS]
    text = _COMMENT_LINE.sub("", new_text)
    return f"{_COMMENT}{' '.join(versions)}\n{text}" if versions else text


def _can_wait(old_text: str, new_text: str) -> bool:
    """The first statement is `create`, whose template may imply a brand."""
    return find_meaning(old_text)[:1] == find_meaning(new_text)[:1] and all(
        find_global_value(old_text, name) == find_global_value(new_text, name) for name in _IMMEDIATE_PROPERTIES
    )


def _list_versions(text: str) -> list[str]:
    match = _COMMENT_LINE.search(text)
    return match[1].split() if match else []


def _digest(text: str) -> str:
    statements = "\n".join("\0".join(statement) for statement in find_meaning(text))
    return hashlib.sha256(statements.encode(errors="replace")).hexdigest()[:12]

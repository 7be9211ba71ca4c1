"""Warns of nested shares.

NFS refuses to share a directory above or below an active share of the same file system (libshare.c).
"""

from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from sundog.config.fields import TablePath
from sundog.config.schema_shapes import ParsedSection, ProblemCollector
from sundog.config.validation_errors import WARNING, SourcePosition
from sundog.messages import msg

PROTOCOLS = {"nfs-share": "nfs", "smb-share": "smb"}


class SharedPath(NamedTuple):
    group: str
    resource: str
    protocol: str
    path: TablePath
    mark: SourcePosition

    def __str__(self) -> str:
        return msg("{path} of {group}.{resource}", path=self.path, group=self.group, resource=self.resource)


def check_nesting(
    top: ParsedSection, boundaries: set[str], needs: Callable[[str, ParsedSection], set[str]], report: ProblemCollector
) -> None:
    """Warn of shares that lie inside one another.

    This is not an error, because the directories may be on different file systems that the configuration does not show.
    `boundaries` are the mount points that it does show. `needs` returns all dependencies of a resource in a group.
    """
    groups = top.record("groups")
    for pair in nested_pairs(list(shared_paths(groups))):
        outer, inner = pair
        if "nfs" not in (outer.protocol, inner.protocol):
            continue
        if any(is_inside(place, outer.path) and is_inside(f"{inner.path}/", place) for place in boundaries):
            continue
        if not group_nodes(groups, outer.group) & group_nodes(groups, inner.group):
            continue
        if outer.protocol == inner.protocol:
            report.say(
                inner.mark,
                _describe_nfs_conflict(outer, inner),
                msg("share only {outer}, or make {inner} a separate file system", outer=outer.path, inner=inner.path),
                WARNING,
            )
            continue
        nfs, smb = sorted(pair, key=lambda share: share.protocol)
        if nfs.group != smb.group:
            remedy = msg("make {path} a separate file system", path=inner.path)
        elif nfs.resource not in needs(smb.resource, groups.record(smb.group).record("resources")):
            remedy = msg("add {needed} to the needs of {resource}", needed=nfs.resource, resource=smb.resource)
        else:
            continue
        report.say(
            smb.mark,
            _describe_smb_conflict(outer, inner),
            remedy,
            WARNING,
        )


def _describe_nfs_conflict(outer: SharedPath, inner: SharedPath) -> str:
    if outer.group == inner.group:
        return msg(
            "{inner} is inside {outer}: if both are on one file system, NFS refuses the one that starts second",
            inner=inner,
            outer=outer,
        )
    return msg(
        "{inner} is inside {outer}: if both are on one file system, NFS refuses the one that "
        "starts second on a node that runs both groups",
        inner=inner,
        outer=outer,
    )


def _describe_smb_conflict(outer: SharedPath, inner: SharedPath) -> str:
    if outer.group == inner.group:
        return msg(
            "{inner} is inside {outer}: if both are on one file system, the SMB share is unshared "
            "for a moment when the NFS share starts after it",
            inner=inner,
            outer=outer,
        )
    return msg(
        "{inner} is inside {outer}: if both are on one file system, the SMB share is unshared "
        "for a moment when the NFS share starts after it on a node that runs both groups",
        inner=inner,
        outer=outer,
    )


def nested_pairs(shares: list[SharedPath]) -> Iterator[tuple[SharedPath, SharedPath]]:
    """Yield each pair of a share and a share inside it."""
    by_path: dict[str, list[SharedPath]] = {}
    for share in shares:
        by_path.setdefault(share.path, []).append(share)
    for inner in shares:
        above = (inner.path[:index] for index, character in enumerate(inner.path) if character == "/")
        yield from ((outer, inner) for path in above for outer in by_path.get(path, ()))


def shared_paths(groups: ParsedSection) -> Iterable[SharedPath]:
    for group, spec in groups.records():
        for resource, params in spec.record("resources").records():
            protocol = PROTOCOLS.get(params.value("type", ""))
            path = params.value("path", None)
            if protocol and isinstance(path, TablePath):
                yield SharedPath(group, resource, protocol, path, params["path"].mark)


def find_shared_dataset(params: ParsedSection) -> str:
    """Return the dataset of an nfs-share resource, or "" for any other resource."""
    return str(params.value("dataset", "")) if PROTOCOLS.get(params.value("type", "")) == "nfs" else ""


def is_inside(path: str, directory: str) -> bool:
    return path.startswith(f"{directory}/")


def group_nodes(groups: ParsedSection, group: str) -> set[str]:
    return {str(found.value) for found in groups.record(group).value("nodes", ())}

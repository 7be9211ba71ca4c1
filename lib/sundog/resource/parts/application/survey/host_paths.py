"""The paths that a server needs outside its group's storage: the owner records them, and the standbys look for them.

A missing path makes a standby not ready only if the server would certainly fail to start there, or lack data. In every
other case a failover is better than none, and the standby only warns. So does the host that made the record: an
operator may have stopped the server there, and moved its files.
"""

import json
import os
from typing import Collection, Iterator, Mapping, NamedTuple, Optional, Sequence

from sundog.kinds import Problem, accept
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts.application.facts import PathRole, ServerListener, ServerPath
from sundog.resource.parts.application.server import Application
from sundog.resource.parts.application.survey.files import PathTrace
from sundog.resource.parts.application.survey.storage import StorageMap, StoragePlace

#: The record is part of the ledger. The least important paths are left out of a longer one.
MAX_RECORD_LENGTH = 1000
MAX_PORTS = 8
_FIND_MISSING = (
    'while [ $# -gt 0 ]; do [ -e "$1" ] || { [ $2 = 1 ] && [ -h "$1" ]; } || printf "%s\\n" "$1"; shift 2; done'
)


class HostPath(NamedTuple):
    role: int  # a PathRole
    path: str
    may_dangle: int  # 1 for a link into storage that a standby has not mounted


def record_key(server: Application) -> str:
    return f"program {server.name} paths"


def read_host_name() -> str:
    return os.uname().nodename


def build_record(
    subject: str,
    paths: Sequence[ServerPath],
    traces: Mapping[str, PathTrace],
    storage: StorageMap,
    follows_script: bool,
    listeners: Sequence[ServerListener] = (),
) -> str:
    data_links = {link for one in paths if one.role is PathRole.DATA for link, _ in traces[one.path].links}
    needed = []
    for path, role, named_in in (one for one in paths if traces[one.path].exists):
        trace = traces[path]
        # A standby's own copy of a local file may name other paths, and a script may create them.
        is_named_everywhere = path == subject or _is_same_everywhere(traces.get(named_in), data_links, storage)
        for found in _list_host_parts(role, trace, storage):
            is_local = storage.locate(found.path if found.may_dangle else trace.target) is StoragePlace.HOST
            is_certain = is_named_everywhere and is_local and not follows_script
            if not storage.is_created_by_mount(found.path):
                needed.append(found if is_certain else found._replace(role=max(role, PathRole.CONTENT)))
    ports = sorted({one.port for one in listeners if one.host in ("*", "0.0.0.0") and one.may_connect})[:MAX_PORTS]
    kept: dict[str, HostPath] = {}
    for one in sorted(needed):
        if one.path not in kept and len(_encode([*kept.values(), one], ports)) <= MAX_RECORD_LENGTH:
            kept[one.path] = one
    return _encode(list(kept.values()), ports)


def _encode(paths: Sequence[HostPath], ports: Sequence[int]) -> str:
    record: dict[str, object] = {"host": read_host_name(), "paths": paths} if paths else {}
    if ports:
        record["ports"] = ports
    return json.dumps(record, separators=(",", ":"))


def _is_same_everywhere(trace: Optional[PathTrace], data_links: Collection[str], storage: StorageMap) -> bool:
    """A local link may select another file on each host, unless it leads to the data."""
    if trace is None or not storage.is_movable(trace.target):
        return False
    return all(link in data_links or storage.is_movable(link) for link, _ in trace.links)


def _list_host_parts(role: PathRole, trace: PathTrace, storage: StorageMap) -> Iterator[HostPath]:
    """Yield each place where a path leaves the cluster's storage. From there, each host may have links of its own."""
    outside: list[tuple[str, str]] = []
    for place, path in [*trace.links, (trace.target, trace.target)]:
        if not storage.is_movable(place):
            outside.append((place, path))
        elif outside:
            yield HostPath(max(role, PathRole.START), outside[0][0], 1)
            outside = []
    if outside:
        yield HostPath(role, outside[0][1], 0)


def find_missing(server: Application, known: Mapping[str, str], is_essential: bool) -> list[Problem]:
    """Return a problem for each missing path, of those that make a standby not ready or of the others."""
    record = json.loads(known.get(record_key(server), "{}"))
    recorded = (HostPath(*fields[:3]) for fields in record.get("paths", ()))
    is_foreign = record.get("host") != read_host_name()
    wanted = [one for one in recorded if (is_foreign and one.role <= PathRole.START) == is_essential]
    if not wanted or server.shell.zone:
        return []
    arguments = (word for one in wanted for word in (one.path, str(one.may_dangle)))
    missing = server.shell.require(_FIND_MISSING, *arguments).splitlines()
    return [_describe_missing(server, one) for one in wanted if one.path in missing]


def _describe_missing(server: Application, missing: HostPath) -> Problem:
    what = msg("{title} uses {path}, which this host lacks", title=server.title, path=missing.path)
    if missing.role == PathRole.DATA:
        return CodedProblem(
            "file-missing",
            what,
            msg(
                "move that data to the group's storage, or if it has moved or is lost, run '{command}'",
                command=accept(),
            ),
        )
    if missing.role == PathRole.START:
        return CodedProblem(
            "file-missing",
            what,
            msg("create it here as well, or if it is no longer used, run '{command}'", command=accept()),
        )
    return CodedProblem("file-missing", what, msg("create it here as well, or keep it on the group's pool"))

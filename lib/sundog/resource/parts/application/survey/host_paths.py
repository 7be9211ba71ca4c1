"""The paths that a server needs outside its group's storage: the owner records them, and the standbys compare them.

A missing path makes a standby not ready only if the server would certainly fail to start there, or lack data. In every
other case a failover is better than none, and the standby only warns. So does the host that made the record: an
operator may have stopped the server there, and moved its files.
"""

import json
import os
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from sundog.kinds import Problem, accept
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts._file_comparison import LOCAL_MARK, FileComparison
from sundog.resource.parts.application.facts import PathRole, ServerListener, ServerPath
from sundog.resource.parts.application.server import Application
from sundog.resource.parts.application.survey.files import PathTrace
from sundog.resource.parts.application.survey.storage import StorageMap, StoragePlace

#: The record is part of the ledger. The least important paths are left out of a longer one.
MAX_RECORD_LENGTH = 1000
MAX_PORTS = 8
#: Logs, the keys of one host, and a table that changes with the host's packages.
_NOT_COMPARED = re.compile(r"^/var/(log|adm)/|([._]log|keytab|/mime\.types)$")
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
    data_links = {link for used in paths if used.role is PathRole.DATA for link, _ in traces[used.path].links}
    needed = []
    for path, role, named_in in (used for used in paths if traces[used.path].exists):
        trace = traces[path]
        # A standby's own copy of a local file may name other paths, and a script may create them.
        is_named_everywhere = path == subject or _is_same_everywhere(traces.get(named_in), data_links, storage)
        for found in _list_host_parts(role, trace, storage):
            is_local = storage.locate(found.path if found.may_dangle else trace.target) is StoragePlace.HOST
            is_certain = is_named_everywhere and is_local and not follows_script
            if not storage.is_created_by_mount(found.path):
                needed.append(found if is_certain else found._replace(role=max(role, PathRole.CONTENT)))
    ports = sorted(
        {listener.port for listener in listeners if listener.host in ("*", "0.0.0.0") and listener.may_connect}
    )[:MAX_PORTS]
    kept: dict[str, HostPath] = {}
    for needed_path in sorted(needed):
        if needed_path.path not in kept and len(_encode([*kept.values(), needed_path], ports)) <= MAX_RECORD_LENGTH:
            kept[needed_path.path] = needed_path
    return _encode(list(kept.values()), ports)


def _encode(paths: Sequence[HostPath], ports: Sequence[int]) -> str:
    record: dict[str, object] = {"host": read_host_name(), "paths": paths} if paths else {}
    if ports:
        record["ports"] = ports
    return json.dumps(record, separators=(",", ":"))


def describe_contents(server: Application, record: str, uid: int, storage: StorageMap) -> dict[str, str]:
    """Return the hint by which standbys compare the files in the result of `build_record`."""
    paths = [host_path.path for host_path in _parse_paths(json.loads(record)) if not host_path.may_dangle]
    local = (path for path in paths if storage.locate(path) is StoragePlace.HOST and not _NOT_COMPARED.search(path))
    digests = FileComparison(uid, is_configuration=True).describe(local)
    return {_contents_key(server): f"{uid}:{digests}"} if paths else {}


def _find_different(server: Application, known: Mapping[str, str]) -> list[Problem]:
    uid, _, digests = known.get(_contents_key(server), "").partition(":")
    if not digests or server.shell.zone:
        return []
    paths = [host_path.path for host_path in _parse_paths(json.loads(known.get(record_key(server), "{}")))]
    server.shell.require(_FIND_MISSING, *(word for path in paths for word in (path, "0")))  # fails if storage hangs
    return [
        CodedProblem(
            "file-differs",
            msg("{title} uses {path}, which differs from the owner's", title=server.title, path=path),
            msg(
                "give both hosts the current file with the same permissions, or keep it on the group's storage; if "
                "they are meant to differ, add a comment with the word {mark}",
                mark=LOCAL_MARK,
            ),
            is_latent=True,
        )
        for path in FileComparison(int(uid), is_configuration=True).find_different(paths, digests)
    ]


def _contents_key(server: Application) -> str:
    from sundog.core.group.readiness import hint_key  # imported late: a start does not need it

    return hint_key(f"contents {server.name}")


def _parse_paths(record: Mapping[str, Any]) -> list[HostPath]:
    return [HostPath(*fields[:3]) for fields in record.get("paths", ())]


def _is_same_everywhere(trace: PathTrace | None, data_links: Collection[str], storage: StorageMap) -> bool:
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
    """Return the missing paths that make a standby not ready, or else the other ones, and the files that differ."""
    record = json.loads(known.get(record_key(server), "{}"))
    is_foreign = record.get("host") != read_host_name()
    wanted = [
        host_path
        for host_path in _parse_paths(record)
        if (is_foreign and host_path.role <= PathRole.START) == is_essential
    ]
    if server.shell.zone:
        return []
    arguments = (word for host_path in wanted for word in (host_path.path, str(host_path.may_dangle)))
    missing = server.shell.require(_FIND_MISSING, *arguments).splitlines() if wanted else []
    problems = [_describe_missing(server, host_path) for host_path in wanted if host_path.path in missing]
    return problems if is_essential else problems + _find_different(server, known)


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

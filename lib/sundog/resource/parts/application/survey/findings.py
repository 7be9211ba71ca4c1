"""Turns the facts about a server into warnings, and into the record for its standbys."""

import time
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from sundog.errors import SundogError
from sundog.kinds import Problem
from sundog.messages import join, msg
from sundog.resource.parts.application.facts import PathRole, ServerPath
from sundog.resource.parts.application.server import Application, ServerSetup
from sundog.resource.parts.application.shell import ServerAccount, ServerShell
from sundog.resource.parts.application.survey import host_paths, storage
from sundog.resource.parts.application.survey.addresses import find_address_warnings, is_closed_to_clients
from sundog.resource.parts.application.survey.files import PathTrace, trace_paths
from sundog.resource.parts.application.survey.storage import StorageMap, StoragePlace
from sundog.resource.parts.group_surroundings import GroupSurroundings
from sundog.solaris.host import Host
from sundog.system.run import CommandFailed, CommandResult
from sundog.unavailability import Unavailability

#: A start or the system creates what a server needs below these directories.
_VOLATILE = ("/var/run", "/run", "/system/volatile", "/dev", "/proc", "/tmp/.nginx")
_SHORTEST_COMMAND_S = 0.01


class ServerSurvey(NamedTuple):
    warning: str = ""
    record: Mapping[str, str] = {}  # entries of the group's resource identities
    has_timed_out: bool = False
    unavailable: Unavailability | None = None


class DeadlineShell(ServerShell):
    """A shell whose commands share one timeout, so that a survey never makes its health check overdue."""

    def __init__(self, shell: ServerShell, timeout_s: float) -> None:
        super().__init__(shell.host, shell.zone, timeout_s)
        self._deadline = time.monotonic() + timeout_s

    def attempt(self, argv: Sequence[str], user: ServerAccount | None, timeout_s: float) -> CommandResult:
        return super().attempt(argv, user, self._remaining_s())

    def global_zone(self) -> Host:
        return Host(lambda argv, *, timeout_s, **more: self.host.run(argv, timeout_s=self._remaining_s(), **more))

    def _remaining_s(self) -> float:
        return max(self._deadline - time.monotonic(), _SHORTEST_COMMAND_S)


def survey_server(
    server: Application, setup: ServerSetup, surroundings: GroupSurroundings, timeout_s: float
) -> ServerSurvey:
    """Survey a server that answers. After an error there is no record, so the ledger keeps the last one."""
    shell = DeadlineShell(server.shell, timeout_s)
    try:
        return _survey(shell.global_zone(), type(server)(shell, server.params), setup, surroundings)
    except SundogError as error:
        return ServerSurvey(
            msg("the files and addresses of {title} cannot be checked: {what}", title=server.title, what=error.what),
            has_timed_out=isinstance(error, CommandFailed) and error.done.timed_out,
        )


def _survey(host: Host, server: Application, setup: ServerSetup, surroundings: GroupSurroundings) -> ServerSurvey:
    try:
        facts = server.read_facts(setup)
    except RecursionError:
        raise SundogError(msg("the includes of {path} are nested too deeply", path=server.subject)) from None
    traces = trace_paths(
        server.shell, (path for server_path in facts.paths for path in (server_path.path, server_path.named_in))
    )
    paths = [
        server_path
        for server_path in facts.paths
        if server_path.path in traces and not _is_volatile(server_path, traces[server_path.path])
    ]
    closed_addresses = list(find_address_warnings(server, facts.listeners, surroundings))
    warnings = [facts.restriction, *_find_lost_content(server, paths, traces), *closed_addresses]
    unavailable = None
    if facts.restriction:
        unavailable = Unavailability(facts.restriction_code, facts.restriction)
    elif closed_addresses and is_closed_to_clients(server, facts.listeners, surroundings):
        unavailable = Unavailability("not-listening", closed_addresses[0])
    record = {}
    if surroundings.has_standbys:
        places = StorageMap(storage.read_mounts(host), surroundings, storage.read_root(host, server.shell.zone))
        data = [
            traces[server_path.path].target
            for server_path in paths
            if server_path.role is PathRole.DATA and traces[server_path.path].exists
        ]
        # In a group without storage, each node has its own data on purpose.
        if surroundings.storage or any(map(places.is_movable, data)):
            warnings += _find_outside_data(server, data, places, bool(surroundings.storage))
        # A standby cannot look into a zone that it does not run.
        if not server.shell.zone:
            text = host_paths.build_record(
                server.subject, paths, traces, places, surroundings.follows_script, facts.listeners
            )
            record = {host_paths.record_key(server): text}
            record.update(host_paths.describe_contents(server, text, setup.user.uid, places))
    return ServerSurvey(join("; ", filter(None, dict.fromkeys(warnings))), record, unavailable=unavailable)


def list_missing_paths(server: Application, paths: Sequence[ServerPath]) -> list[str]:
    """Return the missing paths that the server needs, and that no start creates."""
    return [
        server_path.path
        for server_path in select_missing(paths, trace_paths(server.shell, (server_path.path for server_path in paths)))
    ]


def select_missing(paths: Sequence[ServerPath], traces: Mapping[str, PathTrace]) -> list[ServerPath]:
    needed = [
        server_path for server_path in paths if server_path.role is not PathRole.OPTIONAL and server_path.path in traces
    ]
    return [
        server_path
        for server_path in needed
        if not traces[server_path.path].exists and not _is_volatile(server_path, traces[server_path.path])
    ]


def describe_missing(server: Application, path: str, trace: PathTrace) -> Problem:
    shown = f"{path} -> {trace.target}" if trace.links else path
    return Problem(
        msg("{title} uses {shown}, which is missing", title=server.title, shown=shown),
        msg("restore it, or correct the server's configuration"),
    )


def _is_volatile(path: ServerPath, trace: PathTrace) -> bool:
    forms = (path.path, trace.target)
    return path.role is not PathRole.DATA and any(storage.is_within(form, top) for form in forms for top in _VOLATILE)


def _find_lost_content(
    server: Application, paths: Sequence[ServerPath], traces: Mapping[str, PathTrace]
) -> Iterator[str]:
    """These paths fail requests now. Those that a start needs are found by _next_start.py."""
    for server_path in select_missing(paths, traces):
        if server_path.role is PathRole.CONTENT:
            yield join("; ", describe_missing(server, server_path.path, traces[server_path.path]))


def _find_outside_data(
    server: Application, data: Sequence[str], places: StorageMap, has_own_storage: bool
) -> Iterator[str]:
    safe = [StoragePlace.GROUP, StoragePlace.NETWORK, *([] if has_own_storage else [StoragePlace.OTHER_GROUP])]
    reported: list[str] = []
    for path in sorted(data):
        if places.locate(path) not in safe and not any(storage.is_within(path, top) for top in reported):
            reported.append(path)
            yield (
                msg(
                    "{title} has data in {path}, which a failover would leave behind; move that data to the "
                    "group's storage",
                    title=server.title,
                    path=path,
                )
            )

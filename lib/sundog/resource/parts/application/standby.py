"""Records the version and the user of a server on its owner, and compares them on the standbys.

A server in a zone is not compared, because its programs and users move with the zone.
"""

import json
import socket
from collections.abc import Mapping
from typing import NamedTuple

from sundog.errors import ConfigProblem
from sundog.kinds import Activity, Problem
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.resource._account_checks import HostAccount, check_accounts
from sundog.resource.parts.application import _identity, discovery, supervisor
from sundog.resource.parts.application.processes import list_processes
from sundog.resource.parts.application.server import Application, Installation
from sundog.resource.parts.application.shell import ServerAccount
from sundog.resource.parts.application.survey.host_paths import find_missing, record_key
from sundog.resource.parts.exec_program_checks import ON_HOST, ON_SHARED_STORAGE
from sundog.resource.parts.local_storage import local_paths

_CONNECT_TIMEOUT_S = 1.0


class ServerRequirements(NamedTuple):
    """What the owner runs. In the ledger, the fields are joined by colons, which no user name contains."""

    product: str
    version: str
    user: str
    uid: str
    location: str  # of the programs: ON_HOST or ON_SHARED_STORAGE


def identity_key(server: Application) -> str:
    """Return the server's key among the group's resource identities. For a "program", the latest report counts."""
    return f"program {server.name}"


def describe_requirements(server: Application) -> dict[str, str]:
    setup = None if server.shell.zone else discovery.load_setup(server)
    if setup is None:
        return {}
    installation = setup.installation
    is_local = server.program_directory is None or local_paths(server.shell.host, [installation.program])
    requirements = ServerRequirements(
        installation.product,
        installation.version,
        setup.user.name,
        str(setup.user.uid),
        ON_HOST if is_local else ON_SHARED_STORAGE,
    )
    return {identity_key(server): ":".join(requirements)}


def find_stray(server: Application) -> Activity | None:
    """Detect the server on a host where its group does not run. In a zone, the zone itself is the stray."""
    running = [] if server.shell.zone else server.select_processes(list_processes(server.shell))
    if not running:
        return None
    command = supervisor.show_process_tree(running[0].pid)
    return Activity(
        msg("{title} is running", title=server.title),
        msg("shut it down; '{command}' shows its processes", command=command),
    )


def check_standby(server: Application, known: Mapping[str, str]) -> list[Problem]:
    if server.shell.zone:
        return []
    fields = known.get(identity_key(server), "").split(":")
    count = len(ServerRequirements._fields)
    required = ServerRequirements(*fields[:count]) if len(fields) >= count else None
    problems = supervisor.check_competing_services(server)
    try:
        refusal = _identity.find_refusal(server)
        if refusal is not None:
            raise refusal
        problems += _check_user_and_programs(server, required)
    except _identity.UserRequired as error:
        problems.append(CodedProblem(error.code, error.what, error.remedy))
    except ConfigProblem as error:
        problems.append(CodedProblem("installation-differs", error.what, error.remedy))
    return problems + find_missing(server, known, is_essential=True)


def find_taken_ports(server: Application, known: Mapping[str, str]) -> list[Problem]:
    """Find other servers on the owner's ports. This host's configuration may name another port, so they only warn."""
    ports = json.loads(known.get(record_key(server), "{}")).get("ports", ())
    taken = [] if server.shell.zone else list(filter(_has_listener, ports))
    if not taken or find_stray(server) is not None:
        return []
    return [
        CodedProblem(
            "port-in-use",
            msg("{title} needs port {port}, which another server on this host uses", title=server.title, port=port),
            msg("stop that server, or let each listen only at its own address"),
        )
        for port in taken
    ]


def _has_listener(port: int) -> bool:
    """Connect instead of binding, which could take the port from a server that is starting."""
    with socket.socket() as connection:
        connection.settimeout(_CONNECT_TIMEOUT_S)
        return connection.connect_ex(("127.0.0.1", port)) == 0


def _check_user_and_programs(server: Application, required: ServerRequirements | None) -> list[Problem]:
    """Return the problems of the user. Raises ConfigProblem for those of the programs, which run as that user."""
    name = server.params.user or (required.user if required else "")
    user = server.shell.find_account(name) if name else None
    accounts = [HostAccount(user.name if user else name)] if name else []
    owner_ids = {HostAccount(required.user).identity_key: required.uid} if required else {}
    problems = check_accounts(server.shell.host.run, accounts, owner_ids, owns_data=True)
    if not problems:
        _check_programs(server, required, user)
    return problems


def _check_programs(server: Application, required: ServerRequirements | None, user: ServerAccount | None) -> None:
    if required is None or user is None:
        # Before the first start, a configured directory may be on storage that is not here yet.
        if server.program_directory is None:
            discovery.find_programs(server)
        return
    if required.location == ON_SHARED_STORAGE and server.program_directory is not None:
        return
    owners = Installation("", required.product, required.version)
    installed = discovery.list_installations(server, user)
    fitting = [installation for installation in installed if server.can_replace(installation, owners)]
    if not fitting:
        raise ConfigProblem(
            msg(
                "{subject} was last run by {version}, but this host has only {installed}",
                subject=server.shown_subject,
                version=owners,
                installed=", ".join(map(str, installed)),
            ),
            msg("install {version} on this host", version=owners),
        )
    server.find_client(fitting[0])

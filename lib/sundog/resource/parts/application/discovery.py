"""Finds the user and the programs of a server, and saves the result for its health checks."""

import json
from collections.abc import Mapping, Sequence

from sundog.errors import ConfigProblem
from sundog.messages import msg
from sundog.resource.parts.application import _identity, _inputs
from sundog.resource.parts.application._configuration import read_whole
from sundog.resource.parts.application._path_access import DEFINE_CREATE_LOG
from sundog.resource.parts.application.server import Application, Installation, ServerSetup
from sundog.resource.parts.application.shell import ServerAccount, ServerShell
from sundog.system._untrusted import InputTooLarge, Reply
from sundog.system.run import CommandResult

#: Takes the user and group IDs, and the paths of `Application`. What another user has had is put aside, because it may
#: contain links, or be open.
_CREATE_FILES = (
    f"{DEFINE_CREATE_LOG}umask 77; uid=$1; gid=$2; "
    'create() { if [ -h "$1" ] || [ -e "$1" ]; then [ -n "$(find "$1" -prune -type d -user $2)" ] && return; '
    'aside=$(mktemp -d "$1.XXXXXX") && mv "$1" "$aside" || return; fi; mkdir -m 755 "$1" && rm -f "$scratch"; }; '
    'scratch=$5; create "$3" "$(id -u)" && create "$4" $uid && : >>"$5" && create_log "$6" && shift 3 && '
    'chown -h $uid:$gid "$@"'
)


def discover_setup(server: Application) -> ServerSetup:
    """Find out how to run the server, and create its log file and run directory. Raises SundogError."""
    programs = _inputs.search_programs(server)
    user = _identity.settle_user(server, programs)
    _require_home(server.shell, user)
    server.shell.require(
        _CREATE_FILES,
        str(user.uid),
        str(user.gid),
        server.run_directory,
        server.user_directory,
        server.scratch_file,
        server.log_file,
    )
    _require_programs(server, programs)
    results = {program: server.shell.run(server.discovery_command(program), user) for program in programs}
    setup = ServerSetup(user, server.choose_installation(_parse_installations(server, user, results)))
    client = server.find_client(setup.installation)
    settings = server.discover_settings(setup, results[setup.installation.program])
    return setup._replace(settings={"client": client, **settings})


def find_user(server: Application) -> ServerAccount:
    """Return the user of a start. Raises ConfigProblem if there is none, or if it cannot be inferred safely."""
    return _identity.settle_user(server)


def _require_home(shell: ServerShell, user: ServerAccount) -> None:
    """In a zone, the user's commands run through `su -`, which fails without a home. useradd(8) creates none."""
    if shell.zone and user.uid and user.can_log_in and not shell.exists(user.home):
        raise ConfigProblem(
            msg(
                "the home directory {home} of user {user} does not exist {where}",
                home=user.home,
                user=user.name,
                where=shell.where,
            ),
            msg("create it, or run '{command}'", command=shell.for_operator(f"usermod -d / {user.name}")),
        )


def find_programs(server: Application) -> list[str]:
    """Return the installed server programs. Raises ConfigProblem if there is none."""
    programs = _inputs.search_programs(server)
    _require_programs(server, programs)
    return programs


def _require_programs(server: Application, programs: Sequence[str]) -> None:
    if programs:
        return
    if server.program_directory is None:
        raise ConfigProblem(
            msg("{product} is not installed {where}", product=server.PRODUCT, where=server.shell.where),
            msg("install its package, or set bin to the directory that has {program}", program=server.PROGRAMS[0]),
        )
    raise ConfigProblem(
        msg(
            "there is no {directory}/{program} {where}",
            directory=server.program_directory,
            program=server.PROGRAMS[0],
            where=server.shell.where,
        ),
        msg("install {product} there, or correct the path", product=server.PRODUCT),
    )


def list_installations(server: Application, user: ServerAccount) -> list[Installation]:
    """Return the installations, newest first. Root does not run the programs, because `user` may own them."""
    programs = find_programs(server)
    _identity.require_safe_programs(server, user, programs)
    results = {program: server.shell.run(server.version_command(program), user) for program in programs}
    return _parse_installations(server, user, results)


def _parse_installations(
    server: Application, user: ServerAccount, results: Mapping[str, CommandResult]
) -> list[Installation]:
    parsed = (server.parse_version(program, result.said) for program, result in results.items() if result.ok)
    installed = sorted(filter(None, parsed), key=lambda installation: installation.numbers, reverse=True)
    if not installed:
        program, result = next(iter(results.items()))
        raise ConfigProblem(
            msg(
                "{program} does not report its version to user {user} {where}",
                program=program,
                user=user.name,
                where=server.shell.where,
            ),
            msg("check that this user may run it, and that its libraries are installed"),
            result.last_line or None,
        )
    return installed


def save_setup(server: Application, setup: ServerSetup) -> None:
    script = 'umask 22; printf %s "$2" >"$1.new" && mv -f "$1.new" "$1"'
    server.shell.require(script, _setup_file(server), json.dumps(setup))


def load_setup(server: Application) -> ServerSetup | None:
    """Return the setup of the last start since the boot, or None if there was none."""
    try:
        user, installation, settings = json.loads(read_whole(server.shell, None, _setup_file(server), limits=Reply))
        return ServerSetup(ServerAccount(*user), Installation(*installation), dict(settings))
    except (ValueError, TypeError, RecursionError, InputTooLarge):
        return None


def _setup_file(server: Application) -> str:
    return f"{server.run_directory}/setup"

"""Finds, on a group's owner, the missing paths and the errors in its files that would fail a server's next start.

A reload survives an error in a file, but a start does not. Every planned move waits for this check, so the server's own
program tests the files only when they have changed.
"""

import re
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import Problem
from sundog.platforms._ratings import FailsBecauseOf, NextStart, StartRating, rate, rating_errors, read_rating
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts._command_cache import bypass_cache
from sundog.resource.parts.application import _identity, _inputs, discovery
from sundog.resource.parts.application.facts import PathRole, ServerPath
from sundog.resource.parts.application.server import Application, ServerSetup
from sundog.resource.parts.application.server_log import ServerStartFailed
from sundog.resource.parts.application.shell import SH, ServerShell
from sundog.resource.parts.application.survey.files import trace_paths
from sundog.resource.parts.application.survey.findings import DeadlineShell, describe_missing, select_missing
from sundog.system._untrusted import Files, InputTooLarge
from sundog.system.run import CommandFailed, CommandNotRun

_TIMEOUT_S = 20.0
#: Prints lines that end with a regular file's path: its mode, owner and time, and its checksum. Modules, programs and
#: files of more than a megabyte are not read.
_DESCRIBE_FILES = (
    'find -H "$@" -prune -type f -exec /bin/ls -ldnL {} + -size -2048 ! -name "*.so" -exec cksum {} + 2>/dev/null; :'
)
#: Takes a path in the run directory, which only root can change, and the owner.
_CREATE_SCRATCH = 'umask 77; : >"$1" && chown "$2" "$1"'
#: Errors that depend on the moment or on the host, and not on the file that the server was reading.
_PASSING_ERROR = re.compile(
    r"(?i)host not found|could not (translate|resolve)|cannot resolve|name resolution|not known|allocate memory|"
    r"not enough space|no space left|quota exceeded|too many open|temporarily unavailable|bind\(\)"
)
_ACCOUNT_ERROR = re.compile(r"getpwnam|getgrnam|bad (user|group) name")
_PATH = re.compile(r"""(?<![^\s"'(])/[^\s"':,;()]+""")


class _PassedTest(NamedTuple):
    subject: object  # the parameters, the user and the installed programs
    files: Mapping[str, str]


_passed: dict[tuple[str, str], _PassedTest] = {}  # by zone and server


def find_problems(server: Application) -> list[Problem]:
    """Return the problems of a server that has been started on this host. Raises CommandFailed, CommandNotRun."""
    setup = discovery.load_setup(server)
    # The check runs the server's program with its files, so it needs the same proof as a start.
    if setup is None or not _can_run_programs(server, setup):
        return []
    programs = _inputs.search_programs(server)
    shell = DeadlineShell(ServerShell(bypass_cache(server.shell.host), server.shell.zone), _TIMEOUT_S)
    server = type(server)(shell, server.params)
    # A health check or a start may use the usual file at the same time. An earlier user may still have its own open.
    server.scratch_file += f"-of-test-{setup.user.uid}"
    shell.require(_CREATE_SCRATCH, server.scratch_file, f"{setup.user.uid}:{setup.user.gid}")
    if setup.installation.program not in programs:
        return _check_installations(server, setup) if programs else []
    try:
        with rating_errors(FailsBecauseOf(server.subject)):
            server.require_data_mode(setup)
        paths = server.list_paths(setup)
    except (CommandFailed, CommandNotRun):
        raise
    except (InputTooLarge, RecursionError):
        return []  # the health check says that the files cannot be checked
    except SundogError as error:
        return [_describe_refusal(error, [])]
    return _find_missing(server, setup, paths) or _test_files(server, setup, paths, programs)


def _can_run_programs(server: Application, setup: ServerSetup) -> bool:
    """`check_start` reports why not."""
    try:
        server.require_data()
        return _identity.settle_user(server).uid == setup.user.uid
    except (CommandFailed, CommandNotRun):
        raise
    except SundogError:
        return False


def _check_installations(server: Application, setup: ServerSetup) -> list[Problem]:
    """The running server's program has been removed, so a start would look for another that fits the data."""
    try:
        server.choose_installation(discovery.list_installations(server, setup.user))
    except ConfigProblem as error:
        return [rate(CodedProblem("software-missing", error.what, error.remedy), NextStart.FAILS_HERE)]
    return []


def _find_missing(server: Application, setup: ServerSetup, paths: Sequence[ServerPath]) -> list[Problem]:
    needed = [server_path for server_path in paths if server_path.role in (PathRole.START, PathRole.DATA)]
    traces = trace_paths(server.shell, (server_path.path for server_path in needed))
    missing = select_missing(needed, traces)
    # A later directive or a condition may have replaced the path, which only the server's own program knows.
    is_doubtful = bool(missing) and server.TEST_OPENS_PATHS and _passes_test(server, setup)
    return [
        rate(
            CodedProblem("file-missing", *describe_missing(server, server_path.path, traces[server_path.path])),
            NextStart.MAY_FAIL if is_doubtful else _rate_missing(server, server_path),
        )
        for server_path in missing
    ]


def _passes_test(server: Application, setup: ServerSetup) -> bool:
    try:
        server.run_configuration_test(setup)
    except (CommandFailed, CommandNotRun):
        raise
    except SundogError:
        return False
    return True


def _rate_missing(server: Application, missing: ServerPath) -> StartRating:
    """A database starts without some parts of its data. A standby's own copy of a local file may name other paths."""
    if missing.role is PathRole.DATA:
        return NextStart.MAY_FAIL
    if missing.path == server.subject:
        return FailsBecauseOf(missing.path)
    return FailsBecauseOf(missing.path, missing.named_in) if missing.named_in else NextStart.FAILS_HERE


def _test_files(
    server: Application, setup: ServerSetup, paths: Sequence[ServerPath], programs: Sequence[str]
) -> list[Problem]:
    key = (server.shell.zone, server.name)
    files = _describe_files(
        server.shell, [*(server_path.path for server_path in paths if server_path.role is not PathRole.DATA), *programs]
    )
    current = _PassedTest((server.params, setup.user, programs), files)
    last: _PassedTest | None = _passed.get(key)
    if last == current:
        return []
    try:
        server.run_configuration_test(setup)
    except (CommandFailed, CommandNotRun):
        raise
    except SundogError as error:
        changed = [path for path in files if last is not None and last.files.get(path) != files[path]]
        return [_describe_refusal(error, changed or [path for path in files if path not in programs], list(files))]
    _passed[key] = current
    return []


def _describe_files(shell: ServerShell, paths: Sequence[str]) -> dict[str, str]:
    """Return, for each regular file among the paths, a text that changes with the file."""
    wanted = {path for path in paths if path.startswith("/") and path.isprintable()}
    files: dict[str, str] = {}
    for line in shell.run(Files([SH, "-c", _DESCRIBE_FILES, "sh", *sorted(wanted)])).out.splitlines():
        description, _, rest = line.partition("/")
        if f"/{rest}" in wanted:
            files[f"/{rest}"] = files.get(f"/{rest}", "") + description
    return files


def _describe_refusal(error: SundogError, suspects: Sequence[str], files: Sequence[str] = ()) -> Problem:
    rating = read_rating(error) or _rate_refusal(error, suspects, files)
    return rate(CodedProblem("start-refused", error.what, error.remedy), rating)


def _rate_refusal(error: SundogError, suspects: Sequence[str], files: Sequence[str]) -> StartRating:
    """The causes are the paths that the server's errors name, or else the `suspects`."""
    if not isinstance(error, ServerStartFailed):
        return FailsBecauseOf(*suspects)
    output = "\n".join(error.error_lines)
    if not output or _PASSING_ERROR.search(output):  # a test that was killed has reported nothing
        return NextStart.MAY_FAIL
    if _ACCOUNT_ERROR.search(output):
        return FailsBecauseOf("/etc/passwd")
    named = []
    for path in sorted(files, key=len, reverse=True):  # these may contain spaces
        if path in output:
            named.append(path)
            output = output.replace(path, "")
    return FailsBecauseOf(*[*named, *_PATH.findall(output)] or suspects)

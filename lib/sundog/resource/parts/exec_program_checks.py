"""Finds the programs that the commands of an exec resource run, and checks that a standby has them too.

A program may be stored on a pool or file system of its group, and is then rightly missing on a standby. The owner
therefore records where each program is stored. Programs in system directories such as /usr/bin are always local.
"""

import os
import re
import shlex
from collections.abc import Iterable, Mapping

from sundog.config.script_files import is_script, script_of
from sundog.errors import ConfigProblem
from sundog.kinds import Problem
from sundog.messages import msg
from sundog.platforms._ratings import FailsBecauseOf, NextStart, StartRating, rate, read_rating
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts import local_storage
from sundog.scripts.shell_line import clusterpro_search_path
from sundog.solaris.host import Host
from sundog.system._untrusted_files import read_start

SYSTEM_DIRECTORIES = ("/usr/bin/", "/usr/sbin/", "/usr/lib/", "/bin/", "/sbin/", "/lib/")
ON_HOST = "host"
ON_SHARED_STORAGE = "pool"
#: The shell expands a word that contains one of these.
_EXPANDED = frozenset("$`*?[")
_INTERPRETER = re.compile(r"#![ \t]*([^ \t\n\0]+)")
#: Other options of env, and assignments, may change the search, so such a line does not match.
_ENV_INTERPRETER = re.compile(r"#![ \t]*(?:/usr)?/bin/env[ \t]+(?:-S[ \t]*)?([\w/][\w/.+\r-]*)(?:[ \t\n]|$)")
_MAX_FIRST_LINE = 1024


def identity_key(program: str) -> str:
    """Return the program's key among the group's resource identities."""
    return f"program {program}"


def find_programs(commands: Iterable[str | None]) -> list[str]:
    """Return the program of each command, without duplicates. Every node has the distributed scripts."""
    candidates = (_first_program(command) for command in commands if command and not is_script(command))
    return list(dict.fromkeys(program for program in candidates if program))


def _first_program(command: str) -> str | None:
    """Return the first word, which an operator such as `&` also ends, or None if only the shell can resolve it."""
    lexer = shlex.shlex(command, posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    lexer.commenters = ""
    try:
        word = lexer.get_token()
    except ValueError:
        return None
    return word if word and _EXPANDED.isdisjoint(word) else None


def program_locations(host: Host, commands: Iterable[str | None]) -> dict[str, str]:
    """On the owner, return whether each program outside the system directories is local or shared.

    Raises CommandFailed.
    """
    programs = [program for program in find_programs(commands) if not program.startswith(SYSTEM_DIRECTORIES)]
    local = local_storage.local_paths(host, [os.path.realpath(program) for program in programs])
    return {
        identity_key(program): ON_HOST if os.path.realpath(program) in local else ON_SHARED_STORAGE
        for program in programs
    }


def require_executable(command: str) -> None:
    """Check the command's program on a host where all storage of the group is mounted. Raises ConfigProblem."""
    for program in find_programs([command]):
        defect = _check_mode(program) if os.path.exists(program) else _missing_program(program)
        if defect is not None:
            raise rate(ConfigProblem(*defect), _rate_start(command, program))


def _check_mode(program: str) -> Problem | None:
    if os.path.isfile(program) and os.access(program, os.X_OK):
        return None
    return Problem(msg("{program}, which the resource runs, is not executable", program=program), f"ls -ld {program}")


def _check_interpreter(program: str, text: str) -> Problem | None:
    """An interpreter outside the system directories may come with the group's storage.

    So may a directory of the PATH, which makes an unsuccessful search doubtful.
    """
    searched = _ENV_INTERPRETER.match(text)
    named = searched or _INTERPRETER.match(text)
    if named is None:
        return None
    is_searched = searched is not None and "/" not in named[1]
    if is_searched:
        # Commands and the coordinator both inherit the service manager's PATH.
        directories = [*os.get_exec_path(), *clusterpro_search_path().split(":")]
        is_missing = not any(os.path.lexists(os.path.join(directory, named[1])) for directory in directories)
    else:
        is_missing = named[1].startswith(SYSTEM_DIRECTORIES) and not os.path.exists(named[1])
    if not is_missing:
        return None
    return rate(
        CodedProblem(
            "software-missing",
            msg("this host has no {path}, the interpreter of {program}", path=repr(named[1]), program=program),
            msg("install it, or correct its name"),
            is_doubtful=is_searched,
        ),
        NextStart.MAY_FAIL if is_searched else NextStart.FAILS_HERE,
    )


def _read_beginning(program: str) -> str:
    try:
        return os.fsdecode(b"".join(read_start(program, _MAX_FIRST_LINE)[0].partition(b"\n")[:2]))
    except OSError:
        return ""


def _is_local(program: str, known: Mapping[str, str]) -> bool:
    return program.startswith(SYSTEM_DIRECTORIES) or known.get(identity_key(program)) == ON_HOST


def _missing_program(program: str, start: str = "") -> Problem:
    return rate(
        CodedProblem(
            "software-missing",
            msg("this host has no {program}, which the resource runs", program=program),
            msg("install it here as well, or keep it on the group's pool"),
        ),
        _rate_start(start, program),
    )


def program_problems(commands: Iterable[str | None], known: Mapping[str, str]) -> list[Problem]:
    """Return a problem for each program that is missing here and is not on the group's storage.

    The first command is that of the start.
    """
    start, *others = list(commands) or [None]
    return [
        _missing_program(program, start or "")
        for program in find_programs([start, *others])
        if _is_local(program, known) and not os.path.exists(program)
    ]


def find_unusable_programs(start: str, others: Iterable[str | None], known: Mapping[str, str]) -> list[Problem]:
    """Return a problem for each local program that exists, but cannot be run."""
    return [
        _rate_defect(defect, start, program)
        for program in find_programs([start, *others])
        if _is_local(program, known) and os.path.exists(program)
        if (defect := _check_mode(program) or _check_interpreter(program, _read_beginning(program)))
    ]


def find_unusable_scripts(start: str, others: Iterable[str | None], files: Mapping[str, str]) -> list[Problem]:
    """Return a problem for each distributed script whose interpreter is missing."""
    return [
        _rate_defect(defect, start, script)
        for script in dict.fromkeys(map(script_of, filter(None, [start, *others])))
        if (defect := _check_interpreter(script, files.get(script, "")))
    ]


def _is_fatal(start: str, program: str) -> bool:
    """Only the start command's program fails a start, and only if the shell goes on to no other command."""
    has_more_commands = re.search(r"[;|\n]|(?<![&>])&(?!&)\s*\S", start.strip())
    return program == _first_program(start) and not has_more_commands


def _rate_start(start: str, program: str) -> StartRating:
    return FailsBecauseOf(program) if _is_fatal(start, program) else NextStart.MAY_FAIL


def _rate_defect(defect: Problem, start: str, program: str) -> Problem:
    is_fatal = _is_fatal(start, program)
    is_doubtful = isinstance(defect, CodedProblem) and defect.is_doubtful
    # A missing interpreter has its own rating, because it belongs to the host.
    rating = (read_rating(defect) if is_fatal else None) or _rate_start(start, program)
    return rate(
        CodedProblem("software-missing", defect.what, defect.remedy, is_latent=not is_fatal, is_doubtful=is_doubtful),
        rating,
    )

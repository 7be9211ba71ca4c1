"""Finds the programs that the commands of an exec resource run, and checks that a standby has them too.

A program may be stored on a pool or file system of its group, and is then rightly missing on a standby. The owner
therefore records where each program is stored. Programs in system directories such as /usr/bin are always local.
"""

import os
import shlex
from typing import Iterable, Mapping, Optional

from sundog.config.script_files import is_script
from sundog.errors import ConfigProblem
from sundog.kinds import Problem
from sundog.messages import msg
from sundog.resource.parts import zone_requirements
from sundog.resource.parts.problems import CodedProblem
from sundog.solaris.host import Host

SYSTEM_DIRECTORIES = ("/usr/bin/", "/usr/sbin/", "/usr/lib/", "/bin/", "/sbin/", "/lib/")
ON_HOST = "host"
ON_SHARED_STORAGE = "pool"
#: The shell expands a word that contains one of these.
_EXPANDED = frozenset("$`*?[")


def identity_key(program: str) -> str:
    """Return the program's key among the group's resource identities."""
    return f"program {program}"


def find_programs(commands: Iterable[Optional[str]]) -> list[str]:
    """Return the program of each command, without duplicates. Every node has the distributed scripts."""
    candidates = (_first_program(command) for command in commands if command and not is_script(command))
    return list(dict.fromkeys(program for program in candidates if program))


def _first_program(command: str) -> Optional[str]:
    """Return the first word, which an operator such as `&` also ends, or None if only the shell can resolve it."""
    lexer = shlex.shlex(command, posix=True, punctuation_chars=True)
    lexer.whitespace_split = True
    lexer.commenters = ""
    try:
        word = lexer.get_token()
    except ValueError:
        return None
    return word if word and _EXPANDED.isdisjoint(word) else None


def program_locations(host: Host, commands: Iterable[Optional[str]]) -> dict[str, str]:
    """On the owner, return whether each program outside the system directories is local or shared.

    Raises CommandFailed.
    """
    programs = [program for program in find_programs(commands) if not program.startswith(SYSTEM_DIRECTORIES)]
    local = zone_requirements.local_paths(host, [os.path.realpath(program) for program in programs])
    return {
        identity_key(program): ON_HOST if os.path.realpath(program) in local else ON_SHARED_STORAGE
        for program in programs
    }


def require_executable(command: str) -> None:
    """Check the command's program on a host where all storage of the group is mounted. Raises ConfigProblem."""
    for program in find_programs([command]):
        if not os.path.exists(program):
            missing = _missing_program(program)
            raise ConfigProblem(missing.what, missing.remedy)
        if os.path.isdir(program) or not os.access(program, os.X_OK):
            raise ConfigProblem(
                msg("{program}, which the resource runs, is not executable", program=program), f"ls -ld {program}"
            )


def _missing_program(program: str) -> Problem:
    return CodedProblem(
        "software-missing",
        msg("this host has no {program}, which the resource runs", program=program),
        msg("install it here as well, or keep it on the group's pool"),
    )


def program_problems(commands: Iterable[Optional[str]], known: Mapping[str, str]) -> list[Problem]:
    """Return a problem for each program that is missing here and is not on the group's storage."""
    return [
        _missing_program(program)
        for program in find_programs(commands)
        if (program.startswith(SYSTEM_DIRECTORIES) or known.get(identity_key(program)) == ON_HOST)
        and not os.path.exists(program)
    ]

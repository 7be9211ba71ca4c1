"""What the commands of an exec resource begin with, and whether another host has it as well.

A program may be on a pool or a file system of its group, so that a host without the group has not got it. Where it is
tells the host that runs it; below /usr and the like there is none such.
"""

import os
import shlex
from typing import Iterable, Mapping, Optional

from sundog.errors import ConfigProblem
from sundog.kinds import Problem
from sundog.resource.parts import zoneneeds
from sundog.solaris.host import Host

SYSTEM = ("/usr/bin/", "/usr/sbin/", "/usr/lib/", "/bin/", "/sbin/", "/lib/")
OWN = "host"
MOVES = "pool"
#: The shell replaces a word that has one of these.
_EXPANDED = frozenset("$`*?[")


def thing(program: str) -> str:
    """The program among what is known of a group."""
    return f"program {program}"


def of(commands: Iterable[Optional[str]]) -> list[str]:
    found = (_first_program(command) for command in commands if command)
    return list(dict.fromkeys(program for program in found if program))


def _first_program(command: str) -> Optional[str]:
    """The first word, which a shell operator such as `&` also ends. None if only the shell can tell the path."""
    words = shlex.shlex(command, posix=True, punctuation_chars=True)
    words.whitespace_split = True
    words.commenters = ""
    try:
        word = words.get_token()
    except ValueError:
        return None
    return word if word and _EXPANDED.isdisjoint(word) else None


def told(host: Host, commands: Iterable[Optional[str]]) -> dict[str, str]:
    """Where those are that could be anywhere, on the host that runs them. Raises CommandFailed."""
    programs = [one for one in of(commands) if not one.startswith(SYSTEM)]
    own = zoneneeds.own(host, [os.path.realpath(one) for one in programs])
    return {thing(one): OWN if os.path.realpath(one) in own else MOVES for one in programs}


def must_be_executable(command: str) -> None:
    """For a host on which all storage of the group is mounted. Raises ConfigProblem."""
    for program in of([command]):
        if not os.path.exists(program):
            missing = _missing(program)
            raise ConfigProblem(missing.what, missing.remedy)
        if os.path.isdir(program) or not os.access(program, os.X_OK):
            raise ConfigProblem(f"{program}, which the resource runs, is not executable", f"ls -ld {program}")


def _missing(program: str) -> Problem:
    return Problem(
        f"this host has no {program}, which the resource runs",
        "install it here as well, or keep it on the group's pool",
    )


def problems(commands: Iterable[Optional[str]], known: Mapping[str, str]) -> list[Problem]:
    """Those that this host lacks and that no pool will bring."""
    return [
        _missing(one)
        for one in of(commands)
        if (one.startswith(SYSTEM) or known.get(thing(one)) == OWN) and not os.path.exists(one)
    ]

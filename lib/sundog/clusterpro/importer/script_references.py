"""Finds the files and the commands of CLUSTERPRO that a script uses. It reads words, and does not parse the shell."""

import os
import posixpath
import re
from collections.abc import Iterable, Iterator
from importlib import import_module
from importlib.util import find_spec
from typing import NamedTuple

from sundog.clusterpro.commands.command_line import VALUE, is_number
from sundog.clusterpro.importer.command_calls import CommandCall, find_calls

NEC_DIRECTORY = "/opt/nec/clusterpro"
NEC_COMMANDS = f"{NEC_DIRECTORY}/bin"
COMMAND_DIRECTORIES = (NEC_COMMANDS, "$CLP_PATH/bin")
_WORD = re.compile(rb"""[^\s"'`;&|<>(){}=]+""")
_NEC_COMMANDS_BY_VARIABLE = re.compile(rb"""\bCLP_PATH["'}]*/bin\b""")
_LITERAL_OPTION = re.compile(r"-[\w=.-]{0,40}")
#: Options that Sundog's commands accept, but that lack their former effect in an imported cluster.
_INEFFECTIVE = ("clplogcmd --mail", "clplogcmd --trap", "clprexec --script")
_MAX_TIMEOUT_RATIO = 100


class Reference(NamedTuple):
    """The name of a file or command, and the first line of a script that has it."""

    name: str
    line: int


class FileIndex:
    """The files below `scripts`, by the words with which a script can name them."""

    def __init__(self, names: Iterable[str]) -> None:
        self.names = set(names)
        self.by_ending: dict[bytes, list[str]] = {}
        for name in sorted(self.names):
            parts = os.fsencode(name).split(b"/")
            for length in (1, 2):
                self.by_ending.setdefault(b"/".join(parts[-length:]), []).append(name)

    def take_files_named_in(self, script: str, data: bytes) -> Iterator[Reference]:
        """Yield the files that a script names. Each ending is looked up only once, for the first script that has it.

        A path may begin with a variable, so only its last two parts count. If those match no file, the last part
        means the file in the script's own folder, or else any file of that name.
        """
        for number, line in _list_code_lines(data):
            for word in _WORD.findall(line):
                parts = word.split(b"/")
                ending = b"/".join(parts[-2:])
                neighbour = posixpath.join(posixpath.dirname(script), os.fsdecode(parts[-1]))
                if len(parts) == 1 or ending not in self.by_ending:
                    if neighbour in self.names:
                        yield Reference(neighbour, number)
                        continue
                    ending = parts[-1]
                if self.by_ending.get(ending):
                    yield from (Reference(name, number) for name in self.by_ending[ending])
                    self.by_ending[ending] = []


def find_foreign_commands(data: bytes) -> list[Reference]:
    """Return the uses of NEC's own command directory, and of the clp commands and options that Sundog lacks."""
    found: dict[str, int] = {}
    for number, line in _list_code_lines(data):
        if NEC_COMMANDS.encode() in line:
            found.setdefault(NEC_COMMANDS, number)
        if _NEC_COMMANDS_BY_VARIABLE.search(line):
            found.setdefault(COMMAND_DIRECTORIES[1], number)
    for call in find_calls(_list_code_lines(data)):
        for name in _find_missing_parts(call):
            found.setdefault(name, call.line)
    return [Reference(name, number) for name, number in found.items()]


def _find_missing_parts(call: CommandCall) -> Iterator[str]:
    """Yield the command if Sundog lacks it, or else the command with each option that Sundog lacks."""
    module = f"sundog.clusterpro.commands.{call.name}"
    if find_spec(module) is None:
        yield call.name
        return
    options = import_module(module).COMMAND.options
    words = iter(call.arguments)
    for option in filter(_LITERAL_OPTION.fullmatch, words):
        usage = f"{call.name} {option}"
        value = next(words, "") if options.get(option) == VALUE else ""
        if option not in (*options, "--help") or usage in _INEFFECTIVE:
            yield usage
        elif usage == "clptoratio -r" and is_number(value) and int(value) > _MAX_TIMEOUT_RATIO:
            yield f"{usage} {value}"


def _list_code_lines(data: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield each line that is not a comment, with its number. A binary file has none."""
    if b"\0" in data:
        return
    for number, line in enumerate(data.split(b"\n"), 1):
        if not line.lstrip().startswith(b"#"):
            yield number, line

"""Finds the files and the commands of CLUSTERPRO that a script uses. It reads words, and does not parse the shell."""

import os
import posixpath
import re
from importlib.util import find_spec
from typing import Iterable, Iterator, NamedTuple

NEC_DIRECTORY = "/opt/nec/clusterpro"
NEC_COMMANDS = f"{NEC_DIRECTORY}/bin"
_WORD = re.compile(rb"""[^\s"'`;&|<>(){}=]+""")
_CLP_COMMAND = re.compile(rb"(?:^|[;&|`(]|\b(?:if|then|else|do) )[ \t]*(clp[a-z]{2,20})[ \t]+-")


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
    """Return the uses of NEC's own command directory, and of the clp commands that Sundog does not provide."""
    found: dict[str, int] = {}
    for number, line in _list_code_lines(data):
        if NEC_COMMANDS.encode() in line:
            found.setdefault(NEC_COMMANDS, number)
        for name in map(bytes.decode, _CLP_COMMAND.findall(line)):
            found.setdefault(name, number)
    return [
        Reference(name, number)
        for name, number in found.items()
        if name == NEC_COMMANDS or find_spec(f"sundog.clusterpro.commands.{name}") is None
    ]


def _list_code_lines(data: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield each line that is not a comment, with its number. A binary file has none."""
    if b"\0" in data:
        return
    for number, line in enumerate(data.split(b"\n"), 1):
        if not line.lstrip().startswith(b"#"):
            yield number, line

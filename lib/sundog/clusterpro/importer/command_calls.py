"""Finds the calls of clp commands in a script, with their literal arguments.

A script may be in any language, and may pass a command to ssh, su or a function of its own. So a command's name counts
wherever it is a word, and only quotes and brackets are followed to find the end of its arguments.
"""

import re
from collections.abc import Iterable, Iterator
from itertools import islice
from typing import NamedTuple

#: NEC's commands. Another word that begins with clp, such as a user's name, counts only in the position of a command.
_NEC_NAME = re.compile(
    r"clp(?:[a-z0-9]*(?:ctrl|stat|chk|snapshot|still)|cf[a-z]+|[mh]dinit|log(?:c[cf]|cmd)|backup|restore|cl|cpufreq"
    r"|down|encrypt|grp|lcnsc|perfc|prer|rexec|roset|rsc|stdn|stdncnf|toratio|trnreq|volsz)"
)
_COMMAND_POSITION = re.compile(r"(?:^|[;&|`(]|\b(?:if|then|else|do) )[ \t]*(clp[a-z]{2,20})[ \t]+-")
_ASSIGNMENT = re.compile(r"""\b(\w+) ?= ?["']?(?:[\w${}/.-]*/)?(clp[a-z]+)["']?\s*(?:[;#]|$)""")
_TOKEN = re.compile(
    r"(?<![\w.])(?<!\w-)(?P<name>clp[a-z0-9]{2,20})(?:\.sh)?(?![\w./=-])"
    r"""|\$\{?(?P<variable>\w+)\}?|\\.|\$\(|["'`)]|(?<=\s)\#"""
)
_CLOSERS = {'"': '"', "'": "'", "`": "`", "$(": ")"}
_REDIRECTION = r"[0-9]?[<>]+&?\s*[^\s;&|)`]+"
_ARGUMENT = re.compile(
    rf"""[\s,]+(?:{_REDIRECTION}|(?!\#)((?:"(?:\\.|[^"\\])*"|'[^']*'|`[^`]*`|\$\([^)]*\)|\\.|[^\s"'`;&|<>()\],])+))"""
)
_MAX_CALL_LENGTH = 2000
_MAX_ARGUMENTS = 50


class CommandCall(NamedTuple):
    """A call of a clp command. The arguments have lost their outer quotes, and variables are not expanded."""

    name: str
    arguments: list[str]
    line: int


def find_calls(lines: Iterable[tuple[int, bytes]]) -> Iterator[CommandCall]:
    """Yield the calls in these numbered lines, including those through a variable that holds a command's name."""
    variables: dict[str, str] = {}
    for number, line in _join_continued_lines(lines):
        variables.update(pair for pair in _ASSIGNMENT.findall(line) if _NEC_NAME.fullmatch(pair[1]))
        in_position = set(_COMMAND_POSITION.findall(line))
        closers = [""]
        for token in _TOKEN.finditer(line):
            name = token["name"] or variables.get(token["variable"], "")
            if name in in_position or _NEC_NAME.fullmatch(name):
                rest = line[token.end() : token.end() + _MAX_CALL_LENGTH]
                yield CommandCall(name, list(islice(_split_arguments(rest, closers[-1]), _MAX_ARGUMENTS)), number)
            elif token[0] == closers[-1]:
                closers.pop()
            elif token[0] in _CLOSERS and closers[-1] != "'" and (token[0], closers[-1]) != ("'", '"'):
                closers.append(_CLOSERS[token[0]])
            elif token[0] == "#" and not closers[-1]:
                break


def _join_continued_lines(lines: Iterable[tuple[int, bytes]]) -> Iterator[tuple[int, str]]:
    parts: list[str] = []
    first = 0
    for number, line in lines:
        first = first if parts else number
        text = line.decode("ascii", "replace").rstrip("\r")
        parts.append(text.removesuffix("\\"))
        if not text.endswith("\\"):
            yield first, "".join(parts)
            parts = []
    if parts:
        yield first, "".join(parts)


def _split_arguments(text: str, closer: str) -> Iterator[str]:
    """Yield the arguments at the start of the text. `closer` ends the string or substitution that has the command."""
    if closer in ('"', "'") and text.startswith(closer):
        text = text[1:]  # Only the command's name was quoted.
    elif closer in ('"', "'", "`"):
        text = re.split(rf"(?<!\\){closer}", text, maxsplit=1)[0].replace(f"\\{closer}", closer)
    match = _ARGUMENT.match(text)
    while match:
        if match[1]:
            yield match[1].strip("\"'")
        match = _ARGUMENT.match(text, match.end())

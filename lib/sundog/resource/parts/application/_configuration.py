"""Reads a server's configuration within the limits of system/_untrusted.py, and keeps its parsers within them too.

The server's user reads the files, because their words are quoted, and a link or an include may name any file.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from typing import TypeVar

from sundog.messages import msg
from sundog.resource.parts.application.shell import SH, ServerAccount, ServerShell
from sundog.system import _untrusted
from sundog.system._untrusted import Files, InputTooLarge, Reply
from sundog.system.log import log
from sundog.system.run import CommandFailed
from sundog.text import format_bytes

MAX_FACTS = 5000
MAX_LINE_LENGTH = 4096
MAX_NESTING = 64
_MAX_EXPANSIONS = 10_000
#: A start needs only the lines that match, of a configuration or of a server's dump of it.
_NEEDED_LINES = (
    "[{}]|listen|pid|error_?log|include|_pass|define|runtimedir|/run/|/volatile/|</?if|emerg|^# configuration|^ +[(]"
)
_VARIABLE = re.compile(r"\$\{(\w+)\}")

Fact = TypeVar("Fact", bound=tuple[object, ...])


def read_whole(shell: ServerShell, user: ServerAccount | None, *paths: str, limits: type[Reply] = Files) -> str:
    """Return the text of the regular files among `paths`. Raises InputTooLarge."""
    return _read(shell, user, _untrusted.READ_STARTS, paths, limits)


def read_matching(shell: ServerShell, user: ServerAccount | None, pattern: str) -> Iterator[tuple[str, str]]:
    """Return the name and the text of each regular file that matches a shell pattern. Raises InputTooLarge."""
    return _untrusted.split_files(_read(shell, user, _untrusted.READ_MATCHING, (pattern,), Files))


def _read(
    shell: ServerShell, user: ServerAccount | None, script: str, paths: tuple[str, ...], limits: type[Reply]
) -> str:
    try:
        result = shell.run(limits([SH, "-c", script, "sh", str(limits.MAX_BYTES), *paths]), user)
    except CommandFailed as error:
        if error.done.flooded:
            raise InputTooLarge(paths[0], format_bytes(limits.MAX_BYTES)) from None
        raise
    if not result.ok:
        raise CommandFailed(result)
    return result.out


def read_for_start(shell: ServerShell, user: ServerAccount | None, *paths: str) -> str:
    """Like `read_whole`, but a large configuration must not prevent a start. Only its needed lines are returned."""
    try:
        return read_whole(shell, user, *paths)
    except InputTooLarge as error:
        log(f"sundog: {error.what}; searching it for the settings that are needed")
    count = Files.MAX_BYTES - Reply.MAX_BYTES // 8  # a login may print something too
    command = Files([SH, "-c", _untrusted.READ_MATCHING_LINES, "sh", str(count), _NEEDED_LINES, *paths])
    return shell.run(command, user).out


def iterate_lines(text: str) -> Iterator[str]:
    """Yield the beginning of each line of an Apache configuration, in which a backslash continues a line."""
    for line in re.finditer(".+", text.replace("\\\r\n", "").replace("\\\n", "")):
        yield line[0][:MAX_LINE_LENGTH]


def expand_variables(text: str, variables: Mapping[str, str], max_growth: int) -> str:
    """Replace each ${NAME}, until the text has grown by `max_growth` characters."""
    room = max_growth

    def find_value(match: re.Match[str]) -> str:
        nonlocal room
        value = variables.get(match[1], match[0])
        room -= len(value) - len(match[0])
        return value if room >= 0 else match[0]

    return _VARIABLE.sub(find_value, text, _MAX_EXPANSIONS)


def require_at_most(limit: int, count: int, path: str) -> None:
    if count > limit:
        raise InputTooLarge(path, msg("{count} entries", count=limit))


class FactList(list[Fact]):
    """The distinct paths or addresses in the configuration `path`. Too many of them raise InputTooLarge."""

    def __init__(self, path: str, facts: Iterable[Fact] = ()) -> None:
        self._path = path
        self._seen: set[Fact] = set()
        self._length = 0
        self.extend(facts)

    def append(self, fact: Fact) -> None:
        if fact not in self._seen:
            self._seen.add(fact)
            self._length += len(str(fact[0]))
            require_at_most(MAX_FACTS, len(self._seen), self._path)
            if self._length > Files.MAX_BYTES:
                raise InputTooLarge(self._path)
            super().append(fact)

    def extend(self, facts: Iterable[Fact]) -> None:
        for fact in facts:
            self.append(fact)

"""Reads a server's configuration files, and follows the links in its paths."""

import posixpath
from collections.abc import Iterable
from typing import NamedTuple

from sundog.resource.parts.application._configuration import MAX_FACTS, read_matching, require_at_most
from sundog.resource.parts.application.shell import SH, ServerAccount, ServerShell
from sundog.system._untrusted import Files, InputTooLarge
from sundog.system.run import CommandFailed

#: Replaces the first link in each path until none is left. Not every system has readlink(1). A control character in a
#: link's target must not begin a field or a row.
_TRACE = (
    'for p; do if [ -e "$p" ]; then printf 1; else printf 0; fi; n=0; while [ $n -lt 16 ]; do n=$((n+1)); d=$p; l=; '
    'while [ -n "$d" ]; do [ -h "$d" ] && l=$d; d=${d%/*}; done; [ -n "$l" ] || break; '
    'printf "\\t%s\\t%s" "$l" "$p"; t=$(/bin/ls -ldn "$l"); t=${t#*"$l -> "}; '
    'case $t in *[[:cntrl:]]*) t=$(printf %s "$t" | tr "\\011\\012" "\\001\\001");; esac; '
    'case $t in /*) ;; *) t=${l%/*}/$t;; esac; p=${t%/}${p#"$l"}; done; printf "\\t%s\\n" "${p:-/}"; done'
)
_MAX_TRACE_FIELDS = 34
_MAX_INCLUDES = 2000


class PathTrace(NamedTuple):
    exists: bool
    links: list[tuple[str, str]]  # each link on the way, and the whole path as it was before that link was followed
    target: str


def trace_paths(shell: ServerShell, paths: Iterable[str]) -> dict[str, PathTrace]:
    """Return where each path leads. Relative paths, and those with control characters, are left out."""
    usable = [path for path in dict.fromkeys(paths) if path.startswith("/") and path.isprintable()]
    if not usable:
        return {}
    result = shell.run(Files([SH, "-c", _TRACE, "sh", *usable]))
    if not result.ok:
        raise CommandFailed(result)
    traces = {}
    for path, line in zip(usable, result.out.split("\n", len(usable))):
        exists, *steps = map(posixpath.normpath, line.split("\t", _MAX_TRACE_FIELDS))
        if steps and all(step.isprintable() for step in steps):
            traces[path] = PathTrace(exists == "1", list(zip(steps[::2], steps[1::2])), steps[-1])
    return traces


def is_pattern(path: str) -> bool:
    return any(character in path for character in "*?[")


class IncludeReader:
    """Reads the files of one configuration. Each is returned only once, so that a cycle of includes ends."""

    def __init__(self, shell: ServerShell, user: ServerAccount | None = None) -> None:
        self._shell = shell
        self._user = user
        self._length = 0
        self._patterns: set[str] = set()
        self._files: set[str] = set()

    def read(self, pattern: str) -> dict[str, str]:
        """Return the text of each new file that matches a shell pattern. Raises InputTooLarge."""
        pattern = posixpath.normpath(pattern)
        if pattern in self._patterns or not pattern.isprintable():
            return {}
        self._patterns.add(pattern)
        require_at_most(_MAX_INCLUDES, len(self._patterns), pattern)
        self._length += len(pattern)
        files = {}
        for file, text in read_matching(self._shell, self._user, pattern):
            if file not in self._files:
                self._files.add(file)
                self._length += len(text)
                files[file] = text
                require_at_most(MAX_FACTS, len(self._files), pattern)
        if self._length > Files.MAX_BYTES:
            raise InputTooLarge(pattern)
        return files

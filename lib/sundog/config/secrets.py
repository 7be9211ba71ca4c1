"""Detects exposed secrets: passwords in commands, which all users of the host can read, and secret files that would be
distributed.
"""

import re
from typing import Any, Iterator

from sundog.config.fields import AbsPath, Command, FileName, quoted
from sundog.config.install import DIRECTORY
from sundog.config.problems import WARNING
from sundog.config.shape import Found, Record, Report
from sundog.config.workload import Place, words, words_of

_NAMED = r"(?:pass(?:word|wd|phrase)?|pwd|secret|token|api[-_]?key)"
#: The start of a literal value. A variable, a command substitution or a file reference is not a secret itself.
_GIVEN = r"['\"]?(?!['\"$`/<@]|file:|env:)[^\s'\"]"
_PASSWORD = re.compile(
    rf"{_NAMED}={_GIVEN}|(?:^|\s)--?[\w-]*{_NAMED}\s+(?!-){_GIVEN}|://[^\s/:@]+:(?!\$)[^\s/@]+@", re.IGNORECASE
)


def check(top: Record, report: Report) -> None:
    """Warn of passwords in commands, and refuse a distributed file that is also used as a host's local file."""
    local_paths = {str(found.value): found.mark.line for found in scalars(top) if isinstance(found.value, AbsPath)}
    for place in (*words(top), *_of_monitors(top)):
        owner = f"{place.group}.{place.resource}"
        if isinstance(place.word, Command) and _PASSWORD.search(place.word):
            report.say(
                place.mark,
                f"{owner}: a command seems to contain a password, which every user of the host can read with ps "
                "and svcprop",
                "have the command read it from a file of mode 0600",
                WARNING,
            )
        path = f"{DIRECTORY}/{place.word}"
        if isinstance(place.word, FileName) and path in local_paths:
            report.refuse(
                place.mark,
                f"{owner}: {quoted(place.word)} is copied to every node, but line {local_paths[path]} uses {path} as a "
                "local file of each host",
                "rename one of the files",
            )


def _of_monitors(top: Record) -> Iterator[Place]:
    for group, spec in top.record("groups").records():
        for monitor, params in spec.record("monitors").records():
            yield from words_of(group, monitor, params)


def scalars(value: Any) -> Iterator[Found]:
    """Yield all scalar values in a record or list, recursively."""
    for found in value.values() if isinstance(value, Record) else value:
        if isinstance(found.value, (Record, tuple)):
            yield from scalars(found.value)
        else:
            yield found

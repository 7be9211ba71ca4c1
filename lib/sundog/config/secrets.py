"""Secrets where they do not belong: in a command, which every user of the host can read, and in files that travel."""

import re
from typing import Any, Iterator

from sundog.config.fields import AbsPath, Command, FileName, quoted
from sundog.config.install import DIRECTORY
from sundog.config.problems import WARNING
from sundog.config.shape import Found, Record, Report
from sundog.config.workload import Place, words, words_of

_NAMED = r"(?:pass(?:word|wd|phrase)?|pwd|secret|token|api[-_]?key)"
#: A variable, the output of a command, or a file is none yet.
_GIVEN = r"['\"]?(?!['\"$`/<@]|file:|env:)[^\s'\"]"
_PASSWORD = re.compile(
    rf"{_NAMED}={_GIVEN}|(?:^|\s)--?[\w-]*{_NAMED}\s+(?!-){_GIVEN}|://[^\s/:@]+:(?!\$)[^\s/@]+@", re.IGNORECASE
)


def check(top: Record, report: Report) -> None:
    kept = {str(found.value): found.mark.line for found in scalars(top) if isinstance(found.value, AbsPath)}
    for place in (*words(top), *_of_monitors(top)):
        here = f"{place.group}.{place.resource}"
        if isinstance(place.word, Command) and _PASSWORD.search(place.word):
            report.say(
                place.mark,
                f"{here}: a command seems to hold a password, which every user of the host can read "
                "with ps and svcprop",
                "have the command read it from a file of mode 0600",
                WARNING,
            )
        path = f"{DIRECTORY}/{place.word}"
        if isinstance(place.word, FileName) and path in kept:
            report.refuse(
                place.mark,
                f"{here}: {quoted(place.word)} travels to every node, and line {kept[path]} "
                f"names {path} as a file of each host's own",
                "give one of them another name",
            )


def _of_monitors(top: Record) -> Iterator[Place]:
    for group, spec in top.record("groups").records():
        for monitor, params in spec.record("monitors").records():
            yield from words_of(group, monitor, params)


def scalars(value: Any) -> Iterator[Found]:
    """Everything of a record that is neither a record nor a list."""
    for found in value.values() if isinstance(value, Record) else value:
        if isinstance(found.value, (Record, tuple)):
            yield from scalars(found.value)
        else:
            yield found

"""Detects exposed secrets: passwords in commands, which all users of the host can read, and secret files that would be
distributed.
"""

import re
from collections.abc import Iterator
from typing import Any

from sundog.config._resource_values import ResourceValue, resource_values, values_of_resource
from sundog.config.fields import AbsPath, Assignment, Command, FileName, quoted
from sundog.config.install import DIRECTORY
from sundog.config.schema_shapes import LocatedValue, ParsedSection, ProblemCollector
from sundog.config.validation_errors import WARNING
from sundog.messages import msg

_SECRET_NAME = r"(?:pass(?:word|wd|phrase)?|pwd|secret|token|api[-_]?key)"
#: The start of a literal value. A variable, a command substitution or a file reference is not a secret itself.
_LITERAL_VALUE = r"['\"]?(?!['\"$`/<@]|file:|env:)[^\s'\"]"
_PASSWORD = re.compile(
    rf"{_SECRET_NAME}={_LITERAL_VALUE}|(?:^|\s)--?[\w-]*{_SECRET_NAME}\s+(?!-){_LITERAL_VALUE}|://[^\s/:@]+:(?!\$)[^\s/@]+@",
    re.IGNORECASE,
)


def seems_to_contain_password(command: str) -> bool:
    return _PASSWORD.search(command) is not None


def check(top: ParsedSection, report: ProblemCollector) -> None:
    """Warn of passwords in commands, and refuse a distributed file that is also used as a host's local file."""
    local_paths = {str(found.value): found.mark.line for found in scalars(top) if isinstance(found.value, AbsPath)}
    for place in (*resource_values(top), *_monitor_values(top), *_script_values(top)):
        owner = f"{place.group}.{place.resource}" if place.group else place.resource
        if isinstance(place.word, Command) and seems_to_contain_password(place.word):
            report.say(
                place.mark,
                msg(
                    "{owner}: a command seems to contain a password, which every user of the host can read "
                    "with ps and svcprop",
                    owner=owner,
                ),
                msg("have the command read it from a file of mode 0600"),
                WARNING,
            )
        if isinstance(place.word, Assignment) and seems_to_contain_password(place.word):
            report.say(
                place.mark,
                msg(
                    "{owner}: {variable} seems to be a password, which every user of the host can read with svcprop",
                    owner=owner,
                    variable=place.word.name,
                ),
                msg(
                    "put it into a file of mode 0600, and write 'secrets: {{{variable}: {directory}/FILE}}'",
                    variable=place.word.name,
                    directory=DIRECTORY,
                ),
                WARNING,
            )
        path = f"{DIRECTORY}/{place.word}"
        if isinstance(place.word, FileName) and path in local_paths:
            report.refuse(
                place.mark,
                msg(
                    "{owner}: {file} is copied to every node, but line {line} uses {path} as a local file of each host",
                    owner=owner,
                    file=quoted(place.word),
                    line=local_paths[path],
                    path=path,
                ),
                msg("rename one of the files"),
            )


def _monitor_values(top: ParsedSection) -> Iterator[ResourceValue]:
    for group, spec in top.record("groups").records():
        for monitor, params in spec.record("monitors").records():
            yield from values_of_resource(group, monitor, params)


def _script_values(top: ParsedSection) -> Iterator[ResourceValue]:
    return (ResourceValue("", "scripts", found.value, found.mark) for found in top.value("scripts", ()))


def scalars(value: Any) -> Iterator[LocatedValue]:
    """Yield all scalar values in a record or list, recursively."""
    for found in value.values() if isinstance(value, ParsedSection) else value:
        if isinstance(found.value, (ParsedSection, tuple)):
            yield from scalars(found.value)
        else:
            yield found

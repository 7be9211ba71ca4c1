"""Parses auth_attr(5), prof_attr(5), exec_attr(5), user_attr(5) and policy.conf(5). No I/O.

svc.startd and commands that must start quickly use this module, so it imports little besides re.
"""

import re
from collections.abc import Iterable, Iterator
from typing import NamedTuple

_COLON = re.compile(r"(?<!\\):")
_SEMICOLON = re.compile(r"(?<!\\);")
_ESCAPED = re.compile(r"\\([:;=,\\])")

Attributes = dict[str, str]


class Execution(NamedTuple):
    """A command in a profile, and the attributes with which it runs."""

    profile: str
    policy: str
    path: str
    attributes: Attributes


def parse_attributes(text: str) -> Attributes:
    """Parse `key=value;key=value`."""
    pairs = (pair.split("=", 1) for pair in _SEMICOLON.split(text.strip()) if "=" in pair)
    return {key.strip(): _ESCAPED.sub(r"\1", value.strip()) for key, value in pairs}


def parse_list(value: str) -> list[str]:
    """Parse `a,b` into a list of names."""
    return [name.strip() for name in value.split(",") if name.strip()]


def split_fields(lines: Iterable[str], least: int) -> Iterator[list[str]]:
    """Yield the fields of each line, skipping empty lines, comments and lines with fewer than `least` fields."""
    for line in lines:
        if line.strip() and not line.startswith("#"):
            parts = _COLON.split(line.rstrip("\n"))
            if len(parts) >= least:
                yield parts


def parse_entries(lines: Iterable[str]) -> dict[str, Attributes]:
    """Parse auth_attr, prof_attr or user_attr into name -> attributes. The first line for a name takes precedence."""
    entries: dict[str, Attributes] = {}
    for parts in split_fields(lines, 5):
        entries.setdefault(parts[0], parse_attributes(parts[-1]))
    return entries


def parse_executions(lines: Iterable[str]) -> tuple[Execution, ...]:
    """Parse the commands of exec_attr, in file order."""
    return tuple(
        Execution(parts[0], parts[1], parts[5], parse_attributes(parts[6]))
        for parts in split_fields(lines, 7)
        if parts[2] == "cmd"
    )


def parse_policy(lines: Iterable[str]) -> Attributes:
    """Parse the KEY=value lines of policy.conf."""
    pairs = (line.split("=", 1) for line in lines if "=" in line and not line.startswith("#"))
    return {key.strip(): value.strip() for key, value in pairs}

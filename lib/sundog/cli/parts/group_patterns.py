"""Selects groups by name or shell pattern."""

import os
from collections.abc import Collection, Sequence
from fnmatch import fnmatchcase

from sundog.cli.parts.command_context import Failed
from sundog.messages import msg


def is_pattern(pattern: str) -> bool:
    return any(sign in pattern for sign in "*?[")


def match_groups(patterns: Sequence[str], groups: Collection[str], nodes: Collection[str] = ()) -> list[str]:
    """Return each matching group once, in the order of the patterns. Raises Failed if a pattern matches no group."""
    matches: list[str] = []
    for pattern in patterns:
        names = [name for name in groups if fnmatchcase(name, pattern)]
        if not names and pattern in nodes:
            raise Failed(
                msg("{pattern} is a node, not a group", pattern=pattern), msg("write --node {pattern}", pattern=pattern)
            )
        if not names and is_pattern(pattern):
            raise Failed(msg("no group matches {pattern}", pattern=pattern), msg("see 'sundog status'"))
        if not names:
            raise Failed(msg("there is no group {pattern}", pattern=pattern), _advise_on_name(pattern, groups))
        matches += names
    return list(dict.fromkeys(matches))


def _advise_on_name(name: str, groups: Collection[str]) -> str:
    """The name is mistyped, unless it is a file to which the shell has expanded a pattern."""
    from sundog.config.schema_shapes import closest_match

    near = closest_match(name, list(groups))
    if near and not os.path.lexists(name):
        return msg("did you mean '{near}'? ", near=near) + msg("see 'sundog status'")
    return msg("see 'sundog status'; put a pattern in quotes, or the shell expands it")

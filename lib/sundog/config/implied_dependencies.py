"""Finds the storage and datalinks that a parameter value uses: directly, through a zone's file, or in a
command line.
"""

import posixpath
import re
import shlex
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from sundog.config.fields import Command, Field, TablePath
from sundog.config.zone_config_field import ZoneDescription
from sundog.messages import msg

Beneath = tuple[tuple[str, str], ...]


class ImpliedUse(NamedTuple):
    """One use. `shown` resides on the first entry of `beneath` (see `Field.beneath`) that a resource owns."""

    shown: str
    beneath: Beneath
    sure: bool = True  # False if the path is only mentioned, so the command may create it or only test for it


def implied_uses(word: Field, texts: Mapping[str, str]) -> Iterator[ImpliedUse]:
    """Yield the uses of one value. `texts` has the contents of the referenced files."""
    yield ImpliedUse(word, word.beneath)
    if isinstance(word, ZoneDescription):
        text = texts.get(word, "")
        yield from (
            ImpliedUse(msg("{path} in {file}", path=path, file=word), under_path(path)) for path in word.paths(text)
        )
        yield from (
            ImpliedUse(msg("{dataset} in {file}", dataset=name, file=word), under_dataset(name))
            for name in word.datasets(text)
        )
        yield from (
            ImpliedUse(msg("{link} in {file}", link=link, file=word), (("vnic", link),)) for link in word.links(text)
        )
    if isinstance(word, Command):
        program, *rest = (part for argument in shlex.split(word) for part in re.split("[;&|<>=]", argument))
        yield ImpliedUse(program, under_path(program))
        # An argument may be secret.
        yield from (
            ImpliedUse(msg("an argument of {program}", program=program), under_path(argument), False)
            for argument in rest
            if argument.startswith("/")
        )


def under_path(path: str) -> Beneath:
    return TablePath(posixpath.normpath("/" + path.lstrip("/"))).beneath


def under_dataset(name: str) -> Beneath:
    return tuple(candidate for candidate in under_path(name) if candidate[0] != "mountpoint")

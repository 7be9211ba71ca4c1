"""What a word of a resource lies on: by itself, by the file of a zone that it names, or as a command line."""

import posixpath
import re
import shlex
from typing import Iterator, Mapping, NamedTuple

from sundog.config.fields import Command, Field, TablePath
from sundog.config.zone_description import ZoneDescription

Beneath = tuple[tuple[str, str], ...]


class Use(NamedTuple):
    """`shown` lies on the first of `beneath` (as Field.beneath) that a resource holds."""

    shown: str
    beneath: Beneath
    sure: bool = True  # else it is only named, and perhaps made or looked for


def uses(word: Field, texts: Mapping[str, str]) -> Iterator[Use]:
    """`texts`: of the files that the configuration names."""
    yield Use(word, word.beneath)
    if isinstance(word, ZoneDescription):
        text = texts.get(word, "")
        yield from (Use(f"{path} in {word}", under_path(path)) for path in word.paths(text))
        yield from (Use(f"{name} in {word}", under_dataset(name)) for name in word.datasets(text))
        yield from (Use(f"{link} in {word}", (("vnic", link),)) for link in word.links(text))
    if isinstance(word, Command):
        program, *rest = (part for one in shlex.split(word) for part in re.split("[;&|<>=]", one))
        yield Use(program, under_path(program))
        # An argument may be secret.
        yield from (Use(f"an argument of {program}", under_path(one), False) for one in rest if one.startswith("/"))


def under_path(path: str) -> Beneath:
    return TablePath(posixpath.normpath("/" + path.lstrip("/"))).beneath


def under_dataset(name: str) -> Beneath:
    return tuple(one for one in under_path(name) if one[0] != "mountpoint")

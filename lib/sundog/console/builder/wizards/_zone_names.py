"""Derives the names of resources, monitors and files from a zone's name, which zonecfg(8) restricts far less."""

import re
from collections.abc import Iterable
from itertools import count

_MAX_NAME_LENGTH = 32
#: This leaves room for a number, and for the ending of a monitor's name.
_MAX_STEM_LENGTH = 24
#: The names that the wizard gives to the other parts of a group.
_RESERVED = re.compile(r"(data|space)\d*|ip|page|port")


def name_resource(zone: str, taken: Iterable[str]) -> str:
    """Return a name for the zone's resource, such as www-example-com for www.example.com."""
    stem = zone.replace(".", "-")
    if stem[0].isdigit() or _RESERVED.fullmatch(stem):
        stem = f"zone-{stem}"
    return make_unique(stem[:_MAX_STEM_LENGTH].rstrip("-_"), taken)


def make_unique(name: str, taken: Iterable[str]) -> str:
    """Return the name, with a number if it is taken. Names that differ only in case would be mixed up by people."""
    folded = {other.lower() for other in taken}
    endings = (f"-{number}" if number > 1 else "" for number in count(1))
    candidates = (name[: _MAX_NAME_LENGTH - len(ending)] + ending for ending in endings)
    return next(candidate for candidate in candidates if candidate.lower() not in folded)


def name_file(zone: str, taken: Iterable[str]) -> str:
    """Return a new path for the zone's file. An export may be unpacked on a file system that ignores case."""
    folded = {path.lower() for path in taken}
    candidates = (f"zones/{zone}-{number}.cfg" if number > 1 else f"zones/{zone}.cfg" for number in count(1))
    return next(path for path in candidates if path.lower() not in folded)

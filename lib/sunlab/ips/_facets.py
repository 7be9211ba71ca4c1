"""Facets, with which an image omits some actions of its packages (pkg5, modules/facet.py and _varcet.c)."""

from collections.abc import Mapping
from fnmatch import fnmatchcase

from sunlab.ips.manifest import Action

PREFIX = "facet."
_OFF_BY_DEFAULT = ("facet.debug.", "facet.optional.")


def look_up(name: str, facets: Mapping[str, bool]) -> tuple[bool, str]:
    """Return the value of a facet, and its source. Its own name decides, or else the longest pattern that matches."""
    for pattern in sorted(facets, key=lambda key: (key != name, -len(key), key)):
        if fnmatchcase(name, pattern):
            return facets[pattern], "local"
    return not name.startswith(_OFF_BY_DEFAULT), "system"


def is_allowed(action: Action, facets: Mapping[str, bool]) -> bool:
    """Every facet that the action tags with "all" must be on, and at least one of its other facets."""
    tags = [(value == "all", look_up(name, facets)[0]) for name, value in action.pairs if name.startswith(PREFIX)]
    alternatives = [is_on for is_required, is_on in tags if not is_required]
    return all(is_on for is_required, is_on in tags if is_required) and (any(alternatives) or not alternatives)

"""Monitor type `all`: combines several monitors, and is good while all of them are.

It runs no check of its own; see monitor/parts/any_all_results.py.
"""

from typing import Annotated, NamedTuple

from sundog.config.fields import Name

TITLE = "all of several monitors"
EXAMPLE = "{type: all, of: [page, port]}"


class Params(NamedTuple):
    of: Annotated[tuple[Name, ...], "sibling monitors; they no longer start recovery on their own"]


def count_needed_members(params: Params) -> int:
    """Return the number of members that must be good."""
    return len(params.of)

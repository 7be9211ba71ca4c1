"""Monitor type `any`: combines several monitors, and is good while at least `least` of them are.

It runs no check of its own; see monitor/parts/any_all_results.py.
"""

from typing import Annotated, NamedTuple

from sundog.config.fields import Name
from sundog.config.monitor_fields import Count
from sundog.messages import msg

TITLE = "any of several monitors"
EXAMPLE = "{type: any, of: [page, port]}"


class Params(NamedTuple):
    of: Annotated[tuple[Name, ...], "sibling monitors; they no longer start recovery on their own"]
    least: Annotated[Count, "how many of them must be good"] = Count("1")


def count_needed_members(params: Params) -> int:
    """Return the number of members that must be good."""
    return int(params.least)


def find_key_conflict(params: Params, zone: str) -> str:
    return (
        ""
        if 1 <= int(params.least) <= len(params.of)
        else msg("'least' must be from 1 to the number of monitors in 'of'")
    )

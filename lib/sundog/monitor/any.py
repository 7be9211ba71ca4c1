"""any: several monitors as one, which is good while any of them is. It asks nothing itself (parts/combined.py)."""

from typing import Annotated, NamedTuple

from sundog.config.fields import Name
from sundog.monitor.parts.words import Count

TITLE = "any of several monitors"
EXAMPLE = "{type: any, of: [page, port]}"


class Params(NamedTuple):
    of: Annotated[tuple[Name, ...], "monitors beside it; they no longer act by themselves"]
    least: Annotated[Count, "this many of them must be good"] = Count("1")


def needed(p: Params) -> int:
    return int(p.least)


def objection(p: Params, zone: str) -> str:
    return "" if 1 <= int(p.least) <= len(p.of) else "'least' must be from 1 to the number of monitors in 'of'"

"""all: several monitors as one, which is good while all of them are. It asks nothing itself (parts/combined.py)."""

from typing import Annotated, NamedTuple

from sundog.config.fields import Name

TITLE = "all of several monitors"
EXAMPLE = "{type: all, of: [page, port]}"


class Params(NamedTuple):
    of: Annotated[tuple[Name, ...], "monitors beside it; they no longer act by themselves"]


def needed(p: Params) -> int:
    return len(p.of)

"""What later versions have added to what nodes keep and say, and from when on it may be used.

A field that was added comes last and has a default. It is left out as long as it and all after it hold that
(link/codec.py), so that a node of any version before reads it. Another value goes out only when the ledger's `format`
allows it. The leader raises that when every node of the configuration has shown that it knows the new one, and never
lowers it: who knows less is not admitted any more.
"""

from dataclasses import fields, replace
from functools import lru_cache
from typing import Any, Iterable, Mapping, TypeVar

from sundog.version import VERSION

FIRST = 1
SECOND = 2
THIRD = 3
NEWEST = THIRD
#: For dataclasses.field: which format has added it. Without this it is of the first.
IN_SECOND: Mapping[str, int] = {"format": SECOND}
IN_THIRD: Mapping[str, int] = {"format": THIRD}

#: Among what a heartbeat says of groups that cannot run on its sender. No group has such a name, so that a leader that
#: knows the first format alone passes it over.
_MARK = "/format"
RELEASE = "/v"
SHOWN: Mapping[str, str] = {_MARK: str(NEWEST), RELEASE: VERSION}

Value = TypeVar("Value")


def shown(unfit: Mapping[str, str]) -> int:
    """The newest format that the sender of a heartbeat knows."""
    said = unfit.get(_MARK, "")
    return int(said) if said.isascii() and said.isdigit() and len(said) < 4 else FIRST


def agreed(now: int, known: Iterable[int]) -> int:
    """The format that the ledger may have next. `known`: the newest of each node of the configuration."""
    return max(now, min(NEWEST, min(known, default=FIRST)))


@lru_cache(maxsize=None)
def added(kind: Any, after: int = FIRST) -> Mapping[str, Any]:
    """The fields of a dataclass that came with later formats, with their defaults, in order."""
    found: dict[str, Any] = {}
    for field in fields(kind):
        if field.metadata.get("format", FIRST) > after:
            found[field.name] = field.default_factory() if callable(field.default_factory) else field.default
    return found


def reduced(value: Value, to: int) -> Value:
    """A dataclass without what later formats than `to` have added to it; the same one if there is nothing."""
    kind: Any = type(value)
    lost = {name: default for name, default in added(kind, to).items() if getattr(value, name) != default}
    return replace(value, **lost) if lost else value  # type: ignore[type-var]

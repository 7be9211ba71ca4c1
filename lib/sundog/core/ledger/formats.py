"""Format versions of the data that nodes store and exchange, which allow nodes to be upgraded one by one.

A field that a later format adds comes last and has a default. The codec (net/codec.py) omits the field as long as it
and all later fields hold their defaults, so that nodes of the previous release can read the value, and an absent
field of stored data has its default. Any other value is sent only when the ledger's `format` allows it. _features.py
names what each format allows.

The leader raises that format when every configured node has advertised support for the new one, and never lowers it.
From then on, a node that supports only an earlier format is not admitted.
"""

from collections.abc import Iterable, Mapping
from dataclasses import fields, replace
from functools import cache
from typing import Any

from sundog.core.ledger._node_readiness import (
    encode_version,
)
from sundog.version import VERSION

FIRST = 1
SECOND = 2
THIRD = 3
FOURTH = 4
FIFTH = 5
SIXTH = 6
SEVENTH = 7
EIGHTH = 8
NINTH = 9
NEWEST = NINTH
#: The format of the previous release. Earlier ones are still read, but no node acts on them (core/vote/format_gate.py).
OLDEST = EIGHTH
#: Metadata for dataclasses.field that names the format which added the field. A field without it belongs to format 1.
IN_SECOND: Mapping[str, int] = {"format": SECOND}
IN_THIRD: Mapping[str, int] = {"format": THIRD}
IN_FOURTH: Mapping[str, int] = {"format": FOURTH}
IN_FIFTH: Mapping[str, int] = {"format": FIFTH}
IN_SIXTH: Mapping[str, int] = {"format": SIXTH}
IN_SEVENTH: Mapping[str, int] = {"format": SEVENTH}
IN_EIGHTH: Mapping[str, int] = {"format": EIGHTH}
IN_NINTH: Mapping[str, int] = {"format": NINTH}

#: The entries of `Heartbeat.not_ready` with which this node advertises its format and release.
SHOWN: Mapping[str, str] = encode_version(NEWEST, VERSION)


def agreed_format(current: int, supported: Iterable[int]) -> int:
    """Return the format that the ledger may use next, given the newest format that each configured node supports."""
    return max(current, min(NEWEST, min(supported, default=FIRST)))


@cache
def added_fields(kind: Any, after: int = FIRST) -> Mapping[str, Any]:
    """Return the fields of a dataclass that formats later than `after` added, with their defaults, in order."""
    defaults: dict[str, Any] = {}
    for field in fields(kind):
        if field.metadata.get("format", FIRST) > after:
            defaults[field.name] = field.default_factory() if callable(field.default_factory) else field.default
    return defaults


def reduce_to_format[Value](value: Value, to: int) -> Value:
    """Reset the fields that formats later than `to` added. Return the same object if they all hold their defaults.

    No running node lacks the fields of `OLDEST`, so these stay.
    """
    kind: Any = type(value)
    added = added_fields(kind, max(to, OLDEST))
    resets = {name: default for name, default in added.items() if getattr(value, name) != default}
    return replace(value, **resets) if resets else value  # type: ignore[type-var]

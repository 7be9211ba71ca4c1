"""The finding of a health check that clients cannot work."""

from typing import Literal, NamedTuple

#: The reasons why clients cannot work, which docs/reference/unavailable.md describes.
UnavailableCode = Literal[
    "no-commit",
    "no-connection",
    "read-only",
    "no-space",
    "not-ready",
    "certificate",
    "not-listening",
    "failing",
    "reported",
]


class Unavailability(NamedTuple):
    """A check's finding that clients cannot work. It counts as an outage, and starts no recovery."""

    code: UnavailableCode
    detail: str

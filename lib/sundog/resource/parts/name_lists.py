"""Shortens a long list of names for a message."""

from collections.abc import Sequence

from sundog.messages import msg


def abbreviate_names(names: Sequence[str], limit: int) -> str:
    """Return the first `limit` names, and the number of the others."""
    listed = ", ".join(names[:limit])
    return msg("{names} and {count} more", names=listed, count=len(names) - limit) if len(names) > limit else listed

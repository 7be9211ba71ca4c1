"""Truncates reasons for the ledger, at word boundaries and without losing the remedy.

A ledger must fit into a datagram and into a slot of a quorum disk, even when all groups have failed on all nodes. The
full text is in the journal of the node where the event happened.
"""

from dataclasses import replace
from typing import Sequence

from sundog.core.cause.codes import Causes
from sundog.text import shorten_message

LONGEST = 300
_SHORTEST_PART = 40
_SEPARATOR = "; "


def shortened(text: str, longest: int = LONGEST) -> str:
    """Return at most `longest` characters.

    The middle is removed, because a message ends with the problem and the remedy.
    """
    return shorten_message(text, longest)


def shortened_with_remedy(text: str, longest: int) -> str:
    """Truncate the problem and the remedy that follows it to `longest` characters each."""
    problem, separator, remedy = text.partition(_SEPARATOR)
    return shortened(problem, longest) + separator + shortened(remedy, longest)


def joined(texts: Sequence[str]) -> str:
    """Join several reasons. Each is truncated separately, so that the end of one cannot be read as the end
    of another.
    """
    return shortened(_SEPARATOR.join(_sharing_room(texts)))


def fitted(causes: Causes) -> Causes:
    """Return the causes with their details truncated to a combined length of one reason."""
    if sum(len(cause.detail) for cause in causes) <= LONGEST:
        return causes
    details = _sharing_room([cause.detail for cause in causes])
    return tuple(replace(cause, detail=detail) for cause, detail in zip(causes, details))


def _sharing_room(texts: Sequence[str]) -> list[str]:
    """Divide the length limit among the texts. Short texts stay whole, and the long ones share the remainder."""
    if len(_SEPARATOR.join(texts)) <= LONGEST:
        return list(texts)
    remaining = LONGEST + len(_SEPARATOR)
    truncated = {}
    for index, text in enumerate(sorted(texts, key=len)):
        share = remaining // (len(texts) - index) - len(_SEPARATOR)
        truncated[text] = shortened(text, max(share, _SHORTEST_PART))
        remaining -= len(truncated[text]) + len(_SEPARATOR)
    return [truncated[text] for text in texts]

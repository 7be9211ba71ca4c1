"""Cuts reasons to size for the ledger: at a word, and without losing the remedy.

A ledger has to fit into a datagram and a slot of a disk even when all groups have failed on all nodes. The journal of
the node where something happened has the whole text.
"""

from dataclasses import replace
from typing import Sequence

from sundog.core.cause.codes import Causes
from sundog.text import shorten_message

LONGEST = 300
_SHORTEST_PART = 40
_SEPARATOR = "; "


def shortened(text: str, longest: int = LONGEST) -> str:
    """Return at most `longest` characters, without the middle: a message ends with what is wrong and what to do."""
    return shorten_message(text, longest)


def shortened_with_remedy(text: str, longest: int) -> str:
    """Cut the problem and the remedy after it to `longest` characters each."""
    problem, separator, remedy = text.partition(_SEPARATOR)
    return shortened(problem, longest) + separator + shortened(remedy, longest)


def joined(texts: Sequence[str]) -> str:
    """Join several reasons, each shortened by itself: the end of one must not read as that of another."""
    return shortened(_SEPARATOR.join(_sharing_room(texts)))


def fitted(causes: Causes) -> Causes:
    """Return the causes with details that are no longer than one reason together."""
    if sum(len(one.detail) for one in causes) <= LONGEST:
        return causes
    details = _sharing_room([one.detail for one in causes])
    return tuple(replace(one, detail=detail) for one, detail in zip(causes, details))


def _sharing_room(texts: Sequence[str]) -> list[str]:
    """Short texts stay whole, and the long ones share the rest of the room."""
    if len(_SEPARATOR.join(texts)) <= LONGEST:
        return list(texts)
    room = LONGEST + len(_SEPARATOR)
    kept = {}
    for done, text in enumerate(sorted(texts, key=len)):
        share = room // (len(texts) - done) - len(_SEPARATOR)
        kept[text] = shortened(text, max(share, _SHORTEST_PART))
        room -= len(kept[text]) + len(_SEPARATOR)
    return [kept[text] for text in texts]

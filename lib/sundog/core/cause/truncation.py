"""Truncates reasons for the ledger, at word boundaries and without losing the remedy.

A ledger must fit into a datagram and into a slot of a quorum disk, even when all groups have failed on all nodes. The
full text is in the journal of the node where the event happened.
"""

from collections.abc import Sequence
from dataclasses import replace

from sundog.core.cause.codes import Causes
from sundog.messages import join
from sundog.text import shorten_message, shorten_span

MAX_REASON_LENGTH = 300
_MIN_PART_LENGTH = 40
_SEPARATOR = "; "


def truncate_reason(text: str, longest: int = MAX_REASON_LENGTH) -> str:
    """Return at most `longest` characters.

    The middle is removed, because a message ends with the problem and the remedy.
    """
    return shorten_message(text, longest)


def truncate_with_remedy(text: str, longest: int) -> str:
    """Truncate the problem and the remedy that follows it to `longest` characters each."""
    if len(text) <= longest or _SEPARATOR not in text:
        return truncate_reason(text, longest)
    problem_end = text.index(_SEPARATOR)
    text = shorten_span(text, problem_end + len(_SEPARATOR), len(text), longest)
    return shorten_span(text, 0, problem_end, longest)


def join_reasons(texts: Sequence[str]) -> str:
    """Join several reasons. Each is truncated separately, so that the end of one cannot be read as the end
    of another.
    """
    return truncate_reason(join(_SEPARATOR, _share_length(texts)))


def truncate_details(causes: Causes) -> Causes:
    """Return the causes with their details truncated to a combined length of one reason."""
    if sum(len(cause.detail) for cause in causes) <= MAX_REASON_LENGTH:
        return causes
    details = _share_length([cause.detail for cause in causes])
    return tuple(replace(cause, detail=detail) for cause, detail in zip(causes, details))


def _share_length(texts: Sequence[str]) -> list[str]:
    """Divide the length limit among the texts. Short texts stay whole, and the long ones share the remainder."""
    if len(_SEPARATOR.join(texts)) <= MAX_REASON_LENGTH:
        return list(texts)
    remaining = MAX_REASON_LENGTH + len(_SEPARATOR)
    truncated = {}
    for index, text in enumerate(sorted(texts, key=len)):
        share = remaining // (len(texts) - index) - len(_SEPARATOR)
        truncated[text] = truncate_reason(text, max(share, _MIN_PART_LENGTH))
        remaining -= len(truncated[text]) + len(_SEPARATOR)
    return [truncated[text] for text in texts]

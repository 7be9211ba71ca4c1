"""Cuts a message, and keeps the IDs of the parts that stay whole. The English never depends on the IDs."""

import re
from functools import lru_cache
from typing import Sequence

from sundog.messages import Message, edit, join, msg_in


def splice(text: str, start: int, end: int, insert: str = "") -> str:
    """Return `text[:start] + insert + text[end:]`. What is cut out remains in no argument."""
    english = text[:start] + insert + text[end:]
    if not isinstance(text, Message) or (start == 0 and end >= len(text)):
        return english
    if start >= end:
        return english if insert else text
    if text.parts:
        return join("", _splice_pieces(text.parts, start, end, insert))
    if not text.arguments or text.plural:
        return english
    spliced = _splice_template(text, start, end, insert)
    return spliced if spliced == english else english


def split_at(text: str, position: int, gap: int = 0) -> tuple[str, str]:
    """Return the text before `position`, and the text that begins `gap` characters after it."""
    return splice(text, position, len(text)), splice(text, 0, position + gap)


def one_line(text: str) -> str:
    """Replace each run of white space by one blank."""
    return edit(text, lambda part: " ".join(part.split()))


def _splice_template(text: Message, start: int, end: int, insert: str) -> str:
    """Keep the template if the cut is within one argument. Otherwise only its arguments keep their IDs."""
    pieces = []
    offset = 0
    for source, name in _split_template(text.template):
        value = text.arguments.get(name)
        if isinstance(value, str):
            if offset <= start and end <= offset + len(value):
                shorter = splice(value, start - offset, end - offset, insert)
                return msg_in(text.context, text.template, **{**text.arguments, name: shorter})
            pieces.append(value)
        else:
            pieces.append(source.format_map(text.arguments))
        offset += len(pieces[-1])
    return join("", _splice_pieces(pieces, start, end, insert))


def _splice_pieces(pieces: Sequence[str], start: int, end: int, insert: str) -> list[str]:
    spliced = []
    for piece in pieces:
        length = len(piece)
        if start >= length or end <= 0:
            spliced.append(piece)
        else:
            spliced.append(splice(piece, max(start, 0), min(end, length), insert if start >= 0 else ""))
        start -= length
        end -= length
    return spliced


@lru_cache(maxsize=512)
def _split_template(template: str) -> list[tuple[str, str]]:
    """Return each literal and each placeholder, with the argument's name if it is inserted without formatting."""
    return re.findall(r"(\{\{|\}\}|\{(\w+)\}|\{[^{}]*\}|[^{}]+)", template)

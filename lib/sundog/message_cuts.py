"""Cuts a piece out of a message, and keeps it translatable. The English never depends on the IDs.

Half a sentence has no translation. So a template that is cut names the whole template in its context, after CUT_FROM.
Other languages show that sentence, with an ellipsis for each value that was cut out.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, NamedTuple

from sundog.messages import CUT_FROM, Message, join, msg_in


class _Piece(NamedTuple):
    text: str
    placeholder: str = ""  # as the template writes it; "" for the template's own words
    name: str = ""


def splice(text: str, start: int, end: int, insert: str = "") -> str:
    """Return `text[:start] + insert + text[end:]`. What is cut out remains in no argument."""
    if start == end and not insert:
        return text
    english = text[:start] + insert + text[end:]
    if not isinstance(text, Message) or start >= end or (start == 0 and end >= len(text)):
        return english
    pieces = list(_split(text))
    remains = _cut_pieces(pieces, start, end, insert)
    spliced = join("", remains) if text.parts or text.plural else _rebuild_template(text, pieces, remains)
    return spliced if spliced == english else english


def is_in_template(text: str, position: int) -> bool:
    """Return whether a translation replaces this character, as opposed to one of a value or a separator."""
    if isinstance(text, Message) and not text.plural:
        for piece in _split(text):
            if position < len(piece.text):
                return is_in_template(piece.text, position) if text.parts or piece.name else True
            position -= len(piece.text)
    return False


def _split(message: Message) -> Iterator[_Piece]:
    if message.parts or not message.arguments:
        yield from map(_Piece, message.parts or [message.template])
        return
    template = message.plural if message.plural and message.arguments["count"] != 1 else message.template
    for source, name in re.findall(r"(\{\{|\}\}|\{(\w+)[^{}]*\}|[^{}]+)", template):
        value = message.arguments.get(name)
        if isinstance(value, str) and source == f"{{{name}}}":
            yield _Piece(value, source, name)
        else:
            yield _Piece(source.format_map(message.arguments), source if name else "", name)


def _cut_pieces(pieces: list[_Piece], start: int, end: int, insert: str) -> list[str]:
    """Return what remains of each piece."""
    remains = [piece.text for piece in pieces]
    cuts = {}
    for index, text in enumerate(remains):
        if text and start < len(text) and end > 0:
            cuts[index] = max(start, 0), min(end, len(text))
        start -= len(text)
        end -= len(text)
    for index, cut in cuts.items():
        remains[index] = splice(remains[index], *cut, insert if len(cuts) == 1 else "")
    if len(cuts) > 1:
        # A value takes the inserted text if it can, because a translation replaces the template's own words.
        first, last = min(cuts), max(cuts)
        if pieces[first].name:
            remains[first] += insert
        else:
            remains[last] = insert + remains[last]
    return remains


def _rebuild_template(message: Message, pieces: list[_Piece], remains: list[str]) -> str:
    arguments: dict[str, Any] = {
        piece.name: message.arguments[piece.name]
        for piece, rest in zip(pieces, remains)
        if piece.name and rest == piece.text
    }
    template = ""
    for piece, rest in zip(pieces, remains):
        if not piece.name:
            template += rest.replace("{", "{{").replace("}", "}}") if message.arguments else rest
        elif rest == piece.text:
            template += piece.placeholder
        elif rest:
            name = piece.name
            while name in arguments:  # the template shows this value twice
                name += "_"
            arguments[name] = rest
            template += f"{{{name}}}"
    if message.arguments and not arguments:  # without any, the placeholders would count as literal text
        template += "{nothing}"
        arguments["nothing"] = ""
    context = message.context or ("" if template == message.template else CUT_FROM + message.template)
    return msg_in(context, template, **arguments)

"""Renders a message (sundog.messages) in a language: its ID selects the template, and then the values are inserted.

The catalogues and gettext are loaded only for a language other than English.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from functools import cache
from typing import TYPE_CHECKING

from sundog.language import ENGLISH, LANGUAGES, PSEUDO, current_language
from sundog.messages import CUT_FROM, Message, plain
from sundog.text import ELLIPSIS

if TYPE_CHECKING:
    from gettext import NullTranslations

#: Has a directory for each language, with the files that pkg/translations compiles.
CATALOGUES = os.path.dirname(__file__)
MESSAGES_DOMAIN = "messages"
#: The command's help. It is read only for --help, and may translate a text in its own way.
HELP_DOMAIN = "help"
PAGE_FILE = "page.json"
#: Separates the context from the ID in a key, as in gettext.
CONTEXT_END = "\x04"
#: What the punctuation between two texts becomes after a Japanese character.
_JAPANESE_MARKS = {";": "。", ".": "。", ",": "、"}


@cache
def load_translations(language: str, domain: str = MESSAGES_DOMAIN) -> NullTranslations:
    """Return the compiled catalogue of a language. If the host lacks that, the messages stay in English."""
    import gettext

    from sundog.language.pseudo import PseudoTranslations

    if language == PSEUDO:
        return PseudoTranslations()
    return gettext.translation(domain, CATALOGUES, [language], fallback=True)


def translate(text: str, language: str = "") -> str:
    """Return a message in the language, by default that of this process. Text without an ID stays as it is."""
    if not isinstance(text, Message):
        return text
    language = language or current_language()
    return text if language == ENGLISH else render(text, load_translations(language))


def page_catalogue(language: str) -> dict[str, str]:
    """Return the templates for the console's page. Nothing is cached, so that the server can drop the result.

    A key is an ID, or a context, U+0004 and an ID.
    """
    import json

    if language == PSEUDO:
        keys = [key for code in LANGUAGES for key in page_catalogue(code)]
        return {key: load_translations(PSEUDO).pgettext(*key.rpartition(CONTEXT_END)[::2]) for key in keys}
    try:
        with open(os.path.join(CATALOGUES, language, PAGE_FILE), "rb") as file:
            return dict(json.load(file))
    except FileNotFoundError:  # English, or a language whose facet is off
        return {}


def render(message: Message, translations: NullTranslations) -> str:
    """Return the translation of a message, or its English if the translation does not fit the arguments."""
    text = ""
    previous = ""  # the last piece, if it was Sundog's own text
    try:
        for piece, is_own in _render_pieces(message, translations):
            if is_own and _has_needless_space(previous, piece):
                text, piece = text.removesuffix(" "), piece.removeprefix(" ")
            text += _adapt_punctuation(text[-1:], piece) if is_own else piece
            previous = piece if is_own else ""
    except (ArithmeticError, LookupError, TypeError, ValueError):
        return plain(message)
    return text


def _render_pieces(message: Message, translations: NullTranslations) -> Iterator[tuple[str, bool]]:
    """Yield each piece of the translation, and whether it is Sundog's own text."""
    from string import Formatter

    from sundog.language.authors import AUTHOR_PLACEHOLDERS, describe_author

    if message.parts:
        for part in message.parts:
            if isinstance(part, Message):
                yield render(part, translations), True
            else:
                yield part, part.rstrip() in _JAPANESE_MARKS
        return
    template = plain(_choose_template(message, translations))
    if not message.arguments:
        yield template, True
        return
    formatter = Formatter()
    is_cut = message.context.startswith(CUT_FROM)
    for literal, name, spec, conversion in formatter.parse(template):
        yield literal, True
        if name is not None:
            if is_cut and not any("{" + name + mark in message.template for mark in "!:"):
                spec = conversion = None  # what remains of the value is formatted already
            argument = message.arguments.get(name, ELLIPSIS) if is_cut else message.arguments[name]
            if name in AUTHOR_PLACEHOLDERS and isinstance(argument, str):
                argument = describe_author(argument)
            is_own = isinstance(argument, Message)
            value = render(argument, translations) if is_own else argument
            yield format(formatter.convert_field(value, conversion), spec or ""), is_own


def _choose_template(message: Message, translations: NullTranslations) -> str:
    if message.plural:
        count = message.arguments["count"]
        # gettext's rules are for whole numbers. A fraction takes the form of 2.
        return translations.ngettext(message.template, message.plural, int(count) if count % 1 == 0 else 2)
    if message.context.startswith(CUT_FROM):
        return translations.gettext(message.context.removeprefix(CUT_FROM))
    if message.context:
        return translations.pgettext(message.context, message.template)
    return translations.gettext(message.template)


def _has_needless_space(left: str, right: str) -> bool:
    """A template has spaces around a placeholder for a value in ASCII. None belongs between Japanese words."""
    return _is_japanese(left.removesuffix(" ")[-1:]) and _is_japanese(right.removeprefix(" ")[:1])


def _is_japanese(character: str) -> bool:
    return "、" <= character <= "\u9fff"


def _adapt_punctuation(previous: str, piece: str) -> str:
    """Return the piece as it is written after the character `previous`."""
    mark = re.match(r"([;.,])( |$)", piece, re.MULTILINE) if _is_japanese(previous) else None
    if not mark:
        return piece
    return ("" if previous in "。、" else _JAPANESE_MARKS[mark[1]]) + piece[mark.end() :]

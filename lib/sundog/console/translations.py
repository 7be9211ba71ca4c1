"""Gives each of the console's pages its own language.

Replies are in English. A page names its language in the header X-Language, or in the query of its event stream. Each
reply then also has `language`, and `translations`: a table from each of its messages to the translation. The table is
made from the reply as it is sent, so it holds nothing that the reader may not see.
"""

import re
from collections.abc import Iterator, Mapping
from contextvars import ContextVar
from typing import Any

from starlette.requests import Request

from sundog import _facets
from sundog.language import ENGLISH, LANGUAGES, PSEUDO
from sundog.language.authors import describe_author, describe_origin
from sundog.language.translation import translate
from sundog.messages import Message

PAGE_LANGUAGES = (*LANGUAGES, PSEUDO)
#: The language of the request that is being served.
page_language = ContextVar("page_language", default=ENGLISH)


def list_page_languages() -> Mapping[str, str]:
    """Return the name of each language that a page offers on this host, by its code."""
    return {ENGLISH: LANGUAGES[ENGLISH]} if _facets.is_off(_facets.JAPANESE) else LANGUAGES


def set_page_language(request: Request) -> None:
    """Choose the language of this request's replies. An unknown language means English."""
    wanted = request.headers.get("x-language") or request.query_params.get("language", "")
    page_language.set(wanted if wanted in PAGE_LANGUAGES else ENGLISH)


def choose_browser_language(request: Request) -> str:
    """Return the language for a text that the browser shows by itself. Browsers list their favourite first."""
    codes = (re.split("[-;]", tag.strip().lower())[0] for tag in request.headers.get("accept-language", "").split(","))
    return next((code for code in codes if code in PAGE_LANGUAGES), ENGLISH)


def add_translations(reply: Mapping[str, Any], language: str) -> Mapping[str, Any]:
    """Return the reply as a page in this language receives it."""
    if language == ENGLISH:
        return reply
    table: dict[str, str] = {}
    messages = set()
    for value in _walk(reply):
        if isinstance(value, Message):
            messages.add(value)
        elif isinstance(value, dict):
            for key, describe in (("by", describe_author), ("author", describe_author), ("from", describe_origin)):
                if isinstance(value.get(key), str):
                    table[value[key]] = translate(describe(value[key]), language)
    table.update((message, translate(message, language)) for message in messages)
    translations = {english: text for english, text in table.items() if text != english}
    return {**reply, "language": language, "translations": translations}


def _walk(document: Any) -> Iterator[Any]:
    pending = [document]
    while pending:
        value = pending.pop()
        yield value
        if isinstance(value, dict):
            pending.extend(value.values())
        elif isinstance(value, (list, tuple)):
            pending.extend(value)

"""Translates Sundog's messages into the user's language, with the catalogue that the console also uses.

Code, journal and JSON are in English; a finished sentence is translated where it is displayed. A catalogue is a
directory of JSON files that map English to the language. In a key, {why} and {age} match a phrase that is translated in
turn, {text} matches any text, {names} a list, and any other {name} one word. Text that is not in the catalogue stays
English. console/static/base/language.js does the same in the browser.
"""

import os
import re
import sys
from functools import lru_cache
from typing import Mapping, Pattern

ENGLISH = "en"
#: The name of each language, in that language.
LANGUAGES = {ENGLISH: "English", "ja": "日本語"}
_PHRASES = ("why", "age")
_MATCHES = {"why": ".+?", "age": ".+?", "text": ".+?", "names": "[^ ]+?(?:, [^ ]+?)*"}
_PLACEHOLDER = r"\{(\w+)\}"
#: A longer text is the output of some program, and would be slow to match.
_MAX_LENGTH = 600


def choose_language(environment: Mapping[str, str], encoding: str) -> str:
    """Return the language of the locale (environ(7)), or English if it has no catalogue or does not fit the
    encoding.
    """
    locale = environment.get("LC_ALL") or environment.get("LC_MESSAGES") or environment.get("LANG") or ""
    code = locale.partition("_")[0].partition(".")[0].lower()
    try:
        LANGUAGES[code].encode(encoding)
    except (LookupError, UnicodeError):
        return ENGLISH
    return code


@lru_cache(maxsize=None)
def load_catalogue(code: str) -> Mapping[str, str]:
    """Return the mapping from English to the language. It is empty for English."""
    import json
    from pathlib import Path

    entries: dict[str, str] = {}
    for path in sorted(Path(__file__).with_name(code).glob("*.json")):
        entries.update(json.loads(path.read_text(encoding="utf-8")))
    # Advice is Markdown in the table of journal codes, but is printed with plain quotes.
    return {**{key.replace("`", "'"): text.replace("`", "'") for key, text in entries.items()}, **entries}


def localise(text: str) -> str:
    """Translate `text` into the language of this process, line by line."""
    code = choose_language(os.environ, getattr(sys.stdout, "encoding", None) or "ascii")
    if code == ENGLISH:
        return text
    return re.sub(r"\S.*", lambda line: translate_line(line.group(), code), text)


def translate_line(text: str, code: str) -> str:
    """Translate one line. Clauses between semicolons are translated separately."""
    if len(text) > _MAX_LENGTH:
        return text
    return load_catalogue(code).get(text) or "; ".join(_translate_clause(clause, code) for clause in text.split("; "))


def _translate_clause(text: str, code: str) -> str:
    if text in load_catalogue(code):
        return load_catalogue(code)[text]
    for literal, key in _templates(code):
        match = _pattern(key).fullmatch(text) if literal in text else None
        if match:
            return load_catalogue(code)[key].format_map(
                {
                    name: _translate_clause(value, code) if name in _PHRASES else value
                    for name, value in match.groupdict().items()
                }
            )
    return text


@lru_cache(maxsize=None)
def _templates(code: str) -> list[tuple[str, str]]:
    """Return each key that has placeholders, paired with its longest literal part.

    The most specific keys come first.
    """
    keys = sorted(
        (key for key in load_catalogue(code) if "{" in key), key=lambda key: -len(re.sub(_PLACEHOLDER, "", key))
    )
    return [(max(re.split(_PLACEHOLDER, key)[::2], key=len), key) for key in keys]


def _pattern(key: str) -> Pattern[str]:
    return re.compile(
        "".join(
            f"(?P<{part}>{_MATCHES.get(part, '[^ ]+?')})" if index % 2 else re.escape(part)
            for index, part in enumerate(re.split(_PLACEHOLDER, key))
        )
    )

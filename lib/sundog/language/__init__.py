"""Sundog's messages in the reader's language, from the catalogue that also serves the console.

Code, journal and JSON are English; a finished sentence is translated where it is shown. A catalogue is a folder of JSON
files that map English to the language. In a key, {why} and {age} stand for a phrase that is translated in turn, {text}
for any text, {names} for a list, and every other {name} for one word. What a catalogue lacks stays English.
console/static/base/language.js does the same in the browser.
"""

import os
import re
import sys
from functools import lru_cache
from typing import Mapping, Pattern

ENGLISH = "en"
#: Each language by its own name.
LANGUAGES = {ENGLISH: "English", "ja": "日本語"}
_PHRASES = ("why", "age")
_MATCHES = {"why": ".+?", "age": ".+?", "text": ".+?", "names": "[^ ]+?(?:, [^ ]+?)*"}
_PLACE = r"\{(\w+)\}"
#: A longer text is some program's output, and would take long to match.
_LONGEST = 600


def chosen(environment: Mapping[str, str], encoding: str) -> str:
    """The language of the locale (environ(7)), if there is a catalogue and the output's encoding can hold it."""
    locale = environment.get("LC_ALL") or environment.get("LC_MESSAGES") or environment.get("LANG") or ""
    code = locale.partition("_")[0].partition(".")[0].lower()
    try:
        LANGUAGES[code].encode(encoding)
    except (LookupError, UnicodeError):
        return ENGLISH
    return code


@lru_cache(maxsize=None)
def catalogue(code: str) -> Mapping[str, str]:
    """English -> the language; empty for English."""
    import json
    from pathlib import Path

    found: dict[str, str] = {}
    for path in sorted(Path(__file__).with_name(code).glob("*.json")):
        found.update(json.loads(path.read_text(encoding="utf-8")))
    # Advice is Markdown in the table of codes, and has plain quotes where it is printed.
    return {**{key.replace("`", "'"): text.replace("`", "'") for key, text in found.items()}, **found}


def local(text: str) -> str:
    """`text` in the language of this process, line by line."""
    code = chosen(os.environ, getattr(sys.stdout, "encoding", None) or "ascii")
    if code == ENGLISH:
        return text
    return re.sub(r"\S.*", lambda line: translated(line.group(), code), text)


def translated(text: str, code: str) -> str:
    """One line. Clauses between semicolons are translated one by one."""
    if len(text) > _LONGEST:
        return text
    return catalogue(code).get(text) or "; ".join(_clause(clause, code) for clause in text.split("; "))


def _clause(text: str, code: str) -> str:
    if text in catalogue(code):
        return catalogue(code)[text]
    for literal, key in _templates(code):
        found = _pattern(key).fullmatch(text) if literal in text else None
        if found:
            return catalogue(code)[key].format_map(
                {name: _clause(value, code) if name in _PHRASES else value for name, value in found.groupdict().items()}
            )
    return text


@lru_cache(maxsize=None)
def _templates(code: str) -> list[tuple[str, str]]:
    """Keys with places, the most specific first, each behind its longest literal part."""
    keys = sorted((key for key in catalogue(code) if "{" in key), key=lambda key: -len(re.sub(_PLACE, "", key)))
    return [(max(re.split(_PLACE, key)[::2], key=len), key) for key in keys]


def _pattern(key: str) -> Pattern[str]:
    return re.compile(
        "".join(
            f"(?P<{part}>{_MATCHES.get(part, '[^ ]+?')})" if index % 2 else re.escape(part)
            for index, part in enumerate(re.split(_PLACE, key))
        )
    )

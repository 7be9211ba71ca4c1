"""Translates Sundog's messages into the user's language, with the catalogue that the console also uses.

Code, journal and JSON are in English; a message is translated where it is displayed. A catalogue is a directory:

    *.json         English text -> translation
    codes/*.json   cause, journal or problem code -> its English clauses -> translation (see records.py)
    help/*.json    paragraph of the command's help -> translation

A record with a code is translated by that code. This module is the fallback for text without one: it matches each
clause between semicolons with the keys. In a key, {why}, {what}, {check} and {age} stand for a phrase that is
translated in turn, {text} for any text that stays as it is, {names} for a list, and any other {name} for a name. A
digit tells two of a kind apart, as in {why2}. Text that matches no key stays English.
console/static/base/language.js does the same in the browser.
"""

import os
import re
import sys
from functools import lru_cache
from typing import Any, Iterable, Mapping, Optional, Pattern

from sundog.messages import Message

ENGLISH = "en"
#: A language for tests, which shows whether a text has an ID. ISO 639 reserves this code for local use.
PSEUDO = "qps"
#: The name of each language, in that language.
LANGUAGES = {ENGLISH: "English", "ja": "日本語"}
PLACEHOLDER = r"\{(\w+)\}"
_PHRASES = ("why", "what", "check", "age")
_MATCHES = {**dict.fromkeys((*_PHRASES, "text"), ".+?"), "names": "[^ ]+?(?:, [^ ]+?)*"}
#: In a key with this much text of its own, a name may also be several words, such as "resource db".
_DISTINCTIVE_LENGTH = 14
#: A longer clause is the output of some program, and would be slow to match.
_MAX_LENGTH = 600

#: Code -> English clause -> translation.
CodeTable = Mapping[str, Mapping[str, str]]


def choose_language(environment: Mapping[str, str], encoding: str) -> str:
    """Return the language of the locale (environ(7)), or English if it has no catalogue or does not fit the
    encoding.
    """
    locale = environment.get("LC_ALL") or environment.get("LC_MESSAGES") or environment.get("LANG") or ""
    code = locale.partition("_")[0].partition(".")[0].lower()
    try:
        {**LANGUAGES, PSEUDO: "ṕ"}[code].encode(encoding)
    except (LookupError, UnicodeError):
        return ENGLISH
    return code


def current_language() -> str:
    """Return the language of this process."""
    return choose_language(os.environ, getattr(sys.stdout, "encoding", None) or "ascii")


def read_files(code: str, pattern: str) -> dict[str, Any]:
    """Merge the files of a catalogue that match the pattern. Nothing is cached, so a daemon can drop the result."""
    import json
    from pathlib import Path

    entries: dict[str, Any] = {}
    for path in sorted(Path(__file__).with_name(code).glob(pattern)):
        entries.update(json.loads(path.read_text(encoding="utf-8")))
    return entries


def read_catalogue(code: str) -> dict[str, str]:
    """Return the mapping from English to the language, with the clauses of all codes. It is empty for English."""
    entries: dict[str, str] = {}
    for clauses in read_files(code, "codes/*.json").values():
        entries.update(clauses)
    entries.update(read_files(code, "*.json"))
    # Advice is Markdown in the table of journal codes, but is printed with plain quotes.
    return {**{key.replace("`", "'"): text.replace("`", "'") for key, text in entries.items()}, **entries}


@lru_cache(maxsize=None)
def load_catalogue(code: str) -> Mapping[str, str]:
    """Return the result of `read_catalogue`, which is kept for the life of the process."""
    return read_catalogue(code)


def localise(text: str) -> str:
    """Translate `text` into the language of this process, line by line."""
    code = current_language()
    if code == ENGLISH:
        return text
    if isinstance(text, Message):
        return translate_line(text, code)
    return re.sub(r"\S.*", lambda line: translate_line(line.group(), code), text)


def translate_line(text: str, code: str, preferred: Iterable[str] = ()) -> str:
    """Translate a message by its ID, and any other line by matching. The `preferred` keys are tried first."""
    if isinstance(text, Message):
        from sundog.language.translation import translate

        return translate(text, code)
    if text in load_catalogue(code):
        return load_catalogue(code)[text]
    first_keys = _rank_keys(preferred)
    line = ""
    for clause in _split_clauses(text, code):
        if line:
            # A Japanese sentence ends in hiragana, and takes a full stop.
            line += "。" if "ぁ" <= line[-1] <= "ん" else "; "
        line += _translate_clause(clause, code, first_keys)
    return line


def translate_value(name: str, value: str, code: str) -> str:
    """Translate the value of a placeholder, unless it is a name or somebody's own text."""
    kind = name.rstrip("0123456789")
    is_phrase = kind in _PHRASES or (" " in value and kind not in _MATCHES)
    return translate_line(value, code) if is_phrase else value


def fill(template: str, values: Mapping[str, str]) -> str:
    return re.sub(PLACEHOLDER, lambda place: values[place[1]], template)


def _split_clauses(text: str, code: str) -> list[str]:
    """Split at semicolons, except within parentheses that belong to the {why} of a key, as in "failed ({why})"."""
    clauses: list[str] = []
    parts: list[str] = []
    for part in text.split("; "):
        parts.append(part)
        whole = "; ".join(parts)
        if whole.count("(") > whole.count(")"):
            continue
        clauses += [whole] if len(parts) > 1 and _is_one_clause(whole, code) else parts
        parts = []
    return clauses + parts


def _is_one_clause(text: str, code: str) -> bool:
    found = _match(text, _templates(code)) if len(text) <= _MAX_LENGTH else None
    phrase = found[1].get("why", "") if found else ""
    return "; " in phrase and phrase.count("(") == phrase.count(")")


def _translate_clause(text: str, code: str, first_keys: list[tuple[str, str]]) -> str:
    catalogue = load_catalogue(code)
    if text in catalogue or " " not in text or len(text) > _MAX_LENGTH:
        return catalogue.get(text, text)
    key, values = _match(text, first_keys) or _match(text, _templates(code)) or ("", {})
    if not key:
        return text
    return fill(catalogue[key], {name: translate_value(name, value, code) for name, value in values.items()})


def _match(text: str, keys: list[tuple[str, str]]) -> Optional[tuple[str, dict[str, str]]]:
    """Return the first key that matches the text, and the values of its placeholders."""
    for literal, key in keys:
        for pattern in _patterns(key) if literal in text else ():
            match = pattern.fullmatch(text)
            if match:
                return key, match.groupdict()
    return None


@lru_cache(maxsize=None)
def _templates(code: str) -> list[tuple[str, str]]:
    return _rank_keys(load_catalogue(code))


def _rank_keys(keys: Iterable[str]) -> list[tuple[str, str]]:
    """Return each key that has placeholders, paired with its longest literal part. The most specific come first."""
    literals = {key: re.split(PLACEHOLDER, key)[::2] for key in keys if "{" in key}
    ranked = sorted(literals, key=lambda key: -sum(map(len, literals[key])))
    return [(max(literals[key], key=len), key) for key in ranked if len(literals[key]) > 1 and any(literals[key])]


@lru_cache(maxsize=None)
def _patterns(key: str) -> list[Pattern[str]]:
    """Return the expressions for a key: one in which a name is one word, and perhaps one in which it is several."""
    is_distinctive = len(re.sub(PLACEHOLDER, "", key)) >= _DISTINCTIVE_LENGTH
    return [_compile(key, name) for name in (("[^ ]+?", "(?:(?!: ).)+?") if is_distinctive else ("[^ ]+?",))]


def _compile(key: str, name_pattern: str) -> Pattern[str]:
    expression = ""
    for index, part in enumerate(re.split(PLACEHOLDER, key)):
        if index % 2 == 0:
            expression += re.escape(part)
        elif f"(?P<{part}>" in expression:
            expression += f"(?P={part})"
        else:
            expression += f"(?P<{part}>{_MATCHES.get(part.rstrip('0123456789'), name_pattern)})"
    return re.compile(expression)

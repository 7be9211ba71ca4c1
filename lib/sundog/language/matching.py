"""Translates the stored entries and the replies of releases whose messages had no IDs, by matching their English.

The tables in a language's directory hold the wording of those releases, and never get new keys:

    earlier-releases.json   English text -> translation
    codes/*.json            cause, journal or problem code -> its English clauses -> translation (see records.py)

Each clause between semicolons is matched with the keys. In a key, {why}, {what}, {check} and {age} stand for a phrase
that is translated in turn, {text} and {command} for any text that stays as it is, {names} for a list, and any other
{name} for a name. A digit tells two of a kind apart, as in {why2}. Text that matches no key stays English.

Such text does not show where another program's output begins. So a short key, such as "write {path}", is tried only
where the text must be Sundog's own: as a clause of the record's code, or as a phrase within a sentence.
"""

import re
from collections.abc import Iterable, Mapping
from functools import cache
from re import Pattern
from typing import Any

from sundog.language import ENGLISH, current_language
from sundog.language.translation import translate
from sundog.messages import Message

PLACEHOLDER = r"\{(\w+)\}"
_PHRASES = ("why", "what", "check", "age")
_MATCHES = {**dict.fromkeys((*_PHRASES, "text", "command"), ".+?"), "names": "[^ ]+?(?:, [^ ]+?)*"}
#: In a key with this much text of its own, a name may also be several words, such as "resource db".
_DISTINCTIVE_LENGTH = 14
#: A longer clause is the output of some program, and would be slow to match.
_MAX_LENGTH = 600
#: The words that a key needs to match a clause, and to match a detail after a colon, which is often such output.
_CLAUSE_WORDS = 2
_DETAIL_WORDS = 3
#: A key with one of these is Sundog's own, however short it is.
_OWN_MARKS = (
    r"^(run|see) '|output: |downtime|quorum|failover|status \{rc"
    r"|\b(group|node|monitor|resource|witness|pool|zone)\b.* .* |: \{why\}$"
)

#: Code -> English clause -> translation.
CodeTable = Mapping[str, Mapping[str, str]]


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


@cache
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
        return translate(text, code)
    if text in load_catalogue(code):
        return load_catalogue(code)[text]
    return _translate_clauses(text, code, _rank_keys(preferred), _CLAUSE_WORDS)


def _translate_clauses(text: str, code: str, first_keys: list[tuple[str, str]], least_words: int) -> str:
    line = ""
    for clause in _split_clauses(text, code):
        if line:
            # A Japanese sentence ends in hiragana, and takes a full stop.
            line += "。" if "ぁ" <= line[-1] <= "ん" else "; "
        line += _translate_clause(clause, code, first_keys, least_words)
    return line


def translate_value(name: str, value: str, code: str, key: str = "") -> str:
    """Translate the value of a placeholder of the key, unless it is a name or somebody's own text."""
    kind = name.rstrip("0123456789")
    is_phrase = kind in _PHRASES or (" " in value and kind not in _MATCHES)
    if isinstance(value, Message) or not is_phrase:
        return translate(value, code)
    is_detail = kind in ("why", "check") and (f": {{{name}}}" in key or key == f"{{{name}}}")
    return _translate_clauses(value, code, [], _DETAIL_WORDS if is_detail else 0)


def fill(template: str, values: Mapping[str, str]) -> str:
    return re.sub(PLACEHOLDER, lambda place: values[place[1]], template)


def _split_clauses(text: str, code: str) -> list[str]:
    """Split at semicolons, except within parentheses that belong to the {why} of a key, as in "failed ({why})"."""
    if text in load_catalogue(code):
        return [text]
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


def _translate_clause(text: str, code: str, first_keys: list[tuple[str, str]], least_words: int) -> str:
    catalogue = load_catalogue(code)
    if text in catalogue or " " not in text or len(text) > _MAX_LENGTH:
        return catalogue[text] if text in catalogue and _is_specific(text, least_words) else text
    key, values = _match(text, first_keys) or _match(text, _templates(code, least_words)) or ("", {})
    if not key:
        return text
    for name, value in values.items():
        # Within a sentence, one word after a colon continues the sentence, as in "db: start command ... failed".
        is_own_word = not least_words and " " not in value
        values[name] = translate_value(name, value, code, "" if is_own_word else key)
    return fill(catalogue[key], values)


def _match(text: str, keys: list[tuple[str, str]]) -> tuple[str, dict[str, str]] | None:
    """Return the first key that matches the text, and the values of its placeholders."""
    for literal, key in keys:
        for pattern in _patterns(key) if literal in text else ():
            match = pattern.fullmatch(text)
            if match:
                return key, match.groupdict()
    return None


@cache
def _templates(code: str, least_words: int = 0) -> list[tuple[str, str]]:
    if not least_words:
        return _rank_keys(load_catalogue(code))
    return [(literal, key) for literal, key in _templates(code) if _is_specific(key, least_words)]


def _is_specific(key: str, least_words: int) -> bool:
    words = re.findall("[A-Za-z]+", re.sub(PLACEHOLDER, "", key))
    return not words or len(words) >= least_words or bool(re.search(_OWN_MARKS, key))


def _rank_keys(keys: Iterable[str]) -> list[tuple[str, str]]:
    """Return each key that has placeholders, paired with its longest literal part. The most specific come first."""
    literals = {key: re.split(PLACEHOLDER, key)[::2] for key in keys if "{" in key}
    ranked = sorted(literals, key=lambda key: -sum(map(len, literals[key])))
    return [(max(literals[key], key=len), key) for key in ranked if len(literals[key]) > 1 and any(literals[key])]


@cache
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

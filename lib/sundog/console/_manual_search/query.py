"""Turns the text that a reader has typed into the patterns that a section must match.

An English word also matches its inflections. Any other term, such as `--accept-outage` or `max_loss`, matches as typed.

Japanese has no spaces, so a query is divided where its script changes. Hiragana is left out, because it mostly writes
particles and endings. A compound that the manual lacks is divided further, into the longest words that the manual has.
"""

import re
import unicodedata
from collections.abc import Callable
from typing import NamedTuple

_HIRAGANA = "\u3041-\u309f"
_KATAKANA = "\u30a1-\u30fa\u30fc"
_KANJI = "\u3005\u4e00-\u9fff"
#: A run of one Japanese script, or of any other characters except spaces and Japanese punctuation.
_TERM = re.compile(rf"[{_HIRAGANA}]+|[{_KATAKANA}]+|[{_KANJI}]+|[^\s\u3000-\u30ff{_KANJI}]+")
_PUNCTUATION = "\"'`“”‘’()[],;:?!"
#: The words of a question that do not name its subject. The last two mean "method" and "procedure".
_FILLER = re.compile(
    rf"[{_HIRAGANA}]+|a|an|and|are|can|do|does|for|how|i|in|is|it|my|of|on|the|to|what|when|where|why|with|方法|手順"
)
_ENDING = "(?:e|es|s|ed|(?<=e)d|ing)?"
#: A stem has at least four letters, so that "note" does not find "not".
_INFLECTED = re.compile(f"([a-z]{{4,}}?){_ENDING}")
#: A term of this length also matches the start of a word: "config" finds "configuration", but "ip" not "ipmi".
_PREFIX_LENGTH = 6
_WORD_END = "(?![a-z0-9])"


class Query(NamedTuple):
    terms: list[re.Pattern[str]]
    #: Matches any one of the terms.
    any_term: re.Pattern[str]
    #: Matches the whole query as it was typed.
    phrase: re.Pattern[str]


def parse_query(text: str, is_in_manual: Callable[[str], bool]) -> Query:
    """Return the patterns of a query. It has no terms if the text has only spaces and punctuation."""
    # A Japanese keyboard may produce full-width Latin letters and half-width katakana.
    text = unicodedata.normalize("NFKC", text).lower()
    stripped = (term.rstrip(_PUNCTUATION + ".").lstrip(_PUNCTUATION) for term in _TERM.findall(text))
    typed = list(dict.fromkeys(filter(None, stripped)))
    patterns = []
    for term in [term for term in typed if not _FILLER.fullmatch(term)] or typed:
        if re.match(f"[{_HIRAGANA}{_KATAKANA}{_KANJI}]", term):
            patterns += _split_compound(term, is_in_manual)
        else:
            patterns.append(_build_pattern(term))
    return Query(
        [re.compile(pattern, re.IGNORECASE) for pattern in patterns],
        re.compile("|".join(patterns), re.IGNORECASE),
        re.compile(re.escape(" ".join(text.split())) + _WORD_END, re.IGNORECASE),
    )


def remove_japanese(text: str) -> str:
    return re.sub(f"[{_HIRAGANA}{_KATAKANA}{_KANJI}]", " ", text)


def _build_pattern(term: str) -> str:
    forms = [re.escape(term) + ("" if len(term) >= _PREFIX_LENGTH else _WORD_END)]
    inflected = _INFLECTED.fullmatch(term)
    if inflected:
        forms.insert(0, f"{inflected[1]}{_ENDING}{_WORD_END}")
    elif term.isalpha():
        forms.insert(0, f"{re.escape(term)}s{_WORD_END}")
    word_start = "(?<![a-z0-9])" if term[0].isalnum() else ""
    return f"{word_start}(?:{'|'.join(forms)})"


def _split_compound(compound: str, is_in_manual: Callable[[str], bool]) -> list[str]:
    """Return the words of a Japanese term, each of at least two characters. An unknown remainder stays whole."""
    words = []
    # The long vowel at the end of a loan word is optional, as in サーバー and サーバ.
    rest = compound.rstrip("ー") or compound
    while rest:
        length = 1
        while length < len(rest) and is_in_manual(rest[: length + 1]):
            length += 1
        if length == 1 or len(rest) - length == 1:
            length = len(rest)
        words.append(rest[:length])
        rest = rest[length:].lstrip("ー")
    return words

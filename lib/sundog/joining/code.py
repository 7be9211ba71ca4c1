"""The code that lets one host into a cluster: six words, 60 random bits and 6 that tell a typing error."""

import hashlib
import re
import secrets
from typing import Optional

from sundog.errors import ConfigProblem
from sundog.joining.words import WORDS

COUNT = 6
_WORD_BITS = 11
_CHECK_BITS = 6
_KNOWN_BY = 4  # letters


class BadCode(ConfigProblem):
    """What was typed cannot be a code. Its text never repeats what was typed."""


def make() -> str:
    """A new one."""
    return coded(secrets.randbits(COUNT * _WORD_BITS - _CHECK_BITS))


def coded(number: int) -> str:
    whole = number << _CHECK_BITS | _check(number)
    places = range((COUNT - 1) * _WORD_BITS, -1, -_WORD_BITS)
    return " ".join(WORDS[whole >> place & (1 << _WORD_BITS) - 1] for place in places)


def read(text: str) -> str:
    """The code as `make` wrote it, from what was typed: any case, words apart by anything. Raises BadCode."""
    typed = re.findall(r"[^\W\d_]+", text.lower())
    if len(typed) != COUNT:
        raise BadCode(f"a code has {COUNT} words, not {len(typed)}", "type it as 'sundog invite' shows it")
    whole = 0
    for place, word in enumerate(typed, 1):
        found = _number(word)
        if found is None:
            raise BadCode(f"word {place} is none that a code can have", "compare it with what 'sundog invite' shows")
        whole = whole << _WORD_BITS | found
    number = whole >> _CHECK_BITS
    if whole & (1 << _CHECK_BITS) - 1 != _check(number):
        raise BadCode(
            "these words are no code: one of them is another, or two have changed places",
            "compare them with what 'sundog invite' shows",
        )
    return coded(number)


def _number(word: str) -> Optional[int]:
    """Of a word; its first letters are enough."""
    if word in WORDS:
        return WORDS.index(word)
    found = [number for number, known in enumerate(WORDS) if len(word) >= _KNOWN_BY and known.startswith(word)]
    return found[0] if found else None


def _check(number: int) -> int:
    digest = hashlib.sha256(number.to_bytes(8, "big")).digest()
    return digest[0] >> 8 - _CHECK_BITS

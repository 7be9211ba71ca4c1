"""The invitation code that admits a host to a cluster: six words with 60 random bits and a 6-bit checksum."""

import hashlib
import re
import secrets

from sundog.errors import ConfigProblem
from sundog.joining.wordlist import WORDS
from sundog.messages import msg

WORD_COUNT = 6
_WORD_BITS = 11
_CHECK_BITS = 6
_UNIQUE_PREFIX_LENGTH = 4  # letters


class BadCode(ConfigProblem):
    """The input is not a valid code. The message never repeats the input."""


def generate_code() -> str:
    """Return a new random code."""
    return encode_code(secrets.randbits(WORD_COUNT * _WORD_BITS - _CHECK_BITS))


def encode_code(number: int) -> str:
    """Return the words for a number and its checksum."""
    bits = number << _CHECK_BITS | _checksum(number)
    shifts = range((WORD_COUNT - 1) * _WORD_BITS, -1, -_WORD_BITS)
    return " ".join(WORDS[bits >> shift & (1 << _WORD_BITS) - 1] for shift in shifts)


def parse_code(text: str) -> str:
    """Return the canonical form of a typed code, which may have any case and any separators. Raises BadCode."""
    typed = re.findall(r"[^\W\d_]+", text.lower())
    if len(typed) != WORD_COUNT:
        raise BadCode(
            msg("a code has {word_count} words, not {count}", word_count=WORD_COUNT, count=len(typed)),
            msg("type it as 'sundog invite' shows it"),
        )
    bits = 0
    for position, word in enumerate(typed, 1):
        index = _word_index(word)
        if index is None:
            raise BadCode(
                msg("word {position} is not a valid code word", position=position),
                msg("compare it with what 'sundog invite' shows"),
            )
        bits = bits << _WORD_BITS | index
    number = bits >> _CHECK_BITS
    if bits & (1 << _CHECK_BITS) - 1 != _checksum(number):
        raise BadCode(
            msg("these words are not a valid code: one is wrong, or two are swapped"),
            msg("compare them with what 'sundog invite' shows"),
        )
    return encode_code(number)


def _word_index(word: str) -> int | None:
    """Return the index of a word, or None. The first four letters are enough."""
    if word in WORDS:
        return WORDS.index(word)
    matches = [
        number for number, known in enumerate(WORDS) if len(word) >= _UNIQUE_PREFIX_LENGTH and known.startswith(word)
    ]
    return matches[0] if matches else None


def _checksum(number: int) -> int:
    digest = hashlib.sha256(number.to_bytes(8, "big")).digest()
    return digest[0] >> 8 - _CHECK_BITS

"""The invitation code tolerates variations in typing, and errors never repeat the input."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from sundog.joining.invitation_code import BadCode, encode_code, generate_code, parse_code
from sundog.joining.wordlist import WORDS


def test_first_letters_identify_each_word() -> None:
    assert len(WORDS) == 2048 and list(WORDS) == sorted(set(WORDS))
    assert len({word[:4] for word in WORDS}) == 2048
    assert all(word.isascii() and word.isalpha() and word.islower() and 3 <= len(word) <= 8 for word in WORDS)


@given(st.integers(0, 2**60 - 1))
def test_code_is_parsed_in_any_case_and_with_any_separators(number: int) -> None:
    code = encode_code(number)
    assert len(code.split()) == 6
    for typed in (
        code,
        code.upper(),
        code.replace(" ", "-"),
        f"\ufeff  {code}\r\n",
        code.replace(" ", ",\t"),
        " ".join(word[:4] for word in code.split()),
    ):
        assert parse_code(typed) == code


def test_two_codes_differ() -> None:
    assert generate_code() != generate_code()


@pytest.mark.parametrize(
    "typed, told",
    [
        ("", "a code has 6 words, not 0"),
        ("about above absent absorb accord", "not 5"),
        ("about above absent qwertz accord acid", "word 4 is not a valid"),
    ],
)
def test_invalid_code_is_refused_without_being_repeated(typed: str, told: str) -> None:
    with pytest.raises(BadCode) as refused:
        parse_code(typed)
    assert told in str(refused.value)
    assert not any(word in str(refused.value) for word in ("above", "qwertz"))


def test_swapped_words_are_detected_before_anything_is_sent() -> None:
    refused = 0
    for number in range(100):
        words = encode_code(number << 40 | number + 7).split()
        words[1], words[2] = words[2], words[1]
        try:
            parse_code(" ".join(words))
        except BadCode as error:
            refused += "swapped" in str(error)
    assert refused > 90

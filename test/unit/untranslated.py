"""Lets tests check for untranslated words, without making the default tier depend on the Japanese."""

import re

import pytest

from sundog.language import PSEUDO
from sundog.language.translation import translate

#: For a test of behaviour that also checks Japanese text. The default tier runs it without that check.
also_in_japanese = pytest.mark.parametrize(
    "checks_japanese", [False, pytest.param(True, marks=pytest.mark.translation)], ids=["en", "ja"]
)


def untranslated(text: str) -> str:
    """Return those words, in their order. They should be names, commands or the output of other programs."""
    shown = translate(text, PSEUDO)
    assert shown != text, "the text has no ID"
    return " ".join(re.findall("[A-Za-z]+", shown))

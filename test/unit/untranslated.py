"""Finds the words of a text that the pseudo-language leaves as they are."""

import re

from sundog.language import PSEUDO
from sundog.language.translation import translate


def untranslated(text: str) -> str:
    """Return those words, in their order. They should be names, commands or the output of other programs."""
    shown = translate(text, PSEUDO)
    assert shown != text, "the text has no ID"
    return " ".join(re.findall("[A-Za-z]+", shown))

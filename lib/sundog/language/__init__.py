"""Shows Sundog's messages in the user's language. This module chooses the language.

Code, journal and JSON are in English. translation.py translates a message by its ID where it is displayed. Text from an
older release has no ID, and stays in English. See docs/developer/translation.md.
"""

import os
import sys
from collections.abc import Mapping

from sundog import _facets

ENGLISH = "en"
#: A language for tests, which shows whether a text has an ID. ISO 639 reserves this code for local use.
PSEUDO = "qps"
#: The name of each language, in that language.
LANGUAGES = {ENGLISH: "English", "ja": "日本語"}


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
    return ENGLISH if code != ENGLISH and _is_wrong_encoding(environment, encoding) else code


def _is_wrong_encoding(environment: Mapping[str, str], encoding: str) -> bool:
    """Python writes UTF-8 if the host lacks the locale. A terminal that is set to EUC-JP or PCK would garble that."""
    locale = environment.get("LC_ALL") or environment.get("LC_CTYPE") or environment.get("LANG") or ""
    codeset = locale.partition(".")[2].lower()
    return encoding.lower() == "utf-8" and bool(codeset) and not codeset.startswith("utf")


def current_language() -> str:
    """Return the language of this process."""
    language = choose_language(os.environ, getattr(sys.stdout, "encoding", None) or "ascii")
    return ENGLISH if language == "ja" and _facets.is_off(_facets.JAPANESE) else language

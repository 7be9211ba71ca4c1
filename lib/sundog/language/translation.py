"""Renders a message (sundog.messages) in a language: its ID selects the template, and then the values are inserted."""

import gettext
import re
from functools import lru_cache

from sundog.language import ENGLISH, PSEUDO, current_language
from sundog.messages import Message

_PLACEHOLDER = r"(\{[^{}]*\})"
_ACCENTS = str.maketrans(
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ", "áƀçďéƒĝĥíĵķĺḿńóṕɋŕśţúṽŵẋýźÁƁÇĎÉƑĜĤÍĴĶĹḾŃÓṔɊŔŚŢÚṼŴẊÝŹ"
)


class PseudoTranslations(gettext.NullTranslations):
    """Puts an accent on every letter of a template, so that text without an ID stands out."""

    def gettext(self, message: str) -> str:
        parts = re.split(_PLACEHOLDER, message)
        return "".join(part if index % 2 else part.translate(_ACCENTS) for index, part in enumerate(parts))

    def ngettext(self, msgid1: str, msgid2: str, n: int) -> str:
        return self.gettext(msgid1 if n == 1 else msgid2)

    def pgettext(self, context: str, message: str) -> str:
        return self.gettext(message)


@lru_cache(maxsize=None)
def load_translations(language: str) -> gettext.NullTranslations:
    return PseudoTranslations() if language == PSEUDO else gettext.NullTranslations()


def translate(text: str, language: str = "") -> str:
    """Return a message in the language, by default that of this process. Text without an ID stays as it is."""
    language = language or current_language()
    return text if language == ENGLISH else _render(text, load_translations(language))


def _render(text: str, translations: gettext.NullTranslations) -> str:
    if not isinstance(text, Message):
        return text
    if text.parts:
        return "".join(_render(part, translations) for part in text.parts)
    if text.plural:
        template = translations.ngettext(text.template, text.plural, text.arguments["count"])
    elif text.context:
        template = translations.pgettext(text.context, text.template)
    else:
        template = translations.gettext(text.template)
    values = {name: _render(value, translations) for name, value in text.arguments.items()}
    return template.format_map(values) if values else template

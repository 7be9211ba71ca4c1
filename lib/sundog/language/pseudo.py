"""The pseudo-language, with which tests find text that has no ID."""

import gettext
import re

from sundog.messages import STRERROR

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
        return self.gettext(context if message == STRERROR else message)

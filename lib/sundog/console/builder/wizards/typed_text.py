"""Reads an answer as it was typed or pasted, also with a Japanese input method."""

import unicodedata

#: Paths, commands and the names in other programs may really contain full-width characters.
_VERBATIM_FIELDS = frozenset(
    {"data", "home", "path", "share_name", "start", "stop", "probe", "zone_config", "sql_user", "sql_database"}
)
_VERBATIM_ENDINGS = ("url", "_file", ".certificate")
#: The characters that an input method writes for the keys . , - and /, besides the full-width forms.
_KEYS = str.maketrans("。、ー−・", ".,--/")
#: A byte order mark or a zero-width space comes unseen with pasted text.
_INVISIBLE = str.maketrans("", "", "\ufeff\u200b")


def read_answer(field: str, text: str) -> str:
    """Return the answer without surrounding space, and with names, numbers and addresses in half-width characters."""
    text = text.translate(_INVISIBLE).strip()
    if field in _VERBATIM_FIELDS or field.endswith(_VERBATIM_ENDINGS):
        return text
    return unicodedata.normalize("NFKC", text).translate(_KEYS)

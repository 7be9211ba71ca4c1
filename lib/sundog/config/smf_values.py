"""A resource's parameters as they are written into its SMF instance, and the limit on their length."""

from typing import Any, Optional

from sundog.config.fields import FileName
from sundog.kinds import CARRIED
from sundog.words import EXPANDED_BY_SHELL, encoded, text_of

#: svccfg's lexer reads at most 1024 bytes in one token, and two of them are the quotes.
MAX_VALUE_BYTES = 1022


def written(value: Any) -> str:
    """A parameter as it stands in its property; a file of the configuration by its path on the host."""
    return encoded(text_of(placed(value)))


def placed(value: Any) -> Any:
    if isinstance(value, tuple):
        return tuple(map(placed, value))
    return f"{CARRIED}/{value}" if isinstance(value, FileName) else value


def too_long(key: str, value: Any) -> Optional[tuple[str, str]]:
    """The problem and its remedy if svccfg cannot read this parameter. `key` names it in the message."""
    text = written(value)
    size = len(text.encode(errors="replace")) + text.count('"') + text.count("\\")
    if size <= MAX_VALUE_BYTES:
        return None
    how = (
        "split the list over several resources"
        if isinstance(value, tuple)
        else "shorten it; a long command belongs in a script"
    )
    return (
        f"{key} is too long for SMF: {size} bytes as written, and svccfg accepts {MAX_VALUE_BYTES}",
        f"{how} (each of {EXPANDED_BY_SHELL} counts 3 bytes, a double quote or backslash 2)",
    )

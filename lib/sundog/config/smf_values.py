"""Encodes a resource's parameters as SMF property values, and checks their length."""

from typing import Any

from sundog.config.fields import FileName
from sundog.kinds import CARRIED
from sundog.messages import msg
from sundog.method_args import EXPANDED_BY_SHELL, encode_value, format_param

#: svccfg's lexer reads at most 1024 bytes in one token, and two of them are the quotes. The limit holds on Linux too,
#: because a file is validated without knowing its host.
MAX_VALUE_BYTES = 1022


def property_value(value: Any) -> str:
    """Return a parameter as an SMF property value. A referenced file is given by its path on the host."""
    return encode_value(format_param(with_host_paths(value)))


def is_long_list(value: Any) -> bool:
    """Return whether the parameter is a list that needs several SMF values, and may have them."""
    is_allowed = isinstance(value, tuple) and all(getattr(item, "allows_long_list", False) for item in value)
    return is_allowed and len(property_value(value)) > MAX_VALUE_BYTES


def split_long_list(items: tuple[Any, ...]) -> list[str]:
    """Return the SMF values of a long list. Each has whole items, and is itself a list."""
    values = [""]
    for text in (property_value((item,)) for item in items):
        if values[-1] and len(values[-1]) + len(text) > MAX_VALUE_BYTES:
            values.append("")
        values[-1] += text
    return values


def with_host_paths(value: Any) -> Any:
    if isinstance(value, tuple):
        return tuple(map(with_host_paths, value))
    return f"{CARRIED}/{value}" if isinstance(value, FileName) else value


def length_problem(key: str, value: Any) -> tuple[str, str] | None:
    """Return the problem and its remedy if the parameter is too long for svccfg. `key` names it in the message."""
    text = max(split_long_list(value), key=len) if is_long_list(value) else property_value(value)
    size = len(text.encode(errors="replace")) + text.count('"') + text.count("\\")
    if size <= MAX_VALUE_BYTES:
        return None
    remedy = (
        msg("split the list over several resources")
        if isinstance(value, tuple)
        else msg("shorten it; a long command belongs in a script")
    )
    return (
        msg(
            "{key} is too long: {size} bytes as written, and the limit for one value is {max_value_bytes}",
            key=key,
            size=size,
            max_value_bytes=MAX_VALUE_BYTES,
        ),
        msg(
            "{remedy} (each of {expanded_by_shell} counts 3 bytes, a double quote or backslash 2)",
            remedy=remedy,
            expanded_by_shell=EXPANDED_BY_SHELL,
        ),
    )

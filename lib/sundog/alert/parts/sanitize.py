"""Prepares a message for a receiver. Its text may hold a server's answer, a command's output or a user's note."""

import json
from collections.abc import Callable, Mapping
from typing import Any

from sundog.alert import Message
from sundog.text import ELLIPSIS, clean, printable, shorten


def sanitized(message: Message) -> Message:
    """Return the message without escape sequences and control characters. Only `text` keeps its line breaks."""
    return message._replace(
        headline=clean(message.headline),
        text=printable(message.text, keep="\n"),
        facts=_printable_values(message.facts),
    )


def _printable_values(value: Any) -> Any:
    if isinstance(value, str):
        return printable(value)
    if isinstance(value, Mapping):
        return {key: _printable_values(item) for key, item in value.items()}
    if isinstance(value, (list, tuple)):
        return [_printable_values(item) for item in value]
    return value


def truncate_to_fit(text: str, limit: int, escape: Callable[[str], str] = str, size: Callable[[str], int] = len) -> str:
    """Return as much of `text` as has a `size` of at most `limit` after `escape`. No escape is cut in two."""
    length = limit
    while True:
        escaped = escape(shorten(text, length))
        if size(escaped) <= limit or length <= len(ELLIPSIS):
            return escaped
        length = min(length, len(text)) * 9 // 10


def json_size(text: str) -> int:
    """Return the bytes that `text` takes in a request."""
    return len(json.dumps(text))

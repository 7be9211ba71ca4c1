"""Removes the IDs and arguments of messages from a part of a support bundle, and leaves their English.

An argument repeats a piece of the text without its context. In "password: {value}", only that context shows that the
value is a secret, so arguments cannot be cleaned reliably.
"""

import json
import re
from typing import Any

from sundog.message_codec import KEY

#: The start of the descriptions, or of one message's arguments, also in JSON that is quoted within JSON.
_START = re.compile(rf'"(?:{KEY}\\*":|args\\*": ?\{{)')


def without_message_ids(text: str) -> str:
    return "\n".join(_clean_line(line) if _START.search(line) else line for line in text.split("\n"))


def _clean_line(line: str) -> str:
    try:
        line = json.dumps(json.loads(line, object_hook=_without_key), separators=(",", ":"))
    except (ValueError, RecursionError):
        return _cut_off(line)  # a damaged entry, or one that a log quotes
    return _cut_off(line) if KEY in line else line


def _cut_off(line: str) -> str:
    return _START.split(line, maxsplit=1)[0]


def _without_key(document: dict[str, Any]) -> dict[str, Any]:
    return {key: value for key, value in document.items() if key != KEY}

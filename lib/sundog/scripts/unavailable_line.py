"""Reads the line with which an operator's check command reports that clients cannot work."""

import re

from sundog.messages import msg
from sundog.text import clean

MAX_REASON_LENGTH = 200
_LINE = re.compile(r"(?m)^[ \t]*SUNDOG_UNAVAILABLE:(.*)")


def find_unavailable_reason(output: str) -> str:
    """Return the reason that the output of a successful command gives, or "" if it has no such line."""
    line = _LINE.search(output)
    if line is None:
        return ""
    return clean(line[1].strip(), MAX_REASON_LENGTH) or msg("the check command reports that clients cannot work")

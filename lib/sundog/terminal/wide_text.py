"""Measures and wraps text with double-width characters, such as Japanese, which has no spaces between its words."""

import re
from unicodedata import east_asian_width

_WIDE = "\u3000-\u9fff\uff00-\uff60"
#: A line may break before any wide character and at any space, but not before closing punctuation or a small kana, and
#: not after an opening bracket.
_UNBREAKABLE = re.compile(f" *[(\\[「（]*(?:[{_WIDE}]|[^ {_WIDE}]+)[)\\],.:;、。」）？ーっゃゅょァィゥェォッャュョ]*")


def display_width(text: str) -> int:
    """Return the number of terminal columns that the text takes."""
    return sum(2 if east_asian_width(character) in "WF" else 1 for character in text)


def wrap_wide_text(text: str, width: int, indent: str = "") -> list[str]:
    """Wrap the text into at least one line. All lines but the first begin with `indent`."""
    lines = [""]
    for word in _UNBREAKABLE.findall(text):
        fits_a_line = display_width(indent + word.lstrip()) <= width
        for piece in [word] if fits_a_line else word:
            if lines[-1].strip() and display_width(lines[-1] + piece) > width:
                lines.append(indent + piece.lstrip())
            else:
                lines[-1] += piece
    return lines

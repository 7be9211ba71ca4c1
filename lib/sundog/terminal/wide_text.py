"""Measures, cuts and wraps text by terminal columns, of which a Japanese character takes two.

Loading wcwidth as pure Python adds almost half to the start of a command, so text in ASCII does without it.
"""

import re

_BREAK_OPPORTUNITY = "\u200b"


def display_width(text: str) -> int:
    """Return the number of terminal columns that the text takes."""
    if text.isascii():
        return len(text)
    import wcwidth

    return wcwidth.width(text)


def clip_to_width(text: str, width: int) -> str:
    """Return as much of the beginning of the text as fits into `width` columns."""
    if text.isascii():
        return text[:width]
    import wcwidth

    return wcwidth.clip(text, 0, width, fillchar="")


def wrap_wide_text(text: str, width: int, indent: str = "") -> list[str]:
    """Wrap the text into at least one line. All lines but the first begin with `indent`."""
    if text.isascii():
        import textwrap

        return textwrap.wrap(text, width, subsequent_indent=indent, break_on_hyphens=False) or [""]
    import wcwidth

    # Unicode allows no break before a hyphen, which would tie an option to the Japanese word before it.
    text = re.sub(r"(?<=[^\0-\x7f])(?=--)", _BREAK_OPPORTUNITY, text)
    lines = wcwidth.wrap(text, width, subsequent_indent=indent, break_on_hyphens=False)
    return [line.replace(_BREAK_OPPORTUNITY, "") for line in lines] or [""]

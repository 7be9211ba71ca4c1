"""Shortens the text of a message to one screen. The incident or the status has the rest. Pure."""

import math
from collections.abc import Sequence

from sundog.text import shorten

_COLUMNS = 80
#: A screen of 24 rows also has the subject, and a line or two that is added when the message is sent.
_ROWS = 20
_LONGEST_LINE = 5 * _COLUMNS


def fit_screen(paragraphs: Sequence[Sequence[str]], ending: Sequence[str]) -> str:
    """Return the text. The longest paragraphs lose their last lines, but `ending`, with its commands, stays whole."""
    kept = [[shorten(line, _LONGEST_LINE) for line in lines] for lines in paragraphs if lines]
    omitted = [0] * len(kept)

    def list_lines() -> list[str]:
        notes = ([f"({count} more)", ""] if count else [""] for count in omitted)
        return [*(line for lines, note in zip(kept, notes) for line in (*lines, *note)), *ending]

    for place, lines in enumerate(kept):
        omitted[place] = len(lines[_ROWS:])
        del lines[_ROWS:]
    while _count_rows(list_lines()) > _ROWS and any(lines[1:] for lines in kept):
        place = max(
            (place for place, lines in enumerate(kept) if lines[1:]), key=lambda place: _count_rows(kept[place])
        )
        kept[place].pop()
        omitted[place] += 1
    return "\n".join([*list_lines(), ""])


def _count_rows(lines: Sequence[str]) -> int:
    return sum(max(math.ceil(len(line) / _COLUMNS), 1) for line in lines)

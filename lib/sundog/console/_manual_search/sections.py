"""Divides a Markdown page into sections of plain text, each with the anchor that its heading has in the manual.

The source is read directly, because rendering every page would delay the first search by seconds.
"""

import re
from collections.abc import Iterator
from typing import NamedTuple

from markdown.extensions.toc import slugify, unique

#: A fenced code block, or a heading outside one.
_CODE_BLOCK_OR_HEADING = re.compile(r"(?m)^```.*\n(?P<code>(?s:.*?))^```$|^#{1,6} +(?P<heading>.*)")
#: Matches code too, so that text in code is never taken for markup.
_MARKUP = re.compile(
    r"`(?P<code>[^`\n]+)`|\[(?P<label>[^\[\]]*)\]\([^) ]*\)|\*\*?(?P<stressed>\w[^*\n]*)\*\*?"
    r"|(?P<bar> \|(?: \|)* )|!(?=\[)|<!--.*?-->|</?a\b[^>]*>|```"
)
#: A blank line, a table's ruler, or the start of a row or list item.
_PASSAGE_BREAK = re.compile(r"\n(?: *(?=\n)|\|[-:| ]+(?=\n)|[| ]*\||> | *(?:\*|\d+\.) )")
_CELL_SEPARATOR = " · "


class Section(NamedTuple):
    page: str
    title: str
    #: The first section of a page has the page's title as its heading, and no anchor.
    heading: str
    anchor: str
    #: One line for each paragraph, list item or table row.
    body: str


def split_page(page: str, source: str) -> Iterator[Section]:
    """Yield the sections of the page with this name and Markdown source."""
    title = ""
    anchors: set[str] = set()
    for heading, passages in _split_at_headings(source):
        anchor = unique(slugify(heading, "-"), anchors)
        text = "\n".join(" ".join(passage.split()) for passage in passages if passage.strip())
        yield Section(page, title or heading, heading, anchor if title else "", text)
        title = title or heading


def _split_at_headings(source: str) -> list[tuple[str, list[str]]]:
    """Return each heading, with the passages below it."""
    sections = []
    passages: list[str] = []
    position = 0
    for match in _CODE_BLOCK_OR_HEADING.finditer(source):
        passages += _split_prose(source[position : match.start()])
        position = match.end()
        if match["heading"] is None:
            passages += match["code"].split("\n\n")
        else:
            passages = []
            sections.append((_remove_markup(match["heading"]), passages))
    passages += _split_prose(source[position:])
    return sections


def _split_prose(source: str) -> list[str]:
    return [_remove_markup(passage.rstrip("| \n")) for passage in _PASSAGE_BREAK.split(source)]


def _remove_markup(source: str) -> str:
    return _MARKUP.sub(_choose_plain_text, source)


def _choose_plain_text(markup: re.Match[str]) -> str:
    if markup["code"]:
        return markup["code"].replace("\\|", "|")
    if markup["bar"]:
        return _CELL_SEPARATOR
    return _remove_markup(markup["label"] or markup["stressed"] or "")

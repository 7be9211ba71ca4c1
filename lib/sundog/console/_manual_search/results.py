"""Finds the sections that have all terms of a query, ranks them, and chooses an excerpt of each.

The manual is small enough to be scanned for each query, so there is no index of words.
"""

import re
from collections.abc import Sequence
from enum import IntEnum
from typing import NamedTuple

from sundog.console._manual_search.query import Query, parse_query, remove_japanese
from sundog.console._manual_search.sections import Section
from sundog.json_types import Plain

MAX_RESULTS = 50
_EXCERPT_LENGTH = 240
#: The number of characters that a shortened excerpt shows before its first match.
_EXCERPT_LEAD = 60
#: Added to a section's length, so that one match in a very short section does not outweigh several in a longer one.
_TYPICAL_LENGTH = 1000


class _Part(IntEnum):
    GUIDE = 0
    #: Also the other set-ups, so that their mentions of a key do not hide its definition.
    REFERENCE = 1
    DEVELOPMENT = 2


#: The prefixes of the pages outside the reference. The fields of the control socket would crowd out other results.
_PARTS = (
    (("guide/",), _Part.GUIDE),
    (("developer/", "contributing.", "changelog.", "reference/control.", "reference/replies."), _Part.DEVELOPMENT),
)


class _Rank(NamedTuple):
    """The criteria that order the results, with the most important first. The smaller rank is the better one."""

    is_in_other_language: bool
    is_for_developers: bool
    lacks_heading_match: bool
    part: _Part
    lacks_exact_heading: bool
    #: No passage begins with the query, as the table row that defines a key, option or code does.
    lacks_definition: bool
    lacks_phrase: bool
    lacks_passage_with_all_terms: bool
    characters_per_match: float


def search_sections(sections: Sequence[Section], text: str, language: str) -> Plain:
    """Return the number of sections that match the text, and the best of them for a reader of this language."""
    query, matches = _find_matches(sections, text)
    if not matches and not text.isascii():
        # Few pages are translated, so a Japanese question about a key or an option is often answered only in English.
        query, matches = _find_matches(sections, remove_japanese(text))
    matches.sort(key=lambda section: _rank_section(section, query, language))
    return {"total": len(matches), "results": [_describe_result(section, query) for section in matches[:MAX_RESULTS]]}


def _find_matches(sections: Sequence[Section], text: str) -> tuple[Query, list[Section]]:
    query = parse_query(text, lambda word: any(word in section.body or word in section.heading for section in sections))
    return query, [section for section in sections if _has_all_terms(section, query)]


def _has_all_terms(section: Section, query: Query) -> bool:
    """The page's title may supply some of the terms, but not all, or every section of that page would match."""
    own_text = f"{section.heading}\n{section.body}"
    if not all(term.search(section.title) or term.search(own_text) for term in query.terms):
        return False
    return any(term.search(own_text) for term in query.terms)


def _has_heading_match(section: Section, query: Query) -> bool:
    return _has_all_terms(section._replace(body=""), query)


def _rank_section(section: Section, query: Query, language: str) -> _Rank:
    part = next((part for prefixes, part in _PARTS if section.page.startswith(prefixes)), _Part.REFERENCE)
    passages = section.body.split("\n")
    match_count = 1 + len(query.any_term.findall(section.body))
    return _Rank(
        is_in_other_language=_find_language(section) not in ("en", language),
        is_for_developers=part == _Part.DEVELOPMENT,
        lacks_heading_match=not _has_heading_match(section, query),
        part=part,
        lacks_exact_heading=not query.phrase.fullmatch(section.heading.removeprefix("sundog ")),
        lacks_definition=not any(map(query.phrase.match, passages)),
        lacks_phrase=not query.phrase.search(section.body),
        lacks_passage_with_all_terms=not any(all(term.search(text) for term in query.terms) for text in passages),
        characters_per_match=(len(section.body) + _TYPICAL_LENGTH) / match_count,
    )


def _find_language(section: Section) -> str:
    return "ja" if section.page.endswith(".ja.html") else "en"


def _describe_result(section: Section, query: Query) -> Plain:
    return {
        "url": f"{section.page}#{section.anchor}" if section.anchor else section.page,
        "title": section.title,
        "heading": section.heading,
        "language": _find_language(section),
        # The capturing group makes every second piece a match.
        "excerpt": re.split(f"({query.any_term.pattern})", _choose_excerpt(section, query), flags=re.IGNORECASE),
    }


def _choose_excerpt(section: Section, query: Query) -> str:
    """Return the start of a section whose heading matches, or else the part of the passage that matches best."""
    if _has_heading_match(section, query):
        return _shorten(section.body.replace("\n", " "), 0)
    # The result already shows the terms that are in its heading.
    terms = [term for term in query.terms if not term.search(section.heading)]

    def rate_passage(passage: str) -> tuple[bool, bool, int]:
        term_count = sum(1 for term in terms if term.search(passage))
        return bool(query.phrase.match(passage)), bool(query.phrase.search(passage)), term_count

    passage = max(section.body.split("\n"), key=rate_passage)
    matches = (pattern.search(passage) for pattern in (query.phrase, *terms))
    return _shorten(passage, next((match.start() for match in matches if match), 0))


def _shorten(text: str, position: int) -> str:
    """Return an excerpt that shows this position. It is cut at spaces, if the text has any nearby."""
    start = max(0, min(position - _EXCERPT_LEAD, len(text) - _EXCERPT_LENGTH))
    end = start + _EXCERPT_LENGTH
    excerpt = text[start:end]
    if start > 0:
        excerpt = "… " + re.sub(r"^\S{0,20} ", "", excerpt)
    if end < len(text):
        excerpt = re.sub(r" \S{0,20}$", "", excerpt) + " …"
    return excerpt

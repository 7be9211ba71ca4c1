"""Answers searches of the manual. Like the pages, they need no login.

The pages are read at the first search. Searches run one at a time in a thread of their own, so that they neither block
the event loop nor use up the threads that other requests share.
"""

import asyncio
from collections.abc import Callable, Iterable
from concurrent.futures import ThreadPoolExecutor

from starlette.requests import Request
from starlette.responses import Response

from sundog import _facets
from sundog._missing_facet import MissingFacet
from sundog.console._manual_search.results import search_sections
from sundog.console._manual_search.sections import Section, split_page
from sundog.console.request_context import HttpRefusal, json_response
from sundog.console.translations import page_language
from sundog.json_types import Plain
from sundog.messages import msg

MAX_QUERY_LENGTH = 200
MAX_PENDING_SEARCHES = 8


def require_manual() -> None:
    """Raise `HttpRefusal` if the manual's facet is not installed."""
    if _facets.is_off(_facets.MANUAL):
        missing = MissingFacet(_facets.MANUAL)
        raise HttpRefusal(404, missing.what, missing.remedy)


class ManualSearch:
    """`read_sources` yields the name and the Markdown source of each page."""

    def __init__(self, read_sources: Callable[[], Iterable[tuple[str, str]]]) -> None:
        self._read_sources = read_sources
        self._sections: list[Section] | None = None
        self._executor = ThreadPoolExecutor(max_workers=1, thread_name_prefix="manual-search")
        self._pending_count = 0

    async def answer_request(self, request: Request) -> Response:
        require_manual()
        text = request.query_params.get("q", "")
        if len(text) > MAX_QUERY_LENGTH:
            raise HttpRefusal(
                400,
                msg("the query is longer than {limit} characters", limit=MAX_QUERY_LENGTH),
                msg("search for fewer words"),
            )
        if self._pending_count >= MAX_PENDING_SEARCHES:
            raise HttpRefusal(
                429, msg("the console is busy with other searches"), msg("try again in a moment"), wait_s=1
            )
        self._pending_count += 1
        try:
            found = await asyncio.wrap_future(self._executor.submit(self.search, text, page_language.get()))
        finally:
            self._pending_count -= 1
        return json_response({"ok": True, **found})

    def search(self, text: str, language: str) -> Plain:
        """Return `total` and `results` for a query."""
        if self._sections is None:
            self._sections = [section for page, source in self._read_sources() for section in split_page(page, source)]
        return search_sections(self._sections, text, language)

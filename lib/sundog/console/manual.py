"""Serves the manual, so that it is at hand on a network without internet access and matches the installed version.

The pages are the Markdown files that MkDocs also reads, and Python-Markdown renders them for both, so their anchors are
the same. A page is rendered at its first request. Only the files that were listed at startup are served.
"""

import posixpath
import re
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any, NamedTuple

import yaml
from jinja2 import Environment, FileSystemLoader
from markdown import Markdown
from markdown.extensions.fenced_code import FencedCodeExtension
from markdown.extensions.sane_lists import SaneListExtension
from markdown.extensions.tables import TableExtension
from markdown.extensions.toc import TocExtension
from markdown.treeprocessors import Treeprocessor
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from sundog import _facets
from sundog.console._manual_search.route import ManualSearch, require_manual
from sundog.console.request_context import HttpRefusal
from sundog.console.translations import list_page_languages
from sundog.messages import msg
from sundog.version import VERSION

HERE = Path(__file__).parent
#: A package has a copy of the repository's pages. A checkout has the pages themselves.
TOP = HERE / "manual_pages" if (HERE / "manual_pages").is_dir() else HERE.parents[2]
#: The name in the manual of each file from outside docs/, as in pkg/mkdocs_hook.py.
TOP_LEVEL_PAGES = {
    "README.md": "overview.html",
    "CHANGELOG.md": "changelog.html",
    "CONTRIBUTING.md": "contributing.html",
    "SECURITY.md": "security.html",
    "LICENSE": "license.txt",
}
_MEDIA_TYPES = {".html": "text/html", ".png": "image/png", ".svg": "image/svg+xml", ".txt": "text/plain"}
#: The paragraph that makes a page a redirect, as in pkg/mkdocs_hook.py.
_MOVED = re.compile(r'<p>This page has moved to <a href="([^"]+)">')
_MOVED_SOURCE = re.compile(r"(?m)^This page has moved to \[")
_SEARCH_PAGE = "search.html"


class _Entry(NamedTuple):
    """An entry of the navigation: a page, or a part or chapter with its own entries."""

    label: str
    page: str
    entries: list[Any]

    def has_page(self, name: str) -> bool:
        return self.page == name or any(entry.has_page(name) for entry in self.entries)


class Manual:
    def __init__(self, top: Path = TOP) -> None:
        self._top = top
        in_docs = {
            str(path.relative_to(top)): _page_name(str(path.relative_to(top / "docs")))
            for path in top.glob("docs/**/*")
            if path.suffix in (".md", ".png", ".svg")
        }
        #: The name in the manual of each path in the repository.
        self.names = {**in_docs, **{path: name for path, name in TOP_LEVEL_PAGES.items() if (top / path).exists()}}
        self._sources = {name: path for path, name in self.names.items()}
        self._rendered: dict[str, bytes] = {}
        self._contents: list[_Entry] | None = None
        self._lock = threading.Lock()
        environment = Environment(loader=FileSystemLoader(HERE / "templates"), autoescape=True)
        self._template = environment.get_template("manual.html")

    def read(self, name: str) -> bytes:
        """Return a page or an image. Raises KeyError or OSError if there is none of this name."""
        source = self._sources[name]
        if not name.endswith(".html"):
            return (self._top / source).read_bytes()
        with self._lock:
            if name not in self._rendered:
                self._rendered[name] = self._render(name, source).encode()
            return self._rendered[name]

    def read_sources(self) -> Iterator[tuple[str, str]]:
        """Yield the name and the Markdown source of each page, except the redirects."""
        for name in sorted(self._sources):
            source = self._read_source(name) if name.endswith(".html") else ""
            if source and not _MOVED_SOURCE.search(source):
                yield name, source

    def _read_source(self, name: str) -> str:
        return (self._top / self._sources[name]).read_text(encoding="utf-8")

    def render_search_page(self) -> str:
        """Return the page that shows the results. It works without the manual's facet, to say that this is missing."""
        contents = [] if _facets.is_off(_facets.MANUAL) else self._load_contents()
        return self._fill_template(_SEARCH_PAGE, title="Search", contents=contents)

    def _render(self, name: str, source: str) -> str:
        markdown = Markdown(
            extensions=[
                FencedCodeExtension(),
                SaneListExtension(),
                TableExtension(use_align_attribute=True),
                TocExtension(),
            ]
        )
        markdown.treeprocessors.register(_Adapter(self.names, source), "adapter", 0)
        body = markdown.convert(self._read_source(name))
        moved = _MOVED.search(body)
        return self._fill_template(
            name,
            moved_to=moved[1] if moved else None,
            title=self._read_title(name),
            # The keyboard can scroll only what takes the focus.
            body=body.replace("<pre>", '<pre tabindex="0">').replace("<table>", '<table tabindex="0">'),
            contents=self._load_contents(),
        )

    def _fill_template(self, name: str, **values: Any) -> str:
        return self._template.render(
            name=name,
            language="ja" if name.endswith(".ja.html") else "en",
            languages=list_page_languages(),
            root="../" * name.count("/"),
            version=VERSION,
            **values,
        )

    def _load_contents(self) -> list[_Entry]:
        """Return the parts of the navigation in mkdocs.yml. The header links to the index, which is in no part."""
        if self._contents is None:
            navigation = yaml.safe_load((self._top / "mkdocs.yml").read_text(encoding="utf-8"))["nav"]
            self._contents = [entry for entry in self._read_entries(navigation) if not entry.page]
        return self._contents

    def _read_entries(self, navigation: list[Any]) -> Iterator[_Entry]:
        for item in navigation:
            label, target = next(iter(item.items())) if isinstance(item, dict) else ("", item)
            if isinstance(target, list):
                yield _Entry(label, "", list(self._read_entries(target)))
            elif _page_name(target) in self._sources:
                yield _Entry(label or self._read_title(_page_name(target)), _page_name(target), [])

    def _read_title(self, name: str) -> str:
        heading = re.search(r"(?m)^# (.*)", self._read_source(name))
        return heading[1] if heading else name


class _Adapter(Treeprocessor):  # type: ignore[misc]
    """Turns the repository's links into those of the manual. A link to a source file becomes plain text."""

    def __init__(self, names: dict[str, str], source: str) -> None:
        super().__init__()
        self._names = names
        self._source = source

    def run(self, root: Any) -> None:
        for element in root.iter():
            attribute = {"a": "href", "img": "src"}.get(element.tag)
            if attribute:
                self._adapt_link(element, attribute)
            elif element.tag == "td":
                # Python-Markdown leaves the pipes in a cell's code escaped.
                for code in element.iter("code"):
                    code.text = (code.text or "").replace("\\|", "|")

    def _adapt_link(self, element: Any, attribute: str) -> None:
        path, mark, anchor = element.get(attribute, "").partition("#")
        if not path or ":" in path:
            return
        target = self._names.get(posixpath.normpath(posixpath.join(posixpath.dirname(self._source), path)))
        if target is None:
            element.tag = "span"
            element.attrib.clear()
            return
        folder = posixpath.dirname(self._names[self._source])
        element.set(attribute, posixpath.relpath(f"/{target}", f"/{folder}") + mark + anchor)


def _page_name(path: str) -> str:
    return re.sub(r"\.md$", ".html", path)


def routes() -> list[Route]:
    manual = Manual()

    # Starlette runs this in a thread, so that a long page does not block the event streams.
    def show_page(request: Request) -> Response:
        name = request.path_params["name"] or "index.html"
        if name == _SEARCH_PAGE:
            return Response(manual.render_search_page(), media_type="text/html")
        require_manual()
        try:
            return Response(manual.read(name), media_type=_MEDIA_TYPES[posixpath.splitext(name)[1]])
        except (KeyError, OSError):
            raise HttpRefusal(
                404, msg("the manual has no such page"), msg("manual/index.html lists the pages")
            ) from None

    return [
        Route("/manual/search.json", ManualSearch(manual.read_sources).answer_request),
        Route("/manual/{name:path}", show_page),
    ]

"""Serves the console's page, static files, manual and translation catalogues. None of them contains cluster data.

The static files are read at startup, so that the page still matches the running server after an upgrade.
"""

import hashlib
import json
from collections.abc import Callable, Mapping
from functools import lru_cache, partial
from pathlib import Path
from typing import Any

from jinja2 import Environment, FileSystemLoader
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from sundog.console import manual
from sundog.console.service_remedies import explain_command
from sundog.console.translations import PAGE_LANGUAGES, list_page_languages
from sundog.language.translation import page_catalogue
from sundog.version import VERSION

HERE = Path(__file__).parent
_MEDIA_TYPES = {".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml"}


def routes(script: str = "main.js") -> list[Route]:
    """Return the routes of a page whose frame is drawn by `script`."""
    files = {
        f"/{path.relative_to(HERE)}": path for path in sorted(HERE.glob("static/**/*")) if path.suffix in _MEDIA_TYPES
    }
    template = Environment(loader=FileSystemLoader(HERE / "templates"), autoescape=True).get_template("console.html")
    languages = list_page_languages()
    page = template.render(
        version=VERSION, languages=languages, files=files, script=script, status_command=explain_command("console")
    )
    return [
        _static_route("/", page.encode(), "text/html"),
        *manual.routes(),
        *(_static_route(url, path.read_bytes(), _MEDIA_TYPES[path.suffix]) for url, path in files.items()),
        *(_catalogue_route(f"{code}.page", partial(page_catalogue, code)) for code in PAGE_LANGUAGES),
    ]


def _catalogue_route(name: str, read: Callable[[], Mapping[str, Any]]) -> Route:
    """Return the route of a catalogue. It is read at its first request, so an unused language takes no memory."""

    @lru_cache(maxsize=1)
    def build() -> bytes:
        return json.dumps(read(), ensure_ascii=False).encode()

    # Starlette runs this in a thread.
    def endpoint(request: Request) -> Response:
        return _respond(request, build(), "application/json")

    return Route(f"/language/{name}.json", endpoint)


def _static_route(url: str, content: bytes, media_type: str) -> Route:
    async def endpoint(request: Request) -> Response:
        return _respond(request, content, media_type)

    return Route(url, endpoint)


def _respond(request: Request, content: bytes, media_type: str) -> Response:
    """Return fixed content. Browsers revalidate at each load, so that they never mix modules of two versions."""
    headers = {"Cache-Control": "no-cache", "ETag": f'"{hashlib.sha256(content).hexdigest()[:20]}"'}
    # A compressing proxy puts W/ before the tag.
    if headers["ETag"] in request.headers.get("if-none-match", ""):
        return Response(status_code=304, headers=headers)
    return Response(content, headers=headers, media_type=media_type)

"""Serves the console's page, static files, manual and translation catalogues. None of them contains cluster data.

All files but the manual's are read at startup, so that the page still matches the running server after an upgrade.
"""

import hashlib
import json
from pathlib import Path

from jinja2 import Environment, FileSystemLoader
from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from sundog.console import manual
from sundog.console.service_remedies import explain_command
from sundog.language import LANGUAGES
from sundog.language.matching import read_catalogue, read_files
from sundog.version import VERSION

HERE = Path(__file__).parent
_MEDIA_TYPES = {".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml"}


def routes(script: str = "main.js") -> list[Route]:
    """Return the routes of a page whose frame is drawn by `script`."""
    files = {
        f"/{path.relative_to(HERE)}": path for path in sorted(HERE.glob("static/**/*")) if path.suffix in _MEDIA_TYPES
    }
    template = Environment(loader=FileSystemLoader(HERE / "templates"), autoescape=True).get_template("console.html")
    page = template.render(
        version=VERSION, languages=LANGUAGES, files=files, script=script, status_command=explain_command("console")
    )
    return [
        _static_route("/", page.encode(), "text/html"),
        *manual.routes(),
        *(_static_route(url, path.read_bytes(), _MEDIA_TYPES[path.suffix]) for url, path in files.items()),
        *(route for code in LANGUAGES for route in _language_routes(code)),
    ]


def _language_routes(code: str) -> list[Route]:
    """Return the routes of a catalogue. Only its bytes stay in memory, because the browser does the translating."""
    tables = {kind: read_files(code, f"codes/{kind}.json") for kind in ("causes", "events", "problems")}
    return [
        _static_route(f"/language/{name}.json", json.dumps(content, ensure_ascii=False).encode(), "application/json")
        for name, content in ((code, read_catalogue(code)), (f"{code}.codes", tables))
    ]


def _static_route(url: str, content: bytes, media_type: str) -> Route:
    """Return a route for fixed content.

    Browsers revalidate at each load, so that they never mix modules of two versions.
    """
    headers = {"Cache-Control": "no-cache", "ETag": f'"{hashlib.sha256(content).hexdigest()[:20]}"'}

    async def endpoint(request: Request) -> Response:
        # A compressing proxy puts W/ before the tag.
        if headers["ETag"] in request.headers.get("if-none-match", ""):
            return Response(status_code=304, headers=headers)
        return Response(content, headers=headers, media_type=media_type)

    return Route(url, endpoint)

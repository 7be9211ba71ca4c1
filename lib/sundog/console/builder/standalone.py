"""The web server of `sundog builder`: the builder's pages on the loopback address, without a cluster or a login.

Every path begins with a random token, so that neither another user of the machine nor another web page can use the
server. The token is not kept in a cookie, because a browser sends the cookies of localhost to every port. The server
reads no file for a request, except those of the manual, and writes none.
"""

import asyncio
import errno
import os
import re
import secrets
import socket
from contextlib import suppress
from pathlib import Path
from typing import Any

import uvicorn
from starlette.applications import Starlette
from starlette.datastructures import MutableHeaders
from starlette.exceptions import HTTPException
from starlette.requests import ClientDisconnect, Request
from starlette.responses import Response
from starlette.routing import Mount, Route
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from sundog.config.fields import BadValue
from sundog.config.install import FILE, path_inside
from sundog.config.load import read_archive, read_text_file
from sundog.config.size_limits import MAX_FILE_BYTES, MAX_MESSAGE_BYTES
from sundog.config.tar_archive import is_archive
from sundog.console import pages
from sundog.console.builder import archive, drafts
from sundog.console.builder import routes as builder
from sundog.console.middleware import SECURITY_HEADERS
from sundog.console.request_context import HttpRefusal, json_response, secrets_match
from sundog.console.translations import set_page_language
from sundog.errors import SundogError
from sundog.messages import msg, strerror

ADDRESS = "127.0.0.1"
#: Any port is accepted, because an ssh tunnel may have another one.
_LOCAL_HOST = re.compile(r"(127\.0\.0\.1|localhost|\[::1\])(:\d+)?", re.IGNORECASE)
#: A zone's file or a script, in a text that cannot be parsed. Any other word might name a secret, such as `key`.
_FILE_NAME = re.compile(r"""\bconfig["']?\s*:\s*["']?([^\s"',}]+)|(?<![\w./-])(scripts/[\w./+@-]+|[\w./-]+\.cfg\b)""")


def read_draft(path: Path) -> drafts.Draft:
    """Return a configuration file, and those of the files that it names that exist. Raises ConfigProblem."""
    if is_archive(path.name):
        return {name: archive.decode_file(name, raw) for name, raw in read_archive(path).items()}
    draft = {FILE: read_text_file(path).replace("\r\n", "\n")}
    for name in drafts.check_draft(draft)["missing"]:
        try:
            draft[name] = _read_named_file(path.parent, name)
        except FileNotFoundError:
            continue  # The page reports it, and lets the user write it.
        except OSError as error:
            raise BadValue(
                msg("cannot read {path}: {error}", path=error.filename, error=strerror(error)),
                msg("check its permissions"),
            ) from error
    if not drafts.check_draft(draft)["usable"]:
        # An error can hide the names from the check, and the page needs the files once the user has repaired it.
        for zone_file, other in _FILE_NAME.findall(draft[FILE]):
            with suppress(OSError, ValueError, SundogError):
                draft.setdefault(zone_file or other, _read_named_file(path.parent, zone_file or other))
    return draft


def _read_named_file(directory: Path, name: str) -> str:
    with open(path_inside(str(directory), name), "rb") as file:
        return archive.decode_file(name, file.read(MAX_FILE_BYTES + 1))


def listen(port: int) -> socket.socket:
    """Return a socket that listens on the loopback address. Port 0 is any free port. Raises SundogError."""
    try:
        listener = socket.create_server((ADDRESS, port))
    except OSError as error:
        reason = strerror(OSError(error.errno, os.strerror(error.errno or errno.EINVAL)))
        raise SundogError(
            msg("cannot listen on port {port}: {reason}", port=port, reason=reason), msg("choose another with --port")
        ) from None
    listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    return listener


class BuilderServer(uvicorn.Server):
    """Serves the builder on `listener`. `files` is the configuration that the page opens, or None for an example."""

    def __init__(self, listener: socket.socket, files: drafts.Draft | None = None) -> None:
        token = secrets.token_urlsafe(24)
        self.url = f"http://{ADDRESS}:{listener.getsockname()[1]}/{token}/"
        self._listener = listener
        super().__init__(
            uvicorn.Config(
                _Guard(_create_application(token, files), token),
                http="h11",
                ws="none",
                lifespan="off",
                log_config=None,
                access_log=False,
                proxy_headers=False,
                server_header=False,
                timeout_graceful_shutdown=2,
            )
        )

    def run_until_stopped(self) -> None:
        """Serve until a signal arrives, or `should_exit` is set."""
        asyncio.run(self.serve([self._listener]))


def _create_application(token: str, files: drafts.Draft | None) -> Starlette:
    async def show_files(request: Request) -> Response:
        return json_response({"ok": True, "files": files})

    async def handle_http_error(request: Request, error: Any) -> Response:
        return HttpRefusal(error.status_code, error.detail).response()

    routes = [Route("/api/v1/builder/opened", show_files), *builder.routes(), *pages.routes("builder/standalone.js")]
    return Starlette(routes=[Mount(f"/{token}", routes=routes)], exception_handlers={HTTPException: handle_http_error})


class _Guard:
    """Middleware that refuses every request that is not from the user's own page, and adds the security headers."""

    def __init__(self, app: ASGIApp, token: str) -> None:
        self._app = app
        self._token = token

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        async def with_headers(message: Message) -> None:
            if message["type"] == "http.response.start":
                headers = MutableHeaders(scope=message)
                headers.update(SECURITY_HEADERS)
                headers.setdefault("Cache-Control", "no-store")
            await send(message)

        set_page_language(Request(scope))
        try:
            self._check(Request(scope))
        except HttpRefusal as refusal:
            await refusal.response()(scope, receive, with_headers)
            return
        try:
            await self._app(scope, receive, with_headers)
        except ClientDisconnect:
            return

    def _check(self, request: Request) -> None:
        remedy = msg("open the address that 'sundog builder' has printed")
        # A page whose DNS name has been pointed at 127.0.0.1 still sends that name.
        if not _LOCAL_HOST.fullmatch(request.headers.get("host", "")):
            raise HttpRefusal(403, msg("the builder answers only as localhost"), remedy)
        if not secrets_match(request.scope["path"][1:].partition("/")[0], self._token):
            raise HttpRefusal(403, msg("the address lacks the token of this run of the builder"), remedy)
        is_own_page = request.headers.get("sec-fetch-site", "none") in ("same-origin", "none")
        if request.method not in ("GET", "HEAD") and not is_own_page:
            raise HttpRefusal(403, msg("the request comes from a page on another site"))
        if "transfer-encoding" in request.headers:
            raise HttpRefusal(411, msg("the request has no Content-Length"))
        if int(request.headers.get("content-length", 0)) > MAX_MESSAGE_BYTES:
            raise HttpRefusal(413, msg("the request is larger than {max_bytes} bytes", max_bytes=MAX_MESSAGE_BYTES))

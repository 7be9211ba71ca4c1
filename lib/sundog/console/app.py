"""The console's ASGI application, and the HTTPS server that runs it."""

import asyncio
import socket
import ssl
from typing import Any

import uvicorn
from starlette.applications import Starlette
from starlette.exceptions import HTTPException
from starlette.middleware import Middleware
from starlette.requests import Request
from starlette.responses import Response
from uvicorn.protocols.http.h11_impl import H11Protocol

from sundog.console import administration_routes as administration
from sundog.console import api_routes as api
from sundog.console import login_routes as login
from sundog.console import metrics, other_consoles, pages, task_routes
from sundog.console.builder import routes as builder
from sundog.console.middleware import SECURITY_HEADERS, SecurityMiddleware
from sundog.console.request_context import ConsoleState, HttpRefusal
from sundog.console.service_remedies import log_command
from sundog.messages import msg

MAX_CONNECTIONS = 512
MAX_CONNECTIONS_PER_ADDRESS = 128
REQUEST_TIMEOUT_S = 30.0


def create_application(console: ConsoleState) -> Starlette:
    app = Starlette(
        routes=[
            *login.routes(),
            *task_routes.routes(),
            *api.routes(),
            *administration.routes(),
            *metrics.routes(),
            *other_consoles.routes(),
            *builder.routes(),
            *pages.routes(),
        ],
        middleware=[Middleware(SecurityMiddleware)],
        exception_handlers={HTTPException: _handle_http_error, Exception: _handle_internal_error},
    )
    app.router.redirect_slashes = False
    app.state.console = console
    return app


async def _handle_http_error(request: Request, error: Any) -> Response:
    response = HttpRefusal(
        error.status_code, error.detail, msg("GET /api/v1/openapi.json describes the API")
    ).response()
    response.headers.update(error.headers or {})
    return response


async def _handle_internal_error(request: Request, error: Exception) -> Response:
    response = HttpRefusal(
        500, msg("internal error in the console"), msg("see '{command}'", command=log_command("console"))
    ).response()
    # Starlette sends this response from outside all middleware.
    response.headers.update(SECURITY_HEADERS)
    return response


class _LimitedConnection(H11Protocol):
    """A connection with a request timeout and a limit for each client address. uvicorn has neither."""

    def connection_made(self, transport: Any) -> None:
        super().connection_made(transport)
        self._request_timer = self.loop.call_later(REQUEST_TIMEOUT_S, self._abort_if_waiting)
        addresses = [
            connection.client and connection.client[0]
            for connection in self.connections
            if isinstance(connection, _LimitedConnection)
        ]
        if addresses.count(self.client and self.client[0]) > MAX_CONNECTIONS_PER_ADDRESS:
            transport.abort()

    def on_response_complete(self) -> None:
        self._request_timer.cancel()
        self._request_timer = self.loop.call_later(REQUEST_TIMEOUT_S, self._abort_if_waiting)
        super().on_response_complete()

    def connection_lost(self, exc: Exception | None) -> None:
        self._request_timer.cancel()
        super().connection_lost(exc)

    def _abort_if_waiting(self) -> None:
        if self.cycle is None or self.cycle.response_complete or self.cycle.more_body:
            self.transport.abort()


class ConsoleServer(uvicorn.Server):
    def __init__(self, console: ConsoleState, certificate: ssl.SSLContext) -> None:
        super().__init__(
            uvicorn.Config(
                create_application(console),
                http=_LimitedConnection,
                ws="none",
                lifespan="off",
                log_config=None,
                access_log=False,
                proxy_headers=False,
                server_header=False,
                limit_concurrency=MAX_CONNECTIONS,
                timeout_graceful_shutdown=2,
            )
        )
        self.config.load()
        # The key was read as root, and this process may no longer be able to read its file.
        self.config.ssl = certificate
        self._console = console

    async def run_until_stopped(self, listener: socket.socket) -> None:
        """Serve until SIGTERM sets `should_exit`. If a cluster feed fails, the console exits and SMF restarts it."""
        tasks = [asyncio.ensure_future(work) for work in (self.serve([listener]), self._console.follow_clusters())]
        try:
            await next(iter(asyncio.as_completed(tasks)))
        finally:
            for task in tasks:
                task.cancel()

    async def shutdown(self, sockets: list[socket.socket] | None = None) -> None:
        # Event streams never end on their own.
        for connection in list(self.server_state.connections):
            connection.transport.abort()
        await super().shutdown(sockets)

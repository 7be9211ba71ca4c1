"""What every request passes: who it is, its CSRF token and its size. Every answer gets the security headers."""

from typing import Optional

from starlette.datastructures import MutableHeaders
from starlette.requests import ClientDisconnect, Request
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from sundog.config.limits import MAX_MESSAGE_BYTES
from sundog.console.login.sessions import Session, cookie_name
from sundog.console.settings import CONSOLE, METRICS, USER, Token
from sundog.console.state import Refusal, address_of, console_of, same

LARGEST_BODY = 8 << 20
LARGEST_BEFORE_LOGIN = 8 << 10
HEADERS = {
    "Content-Security-Policy": "default-src 'self'; img-src 'self' data:; object-src 'none'; base-uri 'none'; "
    "form-action 'self'; frame-ancestors 'none'",
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
}
_PUBLIC = (("POST", "/api/v1/session"), ("GET", "/api/v1/openapi.json"))
_RELAY = "/api/v1/relay/"
#: Routes whose requests carry configurations, by the beginning and by the end of their path.
_LARGE_BELOW = (_RELAY, "/api/v1/builder/")
_LARGE_OPERATIONS = ("/apply", "/diff", "/check")


class Guard:
    def __init__(self, app: ASGIApp) -> None:
        self._app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        async def with_headers(message: Message) -> None:
            if message["type"] == "http.response.start":
                headers = MutableHeaders(scope=message)
                headers.update(HEADERS)
                headers.setdefault("Cache-Control", "no-cache" if "etag" in headers else "no-store")
            await send(message)

        try:
            _admit(Request(scope))
            await self._app(scope, receive, with_headers)
        except Refusal as refusal:
            await refusal.response()(scope, receive, with_headers)
        except ClientDisconnect:
            return


def _admit(request: Request) -> None:
    """Sets request.state.session, .token and the name of the .cookie. Raises Refusal."""
    # The router's own path: request.url is made with the Host header, which the client chooses.
    console = console_of(request)
    path = request.scope["path"]
    reads = request.method in ("GET", "HEAD")
    guarded = path.startswith(("/api/", "/metrics")) and (request.method, path) not in _PUBLIC
    cookie = request.state.cookie = cookie_name(request.headers.get("host", ""))
    token = request.state.token = _token(request) if guarded else None
    session = request.state.session = (
        console.sessions.find(request.cookies.get(cookie, ""))
        if token is None
        else Session(token.user)
        if token.access == USER
        else None
    )
    if not reads and request.headers.get("sec-fetch-site", "none") not in ("same-origin", "none"):
        raise Refusal(403, "the request comes from a page of another site")
    if token is not None:
        if token.access not in (
            (CONSOLE,) if path.startswith(_RELAY) else (METRICS, USER) if path == "/metrics" else (USER,)
        ):
            raise Refusal(403, f"token {token.name} has access '{token.access}', which does not cover this")
    elif guarded:
        if session is None:
            raise console.login_needed(
                "the session has ended" if cookie in request.cookies else "you are not logged in"
            )
        if path.startswith(_RELAY):
            raise Refusal(403, "this takes a token with access 'console'")
        if not reads and not same(request.headers.get("x-csrf-token", ""), session.csrf):
            raise Refusal(
                403,
                "the header X-CSRF-Token is missing, or of another session",
                "GET /api/v1/session tells it",
                code="csrf-token",
            )
        # What a page fetches by itself shows no user at work.
        if path != "/api/v1/events" and "x-background" not in request.headers:
            console.sessions.touch(session)
    if "transfer-encoding" in request.headers:
        raise Refusal(411, "the request has no Content-Length")
    large = path.startswith(_LARGE_BELOW) or path.endswith(_LARGE_OPERATIONS)
    largest = LARGEST_BEFORE_LOGIN if not guarded else MAX_MESSAGE_BYTES if large else LARGEST_BODY
    if int(request.headers.get("content-length", 0)) > largest:
        raise Refusal(413, f"the request is larger than {largest} bytes")


def _token(request: Request) -> Optional[Token]:
    scheme, _, given = request.headers.get("authorization", "").partition(" ")
    if scheme.lower() != "bearer":
        return None
    console = console_of(request)
    for token in console.settings.tokens:
        if same(given.strip(), token.secret):
            return token
    # A token is too long to be guessed: the limit only spares the journal.
    if not console.attempts.begin("(token)", address_of(request)):
        console.tell("LOGIN-FAILED", "warning", "unknown token", "", address_of(request))
    raise console.login_needed("the token is not known", "see 'tokens' in console.yaml")

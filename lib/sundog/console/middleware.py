"""Middleware that checks each request's authentication, CSRF token and size, and adds security headers to responses."""

from starlette.datastructures import MutableHeaders
from starlette.requests import ClientDisconnect, Request
from starlette.types import ASGIApp, Message, Receive, Scope, Send

from sundog.config.size_limits import MAX_MESSAGE_BYTES
from sundog.console.login.oidc_account_mapping import is_mapped
from sundog.console.login.sessions import Session, cookie_name
from sundog.console.request_context import ConsoleState, HttpRefusal, client_address, get_console, secrets_match
from sundog.console.settings import CONSOLE, METRICS, USER, ApiToken
from sundog.console.translations import set_page_language
from sundog.errors import SundogError
from sundog.messages import msg

MAX_BODY_BYTES = 8 << 20
MAX_ANONYMOUS_BODY_BYTES = 8 << 10
SECURITY_HEADERS = {
    "Content-Security-Policy": (
        "default-src 'self'; img-src 'self' data:; object-src 'none'; base-uri 'none'; form-action 'self'; "
        "frame-ancestors 'none'"
    ),
    "X-Content-Type-Options": "nosniff",
    "Referrer-Policy": "no-referrer",
    "Cross-Origin-Opener-Policy": "same-origin",
    "Cross-Origin-Resource-Policy": "same-origin",
}
_PUBLIC_ROUTES = (("POST", "/api/v1/session"), ("GET", "/api/v1/openapi.json"))
_RELAY_PREFIX = "/api/v1/relay/"
#: The path prefixes and suffixes of routes whose requests carry configurations.
_LARGE_BODY_PREFIXES = (_RELAY_PREFIX, "/api/v1/builder/")
_LARGE_BODY_SUFFIXES = ("/apply", "/diff", "/check")


class SecurityMiddleware:
    def __init__(self, app: ASGIApp) -> None:
        self._app = app

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        async def with_headers(message: Message) -> None:
            if message["type"] == "http.response.start":
                headers = MutableHeaders(scope=message)
                headers.update(SECURITY_HEADERS)
                headers.setdefault("Cache-Control", "no-cache" if "etag" in headers else "no-store")
            await send(message)

        set_page_language(Request(scope))
        try:
            await _check_request(Request(scope))
            await self._app(scope, receive, with_headers)
        except HttpRefusal as refusal:
            await refusal.response(with_ids=scope["path"].startswith(_RELAY_PREFIX))(scope, receive, with_headers)
        except ClientDisconnect:
            return


async def _check_request(request: Request) -> None:
    """Check a request, and set `session`, `token` and the name of the `cookie` in its state.

    Raise `HttpRefusal` to reject it.
    """
    # Use the router's path: `request.url` is built from the Host header, which the client controls.
    console = get_console(request)
    path = request.scope["path"]
    reads = request.method in ("GET", "HEAD")
    guarded = path.startswith(("/api/", "/metrics")) and (request.method, path) not in _PUBLIC_ROUTES
    cookie = request.state.cookie = cookie_name(request.headers.get("host", ""))
    token, session = _authenticate_token(request) if guarded else (None, None)
    if token is None:
        session = console.sessions.find(request.cookies.get(cookie, ""))
    if session is not None and path.startswith(("/api/", "/metrics")) and not await _has_account(console, session):
        if token is not None:
            what = msg("the account of token {token} is locked, or was deleted", token=token.name)
            raise _refuse_token(request, what, msg("unlock the account, or create a new token"), session.user)
        session = None
    request.state.token = token
    request.state.session = session
    if not reads and request.headers.get("sec-fetch-site", "none") not in ("same-origin", "none"):
        raise HttpRefusal(403, msg("the request comes from a page on another site"))
    if token is not None:
        if token.access not in _allowed_access(path):
            raise HttpRefusal(
                403,
                msg(
                    "token {token} has access '{access}', which does not allow this request",
                    token=token.name,
                    access=token.access,
                ),
            )
    elif guarded:
        if session is None:
            raise console.login_needed(
                msg("the session has ended") if cookie in request.cookies else msg("you are not logged in")
            )
        if path.startswith(_RELAY_PREFIX):
            raise HttpRefusal(403, msg("this route requires a token with access 'console'"))
        if not reads and not secrets_match(request.headers.get("x-csrf-token", ""), session.csrf):
            raise HttpRefusal(
                403,
                msg("the header X-CSRF-Token is missing, or belongs to another session"),
                msg("GET /api/v1/session returns the token"),
                code="csrf-token",
            )
        # Background requests of a page do not count as user activity.
        if path != "/api/v1/events" and "x-background" not in request.headers:
            console.sessions.touch(session)
    if "transfer-encoding" in request.headers:
        raise HttpRefusal(411, msg("the request has no Content-Length"))
    max_bytes = _max_body_bytes(path) if guarded else MAX_ANONYMOUS_BODY_BYTES
    if int(request.headers.get("content-length", 0)) > max_bytes:
        raise HttpRefusal(413, msg("the request is larger than {max_bytes} bytes", max_bytes=max_bytes))


async def _has_account(console: ConsoleState, session: Session) -> bool:
    try:
        return await console.has_usable_account(session)
    except SundogError as error:
        raise HttpRefusal(503, error.what, error.remedy) from None


def _allowed_access(path: str) -> tuple[str, ...]:
    """Return the access levels with which a token may use this path."""
    if path.startswith(_RELAY_PREFIX):
        return (CONSOLE,)
    return (METRICS, USER) if path == "/metrics" else (USER,)


def _max_body_bytes(path: str) -> int:
    """Return the size limit of an authenticated request to this path."""
    is_large = path.startswith(_LARGE_BODY_PREFIXES) or path.endswith(_LARGE_BODY_SUFFIXES)
    return MAX_MESSAGE_BYTES if is_large else MAX_BODY_BYTES


def _authenticate_token(request: Request) -> tuple[ApiToken | None, Session | None]:
    """Return the request's bearer token if it has one, and the session of the user for whom that token acts."""
    scheme, _, given = request.headers.get("authorization", "").partition(" ")
    if scheme.lower() != "bearer":
        return None, None
    console = get_console(request)
    for token in console.settings.tokens:
        if secrets_match(given.strip(), token.secret):
            return token, Session(token.user) if token.access == USER else None
    issued = console.issued_tokens.find(given.strip())
    if issued is None:
        raise _refuse_token(
            request, msg("the token is not known"), msg("see 'tokens' in console.yaml, or create a new token")
        )
    if issued.has_expired():
        raise _refuse_token(
            request, msg("token {token} has expired", token=issued.name), msg("create a new token"), issued.owner
        )
    provider = console.settings.provider
    if issued.person and not (provider and is_mapped(provider, issued.login())):
        raise _refuse_token(
            request, msg("{user} may no longer log in", user=issued.person), msg("create a new token"), issued.owner
        )
    console.issued_tokens.note_use(issued)
    access = issued.access if issued.access in (METRICS, CONSOLE) else USER
    return ApiToken(issued.name, "", access, issued.user), issued.session()


def _refuse_token(request: Request, what: str, remedy: str, user: str = "") -> HttpRefusal:
    console = get_console(request)
    # A token is too long to guess. The rate limit only protects the journal from flooding.
    if not console.attempts.begin("(token)", client_address(request)):
        console.tell("LOGIN-FAILED", "warning", what if user else msg("unknown token"), user, client_address(request))
    return console.login_needed(what, remedy)

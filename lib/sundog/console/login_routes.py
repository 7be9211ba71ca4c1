"""The routes for logging in and out, with a password or with OpenID Connect."""

import asyncio
import math
import secrets
from urllib.parse import urlsplit

from starlette.requests import Request
from starlette.responses import PlainTextResponse, RedirectResponse, Response
from starlette.routing import Route

from sundog.console.login import oidc
from sundog.console.settings import PASSWORD
from sundog.console.state import Refusal, address_of, answered, body, console_of, same
from sundog.control.rights import Rights
from sundog.errors import SundogError
from sundog.solaris.rbac import is_user_name

LONGEST_PASSWORD = 511  # bytes: PAM_MAX_RESP_SIZE
_SEED = "__Host-sundog-login"
_SEED_S = 600


def routes() -> list[Route]:
    return [
        Route("/api/v1/session", show),
        Route("/api/v1/session", log_in, methods=["POST"]),
        Route("/api/v1/session", log_out, methods=["DELETE"]),
        Route("/login/oidc", to_provider),
        Route(oidc.CALLBACK, from_provider),
    ]


async def show(request: Request) -> Response:
    session = request.state.session
    rights = await console_of(request).rights(session.user)
    return answered(
        {
            "ok": True,
            "user": session.user,
            "csrf": session.csrf,
            "rights": {name: (granted or Rights()).plain() for name, granted in rights.items()},
        }
    )


async def log_in(request: Request) -> Response:
    console = console_of(request)
    address = address_of(request)
    if PASSWORD not in console.settings.logins:
        raise console.login_needed("password login is disabled on this console", "see 'logins' in console.yaml")
    # A form on another site cannot send this content type.
    if request.headers.get("content-type", "").partition(";")[0].strip().lower() != "application/json":
        raise Refusal(415, "a login requires Content-Type: application/json")
    fields = await body(request)
    user = fields.get("user")
    password = fields.get("password")
    if not isinstance(user, str) or not isinstance(password, str):
        raise Refusal(400, "a login requires a user and a password")
    user = user.strip() if is_user_name(user.strip()) else "(no name)"
    _attempt(request, user)
    encoded = password.encode(errors="ignore")
    is_well_formed = (
        is_user_name(user)
        and 0 < len(encoded) <= LONGEST_PASSWORD
        and encoded.decode() == password
        and "\0" not in password
    )
    try:
        reason = (
            await console.passwords(user, password, address) if is_well_formed else "malformed user name or password"
        )
    except SundogError as error:
        console.tell("LOGIN-FAILED", "warning", error.what, user, address)
        raise Refusal(503, error.what, error.remedy) from None
    if reason:
        console.tell("LOGIN-FAILED", "warning", reason, user, address)
        raise console.login_needed("wrong user name or password, or the account is locked", "try again")
    console.attempts.succeeded(user, address)
    await _begin(request, user, "by password")
    return _with_cookie(request, await show(request))


async def log_out(request: Request) -> Response:
    console = console_of(request)
    response = answered({"ok": True})
    console.sessions.end(request.state.session)
    console.wake()
    console.tell("LOGOUT", "notice", "logged out", request.state.session.user, address_of(request))
    response.delete_cookie(request.state.cookie, secure=True, httponly=True, samesite="strict")
    return response


async def to_provider(request: Request) -> Response:
    client = _client(request)
    provider = console_of(request).settings.provider
    seed = secrets.token_urlsafe(32)
    assert provider is not None
    if request.headers.get("host") != urlsplit(provider.console_url).netloc and "here" not in request.query_params:
        # The cookie must be set under the name to which the provider sends the browser back.
        return RedirectResponse(f"{provider.console_url}/login/oidc?here=1", 303)
    try:
        response = RedirectResponse(await asyncio.to_thread(client.login_url, seed), 303)
    except SundogError as error:
        return PlainTextResponse(f"The login has failed: {error}\n", 502)
    # SameSite must be Lax, because the browser returns from another site.
    response.set_cookie(_SEED, seed, max_age=_SEED_S, secure=True, httponly=True, samesite="lax")
    return response


async def from_provider(request: Request) -> Response:
    console = console_of(request)
    client = _client(request)
    address = address_of(request)
    seed = request.cookies.get(_SEED, "")
    query = request.query_params
    _attempt(request, f"(oidc {address})")
    try:
        if not seed or not same(query.get("state", ""), oidc.state_of(seed)):
            raise SundogError(
                "the login was not started in this browser in the last ten minutes", "open the console and log in"
            )
        if "code" not in query:
            raise SundogError(f"the provider returned no code: {oidc.error_text(query) or 'no reason given'}")
        login = await asyncio.to_thread(client.user, seed, query["code"])
        console.attempts.succeeded(f"(oidc {address})", address)
        await _begin(request, login.account, f"by OpenID Connect as {login.person}", login.person)
        response = _with_cookie(request, RedirectResponse("/", 303))
    except SundogError as error:
        if not isinstance(error, Refusal):
            console.tell("LOGIN-FAILED", "warning", error.what, "", address)
        response = PlainTextResponse(f"The login has failed: {error}\n".encode(errors="replace"), 403)
    response.delete_cookie(_SEED, secure=True, httponly=True)
    return response


def _client(request: Request) -> oidc.Client:
    client = console_of(request).oidc
    if client is None:
        raise Refusal(404, "OpenID Connect is not configured on this console", "see 'oidc' in console.yaml")
    return client


def _attempt(request: Request, user: str) -> None:
    wait_s = math.ceil(console_of(request).attempts.begin(user, address_of(request)))
    if wait_s:
        raise Refusal(429, "too many logins have failed", f"try again in {wait_s} s", wait_s=wait_s)


async def _begin(request: Request, user: str, method: str, person: str = "") -> None:
    console = console_of(request)
    if not await console.rights(user):
        console.tell("LOGIN-FAILED", "warning", "no rights in any cluster", user, address_of(request))
        raise Refusal(
            403, f"{user} has no rights in any cluster", f"to grant the right, run as root: sundog allow {user} --read"
        )
    if request.state.session is not None:
        console.sessions.end(request.state.session)
    request.state.session = console.sessions.begin(user, person)
    console.tell("LOGIN", "notice", f"logged in {method}", user, address_of(request))


def _with_cookie(request: Request, response: Response) -> Response:
    response.set_cookie(request.state.cookie, request.state.session.key, secure=True, httponly=True, samesite="strict")
    return response

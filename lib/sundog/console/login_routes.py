"""The routes for logging in and out, with a password or with OpenID Connect."""

import asyncio
import math
import secrets
from urllib.parse import urlsplit

from starlette.requests import Request
from starlette.responses import PlainTextResponse, RedirectResponse, Response
from starlette.routing import Route

from sundog.console.login import oidc
from sundog.console.request_context import (
    HttpRefusal,
    client_address,
    get_console,
    json_response,
    read_json_body,
    secrets_match,
)
from sundog.console.settings import PASSWORD
from sundog.control.rights import Rights
from sundog.errors import SundogError
from sundog.solaris.rbac import is_user_name

MAX_PASSWORD_BYTES = 511  # bytes: PAM_MAX_RESP_SIZE
_SEED_COOKIE = "__Host-sundog-login"
_SEED_LIFETIME_S = 600


def routes() -> list[Route]:
    return [
        Route("/api/v1/session", show_session),
        Route("/api/v1/session", log_in, methods=["POST"]),
        Route("/api/v1/session", log_out, methods=["DELETE"]),
        Route("/login/oidc", redirect_to_provider),
        Route(oidc.CALLBACK_PATH, handle_provider_callback),
    ]


async def show_session(request: Request) -> Response:
    session = request.state.session
    rights = await get_console(request).rights(session.user)
    return json_response(
        {
            "ok": True,
            "user": session.user,
            "csrf": session.csrf,
            "rights": {name: (granted or Rights()).plain() for name, granted in rights.items()},
        }
    )


async def log_in(request: Request) -> Response:
    console = get_console(request)
    address = client_address(request)
    if PASSWORD not in console.settings.logins:
        raise console.login_needed("password login is disabled on this console", "see 'logins' in console.yaml")
    # A form on another site cannot send this content type.
    if request.headers.get("content-type", "").partition(";")[0].strip().lower() != "application/json":
        raise HttpRefusal(415, "a login requires Content-Type: application/json")
    fields = await read_json_body(request)
    user = fields.get("user")
    password = fields.get("password")
    if not isinstance(user, str) or not isinstance(password, str):
        raise HttpRefusal(400, "a login requires a user and a password")
    user = user.strip() if is_user_name(user.strip()) else "(no name)"
    _register_attempt(request, user)
    encoded = password.encode(errors="ignore")
    is_well_formed = (
        is_user_name(user)
        and 0 < len(encoded) <= MAX_PASSWORD_BYTES
        and encoded.decode() == password
        and "\0" not in password
    )
    try:
        reason = (
            await console.passwords(user, password, address) if is_well_formed else "malformed user name or password"
        )
    except SundogError as error:
        console.tell("LOGIN-FAILED", "warning", error.what, user, address)
        raise HttpRefusal(503, error.what, error.remedy) from None
    if reason:
        console.tell("LOGIN-FAILED", "warning", reason, user, address)
        raise console.login_needed("wrong user name or password, or the account is locked", "try again")
    console.attempts.succeeded(user, address)
    await _begin_session(request, user, "by password")
    return _with_cookie(request, await show_session(request))


async def log_out(request: Request) -> Response:
    console = get_console(request)
    response = json_response({"ok": True})
    console.sessions.end(request.state.session)
    console.wake()
    console.tell("LOGOUT", "notice", "logged out", request.state.session.user, client_address(request))
    response.delete_cookie(request.state.cookie, secure=True, httponly=True, samesite="strict")
    return response


async def redirect_to_provider(request: Request) -> Response:
    client = _require_oidc_client(request)
    provider = get_console(request).settings.provider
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
    response.set_cookie(_SEED_COOKIE, seed, max_age=_SEED_LIFETIME_S, secure=True, httponly=True, samesite="lax")
    return response


async def handle_provider_callback(request: Request) -> Response:
    console = get_console(request)
    client = _require_oidc_client(request)
    address = client_address(request)
    seed = request.cookies.get(_SEED_COOKIE, "")
    query = request.query_params
    _register_attempt(request, f"(oidc {address})")
    try:
        if not seed or not secrets_match(query.get("state", ""), oidc.derive_state(seed)):
            raise SundogError(
                "the login was not started in this browser in the last ten minutes", "open the console and log in"
            )
        if "code" not in query:
            raise SundogError(f"the provider returned no code: {oidc.error_text(query) or 'no reason given'}")
        login = await asyncio.to_thread(client.user, seed, query["code"])
        console.attempts.succeeded(f"(oidc {address})", address)
        await _begin_session(request, login.account, f"by OpenID Connect as {login.person}", login.person)
        response = _with_cookie(request, RedirectResponse("/", 303))
    except SundogError as error:
        if not isinstance(error, HttpRefusal):
            console.tell("LOGIN-FAILED", "warning", error.what, "", address)
        response = PlainTextResponse(f"The login has failed: {error}\n".encode(errors="replace"), 403)
    response.delete_cookie(_SEED_COOKIE, secure=True, httponly=True)
    return response


def _require_oidc_client(request: Request) -> oidc.OidcClient:
    client = get_console(request).oidc
    if client is None:
        raise HttpRefusal(404, "OpenID Connect is not configured on this console", "see 'oidc' in console.yaml")
    return client


def _register_attempt(request: Request, user: str) -> None:
    wait_s = math.ceil(get_console(request).attempts.begin(user, client_address(request)))
    if wait_s:
        raise HttpRefusal(429, "too many logins have failed", f"try again in {wait_s} s", wait_s=wait_s)


async def _begin_session(request: Request, user: str, method: str, person: str = "") -> None:
    console = get_console(request)
    if not await console.rights(user):
        console.tell("LOGIN-FAILED", "warning", "no rights in any cluster", user, client_address(request))
        raise HttpRefusal(
            403, f"{user} has no rights in any cluster", f"to grant the right, run as root: sundog allow {user} --read"
        )
    if request.state.session is not None:
        console.sessions.end(request.state.session)
    request.state.session = console.sessions.begin(user, person)
    console.tell("LOGIN", "notice", f"logged in {method}", user, client_address(request))


def _with_cookie(request: Request, response: Response) -> Response:
    response.set_cookie(request.state.cookie, request.state.session.key, secure=True, httponly=True, samesite="strict")
    return response

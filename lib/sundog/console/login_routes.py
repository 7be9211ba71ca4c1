"""The routes for logging in and out, with a password or with OpenID Connect."""

import asyncio
import math
import secrets
from urllib.parse import urlsplit

from starlette.requests import Request
from starlette.responses import PlainTextResponse, RedirectResponse, Response
from starlette.routing import Route

from sundog.console.coordinator_connections import cancel_tasks
from sundog.console.login import oidc
from sundog.console.login.oidc_account_mapping import PersonNotMapped
from sundog.console.login.sessions import Session
from sundog.console.request_context import (
    ConsoleState,
    HttpRefusal,
    client_address,
    get_console,
    json_response,
    read_json_body,
    secrets_match,
)
from sundog.console.settings import PASSWORD
from sundog.console.translations import choose_browser_language
from sundog.control.rights import LEVELS, Rights
from sundog.errors import SundogError
from sundog.json_types import Answer
from sundog.language.translation import translate
from sundog.messages import msg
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
    console = get_console(request)
    session = request.state.session
    rights = await console.rights(session)
    return json_response(
        {
            "ok": True,
            "user": session.name,
            "csrf": session.csrf,
            "rights": {name: _within_limit(granted or Rights(), session.limit) for name, granted in rights.items()},
            "administrator": request.state.token is None and await console.is_administrator(session),
        }
    )


def _within_limit(rights: Rights, limit: str) -> Answer:
    limited = Rights.from_level(min(rights.level, limit, key=LEVELS.index), rights.groups)
    return limited._replace(zones=rights.zones, parts=rights.parts).plain()


async def log_in(request: Request) -> Response:
    console = get_console(request)
    address = client_address(request)
    if PASSWORD not in console.settings.logins:
        raise console.login_needed(
            msg("password login is disabled on this console"), msg("see 'logins' in console.yaml")
        )
    # A form on another site cannot send this content type.
    if request.headers.get("content-type", "").partition(";")[0].strip().lower() != "application/json":
        raise HttpRefusal(415, msg("a login requires Content-Type: application/json"))
    fields = await read_json_body(request)
    user = fields.get("user")
    password = fields.get("password")
    if not isinstance(user, str) or not isinstance(password, str):
        raise HttpRefusal(400, msg("a login requires a user and a password"))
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
            await console.passwords(user, password, address)
            if is_well_formed
            else msg("malformed user name or password")
        )
    except SundogError as error:
        console.tell("LOGIN-FAILED", "warning", error.what, user, address)
        raise HttpRefusal(503, error.what, error.remedy) from None
    if reason:
        console.tell("LOGIN-FAILED", "warning", reason, user, address)
        raise console.login_needed(msg("wrong user name or password, or the account is locked"), msg("try again"))
    console.attempts.succeeded(user, address)
    await _begin_session(request, Session(user), msg("logged in by password"))
    return _with_cookie(request, await show_session(request))


async def log_out(request: Request) -> Response:
    console = get_console(request)
    response = json_response({"ok": True})
    console.sessions.end(request.state.session)
    console.wake()
    console.tell("LOGOUT", "notice", msg("logged out"), request.state.session.name, client_address(request))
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
        return _failure_page(request, error, 502)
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
                msg("the login was not started in this browser in the last ten minutes"),
                msg("open the console and log in"),
            )
        if "code" not in query:
            raise SundogError(
                msg(
                    "the provider returned no code: {output}",
                    output=oidc.error_text(query) or msg("no reason given"),
                )
            )
        login = await asyncio.to_thread(client.user, seed, query["code"])
        console.attempts.succeeded(f"(oidc {address})", address)
        console.issued_tokens.follow_login(login)
        candidate = Session(login.account, person=login.person, memberships=login.memberships)
        await _begin_session(request, candidate, msg("logged in by OpenID Connect as {user}", user=login.person))
        response = _with_cookie(request, RedirectResponse("/", 303))
    except SundogError as error:
        if isinstance(error, PersonNotMapped):
            console.issued_tokens.expire_all_of(error.person)
        if not isinstance(error, HttpRefusal):
            console.tell("LOGIN-FAILED", "warning", error.what, "", address)
        response = _failure_page(request, error, 403)
    response.delete_cookie(_SEED_COOKIE, secure=True, httponly=True)
    return response


def _failure_page(request: Request, error: SundogError, status: int) -> Response:
    text = translate(msg("The login has failed: {error}", error=error), choose_browser_language(request))
    return PlainTextResponse(f"{text}\n".encode(errors="replace"), status)


def _require_oidc_client(request: Request) -> oidc.OidcClient:
    client = get_console(request).oidc
    if client is None:
        raise HttpRefusal(
            404, msg("OpenID Connect is not configured on this console"), msg("see 'oidc' in console.yaml")
        )
    return client


def _register_attempt(request: Request, user: str) -> None:
    wait_s = math.ceil(get_console(request).attempts.begin(user, client_address(request)))
    if wait_s:
        raise HttpRefusal(
            429, msg("too many logins have failed"), msg("try again in {wait_s} s", wait_s=wait_s), wait_s=wait_s
        )


async def _begin_session(request: Request, candidate: Session, journal_text: str) -> None:
    console = get_console(request)
    name = candidate.name
    uid = None if candidate.memberships else await _read_unlocked_account(request, candidate)
    has_rights = await _has_rights(console, candidate)
    if not has_rights:
        reason = (
            msg("no rights in any cluster") if has_rights is False else msg("no cluster that responds gives rights")
        )
        console.tell("LOGIN-FAILED", "warning", reason, name, client_address(request))
        raise _refuse_login(candidate, is_certain=has_rights is False)
    if request.state.session is not None:
        console.sessions.end(request.state.session)
    request.state.session = console.sessions.begin(candidate.user, candidate.person, candidate.memberships, uid)
    console.tell("LOGIN", "notice", journal_text, name, client_address(request))


async def _read_unlocked_account(request: Request, candidate: Session) -> int:
    """Return the account's user ID. PAM does not see a single sign-on, so the lock is checked here."""
    console = get_console(request)
    try:
        state = await console.host_accounts.read_state(candidate.user, is_fresh=True)
    except SundogError as error:
        raise HttpRefusal(503, error.what, error.remedy) from None
    if state.is_locked:
        text = msg("the account {user} is locked", user=candidate.user)
        console.tell("LOGIN-FAILED", "warning", text, candidate.name, client_address(request))
        raise HttpRefusal(403, text, msg("ask an administrator of this host"))
    await console.bind_tokens()
    return state.uid


async def _has_rights(console: ConsoleState, candidate: Session) -> bool | None:
    """Return whether the user has rights now, or None if only a cluster that does not reply could give them.

    Rights that a cluster reported earlier do not count, because they may have been revoked.
    """
    if await console.is_administrator(candidate):
        return True
    if candidate.memberships:
        return any(console.granted_rights(candidate, name).has_any for name in console.feeds)
    is_certain = bool(console.feeds)
    tasks = [asyncio.ensure_future(feed.confirmed_rights(candidate.user)) for feed in console.feeds.values()]
    try:
        for task in asyncio.as_completed(tasks):
            rights = await task
            if rights is None:
                is_certain = False
            elif rights.has_any:
                return True
    finally:
        cancel_tasks(tasks)
    if is_certain:
        return False
    # Operators need the console most when a coordinator is down, or when there is no cluster yet.
    return await console.host_accounts.has_rights(candidate.user) or None


def _refuse_login(candidate: Session, is_certain: bool) -> HttpRefusal:
    name = candidate.name
    if not is_certain:
        return HttpRefusal(
            403,
            msg("{user} has no rights in any cluster that responds", user=name),
            msg("if you have rights in a cluster that is down, try again when it is back"),
        )
    remedy = msg("to grant the right, run as root: sundog allow {user} --read", user=name)
    return HttpRefusal(
        403,
        msg("{user} has no rights in any cluster", user=name),
        msg("see oidc.rights in console.yaml") if candidate.memberships else remedy,
    )


def _with_cookie(request: Request, response: Response) -> Response:
    response.set_cookie(request.state.cookie, request.state.session.key, secure=True, httponly=True, samesite="strict")
    return response

"""The routes with which users manage their API tokens, and administrators manage the console's clusters.

They require a login. A token cannot use them, or else it could create its own successor and never expire.
"""

import time
from collections.abc import Awaitable, Callable, Mapping
from typing import Any
from urllib.parse import urlsplit

from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from sundog.config.fields import BadValue, Field, Name
from sundog.console import tls
from sundog.console.administration import issued_tokens
from sundog.console.administration.added_clusters import AddedConsole, AddressNotAllowed
from sundog.console.administration.state_file import StateUnavailable
from sundog.console.cluster_feed import PROBE_TIMEOUT_S, extract_status
from sundog.console.coordinator_connections import PORT, EndpointUnreachable, LocalEndpoint
from sundog.console.login.sessions import Session
from sundog.console.request_context import (
    ConsoleState,
    HttpRefusal,
    describe_origin,
    get_console,
    json_response,
    read_json_body,
)
from sundog.console.settings import CONSOLE, METRICS, HttpsUrl, is_token
from sundog.control.operation_table import CONFIGURE, MANAGE, READ
from sundog.errors import SundogError
from sundog.json_types import Answer
from sundog.messages import msg
from sundog.text import clean

MIN_LIFETIME_S = 60
MAX_ADDED_CONSOLES = 256

Handler = Callable[[Request], Awaitable[Answer]]


def routes() -> list[Route]:
    return [
        _route("GET", "/api/v1/tokens", list_tokens),
        _route("POST", "/api/v1/tokens", create_token, "token-create"),
        _route("DELETE", "/api/v1/tokens/{id}", revoke_token, "token-revoke"),
        _route("GET", "/api/v1/connections", list_connections),
        _route("POST", "/api/v1/connections", add_connection, "cluster-add"),
        _route("POST", "/api/v1/connections/certificate", show_certificate, "certificate-fetch"),
        _route("DELETE", "/api/v1/connections/{cluster}", remove_connection, "cluster-remove"),
    ]


def _route(method: str, path: str, handler: Handler, action: str = "") -> Route:
    """Return a route that journals each `action`, with the `subject` that the handler sets in the request's state."""

    async def endpoint(request: Request) -> Response:
        request.state.subject = ""
        try:
            if request.state.token is not None:
                raise HttpRefusal(403, msg("a token may not manage tokens or clusters"), msg("log in"))
            answer = await handler(request)
        except SundogError as error:
            if action:
                _audit(request, action, msg("refused: {what}", what=error.what), is_refused=True)
            raise _as_refusal(error) from None
        if action:
            _audit(request, action, msg("accepted"), is_refused=False)
        return json_response({"ok": True, **answer})

    return Route(path, endpoint, methods=[method])


def _audit(request: Request, action: str, outcome: str, is_refused: bool) -> None:
    text = f"{action} {request.state.subject}".strip()
    get_console(request).tell(
        "CONSOLE-ACTION",
        "notice",
        clean(msg("{text}: {outcome}", text=text, outcome=outcome), 600),
        request.state.session.name,
        describe_origin(request),
        {"op": action, "refused": is_refused},
    )


def _as_refusal(error: SundogError) -> HttpRefusal:
    if isinstance(error, HttpRefusal):
        return error
    statuses = ((AddressNotAllowed, 403), (EndpointUnreachable, 502), (StateUnavailable, 503))
    return HttpRefusal(
        next((status for kind, status in statuses if isinstance(error, kind)), 409), error.what, error.remedy
    )


async def _read_fields(request: Request, **kinds: type) -> Mapping[str, Any]:
    """Return the request's fields, which must be exactly these."""
    fields = await read_json_body(request)
    usage = msg("this request takes {fields}", fields=", ".join(kinds))
    for key in fields:
        if key not in kinds:
            raise HttpRefusal(400, msg("unknown field {key!r}", key=key[:80]), usage)
    for key, kind in kinds.items():
        if type(fields.get(key)) is not kind:
            raise HttpRefusal(
                400,
                msg("{key} is missing or is not a string", key=key)
                if kind is str
                else msg("{key} is missing or is not an integer", key=key),
                usage,
            )
    return fields


def _parse(kind: type[Field], text: str) -> str:
    try:
        return str(kind.parse(text))
    except BadValue as error:
        raise HttpRefusal(400, error.what, error.remedy) from None


# ---- tokens


async def _offered_access(console: ConsoleState, session: Session) -> list[str]:
    """Return the access levels for which the user has the rights in some cluster."""
    known = {name: rights for name, rights in (await console.rights(session)).items() if rights}
    local = [rights for name, rights in known.items() if isinstance(console.feeds[name].endpoints[0], LocalEndpoint)]
    is_offered = {
        METRICS: any(rights.read for rights in known.values()),
        READ: bool(known),
        MANAGE: any(rights.manage or rights.groups or rights.zones for rights in known.values()),
        CONFIGURE: any(rights.configure for rights in known.values()),
        CONSOLE: any(rights.configure for rights in local),
    }
    return [access for access in issued_tokens.ACCESS_LEVELS if is_offered[access]]


def _longest_lifetime_s(session: Session) -> int:
    return issued_tokens.MAX_SINGLE_SIGN_ON_LIFETIME_S if session.person else issued_tokens.MAX_LIFETIME_S


async def _visible_tokens(console: ConsoleState, session: Session) -> list[issued_tokens.IssuedToken]:
    sees_all = await console.is_administrator(session)
    return [token for token in console.issued_tokens.all() if sees_all or token.belongs_to(session)]


async def list_tokens(request: Request) -> Answer:
    console = get_console(request)
    session = request.state.session
    configured = console.settings.tokens if await console.is_administrator(session) else ()
    return {
        "tokens": [token.plain() for token in await _visible_tokens(console, session)],
        "configured": [{"name": token.name, "access": token.access, "user": token.user} for token in configured],
        "access": await _offered_access(console, session),
        "longest_s": _longest_lifetime_s(session),
        "now": int(time.time()),
    }


async def create_token(request: Request) -> Answer:
    console = get_console(request)
    session = request.state.session
    fields = await _read_fields(request, name=str, access=str, lifetime_s=int)
    name = _parse(Name, fields["name"])
    access = fields["access"]
    if access not in issued_tokens.ACCESS_LEVELS:
        raise HttpRefusal(
            400, msg("access must be one of {access_levels}", access_levels=", ".join(issued_tokens.ACCESS_LEVELS))
        )
    longest_s = _longest_lifetime_s(session)
    if not MIN_LIFETIME_S <= fields["lifetime_s"] <= longest_s:
        raise HttpRefusal(
            400,
            msg("your tokens last from a minute to {days} days", days=longest_s // issued_tokens.DAY_S),
            msg(
                "give lifetime_s from {min_lifetime_s} to {longest_s}",
                min_lifetime_s=MIN_LIFETIME_S,
                longest_s=longest_s,
            ),
        )
    request.state.subject = f"name={name} access={access} lifetime_s={fields['lifetime_s']}"
    if access not in await _offered_access(console, session):
        raise HttpRefusal(
            403,
            msg("access '{access}' needs more rights than {user} has", access=access, user=session.name),
            msg("choose less access"),
        )
    token, secret = console.issued_tokens.create(session, name, access, fields["lifetime_s"])
    return {"token": token.plain(), "secret": secret}


async def revoke_token(request: Request) -> Answer:
    console = get_console(request)
    tokens = await _visible_tokens(console, request.state.session)
    token = next((token for token in tokens if token.id == request.path_params["id"]), None)
    if token is None:
        raise HttpRefusal(404, msg("you have no such token"), msg("GET /api/v1/tokens lists your tokens"))
    request.state.subject = f"name={token.name} owner={token.owner}"
    try:
        console.issued_tokens.revoke(token)
    finally:
        console.wake()
    return {"text": msg("token {token} is revoked", token=token.name)}


# ---- clusters


async def _require_administrator(request: Request) -> None:
    session = request.state.session
    if not await get_console(request).is_administrator(session):
        raise HttpRefusal(
            403,
            msg("{user} is not an administrator of this console", user=session.name),
            msg("an administrator has the right to configure on the console's own host"),
        )


def _parse_url(text: str) -> str:
    """Return the address as https://HOST:PORT. The scheme and the port may be left out."""
    parts = urlsplit(_parse(HttpsUrl, text if "://" in text else f"https://{text}"))
    if parts.path.strip("/") or len(text) > 300:
        raise HttpRefusal(
            400,
            msg("a console's address has only a host and a port"),
            msg("write it like {example}", example=HttpsUrl.example),
        )
    host = str(parts.hostname)
    return f"https://{f'[{host}]' if ':' in host else host}:{parts.port or PORT}"


async def list_connections(request: Request) -> Answer:
    await _require_administrator(request)
    console = get_console(request)
    configured = [
        {
            "cluster": name,
            "url": None if isinstance(endpoint, LocalEndpoint) else endpoint.name,
            "fingerprint": None,
            "added_by": None,
        }
        for name, endpoints in console.settings.clusters.items()
        for endpoint in endpoints
    ]
    added = [
        {
            "cluster": item.cluster,
            "url": item.url,
            "fingerprint": tls.fingerprint_of(item.certificate),
            "added_by": item.added_by,
        }
        for item in console.added_clusters.consoles()
    ]
    return {"connections": [*configured, *added]}


async def show_certificate(request: Request) -> Answer:
    await _require_administrator(request)
    url = _parse_url((await _read_fields(request, url=str))["url"])
    request.state.subject = f"url={url}"
    certificate = await get_console(request).added_clusters.fetch_certificate(url)
    return {"url": url, "fingerprint": tls.fingerprint_of(certificate)}


async def add_connection(request: Request) -> Answer:
    """Add a cluster, or one more of its consoles. Nothing is stored unless the cluster replies through that console."""
    await _require_administrator(request)
    console = get_console(request)
    clusters = console.added_clusters
    fields = await _read_fields(request, cluster=str, url=str, token=str, fingerprint=str)
    name = _parse(Name, fields["cluster"])
    url = _parse_url(fields["url"])
    request.state.subject = f"cluster={name} url={url}"
    if not is_token(fields["token"]):
        raise HttpRefusal(400, msg("a token has 32 to 512 ASCII characters and no space"), msg("copy the whole token"))
    if name in console.settings.clusters:
        raise _configured_by_root(name)
    if len(clusters.consoles()) >= MAX_ADDED_CONSOLES:
        raise SundogError(
            msg(
                "{max_added_consoles} consoles have been added, which is the limit",
                max_added_consoles=MAX_ADDED_CONSOLES,
            ),
            msg("remove one of them"),
        )
    certificate = await clusters.fetch_certificate(url)
    if tls.fingerprint_of(certificate).replace(":", "") != fields["fingerprint"].replace(":", "").upper():
        raise SundogError(
            msg("the certificate of {url} has another fingerprint, so the token was not sent", url=url),
            msg("compare the fingerprint with the log of the console on that host"),
        )
    added = AddedConsole(name, url, fields["token"], certificate, request.state.session.name)
    try:
        extract_status(await clusters.endpoint(added).ask({"op": "status"}, 2 * PROBE_TIMEOUT_S))
    except EndpointUnreachable as error:
        raise EndpointUnreachable(
            error.what,
            msg("check the cluster's name, and that the token was created on that console with access 'console'"),
        ) from None
    clusters.add(added)
    console.reconnect(name)
    return {"text": msg("cluster {cluster} is connected through {url}", cluster=name, url=url)}


async def remove_connection(request: Request) -> Answer:
    """Remove an added cluster from the console, or with the query parameter `url`, one of its consoles."""
    await _require_administrator(request)
    console = get_console(request)
    name = _parse(Name, request.path_params["cluster"])
    if set(request.query_params) - {"url"}:
        raise HttpRefusal(400, msg("the only query parameter is url"))
    url = _parse_url(request.query_params["url"]) if "url" in request.query_params else ""
    request.state.subject = f"cluster={name} url={url or 'all'}"
    removed = [item for item in console.added_clusters.consoles() if item.cluster == name and url in ("", item.url)]
    if not removed and name in console.settings.clusters:
        raise _configured_by_root(name)
    if not removed:
        raise HttpRefusal(404, msg("there is no such connection"), msg("GET /api/v1/connections lists them"))
    console.added_clusters.remove(removed)
    console.reconnect(name)
    return {"text": msg("the connection is removed")}


def _configured_by_root(name: str) -> SundogError:
    return SundogError(
        msg("cluster {cluster} is this host's own, or is listed in console.yaml", cluster=name),
        msg("ask root to change console.yaml"),
    )

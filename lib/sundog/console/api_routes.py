"""The web API's routes for clusters, operations and events.

The coordinator that receives a request checks the rights.
"""

import asyncio
import json
import time
from collections.abc import AsyncIterator, Mapping
from contextlib import AsyncExitStack, suppress
from typing import Any

from starlette.background import BackgroundTask
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response, StreamingResponse
from starlette.routing import Route

from sundog.config.install import FILE
from sundog.console.builder.drafts import find_tolerated_error
from sundog.console.coordinator_connections import EndpointUnreachable, LocalEndpoint, RequestNotSent
from sundog.console.login.sessions import Session
from sundog.console.openapi import api_operations, build_description
from sundog.console.request_context import (
    ConsoleState,
    HttpRefusal,
    client_address,
    describe_origin,
    get_console,
    json_response,
    read_json_body,
)
from sundog.console.translations import page_language
from sundog.control.operation_table import OPERATIONS, READ, UNSUPPORTED, BadRequest, parse_request, required_right
from sundog.control.rights import LEVELS
from sundog.core.placement.group_placement import CODE_FITS, CODE_ON_REQUEST
from sundog.json_types import Answer
from sundog.messages import msg
from sundog.text import clean
from sundog.version import VERSION

READ_TIMEOUT_S = 120.0
#: Long enough for the slowest fence device, or for a preflight on all nodes.
ACTION_TIMEOUT_S = 900.0
MAX_STREAMS_PER_USER = 32
_KEEP_ALIVE_S = 5.0
#: The request fields that are written to the journal. Other fields may hold a configuration.
_JOURNALLED_FIELDS = (
    "request",
    "group",
    "groups",
    "node",
    "name",
    "monitor",
    "user",
    "rights",
    "remove",
    "reason",
    "resource",
    "site",
    "move_votes",
    "dry_run",
)
_SINGLE_SIGN_ON_REMEDY = msg("your rights come from oidc.rights in console.yaml")


def routes() -> list[Route]:
    return [
        Route("/api/v1/openapi.json", get_openapi),
        Route("/api/v1/clusters", list_clusters),
        Route("/api/v1/clusters/{cluster}/{op}", run_operation, methods=["POST"]),
        Route("/api/v1/events", stream_events),
        Route("/api/v1/relay/{cluster}", relay_request, methods=["POST"]),
    ]


async def get_openapi(request: Request) -> Response:
    return json_response(build_description())


async def list_clusters(request: Request) -> Response:
    console = get_console(request)
    summaries = [
        console.feeds[name].to_json(rights, page_language.get())
        for name, rights in (await console.rights(request.state.session)).items()
    ]
    return Response(b'{"ok":true,"clusters":[' + b",".join(summaries) + b"]}", media_type="application/json")


async def run_operation(request: Request) -> Response:
    path_params = request.path_params
    answer = await forward_request(
        request, path_params["cluster"], {**await read_json_body(request), "op": path_params["op"]}
    )
    if answer.get("code") == "rate-limited":
        raise HttpRefusal(429, answer["error"], answer["remedy"], fields=answer["fields"], **answer["fields"])
    if answer["ok"]:
        if "explain" in answer and "x-language" in request.headers:
            _classify_candidates(answer["explain"])
        # Thousands of journal entries take a while to translate, and must not block the event streams.
        return await run_in_threadpool(json_response, answer)
    if answer.get("code") == UNSUPPORTED:
        return json_response(answer, 501)
    return json_response(answer, 403 if answer.get("denied") else 409)


def _classify_candidates(explanation: Answer) -> None:
    """Tell the page which other nodes could take the group."""
    codes = explanation.get("verdict_codes", {})
    for row in explanation["candidates"]:
        row["fits"] = codes.get(row["node"]) in (CODE_FITS, CODE_ON_REQUEST)


async def forward_request(request: Request, cluster: str, asked: Mapping[str, Any]) -> Answer:
    """Send a request to a cluster on behalf of the logged-in user, and return the reply, which may be an error.

    Raise `HttpRefusal` if the request is invalid or the cluster is unreachable.
    """
    console = get_console(request)
    session = request.state.session
    feed = console.feed(cluster)
    name = _validate_request(asked)
    origin = describe_origin(request)
    _check_token_limit(request, name, asked)
    if name in ("diff", "apply") and asked.get("source"):
        problem = await run_in_threadpool(find_tolerated_error, {**(asked.get("files") or {}), FILE: asked["source"]})
        if problem:
            raise HttpRefusal(
                409,
                msg("{file}:{line}: {text}", file=problem["file"], line=problem["line"], text=problem["text"]),
                problem["remedy"],
            )
    is_action = OPERATIONS[name].right != READ
    outcome = msg("no reply")
    is_refused = False
    try:
        reply = await feed.ask(
            {**asked, **console.identify(session, cluster), "origin": origin},
            ACTION_TIMEOUT_S if is_action else READ_TIMEOUT_S,
        )
        if session.memberships and reply.get("denied"):
            reply["remedy"] = _SINGLE_SIGN_ON_REMEDY
        is_refused = not reply["ok"]
        outcome = msg("accepted") if reply["ok"] else msg("refused: {error}", error=reply.get("error"))
        return reply
    except EndpointUnreachable as error:
        is_refused = isinstance(error, RequestNotSent)
        what = msg("cluster {cluster}: {what}", cluster=cluster, what=error.what)
        if is_action and not is_refused:
            what = msg("{what}; the request may have been carried out", what=what)
        raise HttpRefusal(502, what, error.remedy) from None
    finally:
        if is_action:
            details = "".join(f" {key}={clean(str(asked[key]), 100)}" for key in _JOURNALLED_FIELDS if asked.get(key))
            console.tell(
                "CONSOLE-ACTION",
                "notice",
                msg(
                    "{cluster}: {operation}{details}: {outcome}",
                    cluster=cluster,
                    operation=name,
                    details=details,
                    outcome=outcome,
                ),
                session.name,
                origin,
                {"op": name, "refused": is_refused},
            )


def _check_token_limit(request: Request, name: str, asked: Mapping[str, Any]) -> None:
    """Raise `HttpRefusal` if the request comes with a token that was created for less than this operation."""
    session = request.state.session
    right = required_right(*parse_request(dict(asked)))
    if LEVELS.index(right) > LEVELS.index(session.limit):
        what = msg(
            "token {token} has access '{limit}', which does not allow '{operation}'",
            token=request.state.token.name,
            limit=session.limit,
            operation=name,
        )
        fields = {"op": name, "refused": True}
        get_console(request).tell("CONSOLE-ACTION", "notice", what, session.name, describe_origin(request), fields)
        raise HttpRefusal(403, what, msg("create a token with access '{right}'", right=right))


def _validate_request(payload: Mapping[str, Any]) -> str:
    """Validate a request, and return the operation's name.

    An unknown field is refused: if a misspelt `group` were ignored, the request would apply to the whole cluster.
    """
    name = str(payload["op"])
    operations = api_operations()
    if name not in operations:
        raise HttpRefusal(
            404,
            msg("there is no operation {operation}", operation=name[:80]),
            msg("one of {operations}", operations=", ".join(sorted(operations))),
        )
    usage = msg(
        "{operation} takes {fields}", operation=name, fields=", ".join(operations[name].words) or msg("no fields")
    )
    for key in payload:
        if key not in ("op", "by", *operations[name].words) and (key, payload[key]) != ("follow", False):
            raise HttpRefusal(400, msg("unknown field {key!r}", key=key[:80]), usage)
    try:
        parse_request(dict(payload))
    except BadRequest as error:
        raise HttpRefusal(400, error.what, usage) from None
    return name


async def stream_events(request: Request) -> Response:
    console = get_console(request)
    session = request.state.session
    if len(console.streams.get(session.name, ())) >= MAX_STREAMS_PER_USER:
        raise HttpRefusal(
            429,
            msg(
                "{user} has {count} pages open",
                user=session.name,
                count=MAX_STREAMS_PER_USER,
            ),
            msg("close some of them"),
        )
    return StreamingResponse(
        _generate_events(console, session), media_type="text/event-stream", headers={"X-Accel-Buffering": "no"}
    )


async def _generate_events(console: ConsoleState, session: Session) -> AsyncIterator[bytes]:
    """Yield server-sent events. Nothing is queued: a slow client gets the latest state when it reads again."""
    changed = asyncio.Event()
    sent: dict[str, tuple[Any, ...]] = {}
    console.streams.setdefault(session.name, set()).add(changed)
    try:
        yield b"retry: 1000\n\n"
        await console.rights(session)
        alive_at = time.monotonic()
        while True:
            changed.clear()
            if not await console.is_valid(session):
                yield b"event: ended\ndata: {}\n\n"
                return
            for name in sent.keys() - console.feeds.keys():
                del sent[name]
                yield f"event: removed\ndata: {json.dumps({'name': name})}\n\n".encode()
            for name, feed in console.feeds.items():
                feed.note_viewer()
                rights = console.cached_rights(session, feed)
                has_no_rights = rights is not None and not rights.has_any
                state = feed, 0 if has_no_rights else feed.serial, rights
                if sent.get(name, state if has_no_rights else None) != state:
                    sent[name] = state
                    yield b"event: cluster\ndata: " + feed.to_json(rights, page_language.get()) + b"\n\n"
            if time.monotonic() >= alive_at:
                alive_at = time.monotonic() + _KEEP_ALIVE_S
                # This is an event, because the page's script cannot see an SSE comment.
                yield f'event: alive\ndata: {{"version":"{VERSION}"}}\n\n'.encode()
            with suppress(asyncio.TimeoutError):
                await asyncio.wait_for(changed.wait(), alive_at - time.monotonic())
    finally:
        console.streams[session.name].discard(changed)


async def _check_relay_token(request: Request, maker: Session) -> None:
    """Raise `HttpRefusal` unless the maker of a token may still configure the cluster, as any user of the relay can."""
    console = get_console(request)
    feed = console.feed(request.path_params["cluster"])
    rights = await console.rights_in(maker, feed)
    if rights is None:
        raise HttpRefusal(502, feed.error or msg("the coordinator does not report rights"), feed.endpoints[0].remedy)
    if not rights.configure:
        raise HttpRefusal(
            403,
            msg("{user}, who created the token, may no longer configure the cluster", user=maker.name),
            msg("create another token"),
        )


async def relay_request(request: Request) -> Response:
    """Forward another console's request to the local coordinator, and stream the lines of its reply."""
    console = get_console(request)
    payload = await read_json_body(request)
    endpoint = console.feed(request.path_params["cluster"]).endpoints[0]
    name = str(payload.get("op"))
    if not isinstance(endpoint, LocalEndpoint):
        raise HttpRefusal(
            404,
            msg("this console's host is not in that cluster"),
            msg("list the consoles on the cluster's own nodes in console.yaml"),
        )
    if name not in (*api_operations(), "watch") or "as_user" not in payload and OPERATIONS[name].right != READ:
        raise HttpRefusal(403, msg("a console may not relay {operation}", operation=name[:80]))
    maker = request.state.session
    if maker is not None:
        await _check_relay_token(request, maker)
    origin = str(payload.get("origin", ""))[:80]
    payload["origin"] = f"{origin} by way of {request.state.token.name} at {client_address(request)}"
    stack = AsyncExitStack()
    try:
        reader = await stack.enter_async_context(endpoint.open(payload))
    except EndpointUnreachable as error:
        raise HttpRefusal(502, error.what, error.remedy) from None

    async def lines() -> AsyncIterator[bytes]:
        async with stack:
            with suppress(OSError):
                while part := await reader.read(1 << 18):
                    if maker is not None and not await console.is_valid(maker):
                        return
                    yield part

    return StreamingResponse(lines(), media_type="application/x-ndjson", background=BackgroundTask(stack.aclose))

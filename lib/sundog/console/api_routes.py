"""The web API: clusters, their operations and their events. The coordinator that is asked decides on rights."""

import asyncio
import time
from contextlib import AsyncExitStack, suppress
from typing import Any, AsyncIterator, Mapping

from starlette.background import BackgroundTask
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response, StreamingResponse
from starlette.routing import Route

from sundog.config.install import FILE
from sundog.config.limits import earlier_refusal, texts
from sundog.console.builder.drafts import tolerated_error
from sundog.console.endpoints import Local, NotSent, Unreachable, within
from sundog.console.login.sessions import Session
from sundog.console.openapi import description, offered
from sundog.console.state import Console, Refusal, address_of, answered, body, console_of
from sundog.control.operations import OPERATIONS, READ, BadRequest, understood
from sundog.json_types import Answer
from sundog.text import clean
from sundog.version import VERSION

READ_WITHIN_S = 120.0
#: The slowest fence device, or a preflight on all hosts.
ACT_WITHIN_S = 900.0
MOST_STREAMS_OF_A_USER = 32
_KEEP_ALIVE_S = 5.0
#: Words that say what was asked for; others may hold a configuration.
_JOURNALLED = ("request", "group", "groups", "node", "name", "monitor", "user", "rights", "remove", "reason")


def routes() -> list[Route]:
    return [
        Route("/api/v1/openapi.json", openapi),
        Route("/api/v1/clusters", clusters),
        Route("/api/v1/clusters/{cluster}/{op}", operate, methods=["POST"]),
        Route("/api/v1/events", events),
        Route("/api/v1/relay/{cluster}", relay, methods=["POST"]),
    ]


async def openapi(request: Request) -> Response:
    return answered(description())


async def clusters(request: Request) -> Response:
    console = console_of(request)
    told = [console.feeds[name].told(one) for name, one in (await console.rights(request.state.session.user)).items()]
    return Response(b'{"ok":true,"clusters":[' + b",".join(told) + b"]}", media_type="application/json")


async def operate(request: Request) -> Response:
    named = request.path_params
    answer = await ask(request, named["cluster"], {**await body(request), "op": named["op"]})
    if answer.get("code") == "rate-limited":
        raise Refusal(429, answer["error"], answer["remedy"], fields=answer["fields"], **answer["fields"])
    return answered(answer, 200 if answer["ok"] else 403 if answer.get("denied") else 409)


async def ask(request: Request, cluster: str, asked: Mapping[str, Any]) -> Answer:
    """The cluster's answer to the request's user, which may be a refusal. Raises Refusal."""
    console = console_of(request)
    user = request.state.session.user
    token = request.state.token
    feed = console.feed(cluster)
    name = _checked(asked)
    person = request.state.session.person
    way = f"token {token.name}" if token else "console"
    origin = f"{address_of(request)} ({way}, {person})" if person else f"{address_of(request)} ({way})"
    if name in ("diff", "apply") and asked.get("source"):
        wrong = await run_in_threadpool(tolerated_error, {**(asked.get("files") or {}), FILE: asked["source"]})
        if wrong:
            raise Refusal(409, f"{wrong['file']}:{wrong['line']}: {wrong['text']}", wrong["remedy"])
    acts = OPERATIONS[name].right != READ
    outcome = "no answer"
    is_refused = False
    try:
        too_large = earlier_refusal(texts(asked["source"], asked.get("files") or {})) if name == "apply" else None
        # Only a coordinator that checks sizes itself reports the format.
        if too_large and "format" not in (await feed.ask({"op": "quorum"}, READ_WITHIN_S)).get("quorum", ()):
            outcome = f"refused: {too_large.what}"
            is_refused = True
            raise Refusal(409, too_large.what, too_large.remedy)
        answer = await feed.ask({**asked, "as_user": user, "origin": origin}, ACT_WITHIN_S if acts else READ_WITHIN_S)
        is_refused = not answer["ok"]
        outcome = "accepted" if answer["ok"] else f"refused: {answer.get('error')}"
        return answer
    except Unreachable as error:
        is_refused = isinstance(error, NotSent)
        unsure = "; the request may have been carried out" if acts and not isinstance(error, NotSent) else ""
        raise Refusal(502, f"cluster {cluster}: {error.what}{unsure}", error.remedy) from None
    finally:
        if acts:
            words = "".join(f" {key}={clean(str(asked[key]), 100)}" for key in _JOURNALLED if asked.get(key))
            console.tell(
                "CONSOLE-ACTION",
                "notice",
                f"{cluster}: {name}{words}: {outcome}",
                user,
                origin,
                {"op": name, "refused": is_refused},
            )


def _checked(asked: Mapping[str, Any]) -> str:
    """The operation's name. A misspelt word is refused: left out, `group` would mean the whole cluster."""
    name = str(asked["op"])
    known = offered()
    if name not in known:
        raise Refusal(404, f"there is no operation {name[:80]}", f"one of {', '.join(sorted(known))}")
    takes = f"{name} takes {', '.join(known[name].words) or 'no words'}"
    for key in asked:
        if key not in ("op", "by", *known[name].words) and (key, asked[key]) != ("follow", False):
            raise Refusal(400, f"unknown word {key[:80]!r}", takes)
    try:
        understood(dict(asked))
    except BadRequest as error:
        raise Refusal(400, error.what, takes) from None
    return name


async def events(request: Request) -> Response:
    console = console_of(request)
    session = request.state.session
    if len(console.streams.get(session.user, ())) >= MOST_STREAMS_OF_A_USER:
        raise Refusal(429, f"{session.user} has {MOST_STREAMS_OF_A_USER} pages open", "close some")
    return StreamingResponse(
        _events(console, session), media_type="text/event-stream", headers={"X-Accel-Buffering": "no"}
    )


async def _events(console: Console, session: Session) -> AsyncIterator[bytes]:
    """Nothing is queued: a slow reader gets the newest state when it reads again."""
    news = asyncio.Event()
    sent: dict[str, tuple[int, Any]] = {}
    console.streams.setdefault(session.user, set()).add(news)
    try:
        yield b"retry: 1000\n\n"
        await console.rights(session.user)
        alive_at = time.monotonic()
        while True:
            news.clear()
            if not console.sessions.lasts(session):
                yield b"event: ended\ndata: {}\n\n"
                return
            for name, feed in console.feeds.items():
                rights = feed.known_rights(session.user)
                lost = rights is not None and not rights.some
                state = 0 if lost else feed.serial, rights
                if sent.get(name, state if lost else None) != state:
                    sent[name] = state
                    yield b"event: cluster\ndata: " + feed.told(rights) + b"\n\n"
            if time.monotonic() >= alive_at:
                alive_at = time.monotonic() + _KEEP_ALIVE_S
                # A comment would not reach the page's script.
                yield f'event: alive\ndata: {{"version":"{VERSION}"}}\n\n'.encode()
            with suppress(asyncio.TimeoutError):
                await within(news.wait(), alive_at - time.monotonic())
    finally:
        console.streams[session.user].discard(news)


async def relay(request: Request) -> Response:
    """For another console: one request to the coordinator of this host, and the lines of its answer."""
    console = console_of(request)
    asked = await body(request)
    endpoint = console.feed(request.path_params["cluster"]).endpoints[0]
    name = str(asked.get("op"))
    if not isinstance(endpoint, Local):
        raise Refusal(404, "this console's host is not in that cluster", "name the consoles of the cluster's own hosts")
    if name not in (*offered(), "watch") or "as_user" not in asked and OPERATIONS[name].right != READ:
        raise Refusal(403, f"a console may not ask for {name[:80]} here")
    asked["origin"] = f"{asked.get('origin', '')!s:.80} by way of {request.state.token.name} at {address_of(request)}"
    stack = AsyncExitStack()
    try:
        reader = await stack.enter_async_context(endpoint.open(asked))
    except Unreachable as error:
        raise Refusal(502, error.what, error.remedy) from None

    async def lines() -> AsyncIterator[bytes]:
        async with stack:
            with suppress(OSError):
                while part := await reader.read(1 << 18):
                    yield part

    return StreamingResponse(lines(), media_type="application/x-ndjson", background=BackgroundTask(stack.aclose))

"""The route that lists the consoles on other nodes, so that a page can offer one when its own console is gone.

A console is listed only if its port accepts a connection, because most nodes run none, or one for localhost only.
"""

import asyncio
import time

from starlette.requests import Request
from starlette.responses import Response
from starlette.routing import Route

from sundog.console.cluster_feed import ClusterFeed
from sundog.console.coordinator_connections import EndpointUnreachable, LocalEndpoint
from sundog.console.request_context import get_console, json_response
from sundog.json_types import Plain

CACHE_S = 30.0
_CONNECT_TIMEOUT_S = 2.0
_REQUEST_TIMEOUT_S = 10.0


def routes() -> list[Route]:
    searches: dict[str, tuple[float, asyncio.Future[list[Plain]]]] = {}

    async def list_consoles(request: Request) -> Response:
        console = get_console(request)
        found = []
        for name, rights in (await console.rights(request.state.session)).items():
            if rights is None or not rights.has_any:
                continue
            if name not in searches or time.monotonic() > searches[name][0] + CACHE_S:
                search = find_consoles(console.feed(name), request.scope["server"][1])
                searches[name] = time.monotonic(), asyncio.ensure_future(search)
            found += await asyncio.shield(searches[name][1])
        return json_response({"ok": True, "consoles": found})

    return [Route("/api/v1/consoles", list_consoles)]


async def find_consoles(feed: ClusterFeed, port: int) -> list[Plain]:
    """Return the consoles of console.yaml, and for the local cluster those that listen on this console's port."""
    found: list[Plain] = [
        {"cluster": feed.name, "node": None, "url": endpoint.name}
        for endpoint in feed.endpoints
        if not isinstance(endpoint, LocalEndpoint)
    ]
    if not isinstance(feed.endpoints[0], LocalEndpoint) or feed.status is None:
        return found
    try:
        reply = await feed.ask({"op": "node-addresses"}, _REQUEST_TIMEOUT_S)
    except EndpointUnreachable:
        return found
    candidates = [
        (node, address)
        for node, addresses in reply.get("addresses", {}).items()
        if node != feed.status["node"]
        for address in addresses
    ]
    urls = await asyncio.gather(*(_probe(address, port) for _, address in candidates))
    return found + [{"cluster": feed.name, "node": node, "url": url} for (node, _), url in zip(candidates, urls) if url]


async def _probe(address: str, port: int) -> str | None:
    """Return the URL of a console at this address, or None if nothing listens there."""
    try:
        _, writer = await asyncio.wait_for(asyncio.open_connection(address, port), _CONNECT_TIMEOUT_S)
    except (TimeoutError, OSError):
        return None
    writer.close()
    return f"https://[{address}]:{port}" if ":" in address else f"https://{address}:{port}"

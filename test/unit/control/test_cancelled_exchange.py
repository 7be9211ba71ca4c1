"""A cancelled request to another node leaves no unhandled error, which would end the coordinator."""

import asyncio
import gc

import pytest

from sundog import peer_requests


def test_a_connection_that_fails_while_its_request_is_cancelled_is_no_unhandled_error(monkeypatch):
    async def scene():
        unhandled = []
        connecting = asyncio.Event()
        asyncio.get_running_loop().set_exception_handler(lambda loop, context: unhandled.append(context))

        async def fails_when_cancelled(*_):
            connecting.set()
            try:
                await asyncio.Event().wait()
            except asyncio.CancelledError:
                raise ConnectionResetError from None

        monkeypatch.setattr(peer_requests, "_connect_first", fails_when_cancelled)
        request = asyncio.ensure_future(peer_requests.exchange("n2", [], b"", {"op": "status"}, 30))
        await connecting.wait()
        request.cancel()
        with pytest.raises((asyncio.CancelledError, peer_requests.Unreachable)):
            await request
        del request
        await asyncio.sleep(0)
        gc.collect()
        return unhandled

    assert asyncio.run(scene()) == []

"""Connections between coordinators are used again, and one that has died costs no request."""

import asyncio
from types import SimpleNamespace

import pytest

from sundog import peer_requests
from sundog.daemon.config.bundle_store_and_transfer import BundleServer
from sundog.daemon.rpc.peer_relay import PeerRelay

KEY = bytes(range(32))


class Peer:
    """A real server and relay in front of a control socket that records its requests."""

    def __init__(self, path):
        self.path = str(path)
        self.relay = PeerRelay(self.path)
        self.idle = peer_requests.IdleConnections()
        self.received = []
        self.streams = []
        self.after_reply = None

    async def __aenter__(self):
        self.control = await asyncio.start_unix_server(self.reply, self.path)
        self.server = BundleServer(asyncio.get_running_loop(), None, KEY, SimpleNamespace(), lambda *_: None)
        self.server.requests = self.serve
        await self.server.open([("127.0.0.1", 0)])
        (listener,) = self.server._servers.values()
        self.address = listener.sockets[0].getsockname()
        return self

    async def __aexit__(self, *_):
        self.control.close()
        await self.server.close()

    async def reply(self, reader, writer):
        self.received.append(await reader.readline())
        writer.write(b'{"ok": true, "count": %d}\n' % len(self.received))
        writer.close()

    async def serve(self, stream):
        if stream not in self.streams:
            self.streams.append(stream)
        has_replied = await self.relay.serve(stream)
        return await self.after_reply() if self.after_reply else has_replied

    async def ask(self):
        return (await peer_requests.exchange("n2", [self.address], KEY, {"op": "status"}, 60, self.idle))["count"]


def run_with_peer(tmp_path, scene):
    async def main():
        async with Peer(tmp_path / "control") as peer:
            await scene(peer)

    asyncio.run(main())


def test_requests_in_a_row_share_one_handshake(tmp_path, monkeypatch):
    monkeypatch.setattr(peer_requests, "IDLE_S", 60)
    monkeypatch.setattr(peer_requests, "_NEXT_LINK_S", 60)

    async def scene(peer):
        assert [await peer.ask() for _ in range(3)] == [1, 2, 3]
        assert len(peer.streams) == 1
        assert sorted(await asyncio.gather(peer.ask(), peer.ask())) == [4, 5]
        assert len(peer.streams) == 2

    run_with_peer(tmp_path, scene)


async def close_at_once():
    return False


async def fall_silent():
    await asyncio.Event().wait()


@pytest.mark.parametrize("after_reply", [close_at_once, fall_silent])
def test_each_request_arrives_once_although_the_kept_connection_is_dead(tmp_path, after_reply):
    async def scene(peer):
        peer.after_reply = after_reply
        assert [await peer.ask() for _ in range(2)] == [1, 2]
        assert len(peer.streams) == 2

    run_with_peer(tmp_path, scene)


def test_closed_server_serves_no_kept_connection(tmp_path):
    async def scene(peer):
        await peer.ask()
        await peer.server.close()
        with pytest.raises(peer_requests.Unreachable, match="refused"):
            await peer.ask()
        assert len(peer.received) == 1

    run_with_peer(tmp_path, scene)


def test_unused_connection_is_closed(tmp_path, monkeypatch):
    monkeypatch.setattr(peer_requests, "IDLE_S", 0.05)

    async def scene(peer):
        peer.after_reply = fall_silent
        await peer.ask()
        with pytest.raises(asyncio.IncompleteReadError):
            await asyncio.wait_for(peer_requests.read(peer.streams[0]), 60)

    run_with_peer(tmp_path, scene)

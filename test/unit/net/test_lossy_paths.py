"""The users of TCP between nodes leave a path that passes small writes but no large ones, and name it."""

import asyncio
import base64
import contextlib
import os
import socket
import threading
from types import SimpleNamespace

import pytest

from sundog import peer_requests
from sundog.daemon.config.bundle_store_and_transfer import BundleServer, FetchFailed, fetch_bundle
from sundog.daemon.rpc.peer_relay import PeerRelay
from sundog.net.tcp import _path_health
from sundog.polling import wait_until
from sundog.replicad.context import ServiceSettings
from sundog.replicad.service import ReplicationService
from sundog.replication.duties import ReplicaPeer
from sundog.replication.transport.channel import ChannelBroken
from unit.ports import free_port

pytestmark = pytest.mark.slow

KEY = bytes(range(32))
LOSSY = "127.0.0.2"
GOOD = "127.0.0.1"
TIMEOUT_S = 1.5
PATIENCE_S = 60.0
LARGE = "x" * 50_000
BOTH_WAYS = pytest.mark.parametrize("direction", ["to server", "to client"])


class SmallWritesOnly:
    """A proxy from LOSSY to GOOD. In `direction`, a connection carries nothing from its first large write on."""

    def __init__(self, port, direction, largest=4000):
        self.direction = direction
        self.largest = largest
        self._server = socket.create_server((LOSSY, port))
        self._sockets = [self._server]
        threading.Thread(target=self._accept, args=(port,), daemon=True).start()

    def _accept(self, port):
        with contextlib.suppress(OSError):
            while True:
                client, _ = self._server.accept()
                server = socket.create_connection((GOOD, port))
                self._sockets += [client, server]
                for arguments in ((client, server, "to server"), (server, client, "to client")):
                    threading.Thread(target=self._forward, args=arguments, daemon=True).start()

    def _forward(self, source, target, direction):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                if direction == self.direction and len(data) > self.largest:
                    return
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)

    def close(self):
        for each in self._sockets:
            with contextlib.suppress(OSError):
                each.shutdown(socket.SHUT_RDWR)
            each.close()


@pytest.fixture
def port(monkeypatch):
    monkeypatch.setattr(_path_health, "RETEST_INTERVAL_S", 0.05)
    monkeypatch.setattr(peer_requests, "_ECHO_TIMEOUT_S", TIMEOUT_S)
    monkeypatch.setattr(peer_requests, "_NEXT_LINK_S", PATIENCE_S)
    return free_port()


@contextlib.contextmanager
def replication(tmp_path, port, addresses):
    """Yield a service that is its own peer, and a function that sends a large message there and back."""
    key_file = tmp_path / "key"
    key_file.write_bytes(base64.b64encode(KEY))
    os.chmod(key_file, 0o600)
    service = ReplicationService(None, ServiceSettings(key_file=str(key_file), idle_timeout_s=TIMEOUT_S))
    peer = ReplicaPeer("n2", addresses, port)
    idle = service._context.duties
    service._context.duties = SimpleNamespace(duties=[SimpleNamespace(peers=[peer])])
    service._report_on = lambda duty: None
    service._listener.listen_on({(GOOD, port)})

    def transfer():
        with service._context.channels.borrow(peer) as channel:
            channel.send_message({"echo-padding": LARGE})
            channel.receive_message()

    yield service, transfer
    service._context.duties = idle
    service._context.channels.close()
    service._listener.listen_on(set())


@BOTH_WAYS
def test_replication_leaves_the_link_and_reports_it_until_it_is_repaired(tmp_path, port, direction):
    with (
        contextlib.closing(SmallWritesOnly(port, direction)) as proxy,
        replication(tmp_path, port, (LOSSY, GOOD)) as (service, transfer),
    ):
        with pytest.raises(ChannelBroken, match=LOSSY):
            transfer()
        transfer()
        assert wait_until(lambda: service.build_report().lossy_addresses == (LOSSY,), PATIENCE_S, 0.05)
        proxy.direction = None
        assert wait_until(lambda: not service.build_report().lossy_addresses, PATIENCE_S, 0.05)


def test_replication_names_the_mtu_if_it_has_no_other_link(tmp_path, port):
    with (
        contextlib.closing(SmallWritesOnly(port, "to client")),
        replication(tmp_path, port, (LOSSY,)) as (service, transfer),
    ):
        with pytest.raises(ChannelBroken):
            transfer()
        assert wait_until(lambda: service.build_report().lossy_addresses, PATIENCE_S, 0.05)
        with pytest.raises(ChannelBroken, match=f"{LOSSY}.*MTU"):
            transfer()


def test_a_peer_that_is_silent_is_no_mtu_mismatch(tmp_path, port, monkeypatch):
    monkeypatch.setattr("sundog.replication.transport.handshake.HANDSHAKE_TIMEOUT_S", TIMEOUT_S)
    monkeypatch.setattr("sundog.replication.transport.handshake.CONNECT_TIMEOUT_S", TIMEOUT_S)
    with socket.create_server((LOSSY, port)), replication(tmp_path, port, (LOSSY,)) as (service, _):
        assert service._context.channels._is_lossy(LOSSY, port) is None


def test_a_link_stays_lossy_while_its_peer_cannot_be_tested():
    paths = _path_health.PathHealth()
    assert not paths.record_test(LOSSY, None)
    assert paths.record_test(LOSSY, True) and paths.record_test(LOSSY, None)
    assert paths.sort([LOSSY, GOOD]) == [GOOD, LOSSY]


@contextlib.asynccontextmanager
async def coordinator(port, bundle=None):
    async def reply(request):
        return {"ok": True, "text": request["text"]}

    relay = PeerRelay("")
    relay._forward = reply
    server = BundleServer(asyncio.get_running_loop(), None, KEY, bundle, lambda *_: None)
    server.requests = relay.serve
    await server.open([(GOOD, port)])
    await server._certificate_future()
    yield
    await server.close()


async def until(condition):
    while not condition():
        await asyncio.sleep(0.05)


def create_client(port, addresses):
    client = peer_requests.PeerClient.without_heartbeats(
        lambda: SimpleNamespace(nodes=["n1", "n2"]), "n1", KEY, message_ids=False
    )
    client._list_ports = lambda node: dict.fromkeys(addresses, port)
    return client


@BOTH_WAYS
def test_requests_leave_the_link_and_report_it_until_it_is_repaired(port, direction):
    async def scene(proxy):
        client = create_client(port, (LOSSY, GOOD))
        async with coordinator(port):
            await client.ask("n2", {"text": "small"}, PATIENCE_S)
            with pytest.raises(peer_requests.Unreachable):
                await client.ask("n2", {"text": LARGE}, TIMEOUT_S)
            assert (await client.ask("n2", {"text": LARGE}, PATIENCE_S))["text"] == LARGE
            await until(lambda: client.paths.lossy == {LOSSY})
            proxy.direction = None
            await until(lambda: not client.paths.lossy)

    with contextlib.closing(SmallWritesOnly(port, direction)) as proxy:
        asyncio.run(asyncio.wait_for(scene(proxy), PATIENCE_S))


def test_the_only_link_still_carries_small_requests_and_large_ones_name_the_mtu(port):
    async def scene():
        client = create_client(port, (LOSSY,))
        async with coordinator(port):
            with pytest.raises(peer_requests.Unreachable):
                await client.ask("n2", {"text": LARGE}, TIMEOUT_S)
            await until(lambda: client.paths.lossy)
            with pytest.raises(peer_requests.Unreachable, match=f"{LOSSY}.*MTU"):
                await client.ask("n2", {"text": LARGE}, TIMEOUT_S)
            assert await client.ask("n2", {"text": "small"}, PATIENCE_S)

    with contextlib.closing(SmallWritesOnly(port, "to server")):
        asyncio.run(asyncio.wait_for(scene(), PATIENCE_S))


def test_a_configuration_is_fetched_over_the_next_link(port, monkeypatch):
    module = "sundog.daemon.config.bundle_store_and_transfer"
    monkeypatch.setattr(f"{module}._TIMEOUT_S", TIMEOUT_S)
    monkeypatch.setattr(f"{module}.unpack_bundle", lambda packed, digest: packed)
    bundle = SimpleNamespace(digest="ab" * 32, is_large=False, packed=LARGE.encode)

    async def scene():
        async with coordinator(port, bundle):
            assert await fetch_bundle([(LOSSY, port), (GOOD, port)], KEY, bundle.digest) == LARGE.encode()
            with pytest.raises(FetchFailed, match=f"{LOSSY}: no answer"):
                await fetch_bundle([(LOSSY, port)], KEY, bundle.digest)

    with contextlib.closing(SmallWritesOnly(port, "to client")):
        asyncio.run(scene())

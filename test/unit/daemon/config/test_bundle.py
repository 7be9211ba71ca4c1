"""Transfer and storage of bundles: only a node with the cluster key gets one, and only the requested one is
accepted.
"""

import asyncio
import hmac
import os
import socket
from collections.abc import Awaitable, Callable
from typing import Any

import pytest

from sundog.config.install import install, restrict_permissions
from sundog.config.load import validate_file
from sundog.config.model import Cluster
from sundog.daemon.config.bundle_store_and_transfer import (
    Bundle,
    BundleServer,
    BundleStore,
    FetchFailed,
    fetch_bundle,
    unpack_bundle,
)
from sundog.errors import ConfigProblem
from sundog.net.tcp import node_tls
from sundog.net.tcp.certificate import create_certificate, unverified_client_context
from sundog.net.tcp.connection_limits import MAX_UNAUTHENTICATED_PER_ADDRESS
from sundog.resource import parameters

KEY = bytes(range(32))
LOGGED: list[Any] = []
ZONE = """\
cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}}
links: {lan1: {type: lan, network: 10.0.0.0/24}}
groups: {web: {nodes: [n1, n2], resources: {zone: {type: zone, zone: web1, config: keys/shop}}}}
"""
BUNDLE = Bundle("cluster: shop\n", {"zones/web1.cfg": "create -b\n"})


def make_server(tmp_path) -> BundleServer:
    shelf = BundleStore(str(tmp_path / "kept"), str(tmp_path / "etc"))
    return BundleServer(asyncio.get_running_loop(), shelf, KEY, BUNDLE, lambda *said: LOGGED.append(said))


def address_of(server):
    (listener,) = server._servers.values()
    return listener.sockets[0].getsockname()


def fetch_from_server(tmp_path, digest: str, key: bytes = KEY) -> Bundle:
    async def scene() -> Bundle:
        server = make_server(tmp_path)
        await server.open([("127.0.3.1", 0)])
        port = address_of(server)[1]
        try:
            return await fetch_bundle([("127.0.3.1", port)], key, digest)
        finally:
            await server.close()

    return asyncio.run(asyncio.wait_for(scene(), 10))


def test_bundle_digest_equals_cluster_digest():
    assert BUNDLE.digest == Cluster("shop", "", {}, {}, {}, source=BUNDLE.source, files=BUNDLE.files).digest


def test_node_fetches_requested_bundle(tmp_path):
    assert fetch_from_server(tmp_path, BUNDLE.digest) == BUNDLE


def test_client_with_different_key_gets_nothing(tmp_path):
    with pytest.raises(FetchFailed):
        fetch_from_server(tmp_path, BUNDLE.digest, bytes(32))


async def record_traffic(seat: Any, heard: bytearray, ask: Callable[[Any], Awaitable[Any]]) -> Any:
    """Run `ask` through a relay that appends all traffic to `heard`, and return its result."""

    async def carry(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        while True:
            part = await reader.read(65536)
            heard.extend(part)
            writer.write(part)
            if not part:
                writer.close()
                return

    async def between(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        there = await asyncio.open_connection(*seat)
        await asyncio.gather(carry(reader, there[1]), carry(there[0], writer), return_exceptions=True)

    relay = await asyncio.start_server(between, "127.0.3.1", 0)
    try:
        return await ask(relay.sockets[0].getsockname())
    finally:
        relay.close()


def test_eavesdropper_sees_neither_bundle_nor_digest(tmp_path):
    async def scene() -> None:
        server = make_server(tmp_path)
        heard = bytearray()
        await server.open([("127.0.3.1", 0)])
        seat = address_of(server)
        assert await record_traffic(seat, heard, lambda relay: fetch_bundle([relay], KEY, BUNDLE.digest)) == BUNDLE
        assert len(heard) > len(BUNDLE.packed())
        assert BUNDLE.packed() not in heard and bytes.fromhex(BUNDLE.digest) not in heard
        await server.close()

    asyncio.run(asyncio.wait_for(scene(), 20))


def test_man_in_the_middle_with_own_certificate_receives_no_request(tmp_path):
    async def scene() -> None:
        server = make_server(tmp_path)
        await server.open([("127.0.3.1", 0)])
        seat = address_of(server)
        own = create_certificate()
        asked = []

        async def between(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            there = await asyncio.open_connection(*seat)
            writer.write(await there[0].readexactly(32))
            there[1].write(await reader.readexactly(64))
            line = node_tls.TlsStream(*there, unverified_client_context(), server=False)
            await line.handshake()
            mine = node_tls.TlsStream(reader, writer, own.context, server=True)
            await mine.handshake()
            await mine.write(await line.readexactly(32))
            try:
                asked.append(await mine.readexactly(64))
            except (asyncio.IncompleteReadError, OSError):
                asked.append(b"")
            there[1].close()

        relay = await asyncio.start_server(between, "127.0.3.1", 0)
        with pytest.raises(FetchFailed, match="the server has a different cluster key"):
            await fetch_bundle([relay.sockets[0].getsockname()], KEY, BUNDLE.digest)
        while not asked:
            await asyncio.sleep(0.01)
        assert asked == [b""]
        relay.close()
        await server.close()

    asyncio.run(asyncio.wait_for(scene(), 20))


def test_bundle_is_neither_sent_nor_fetched_in_clear_text(tmp_path):
    digest = bytes.fromhex(BUNDLE.digest)

    async def greet_without_tls(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        writer.write(os.urandom(32) + len(BUNDLE.packed()).to_bytes(4, "big") + BUNDLE.packed())
        writer.close()

    async def scene() -> None:
        plain = await asyncio.start_server(greet_without_tls, "127.0.3.1", 0)
        with pytest.raises(FetchFailed):
            await fetch_bundle([plain.sockets[0].getsockname()], KEY, BUNDLE.digest)
        plain.close()
        server = make_server(tmp_path)
        await server.open([("127.0.3.1", 0)])
        reader, writer = await asyncio.open_connection(*address_of(server))
        challenge = await reader.readexactly(32)
        writer.write(digest + hmac.digest(KEY, b"bundle" + challenge + digest, "sha256"))
        assert await reader.read(1 << 20) == b""
        writer.close()
        await server.close()

    asyncio.run(asyncio.wait_for(scene(), 20))


def test_node_without_openssl_sends_no_configuration(tmp_path, monkeypatch):
    monkeypatch.setattr("sundog.net.tcp.certificate._OPENSSL", ("/nowhere/openssl",))
    LOGGED.clear()
    with pytest.raises(FetchFailed):
        fetch_from_server(tmp_path, BUNDLE.digest)
    assert LOGGED[0][0] == "CONFIG-NOT-SENT" and "pkg install openssl" in LOGGED[0][2]


def test_missing_bundle_is_reported(tmp_path):
    with pytest.raises(FetchFailed, match="does not have this configuration"):
        fetch_from_server(tmp_path, "00" * 32)


def test_bundle_with_wrong_digest_is_rejected():
    with pytest.raises(FetchFailed, match="not the one that was requested"):
        unpack_bundle(Bundle("cluster: bank\n").packed(), BUNDLE.digest)


def test_bundle_is_installed_privately_and_old_bundles_are_pruned(tmp_path):
    shelf = BundleStore(str(tmp_path / "kept"), str(tmp_path / "etc"))
    shelf.put(Bundle("older"))
    shelf.put(BUNDLE)
    (tmp_path / "etc").mkdir()
    shelf.install(BUNDLE)
    assert (tmp_path / "etc/cluster.yaml").read_text() == BUNDLE.source
    for path in ("etc/zones/web1.cfg", "etc/files/zones/web1.cfg"):
        assert (tmp_path / path).read_text() == "create -b\n"
    for path in ("etc/cluster.yaml", "etc/zones/web1.cfg", "etc/files/zones/web1.cfg"):
        assert (tmp_path / path).stat().st_mode & 0o777 == 0o600, "its commands may contain secrets"
    shelf.prune(keep=[BUNDLE.digest])
    assert shelf.get(BUNDLE.digest) == BUNDLE
    assert shelf.get(Bundle("older").digest) is None


def test_installed_file_does_not_overwrite_local_secret(tmp_path):
    """Any host may have a local file of the same name."""
    shelf = BundleStore(str(tmp_path / "kept"), str(tmp_path / "etc"))
    secret = tmp_path / "etc/keys/shop"
    secret.parent.mkdir(parents=True)
    secret.write_text("sesame")
    for text in ("create -b\n", "create -b\nset brand=lx\n"):
        shelf.install(Bundle(ZONE, {"keys/shop": text}))
        assert secret.read_text() == "sesame"
        assert (tmp_path / "etc/files/keys/shop").read_text() == text
        reading = validate_file(str(tmp_path / "etc/cluster.yaml"), parameters())
        assert reading.cluster.files == {"keys/shop": text}
        assert f"{secret} is a local file and is ignored: the cluster uses {tmp_path}/etc/files/keys/shop" in str(
            reading.problems[-1]
        )
    secret.unlink()
    shelf.install(Bundle(ZONE, {"keys/shop": "create\n"}))
    assert secret.read_text() == "create\n", "no local file has that name"


def test_local_directory_does_not_block_installed_file(tmp_path):
    shelf = BundleStore(str(tmp_path / "kept"), str(tmp_path / "etc"))
    (tmp_path / "etc/keys/shop").mkdir(parents=True)
    shelf.install(Bundle(ZONE, {"keys/shop": "create -b\n"}))
    assert validate_file(str(tmp_path / "etc/cluster.yaml"), parameters()).cluster.files == {"keys/shop": "create -b\n"}


def test_file_edited_in_place_is_read_and_replaced_by_next_bundle(tmp_path):
    """This also covers earlier versions, which keep a separate copy only of the files that resources read."""
    shelf = BundleStore(str(tmp_path / "kept"), str(tmp_path / "etc"))
    edited = tmp_path / "etc/keys/shop"
    shelf.install(Bundle(ZONE, {"keys/shop": "create -b\n"}))
    edited.write_text("create\n")
    mine = validate_file(str(tmp_path / "etc/cluster.yaml"), parameters()).cluster.files
    assert mine == {"keys/shop": "create\n"}
    shelf.install(Bundle(ZONE, mine))
    shelf.install(Bundle(ZONE, {"keys/shop": "create -t lx\n"}))
    assert edited.read_text() == "create -t lx\n"
    edited.unlink()
    assert (
        validate_file(str(tmp_path / "etc/cluster.yaml"), parameters()).cluster.files["keys/shop"] == "create -t lx\n"
    )


def test_world_readable_files_of_earlier_versions_become_private(tmp_path):
    shelf = BundleStore(str(tmp_path / "kept"), str(tmp_path / "etc"))
    shelf.install(BUNDLE)
    install(BUNDLE.source, BUNDLE.files, str(tmp_path / "etc/before"))
    names = ("cluster.yaml", "zones/web1.cfg", "files/zones/web1.cfg", "before/cluster.yaml", "before/zones/web1.cfg")
    files = [tmp_path / "etc" / name for name in names]
    for file in files:
        file.chmod(0o644)
    restrict_permissions(shelf.etc, BUNDLE.files)
    assert {file.stat().st_mode & 0o777 for file in files} == {0o600}


def test_prune_ignores_errors(tmp_path):
    shelf = BundleStore(str(tmp_path / "kept"), str(tmp_path / "etc"))
    shelf.prune(keep=[])
    shelf.put(Bundle("older"))
    (tmp_path / "kept/a").mkdir()
    shelf.prune(keep=[])


def test_server_listens_on_address_that_becomes_available_later(tmp_path, monkeypatch):
    monkeypatch.setattr("sundog.daemon.config.bundle_store_and_transfer._BIND_RETRY_S", 0.02)

    async def scene() -> None:
        server = make_server(tmp_path)
        with socket.create_server(("127.0.3.2", 0)) as other:
            seat = other.getsockname()
            await server.open([seat, ("127.0.3.3", seat[1])])
            assert await fetch_bundle([("127.0.3.3", seat[1])], KEY, BUNDLE.digest) == BUNDLE
        await wait_until_fetched(seat)
        await server.close()

    asyncio.run(asyncio.wait_for(scene(), 20))


def test_closed_server_stops_retrying_addresses(tmp_path):
    async def scene() -> None:
        server = make_server(tmp_path)
        with socket.create_server(("127.0.3.2", 0)) as other:
            before = asyncio.all_tasks()
            await server.open([other.getsockname()])
            waiting = asyncio.all_tasks() - before
            assert waiting
            await server.close()
            await asyncio.wait(waiting, timeout=10)
            assert asyncio.all_tasks() == before

    asyncio.run(asyncio.wait_for(scene(), 20))


async def wait_until_fetched(seat) -> None:
    while True:
        try:
            assert await fetch_bundle([seat], KEY, BUNDLE.digest) == BUNDLE
            return
        except FetchFailed:
            await asyncio.sleep(0.01)


@pytest.mark.parametrize("name", ["../key", "/etc/passwd", "zones/../../x", ""])
def test_file_name_cannot_escape_directory(tmp_path, name):
    (tmp_path / "etc").mkdir()
    with pytest.raises(ConfigProblem, match="not a path inside"):
        BundleStore(str(tmp_path / "kept"), str(tmp_path / "etc")).install(Bundle("x", {name: "text"}))


def test_unauthenticated_connections_are_limited(tmp_path):
    async def scene() -> None:
        server = make_server(tmp_path)
        await server.open([("127.0.3.1", 0)])
        seat = address_of(server)
        strangers = [await asyncio.open_connection(*seat) for _ in range(MAX_UNAUTHENTICATED_PER_ADDRESS)]
        for reader, _ in strangers:
            assert len(await reader.readexactly(32)) == 32
        with pytest.raises(FetchFailed):
            await fetch_bundle([seat], KEY, BUNDLE.digest)
        strangers.pop()[1].close()
        await wait_until_fetched(seat)
        for _, writer in strangers:
            writer.close()
        await server.close()

    asyncio.run(asyncio.wait_for(scene(), 20))

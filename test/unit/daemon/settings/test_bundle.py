"""Transfer and storage of bundles: only a node with the cluster key gets one, and only the requested one is
accepted.
"""

import asyncio
import hmac
import os
import socket
from typing import Any, Awaitable, Callable

import pytest

from sundog.config.install import install, restrict_permissions
from sundog.config.load import validate_file
from sundog.config.model import Cluster
from sundog.daemon.settings.bundle import Bundle, BundleServer, BundleStore, FetchFailed, fetch_bundle, unpack_bundle
from sundog.errors import ConfigProblem
from sundog.link.tcp import sealed
from sundog.link.tcp.certificate import create_certificate, unverified_client_context
from sundog.link.tcp.connections import MAX_UNAUTHENTICATED_PER_ADDRESS
from sundog.resource import parameters

KEY = bytes(range(32))
TOLD: list[Any] = []
ZONE = """\
cluster: shop
nodes: {n1: {addresses: [10.0.0.1]}, n2: {addresses: [10.0.0.2]}}
links: {lan1: {type: lan, network: 10.0.0.0/24}}
groups: {web: {nodes: [n1, n2], resources: {zone: {type: zone, zone: web1, config: keys/shop}}}}
"""
OURS = Bundle("cluster: shop\n", {"zones/web1.cfg": "create -b\n"})


def serving(tmp_path) -> BundleServer:
    shelf = BundleStore(str(tmp_path / "kept"), str(tmp_path / "etc"))
    return BundleServer(asyncio.get_running_loop(), shelf, KEY, OURS, lambda *said: TOLD.append(said))


def seat_of(server):
    (listener,) = server._servers.values()
    return listener.sockets[0].getsockname()


def fetched(tmp_path, digest: str, key: bytes = KEY) -> Bundle:
    async def scene() -> Bundle:
        server = serving(tmp_path)
        await server.open([("127.0.3.1", 0)])
        port = seat_of(server)[1]
        try:
            return await fetch_bundle([("127.0.3.1", port)], key, digest)
        finally:
            await server.close()

    return asyncio.run(asyncio.wait_for(scene(), 10))


def test_the_digest_is_the_one_that_the_ledger_names():
    assert OURS.digest == Cluster("shop", "", {}, {}, {}, source=OURS.source, files=OURS.files).digest


def test_a_node_gets_what_it_asks_for(tmp_path):
    assert fetched(tmp_path, OURS.digest) == OURS


def test_who_has_another_key_gets_nothing(tmp_path):
    with pytest.raises(FetchFailed):
        fetched(tmp_path, OURS.digest, bytes(32))


async def read_along(seat: Any, heard: bytearray, ask: Callable[[Any], Awaitable[Any]]) -> Any:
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


def test_who_reads_along_learns_nothing_of_the_configuration(tmp_path):
    async def scene() -> None:
        server = serving(tmp_path)
        heard = bytearray()
        await server.open([("127.0.3.1", 0)])
        seat = seat_of(server)
        assert await read_along(seat, heard, lambda relay: fetch_bundle([relay], KEY, OURS.digest)) == OURS
        assert len(heard) > len(OURS.packed())
        assert OURS.packed() not in heard and bytes.fromhex(OURS.digest) not in heard
        await server.close()

    asyncio.run(asyncio.wait_for(scene(), 20))


def test_who_stands_in_between_with_a_certificate_of_his_own_is_told_nothing(tmp_path):
    async def scene() -> None:
        server = serving(tmp_path)
        await server.open([("127.0.3.1", 0)])
        seat = seat_of(server)
        own = create_certificate()
        asked = []

        async def between(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
            there = await asyncio.open_connection(*seat)
            writer.write(await there[0].readexactly(32))
            there[1].write(await reader.readexactly(64))
            line = sealed.TlsStream(*there, unverified_client_context(), server=False)
            await line.handshake()
            mine = sealed.TlsStream(reader, writer, own.context, server=True)
            await mine.handshake()
            await mine.write(await line.readexactly(32))
            try:
                asked.append(await mine.readexactly(64))
            except (asyncio.IncompleteReadError, OSError):
                asked.append(b"")
            there[1].close()

        relay = await asyncio.start_server(between, "127.0.3.1", 0)
        with pytest.raises(FetchFailed, match="the server has a different cluster key"):
            await fetch_bundle([relay.sockets[0].getsockname()], KEY, OURS.digest)
        while not asked:
            await asyncio.sleep(0.01)
        assert asked == [b""]
        relay.close()
        await server.close()

    asyncio.run(asyncio.wait_for(scene(), 20))


def first_proof(challenge: bytes, digest: bytes) -> bytes:
    """Compute the proof of the key as the first release does."""
    return hmac.digest(KEY, b"bundle" + challenge + digest, "sha256")


def test_nodes_of_the_first_release_give_and_take_as_ever(tmp_path):
    digest = bytes.fromhex(OURS.digest)

    async def give(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        challenge = os.urandom(32)
        writer.write(challenge)
        assert await reader.readexactly(64) == digest + first_proof(challenge, digest)
        writer.write(len(OURS.packed()).to_bytes(4, "big") + OURS.packed())
        writer.close()

    async def scene() -> None:
        old = await asyncio.start_server(give, "127.0.3.1", 0)
        assert await fetch_bundle([old.sockets[0].getsockname()], KEY, OURS.digest) == OURS
        old.close()
        server = serving(tmp_path)
        await server.open([("127.0.3.1", 0)])
        reader, writer = await asyncio.open_connection(*seat_of(server))
        challenge = await reader.readexactly(32)
        writer.write(digest + first_proof(challenge, digest))
        assert (await reader.read(1 << 20))[4:] == OURS.packed()
        writer.close()
        await server.close()

    asyncio.run(asyncio.wait_for(scene(), 20))


def test_a_host_without_openssl_says_that_others_can_read_along(tmp_path, monkeypatch):
    monkeypatch.setattr("sundog.link.tcp.certificate._OPENSSL", ("/nowhere/openssl",))
    TOLD.clear()
    assert fetched(tmp_path, OURS.digest) == OURS
    assert TOLD[0][0] == "CONFIG-IN-CLEAR" and "pkg install openssl" in TOLD[0][2]


def test_what_is_not_there_is_said_to_be_not_there(tmp_path):
    with pytest.raises(FetchFailed, match="does not have this configuration"):
        fetched(tmp_path, "00" * 32)


def test_another_bundle_than_asked_for_is_not_taken():
    with pytest.raises(FetchFailed, match="not the one that was requested"):
        unpack_bundle(Bundle("cluster: bank\n").packed(), OURS.digest)


def test_an_installed_bundle_is_where_everybody_looks_for_it(tmp_path):
    shelf = BundleStore(str(tmp_path / "kept"), str(tmp_path / "etc"))
    shelf.put(Bundle("older"))
    shelf.put(OURS)
    (tmp_path / "etc").mkdir()
    shelf.install(OURS)
    assert (tmp_path / "etc/cluster.yaml").read_text() == OURS.source
    for path in ("etc/zones/web1.cfg", "etc/files/zones/web1.cfg"):
        assert (tmp_path / path).read_text() == "create -b\n"
    for path in ("etc/cluster.yaml", "etc/zones/web1.cfg", "etc/files/zones/web1.cfg"):
        assert (tmp_path / path).stat().st_mode & 0o777 == 0o600, "its commands may contain secrets"
    shelf.prune(keep=[OURS.digest])
    assert shelf.get(OURS.digest) == OURS
    assert shelf.get(Bundle("older").digest) is None


def test_what_travels_takes_the_place_of_no_secret(tmp_path):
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


def test_nor_is_a_folder_in_the_way_of_what_travels(tmp_path):
    shelf = BundleStore(str(tmp_path / "kept"), str(tmp_path / "etc"))
    (tmp_path / "etc/keys/shop").mkdir(parents=True)
    shelf.install(Bundle(ZONE, {"keys/shop": "create -b\n"}))
    assert validate_file(str(tmp_path / "etc/cluster.yaml"), parameters()).cluster.files == {"keys/shop": "create -b\n"}


def test_a_file_that_was_edited_in_its_place_counts_and_is_replaced_when_the_next_travels(tmp_path):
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


def test_what_earlier_versions_let_everybody_read_is_closed(tmp_path):
    shelf = BundleStore(str(tmp_path / "kept"), str(tmp_path / "etc"))
    shelf.install(OURS)
    install(OURS.source, OURS.files, str(tmp_path / "etc/before"))
    names = ("cluster.yaml", "zones/web1.cfg", "files/zones/web1.cfg", "before/cluster.yaml", "before/zones/web1.cfg")
    files = [tmp_path / "etc" / name for name in names]
    for file in files:
        file.chmod(0o644)
    restrict_permissions(shelf.etc, OURS.files)
    assert {file.stat().st_mode & 0o777 for file in files} == {0o600}


def test_a_shelf_that_cannot_be_cleared_stands_in_nobodys_way(tmp_path):
    shelf = BundleStore(str(tmp_path / "kept"), str(tmp_path / "etc"))
    shelf.prune(keep=[])
    shelf.put(Bundle("older"))
    (tmp_path / "kept/a").mkdir()
    shelf.prune(keep=[])


def test_an_address_that_comes_later_is_listened_on(tmp_path, monkeypatch):
    monkeypatch.setattr("sundog.daemon.settings.bundle._BIND_RETRY_S", 0.02)

    async def scene() -> None:
        server = serving(tmp_path)
        with socket.create_server(("127.0.3.2", 0)) as other:
            seat = other.getsockname()
            await server.open([seat, ("127.0.3.3", seat[1])])
            assert await fetch_bundle([("127.0.3.3", seat[1])], KEY, OURS.digest) == OURS
        await until_fetched(seat)
        await server.close()

    asyncio.run(asyncio.wait_for(scene(), 20))


def test_a_server_that_is_closed_waits_for_no_address(tmp_path):
    async def scene() -> None:
        server = serving(tmp_path)
        with socket.create_server(("127.0.3.2", 0)) as other:
            before = asyncio.all_tasks()
            await server.open([other.getsockname()])
            waiting = asyncio.all_tasks() - before
            assert waiting
            await server.close()
            await asyncio.wait(waiting, timeout=10)
            assert asyncio.all_tasks() == before

    asyncio.run(asyncio.wait_for(scene(), 20))


async def until_fetched(seat) -> None:
    while True:
        try:
            assert await fetch_bundle([seat], KEY, OURS.digest) == OURS
            return
        except FetchFailed:
            await asyncio.sleep(0.01)


@pytest.mark.parametrize("name", ["../key", "/etc/passwd", "zones/../../x", ""])
def test_a_file_name_cannot_lead_out_of_the_directory(tmp_path, name):
    (tmp_path / "etc").mkdir()
    with pytest.raises(ConfigProblem, match="not a path inside"):
        BundleStore(str(tmp_path / "kept"), str(tmp_path / "etc")).install(Bundle("x", {name: "text"}))


def test_who_proves_nothing_takes_no_more_than_some_connections(tmp_path):
    async def scene() -> None:
        server = serving(tmp_path)
        await server.open([("127.0.3.1", 0)])
        seat = seat_of(server)
        strangers = [await asyncio.open_connection(*seat) for _ in range(MAX_UNAUTHENTICATED_PER_ADDRESS)]
        for reader, _ in strangers:
            assert len(await reader.readexactly(32)) == 32
        with pytest.raises(FetchFailed):
            await fetch_bundle([seat], KEY, OURS.digest)
        strangers.pop()[1].close()
        await until_fetched(seat)
        for _, writer in strangers:
            writer.close()
        await server.close()

    asyncio.run(asyncio.wait_for(scene(), 20))

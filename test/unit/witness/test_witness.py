"""A witness and its nodes, over real sockets and files: what is stored, what is refused, and the messages on both
sides.
"""

import shutil
import socket
import struct
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from sundog.config.witness_config import WitnessConfig
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import Ledger
from sundog.core.messages.frames import Block
from sundog.errors import ConfigProblem, SundogError
from sundog.net.codec import pack
from sundog.net.key_files import derive_witness_key
from sundog.net.tcp import witness_handshake
from sundog.quorum import witness_messages
from sundog.quorum.device import QuorumDeviceFailed, QuorumDeviceRefused
from sundog.quorum.witness_client import WitnessClient
from sundog.witness.main import build_parser
from sundog.witness.server import WitnessServer
from unit.ports import free_port
from unit.witness.witness_site import KEY, Site


@pytest.fixture
def site(tmp_path: Path) -> Iterator[Site]:
    site = Site(tmp_path)
    site.start()
    yield site
    site.end()


def block(writer: str, counter: int) -> Block:
    return Block(writer, (counter, writer), (counter, writer), Ledger(), 1, counter)


def exchange_with_retry(node: WitnessClient, one: Block) -> tuple[Block, ...]:
    """Retry as the daemon does, until the delay after a failure has passed."""
    end = time.monotonic() + 20
    while True:
        try:
            return node.exchange(one)
        except QuorumDeviceFailed:
            assert time.monotonic() < end


def test_idle_connections_do_not_lock_out_a_node_that_has_authenticated(site: Site) -> None:
    site.node("n1").exchange(block("n1", 1))
    with ExitStack() as stack:
        for number in range(80):
            source = (f"127.0.9.{number + 1}", 0)
            idle = stack.enter_context(socket.create_connection(("127.0.0.1", site.port), 20, source))
        with suppress(ConnectionResetError):
            assert idle.recv(1) == b"", "the witness is full"
        assert site.node("n2").exchange(block("n2", 1)) == (block("n1", 1), block("n2", 1))


def test_each_node_reads_what_every_node_wrote_last(site: Site) -> None:
    one = site.node("n1")
    two = site.node("n2")
    assert one.exchange(block("n1", 1)) == (block("n1", 1),)
    assert two.exchange(block("n2", 1)) == (block("n1", 1), block("n2", 1))
    assert one.exchange(block("n1", 2)) == (block("n1", 2), block("n2", 1))
    assert two.exchange(None) == (block("n1", 2), block("n2", 1))


class RecordingSocket:
    """Wraps a socket, and records the timeout of each send."""

    def __init__(self, sock: socket.socket) -> None:
        self.sock = sock
        self.patience_s: list[float | None] = []

    def sendall(self, raw: bytes) -> None:
        self.patience_s.append(self.sock.gettimeout())
        self.sock.sendall(raw)

    def __getattr__(self, name: str) -> Any:
        return getattr(self.sock, name)


def test_each_request_gets_its_own_full_timeout(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    made: list[RecordingSocket] = []
    real = socket.create_connection

    def connect(*where: Any, **more: Any) -> RecordingSocket:
        made.append(RecordingSocket(real(*where, **more)))
        made[0].settimeout(0.001)
        return made[0]

    monkeypatch.setattr(socket, "create_connection", connect)
    node = site.node("n1")
    node.exchange(block("n1", 1))
    made[0].settimeout(0.001)
    node.exchange(block("n1", 2))
    assert len(made) == 1 and len(made[0].patience_s) == 4
    assert all(patience_s is not None and 1 < patience_s <= 10 for patience_s in made[0].patience_s)


def test_two_clusters_of_one_witness_do_not_see_each_other(site: Site) -> None:
    site.stop()
    site.serve("bank", bytes(32))
    site.start()
    site.node("n1").exchange(block("n1", 1))
    assert site.node("n1", "bank", bytes(32)).exchange(block("n1", 7)) == (block("n1", 7),)


def test_restarted_witness_keeps_its_blocks_and_its_store_id(site: Site) -> None:
    one = site.node("n1")
    one.exchange(block("n1", 1))
    life = one.store_id
    site.stop()
    with pytest.raises(QuorumDeviceFailed, match="sundogd --witness"):
        one.exchange(block("n1", 2))
    site.start()
    assert exchange_with_retry(one, block("n1", 3)) == (block("n1", 3),)
    assert site.node("n2").exchange(None) == (block("n1", 3),)
    assert one.store_id == life


def test_witness_with_an_emptied_directory_has_a_new_store_id(site: Site) -> None:
    one = site.node("n1")
    one.exchange(block("n1", 1))
    life = one.store_id
    site.stop()
    shutil.rmtree(site.store / "shop")
    site.start()
    assert exchange_with_retry(one, block("n1", 2)) == (block("n1", 2),)
    assert one.store_id not in ("", life)


def test_restored_older_files_are_detected_by_a_node_that_saw_later_writes(site: Site, tmp_path: Path) -> None:
    one = site.node("n1")
    one.exchange(block("n1", 1))
    site.stop()
    shutil.copytree(site.store, tmp_path / "backup")
    site.start()
    for counter in (2, 3, 4):
        exchange_with_retry(one, block("n1", counter))
    site.stop()
    shutil.rmtree(site.store)
    shutil.copytree(tmp_path / "backup", site.store)
    site.start()
    with pytest.raises(QuorumDeviceRefused, match="rolled back.*remove the subdirectory of shop"):
        exchange_with_retry(one, block("n1", 5))
    assert any("lost or restored from a backup" in line for line in site.said)


def test_another_key_is_refused_on_both_sides(site: Site) -> None:
    with pytest.raises(QuorumDeviceRefused, match="another key.*same key file.*clusters.shop"):
        site.node("n1", key=bytes(32)).exchange(block("n1", 1))
    said = wait_for_log(site, "another key")
    assert "cluster shop" in said and "n1" in said


def wait_for_log(site: Site, what: str) -> str:
    end = time.monotonic() + 10
    while not any(what in line for line in site.said):
        assert time.monotonic() < end, site.said
        time.sleep(0.01)
    return next(line for line in site.said if what in line)


def test_node_without_the_key_is_refused_even_if_it_does_not_verify_the_witness(site: Site) -> None:
    said = witness_handshake.build_hello("shop")
    with socket.create_connection(("127.0.0.1", site.port), timeout=10) as sock:
        sock.sendall(said)
        assert receive(sock)[:1] == witness_handshake.PROOF
        sock.sendall(witness_handshake.prefix_length(witness_handshake.PROOF + bytes(32) + b"n1"))
        refused = receive(sock)
    assert refused[:1] == witness_handshake.REFUSAL and b"same key file" in refused


def receive(sock: socket.socket) -> bytes:
    size = witness_handshake.LENGTH.unpack(sock.recv(4, socket.MSG_WAITALL))[0]
    return sock.recv(size, socket.MSG_WAITALL)


def test_unknown_cluster_is_refused_with_a_remedy(site: Site) -> None:
    with pytest.raises(QuorumDeviceRefused, match="does not serve that cluster; add it to clusters"):
        site.node("n1", "bank").exchange(block("n1", 1))
    assert "does not serve" in wait_for_log(site, "does not serve")


def test_node_that_keeps_retrying_is_served_once_the_error_is_fixed(site: Site) -> None:
    node = site.node("n1", "bank", bytes(32))
    with pytest.raises(QuorumDeviceRefused):
        node.exchange(block("n1", 1))
    site.stop()
    site.serve("bank", bytes(32))
    site.start()
    end = time.monotonic() + 20
    while True:
        try:
            assert node.exchange(block("n1", 1)) == (block("n1", 1),)
            return
        except (QuorumDeviceRefused, QuorumDeviceFailed) as error:
            assert time.monotonic() < end, error


def test_newer_protocol_is_refused_with_a_remedy(site: Site) -> None:
    newer = bytearray(witness_handshake.build_hello("shop"))
    newer[7] = 2
    with socket.create_connection(("127.0.0.1", site.port), timeout=10) as sock:
        sock.sendall(newer)
        assert b"speaks version 1, the node version 2; install" in receive(sock)


def test_recorded_messages_cannot_be_replayed(site: Site) -> None:
    said = witness_handshake.build_hello("shop")
    with socket.create_connection(("127.0.0.1", site.port), timeout=10) as sock:
        sock.sendall(said)
        challenged = receive(sock)
        answered = witness_handshake.build_response(KEY, said, challenged, "n1")
        to_witness, to_node = witness_handshake.create_signers(KEY, said, challenged, "n1")
        request = to_witness.seal(witness_messages.encode_request(0, pack(block("n1", 9))))
        sock.sendall(witness_handshake.prefix_length(answered) + witness_handshake.prefix_length(request))
        assert b"n1" in to_node.open(receive(sock))
        sock.sendall(witness_handshake.prefix_length(request))  # replay the request
        assert sock.recv(1) == b""
    with socket.create_connection(("127.0.0.1", site.port), timeout=10) as sock:
        sock.sendall(said)
        assert receive(sock) != challenged
        sock.sendall(witness_handshake.prefix_length(answered) + witness_handshake.prefix_length(request))
        assert receive(sock)[:1] == witness_handshake.REFUSAL


def test_newer_connection_of_a_node_closes_the_older(site: Site) -> None:
    old = site.node("n1")
    new = site.node("n1")
    old.exchange(block("n1", 1))
    new.exchange(block("n1", 2))
    with pytest.raises(SundogError):
        old.exchange(block("n1", 1))
    assert new.exchange(None) == (block("n1", 2),)


@settings(max_examples=40, deadline=None, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(noise=st.binary(max_size=300), head=st.sampled_from([b"", b"hello", b"proven"]))
def test_garbage_on_the_port_does_no_harm(site: Site, noise: bytes, head: bytes) -> None:
    with socket.create_connection(("127.0.0.1", site.port), timeout=10) as sock:
        if head:
            said = witness_handshake.build_hello("shop")
            sock.sendall(said)
            challenged = receive(sock)
            if head == b"proven":
                sock.sendall(
                    witness_handshake.prefix_length(witness_handshake.build_response(KEY, said, challenged, "n9"))
                )
        sock.sendall(noise)
    assert block("n1", 1) in site.node("n1").exchange(block("n1", 1))
    assert not any("Traceback" in line for line in site.said)


def test_a_message_that_claims_to_be_huge_is_not_waited_for(site: Site) -> None:
    with socket.create_connection(("127.0.0.1", site.port), timeout=10) as sock:
        sock.sendall(witness_handshake.build_hello("shop"))
        receive(sock)
        sock.sendall(struct.pack(">I", 0x7FFFFFFF))
        assert sock.recv(1) == b""


def test_incomplete_reply_is_refused() -> None:
    reply = witness_messages.encode_reply(witness_messages.WitnessState("0123456789abcdef", 7, {"n1": b"a vote"}))
    for damaged in (*(reply[:length] for length in range(len(reply))), reply + b"x"):
        with pytest.raises(witness_handshake.AuthenticationFailed):
            witness_messages.decode_reply(damaged)


@given(st.binary(max_size=200))
def test_noise_in_place_of_a_reply_raises_no_other_error(noise: bytes) -> None:
    try:
        witness_messages.decode_reply(noise)
    except witness_handshake.AuthenticationFailed:
        pass


@given(st.dictionaries(st.from_regex(r"[a-z][a-z0-9]{0,8}", fullmatch=True), st.binary(max_size=40), max_size=5))
def test_reply_survives_encoding_and_decoding(blocks) -> None:
    kept = witness_messages.WitnessState("0123456789abcdef", 7, blocks)
    assert witness_messages.decode_reply(witness_messages.encode_reply(kept)) == kept


def test_damaged_files_of_one_cluster_leave_the_others_served(site: Site) -> None:
    site.node("n1").exchange(block("n1", 1))
    site.stop()
    (site.store / "shop" / "n1.block").write_bytes(b"y" * 200)
    site.serve("bank", bytes(32))
    site.start()
    assert site.node("n1", "bank", bytes(32)).exchange(block("n1", 7)) == (block("n1", 7),)
    with pytest.raises(QuorumDeviceRefused, match="cannot use its files for that cluster"):
        site.node("n1").exchange(block("n1", 2))
    assert any("cluster shop is not served: " in line and "remove" in line for line in site.said)


def test_directory_that_cannot_be_opened_is_retried_and_other_clusters_are_served(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sundog.witness.server._REOPEN_INTERVAL_S", 0.05)
    site.stop()
    site.serve("bank", bytes(32))
    (site.store / "bank").write_text("in the way")
    site.start()
    assert site.node("n1").exchange(block("n1", 1)) == (block("n1", 1),)
    with pytest.raises(QuorumDeviceRefused, match="cannot use its files for that cluster"):
        site.node("n1", "bank", bytes(32)).exchange(block("n1", 7))
    assert f"{site.store}/bank: " in wait_for_log(site, "cluster bank is not served: ")
    (site.store / "bank").unlink()
    wait_for_log(site, "cluster bank is served: store ID ")
    assert site.node("n1", "bank", bytes(32)).exchange(block("n1", 7)) == (block("n1", 7),)


def test_a_key_that_cannot_be_used_leaves_the_other_clusters_served(site: Site) -> None:
    site.stop()
    site.serve("bank", bytes(32))
    (site.folder / "shop.key").chmod(0o644)
    site.start()
    assert site.node("n1", "bank", bytes(32)).exchange(block("n1", 7)) == (block("n1", 7),)
    with pytest.raises(QuorumDeviceRefused, match="cannot use its files for that cluster"):
        site.node("n1").exchange(block("n1", 2))
    said = wait_for_log(site, "cluster shop is not served: ")
    assert f"chmod 600 {site.folder}/shop.key" in said and said.endswith("then start the witness again")


def test_a_witness_without_any_key_that_can_be_used_does_not_start(site: Site) -> None:
    site.stop()
    (site.folder / "shop.key").unlink()
    with pytest.raises(ConfigProblem, match="no cluster has a key .*sundogd --witness --check"):
        WitnessServer(WitnessConfig("127.0.0.1", site.port, str(site.store), site.key_files), site.said.append)
    assert f"key file {site.folder}/shop.key" in site.said[-1]


WITNESS = """
listen: 127.0.0.1:{port}
directory: {site.store}
clusters:
  shop: {{key_file: {site.folder}/shop.key}}
"""


def test_two_witnesses_do_not_serve_one_directory(site: Site) -> None:
    port = free_port()
    file = site.folder / "witness.yaml"
    file.write_text(WITNESS.format(port=port, site=site))
    second = [sys.executable, "-m", "sundog.daemon.start", "--witness", "--config", str(file)]
    refused = subprocess.run(second, stderr=subprocess.PIPE, text=True, timeout=30, check=False)
    assert refused.returncode == 96
    assert (
        f"another witness serves {site.store}; stop it, or give each witness.yaml its own directory" in refused.stderr
    )
    assert site.node("n1").exchange(block("n1", 1)) == (block("n1", 1),)
    site.stop()
    with subprocess.Popen(second, stderr=subprocess.PIPE, text=True) as process:
        assert process.stderr is not None and "witness of shop" in process.stderr.readline()
        process.terminate()
        assert process.wait(20) == 0


def test_file_in_place_of_the_directory_gives_the_retry_exit_status(tmp_path: Path) -> None:
    site = Site(tmp_path)
    site.store.write_text("in the way")
    file = tmp_path / "witness.yaml"
    file.write_text(WITNESS.format(port=3122, site=site))
    done = subprocess.run(
        [sys.executable, "-m", "sundog.daemon.start", "--witness", "--config", str(file)],
        stderr=subprocess.PIPE,
        text=True,
        timeout=30,
        check=False,
    )
    assert (
        done.returncode == 1
        and f"{site.store}: File exists; check its type and owner with 'ls -ld {site.store}" in done.stderr
    )


def test_help_explains_the_exit_statuses() -> None:
    text = build_parser().format_help()
    assert "exit status: 0 " in text and "96 the file or a key is invalid" in text and "--check" in text


def test_a_timeout_after_the_handshake_suggests_the_mtu(site: Site, monkeypatch: pytest.MonkeyPatch) -> None:
    node = site.node("n1")
    connect = node._connect

    def connect_and_lose_the_request(deadline: float) -> None:
        connect(deadline)
        monkeypatch.setattr(node, "_send", lambda raw, deadline: None)
        monkeypatch.setattr(node, "_receive", lambda _, receive=node._receive: receive(time.monotonic() + 0.05))

    monkeypatch.setattr(node, "_connect", connect_and_lose_the_request)
    with pytest.raises(QuorumDeviceFailed, match="MTU"):
        node.exchange(block("n1", 1))


@pytest.mark.parametrize("ledger_format, is_readable", [(formats.EIGHTH, True), (formats.NEWEST, False)])
def test_witness_with_its_own_key_cannot_read_the_blocks(tmp_path: Path, ledger_format: int, is_readable: bool) -> None:
    site = Site(tmp_path)
    site.serve("shop", derive_witness_key(KEY, ""))
    site.start()
    try:
        written = Block("n1", ledger=Ledger(format=ledger_format, config_digest="customer 4711"))
        site.node("n1").exchange(written)
        follower = site.node("n2")
        assert follower.exchange(None) == (written,)
        without_ledger = Block("n2", (1, "customer 4711"))
        assert follower.exchange(without_ledger) == (written, without_ledger)
    finally:
        site.end()
    stored = b"".join(path.read_bytes() for path in site.store.rglob("*") if path.is_file())
    assert (b"customer 4711" in stored) == is_readable

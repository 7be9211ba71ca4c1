"""The exchange with real ZooKeeper servers: compare-and-set, a killed server, an expired session, a foreign path."""

import ssl
import subprocess
import time
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path

import pytest

from sundog.backup import clear_quorum_devices
from sundog.config.model import Cluster, ZooKeeperHolder
from sundog.core.ledger import formats
from sundog.core.ledger.ledger import GroupEntry, Ledger
from sundog.core.messages.frames import Block
from sundog.quorum.device import QuorumDeviceFailed, QuorumDeviceRefused
from sundog.quorum.zookeeper import ZooKeeperClient, drop_old_ledgers
from unit.quorum.zookeeper_servers import Relay, Servers, installed

pytestmark = [
    pytest.mark.full,
    pytest.mark.slow,
    pytest.mark.xdist_group("zookeeper"),
    pytest.mark.skipif(not installed(), reason="Debian's zookeeper is not installed (bin/bootstrap test)"),
]
KEY = bytes(range(32))


@pytest.fixture(scope="module")
def ensemble(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Servers]:
    servers = Servers(tmp_path_factory.mktemp("zookeeper"), 3)
    try:
        servers.start()
        servers.until_serving()
        yield servers
    finally:
        servers.end()


@pytest.fixture
def nodes(ensemble: Servers, request: pytest.FixtureRequest) -> Iterator["Nodes"]:
    nodes = Nodes(ensemble, "/" + request.node.name[:40].replace("[", "-").replace("]", ""))
    yield nodes
    for node in nodes.made:
        node.close()


class Nodes:
    def __init__(self, ensemble: Servers, path: str) -> None:
        self.holder = ZooKeeperHolder("zookeeper", ensemble.names, path)
        self.made: list[ZooKeeperClient] = []

    def node(self, cluster: str = "shop", key: bytes = KEY, **other: object) -> ZooKeeperClient:
        self.made.append(ZooKeeperClient(replace(self.holder, **other), cluster, key, 10.0))  # type: ignore[arg-type]
        return self.made[-1]


def block(writer: str, counter: int) -> Block:
    return Block(writer, (counter, writer), (counter, writer), Ledger(version=counter), counter, counter)


def exchange_with_retries(node: ZooKeeperClient, one: Block) -> tuple[Block, ...]:
    end = time.monotonic() + 60
    while True:
        try:
            return node.exchange(one)
        except QuorumDeviceFailed as error:
            assert time.monotonic() < end, error


def test_each_node_reads_what_every_node_wrote_last(nodes: Nodes) -> None:
    one = nodes.node()
    two = nodes.node()
    assert one.exchange(block("n1", 1)) == (block("n1", 1),)
    assert two.exchange(block("n2", 2)) == (replace(block("n1", 1), ledger=None), block("n2", 2))
    assert one.exchange(block("n1", 3)) == (block("n1", 3), replace(block("n2", 2), ledger=None))
    # A read may come from a lagging server (docs/reference/witness.md), but is never older than an earlier read.
    for _ in range(1000):
        read = two.exchange(None)
        assert read[0].counter in (1, 3)
        if read[0].counter == 3:
            break
    assert read == one.exchange(None)
    assert one.store_id == two.store_id != ""


def test_two_writers_at_once_lose_nothing(nodes: Nodes) -> None:
    import threading

    made = {name: nodes.node() for name in ("n1", "n2", "n3")}
    seen = {}

    def write(name: str) -> None:
        for counter in range(1, 21):
            seen[name] = exchange_with_retries(made[name], block(name, counter))

    threads = [threading.Thread(target=write, args=(name,)) for name in made]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()
    assert {one.writer: one.counter for one in nodes.node().exchange(None)} == {"n1": 20, "n2": 20, "n3": 20}
    # The last writer has read every node's last block. Disk Paxos relies on this.
    assert any({one.counter for one in found} == {20} for found in seen.values())


def test_a_leaders_probe_is_one_request(nodes: Nodes, ensemble: Servers) -> None:
    one = nodes.node()
    one.exchange(block("n1", 1))
    ensemble.requests()
    before = ensemble.requests()
    quiet = ensemble.requests()
    for counter in range(100):
        one.exchange(block("n1", counter + 2))
    took = ensemble.requests() - quiet - (quiet - before)
    assert 100 <= took <= 130, "one a probe, and a few pings and questions of ours"


def test_a_killed_server_costs_an_exchange_and_no_block(nodes: Nodes, ensemble: Servers) -> None:
    one = nodes.node()
    one.exchange(block("n1", 1))
    dead = ensemble.leader()
    try:
        ensemble.kill(dead)
        assert exchange_with_retries(one, block("n1", 2)) == (block("n1", 2),)
        assert exchange_with_retries(nodes.node(), block("n2", 3))[0].counter == 2
    finally:
        ensemble.start(dead)
        ensemble.until_serving()


def test_client_switches_from_a_silent_server_before_a_lease_expires(nodes: Nodes, ensemble: Servers) -> None:
    """A lease lasts two exchanges. On its own, kazoo would wait for the session timeout of 4 s or more."""
    silent = Relay(ensemble.names[0])
    try:
        holder = replace(nodes.holder, servers=(silent.name, *ensemble.names[1:]))
        one = ZooKeeperClient(holder, "shop", KEY, 10.0)
        nodes.made.append(one)
        one._ensemble._server_index = 0
        one.exchange(block("n1", 1))
        silent.open.clear()
        # Only the exchange that must fail gets a short timeout.
        began = time.monotonic()
        one.within_s = 0.2
        with pytest.raises(QuorumDeviceFailed):
            one.exchange(block("n1", 2))
        assert time.monotonic() - began < 4.0 and one._ensemble.session is None
        one.within_s = 10.0
        assert one.exchange(block("n1", 3)) == (block("n1", 3),)
        late = ZooKeeperClient(holder, "shop", KEY, 8.0)
        nodes.made.append(late)
        late._ensemble._server_index = 0
        assert late.exchange(None) == (block("n1", 3),), "half an exchange is enough to leave it"
    finally:
        silent.close()


def test_a_login_that_was_refused_is_tried_again(nodes: Nodes, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """kazoo gives up permanently after AUTH_FAILED."""
    (tmp_path / "password").touch(0o600)
    (tmp_path / "password").write_text("sesame\n")
    one = nodes.node(user="sundog", password_file=str(tmp_path / "password"))
    with monkeypatch.context() as patch:
        patch.setattr("sundog.quorum.zookeeper_sessions.SCHEME", "unheard-of")
        with pytest.raises(QuorumDeviceFailed, match="user and password_file"):
            one.exchange(block("n1", 1))
    assert exchange_with_retries(one, block("n1", 2)) == (block("n1", 2),)


def test_tls_server_is_verified_by_its_pinned_certificate(nodes: Nodes, ensemble: Servers, tmp_path: Path) -> None:
    """Each side requires the other's certificate, which is ZooKeeper's default."""
    for name in ("server", "client"):
        pem = tmp_path / f"{name}.pem"
        subprocess.run(
            [
                "openssl",
                "req",
                "-x509",
                "-newkey",
                "ec",
                "-pkeyopt",
                "ec_paramgen_curve:prime256v1",
                "-nodes",
                "-subj",
                f"/CN={name}",
                "-keyout",
                str(pem),
                "-out",
                f"{pem}.crt",
            ],
            check=True,
            capture_output=True,
        )
        pem.write_text(pem.read_text() + Path(f"{pem}.crt").read_text())
        pem.chmod(0o600)
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(tmp_path / "server.pem")
    context.load_verify_locations(tmp_path / "client.pem.crt")
    context.verify_mode = ssl.CERT_REQUIRED
    secure = Relay(ensemble.names[0], context)
    try:
        known = {
            "servers": (secure.name,),
            "certificate": str(tmp_path / "server.pem.crt"),
            "client_certificate": str(tmp_path / "client.pem"),
        }
        assert nodes.node(**known).exchange(block("n1", 1)) == (block("n1", 1),)
        known["certificate"] = str(tmp_path / "client.pem.crt")
        stranger = ZooKeeperClient(replace(nodes.holder, **known), "shop", KEY, 1.0)
        nodes.made.append(stranger)
        with pytest.raises(QuorumDeviceFailed, match="CERTIFICATE_VERIFY_FAILED"):
            stranger.exchange(None)
    finally:
        secure.close()


def test_an_expired_session_is_a_failed_exchange_or_a_new_session(nodes: Nodes) -> None:
    from kazoo.client import KazooClient

    one = nodes.node()
    one.exchange(block("n1", 1))
    # Expire the session as ZooKeeper's own tests do: a second connection takes it over and closes it.
    session = one._client.client_id
    other = KazooClient(",".join(nodes.holder.servers), client_id=session)
    other.start(30)
    other.stop()
    other.close()
    assert exchange_with_retries(one, block("n1", 2)) == (block("n1", 2),)
    assert one._client.client_id != session


def test_another_clusters_path_is_refused_by_name(nodes: Nodes) -> None:
    nodes.node().exchange(block("n1", 1))
    with pytest.raises(QuorumDeviceRefused, match="belongs to the Sundog cluster shop; give every cluster a path"):
        nodes.node("bank").exchange(block("n1", 1))


def test_another_key_is_refused_and_overwrites_nothing(nodes: Nodes) -> None:
    one = nodes.node()
    one.exchange(block("n1", 1))
    with pytest.raises(QuorumDeviceRefused, match="another key"):
        nodes.node(key=bytes(32)).exchange(block("n2", 5))
    assert one.exchange(None) == (block("n1", 1),)


@pytest.mark.parametrize("ledger_format, is_readable", [(formats.EIGHTH, True), (formats.NEWEST, False)])
def test_znode_is_encrypted(nodes: Nodes, ledger_format: int, is_readable: bool) -> None:
    written = replace(block("n1", 1), ledger=Ledger(format=ledger_format, config_digest="customer 4711"))
    one = nodes.node()
    one.exchange(written)
    assert (b"customer 4711" in one._client.get(one._blocks_at)[0]) == is_readable
    assert written in exchange_with_retries(nodes.node(), block("n2", 0))


def test_foreign_path_is_refused_and_left_unchanged(nodes: Nodes) -> None:
    from kazoo.client import KazooClient

    client = KazooClient(",".join(nodes.holder.servers))
    client.start(30)
    try:
        client.create(nodes.holder.path, b"not yours")
        with pytest.raises(QuorumDeviceRefused, match="not Sundog's; set another path"):
            nodes.node().exchange(block("n1", 1))
        assert client.get_children(nodes.holder.path) == []
    finally:
        client.stop()
        client.close()


def test_password_keeps_other_clients_out(nodes: Nodes, tmp_path: Path) -> None:
    secret = tmp_path / "password"
    secret.touch(0o600)
    secret.write_text("sesame\n")
    known = {"user": "sundog", "password_file": str(secret)}
    nodes.node(**known).exchange(block("n1", 1))
    with pytest.raises(QuorumDeviceFailed, match="user and password_file"):
        nodes.node().exchange(block("n2", 2))
    assert nodes.node(**known).exchange(None) == (block("n1", 1),)


def test_deleted_path_is_not_recreated_by_a_node_that_used_it(nodes: Nodes) -> None:
    from kazoo.client import KazooClient

    one = nodes.node()
    one.exchange(block("n1", 1))
    life = one.store_id
    client = KazooClient(",".join(nodes.holder.servers))
    client.start(30)
    client.delete(nodes.holder.path, recursive=True)
    for _ in range(2):
        with pytest.raises(QuorumDeviceRefused, match="is gone, .*sundog quorum force"):
            one.exchange(block("n1", 2))
    restarted = ZooKeeperClient(nodes.holder, "shop", KEY, 10.0, anew=False)
    nodes.made.append(restarted)
    with pytest.raises(QuorumDeviceRefused, match="is gone"):
        restarted.exchange(block("n1", 2))
    assert client.exists(nodes.holder.path) is None
    client.stop()
    client.close()
    two = nodes.node()
    two.exchange(block("n2", 1))
    assert two.store_id not in ("", life)


def test_unreachable_ensemble_fails_with_a_remedy() -> None:
    node = ZooKeeperClient(ZooKeeperHolder("zookeeper", ("127.0.0.1:1",)), "shop", KEY, 0.5)
    with pytest.raises(QuorumDeviceFailed, match="no connection to any server; .*srvr"):
        node.exchange(block("n1", 1))
    node.close()


def test_only_the_ledger_for_the_next_ballot_is_kept() -> None:
    ledger = Ledger(version=2, groups={"web": GroupEntry()})
    blocks = {"n1": block("n1", 1), "n2": replace(block("n2", 2), ledger=ledger), "n3": Block("n3", (9, "n3"))}
    kept = drop_old_ledgers(blocks)
    assert [one.ledger for one in kept.values()] == [None, ledger, None]
    assert kept["n1"].bal == (1, "n1")


def test_a_restore_deletes_the_old_ledger_unless_it_is_written_to(nodes: Nodes) -> None:
    def stale(cleanup: ExitStack) -> list[clear_quorum_devices.StaleQuorumDevice]:
        survey = clear_quorum_devices.QuorumDeviceSurvey(
            Cluster("shop", "", {}, {}, {}, holders={"zookeeper": nodes.holder}), "n1", KEY, {}, (), cleanup
        )
        survey.inspect_all()
        assert survey.warnings == []
        return survey.stale

    old = nodes.node()
    with ExitStack() as cleanup:
        assert stale(cleanup) == []
        exchange_with_retries(old, block("n1", 1))
        (found,) = stale(cleanup)
        exchange_with_retries(old, block("n1", 2))
        with pytest.raises(QuorumDeviceFailed):
            found.clear()
        stale(cleanup)[0].clear()
        assert stale(cleanup) == []
    new = nodes.node()
    assert [one.writer for one in exchange_with_retries(new, block("n2", 1))] == ["n2"] and new.store_id != old.store_id

"""The join protocol over a real connection: a host with the code gets the files, and a failed join leaves nothing."""

import stat
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from sundog.config.load import validate_file
from sundog.control.client import Control
from sundog.errors import SundogError
from sundog.joining import authentication, invitation_code, inviter_cluster_access, listener
from sundog.joining.admission import JoiningHost, NotAdmitted, parse_joining_host
from sundog.joining.inviter import Inviter
from sundog.joining.inviter_cluster_access import InvitingCluster
from sundog.joining.joiner import JoinOffer, NotJoined, join_cluster
from sundog.joining.joiner_connect import JoinHandshakeFailed, connect_to_inviter
from sundog.joining.json_connection import JoinConnectionLost
from sundog.joining.listener import InvitationListener
from sundog.joining.node_paths import NodePaths
from sundog.net.tcp.certificate import TemporaryCertificate, create_certificate
from sundog.resource import parameters
from unit.coordinator import Coordinator, status
from unit.scripted import host

KEY = "c3Vu" * 10 + "c3U=\n"
FIRST = """\
cluster: shop
key_file: {key}     # ours
nodes:
  n1: {{addresses: [10.0.0.1, 192.168.7.1]}}     # upstairs
links:
  lan1: {{type: lan, network: 10.0.0.0/24}}
  lan2: {{type: lan, network: 192.168.7.0/24}}
groups:
  web: {{nodes: [n1], resources: {{ip: {{type: floating-ip, address: 10.0.0.100/24}}}}}}
"""
N2 = JoiningHost("n2", ("10.0.0.2", "192.168.7.2", "172.16.0.2"), "00000002", 0.0, "10.9.0.2")


@pytest.fixture(scope="module")
def paper() -> TemporaryCertificate:
    return create_certificate()


class Site(NamedTuple):
    """The inviting node n1, and a host that may join. Each has its own directory for /etc/sundog."""

    home: InvitingCluster
    etc: Path
    guest: NodePaths
    reception: Inviter
    code: str
    port: int
    told: list[str]

    def join(
        self, guest: JoiningHost = N2, typed: str = "", agrees: Callable[[JoinOffer], bool] = lambda offer: True
    ) -> Any:
        line = connect_to_inviter("127.0.0.1", self.port, typed or self.code)
        try:
            return join_cluster(line, guest, self.guest, agrees, self.told.append, lambda: False)
        finally:
            line.close()

    @property
    def left(self) -> list[str]:
        """The files on the joining host."""
        return sorted(str(path.relative_to(self.guest.etc)) for path in Path(self.guest.etc).rglob("*"))


@pytest.fixture
def site(tmp_path: Path, paper: TemporaryCertificate, monkeypatch: pytest.MonkeyPatch) -> Iterator[Site]:
    monkeypatch.setattr(authentication, "ROUNDS", 1000)
    monkeypatch.setattr(listener, "_FAILURE_DELAY_S", 0.0)
    monkeypatch.setattr(inviter_cluster_access, "local_node_name", lambda: "n1")
    etc = tmp_path / "n1"
    other = tmp_path / "n2"
    etc.mkdir()
    other.mkdir()
    # The key has the same path on all hosts. Here that is n2's path, and n1 reads the same key from its own directory.
    (etc / "cluster.yaml").write_text(FIRST.format(key=other / "key"))
    (etc / "key").write_text(KEY)
    monkeypatch.setattr("sundog.joining.inviter.load_key_text", lambda path: (etc / "key").read_text())
    told: list[str] = []
    reception = Inviter(
        InvitingCluster(Control(str(tmp_path / "control")), NodePaths(str(etc)), host(hostid=(0, "1\n", ""))[0]),
        told.append,
    )
    words = invitation_code.generate_code()
    entrance = InvitationListener(words, paper, reception.handle_join, told.append)
    ((_, port),) = entrance.open(["127.0.0.1"], 0)
    yield Site(reception.home, etc, NodePaths(str(other)), reception, words, port, told)
    entrance.close()


@pytest.fixture
def coordinator(site: Site) -> Iterator[Coordinator]:
    server = Coordinator(str(site.etc.parent / "control"))
    server.status = {**status(), "node": "n1", "nodes": {"n1": {"state": "up", "hostid": "00000001"}}}
    cluster = validate_file(site.home.places.file, parameters()).cluster
    assert cluster is not None
    server.quorum = {"config_digest": cluster.digest}
    thread = threading.Thread(target=server.serve_forever, kwargs={"poll_interval": 0.01})
    thread.start()
    yield server
    server.close()
    thread.join()


def test_host_with_the_code_gets_key_and_configuration_and_becomes_a_node(site: Site) -> None:
    offers: list[JoinOffer] = []
    cluster = site.join(agrees=lambda offer: not offers.append(offer))  # type: ignore[func-returns-value]
    assert offers == [JoinOffer("shop", ("n1",), "n2", ("10.0.0.2", "192.168.7.2"), lacks_tie_breaker=True)]
    assert cluster.nodes["n2"].addresses == ("10.0.0.2", "192.168.7.2")
    assert site.left == ["cluster.yaml", "key"]
    text = Path(site.guest.file).read_text()
    assert text == (site.etc / "cluster.yaml").read_text()
    assert "# upstairs\n  n2: {addresses: [10.0.0.2, 192.168.7.2]}    # its controller is 10.9.0.2\n" in text
    key = Path(site.guest.key)
    assert key.read_text() == KEY and stat.S_IMODE(key.stat().st_mode) == 0o600
    assert site.reception.finished.wait(5) and [guest.name for guest in site.reception.joined] == ["n2"]
    with pytest.raises((NotJoined, JoinConnectionLost, JoinHandshakeFailed)):
        site.join(replace(N2, name="n3", hostid="3"))


def test_files_named_in_the_configuration_are_copied_too(site: Site) -> None:
    (site.etc / "zones").mkdir()
    (site.etc / "zones/web1.cfg").write_text("create -b\nset zonepath=/shop/web1\nset autoboot=false\n")
    file = site.etc / "cluster.yaml"
    file.write_text(
        file.read_text().replace("resources: {", "resources: {zone: {type: zone, zone: web1, config: zones/web1.cfg}, ")
    )
    assert list(site.join().files) == ["zones/web1.cfg"]
    assert site.left == [
        "cluster.yaml",
        "files",
        "files/zones",
        "files/zones/web1.cfg",
        "key",
        "zones",
        "zones/web1.cfg",
    ]
    assert stat.S_IMODE(Path(site.guest.file).stat().st_mode) == 0o600


def test_running_coordinator_applies_the_new_configuration(site: Site, coordinator: Coordinator) -> None:
    before = (site.etc / "cluster.yaml").read_text()
    site.join()
    asked = [one for one in coordinator.asked if one["op"] == "apply"]
    assert len(asked) == 1 and asked[0]["source"] == Path(site.guest.file).read_text()
    assert (site.etc / "cluster.yaml").read_text() == before, "the coordinator lays it down itself"


def test_join_refused_by_the_cluster_leaves_nothing_on_the_host(
    site: Site, coordinator: Coordinator, monkeypatch: pytest.MonkeyPatch
) -> None:
    from unit.coordinator import RequestHandler

    monkeypatch.setattr(
        RequestHandler,
        "on_apply",
        lambda self, request: self.say({"ok": False, "error": "nobody leads", "remedy": "wait"}),
    )
    with pytest.raises(NotJoined, match="nobody leads; wait"):
        site.join()
    assert site.left == [] and not site.reception.finished.is_set()


def test_wrong_code_is_refused_and_the_right_one_stays_valid(site: Site) -> None:
    for _ in range(5):
        with pytest.raises(JoinHandshakeFailed, match="the code does not match the current invitation"):
            site.join(typed=invitation_code.generate_code())
    assert site.left == [] and site.told == ["127.0.0.1 has tried a wrong code"] * 5
    site.join()


def test_peer_without_the_code_neither_receives_nor_supplies_anything(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(
        listener.authentication, "is_valid_proof", lambda given, key, role, *seen: role == authentication.JOINER_ROLE
    )
    with pytest.raises(JoinHandshakeFailed, match="the connection is being intercepted"):
        site.join(typed=invitation_code.generate_code())
    assert site.left == []


@pytest.mark.parametrize(
    "change, ahead_s, why",
    [
        ({}, 400.0, r"clock of n2 is 7 min ahead of this cluster's; .*ntp"),
        ({}, -7300.0, r"clock of n2 is 2 h behind"),
        ({"name": "n1"}, 0.0, r"there is a node n1 in cluster shop, at 10.0.0.1, 192.168.7.1; give this host a unique"),
        ({"name": "N1"}, 0.0, r"there is a node n1 in cluster shop"),
        ({"name": "n.2"}, 0.0, r"'n.2' is not a name"),
        ({"hostid": "1"}, 0.0, r"n2 has the hostid of n1, 00000001: .*another hostid"),
        ({"addresses": ("10.0.0.1",)}, 0.0, r"address 10.0.0.1 of n2 is taken: it is that of node n1"),
        (
            {"addresses": ("10.0.0.100",)},
            0.0,
            r"address 10.0.0.100 of n2 is taken: it is the floating address of group",
        ),
        (
            {"addresses": ("172.16.0.2",)},
            0.0,
            r"n2 \(172.16.0.2\) is not in any heartbeat network of the cluster: 10.0.0",
        ),
        ({"addresses": ()}, 0.0, r"n2 \(no address\) is not in any heartbeat network"),
        ({"addresses": ("10.0.0.2; rm",)}, 0.0, r"is not an address"),
    ],
)
def test_unsuitable_host_is_refused_with_the_reason_and_nothing_is_written(
    site: Site, change: Any, ahead_s: float, why: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sundog.joining.joiner.time", Clock(ahead_s))
    before = (site.etc / "cluster.yaml").read_text()
    with pytest.raises(NotJoined, match=why):
        site.join(replace(N2, **change))
    assert site.left == [] and (site.etc / "cluster.yaml").read_text() == before
    assert "is refused" in site.told[0] and not site.reception.finished.is_set()


def test_hostid_is_compared_with_every_node_of_a_running_cluster(site: Site, coordinator: Coordinator) -> None:
    file = site.etc / "cluster.yaml"
    file.write_text(file.read_text().replace("links:", "  n3: {addresses: [10.0.0.3, 192.168.7.3]}\nlinks:"))
    cluster = validate_file(str(file), parameters()).cluster
    assert cluster is not None
    coordinator.quorum = {"config_digest": cluster.digest}
    coordinator.status["nodes"]["n3"] = {"state": "up", "hostid": "00000003"}
    with pytest.raises(NotJoined, match="n2 has the hostid of n3, 00000003"):
        site.join(replace(N2, hostid="3"))
    own = replace(N2, name="n3", addresses=("10.0.0.3", "192.168.7.3"), hostid="3")
    with pytest.raises(NotJoined, match="there is a node n3"):
        site.join(own)
    coordinator.status["nodes"]["n3"]["state"] = "down"
    assert site.join(own).nodes == cluster.nodes


class Clock:
    def __init__(self, ahead_s: float) -> None:
        self.ahead_s = ahead_s

    def time(self) -> float:
        return time.time() + self.ahead_s


def test_declining_the_offer_writes_nothing(site: Site) -> None:
    with pytest.raises(NotJoined, match="has not joined cluster shop, and nothing was written"):
        site.join(agrees=lambda offer: False)
    assert site.left == []
    site.join()


def test_one_code_admits_one_host(site: Site) -> None:
    refused: list[str] = []

    def agrees(offer: JoinOffer) -> bool:
        """While the operator decides, another host connects with the same code."""
        with pytest.raises(NotJoined) as error:
            site.join(replace(N2, name="n3", hostid="3", addresses=("10.0.0.3",)))
        refused.append(str(error.value))
        return True

    assert list(site.join(agrees=agrees).nodes) == ["n1", "n2"]
    assert refused == ["another host is joining with this code; run 'sundog invite' once for each host"]


def test_several_hosts_join_together_and_get_the_same_configuration(site: Site, tmp_path: Path) -> None:
    host_ = site.reception
    told = site.told
    Path(site.guest.key).write_text(KEY)  # both hosts share this path, and would race to write it
    host_.__init__(host_.home, told.append, 2)  # type: ignore[misc]
    first: list[Any] = []
    n2 = threading.Thread(target=lambda: first.append(site.join()))
    n2.start()
    wait_for(lambda: "n2 has connected; waiting for 1 more host(s)" in told)
    with pytest.raises(NotJoined):
        site.join(replace(N2, name="n4", hostid="4", addresses=("10.0.0.4",)), agrees=lambda offer: False)
    assert not first and site.left == ["key"], "a host that cancels does not dismiss the others"
    (tmp_path / "n3").mkdir()
    n3 = site._replace(guest=NodePaths(str(tmp_path / "n3")))
    with pytest.raises(NotJoined, match="address 10.0.0.2 of n3 is taken: it is that of node n2"):
        n3.join(replace(N2, name="n3", hostid="3"))
    cluster = n3.join(replace(N2, name="n3", hostid="3", addresses=("10.0.0.3",)))
    n2.join()
    assert list(cluster.nodes) == ["n1", "n2", "n3"] and first[0].digest == cluster.digest
    assert (site.etc / "cluster.yaml").read_text() == cluster.source and host_.finished.wait(5)


def test_host_that_disconnects_while_waiting_for_others_can_join_again(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("sundog.joining.barrier._POLL_INTERVAL_S", 0.01)
    site.reception.__init__(site.home, site.told.append, 2)  # type: ignore[misc]
    line = connect_to_inviter("127.0.0.1", site.port, site.code)
    line.send(host=replace(N2, clock=time.time()).plain())
    assert line.receive(5)["ok"] is True
    line.send(joins=True)
    assert line.receive(5) == {"waits": 1}
    line.close()
    wait_for(lambda: any("did not join" in text for text in site.told))
    waiting = threading.Thread(target=lambda: pytest.raises(NotJoined, site.join))
    waiting.start()
    wait_for(lambda: site.told.count("n2 has connected; waiting for 1 more host(s)") == 2)
    site.reception.give_up(5)
    waiting.join(5)
    assert not waiting.is_alive() and site.left == []


def wait_for(claim: Callable[[], bool]) -> None:
    until = time.monotonic() + 10
    while not claim():
        assert time.monotonic() < until
        time.sleep(0.01)


def test_key_of_another_cluster_is_never_overwritten(site: Site) -> None:
    Path(site.guest.key).write_text("another\n")
    before = (site.etc / "cluster.yaml").read_text()
    with pytest.raises(
        SundogError, match="this host has a key of another cluster: .*; if that cluster is no longer used"
    ):
        site.join()
    assert Path(site.guest.key).read_text() == "another\n" and site.left == ["key"]
    assert (site.etc / "cluster.yaml").read_text() == before


def test_host_can_join_again_after_losing_the_connection_at_the_end(
    site: Site, monkeypatch: pytest.MonkeyPatch
) -> None:
    broken: list[bool | None] = [True]
    apply = site.home.apply

    def cut(old: Any, new: Any) -> str:
        said = apply(old, new)
        if broken.pop():
            raise JoinConnectionLost("the wire was cut")
        return said

    monkeypatch.setattr(site.home, "apply", cut)
    with pytest.raises(JoinConnectionLost, match="join again; an existing entry does not prevent that"):
        site.join()
    assert site.left == [] and "n2" in (site.etc / "cluster.yaml").read_text()
    broken.append(None)
    assert "n2" in site.join().nodes
    assert site.left == ["cluster.yaml", "key"]


def test_third_host_is_refused_while_the_cluster_is_not_running(site: Site) -> None:
    file = site.etc / "cluster.yaml"
    file.write_text(file.read_text().replace("links:", "  n3: {addresses: [10.0.0.3, 192.168.7.3]}\nlinks:"))
    with pytest.raises(NotJoined, match="no coordinator runs .* n3 would not learn of n2; start the coordinator there"):
        site.join()


@pytest.mark.parametrize(
    "plain",
    [
        None,
        [],
        {},
        {"name": "n2"},
        {"name": 7, "addresses": 3},
        {"name": "n2", "addresses": ["10.0.0.2"], "hostid": "x", "clock": 1},
    ],
)
def test_malformed_host_description_is_refused(plain: Any) -> None:
    with pytest.raises(NotAdmitted):
        parse_joining_host(plain)


REMOTE = replace(N2, addresses=("192.168.7.2", "172.16.0.2"), subnet="172.16.0.0/24", inviter_address="10.0.0.1")


def test_a_remote_host_extends_the_routed_link_and_stays_off_the_private_one(site: Site) -> None:
    cluster = site.join(replace(REMOTE, site="west"))
    assert cluster.sites == {"main": ("n1",), "west": ("n2",)}
    assert cluster.subnets == {"lan1": ("10.0.0.0/24", "172.16.0.0/24"), "lan2": ("192.168.7.0/24",)}
    assert (cluster.nodes["n2"].addresses, cluster.nodes["n2"].votes) == (("172.16.0.2",), 0)
    assert "# upstairs" in cluster.source


def test_further_hosts_get_the_site_of_their_subnet(site: Site) -> None:
    third = replace(REMOTE, name="n3", hostid="3", addresses=("192.168.7.3", "172.16.0.3"))
    fourth = JoiningHost("n4", ("10.0.0.4",), "4", 0.0)
    _, cluster = site.home.with_joiners([replace(REMOTE, site="west"), third, fourth])
    assert [(node.site, node.votes) for node in cluster.nodes.values()][2:] == [("west", 0), ("main", 1)]
    assert cluster.nodes["n3"].addresses == ("172.16.0.3",)

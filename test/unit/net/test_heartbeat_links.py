"""Heartbeat links over real loopback sockets: which frames are delivered, on which link, and which are dropped.

IPv6 has only one loopback address, so its sockets are tested with IPv4-mapped addresses (RFC 4291, 2.5.5.2), and with
::1 where one node is enough. The lab tests use real IPv6 networks.
"""

import asyncio
import random
import socket
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any, NamedTuple

import pytest

from sundog.config.model import Cluster, LanLink, NodeSpec, Timing
from sundog.core.ledger import formats
from sundog.core.messages.events import FrameReceived
from sundog.core.messages.frames import Ask, Elected, Heartbeat, Refused, Told
from sundog.messages import Message, msg
from sundog.net.codec import pack_body
from sundog.net.frame import NO_SESSION, Frame, cluster_id, decode_frame, encode_frame
from sundog.net.heartbeat_links import HeartbeatLinks
from unit.ports import free_port

KEY = bytes(range(32))


class Family(NamedTuple):
    prefix: str
    bits: int
    elsewhere: str  # an address and a network that no host has

    def seats(self, n: int) -> tuple[str, str]:
        return f"{self.prefix}127.0.1.{n}", f"{self.prefix}127.0.2.{n}"


@pytest.fixture(params=[Family("", 24, "192.0.2."), Family("::ffff:", 120, "2001:db8::")], ids=["IPv4", "IPv6"])
def family(request: pytest.FixtureRequest) -> Family:
    found: Family = request.param
    return found


@pytest.fixture
def cluster(family: Family) -> Cluster:
    port = free_port()
    nodes = {f"n{n}": NodeSpec(f"n{n}", family.seats(n)) for n in (1, 2, 3)}
    links = {
        name: LanLink(name, f"{family.prefix}127.0.{net}.0/{family.bits}", port)
        for net, name in enumerate(("private", "public"), 1)
    }
    return Cluster("shop", "", nodes, links, {}, Timing(1.0))


class LinkEndpoint:
    """A node's links, with the events and journal entries that they produce."""

    def __init__(self, cluster: Cluster, name: str, boot: tuple[str, int] = ("boot", 1), key: bytes = KEY) -> None:
        self.heard: asyncio.Queue[FrameReceived] = asyncio.Queue()
        self.told: list[str] = []
        self.texts: list[str] = []
        self.lan = HeartbeatLinks(asyncio.get_running_loop(), cluster, name, boot, key, self.hears, self.tells)

    def tells(self, code: str, severity: str, text: str) -> None:
        self.told.append(code)
        self.texts.append(text)

    def hears(self, *events: FrameReceived) -> None:
        for event in events:
            self.heard.put_nowait(event)

    def forget(self) -> None:
        """Discard the events received so far."""
        while not self.heard.empty():
            self.heard.get_nowait()

    async def body(self) -> Any:
        """Wait for the next event that has a body."""
        while True:
            heard = await asyncio.wait_for(self.heard.get(), 5)
            if heard.body is not None:
                return heard


@contextmanager
def opened(*ears: LinkEndpoint) -> Iterator[None]:
    try:
        for ear in ears:
            ear.lan.open()
        yield
    finally:
        for ear in ears:
            ear.lan.close()


async def wait_for_sessions(*ears: LinkEndpoint) -> None:
    """Wait until every node knows the session of every other."""
    while not all(
        one.lan.replay_filter.live_runs(other.lan.name) for one in ears for other in ears if one is not other
    ):
        await asyncio.wait_for(asyncio.gather(*(ear.heard.get() for ear in ears)), 5)


def test_a_body_arrives_once_and_counts_for_every_link(cluster):
    async def scene() -> None:
        one = LinkEndpoint(cluster, "n1")
        two = LinkEndpoint(cluster, "n2")
        with opened(one, two):
            await wait_for_sessions(one, two)
            two.forget()
            one.lan.send("n2", Ask("n1:1", "online", "web"))
            got = [await asyncio.wait_for(two.heard.get(), 5) for _ in range(2)]
            assert {heard.link for heard in got} == {"private", "public"}
            assert [heard.body for heard in got] == [Ask("n1:1", "online", "web"), None]
            assert (got[0].sender, got[0].boot_id, got[0].incarnation) == ("n1", "boot", 1)

    asyncio.run(scene())


def drop_datagrams(monkeypatch: pytest.MonkeyPatch, lost: Callable[[bytes, str], bool]) -> None:
    """Make new sockets drop each datagram for which `lost(data, destination)` is true."""

    class Path(socket.socket):
        def sendto(self, datagram: bytes, to: tuple[str, int]) -> int:  # type: ignore[override]
            return len(datagram) if lost(datagram, to[0]) else super().sendto(datagram, to)

    monkeypatch.setattr(socket, "socket", Path)


LARGE = Told("n1:1", True, random.Random(1).randbytes(5000).hex())


def test_a_large_body_arrives_where_the_network_loses_every_large_datagram(cluster, monkeypatch):
    """This happens with jumbo frames on the hosts but not on the switch, or with a filter that drops IP fragments."""

    async def scene() -> None:
        one = LinkEndpoint(cluster, "n1")
        two = LinkEndpoint(cluster, "n2")
        with opened(one, two):
            await wait_for_sessions(one, two)
            two.forget()
            before = one.lan.sent
            one.lan.send("n2", LARGE)
            got = [await asyncio.wait_for(two.heard.get(), 5) for _ in range(one.lan.sent - before)]
            assert [heard.body for heard in got if heard.body is not None] == [LARGE]
            links = Counter(heard.link for heard in got)
            assert links["private"] == links["public"] == len(got) / 2, "each part counts for the link it came over"

    drop_datagrams(monkeypatch, lambda datagram, to: len(datagram) > 1472)
    asyncio.run(scene())


def test_body_is_reassembled_from_fragments_on_different_links(cluster, monkeypatch):
    async def scene() -> None:
        one = LinkEndpoint(cluster, "n1")
        two = LinkEndpoint(cluster, "n2")
        with opened(one, two):
            await wait_for_sessions(one, two)
            one.lan.send("n2", LARGE)
            assert (await two.body()).body == LARGE
            assert min(parts.values()) > 2

    def every_other(datagram: bytes, to: str) -> bool:
        if len(datagram) < 1000:
            return False
        parts[to] += 1
        return parts[to] % 2 == to.endswith("127.0.1.2")

    parts: Counter[str] = Counter()
    drop_datagrams(monkeypatch, every_other)
    asyncio.run(scene())


async def wait_for_drops(one: LinkEndpoint, two: LinkEndpoint, reason: str) -> None:
    """Wait until each node has dropped more than ten frames of the other for this reason."""
    while not (one.lan.dropped[reason] > 10 and two.lan.dropped[reason] > 10):
        for ear in (one, two):
            ear.lan.greet("private")
            ear.lan.greet("public")
        await asyncio.sleep(0)


def test_frame_with_another_key_is_counted_and_dropped_and_its_sender_logged_once(cluster):
    async def scene() -> None:
        one = LinkEndpoint(cluster, "n1")
        two = LinkEndpoint(cluster, "n2", key=bytes(32))
        with opened(one, two):
            await wait_for_drops(one, two, "key")
            assert one.told == two.told == ["WRONG-KEY", "WRONG-KEY"], "once of each address"
            assert one.heard.empty()
            assert two.heard.empty()

    asyncio.run(asyncio.wait_for(scene(), 5))


def test_node_with_another_timeout_is_ignored_and_logged_once(cluster):
    """The node missed a configuration change, so its leases would last longer than the others wait."""

    async def scene() -> None:
        one = LinkEndpoint(cluster, "n1")
        two = LinkEndpoint(replace(cluster, timing=Timing(3.0)), "n2")
        with opened(one, two):
            await wait_for_drops(one, two, "unknown")
            assert one.told == two.told == ["WRONG-CLUSTER", "WRONG-CLUSTER"], "once of each address"
            assert one.heard.empty() and two.heard.empty()

    asyncio.run(asyncio.wait_for(scene(), 5))


def test_garbage_and_frames_of_another_cluster_are_counted_and_dropped(cluster):
    async def scene() -> None:
        one = LinkEndpoint(cluster, "n1")
        port = cluster.links["private"].port
        with opened(one), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as noise:
            stranger = LinkEndpoint(cluster, "n2")
            stranger.lan.name = "n1"
            noise.sendto(b"hello", ("127.0.1.1", port))
            noise.sendto(
                encode_frame(stranger.lan._next_frame(bytes(8), b""), one.lan.ids.own, KEY), ("127.0.1.1", port)
            )
            noise.sendto(
                encode_frame(stranger.lan._next_frame(bytes(8), b""), cluster_id("bank"), KEY), ("127.0.1.1", port)
            )
            while one.lan.received < 3:
                await asyncio.sleep(0)
            assert one.lan.dropped == {"garbage": 1, "unknown": 2}

    asyncio.run(asyncio.wait_for(scene(), 5))


def test_unconfigured_node_is_answered_and_becomes_a_peer_once_configured(cluster):
    """The node has been added or removed, and not every node knows yet."""

    async def scene() -> None:
        alone = replace(cluster, nodes={"n1": cluster.nodes["n1"]})
        one = LinkEndpoint(alone, "n1")
        two = LinkEndpoint(cluster, "n2")
        with opened(one, two):
            two.lan.greet("private")
            two.lan.send("n1", Elected((1, "n2"), 7))
            while one.heard.empty():
                await asyncio.sleep(0.01)
                two.lan.send("n1", Elected((1, "n2"), 7))
            one.lan.send("n2", Elected((1, "n1"), 8))
            while (await two.heard.get()).body != Elected((1, "n1"), 8):
                pass
            one.lan.reconfigure(cluster)
            assert "n2" in one.lan._peers
            one.lan.reconfigure(alone)
            assert not one.lan._peers

    asyncio.run(asyncio.wait_for(scene(), 5))


def test_frame_recorded_before_a_restart_cannot_be_replayed(cluster):
    async def scene() -> None:
        port = cluster.links["private"].port
        one = LinkEndpoint(cluster, "n1")
        two = LinkEndpoint(cluster, "n2")
        with opened(one, two):
            await wait_for_sessions(one, two)
            frame = one.lan._next_frame(two.lan.replay_filter.session, pack_body(Ask("n1:1", "offline", "web")))
            recorded = encode_frame(frame, one.lan.ids.own, KEY)
            one.lan.send("n2", Ask("n1:2", "online", "web"))
            assert (await two.body()).body.ask == "n1:2"
        again = LinkEndpoint(cluster, "n2", boot=("boot", 2))
        with opened(again), socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as player:
            player.sendto(recorded, ("127.0.1.2", port))
            while again.lan.received < 1:
                await asyncio.sleep(0)
            assert again.heard.empty()

    asyncio.run(asyncio.wait_for(scene(), 10))


def test_a_restarted_node_is_heard_again_at_once(cluster):
    async def scene() -> None:
        one = LinkEndpoint(cluster, "n1")
        two = LinkEndpoint(cluster, "n2")
        with opened(one):
            with opened(two):
                await wait_for_sessions(one, two)
            again = LinkEndpoint(cluster, "n2", boot=("boot", 2))
            with opened(again):
                await wait_for_sessions(again, one)
                one.lan.send("n2", Ask("n1:1", "online"))
                assert (await again.body()).body.ask == "n1:1"
                again.lan.send("n1", Ask("n2:1", "online"))
                heard = await one.body()
                assert (heard.incarnation, heard.body.ask) == (2, "n2:1")

    asyncio.run(scene())


def test_refusal_reaches_only_the_refused_boot_of_a_duplicate_name(cluster, family):
    async def scene() -> None:
        elsewhere = {**cluster.nodes, "n2": NodeSpec("n2", family.seats(9))}
        moved = Cluster("shop", "", elsewhere, cluster.links, {}, cluster.timing)
        leader = LinkEndpoint(cluster, "n1")
        rightful = LinkEndpoint(cluster, "n2")
        impostor = LinkEndpoint(moved, "n2", boot=("other", 1))
        with opened(leader, rightful, impostor):
            await wait_for_sessions(leader, rightful)
            while len(leader.lan.replay_filter.live_runs("n2")) < 2:
                await leader.heard.get()
            leader.lan.send("n2", Refused("two hosts are called n2", "rename one", True, "other"))
            assert (await impostor.body()).body.reason == "two hosts are called n2"
            leader.lan.send("n2", Ask("n1:1", "online"))
            assert isinstance((await rightful.body()).body, Ask)

    asyncio.run(asyncio.wait_for(scene(), 10))


def test_missing_address_is_logged_once_and_the_other_link_works(cluster, family):
    async def scene() -> None:
        absent = NodeSpec("n1", (f"{family.elsewhere}1", family.seats(1)[1]))
        nodes: dict[str, NodeSpec] = {**cluster.nodes, "n1": absent}
        network = f"{family.elsewhere}0/{family.bits}"
        links = {**cluster.links, "private": LanLink("private", network, cluster.links["private"].port)}
        one = LinkEndpoint(replace(cluster, nodes=nodes, links=links), "n1")
        two = LinkEndpoint(cluster, "n2")
        with opened(one, two):
            await wait_for_sessions(one, two)
            assert one.told == ["LINK-NO-ADDRESS"]
            assert one.texts[0].endswith(
                ": Cannot assign requested address; 'ipadm show-addr' lists the addresses of "
                "this host and whether they are up"
            )

    asyncio.run(scene())


def test_port_in_use_is_logged_with_a_remedy(cluster):
    async def scene() -> None:
        one = LinkEndpoint(cluster, "n1")
        again = LinkEndpoint(cluster, "n1")
        with opened(one, again):
            assert again.told == ["LINK-NO-ADDRESS"] * 2
            assert "Address already in use; 'netstat -an' shows that port in use" in again.texts[0]

    asyncio.run(scene())


def test_the_same_datagram_counts_once_for_each_link_however_often_it_comes(cluster):
    async def scene() -> None:
        ear = LinkEndpoint(cluster, "n1")
        packed = pack_body(Ask("n2:1", "online", "web"))
        frame = Frame("n2", "boot", 1, bytes(range(8)), ear.lan.replay_filter.session, 7, packed)
        datagram = encode_frame(frame, ear.lan.ids.own, KEY)
        heard = [
            ear.lan._receive(link, ("127.0.1.2", 1), datagram)
            for link in ("private", "public", "private", "private", "public")
        ]
        heard.append(ear.lan._receive("public", ("127.0.1.2", 1), datagram[:-1] + bytes([datagram[-1] ^ 1])))
        assert [one.body is not None for one in heard if one is not None] == [True, False]
        assert dict(ear.lan.dropped) == {"stale": 3, "key": 1}

    asyncio.run(scene())


def test_ipv6_frame_is_accepted_and_answered_at_its_source_address():
    async def scene() -> None:
        nodes = {f"n{n}": NodeSpec(f"n{n}", (f"::{n}",)) for n in (1, 2)}
        with socket.socket(socket.AF_INET6, socket.SOCK_DGRAM) as far:
            far.bind(("::1", 0))
            far.settimeout(5)
            cluster = Cluster("shop", "", nodes, {"six": LanLink("six", "::/64", free_port())}, {}, Timing(1.0))
            one = LinkEndpoint(cluster, "n1")
            two = LinkEndpoint(cluster, "n2")
            with opened(one):
                hello = encode_frame(two.lan._next_frame(NO_SESSION, b""), one.lan.ids.own, KEY)
                far.sendto(hello, ("::1", cluster.links["six"].port))
                answer = await asyncio.get_running_loop().run_in_executor(None, far.recv, 65536)
                session = decode_frame(answer, one.lan.ids.own, KEY).session
                frame = two.lan._next_frame(session, pack_body(Ask("n2:1", "online", "web")))
                far.sendto(encode_frame(frame, one.lan.ids.own, KEY), ("::1", cluster.links["six"].port))
                heard = await one.body()
                assert (heard.link, heard.sender, heard.body) == ("six", "n2", Ask("n2:1", "online", "web"))
                assert one.told == []

    asyncio.run(scene())


@pytest.mark.parametrize(("ledger_format", "advertised", "has_id"), [(8, "8", True), (8, "3", False), (3, "8", False)])
def test_refusal_has_its_id_only_if_the_refused_node_can_read_it(cluster, ledger_format, advertised, has_id):
    async def scene() -> None:
        one = LinkEndpoint(cluster, "n1")
        two = LinkEndpoint(cluster, "n2")
        one.lan.ledger_format = ledger_format
        with opened(one, two):
            await wait_for_sessions(one, two)
            two.lan.send("n1", Heartbeat(1, 1.5, 1, "host", (), {"/format": advertised}))
            await one.body()
            one.lan.send("n2", Refused(msg("too old"), "", False))
            assert isinstance((await two.body()).body.reason, Message) == has_id

    asyncio.run(scene())


@pytest.mark.parametrize(
    "ledger_format, peer_format, is_readable",
    [
        (formats.NEWEST, formats.NEWEST, False),
        (formats.EIGHTH, formats.NEWEST, True),
        (formats.NEWEST, formats.EIGHTH, True),  # that node must be able to read why it is refused
    ],
)
def test_output_of_a_check_is_encrypted_once_every_node_can_read_that(cluster, ledger_format, peer_format, is_readable):
    async def scene() -> None:
        one = LinkEndpoint(cluster, "n1")
        two = LinkEndpoint(cluster, "n2")
        one.lan.ledger_format = ledger_format
        datagrams = []
        verify = two.lan._verify
        two.lan._verify = lambda datagram: datagrams.append(datagram) or verify(datagram)
        with opened(one, two):
            await wait_for_sessions(one, two)
            two.lan.send("n1", Heartbeat(1, 1.5, 1, "host", (), {"/format": str(peer_format)}))
            await one.body()
            beat = Heartbeat(1, 1.5, 1, "host", (), {"shop": "no row for customer 4711"})
            one.lan.send("n2", beat)
            assert (await two.body()).body.not_ready == beat.not_ready
        assert any(b"customer 4711" in datagram for datagram in datagrams) == is_readable

    asyncio.run(scene())

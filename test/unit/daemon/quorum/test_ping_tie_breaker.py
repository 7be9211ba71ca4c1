"""The ping tie-breaker: its configuration checks, its decisions, and its pings over loopback."""

import asyncio
import os
import socket
import struct
from collections.abc import Mapping
from typing import NamedTuple

import pytest

from sundog.config.fields import Cidr
from sundog.config.load import validate
from sundog.config.model import Cluster, LanLink, NodeSpec, PingArbiter, Timing
from sundog.core.lead import split_brain
from sundog.core.ledger.ledger import Ledger
from sundog.core.member.membership import Membership
from sundog.core.messages.events import PingTargetsReached
from sundog.core.messages.frames import GroupReport
from sundog.core.vote import ping_tie_breaker
from sundog.daemon.quorum import pinger as pings
from sundog.net import echo


class Ip(NamedTuple):
    address: Cidr


GOOD = """\
cluster: shop
nodes:
  n1: {addresses: [10.0.0.1, 192.168.7.1]}
  n2: {addresses: [10.0.0.2, 192.168.7.2]}
links:
  private: {type: lan, network: 192.168.7.0/24}
  public:  {type: lan, network: 10.0.0.0/24}
quorum: {arbiter: ping, targets: [10.0.0.254, 10.0.0.253], threshold: 1}
groups:
  web: {nodes: [n1, n2], resources: {ip: {type: floating-ip, address: 10.0.0.100/24}}}
"""


def said(text: str) -> list[str]:
    types: Mapping[str, type] = {"floating-ip": Ip}
    return [str(problem)[7:] for problem in validate(text, name="c.yaml", types=types, fetch=str).problems]


def errors(text: str) -> list[str]:
    return [line for line in said(text) if ": error: " in line]


def test_ping_for_two_nodes_is_valid_and_warns_of_its_risks() -> None:
    assert not errors(GOOD)
    assert len([line for line in said(GOOD) if "risk: arbiter ping" in line]) == 2
    assert not [line for line in said(GOOD) if "2 votes" in line]


@pytest.mark.parametrize(
    ("old", "new", "what"),
    [
        ("arbiter: ping, ", "", "quorum.targets requires 'arbiter: ping'"),
        (", targets: [10.0.0.254, 10.0.0.253]", "", "arbiter ping has no targets"),
        ("10.0.0.254", "10.0.0.2", "target 10.0.0.2 is an address of node n2"),
        ("10.0.0.254", "10.0.0.100", "target 10.0.0.100 is an address of group web"),
        ("10.0.0.254", "10.0.0.253", "target 10.0.0.253 is listed twice"),
        ("threshold: 1", "threshold: 3", "quorum.threshold is 3, but there are only 2 targets"),
        (
            "quorum: {",
            "quorum: {holders: {d: {type: disk, device: /dev/d}}, ",
            "arbiter ping cannot be combined with d",
        ),
        (
            "192.168.7.2]}",
            "192.168.7.2]}\n  n3: {addresses: [10.0.0.3, 192.168.7.3]}",
            "here are 3 nodes, 3 with a vote",
        ),
        ("192.168.7.2]", "192.168.7.2], votes: 0", "here are 2 nodes, 1 with a vote"),
        ("n2: {", "arbiter: {", "the name arbiter is reserved for the tie-breaker"),
    ],
)
def test_invalid_ping_configuration_is_an_error(old: str, new: str, what: str) -> None:
    found = errors(GOOD.replace(old, new, 1))
    assert any(what in line for line in found), found


def test_first_node_by_name_has_a_head_start_in_a_fence_race() -> None:
    devices = (
        "fence: {n1: [{type: agent, trust: cuts-power, agent: fence_a}], "
        "n2: [{type: agent, trust: cuts-power, agent: fence_b}, {type: manual}]}\n"
    )
    assert any("risk: arbiter ping with fence devices" in line for line in said(GOOD + devices))

    def delays(text: str) -> "dict[str, list[float]]":
        cluster = validate(text, name="c.yaml", types={"floating-ip": Ip}, fetch=str).cluster
        assert cluster is not None
        return {node: [level.delay_s for level in levels] for node, levels in cluster.fence.items()}

    assert delays(GOOD + devices) == {"n1": [5.0], "n2": [0.0, 0.0]}
    own = devices.replace("fence_b}", "fence_b, delay: 2s}")
    assert delays(GOOD + own) == {"n1": [0.0], "n2": [2.0, 0.0]}
    alone = GOOD.replace("quorum: {arbiter: ping, targets: [10.0.0.254, 10.0.0.253], threshold: 1}\n", "")
    assert delays(alone + devices) == {"n1": [0.0], "n2": [0.0, 0.0]}


def test_on_double_owner_is_for_ping_only() -> None:
    assert not errors(GOOD + "on_double_owner: yield\n")
    text = GOOD.replace("quorum: {arbiter: ping, targets: [10.0.0.254, 10.0.0.253], threshold: 1}\n", "")
    assert any("warning: on_double_owner" in line for line in said(text + "on_double_owner: yield\n"))
    assert any("error" in line for line in said(GOOD + "on_double_owner: stop\n"))


def two(*targets: str) -> Cluster:
    nodes = {name: NodeSpec(name, (f"10.0.0.{n}",)) for n, name in enumerate(("n1", "n2"), 1)}
    return Cluster(
        "c",
        "key",
        nodes,
        {"lan": LanLink("lan", "10.0.0.0/24")},
        {},
        Timing(1.0),
        arbiter=PingArbiter(targets or ("127.0.0.1",), len(targets) or 1),
    )


def test_targets_vote_only_after_peer_silence_and_only_while_fresh() -> None:
    peers = Membership(("n1", "n2"), 1.0)
    one = ping_tie_breaker.ArbiterTracker(two(), "n1", peers)
    one.start(100.0)
    peers.record_frame(101.0, "lan", "n2", "boot")
    one.reached_at = 101.25
    assert not one.try_acknowledge(101.29, False) and one.try_promise(101.29, False, False) is None
    one.reached_at = 101.31
    assert one.try_promise(101.32, False, False) == pytest.approx(101.3)
    assert one.try_acknowledge(101.32, False)
    peers.record_frame(101.33, "lan", "n2", "boot")
    assert one.try_acknowledge(101.35, False), "the other is heard, but has acknowledged nothing yet"
    assert one.try_promise(101.35, False, False) is None
    assert not one.try_acknowledge(101.72, False), "the pings are too old"


def test_ledger_is_chosen_alone_only_if_it_is_marked_so() -> None:
    assert not ping_tie_breaker.may_choose(Ledger(version=5), "n1", 4)
    assert ping_tie_breaker.may_choose(Ledger(version=5), "n1", 5)
    assert not ping_tie_breaker.may_choose(Ledger(version=5, chosen_alone_by="n2"), "n1", 4)
    assert ping_tie_breaker.may_choose(Ledger(version=5, chosen_alone_by="n1"), "n1", 4)
    assert not ping_tie_breaker.may_choose(Ledger(), "n1", 0)
    assert ping_tie_breaker.mark_alone(Ledger(version=5), "n1") == Ledger(version=6, chosen_alone_by="n1")


@pytest.mark.parametrize("led", [(True, True), (True, False), (False, True), (False, False)])
def test_exactly_one_of_two_nodes_loses_a_split_brain(led: "tuple[bool, bool]") -> None:
    votes = [ping_tie_breaker.LED_ALONE if one else ping_tie_breaker.ALONE for one in led]
    order = ("n1", "n2")
    ways = [
        split_brain.must_yield("n1", order, led[0], votes[1]),
        split_brain.must_yield("n2", order, led[1], votes[0]),
    ]
    assert sorted(ways) == [False, True]
    assert ways[1] == (led[0] or not led[1])


def test_double_owners_are_the_groups_that_both_nodes_report_as_running() -> None:
    here = [GroupReport("web", 3, "online"), GroupReport("db", 2, "stopped"), GroupReport("mail", 1, "online")]
    there = [GroupReport("web", 2, "starting"), GroupReport("db", 2, "online")]
    assert split_brain.doubly_owned_groups("stop-both", here, there) == {"web"}
    assert split_brain.doubly_owned_groups("yield", here, there) == frozenset()


def test_an_echo_message_has_the_checksum_of_the_rfc() -> None:
    raw = echo.build_echo(8, 0x1234, 7, b"\1" * 8)
    assert sum(struct.unpack(">8H", raw)) % 0xFFFF == 0
    head = b"\x46" + b"\0" * 23  # an IPv4 header of 24 bytes
    reply = echo.build_echo(0, 0x1234, 7, b"\1" * 8)
    assert echo.parse_echo_reply(socket.AF_INET, head + reply) == (0x1234, 7, b"\1" * 8)
    assert echo.parse_echo_reply(socket.AF_INET, head + raw) is None
    assert echo.parse_echo_reply(socket.AF_INET, b"") is None
    assert echo.parse_echo_reply(socket.AF_INET6, b"\x81" + reply[1:]) == (0x1234, 7, b"\1" * 8)


@pytest.mark.skipif(os.geteuid() != 0, reason="raw sockets are root's")
@pytest.mark.parametrize("targets", [("127.0.0.1",), ("127.0.0.1", "127.0.0.2"), ("::1",), ("127.0.0.1", "0::1")])
@pytest.mark.full
def test_round_that_reaches_enough_targets_is_reported_with_its_start_time(targets: "tuple[str, ...]") -> None:
    async def run() -> None:
        loop = asyncio.get_running_loop()
        first: asyncio.Future[PingTargetsReached] = loop.create_future()

        def happen(event: PingTargetsReached) -> None:
            if not first.done():
                first.set_result(event)

        cluster = two(*targets)
        pinger = pings.Pinger(loop, cluster, happen, lambda *_: None, lambda: False, tuple, lambda: cluster.arbiter)
        began_at = loop.time()
        pinger.start()
        try:
            event = await asyncio.wait_for(first, 20)
        finally:
            pinger.close()
        assert began_at <= event.began_at <= loop.time()
        assert {name for name, one in pinger.state()["targets"].items() if one["answers"]} == set(targets)

    asyncio.run(run())

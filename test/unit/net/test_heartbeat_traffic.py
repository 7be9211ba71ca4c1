"""Counts the datagrams of a large cluster. The cores and links of all nodes run in this process on a virtual clock."""

import asyncio
from unittest import mock

import pytest

from bench.parts.nodes import write_configuration
from sundog import resource
from sundog.config.load import parse
from sundog.config.model import Cluster
from sundog.config.sections import heartbeat_links
from sundog.core.ledger import formats
from sundog.core.messages.effects import Activate, Send, SendEmptyFrame, VoteState
from sundog.core.messages.events import Activated, Adopted, Boot, Event, Tick
from sundog.core.node import Node
from sundog.net._forwarding import IndirectPaths
from sundog.net.heartbeat_links import HeartbeatLinks

_STEP_S = 0.01
_KEY = bytes(32)


class Socket:
    """A fake socket that puts each sent datagram into the queue of the `Wire`."""

    def __init__(self, wire: "Wire", link: str, own: str) -> None:
        self.wire = wire
        self.link = link
        self.own = own

    def sendto(self, datagram: bytes, to: tuple[str, int]) -> None:
        self.wire.queue.append((self.wire.names[to[0]], self.link, (self.own, to[1]), datagram))


class Wire:
    """All nodes of a cluster, and the virtual time that they share."""

    def __init__(self, cluster: Cluster) -> None:
        self.cluster = cluster
        self.now = 100.0
        self.loop = asyncio.new_event_loop()
        self.loop.time = lambda: self.now  # type: ignore[method-assign]
        self.queue: list[tuple[str, str, tuple[str, int], bytes]] = []
        self.names = {address: name for name, spec in cluster.nodes.items() for address in spec.addresses}
        self.frames = dict.fromkeys(cluster.nodes, 0)
        self.cores = {
            name: Node(cluster, name, Boot(f"boot-{name}", 1, f"host-{name}"), VoteState(store_id=f"{name}.1"))
            for name in cluster.nodes
        }
        self.lans = {name: self.lan(name) for name in cluster.nodes}
        for name, lan in self.lans.items():
            for link in cluster.links:
                lan.greet(link)
            self.happen(name, Adopted({}))

    def lan(self, name: str) -> HeartbeatLinks:
        lan = HeartbeatLinks(
            self.loop,
            self.cluster,
            name,
            (f"boot-{name}", 1),
            _KEY,
            lambda *events: self.happen(name, *events),
            lambda code, severity, text: None,
        )
        lan.ledger_format = formats.NEWEST
        for link, (own, _) in heartbeat_links.lan_endpoints(self.cluster, name).items():
            lan._sockets[link] = Socket(self, link, own)  # type: ignore[assignment]
        return lan

    def happen(self, name: str, *events: Event) -> None:
        """Step the node's core with each event. A group that is activated is online at once."""
        for effect in [effect for event in events for effect in self.cores[name].step(self.now, event)]:
            if isinstance(effect, Send):
                self.lans[name].send(effect.to, effect.body)
            elif isinstance(effect, SendEmptyFrame):
                self.lans[name].send_keepalive(effect.to)
            elif isinstance(effect, Activate):
                self.happen(name, Activated(effect.group, effect.permit.epoch, True))

    def run(self, seconds: float) -> None:
        end = self.now + seconds
        while self.now < end:
            self.now += _STEP_S
            for name, core in self.cores.items():
                if core.wake_at(self.now) <= self.now:
                    self.happen(name, Tick())
            while self.queue:
                arrived = self.queue
                self.queue = []
                for name, link, source, datagram in arrived:
                    self.frames[name] += 1
                    if name in self.cores:
                        self.take_in(name, link, source, datagram)

    def take_in(self, name: str, link: str, source: tuple[str, int], datagram: bytes) -> None:
        lan = self.lans[name]
        lan._deliver(lan._receive(link, source, datagram))


def start_cluster(count: int) -> Wire:
    wire = Wire(parse(write_configuration(count), name="cluster.yaml", types=resource.parameters(), files={}))
    wire.run(10)
    return wire


def count_datagrams(count: int, seconds: float, dead: str | None = None) -> int:
    """Return how many datagrams all nodes send in this time, which begins with the death of the node `dead`."""
    wire = start_cluster(count)
    before = sum(wire.frames.values())
    if dead is not None:
        del wire.cores[dead]
    wire.run(seconds)
    wire.loop.close()
    return sum(wire.frames.values()) - before


def compare_traffic(count: int, seconds: float) -> dict[str, tuple[int, int]]:
    """Return the datagrams without and with forwarding, by the state of the cluster. n1 is its first leader."""
    states = {"healthy": None, "leader dead": "n1", "voter dead": "n2", "last node dead": f"n{count}"}
    with mock.patch.object(IndirectPaths, "record_sending", lambda *_: None):
        without = {state: count_datagrams(count, seconds, dead) for state, dead in states.items()}
    return {state: (without[state], count_datagrams(count, seconds, dead)) for state, dead in states.items()}


def test_four_nodes_exchange_heartbeats() -> None:
    wire = start_cluster(4)
    leader = next(name for name, core in wire.cores.items() if core.leader == name)
    wire.frames = dict.fromkeys(wire.frames, 0)
    wire.run(2.0)
    wire.loop.close()
    # Two links carry ten heartbeats in each timeout of 2 s. A follower receives a reply to each of its heartbeats, and
    # the leader receives those of all other nodes.
    assert wire.frames["n4"] >= 20 and wire.frames[leader] >= 60


@pytest.mark.full
def test_forwarding_costs_a_healthy_cluster_nothing_and_a_dead_node_little() -> None:
    traffic = compare_traffic(32, 10.0)
    without, with_it = traffic.pop("healthy")
    assert with_it == without
    assert all(without < with_it <= 1.5 * without for without, with_it in traffic.values()), traffic

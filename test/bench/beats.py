"""Measures the CPU cost of heartbeats for each role in a large cluster: core, codec and authentication.

usage: python test/bench/beats.py [--nodes 2 8 32 64] [--json FILE]

No hosts are needed: the cores and links of all nodes run in this process on a virtual clock. CPU time is counted for
each node (clock_gettime(2), CLOCK_THREAD_CPUTIME_ID), so a busy machine has little effect. The time of the kernel for
sending and receiving, and that of the event loop, are not included.

A second table compares the datagrams of the whole cluster with those that it would send without forwarding.
"""

import argparse
import asyncio
import json
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, Callable, Optional

TOP = Path(__file__).parents[2]
sys.path[:0] = [str(TOP / "lib"), str(TOP / "test"), str(TOP / "test/bench")]

import scale  # noqa: E402

from sundog import resource  # noqa: E402
from sundog.config.load import load  # noqa: E402
from sundog.config.model import Cluster  # noqa: E402
from sundog.config.sections import heartbeat_links  # noqa: E402
from sundog.core.ledger import formats  # noqa: E402
from sundog.core.messages.effects import Activate, Send, SendEmptyFrame, VoteState  # noqa: E402
from sundog.core.messages.events import Activated, Adopted, Boot, Event, Tick  # noqa: E402
from sundog.core.node import Node  # noqa: E402
from sundog.net.heartbeat_links import HeartbeatLinks  # noqa: E402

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

    def __init__(self, cluster: Cluster, link_format: int = formats.NEWEST) -> None:
        self.cluster = cluster
        self.link_format = link_format
        self.now = 100.0
        self.loop = asyncio.new_event_loop()
        self.loop.time = lambda: self.now  # type: ignore[method-assign]
        self.queue: list[tuple[str, str, tuple[str, int], bytes]] = []
        self.names = {address: name for name, spec in cluster.nodes.items() for address in spec.addresses}
        self.cost_s = dict.fromkeys(cluster.nodes, 0.0)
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
        lan.ledger_format = self.link_format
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

    def timed(self, name: str, call: Callable[..., None], *arguments: Any) -> None:
        began = time.thread_time()
        call(*arguments)
        self.cost_s[name] += time.thread_time() - began

    def run(self, seconds: float) -> None:
        end = self.now + seconds
        while self.now < end:
            self.now += _STEP_S
            for name, core in self.cores.items():
                if core.wake_at(self.now) <= self.now:
                    self.timed(name, self.happen, name, Tick())
            while self.queue:
                arrived = self.queue
                self.queue = []
                for name, link, source, datagram in arrived:
                    self.frames[name] += 1
                    if name in self.cores:
                        self.timed(name, self.take_in, name, link, source, datagram)

    def take_in(self, name: str, link: str, source: tuple[str, int], datagram: bytes) -> None:
        lan = self.lans[name]
        lan._deliver(lan._receive(link, source, datagram))


def start_cluster(count: int, link_format: int = formats.NEWEST) -> Wire:
    with tempfile.TemporaryDirectory() as folder:
        scale.lay_out(Path(folder), count)
        wire = Wire(load(str(Path(folder) / "cluster.yaml"), resource.parameters()), link_format)
    wire.run(10)
    return wire


def count_datagrams(count: int, seconds: float, link_format: int, dead: Optional[str] = None) -> int:
    """Return how many datagrams all nodes send in this time, which begins with the death of the node `dead`."""
    wire = start_cluster(count, link_format)
    before = sum(wire.frames.values())
    if dead is not None:
        del wire.cores[dead]
    wire.run(seconds)
    wire.loop.close()
    return sum(wire.frames.values()) - before


def compare_traffic(count: int, seconds: float) -> dict[str, tuple[int, int]]:
    """Return the datagrams without and with forwarding, by the state of the cluster. n1 is its first leader."""
    states = {"healthy": None, "leader dead": "n1", "voter dead": "n2", "last node dead": f"n{count}"}
    return {
        state: (
            count_datagrams(count, seconds, formats.SIXTH, dead),
            count_datagrams(count, seconds, formats.NEWEST, dead),
        )
        for state, dead in states.items()
    }


def measure(count: int, seconds: float) -> dict[str, Any]:
    wire = start_cluster(count)
    leader = next(name for name, core in wire.cores.items() if core.leader == name)
    for counts in (wire.cost_s, wire.frames):
        counts.update(dict.fromkeys(counts, 0))
    wire.run(seconds)
    roles: dict[str, list[str]] = {"leader": [leader], "vote holder": [], "follower": []}
    for name, spec in wire.cluster.nodes.items():
        if name != leader:
            roles["vote holder" if spec.votes else "follower"].append(name)
    wire.loop.close()
    return {
        "nodes": count,
        "roles": {
            role: {
                "cpu_percent": round(100 * sum(wire.cost_s[name] for name in names) / len(names) / seconds, 2),
                "received_per_s": round(sum(wire.frames[name] for name in names) / len(names) / seconds, 1),
            }
            for role, names in roles.items()
            if names
        },
    }


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nodes", type=int, nargs="+", default=[4, 8, 16, 32, 64])
    parser.add_argument("--seconds", type=float, default=10, help="seconds of virtual time")
    parser.add_argument("--json", metavar="FILE")
    options = parser.parse_args()
    results = [measure(count, options.seconds) for count in options.nodes]
    print("| nodes | role | CPU, % of a core | frames received, a second |\n| --- | --- | --- | --- |")
    for found in results:
        for role, row in found["roles"].items():
            print(f"| {found['nodes']} | {role} | {row['cpu_percent']} | {row['received_per_s']} |")
    print("\n| nodes | state | datagrams without forwarding | with it | ratio |\n| --- | --- | --- | --- | --- |")
    for count in options.nodes:
        for state, (without, with_it) in compare_traffic(count, options.seconds).items():
            print(f"| {count} | {state} | {without} | {with_it} | {with_it / without:.2f} |")
    if options.json:
        Path(options.json).write_text(json.dumps(results, indent=2) + "\n", encoding="utf-8")
    return 0


if __name__ == "__main__":
    sys.exit(main())

"""A large cluster: the coordinator's CPU and memory by role, and the time to evict a failed node."""

import json
import os
import statistics
import time
from collections.abc import Callable, Iterable
from functools import partial
from pathlib import Path

from bench.clusters import peers
from bench.plan import Figures, Plan
from bench.trees import BOOTS_WITHIN_S, enable_sundog, running_lab
from lab.chaos_site import pids
from sundog.core.ledger.ledger import Ledger
from sundog.daemon._vote_file.vote_store import VoteStore
from sunlab.demo import shop
from sunlab.lab import Lab
from sunlab.measure.process_usage import exact_cpu_s, resident_mb

TIMEOUT_S = 2.0
TURNS = 2
SAMPLE_S = 20
MAX_VOTERS = 7
MAX_GROUPS = 12
_CANDIDATES = (0, 1, 3, 7, 12, 18)  # the nodes of a group, as offsets from its first node
_POLL_S = 0.01
_SETTLES_WITHIN_S = 60.0
_STARTS_WITHIN_S = 600.0  # 32 hosts boot on two cores


def count_voters(count: int) -> int:
    """At least one node has no vote."""
    return min(count - 1, MAX_VOTERS)


def write_configuration(count: int) -> str:
    names = [f"n{number}" for number in range(1, count + 1)]
    config = ["cluster: scale", "key_file: /etc/sundog/key", f"timing: {{timeout: {TIMEOUT_S:g}s}}", "nodes:"]
    config += [
        f"  n{n}: {{addresses: [10.83.0.{n}, 192.168.83.{n}], votes: {int(n <= count_voters(count))}}}"
        for n in range(1, count + 1)
    ]
    config += [
        "links:",
        "  private: {type: lan, network: 192.168.83.0/24}",
        "  public: {type: lan, network: 10.83.0.0/24}",
        "groups:",
    ]
    for number in range(min(count, MAX_GROUPS)):
        home = number * count // min(count, MAX_GROUPS)
        order = list(dict.fromkeys(names[(home + step) % count] for step in _CANDIDATES))
        config += [
            f"  g{number + 1}:",
            f"    nodes: [{', '.join(order)}]",
            "    resources:",
            f"      ip: {{type: floating-ip, address: 10.83.0.{101 + number}/24}}",
        ]
    return "\n".join(config) + "\n"


def lay_out(folder: Path, count: int) -> Path:
    (folder / "cluster.yaml").write_text(write_configuration(count))
    shop.write_key(folder)
    lab = {
        "networks": {"public": {"subnet": "10.83.0.0/24"}, "private": {"subnet": "192.168.83.0/24"}},
        "nodes": {
            f"n{n}": {"addresses": {"public": f"10.83.0.{n}/24", "private": f"192.168.83.{n}/24"}}
            for n in range(1, count + 1)
        },
        "files": {"/etc/sundog/cluster.yaml": "cluster.yaml", "/etc/sundog/key": {"from": "key", "mode": "0600"}},
    }
    (folder / "lab.yaml").write_text(json.dumps(lab))
    return folder / "lab.yaml"


class StoredLedger:
    """The ledger on one node's disk, read from outside without a request to the node."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.written_at = 0.0  # seconds since the epoch, by the file's own time stamp
        self.ledger = Ledger()
        self._seen = 0

    def look(self) -> None:
        """Read the ledger if it has changed. Raise OSError if there is no file yet."""
        stamp = os.stat(self.path).st_mtime_ns
        # Two writes may have the same timestamp, so a file younger than the clock's resolution is read again.
        if stamp == self._seen and time.time_ns() - stamp > 50_000_000:
            return
        store = VoteStore(str(self.path))
        try:
            ledger = store.load().ledger
        finally:
            store.close()
        if ledger.version != self.ledger.version:
            self.ledger = ledger
            self.written_at = stamp / 1e9
        self._seen = stamp


def list_members(ledger: Ledger) -> set[str]:
    return {name for name, member in ledger.members.items() if member.joined}


class LargeCluster:
    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.nodes = list(lab.spec.nodes)
        self.voters = self.nodes[: count_voters(len(self.nodes))]
        self.stored = {node: StoredLedger(lab.path(node, "/var/sundog/ledger")) for node in self.nodes}

    def wait_for_ledgers(self, nodes: Iterable[str], holds: Callable[[Ledger], bool], within_s: float) -> float:
        """Wait until the ledger of each node meets the condition, and return when the last of them was written."""
        waiting = set(nodes)
        written_at = []

        def look() -> bool:
            for node in sorted(waiting):
                try:
                    self.stored[node].look()
                except OSError:
                    continue
                if holds(self.stored[node].ledger):
                    waiting.remove(node)
                    written_at.append(self.stored[node].written_at)
            return not waiting

        shop.wait_for("the ledger of every node", look, within_s, _POLL_S)
        return max(written_at)

    def wait_until_settled(self, alive: set[str], within_s: float = _SETTLES_WITHIN_S) -> None:
        """Wait until just these nodes are members, and run all groups."""

        def is_settled(ledger: Ledger) -> bool:
            online = [entry for entry in ledger.groups.values() if entry.state == "online" and entry.owner in alive]
            return list_members(ledger) == alive and len(online) == min(len(self.nodes), MAX_GROUPS)

        self.wait_for_ledgers(alive, is_settled, within_s)

    def find_leader(self) -> str:
        shop.wait_for("a leader", lambda: bool(shop.status(self.lab, self.nodes[-1]).get("leader")), 30)
        return str(shop.status(self.lab, self.nodes[-1])["leader"])

    def measure_idle(self, seconds: float) -> dict[str, float]:
        leader = self.find_leader()
        roles = {
            "the leader": [leader],
            "a voter": [node for node in self.voters if node != leader],
            "a node without a vote": self.nodes[len(self.voters) :],
        }
        coordinators = {node: pids(self.lab, node, "sundog.daemon.start")[0] for node in self.nodes}
        before = {node: exact_cpu_s(pid) for node, pid in coordinators.items()}
        began_at = time.monotonic()
        time.sleep(seconds)
        took_s = time.monotonic() - began_at
        percent = {node: 100 * (exact_cpu_s(pid) - before[node]) / took_s for node, pid in coordinators.items()}
        figures = {}
        for role, nodes in roles.items():
            figures[f"CPU of {role}, %"] = statistics.median(percent[node] for node in nodes)
            figures[f"Memory of {role}, MB"] = statistics.median(resident_mb(coordinators[node]) for node in nodes)
        return figures

    def measure_eviction(self, node: str) -> float:
        """Power the node off, and boot it again. Return the seconds until every survivor had stored its eviction."""
        alive = set(self.nodes) - {node}
        cut_at = time.time()
        self.lab.kill(node)
        evicted_at = self.wait_for_ledgers(alive, lambda ledger: node not in list_members(ledger), _SETTLES_WITHIN_S)
        self.wait_until_settled(alive)
        self.lab.boot(node)
        self.lab.wait_booted(node, BOOTS_WITHIN_S)
        self.wait_until_settled(set(self.nodes))
        time.sleep(2 * TIMEOUT_S)
        return evicted_at - cut_at


def measure(plan: Plan) -> Figures:
    """The trees run one after the other, because two such labs would disturb each other."""
    peers.install()
    figures = Figures()
    for tree in plan.trees:
        with running_lab(tree, partial(lay_out, count=plan.choose(32, 4))) as (lab, _):
            cluster = LargeCluster(lab)
            enable_sundog(lab)
            cluster.wait_until_settled(set(cluster.nodes), _STARTS_WITHIN_S)
            time.sleep(plan.choose(15, 0))  # the activity of the startup ends
            figures.add(tree.name, cluster.measure_idle(plan.choose(SAMPLE_S, 1)))
            for _ in range(plan.count_turns(TURNS)):
                evictions = {
                    "Eviction of a node without a vote, s": cluster.measure_eviction(cluster.nodes[-1]),
                    "Eviction of the leader, s": cluster.measure_eviction(cluster.find_leader()),
                }
                figures.add(tree.name, evictions)
    return figures

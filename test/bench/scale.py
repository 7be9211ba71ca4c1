"""Measures how a cluster scales: frames, CPU and memory by role, and the time to settle after node failures.

usage: python test/bench/scale.py [--nodes 2 4 8 16 32] [--simulated 64] [--json FILE]

Run it as root. A cluster has one group with a floating address for each node, but at most twelve. Up to seven nodes
vote, and the others have `votes: 0`. Two nodes have a quorum disk as tie-breaker. CPU is in percent of one core
(proc(5)), and memory is resident.

Membership has settled when the ledger on each survivor's disk no longer has the failed nodes as joined. The cluster has
settled when that ledger also shows every group online on a survivor. The times are those of the writes; L in the output
is `timing.timeout`. The exit status is 1 if a design limit is missed.
"""

import argparse
import json
import os
import shutil
import socket
import statistics
import sys
import tempfile
import time
from pathlib import Path
from typing import Any, Callable, Optional

TOP = Path(__file__).parents[2]
sys.path[:0] = [str(TOP / "lib"), str(TOP / "test")]

from lab.chaos_site import pids  # noqa: E402
from simulation.world import World  # noqa: E402
from sundog.core.ledger.ledger import Ledger  # noqa: E402
from sundog.daemon._vote_file.vote_store import VoteStore  # noqa: E402
from sunlab.demo.shop import wait_for, write_key  # noqa: E402
from sunlab.lab import Lab, LabError  # noqa: E402
from sunlab.measure.process_usage import cpu_s, resident_mb  # noqa: E402

TIMEOUT_S = 2.0
BEYOND_S = 0.3  # membership must settle within this time after the timeout
RESIDENT_MB = 40.0
CPU_PERCENT = {2: 1.5, 32: 5.0}
GROUPS = 12  # at most
_CANDIDATES = (0, 1, 3, 7, 12, 18)  # the nodes of a group, as offsets from its first node; one more than fail at once
_POLL_S = 0.01
_SETTLES_WITHIN_S = 60.0
_STARTS_WITHIN_S = 600.0  # 32 hosts boot on two cores


def voters(count: int) -> int:
    return {2: 2, 4: 3, 8: 5}.get(count, 7)


def lay_out(folder: Path, count: int) -> Path:
    names = [f"n{number}" for number in range(1, count + 1)]
    config = ["cluster: scale", "key_file: /etc/sundog/key", f"timing: {{timeout: {TIMEOUT_S:g}s}}", "nodes:"]
    config += [
        f"  n{n}: {{addresses: [10.83.0.{n}, 192.168.83.{n}], votes: {int(n <= voters(count))}}}"
        for n in range(1, count + 1)
    ]
    config += [
        "links:",
        "  private: {type: lan, network: 192.168.83.0/24}",
        "  public: {type: lan, network: 10.83.0.0/24}",
    ]
    if count == 2:
        config += ["quorum:", "  holders: {disk1: {type: disk, device: /dev/rdsk/c0t1d0s0}}"]
    config += ["groups:"]
    for number in range(min(count, GROUPS)):
        home = number * count // min(count, GROUPS)
        order = list(dict.fromkeys(names[(home + step) % count] for step in _CANDIDATES))
        config += [
            f"  g{number + 1}:",
            f"    nodes: [{', '.join(order)}]",
            "    resources:",
            f"      ip: {{type: floating-ip, address: 10.83.0.{101 + number}/24}}",
        ]
    (folder / "cluster.yaml").write_text("\n".join(config) + "\n")
    write_key(folder)
    lab: dict[str, Any] = {
        "lab": f"sc{os.getpid() % 10_000_000}",
        "disks": {"c0t1d0s0": {"size": "8M"}} if count == 2 else {},
        "networks": {"public": {"subnet": "10.83.0.0/24"}, "private": {"subnet": "192.168.83.0/24"}},
        "nodes": {
            name: {"addresses": {"public": f"10.83.0.{n}/24", "private": f"192.168.83.{n}/24"}}
            for n, name in enumerate(names, 1)
        },
        "files": {"/etc/sundog/cluster.yaml": "cluster.yaml", "/etc/sundog/key": {"from": "key", "mode": "0600"}},
    }
    (folder / "lab.yaml").write_text(json.dumps(lab))
    return folder / "lab.yaml"


def pid_of_daemon(lab: Lab, node: str) -> int:
    """Return the machine's pid of the node's sundogd."""
    return pids(lab, node, "sundog.daemon.start")[0]


def read_status(lab: Lab, node: str) -> dict[str, Any]:
    """Return the node's status, or an empty dict if its coordinator does not reply.

    The control socket is opened from outside the node, so that no program is started.
    """
    try:
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(10)
            connection.connect(f"/proc/{lab.pid(node)}/root/run/sundog/control")
            connection.sendall(b'{"op":"status"}\n')
            with connection.makefile("rb") as reply:
                return dict(json.loads(reply.readline())["status"])
    except (LabError, OSError, ValueError):
        return {}


class StoredLedger:
    """The ledger on one node's disk, read from outside without a request to the node."""

    def __init__(self, path: Path) -> None:
        self.path = path
        self.written_at = 0.0  # seconds since the epoch, by the file's own time stamp
        self.ledger = Ledger()
        self.out_at = 0.0  # when the ledger first showed that the failed nodes had left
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


def are_out(ledger: Ledger, dead: set[str]) -> bool:
    return all(not ledger.members[node].joined for node in dead if node in ledger.members)


def is_settled(ledger: Ledger, alive: set[str], dead: set[str]) -> bool:
    return are_out(ledger, dead) and all(
        entry.state == "online" and entry.owner in alive for entry in ledger.groups.values()
    )


class Scale:
    def __init__(self, lab: Lab) -> None:
        self.lab = lab
        self.nodes = list(lab.spec.nodes)
        self.voters = set(self.nodes[: voters(len(self.nodes))])
        self.records = {node: StoredLedger(lab.path(node, "/var/sundog/ledger")) for node in self.nodes}

    def until_settled(
        self, alive: set[str], dead: set[str], within_s: float = _SETTLES_WITHIN_S
    ) -> tuple[float, float]:
        """Wait until every survivor's ledger has settled.

        Return when the last ledger showed that the failed nodes had left, and when it also showed all groups online.
        """
        deadline = time.monotonic() + within_s
        waiting = set(alive)
        for record in self.records.values():
            record.out_at = 0.0
        while waiting:
            for node in sorted(waiting):
                try:
                    self.records[node].look()
                except OSError:
                    continue
                ledger = self.records[node].ledger
                if not self.records[node].out_at and are_out(ledger, dead):
                    self.records[node].out_at = self.records[node].written_at
                if len(ledger.groups) == min(len(self.nodes), GROUPS) and is_settled(ledger, alive, dead):
                    waiting.discard(node)
            if time.monotonic() > deadline:
                raise TimeoutError(f"{', '.join(sorted(waiting))}: not settled within {within_s:g} s")
            time.sleep(_POLL_S)
        return tuple(
            max(getattr(self.records[node], what) for node in alive)  # type: ignore[return-value]
            for what in ("out_at", "written_at")
        )

    def start(self) -> None:
        for node in self.nodes:
            self.lab.wait_booted(node, 300)
        for node in self.nodes:
            self.lab.exec(
                node,
                ["svcadm", "enable", "svc:/system/sundog/failfast:default", "svc:/system/sundog/coordinator:default"],
            )
        self.until_settled(set(self.nodes), set(), _STARTS_WITHIN_S)

    def leader(self) -> str:
        figures: list[str] = []

        def look() -> bool:
            on = [node for node in sorted(self.voters) if node in self.lab.init_pids()]
            leader = next((seen for seen in (read_status(self.lab, node).get("leader") for node in on) if seen), None)
            figures[:] = [leader] if leader else []
            return bool(figures)

        wait_for("a leader", look, 30)
        return figures[0]

    def role(self, node: str, leader: str) -> str:
        if node == leader:
            return "leader"
        return "vote holder" if node in self.voters else "follower"

    def idle(self, seconds: float) -> dict[str, Any]:
        """Return the idle cost of each role."""
        time.sleep(5)  # let the activity of the startup end
        leader = self.leader()
        pids = {node: pid_of_daemon(self.lab, node) for node in self.nodes}
        frames = {node: read_status(self.lab, node)["counters"] for node in self.nodes}
        before = {node: cpu_s(pid) for node, pid in pids.items()}
        began = time.monotonic()
        time.sleep(seconds)
        took = time.monotonic() - began
        used = {node: 100 * (cpu_s(pid) - before[node]) / took for node, pid in pids.items()}
        later = {node: read_status(self.lab, node)["counters"] for node in self.nodes}
        rows: dict[str, dict[str, list[float]]] = {}
        for node in self.nodes:
            row = rows.setdefault(
                self.role(node, leader), {"cpu_percent": [], "resident_mb": [], "received_per_s": [], "sent_per_s": []}
            )
            row["cpu_percent"].append(used[node])
            row["resident_mb"].append(resident_mb(pids[node]))
            row["received_per_s"].append((later[node]["frames"] - frames[node]["frames"]) / took)
            row["sent_per_s"].append((later[node]["sent"] - frames[node]["sent"]) / took)
        return {
            role: {
                name: {"median": round(statistics.median(values), 2), "max": round(max(values), 2)}
                for name, values in row.items()
            }
            for role, row in rows.items()
        }

    def death(self, dead: list[str]) -> tuple[float, float]:
        """Power the nodes off and boot them again. Return the seconds until membership and cluster had settled."""
        alive = set(self.nodes) - set(dead)
        for node in dead:
            cut = time.time()  # the time of the last cut, because cutting five nodes takes a while
            self.lab.kill(node)
        out_at, settled_at = self.until_settled(alive, set(dead))
        for node in dead:
            self.lab.boot(node)
        for node in dead:
            self.lab.wait_booted(node, 300)
        self.until_back(dead)
        return out_at - cut, settled_at - cut

    def until_back(self, nodes: list[str]) -> None:
        witness = self.leader()

        def joined() -> bool:
            self.records[witness].look()
            members = self.records[witness].ledger.members
            return all(node in members and members[node].joined for node in nodes)

        wait_for("the failed nodes have rejoined", joined, 60)
        time.sleep(2 * TIMEOUT_S)

    def followers(self, count: int) -> list[str]:
        """Choose nodes that fail together: owners if possible, never the leader, and never a majority of the votes."""
        leader = self.leader()
        owners = {entry.owner for entry in self.records[leader].ledger.groups.values()}
        can_vote = [node for node in self.nodes if node in self.voters and node != leader and node in owners]
        others = sorted(
            (node for node in self.nodes if node not in self.voters and node != leader),
            key=lambda node: node not in owners,
        )
        spare = (len(self.voters) - 1) // 2 if len(self.nodes) > 2 else 1
        votes = can_vote[: min(spare, max(1, count // 2))]
        if count == 1:
            return (others or can_vote or [node for node in self.nodes if node != leader])[:1]
        return (others[: count - len(votes)] + votes)[:count]


def measure(count: int, seconds: float, rounds: int) -> dict[str, Any]:
    folder = Path(tempfile.mkdtemp(prefix="sundog-scale-"))
    try:
        began = time.monotonic()
        with Lab.up(lay_out(folder, count)) as lab:
            scale = Scale(lab)
            scale.start()
            figures: dict[str, Any] = {
                "nodes": count,
                "votes": voters(count),
                "online_s": time.monotonic() - began,
                "roles": scale.idle(seconds),
                "membership_beyond_s": {},
                "settled_beyond_s": {},
            }
            kinds = ["follower", "leader"] + (["five"] if count >= 8 else [])
            for kind in kinds * rounds:
                dead = [scale.leader()] if kind == "leader" else scale.followers(5 if kind == "five" else 1)
                membership, settled = (took - TIMEOUT_S for took in scale.death(dead))
                figures["membership_beyond_s"].setdefault(kind, []).append(round(membership, 3))
                figures["settled_beyond_s"].setdefault(kind, []).append(round(settled, 3))
                print(
                    f"  {count} nodes: {', '.join(dead)} ({kind}) dead, membership settled L {membership:+.3f} s, "
                    f"all L {settled:+.3f} s",
                    flush=True,
                )
            return figures
    finally:
        shutil.rmtree(folder)


def _virtual_death(world: World, dead: list[str]) -> tuple[float, float]:
    """Like `Scale.death`, but return rounded seconds beyond the timeout. The failed nodes stay off."""
    cut = world.now
    for name in dead:
        world.power_off(name)
    gone = {name for name, machine in world.machines.items() if not machine.power}
    alive = set(world.machines) - gone

    def everywhere(holds: Callable[[Ledger], bool]) -> bool:
        nodes = [world.machines[name].node for name in alive]
        return all(node is not None and holds(node.ledger) for node in nodes)

    world.run(until=lambda: everywhere(lambda ledger: are_out(ledger, gone)))
    membership = world.now - cut - TIMEOUT_S
    world.run(until=lambda: everywhere(lambda ledger: is_settled(ledger, alive, gone)))
    return round(membership, 3), round(world.now - cut - TIMEOUT_S, 3)


def simulate(count: int) -> dict[str, Any]:
    """Run the same failures in the simulator's virtual time, and measure the real time of one step of the core."""
    names = tuple(f"n{number}" for number in range(1, count + 1))
    world = World(seed=64, timeout_s=TIMEOUT_S).nodes(*names[:7]).nodes(*names[7:], votes=0)
    for name in names:
        world.group(f"g-{name}", on=name, pool=False)
    world.settle(120).run(10)
    figures: dict[str, Any] = {"nodes": count, "votes": 7, "membership_beyond_s": {}, "settled_beyond_s": {}}
    leader = world.leader()
    assert leader is not None
    for kind, dead in (("follower", [names[-1]]), ("five", list(names[-6:-1])), ("leader", [leader])):
        membership, settled = _virtual_death(world, dead)
        figures["membership_beyond_s"][kind] = [membership]
        figures["settled_beyond_s"][kind] = [settled]
        world.run(10)
    steps = world.steps
    began = time.process_time()
    world.run(10)
    figures["step_us"] = round(1e6 * (time.process_time() - began) / (world.steps - steps), 1)
    return figures


def find_missed_limits(figures: dict[str, Any]) -> list[str]:
    """Return the design limits that these figures exceed."""
    count = figures["nodes"]
    missed = []
    for kind, values in figures["membership_beyond_s"].items():
        median = statistics.median(values)
        if median > BEYOND_S:
            missed.append(
                f"{count} nodes: membership settled {median:.3f} s beyond L after the death of {kind} ({BEYOND_S:g} s)"
            )
    bound: Optional[float] = CPU_PERCENT.get(count)
    for role, row in figures.get("roles", {}).items():
        if bound is not None and row["cpu_percent"]["median"] > bound:
            missed.append(f"{count} nodes: {role} takes {row['cpu_percent']['median']} % of a core ({bound:g} %)")
        if row["resident_mb"]["max"] > RESIDENT_MB:
            missed.append(f"{count} nodes: {role} has {row['resident_mb']['max']} MB resident ({RESIDENT_MB:g} MB)")
    return missed


def table(results: list[dict[str, Any]]) -> list[str]:
    """Return the figures as rows of Markdown tables."""
    lines = [
        "| nodes | role | CPU, % of a core | resident, MB | frames received, a second | sent |",
        "| --- | --- | --- | --- | --- | --- |",
    ]
    for figures in results:
        for role, row in sorted(figures.get("roles", {}).items()):
            cpu = row["cpu_percent"]
            lines.append(
                f"| {figures['nodes']} | {role} | {cpu['median']} ({cpu['max']}) | "
                f"{row['resident_mb']['median']} | {row['received_per_s']['median']} | "
                f"{row['sent_per_s']['median']} |"
            )
    lines += [
        "",
        "| nodes | death of | membership settled, s beyond L | groups online, s beyond L |",
        "| --- | --- | --- | --- |",
    ]
    for figures in results:
        for kind, values in figures["settled_beyond_s"].items():
            both = (
                ", ".join(f"{value:.3f}" for value in one) for one in (figures["membership_beyond_s"][kind], values)
            )
            lines.append(
                f"| {figures['nodes']}{' simulated' if 'step_us' in figures else ''} | {kind} | {' | '.join(both)} |"
            )
    return lines


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--nodes", type=int, nargs="*", default=[2, 4, 8, 16, 32])
    parser.add_argument("--simulated", type=int, default=64, metavar="N", help="0: none")
    parser.add_argument("--seconds", type=float, default=20, help="how long CPU and frames are counted")
    parser.add_argument("--rounds", type=int, default=3, help="how often each failure is repeated")
    parser.add_argument("--json", metavar="FILE")
    options = parser.parse_args()
    results = [measure(count, options.seconds, options.rounds) for count in options.nodes]
    if options.simulated:
        results.append(simulate(options.simulated))
    print("\n".join(table(results)))
    if options.json:
        Path(options.json).write_text(json.dumps(results, indent=2) + "\n", encoding="utf-8")
    missed = [line for figures in results for line in find_missed_limits(figures)]
    for line in missed:
        print(f"scale: {line}", file=sys.stderr)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())

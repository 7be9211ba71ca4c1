"""An address and a small service under Sundog, Pacemaker and keepalived: the idle cost, and the failover."""

import json
import random
import statistics
import sys
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any, NamedTuple

from bench.clusters import peers
from bench.clusters.contestants import PORT, Keepalived, Pacemaker, Sundog, lay_out, wait_for
from bench.clusters.writes import running_client
from bench.plan import Figures, Plan
from bench.trees import THIS_TREE, running_lab
from sunlab.measure.process_usage import exact_cpu_s, memory_mb

TIMEOUT_S = 2.0
CUTS = 5
#: The pause before a cut varies, so that the cuts fall anywhere between two heartbeats.
PAUSE_S = (2.0, 3.0)
#: The activity of the startup ends within this time. It includes the first preflight.
SETTLE_S = 15
SAMPLES = 3
SAMPLE_S = 20


class PolledCluster(NamedTuple):
    """A cluster, and the log of the client that polls its address every 10 ms."""

    cluster: Any
    log: Path

    def wait_for_reply(self, other_than: str = "") -> dict[str, Any]:
        """Return the first reply to a poll that is sent from now on, from a host other than `other_than`."""
        after = time.time()
        offset = self.log.stat().st_size

        def read_replies() -> list[dict[str, Any]]:
            with self.log.open("rb") as file:
                file.seek(offset)
                lines = file.read().split(b"\n")[1:-1]  # the first and the last line may be incomplete
            polls = map(json.loads, lines)
            return [poll for poll in polls if poll["ok"] and poll["at"] > after and poll["by"] != other_than]

        wait_for(f"a reply from {self.cluster.name}", lambda: bool(read_replies()))
        return min(read_replies(), key=lambda poll: poll["done"])


@contextmanager
def running_clusters(plan: Plan, *products: Any) -> Iterator[dict[str, PolledCluster]]:
    with ExitStack() as stack:
        labs = {tree: stack.enter_context(running_lab(tree, lay_out)) for tree in plan.trees}
        clusters: dict[str, Any] = {tree.name: Sundog(lab, TIMEOUT_S) for tree, (lab, _) in labs.items()}
        lab, folder = labs[THIS_TREE]
        clusters.update({peer.name: peer(lab, folder, TIMEOUT_S) for peer in products})
        polled = {}
        for number, (name, cluster) in enumerate(clusters.items()):
            stack.callback(cluster.close)
            cluster.start()
            log = folder / f"polls{number}"
            poller = [sys.executable, "-m", "sunlab.measure.poller", "--write-each", "1000000000", "--out", str(log)]
            stack.enter_context(running_client(cluster, [*poller, f"{cluster.service}={cluster.address}:{PORT}"]))
            wait_for("the client", log.exists)
            polled[name] = PolledCluster(cluster, log)
            polled[name].wait_for_reply()
        yield polled


def measure_failover(plan: Plan) -> Figures:
    peers.install(*peers.PACEMAKER_PACKAGES, "keepalived")
    figures = Figures()
    with running_clusters(plan, Pacemaker, Keepalived) as clusters:
        for turns_left in reversed(range(plan.count_turns(CUTS))):
            for name, polled in clusters.items():
                time.sleep(plan.choose(random.uniform(*PAUSE_S), 0))
                owner = polled.wait_for_reply()["by"]
                cut_at = time.time()
                polled.cluster.cut(owner)
                figures.add(name, {"Downtime, s": polled.wait_for_reply(other_than=owner)["done"] - cut_at})
                if turns_left:
                    polled.cluster.boot(owner)
    return figures


def read_cpu_s(pids: list[int]) -> dict[int, float]:
    """Return the CPU time of each process that still runs."""
    used_s = {}
    for pid in pids:
        try:
            used_s[pid] = exact_cpu_s(pid)
        except OSError:
            continue
    return used_s


def sample_hosts(daemons: dict[Any, list[int]], seconds: float) -> dict[Any, tuple[float, float]]:
    """Return the CPU use in percent and the private memory in MB of each host's daemons.

    A process counts only if it lasts the whole time, because a daemon's child looks like the daemon until its exec.
    """
    before = {host: read_cpu_s(pids) for host, pids in daemons.items()}
    began_at = time.monotonic()
    time.sleep(seconds)
    after = {host: read_cpu_s(list(used_s)) for host, used_s in before.items()}
    took_s = time.monotonic() - began_at
    return {
        host: (
            100 * sum(now - before[host][pid] for pid, now in used_s.items()) / took_s,
            sum(memory_mb(pid, "Private_") for pid in used_s),
        )
        for host, used_s in after.items()
    }


def measure_idle(plan: Plan) -> Figures:
    peers.install(*peers.PACEMAKER_PACKAGES)
    figures = Figures()
    with running_clusters(plan, Pacemaker) as clusters:
        time.sleep(plan.choose(SETTLE_S, 0))
        for _ in range(plan.count_turns(SAMPLES)):
            daemons = {
                (name, host): cluster.daemons(host) for name, (cluster, _) in clusters.items() for host in cluster.hosts
            }
            if not all(daemons.values()):
                raise RuntimeError(f"a host has no daemons: {daemons}")
            usage = sample_hosts(daemons, plan.choose(SAMPLE_S, 2))
            for name, polled in clusters.items():
                cpu_percent, private_mb = zip(*(usage[name, host] for host in polled.cluster.hosts))
                sample = {
                    "CPU of the median host, %": statistics.median(cpu_percent),
                    "CPU of the busiest host, %": max(cpu_percent),
                    "Private memory of the median host, MB": statistics.median(private_mb),
                }
                figures.add(name, sample)
    return figures

"""The switchover of a group with a pool, beside the last release."""

import random
import time
from contextlib import ExitStack
from functools import partial
from pathlib import Path
from typing import Any

from bench.clusters import peers
from bench.clusters.pool_contestants import SundogDatabase, SundogZone, lay_out
from bench.clusters.writes import check_writes, wait_for_write, writing
from bench.plan import Figures, Plan
from bench.trees import Tree, running_lab
from sundog.config.model import NEW_CLUSTER_TIMEOUT_S
from sunlab.measure import poll_results

#: Some exports of the lab's pool take a second longer than the others, so single moves vary by about a fifth. The 95 %
#: interval of a ratio of two means is then about 1.96 * 0.2 * sqrt(2 / TURNS) = 0.1 to each side.
TURNS = 30
#: The pause before a move varies, so that the moves do not keep step with a periodic check or with the pool's writes.
PAUSE_S = (0.0, 1.0)


def move_group(cluster: Any, log: Path) -> dict[str, float]:
    """Move the group once."""
    owner = cluster.wait_for_owner(cluster.hosts[0])
    with writing(cluster, log):
        time.sleep(random.uniform(*PAUSE_S))
        began_at = time.time()
        cluster.lab.exec(owner, ["sundog", "group", "move", cluster.group], timeout=120)
        ended_at = time.time()
        acknowledged_at = wait_for_write(log, ended_at)
    check_writes(cluster, cluster.wait_for_owner(owner), log)
    writes = poll_results.read(log)
    downtime_s = poll_results.downtime(writes, cluster.group, began_at, acknowledged_at)
    return {"Downtime, s": downtime_s, "The whole command, s": ended_at - began_at}


def measure(plan: Plan, has_zone: bool) -> Figures:
    figures = Figures()
    with ExitStack() as stack:

        def start_cluster(tree: Tree) -> tuple[Any, Path]:
            lab, folder = stack.enter_context(running_lab(tree, partial(lay_out, has_zone=has_zone)))
            cluster = (SundogZone if has_zone else SundogDatabase)(lab, NEW_CLUSTER_TIMEOUT_S)
            cluster.start()
            if not plan.is_short:  # the first move prepares the other node, and is not counted
                move_group(cluster, folder / "writes")
            return cluster, folder / "writes"

        clusters = {tree.name: start_cluster(tree) for tree in plan.trees}
        for _ in range(plan.count_turns(TURNS)):
            for name, cluster in clusters.items():
                figures.add(name, move_group(*cluster))
    return figures


def measure_database(plan: Plan) -> Figures:
    peers.install("postgresql")
    return measure(plan, has_zone=False)


def measure_zone(plan: Plan) -> Figures:
    peers.install()
    return measure(plan, has_zone=True)

"""Records the replies of real coordinators in trouble, in virtual time, so that a fake can replay them to a browser."""

import asyncio
from concurrent.futures import ProcessPoolExecutor
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from multiprocessing import get_context

from lab.console.fake_coordinator import fake_coordinator_at
from lab.console.window import open_window
from sundog import runtime
from sundog.control.connection import ask_for_ids
from sundog.message_codec import restore
from sundog.messages import msg
from sundog.monitord.health_state import BAD, ProbeResult
from sundog.replication.duties import KeptDataset
from unit.console.console_server import serve
from virtual.cluster import run_cluster
from virtual.two_sites import SiteCluster

SOURCE = """
cluster: shop
timing: {timeout: 10s}
nodes:
  n1: {addresses: [192.0.2.1, 192.168.7.1], site: east}
  n2: {addresses: [192.0.2.2, 192.168.7.2], site: east}
  n3: {addresses: [198.51.100.3], site: west, votes: 0}
links:
  lan1: {type: lan, network: [192.0.2.0/24, 198.51.100.0/24]}
  lan2: {type: lan, network: 192.168.7.0/24}
quorum: {holders: {w1: {type: witness, address: 192.0.2.9, site: east}}}
groups:
  db:
    nodes: [n1, n2, n3]
    recovery: {restarts: 0, moves: 1}
    resources:
      data: {type: zfs-replica, dataset: tank/pgdata, max_loss: 1m, standbys: {n3: {every: 30s, max_loss: 5m}}}
      server: {type: postgresql, data: /tank/pgdata/15}
      ip: {type: floating-ip, address: {east: 192.0.2.110/24, west: 198.51.100.110/24}, needs: [server]}
    monitors:
      sql: {type: postgresql, host: 192.0.2.110, user: monitor, resource: server, every: 2s, start_wait: 5s}
"""
REQUESTS = {
    **{op: {} for op in ("status", "silent-nodes", "links", "quorum", "replicas", "availability", "node-usage")},
    **{op: {"group": "db"} for op in ("resources", "instances", "explain", "monitors", "method-logs", "timeline")},
    "incidents": {"lines": 3},
    "journal": {"lines": 8, "advice": True},
}
DIAGNOSIS = msg("no answer within {limit_s:g} s", limit_s=5)


class TroubledCluster(SiteCluster):
    """`kept` has the datasets that n1 has set aside."""

    has_monitord = True
    kept = ()

    def _carry_out(self, machine, duty, acknowledged):
        report = super()._carry_out(machine, duty, acknowledged)
        return replace(report, copy=replace(report.copy, kept=self.kept if machine.name == "n1" else ()))


async def do_nothing(cluster):
    pass


async def lose_site(cluster):
    cluster.lose_east()


async def lose_quorum(cluster):
    cluster["n2"].power_off()
    await asyncio.sleep(30)
    cluster.device("w1").error = "Connection timed out"
    await asyncio.sleep(30)


async def lose_owner(cluster):
    cluster["n1"].power_off()


async def hang_database(cluster):
    for machine in cluster.machines:
        machine.check_results["db.sql"] = ProbeResult(BAD, DIAGNOSIS)


async def keep_data(cluster):
    cluster["n1"].power_off()
    await asyncio.sleep(30)
    cluster.kept = (KeptDataset("tank/pgdata-kept-1", 18 << 20, int(runtime.current().time())),)
    cluster["n1"].boot()


#: The fault, and the node whose console is open.
TROUBLES = {
    "healthy": (do_nothing, "n2"),
    "lost-site": (lose_site, "n3"),
    "lost-quorum": (lose_quorum, "n1"),
    "dead-owner": (lose_owner, "n2"),
    "hung-database": (hang_database, "n2"),
    "kept-data": (keep_data, "n2"),
}


async def _play(name, cluster):
    cause_trouble, node = TROUBLES[name]
    await cluster.until(lambda: cluster.is_online("db") and cluster.is_in_step(), 180)
    await asyncio.sleep(40)
    await cause_trouble(cluster)
    await asyncio.sleep(50)
    requests = [cluster[node].ask(**ask_for_ids({"op": op, **fields})) for op, fields in REQUESTS.items()]
    return dict(zip(REQUESTS, await asyncio.gather(*requests)))


def record(name, folder):
    """Return the replies during one of `TROUBLES`, by operation."""
    return run_cluster(folder, SOURCE, partial(_play, name), kind=TroubledCluster, seed=1)


def record_apart(name, folder):
    """Record in another process. Virtual time needs one in which no other event loop runs, and Playwright has one."""
    with ProcessPoolExecutor(1, get_context("spawn")) as pool:
        return {op: restore(reply) for op, reply in pool.submit(record, name, folder).result().items()}


@contextmanager
def open_console(browser, name, folder, more_replies=()):
    """Yield a window at the overview of a cluster in this trouble."""
    replies = record_apart(name, folder)
    with fake_coordinator_at(folder / "control", replies["status"]["status"]) as coordinator:
        coordinator.answers = {**replies, **dict(more_replies)}
        with serve({"shop": [coordinator.server_address]}, folder) as console, open_window(browser, console) as window:
            window.go("cluster/shop/overview")
            yield window

"""A virtual cluster with default recovery settings, whose application can be broken on each node."""

import asyncio
from functools import partial

from sundog.monitord.health_state import BAD, GOOD, ProbeResult
from virtual.client import Client
from virtual.cluster import run_cluster
from virtual.shapes import Shape

#: The ways in which an application is broken.
NO_START = "no start"
CRASHES = "crashes"  # a second after each start
NO_ANSWER = "no answer"

SIDECAR = "      side: {type: exec, start: /opt/side, needs: [data]}\n"
_WEB = """
groups:
  web:
    nodes: [NODES]
    monitors:
      page: {type: command, run: /opt/check, resource: app}
    resources:
      data: {type: zpool, pool: tank}
      app: {type: exec, start: /opt/app, needs: [data]}
"""


def build_source(size, more=""):
    """Return a configuration. `more` follows the resources of the group web."""
    return Shape.with_majority(size).build(_WEB + more, timeout_s=10, has_private_link=False)


class Shop:
    def __init__(self, cluster):
        self.cluster = cluster
        self.faults = {}  # by node
        self.hung = set()  # the nodes on which the application hangs until its next start
        self.warm_up_s = 0.0
        self._ready_at = 0.0
        self._client = Client(cluster, {"web": ["web.app"]}, is_sound=self._is_sound)
        for machine in cluster.machines:
            machine.run_check = partial(self._run_check, machine)
            machine.resource("web", "app").during_start = partial(self._begin_start, machine)

    def _begin_start(self, machine):
        fault = self.faults.get(machine.name)
        self.hung.discard(machine.name)
        self._ready_at = self.cluster.scheduler.now + self.warm_up_s
        machine.resource("web", "app").start_error = "no licence" if fault == NO_START else ""
        if fault == CRASHES:
            self.cluster.scheduler.call_later(1, partial(self.kill, machine.name))

    def _run_check(self, machine, order):
        if order.resource == "page":
            is_good = self._client.is_answering(machine, "web")
        else:
            is_good = self.runs(machine.name, order.resource, order.group)
        return ProbeResult(GOOD) if is_good else ProbeResult(BAD, "no answer")

    def runs(self, node, name, group="web"):
        return self.cluster[node].is_up(group, name)

    def _is_sound(self, machine, group):
        is_ready = self.cluster.scheduler.now >= self._ready_at
        return is_ready and machine.name not in self.hung and self.faults.get(machine.name) != NO_ANSWER

    def server(self):
        """Return the node that answers and has no fault, or ""."""
        node = self._client.find_server("web")
        return "" if node in self.faults else node

    def kill(self, node, name="app", group="web"):
        self.cluster[node].smf.end_processes(group, name)

    def break_on(self, fault, *nodes):
        for node in nodes or [one.name for one in self.cluster.machines]:
            self.faults[node] = fault
            if fault != NO_ANSWER:
                self.kill(node)

    def count_starts(self, name, group="web"):
        return sum(method == "start" for one in self.cluster.machines for method, _ in one.resource(group, name).runs)

    async def expect_service(self, node="", within_s=60):
        for _ in range(within_s):
            await asyncio.sleep(1)
            if self.server() and node in ("", self.server()):
                return
        raise AssertionError(f"no service within {within_s} s")


def play(tmp_path, size, scene, more=""):
    """Run `await scene(shop)` once the group has served on n1 for a while."""

    async def begin(cluster):
        shop = Shop(cluster)
        await shop.expect_service("n1")
        await asyncio.sleep(15)
        await scene(shop)

    run_cluster(tmp_path, build_source(size, more), begin, within_s=86400.0)

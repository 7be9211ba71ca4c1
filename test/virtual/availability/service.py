"""One service on a new cluster with default settings, and a client that knows only the machines."""

import asyncio
from functools import partial

from sundog.config.model import NEW_CLUSTER_TIMEOUT_S
from sundog.monitord.health_state import BAD, ProbeResult
from virtual.client import Client
from virtual.cluster import run_cluster
from virtual.shapes import DISK, WITNESS, Shape
from virtual.two_sites import create_cluster

GROUP = "db"
BOOT_S = 120.0
_POLL_S = 0.25
_NEEDS = ("data", "ip", "app")
_SETTLE_S = 40.0  # the monitor's `start_wait`, and one check
_GROUPS = """
groups:
  db:
    resources:
      data: {type: zpool, pool: tank}
      ip: {type: floating-ip, address: 192.0.2.100/24}
      app: {type: exec, start: /opt/db start, stop: /opt/db stop, needs: [data, ip]}
    monitors:
      query: {type: command, run: /opt/check, resource: app}
"""


def _build_source(size, quorum="", has_fencing=False):
    return Shape(size, quorum, has_fencing).build(_GROUPS + "    nodes: [NODES]\n", NEW_CLUSTER_TIMEOUT_S)


SHAPES = {
    "single": "cluster: shop\nmode: single\n" + _GROUPS,
    "disk": _build_source(2, DISK),
    "fencing": _build_source(2, DISK, has_fencing=True),
    "witness": _build_source(2, WITNESS),
    "replica": _build_source(2, WITNESS).replace("zpool, pool: tank", "zfs-replica, dataset: tank/db, max_loss: 15.4s"),
    "three": _build_source(3),
}
_HELPER = "      helper: {type: exec, start: /opt/helper, needs: [data]}\n"
_CHAIN = """    after: [middle]
  middle: {nodes: [n2, n1], after: [base], resources: {app: {type: exec, start: /opt/middle}}}
  base: {nodes: [n1, n2], resources: {app: {type: exec, start: /opt/base}}}
"""
#: The group has a second application: beside the client's, or below it as a database is.
SHAPES["sidecar"] = SHAPES["disk"].replace("      app:", _HELPER + "      app:")
SHAPES["stack"] = SHAPES["sidecar"].replace("[data, ip]", "[helper, ip]")
SHAPES["impatient"] = SHAPES["disk"].replace("resource: app}", "resource: app, recovery: {restart_window: 40s}}")
SHAPES["chain"] = SHAPES["disk"] + _CHAIN


class Service:
    def __init__(self, cluster):
        self.cluster = cluster
        self.machines = cluster.machines
        self.has_backend = True  # without it, the application runs but does not answer
        self.has_public_network = True
        self.is_stuck = lambda machine: False  # the application runs on this machine, but does not answer
        self.client = Client(cluster, {GROUP: [f"{GROUP}.{name}" for name in _NEEDS]}, _POLL_S, self._is_sound)
        self.resets = []  # the names of the hosts that Sundog has reset or fenced
        for machine in self.machines:
            machine.reboot_s = BOOT_S
            machine.run_check = partial(self._run_check, machine, machine.run_check)
            machine.power_off = partial(self._record_reset, machine)

    @property
    def now(self):
        return self.cluster.scheduler.now

    @property
    def owner(self):
        """The machine that answered last."""
        return self.cluster[self.client.hosts[GROUP]]

    @property
    def unanswered_at(self):
        """The time of the last request without an answer."""
        return min(self.client.interruptions[GROUP][-1].ended_at - _POLL_S, self.now)

    @property
    def standbys(self):
        return [one for one in self.machines if one is not self.owner]

    def cut_power(self, *machines):
        """Switch hosts off as a fault, which does not count as a reset."""
        for machine in machines:
            type(machine).power_off(machine)

    def begin_move(self):
        operator = self.cluster.operator
        operator.begin(operator.run(self.owner, f"group move {GROUP}"))

    def _record_reset(self, machine):
        if machine.is_on and (machine.is_running or not machine.is_shutting_down):
            self.resets.append(machine.name)
        self.cut_power(machine)

    def _run_check(self, machine, run_check, order):
        if order.resource == "query" and (not self.has_backend or self.is_stuck(machine)):
            return ProbeResult(BAD, "the backend does not answer")
        return run_check(order)

    def _is_sound(self, machine, group):
        return self.has_backend and self.has_public_network and not self.is_stuck(machine)

    def find_server(self):
        return self.client.find_server(GROUP)

    async def boot(self):
        self.cluster.boot()
        self.client.poll()
        await self.settle()

    async def settle(self):
        await self.cluster.until(self.find_server, 60)
        await asyncio.sleep(_SETTLE_S)
        assert self.find_server()


def run_service(tmp_path, shape, scene, timeout_s=NEW_CLUSTER_TIMEOUT_S):
    """Return the result of `await scene(service)`, which begins when the service has settled."""

    async def play(cluster):
        service = Service(cluster)
        await service.boot()
        return await scene(service)

    source = SHAPES[shape].replace(f"timeout: {NEW_CLUSTER_TIMEOUT_S:g}s", f"timeout: {timeout_s:g}s")
    source = source.replace("max_loss: 15.4s", f"max_loss: {1.3 * timeout_s + 2.4:g}s")
    return run_cluster(tmp_path, source, play, within_s=86400.0, boots=False, kind=create_cluster)

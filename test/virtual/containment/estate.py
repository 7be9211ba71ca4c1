"""A cluster in which a test gives any resources lasting faults, and reads what that costs each resource's clients."""

import asyncio
from functools import partial

from sundog import resource
from sundog.core.recovery.retries import transitive_dependencies
from sundog.errors import SundogError
from sundog.monitord.health_state import BAD, GOOD, ProbeResult
from virtual import threads
from virtual.client import Client
from virtual.cluster import run_cluster
from virtual.resources import ZoneWithoutFile
from virtual.shapes import Shape

#: The faults of a start or a check.
NO_START = "no start"
SLOW_FAILURE = "no start, after a long wait"
CRASHES = "crashes after each start"
NO_ANSWER = "no answer"
HANGS = "its start hangs until its timeout, or a kill"
FLAPS = "no answer from two minutes after each start"
START_TIMEOUT_S = 300.0
SLOW_FAILURE_S = 200.0
#: Every start takes longer than this, so no interruption can fall between two requests.
POLL_S = 0.45
_WORKS_S = 120.0
#: Routine work that no test here is about, and that takes most of the processor time.
_SLOW_INTERVALS = {
    "sundog.daemon.health_reports.exchange._ASSESS_INTERVAL_S": 10.0,
    "sundog.daemon._readiness.standby_readiness._REPORT_INTERVAL_S": 10.0,
    "sundog.daemon.strays.local_scan.TICK_S": 10.0,
    "sundog.monitord.loop.TICK_S": 4.0,
    "sundog.monitord.loop.KEEPALIVE_INTERVAL_S": 4.0,
}


class Estate:
    """`needs` has each resource that a client uses, and what it needs, itself included. All are named GROUP.NAME."""

    def __init__(self, cluster, needs):
        self.cluster = cluster
        self.client = Client(cluster, needs, POLL_S, self._is_sound)
        self.interruptions = self.client.interruptions
        self._needs = needs
        self._faults = {}  # by node and resource
        self._started_at = {}
        for machine in cluster.machines:
            machine.reboot_s = 120.0
            for name in needs:
                self.find(machine, name).start_s = 0.5
                self.find(machine, name).during_start = partial(self._begin_start, machine, name)

    def find(self, machine, name):
        return machine.resource(*name.split("."))

    def break_resource(self, name, fault, *nodes):
        """Give the resource a fault on these nodes, or on all."""
        for machine in [self.cluster[node] for node in nodes] or self.cluster.machines:
            self._faults[machine.name, name] = fault
            if fault not in (NO_ANSWER, FLAPS):
                self._crash(machine, name)

    def repair(self, name, *nodes):
        for node in nodes or [one.name for one in self.cluster.machines]:
            self._faults.pop((node, name), None)

    def server(self, name):
        """Return the node on which the resource answers, or ""."""
        return self.client.find_server(name)

    def all_serve(self):
        return self.client.is_all_served()

    def longest_outage_s(self, name):
        return max((one.measure_s(self.cluster.scheduler.now) for one in self.interruptions[name]), default=0.0)

    def run_check(self, machine, order):
        """Check one resource, whatever the state of those that it needs."""
        name = f"{order.group}.{order.resource.removesuffix('-page')}"
        is_good = name not in self._needs or machine.is_up(*name.split(".")) and not self._is_silent(machine, name)
        return ProbeResult(GOOD) if is_good else ProbeResult(BAD, "no answer")

    def _is_sound(self, machine, name):
        return not (self._faults and any(self._is_silent(machine, needed) for needed in self._needs[name]))

    def _is_silent(self, machine, name):
        fault = self._faults.get((machine.name, name))
        if fault == FLAPS:
            return self.cluster.scheduler.now >= self._started_at[name] + _WORKS_S
        return fault in (NO_ANSWER, CRASHES)

    def _begin_start(self, machine, name):
        self._started_at[name] = self.cluster.scheduler.now
        fault = self._faults.get((machine.name, name))
        if fault == CRASHES:
            self.cluster.scheduler.call_later(2, partial(self._crash, machine, name))
        elif fault == HANGS:
            self.find(machine, name).wait_for_kill(START_TIMEOUT_S)
            raise SundogError("the start timed out")
        elif fault in (NO_START, SLOW_FAILURE):
            threads.sleep(SLOW_FAILURE_S if fault == SLOW_FAILURE else 0.2)
            raise SundogError("no licence")

    def _crash(self, machine, name):
        if machine.is_on and (machine.name, name) in self._faults:
            machine.smf.end_processes(*name.split("."))


def play(tmp_path, groups, scene, size=2, is_metered=False):
    """Run `await scene(estate)` once everything has served for over a minute. In `groups`, NODES is all nodes.

    A test of downtime sets `is_metered`, because the meter takes a slow monitord for one that has stalled.
    """
    source = Shape.with_majority(size).build(groups, timeout_s=20)

    async def begin(cluster):
        needs = {
            f"{group.name}.{one.name}": [
                f"{group.name}.{name}" for name in (one.name, *transitive_dependencies(group, one))
            ]
            for group in cluster.config.groups.values()
            for one in group.resources
        }
        estate = Estate(cluster, needs)
        for machine in cluster.machines:
            machine.run_check = partial(estate.run_check, machine)
        cluster.boot()
        await cluster.until(estate.all_serve, 120)
        estate.client.poll()
        await asyncio.sleep(70)
        await scene(estate)

    patches = {name: value for name, value in _SLOW_INTERVALS.items() if not (is_metered and ".monitord." in name)}
    types = {**resource.parameters(), "zone": ZoneWithoutFile}
    run_cluster(tmp_path, source, begin, types=types, boots=False, within_s=86400.0, patches=patches)

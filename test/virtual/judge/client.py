"""A client that polls every group. It knows the machines, and nothing that Sundog believes. Times are true times."""

import math
from dataclasses import dataclass
from functools import partial

from sundog.monitord.health_state import BAD, CONFIRM
from virtual.judge.applications import NEEDS, Application

POLL_S = 0.02


@dataclass
class TrueOutage:
    """A period in which a group did not answer."""

    group: str
    began_at: float
    node: str  # the node that answered last
    is_host_lost: bool  # that node was switched off, reset or paused
    ended_at: float = math.inf
    next_node: str = ""
    is_ended_by_start: bool = False  # otherwise only the next check can tell that it is over
    started_at: float = math.inf  # when all resources last finished starting
    revealed_at: float = math.inf  # when a check confirmed it, or the group was no longer started
    confirmed_at: float = math.inf  # when a check failed for the second time
    confirmed_on: str = ""

    @property
    def seconds(self):
        return self.ended_at - self.began_at

    def __str__(self):
        return f"{self.seconds:.2f} s from {self.began_at:.2f}"


class Periods:
    """The periods in which a polled condition held."""

    def __init__(self):
        self.spans = []

    def mark(self, now):
        if self.spans and now - self.spans[-1][1] < 1.5 * POLL_S:
            self.spans[-1][1] = now
        else:
            self.spans.append([now - POLL_S, now])

    def seconds_within(self, begin, end):
        return sum(max(min(end, last) - max(begin, first), 0.0) for first, last in self.spans)

    def find_last_end(self, before):
        return max((last for first, last in self.spans if first < before), default=0.0)

    def extend_back(self, at, gap_s):
        """Return the beginning of the periods that lead up to `at` with gaps of less than `gap_s`."""
        for first, last in reversed(self.spans):
            if first < at < last + gap_s:
                at = first
        return at

    def extend_forward(self, at, gap_s):
        for first, last in self.spans:
            if first - gap_s < at < last:
                at = last
        return at


class Client:
    def __init__(self, cluster):
        self.cluster = cluster
        self.defects = {}
        self.applications = {
            group: {machine.name: Application(machine, group, self.defects) for machine in cluster.machines}
            for group in NEEDS
        }
        self.outages = []
        self.current = {}  # by group: the outage that has not ended
        self._started = {}  # by group: the nodes on which all its resources had started at the last poll
        self.hosts = {}  # by group: the node that answered last
        #: By node: when its coordinator did not run, when it ran no checks, and when the network dropped its messages.
        self.absent = {machine.name: Periods() for machine in cluster.machines}
        self.unchecked = {machine.name: Periods() for machine in cluster.machines}
        self.cut_off = {machine.name: Periods() for machine in cluster.machines}
        self.shutdowns = Periods()  # when all nodes that were still running were being shut down
        for machine in cluster.machines:
            machine.run_check = partial(self._run_check, machine)

    def _run_check(self, machine, order):
        result = self.applications[order.group][machine.name].run_check(order.resource)
        outage = self.current.get(order.group)
        if result.state == BAD:
            machine.note(f"the {order.kind} of {order.group}.{order.resource} fails")
        if outage and result.state == BAD and order.kind == CONFIRM and not outage.confirmed_on:
            outage.confirmed_at = self.cluster.scheduler.now
            outage.confirmed_on = machine.name
            outage.revealed_at = min(outage.revealed_at, outage.confirmed_at)
        return result

    def poll(self):
        """Poll now, and from then on."""
        now = self.cluster.scheduler.now
        for machine in self.cluster.machines:
            self._observe_machine(machine, now)
        running = [one for one in self.cluster.machines if one.is_running and not one.is_paused]
        if running and all(one.smf.disabled == [True] for one in running):
            self.shutdowns.mark(now)
        for group in NEEDS:
            self._request(group, now)
        self.cluster.scheduler.call_later(POLL_S, self.poll)

    def _observe_machine(self, machine, now):
        network = self.cluster.network
        is_absent = not machine.is_running or machine.is_paused or machine.coordinator.is_stopped
        if is_absent:
            self.absent[machine.name].mark(now)
        if is_absent or not machine.monitord.is_alive:
            self.unchecked[machine.name].mark(now)
        if network.is_impaired(machine.name):
            self.cut_off[machine.name].mark(now)

    def _request(self, group, now):
        applications = self.applications[group]
        host = next((name for name, one in applications.items() if one.is_answering), "")
        outage = self.current.get(group)
        was_started = self._started.get(group, ())
        self._started[group] = [name for name, one in applications.items() if one.is_started]
        if outage and set(self._started[group]).difference(was_started):
            outage.started_at = now
        if host:
            self.hosts[group] = host
            if outage:
                outage.ended_at = now
                outage.next_node = host
                outage.is_ended_by_start = host not in was_started
                del self.current[group]
                self.cluster.note("client", f"{group} answers on {host} after {outage.seconds:.2f} s")
        elif not outage:
            last = self.cluster[self.hosts[group]]
            self.current[group] = TrueOutage(group, now, last.name, last.is_paused or not last.is_on)
            self.outages.append(self.current[group])
            self.cluster.note("client", f"{group} does not answer")
        elif self._started[group] != [outage.node]:
            outage.revealed_at = min(outage.revealed_at, now)

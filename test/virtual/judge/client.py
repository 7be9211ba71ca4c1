"""The client of this judge. Beside the answers, it follows the evidence that the nodes had. Times are true times."""

import math
from dataclasses import dataclass, field
from functools import partial
from typing import NamedTuple

from sundog.core.ledger.ledger import NEW_ENTRY, STARTING
from sundog.errors import SundogError
from sundog.monitord.health_state import BAD, CONFIRM, GOOD, SECONDARY
from virtual.client import Client, Interruption
from virtual.judge.applications import BLOCKED, NEEDS, REQUESTING_CHECKS, Application
from virtual.judge.shapes import CHECK_INTERVAL_S
from virtual.machine import NO_LINK

POLL_S = 0.02
#: A node sends its news within a second, and the leader forwards it to the other nodes.
REPORT_DELAY_S = 1.2
#: SMF repeats a start method until it has failed this often.
_START_ATTEMPTS = 3


class Sighting(NamedTuple):
    """The moment at which a node got evidence of an outage."""

    at: float
    node: str
    check: str = ""


@dataclass
class TrueOutage(Interruption):
    """A period in which a group did not answer. It is divided where its cause changes between group and network."""

    is_of_network: bool = False  # the group worked on that node, but no path led there
    lost_at: float = math.inf  # when that node was switched off, reset or paused, before it could report the outage
    next_node: str = ""
    is_ended_by_start: bool = False  # otherwise only the next check can tell that it is over
    revealed_at: float = math.inf  # when a check confirmed it, or the group was no longer started
    starts: list = field(default_factory=list)  # a Sighting for each time that the application began to start
    failed_starts: list = field(default_factory=list)  # the node of each; SMF counts only those of its own host
    is_owner_lost: bool = False  # a node that ran or started the group was off or paused meanwhile
    #: A check failed for the second time, a start failed for good, or the owner had been off for the timeout.
    confirmation: Sighting | None = None
    failed_check: Sighting | None = None  # the first confirmation by a check, unless it was lost with its node

    @property
    def group(self):
        return self.service

    @property
    def first_start(self):
        return self.starts[0] if self.starts else None

    def find_last_node(self, at):
        """Return the node that had last started or run the application at that time."""
        return next((one.node for one in reversed(self.starts) if one.at <= at), self.node)


class Periods:
    """The periods in which a polled condition held."""

    def __init__(self, poll_s=POLL_S):
        self.spans = []
        self._poll_s = poll_s

    def mark(self, now):
        if self.spans and now - self.spans[-1][1] < 1.5 * self._poll_s:
            self.spans[-1][1] = now
        else:
            self.spans.append([now - self._poll_s, now])

    def seconds_within(self, begin, end):
        return sum(max(min(end, last) - max(begin, first), 0.0) for first, last in self.spans)

    def find_last_end(self, before):
        return max((last for first, last in self.spans if first < before), default=0.0)

    def extend_back(self, at, gap_s):
        """Return the beginning of the periods that lead up to `at` with gaps of less than `gap_s`."""
        for first, last in sorted(self.spans, key=lambda span: -span[1]):
            if first < at < last + gap_s:
                at = first
        return at

    def extend_forward(self, at, gap_s):
        for first, last in self.spans:
            if first - gap_s < at < last:
                at = last
        return at


class EvidenceClient(Client):
    """With `cabling`, the client is behind its router. Otherwise no fault cuts the client's path to a node."""

    def __init__(self, cluster, cabling=None):
        needs = {group: [f"{group}.{name}" for name in names] for group, names in NEEDS.items()}
        super().__init__(cluster, needs, POLL_S, lambda machine, group: self.applications[group][machine.name].is_sound)
        self.cabling = cabling
        self.timeout_s = cluster.config.timing.timeout_s
        self.defects = {}
        self._results = {}  # by node, group and check: the last one, when it first occurred, and in which monitord
        self._unproven_starts = {}  # by the same keys: when a start ended that no pass has followed
        self.applications = {
            group: {machine.name: Application(machine, group, self.defects) for machine in cluster.machines}
            for group in NEEDS
        }
        self.outages = []  # of all groups, in order
        self._started = {}  # by group: the nodes on which all its resources had started at the last poll
        #: By node: when its coordinator did not run, when it ran no checks, and when the network dropped its messages.
        self.absent = {machine.name: Periods() for machine in cluster.machines}
        self.unchecked = {machine.name: Periods() for machine in cluster.machines}
        self.cut_off = {machine.name: Periods() for machine in cluster.machines}
        #: By node: when no path led to it, and when one led to another node meanwhile.
        self.unreachable = {machine.name: Periods() for machine in cluster.machines}
        self.worse_off = {machine.name: Periods() for machine in cluster.machines}
        self.all_unreachable = Periods()
        self.private_faults = Periods()  # when a node's private cable carried nothing
        self.stopped = {group: Periods() for group in NEEDS}  # when no node had started all its resources
        self.silent = {group: Periods() for group in NEEDS}  # when its requests timed out
        self.unwatched = {group: Periods() for group in NEEDS}  # when its check was overdue, or its new owner lost
        self._checked_at = dict.fromkeys(NEEDS, math.inf)
        self._leaving = set()  # the coordinators that were disabled, which `svcadm enable` does not undo
        self.departures = Periods()  # when any node was being shut down
        self.shutdowns = Periods()  # when all nodes that were still running were being shut down
        for machine in cluster.machines:
            machine.run_check = partial(self._run_check, machine)
            for group, names in NEEDS.items():
                resource = machine.resource(group, names[-1])
                resource.start = partial(self._start, machine, group, resource.start)
                for required in cluster.config.groups[group].rules.after:
                    self.applications[group][machine.name].backends = list(self.applications[required].values())

    def find_outage(self, group, at):
        """Return the outage in which the group certainly was at that time, or None."""
        outages = (one for one in self.outages if one.group == group)
        return next((one for one in outages if one.began_at <= at < one.ended_at - POLL_S), None)

    def find_owner(self, group, at):
        """Return the node that answered for the group at that time."""
        return next((one.node for one in self.outages if one.group == group and one.began_at > at), self.hosts[group])

    def is_disturbed(self, begin, end, node=None):
        """Return whether the node's coordinator, or else any, was absent or cut off between these times."""
        nodes = [node] if node else self.absent
        return any(periods[one].seconds_within(begin, end) for periods in (self.absent, self.cut_off) for one in nodes)

    def _run_check(self, machine, order):
        application = self.applications[order.group][machine.name]
        if order.resource == REQUESTING_CHECKS[order.group]:
            self._checked_at[order.group] = self.cluster.scheduler.now
        result = application.run_check(order)
        if order.kind == SECONDARY and not application.is_started:
            return result  # a stop has overtaken it, so it confirms nothing
        if result == NO_LINK:
            return result  # all nodes may share the fault, so paths.py decides when it is confirmed
        key = machine.name, order.group, order.resource
        now = self.cluster.scheduler.now
        previous, since, monitord = self._results.get(key, (None, now, None))
        if result != previous or monitord is not machine.monitord:  # a new monitord has seen no earlier result
            previous = None
            self._results[key] = result, now, machine.monitord
            if result.text:
                machine.note(f"{result.text}: the {order.kind} of {order.group}.{order.resource} fails")
        if result.state == GOOD and order.group in self.current:
            self._request(order.group, now)  # the service may not last until the next poll
        if result.state == GOOD and result != BLOCKED:
            self._unproven_starts.pop(key, None)
        elif order.spec.is_monitor and key in self._unproven_starts:  # its first try comes after its `start_wait`
            since = max(since, self._unproven_starts[key] + order.spec.start_wait_s + order.spec.every_s)
        stays_blocked = result == previous == BLOCKED and now > since + order.spec.every_s
        if (result.state == BAD and order.kind in (CONFIRM, SECONDARY)) or stays_blocked:
            self._confirm(order.group, machine.name, order.resource)
        return result

    def _start(self, machine, group, start, *arguments):
        self._results.pop((machine.name, group, REQUESTING_CHECKS[group]), None)
        outage = self.current.get(group)
        if outage:
            outage.starts.append(Sighting(self.cluster.scheduler.now, machine.name))
        try:
            start(*arguments)
        except SundogError:
            if outage:
                outage.failed_starts.append(machine.name)
                if outage.failed_starts.count(machine.name) >= _START_ATTEMPTS:
                    self._confirm(group, machine.name)
            raise
        self._unproven_starts[machine.name, group, REQUESTING_CHECKS[group]] = self.cluster.scheduler.now

    def _confirm(self, group, node, check=""):
        outage = self.current.get(group)
        if outage and outage.is_of_network:
            return
        if outage and check and not outage.failed_check:
            outage.failed_check = Sighting(self.cluster.scheduler.now, node, check)
        if outage and not outage.confirmation:
            outage.confirmation = Sighting(self.cluster.scheduler.now, node, check)
            outage.revealed_at = min(outage.revealed_at, outage.confirmation.at)
            self.cluster.note("client", f"the outage of {group} is confirmed")

    def _send_requests(self, now):
        for machine in self.cluster.machines:
            self._observe_machine(machine, now)
        if self.cabling:
            self._observe_paths(now)
        running = [one for one in self.cluster.machines if one.is_running and not one.is_paused]
        self._leaving.update(one.coordinator for one in running if one.smf.disabled == [True])
        leaving = [one for one in running if one.coordinator in self._leaving]
        if leaving:
            self.departures.mark(now)
        if leaving and leaving == running:
            self.shutdowns.mark(now)
        super()._send_requests(now)

    def _observe_machine(self, machine, now):
        network = self.cluster.network
        is_absent = not machine.is_running or machine.is_paused or machine.coordinator.is_stopped
        if is_absent:
            self.absent[machine.name].mark(now)
        if is_absent or not machine.monitord.is_alive:
            self.unchecked[machine.name].mark(now)
        if network.is_impaired(machine.name):
            self.cut_off[machine.name].mark(now)

    def _observe_paths(self, now):
        lost = [name for name in self.unreachable if not self.cabling.reaches_clients(name)]
        for name in lost:
            self.unreachable[name].mark(now)
            (self.worse_off[name] if len(lost) < len(self.unreachable) else self.all_unreachable).mark(now)
        if not all(self.cabling.is_carrying(name, "private") for name in self.unreachable):
            self.private_faults.mark(now)

    def _request(self, group, now):
        applications = self.applications[group]
        host = self.find_server(group)
        outage = self.current.get(group)
        was_started = self._started.get(group, ())
        self._started[group] = [name for name, one in applications.items() if one.is_started]
        if not self._started[group]:
            self.stopped[group].mark(now)
            self._checked_at[group] = now
            if self._is_assigned_to_lost_node(group):
                self.unwatched[group].mark(now)
        elif now > self._checked_at[group] + CHECK_INTERVAL_S + POLL_S:
            self.unwatched[group].mark(now)
        if host:
            self.hosts[group] = host
        lacks_path = bool(host and self.cabling and not self.cabling.reaches_clients(host))
        is_served = host and not lacks_path
        if outage and (is_served or outage.is_of_network != lacks_path):
            outage.ended_at = now
            outage.next_node = self.hosts[group]
            outage.is_ended_by_start = bool(host) and host not in was_started
            del self.current[group]
            if is_served:
                self.cluster.note("client", f"{group} answers on {host} after {outage.seconds:.2f} s")
        if not is_served and group not in self.current:
            self._begin_interruption(TrueOutage(group, now, self.hosts[group], lacks_path))
            self.outages.append(self.current[group])
            self.cluster.note("client", f"no path leads to {group}" if lacks_path else f"{group} does not answer")
        elif not host:
            self._follow(outage, now)

    def _is_assigned_to_lost_node(self, group):
        """Return whether a node that is off or paused may start the group. No other can prove that it does not."""
        ledgers = [one.run.node.ledger for one in self.cluster.machines if one.is_running]
        owners = (one.groups[group].owner for one in ledgers if one.groups.get(group, NEW_ENTRY).state == STARTING)
        return any(self.cluster[name].is_paused or not self.cluster[name].is_on for name in owners)

    def _is_lost_with_its_node(self, sighting, now):
        """Return whether a node has gone down without ever having been able to report what it saw."""
        if self.cluster[sighting.node].is_on:
            return False
        mute = Periods()
        mute.spans = [*self.absent[sighting.node].spans, *self.cut_off[sighting.node].spans]
        return mute.extend_back(now - POLL_S, POLL_S) < sighting.at + REPORT_DELAY_S

    def _follow(self, outage, now):
        owner = self.cluster[outage.node]
        started = self._started[outage.group]
        hosts = (self.cluster[name] for name in (outage.node, outage.find_last_node(now)))
        outage.is_owner_lost = outage.is_owner_lost or any(one.is_paused or not one.is_on for one in hosts)
        if owner.is_paused or not owner.is_on:
            # A coordinator that hangs until its host is reset has been unable to report since the hang began.
            absent_at = max(self.absent[outage.node].extend_back(now - POLL_S, 0.0), outage.began_at)
            if absent_at < outage.revealed_at:
                outage.lost_at = min(outage.lost_at, absent_at)
            elif now < outage.revealed_at + REPORT_DELAY_S:
                outage.lost_at = min(outage.lost_at, now - POLL_S)
        if outage.failed_check and self._is_lost_with_its_node(outage.failed_check, now):
            outage.failed_check = None
        if started != [outage.node]:
            outage.revealed_at = min(outage.revealed_at, now)
        if not started and now > outage.lost_at + self.timeout_s:
            self._confirm(outage.group, "")
        if any(one.holds_requests for one in self.applications[outage.group].values()):
            self.silent[outage.group].mark(now)

"""One simulation run: starts a healthy cluster, injects one or two permanent faults, and measures each group's
downtime.
"""

from collections.abc import Mapping, Sequence
from random import Random

from sundog.config.model import Cluster
from sundog.core.messages.events import Requested
from sundog.core.messages.requests import OnlineGroup
from sundog.incident.start_stop_durations import GroupDurations
from sundog.rehearsal.environment import SimulatedEnvironment
from sundog.rehearsal.faults import COORDINATOR, HOST, RESOURCE, Fault
from sundog.rehearsal.simulated_host import RehearsalHost

#: Multiples of `timing.timeout`. After the first, every usual lease that a fault ends has expired. No decision takes as
#: long as the second.
_SETTLED_TIMEOUTS = 2.0
_GIVE_UP_TIMEOUTS = 10.0
#: A node that is outside may lose its lease this much later (claim 163).
_GRACE_TIMEOUTS = 3.0
#: The range of seconds within which SMF restarts a dead coordinator.
_RESTART_S = (0.2, 0.8)
_LONGEST_S = 7200.0


class SimulationRun:
    """One simulation run. `doubled` collects the groups that were online on two hosts at once."""

    def __init__(self, cluster: Cluster, times: Mapping[str, GroupDurations], random: Random) -> None:
        self._site = SimulatedEnvironment(cluster, times, random)
        self._timeout_s = cluster.timing.timeout_s
        self._hosts: dict[str, RehearsalHost] = {}
        self._hosts.update((name, RehearsalHost(self._site, name, self._hosts, self._serves)) for name in cluster.nodes)
        self._serving: dict[str, set[str]] = {name: set() for name in cluster.groups}
        self._lost_at = dict.fromkeys(cluster.groups, 0.0)
        self._downtime_s = dict.fromkeys(cluster.groups, 0.0)
        self.doubled: set[str] = set()

    def play(self, faults: Sequence[Fault]) -> dict[str, float | None]:
        """Inject the faults. Return the downtime in seconds of each group that ran before, or None if it
        stayed down.
        """
        site = self._site
        self._set_up()
        ran = [name for name in self._serving if name not in self._lost_at]
        self._lost_at, self._downtime_s, site.timed = {}, dict.fromkeys(self._serving, 0.0), True
        for fault in faults:
            self._inject(fault)
            site.run(site.random.uniform(0, _SETTLED_TIMEOUTS * self._timeout_s))
        while site.now < _LONGEST_S and not self._is_decided():
            site.run(self._timeout_s / 2)
        back_at = self._starting()
        downtime_s: dict[str, float | None] = {}
        for name in ran:
            if name not in self._lost_at:
                downtime_s[name] = self._downtime_s[name]
            elif name in back_at:
                downtime_s[name] = self._downtime_s[name] + back_at[name] - self._lost_at[name]
            else:
                downtime_s[name] = None
        return downtime_s

    def _set_up(self) -> None:
        site = self._site
        beat_s = self._site.cluster.timing.beat_s
        for host in self._hosts.values():
            site.later(site.random.uniform(0, beat_s), host.start_coordinator)
        site.run(beat_s)
        for name, group in site.cluster.groups.items():
            if group.rules.start == "manual":
                host.submit_event(Requested(name, OnlineGroup(name)))
        while self._lost_at and not self._is_quiet(_GIVE_UP_TIMEOUTS):
            site.run(beat_s)
        if any(group.replica is not None for group in site.cluster.groups.values()):
            site.run(self._timeout_s)  # the standbys get in step
        site.run(site.random.uniform(3 * beat_s, 5 * beat_s))

    def _inject(self, fault: Fault) -> None:
        site = self._site
        site.note_change()
        if fault.kind == COORDINATOR:
            self._hosts[fault.node].kill_coordinator()
            site.later(site.random.uniform(*_RESTART_S), self._hosts[fault.node].start_coordinator)
        elif fault.kind == RESOURCE:
            for node in sorted(self._serving[fault.part]):
                self._hosts[node].break_resource(fault.part)
        else:
            site.failed.add((fault.node, fault.part))
            if fault.kind == HOST:
                self._hosts[fault.node].power_off()
            for host in self._hosts.values():
                host.check_network()

    def _is_decided(self) -> bool:
        """Return whether the outcome is known. A start that nothing waits for is not simulated to its end."""
        if self._is_long_lease_running_out():
            self._site.note_change()
            return False
        starting = self._starting()
        if self._lost_at.keys() <= starting.keys():
            return self._is_quiet(_SETTLED_TIMEOUTS + (_GRACE_TIMEOUTS if self._is_any_node_outside() else 0.0))
        return not starting and self._is_quiet(_GIVE_UP_TIMEOUTS)

    def _is_long_lease_running_out(self) -> bool:
        """Return whether a node serves on a long lease that is no longer renewed, or a leader waits for one."""
        now = self._site.now
        for host in self._hosts.values():
            node = host.node
            if node is None:
                continue
            if node.leased_from + self._timeout_s < now < (node.lease_until or 0.0):
                return True
            if node.leader == host.name and any(lease.ended_in for lease in node.ledger.long_leases.values()):
                return True
        return False

    def _is_any_node_outside(self) -> bool:
        return any(host.node and host.node.list_other_side(self._site.now) for host in self._hosts.values())

    def _is_quiet(self, timeouts: float) -> bool:
        return self._site.now >= self._site.changed_at + timeouts * self._timeout_s

    def _starting(self) -> dict[str, float]:
        groups = self._site.cluster.groups
        return {
            name: at
            for host in self._hosts.values()
            for name, at in host.starting.items()
            if not self._site.unreachable_resource(host.name, groups[name])
        }

    def _serves(self, group: str, node: str, yes: bool) -> None:
        nodes = self._serving[group]
        now = self._site.now
        if yes:
            nodes.add(node)
            self._downtime_s[group] += now - self._lost_at.pop(group, now)
        else:
            nodes.discard(node)
        if not nodes:
            self._lost_at.setdefault(group, now)
        elif len(nodes) > 1:
            self.doubled.add(group)

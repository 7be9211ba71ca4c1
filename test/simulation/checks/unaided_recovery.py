"""Checks that every group serves within a minute of the last fault, and keeps serving, without help.

Operators undo their own orders. Beyond that they act only when the minute is over, and only for a group that safety or
the configuration keeps down. Each such exemption applies once to a group.

A resource that runs, and stays ill until its next start, gets more time but no help. Limits protect what runs, so its
pauses double, and the last one can be as long as the illness before it.
"""

from simulation.checks import exemptions
from simulation.checks.excused_waits import find_need_for_operator, find_required_manual_standby, list_held_groups
from simulation.checks.exemptions import SERVICE_LIMIT_S, Exemption
from simulation.checks.placement_rules import allowed_nodes
from simulation.world import World
from sundog.core.ledger.ledger import STOP_FAILED
from sundog.core.messages.requests import EndMaintenance, LeaderRequest, OnlineGroup, ResetTimeouts

_POLL_S = 0.5
#: Some leases may have expired already, with their hosts about to be reset.
_STEADY_TIMEOUTS = 5
#: By this time every host must be up, and no order may be left.
_SETTLED_S = 600.0


def await_recovery(world: World) -> None:
    """Wait until every group serves. Then bring back the hosts that stay out by design, and wait again."""
    RecoveryJudge(world).check()
    if any(machine.is_disk_fenced for machine in world.machines.values()):
        world.exemptions[exemptions.FENCED_FROM_DISKS.name] += 1
        world.reboot_fenced_hosts()
        RecoveryJudge(world).check()


class RecoveryJudge:
    def __init__(self, world: World) -> None:
        self._world = world
        self._began_at = world.now
        self._hindered_at = world.now  # when the last fault or order ended
        self._undoing: dict[LeaderRequest, float] = {}  # when each was last submitted
        self._used: set[tuple[str, Exemption]] = set()
        self._timeout_s = min(world.invariants.latest.wait_s(world.cluster.timing), world.orders.longest_timeout_s)
        self._illness_s = {name: world.now - world.resource_faults.ill_since(name) for name in world.cluster.groups}
        self._lingered_at: dict[str, float] = {}  # when each group last ran with such an illness

    def check(self) -> None:
        world = self._world
        troubled_at = world.now
        while world.now < troubled_at + _STEADY_TIMEOUTS * world.cluster.timing.timeout_s:
            world.run(_POLL_S)
            outages = {name: text for name in world.cluster.groups if (text := self._describe_outage(name))}
            problems = [*outages.values(), *(f"{key} is down" for key in world.members if not world.is_up(key))]
            problems += self._undo_orders()
            if problems:
                troubled_at = world.now
            if problems and world.now > self._began_at + _SETTLED_S and not any(map(self._may_linger, outages)):
                world.fail(*problems)
            self._lingered_at.update(dict.fromkeys(filter(self._has_lingering_illness, outages), world.now))
            if outages and world.now > self._hindered_at + SERVICE_LIMIT_S:
                self._excuse(outages)

    def _describe_outage(self, group: str) -> str:
        world = self._world
        if world.online(group):
            return "; ".join(world.recovery_checker.unserved_resources(group))
        entry = world.entry(group)
        return f"{group} is {entry.state} at {entry.owner} ({entry.reason})"

    def _has_lingering_illness(self, group: str) -> bool:
        """Return whether the whole group runs, with an injected illness that only a start ends."""
        world = self._world
        owner = world.online(group)
        if owner is None:
            return False
        states = world.smf(owner).groups[group].states
        faults = (world.resource_faults.find(owner, group, name) for name in states)
        return set(states.values()) == {"on"} and any(fault and fault.until_restart for fault in faults)

    def _may_linger(self, group: str) -> bool:
        """Return whether the group may still wait for the start that ends its illness, or is just getting it."""
        world = self._world
        return (
            group in self._lingered_at
            and world.now <= self._lingered_at[group] + _STEADY_TIMEOUTS * world.cluster.timing.timeout_s
            and world.now <= self._hindered_at + self._illness_s[group] + SERVICE_LIMIT_S
        )

    def _undo_orders(self) -> list[str]:
        """Ask for the end of each order that is in force, and describe those requests."""
        world = self._world
        requests = self._list_undoing_requests()
        if self._undoing.keys() - requests:
            self._hindered_at = world.now
            self._undoing = {request: sent for request, sent in self._undoing.items() if request in requests}
        leader = world.leader()
        for request in requests if leader else ():
            if request not in self._undoing or world.now > self._undoing[request] + self._timeout_s:
                world.submit(request, leader or "")
                self._undoing[request] = world.now
        return [f"{request} has no effect" for request in requests]

    def _list_undoing_requests(self) -> list[LeaderRequest]:
        world = self._world
        ledger = world.invariants.latest
        requests: list[LeaderRequest] = [ResetTimeouts()] if ledger.stretches else []
        for name in ledger.maintenance if world.orders.has_begun_maintenance else ():
            kind, _, which = name.partition(" ")
            requests.append(EndMaintenance(which if kind == "group" else "", which if kind == "node" else ""))
        return requests + [
            OnlineGroup(name) for name in filter(world.orders.is_offline_on_request, world.cluster.groups)
        ]

    def _excuse(self, outages: dict[str, str]) -> None:
        """Grant more time for the groups that are still down, or fail."""
        world = self._world
        longer_s = self._timeout_s - world.first.timing.timeout_s
        if longer_s > 0 and self._use("", exemptions.LONGER_TIMEOUT):
            self._hindered_at += _STEADY_TIMEOUTS * longer_s
            return
        for name in list(filter(self._may_linger, outages)):
            self._use(name, exemptions.LINGERING_ILLNESS)
            del outages[name]
        if not outages:
            return
        needs = {name: need for name in outages if (need := self._find_need(name)) and self._use(name, need)}
        for name in sorted(outages.keys() - needs.keys()):
            may_wait_for_others = needs and not allowed_nodes(world.cluster, world.invariants.latest, name)
            if not may_wait_for_others:
                world.fail(f"{SERVICE_LIMIT_S:g} s after the last fault, {outages[name]}")
        for name, need in needs.items():
            self._act_as_operator(name, need)
        self._hindered_at = world.now

    def _use(self, group: str, exemption: Exemption) -> bool:
        """Count the exemption and return True, unless the group has had it already."""
        if (group, exemption) in self._used:
            return False
        self._used.add((group, exemption))
        self._world.exemptions[exemption.name] += 1
        return True

    def _find_need(self, group: str) -> Exemption | None:
        world = self._world
        allowed = allowed_nodes(world.cluster, world.invariants.latest, group)
        fenced = {key for key, machine in world.machines.items() if machine.is_disk_fenced}
        if fenced and fenced.issuperset(world.replication.with_data(group, allowed)):
            return exemptions.FENCED_FROM_DISKS
        return find_need_for_operator(world, group)

    def _act_as_operator(self, group: str, need: Exemption) -> None:
        world = self._world
        if need == exemptions.FENCED_FROM_DISKS:
            world.reboot_fenced_hosts()
        elif need == exemptions.BLOCKED_STOP:
            world.smf(world.entry(group).owner or "").clean_up_by_hand(group)
            world.ask("clear", group)
        elif need == exemptions.COSTLY_GROUP:
            for name in list_held_groups(world, group):
                if world.entry(name).state == STOP_FAILED:
                    world.smf(world.entry(name).owner or "").clean_up_by_hand(name)
                world.ask("clear", name)
        elif need == exemptions.UNKNOWN_NEWEST_COPY:
            self._choose_copy(group)
        else:
            world.ask("online", group, find_required_manual_standby(world, group))

    def _choose_copy(self, group: str) -> None:
        world = self._world
        replication = world.replication
        if replication.restore_if_no_node_has_data(group):
            world.run(2 * world.cluster.timing.timeout_s)
        for node in world.cluster.groups[group].nodes:
            if (
                group in replication.groups_without_source()
                and world.await_reply(replication.accept_loss(group, node)).ok
            ):
                return

"""The machines, cables and devices of a scenario, in the state in which its troubles find them."""

import asyncio
from collections import Counter
from functools import partial
from math import inf
from unittest.mock import patch

from sundog import resource
from sundog.core.ledger import formats
from sundog.core.vote.voting import Voting
from sundog.replication.duties import FaultCode, ReplicationFault
from virtual.cabling import Cabling
from virtual.cluster import VirtualCluster
from virtual.comparison.layout import APPLICATION, DISK_FILE, WITNESS_NAME, build_source
from virtual.comparison.observer import Observer
from virtual.comparison.scenario import (
    BOOT_S,
    DISK,
    REPLICATED,
    STOP_FAILS_IF_DOWN,
    STOP_NEEDS_NETWORK,
    Scenario,
)
from virtual.devices import DevicePath
from virtual.hardware import VirtualHardware
from virtual.resources import ZoneWithoutFile
from virtual.two_sites import ReplicaCluster

ROUTER = "router"
_PUBLIC_ADDRESS = "192.0.2.254"
_START_S = 1.0
_SET_UP_S = 90.0
_POLL_S = 0.25
#: The nodes learn their neighbours, and the speed of the quorum device.
_LEAD_IN_S = 6.0


class _CabledReplicaCluster(ReplicaCluster):
    """Its rounds need a cable, and tell `on_round` their source and standby."""

    def _fault(self, machine, node):
        addresses = self.config.nodes[node].addresses
        has_path = any(self.network.can_converse(machine, self[node], address) for address in addresses)
        return super()._fault(machine, node) if has_path else ReplicationFault(FaultCode.UNREACHABLE)

    def _carry_out(self, machine, duty, acknowledged):
        before = dict(self.copies)
        report = super()._carry_out(machine, duty, acknowledged)
        for node, copy in self.copies.items():
            if copy is not before[node]:
                self.on_round(machine.name, node)
        return report


def _only_candidate(leader):
    """Keep the other nodes out of the first election, so that every library begins with the same leader."""
    candidacy_at = Voting.candidacy_at
    return patch.object(Voting, "candidacy_at", lambda voting: candidacy_at(voting) if voting.name == leader else inf)


class Room:
    def __init__(self, folder, scenario: Scenario):
        self.scenario = scenario
        has_replica = any(group.kind == REPLICATED for group in scenario.groups)
        kind = _CabledReplicaCluster if has_replica else VirtualCluster
        self.cluster = kind(folder, build_source(scenario), {**resource.parameters(), "zone": ZoneWithoutFile})
        self.cluster.hardware = VirtualHardware(self.cluster)
        self.cabling = Cabling(self.cluster)
        self.observer = Observer(self)
        self.power_cuts = Counter()  # by node: the troubles that keep it off
        if has_replica:
            self.cluster.on_round = self.observer.writes["db"].copy
        for machine in self.cluster.machines:
            machine.reboot_s = BOOT_S
            for group in scenario.groups:
                self._give_habits(machine, group)

    def _give_habits(self, machine, group):
        application = machine.resource(group.name, APPLICATION)
        application.start_s = _START_S
        application.stop_s = group.stop_s
        application.stop_fails_if_down = group.stop_habit == STOP_FAILS_IF_DOWN
        if group.stop_habit == STOP_NEEDS_NETWORK:
            application.is_stop_blocked = lambda: not self.reaches_clients(machine.name)

    def reaches_clients(self, node):
        is_cut = partial(self.cluster.network.is_cut, address=_PUBLIC_ADDRESS)
        return not is_cut(node, ROUTER) and not is_cut(ROUTER, node)

    async def set_up(self):
        """Boot, and return when the scenario's leader leads and each group runs on its first node."""
        with _only_candidate(self.scenario.leader):
            self.cluster.boot()
            await self._wait_for("the cluster has not started", self._has_started)
        random = self.cluster.scheduler.random
        for quality in self.scenario.paths:
            path = DevicePath(quality.delay_s, quality.error_rate, random.random())
            if self.scenario.device == DISK:
                self.cluster.hardware.disk_paths[quality.node, DISK_FILE] = path
            else:
                self.cluster.device(WITNESS_NAME).paths[quality.node] = path

    async def lead_in(self, phase_s):
        await asyncio.sleep(_LEAD_IN_S + phase_s)

    async def _wait_for(self, failure, claim):
        deadline = self.cluster.scheduler.now + _SET_UP_S
        while not claim():
            assert self.cluster.scheduler.now < deadline, failure
            await asyncio.sleep(_POLL_S)

    def _has_started(self):
        machines = self.cluster.machines
        if not all(machine.is_member and machine.run.node.ledger.format == formats.NEWEST for machine in machines):
            return False
        if isinstance(self.cluster, _CabledReplicaCluster) and not self._is_replica_in_step():
            return False
        return all(self.observer.find_server(group.name) == group.nodes[0] for group in self.scenario.groups)

    def _is_replica_in_step(self):
        record = self.cluster.entry("n1", "db").replica
        return bool(record and record.in_step)

    def is_at_rest(self):
        """Return whether every group serves, and every host that is on is a member."""
        are_members = all(machine.is_member for machine in self.cluster.machines if machine.is_on)
        return are_members and self.observer.is_all_served()

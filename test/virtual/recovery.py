"""Judges the time after the last fault: every group must serve within a minute and keep serving, without help."""

import asyncio

from simulation.checks import exemptions
from sundog.core.ledger._host_loss import IDLE_HOST, PAUSED
from sundog.core.ledger.ledger import OFFLINE, STOP_FAILED

_POLL_S = 0.5
#: By this time all nodes must also be members, and have the same configuration.
_AGREEMENT_S = 180.0


def find_stopped_groups(cluster):
    """Describe each group that does not run whole on exactly one machine."""
    for name in cluster.config.groups:
        active = {
            (machine.name, resource): one.has_started
            for machine in cluster.machines
            for (group, resource), one in machine.resources.items()
            if group == name and one.is_active
        }
        wanted = {
            (machine.name, one.name): True
            for machine in cluster.machines
            if machine.runs(name)
            for one in machine.run.node.cluster.groups[name].resources
        }
        if not active or active != wanted:
            entry = cluster.invariants.latest.groups.get(name)
            said = entry and f"{entry.state} on {entry.owner} ({entry.reason})"
            yield f"{name} is {said}, with {sorted(active)} active"


class RecoveryJudge:
    """`storm.find_outages()` describes the groups that do not serve, and `storm.exemptions` gets the counts."""

    def __init__(self, storm):
        self._storm = storm
        self._cluster = storm.cluster
        self._faults = storm.faults
        self._cleared = set()
        self._ended_at = self._now  # when the last fault or operator's order ended

    @property
    def _now(self):
        return self._cluster.scheduler.now

    async def check(self):
        self._cluster.note("judge", "the faults are over")
        await self._await_steady_service()

    async def _await_steady_service(self):
        troubled_at = self._now
        while self._now < troubled_at + self._storm.steady_s:
            await asyncio.sleep(_POLL_S)
            outages = list(self._storm.find_outages())
            disagreements = list(self._find_disagreements())
            await self._end_requested_stops()  # a slow command must not count as steady service
            if outages or disagreements:
                troubled_at = self._now
            if outages and self._now > self._ended_at + exemptions.SERVICE_LIMIT_S:
                await self._clear_costly_groups()
            if outages and self._now > self._ended_at + exemptions.SERVICE_LIMIT_S:
                assert self._faults.maintenance_until > self._ended_at, f"liveness: {'; '.join(outages)}"
                self._storm.exemptions[exemptions.MAINTENANCE.name] += 1
                self._ended_at = self._faults.maintenance_until
            if self._now > self._ended_at + _AGREEMENT_S:
                assert not disagreements, f"agreement: {'; '.join(disagreements)}"

    async def _clear_costly_groups(self):
        """Clear, once, each group that is held for the hosts that it has cost, if so many have really gone down."""
        lost_hosts = sum(machine.power_cuts for machine in self._cluster.machines)
        members = [one for one in self._cluster.machines if one.is_member]
        for name, entry in self._cluster.invariants.latest.groups.items():
            loss = entry.host_loss
            if loss is None or loss.count > lost_hosts:
                continue
            is_paused = loss.restraint in (PAUSED, IDLE_HOST) and loss.count >= (2 if loss.by_stop else 3)
            is_held = is_paused or entry.state == STOP_FAILED
            if is_held and members and name not in self._cleared:
                self._cleared.add(name)
                await self._faults.run_command(members[0], f"group clear {name}")
                self._storm.exemptions[exemptions.COSTLY_GROUP.name] += 1
                self._ended_at = self._now

    async def _end_requested_stops(self):
        """Undo the orders of injected operators to take a group offline or to stop a resource, each only once."""
        members = [one for one in self._cluster.machines if one.is_member]
        for key in sorted(self._faults.stopped):
            if members and members[0].is_on and self._is_recorded(*key):
                await self._faults.start_resource(members[0], key, "--no-wait")
                if not self._is_recorded(*key):
                    self._faults.stopped.remove(key)
                    self._storm.exemptions[exemptions.OFFLINE_ON_REQUEST.name] += 1
                    self._ended_at = self._now
        for group in sorted(self._faults.taken_offline):
            ledger = self._cluster.invariants.latest
            if members and members[0].is_on and not ledger.maintenance and ledger.groups[group].wanted == OFFLINE:
                await self._faults.run_command(members[0], f"group online {group} --no-wait")
                if self._cluster.invariants.latest.groups[group].wanted != OFFLINE:
                    self._faults.taken_offline.remove(group)
                    self._storm.exemptions[exemptions.OFFLINE_ON_REQUEST.name] += 1
                    self._ended_at = self._now

    def _is_recorded(self, group, name):
        return name in self._cluster.invariants.latest.groups[group].stop_records

    def _find_disagreements(self):
        ledger = self._cluster.invariants.latest
        if ledger.maintenance:
            yield f"the maintenance of {', '.join(ledger.maintenance)} does not expire"
        yield from (f"{name} stays unhealthy" for name, entry in ledger.groups.items() if entry.is_unhealthy)
        for machine in self._cluster.machines:
            if not machine.is_member:
                yield f"{machine.name} is not in the cluster"
            elif machine.run.node.cluster.digest != ledger.config_digest:
                yield f"{machine.name} lacks configuration {ledger.config_version}"
            for name in self._cluster.config.groups:
                entry = self._cluster.entry(machine.name, name)
                if (entry.state, entry.owner) != ("online", self._cluster.owner(name)):
                    yield f"{machine.name} says that {name} is {entry.state} on {entry.owner}"

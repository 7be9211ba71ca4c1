"""Faults of running resources, and each host's health checks, which may be wrong, late or hung.

To save time, checks run only after something may have changed, within `CHECK_INTERVAL_S`. The checks in between would
give the same result.
"""

from dataclasses import dataclass
from typing import TYPE_CHECKING

from sundog.core.cause import codes
from sundog.core.cause.codes import Cause
from sundog.core.group.service_verdict import CheckEvidence, Stoppage, assess_service
from sundog.core.messages.check_result import BAD, GOOD, CheckResult, failed_check
from sundog.core.messages.events import ResourceHealthy, ResourceUnhealthy, ServiceAssessed
from sundog.core.messages.service_assessment import ServiceAssessment
from sundog.core.recovery.failure_records import verification_period_s
from sundog.kinds import RESTART

if TYPE_CHECKING:
    from simulation.hardware.machine import Machine
    from simulation.world import World

CHECK_INTERVAL_S = 2.0
_CHECK_DURATION_S = 0.1  # including the second check that confirms a failure
_NOT_REPORTED = "?"
_PASSED = CheckResult(GOOD, "")
#: Faults that follow each other this closely are one illness, because no check need have passed in between.
_RELAPSE_S = 10.0


@dataclass(eq=False)
class ResourceFault:
    """A fault that makes resources unhealthy. An empty `group`, `resource` or `host` matches all."""

    cure: str = RESTART  # the recovery action that the health check asks for
    group: str = ""
    resource: str = ""
    host: str = ""  # the key of a machine
    until_restart: bool = False  # the next start of an affected resource ends the fault
    is_false_alarm: bool = False  # the resource is healthy, and only its check fails

    def affects(self, host: str, group: str, resource: str) -> bool:
        return self.host in ("", host) and self.group in ("", group) and self.resource in ("", resource)

    def __str__(self) -> str:
        what = ".".join(part for part in (self.group, self.resource) if part) or "everything"
        return (
            f"{what} {'is called ill' if self.is_false_alarm else 'is ill'} on {self.host or 'all hosts'}; cure "
            f"{self.cure}"
        )


class ActiveFaults:
    """All resource faults that are active in a world."""

    def __init__(self, world: "World") -> None:
        self.world = world
        self.active: list[ResourceFault] = []
        self._began_at: dict[ResourceFault, float] = {}
        self._ended_at: dict[ResourceFault, float] = {}

    def find(self, host: str, group: str, resource: str) -> ResourceFault | None:
        return next((fault for fault in self.active if fault.affects(host, group, resource)), None)

    def ill_since(self, group: str) -> float:
        """Return since when the group has had resource faults without a break."""
        since = self.world.now
        for fault in [*self.active, *reversed(self._ended_at)]:
            if fault.group in ("", group) and self._ended_at.get(fault, since) + _RELAPSE_S >= since:
                since = min(since, self._began_at[fault])
        return since

    def begin(self, fault: ResourceFault) -> None:
        self._began_at[fault] = self.world.now
        self._ended_at.pop(fault, None)
        self.active.append(fault)
        self.world.note(fault.host or "world", str(fault))
        self._check_all_hosts()

    def end(self, *ills: ResourceFault) -> None:
        """End these faults, unless they have ended already."""
        for fault in [active for active in self.active if active in ills]:
            self.active.remove(fault)
            self._ended_at[fault] = self.world.now
            self.world.note(fault.host or "world", f"no more: {fault}")
            self._check_all_hosts()

    def started(self, host: str, group: str, resource: str) -> None:
        self.end(*(fault for fault in self.active if fault.until_restart and fault.affects(host, group, resource)))

    def _check_all_hosts(self) -> None:
        for machine in self.world.machines.values():
            if machine.power:
                machine.monitor.schedule_all_checks()


class SimulatedMonitord:
    """sundog-monitord of one boot of a host, and the verdicts that the coordinator derives from its results."""

    def __init__(self, machine: "Machine") -> None:
        self.machine = machine
        self.slow_s = 0.0  # delay before a check result is reported
        self._reported: dict[tuple[str, str], str] = {}  # group, resource -> the recovery action that it needs, or ""
        self._passed_in: dict[tuple[str, str], int] = {}  # the epoch in which each check was last good
        self._free_at = 0.0  # keeps the results in order
        self._run = 0  # results of an earlier run are dropped
        # the results that the coordinator has, or None while it awaits one; a check without an entry has always passed
        self._received: dict[tuple[str, str], CheckResult | None] = {}
        self._patient_until: dict[str, float] = {}  # by group
        self._assessed: dict[str, ServiceAssessed] = {}

    def came_online(self, group: str) -> None:
        """Discard the group's earlier results, and check it again."""
        instance = self.machine.smf.groups[group] if self.machine.smf else None
        for resource in instance.resources if instance and instance.is_serving else ():
            if not self.machine.world.resource_faults.find(self.machine.key, group, resource.name):
                self._passed_in[group, resource.name] = instance.epoch
        known = [key for key in self._reported if key[0] == group]
        self._reported.update(dict.fromkeys(known, _NOT_REPORTED))
        self._await_results(group)
        if (
            known
            or self.machine.world.resource_faults.active
            or (self.machine.smf and not self.machine.smf.groups[group].is_serving)
        ):
            self.schedule_check(group)

    def is_unhealthy(self, group: str, resource: str) -> bool:
        return self._reported.get((group, resource), "") not in ("", _NOT_REPORTED)

    def restart(self) -> None:
        """Restart the daemon, which ends any hang."""
        self.machine.world.note(self.machine.key, "monitord restarts")
        self._run += 1
        self.slow_s = self._free_at = 0.0
        self.connected()

    def connected(self) -> None:
        """Report all results again, because this daemon or the coordinator has just started."""
        self._reported = dict.fromkeys(self._reported, _NOT_REPORTED)
        self._assessed.clear()
        for group in self.machine.smf.active if self.machine.smf else ():
            self._await_results(group)
        self.schedule_all_checks()

    def schedule_all_checks(self) -> None:
        if self.machine.smf is not None and (self._reported or self.machine.world.resource_faults.active):
            for group in self.machine.smf.active:
                self.schedule_check(group)

    def schedule_check(self, group: str) -> None:
        self.machine.daemon_later(0.0, self._assess, group)
        self.machine.later(CHECK_INTERVAL_S * self.machine.world.random.random(), self._check, group)

    def _check(self, group: str) -> None:
        machine = self.machine
        smf = self.machine.smf
        instance = None if smf is None else smf.groups.get(group)
        if instance is None or not instance.is_settled:
            return  # the group is checked when it is online again
        for resource in instance.resources:
            fault = machine.world.resource_faults.find(machine.key, group, resource.name)
            cure = "" if fault is None else fault.cure
            if instance.states[resource.name] != "on":
                cure = RESTART
            if not cure:
                self._passed_in[group, resource.name] = instance.epoch
            has_passed = self._passed_in.get((group, resource.name)) == instance.epoch
            if cure and (has_passed or not instance.is_serving):
                machine.world.recovery_checker.begin_outage(group)
            if self._reported.get((group, resource.name), "") != cure:
                self._reported[group, resource.name] = cure
                self._send_result(
                    instance.epoch,
                    ResourceUnhealthy(group, resource.name, failed_check("it does not answer", cure), "", has_passed)
                    if cure
                    else ResourceHealthy(group, resource.name),
                )

    def _send_result(self, epoch: int, event: ResourceUnhealthy | ResourceHealthy) -> None:
        now = self.machine.world.now
        self._free_at = max(self._free_at, now + _CHECK_DURATION_S + self.slow_s)
        self.machine.later(self._free_at - now, self._deliver, self._run, epoch, event)

    def _deliver(self, run: int, epoch: int, event: ResourceUnhealthy | ResourceHealthy) -> None:
        if run == self._run:
            self.machine.daemon_later(0.001, self._receive, epoch, event)

    def _receive(self, epoch: int, event: ResourceUnhealthy | ResourceHealthy) -> None:
        """Pass a result to the core.

        The coordinator knows its epoch, but not whether the resource has restarted since.
        """
        instance = None if self.machine.smf is None else self.machine.smf.groups.get(event.group)
        if instance is not None and instance.epoch == epoch and instance.is_settled:
            if isinstance(event, ResourceUnhealthy) and event.result.action != RESTART:
                self.machine.world.recovery_checker.allow_new_budget(event.group)
            self._received[event.group, event.resource] = getattr(event, "result", _PASSED)
            self.machine.handle_event(event)
            self._assess(event.group)

    def _await_results(self, group: str) -> None:
        awaited = [key for key in self._reported if key[0] == group]
        self._received.update(dict.fromkeys(awaited))
        definition = self.machine.world.cluster.groups.get(group)
        if awaited and definition is not None:
            patience_s = max(verification_period_s(definition, one) for one in definition.resources)
            self._patient_until[group] = self.machine.world.now + patience_s
            self.machine.daemon_later(patience_s + _CHECK_DURATION_S, self._assess, group)
        self.machine.daemon_later(0.0, self._assess, group)

    def _assess(self, group: str) -> None:
        instance = None if self.machine.smf is None else self.machine.smf.groups.get(group)
        if instance is None:
            return
        stoppages = [
            Stoppage(Cause(codes.RESOURCE_IN_TRANSITION, resource=name))
            for name, state in instance.states.items()
            if state != "on"
        ]
        has_time = self.machine.world.now < self._patient_until.get(group, 0.0)
        results = {one.name: self._received.get((group, one.name), _PASSED) for one in instance.resources}
        checks = [
            CheckEvidence(name, is_starting=has_time)
            if result is None
            else CheckEvidence(name, "", result, result.state == BAD)
            for name, result in results.items()
        ]
        last = self._assessed.get(group)
        before = ServiceAssessment() if last is None else last.assessment
        self._assessed[group] = ServiceAssessed(group, instance.epoch, assess_service(before, stoppages, checks))
        if self._assessed[group] != last:
            self.machine.handle_event(self._assessed[group])

"""One seeded hour in which one application has a lasting fault. Clients judge what that costs the healthy ones."""

import asyncio
import math
from functools import partial

from sundog.config.model import NEW_CLUSTER_TIMEOUT_S
from sundog.monitord.health_state import BAD, GOOD, ProbeResult
from virtual.alerts import ALERTS
from virtual.containment import downtime
from virtual.containment.estate import CRASHES, NO_ANSWER, NO_START, SLOW_FAILURE, SLOW_FAILURE_S, Estate
from virtual.containment.layout import SHAPES, Application, build_source, draw_applications, list_needed
from virtual.seeded_run import SeededRun

#: The application works, and an operator restarts it. This shows a fault of the stop alone.
RESTARTED = "restarted by an operator"
#: The application works, and an operator keeps it stopped.
KEPT_STOPPED = "stopped on request"
#: The states of the stop. If only the command fails, a kill still ends the application.
STOPS = "stops"
COMMAND_FAILS = "the stop command fails"
UNSTOPPABLE = "cannot be stopped"

FAULT_S = 3600.0
#: The longest interruption of a healthy application, and the longest wait for the repaired one.
_RETURN_S = 60.0
#: An hour at the shipped pace takes over a minute of processor time, nearly all of it for routine work. A slow run
#: has this `timing.timeout`, these intervals, fewer checks and no alerts. Recovery keeps its limits and pauses.
_SLOW_TIMEOUT_S = 60.0
_SLOW_INTERVALS = {
    "sundog.daemon._readiness.owner_readiness._POLL_S": 30.0,
    "sundog.daemon.drills.controller.CHECK_INTERVAL_S": 600.0,
    "sundog.daemon.health_reports.disk_space.CHECK_INTERVAL_S": 600.0,
    "sundog.daemon._history_feeds.history_sync._IDLE_INTERVAL_S": 600.0,
    "sundog.daemon.protection.host_health.CHECKS_PER_PERIOD": 0.1,
    "sundog.daemon.scsi_reservations.CHECK_INTERVAL_S": 600.0,
    "sundog.daemon.config.secret_replication._OFFER_INTERVAL_S": 600.0,
    "sundog.daemon.fence_devices._power_on_retries.WATCH_INTERVAL_S": 30.0,
    "sundog.daemon.fence_devices.device_tests.WATCH_INTERVAL_S": 30.0,
    "sundog.daemon.protection.failfast_settings.FAILFAST_TIMEOUT_S": 100.0,
    "sundog.daemon.protection.failfast_settings.POLL_INTERVAL_S": 20.0,
    "sundog.daemon.reachability.network_watch.ROUND_INTERVAL_S": 30.0,
    "sundog.daemon.groups.state_poller.POLL_INTERVAL_S": 15.0,
    "sundog.daemon.health_reports.exchange._ASSESS_INTERVAL_S": 30.0,
    "sundog.daemon.health_reports.exchange.REFRESH_S": 120.0,
    "sundog.daemon.health_reports.aggregator.REPORT_LIFETIME_S": 420.0,
    "sundog.daemon._readiness.standby_readiness.PREFLIGHT_INTERVAL_S": 120.0,
    "sundog.daemon._readiness.standby_readiness._REPORT_INTERVAL_S": 20.0,
    "sundog.daemon.strays.local_scan.TICK_S": 30.0,
    "sundog.daemon.monitors.monitord_liveness.SILENT_AFTER_S": 150.0,
    "sundog.monitord.loop.KEEPALIVE_INTERVAL_S": 30.0,
    "sundog.monitord.loop.TIMINGS_INTERVAL_S": 300.0,
}


class ContainmentSequence(SeededRun):
    """`given` has parameters of the script by name. The seed chooses the others."""

    judge = "containment"
    shapes = SHAPES

    def __init__(self, seed, replayed=(), **given):
        super().__init__(seed, replayed or [given])
        script = self.script
        self.shape = script.choice("shape", list(SHAPES))
        drawn = [Application(*one) for one in script.draw("applications", draw_applications)]
        faulty = drawn[script.draw("faulty", lambda random: random.randrange(len(drawn)))]
        self.stop = script.choice("stop", [STOPS, STOPS, COMMAND_FAILS, UNSTOPPABLE])
        faults = [NO_START, SLOW_FAILURE, CRASHES, NO_ANSWER, NO_ANSWER]
        self.fault = script.choice("trouble", [*faults, KEPT_STOPPED] if self.stop == STOPS else [*faults, RESTARTED])
        self.is_everywhere = script.choice("is_everywhere", [True, True, False])
        self._fault_s = script.draw("fault_s", lambda _: FAULT_S)
        self._is_slow = script.draw("is_slow", lambda _: True)
        self._timeout_s = _SLOW_TIMEOUT_S if self._is_slow else NEW_CLUSTER_TIMEOUT_S
        self.patches = _SLOW_INTERVALS if self._is_slow else None
        self.within_s += self._fault_s
        self._affected = {str(one) for one in drawn if one.group == faulty.group and _needs(drawn, one, faulty)}
        is_critical = script.choice("is_critical", [True, False])
        self.applications = [one._replace(is_critical=is_critical or str(one) not in self._affected) for one in drawn]
        self.faulty = self.applications[drawn.index(faulty)]
        self.statuses = []  # the groups in each node's status, just before the repair
        script.replayed = list(replayed)

    def _build_source(self):
        def is_rarely_checked(group, name):
            return self._is_slow and f"{group}.{name}" != str(self.faulty)

        source = build_source(self.shape, self.applications, self._timeout_s, is_rarely_checked)
        return source if self._is_slow else ALERTS + source

    async def _play(self, cluster):
        needs = {
            str(one): [f"{one.group}.{name}" for name in sorted(list_needed(self.applications, one))]
            for one in self.applications
        }
        self._estate = Estate(cluster, needs)
        self.client = self._estate.client
        for machine in cluster.machines:
            machine.run_check = partial(self._run_check, machine, machine.run_check)
        cluster.boot()
        while not self.client.is_all_served():
            await asyncio.sleep(1)
        self._served_at = cluster.scheduler.now
        self.client.poll()
        await asyncio.sleep(self.script.uniform("healthy_s", 5, 90))
        await self._begin_fault()
        await asyncio.sleep(self._fault_s)
        violations = await self._judge_status()
        violations += await self._end_fault()
        violations += self._judge_interruptions()
        running = [machine for machine in cluster.machines if machine.is_running]
        interruptions = self.client.interruptions
        if self.fault == KEPT_STOPPED:  # the time during which an application is stopped on request is not downtime
            interruptions = interruptions | {label: [] for label in self._affected}
        violations += await downtime.find_violations(running, interruptions, self._served_at)
        return [self._describe(), *violations] if violations else []

    def _describe(self):
        kind = "critical" if self.faulty.is_critical else "not critical"
        return (
            f"{self.faulty} ({kind}): {self.fault}; {self.stop}; on {'all nodes' if self.is_everywhere else 'one node'}"
        )

    # ---- the applications

    def _run_check(self, machine, run_check, order):
        name = order.resource.removesuffix("-page")
        application = next((one for one in self.applications if (one.group, one.name) == (order.group, name)), None)
        if application is None or (application.has_monitor and not order.spec.is_monitor):
            return run_check(order)
        is_good = self.client.is_answering(machine, str(application))
        return ProbeResult(GOOD) if is_good else ProbeResult(BAD, "no answer")

    def _is_served(self, application):
        return bool(self.client.find_server(str(application)))

    # ---- the fault

    async def _begin_fault(self):
        owner = self.cluster[self.cluster.owner(self.faulty.group)]
        owner.note(f"FAULT {self._describe()}")
        broken = self.cluster.machines if self.is_everywhere else [owner]
        for machine in broken:
            self._set_stop(machine, self.stop)
        if self.fault == RESTARTED:
            await self.cluster.operator.run(owner, f"resource restart {self.faulty}")
        elif self.fault == KEPT_STOPPED:
            await self.cluster.operator.require(owner, f"resource stop {self.faulty} --yes")
            self.cluster.invariants.kept_off.update(tuple(label.split(".")) for label in self._affected)
        else:
            self._estate.break_resource(str(self.faulty), self.fault, *(machine.name for machine in broken))

    def _set_stop(self, machine, stop):
        resource = self._estate.find(machine, str(self.faulty))
        resource.stop_error = "" if stop == STOPS else "the stop command exited with 1"
        resource.survives_kill = stop == UNSTOPPABLE

    async def _end_fault(self):
        """Repair the application, and return a violation unless it then serves again."""
        self.cluster.note("client", "the fault ends")
        self._estate.repair(str(self.faulty))
        if self.fault == KEPT_STOPPED:
            self.cluster.invariants.kept_off.clear()
            await self._run(f"resource start {self.faulty}")
        for machine in self.cluster.machines:
            self._set_stop(machine, STOPS)
        limit_s = _RETURN_S + (SLOW_FAILURE_S if self.fault == SLOW_FAILURE else 0)
        await asyncio.sleep(limit_s)
        if any(one.resets for one in self.cluster.machines) and not self._is_served(self.faulty):
            self.exemptions["cleared after a reset"] += 1
            await self._run(f"group clear {self.faulty.group}")
            await asyncio.sleep(limit_s)
        return [
            f"kept down: {one} does not serve {limit_s:g} s after the repair"
            for one in self.applications
            if not self._is_served(one)
        ]

    async def _run(self, line):
        await self.cluster.operator.run(next(one for one in self.cluster.machines if one.is_running), line)

    # ---- the rules

    async def _judge_status(self):
        """Each node's status must say that the healthy applications serve, and must not say so of the others."""
        violations = []
        for machine in self.cluster.machines:
            if not machine.is_running:
                continue
            groups = (await machine.status())["groups"]
            self.statuses.append(groups)
            for application in self.applications:
                service = groups[application.group]["service"]
                state = service.get("applications", {}).get(application.name, service["state"])
                if application.name in groups[application.group].get("stopped_resources", ()):
                    state = "stopped"
                own = groups[application.group].get("applications", {}).get(application.name, {"state": state})
                if (own["state"] == "serving") != (state == "serving") and self._is_steady(application):
                    violations.append(f"status: {machine.name} says that {application} is {state} and {own['state']}")
                if (state == "serving") != self._is_served(application) and self._is_steady(application):
                    violations.append(f"status: {machine.name} says that {application} is {state}")
        return violations

    def _is_steady(self, application):
        """Return whether the client's result has stood for long enough that every node must know it."""
        seen = self.client.interruptions[str(application)]
        changes = (at for one in seen for at in (one.began_at, one.ended_at) if at < math.inf)
        changed_at = max(changes, default=0.0)
        return self.cluster.scheduler.now > changed_at + _RETURN_S

    def _judge_interruptions(self):
        can_be_contained = self.fault == KEPT_STOPPED or (not self.faulty.is_critical and self.stop != UNSTOPPABLE)
        limit_s = _RETURN_S + (self._timeout_s if any(one.resets for one in self.cluster.machines) else 0)
        violations = []
        for application in self.applications:
            seen = self.client.interruptions[str(application)]
            if str(application) in self._affected:
                continue
            is_bystander = application.group != self.faulty.group and self.stop != UNSTOPPABLE
            if len(seen) > (0 if can_be_contained or is_bystander else 1):
                violations.append(f"interrupted: {application}, {len(seen)} times: {', '.join(map(str, seen[:4]))}")
            elif seen and seen[0].seconds > limit_s:
                violations.append(f"too long: {application} is down for {seen[0]}")
        return violations


def _needs(applications, application, other):
    return other.name in list_needed(applications, application)

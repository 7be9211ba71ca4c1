"""A service manager in memory, with the guarantees of platforms/service_manager.py. It runs the real methods."""

from functools import partial

from sundog import method, runtime
from sundog.errors import SundogError
from sundog.platforms.service_manager import RESTART_COMMAND, STOP_COMMAND, StartRecord
from sundog.units import FAILED, RUNNING, SERVICE_PENDING, STOPPED, WAITING, HostServiceProblem, UnitStatus
from unit.daemon.fake_manager import FakeManager
from virtual import threads
from virtual.host_services import METHOD_TRIES, HostService
from virtual.process import Process


class VirtualServiceManager(FakeManager):
    def __init__(self, machine):
        self.machine = machine
        self.command_s = 0.004  # the longest time that svcs or svcadm takes before it acts, and again after that
        self.definition_s = 0.0
        self.failure_rate = 0.0  # the fraction of the coordinator's commands that fail
        self.replication_enabled = []
        self.defined = None  # the configuration from which the units were last defined
        self._service_problems = {}  # by group and resource; they last over reboots
        self.transient_services = set()  # the FMRIs of the host's services whose effects are no processes
        self.enabled_at_boot = set()
        self.reset()

    def reset(self):
        """Forget what a reboot ends."""
        self.now = {}
        self.disabled = [False]  # the successive replies about the coordinator; the last one repeats
        self._needs = {}
        self._withdrawn = set()  # the units that must stop, and stay stopped
        self._restarting = set()  # the units that must stop, and start again
        self._starts = {}
        self._methods = {}  # by unit: the process of its running method, and what follows if that is killed
        self._services = {}  # by resource

    # ---- the coordinator's calls

    def define_units(self, cluster):
        self._begin_command()
        if self.definition_s:
            threads.sleep(self.definition_s)
        needs = {}
        for group in cluster.groups.values():
            units = {one.name: one.unit(group.name) for one in group.resources}
            needs.update({units[one.name]: [units[name] for name in one.needs] for one in group.resources})
            needs[group.unit] = list(units.values())
            for config in group.resources:
                self.machine.define_resource(group.name, config, cluster)
        kept = {unit: status for unit, status in self.now.items() if status != UnitStatus(STOPPED)}
        booting = dict.fromkeys(self.enabled_at_boot - self.now.keys(), UnitStatus(WAITING))
        self.now = {**dict.fromkeys(needs, UnitStatus(STOPPED)), **kept, **booting}
        self._needs = needs
        if self.defined is not None:
            self.machine.cluster.invariants.forget_removed(self.defined.parts - cluster.parts)
        self.defined = cluster
        self._advance()

    def start(self, units):
        self._begin_command()
        for unit in units:
            if unit not in self.now:
                raise SundogError(f"svcadm: Pattern '{self.name_of(unit)}' doesn't match any instances")
            self._withdrawn.discard(unit)
            if self.now[unit].state is STOPPED:
                self.now[unit] = UnitStatus(WAITING)
                self._record_occasion(unit, is_requested=True)
        self._advance()
        self._take_time()

    def disable_at_boot(self, units):
        self._begin_command()
        self.enabled_at_boot.difference_update(units)

    def stop(self, units, is_permanent=False):
        self._begin_command()
        self.enabled_at_boot.difference_update(units if is_permanent else ())
        for unit in units:
            self._withdrawn.add(unit)
            self._record_stop(unit, STOP_COMMAND)
            if self.now.get(unit) == UnitStatus(FAILED):
                self.now[unit] = UnitStatus(STOPPED)
        self._advance()
        self._take_time()

    def states(self):
        self._begin_command()
        states = dict(self.now)
        self._take_time()
        return states

    def read_starts(self, names):
        self._begin_command()
        units = {name: self.unit_of(name) for name in names}
        return {
            name: self._starts.get(unit, StartRecord())._replace(status=self.now[unit])
            for name, unit in units.items()
            if unit in self.now
        }

    def is_stop_pending(self, unit):
        self._begin_command()
        return unit in self._withdrawn

    def find_host_service_problems(self, groups):
        self._begin_command()
        units = {(group.name, one.name): one.unit(group.name) for group in groups for one in group.resources}
        return {units[key]: problem for key, problem in self._service_problems.items() if key in units}

    def stop_host_service(self, name):
        self._begin_command()
        for resource, service in self._services.items():
            if resource.config.params.service == name:
                service.set_enabled(False)

    def is_coordinator_disabled(self):
        self._begin_command()
        reply = self.disabled.pop(0) if len(self.disabled) > 1 else self.disabled[0]
        if isinstance(reply, SundogError):
            raise reply
        return reply

    def set_daemon_running(self, daemon, is_running):
        assert daemon == "replication"
        self.replication_enabled.append(is_running)

    def _begin_command(self):
        self._take_time()
        may_fail = self.failure_rate and runtime.current() is self.machine.coordinator
        if may_fail and self.machine.scheduler.random.random() < self.failure_rate:
            raise SundogError("repository server unavailable")

    def _take_time(self):
        if threads.is_in_thread():
            threads.sleep(self.machine.scheduler.random.uniform(0, self.command_s))

    # ---- events on the host

    def enable_permanently(self, unit):
        self.enabled_at_boot.add(unit)
        self.start([unit])

    def find_unit(self, group, resource=""):
        return next(unit for unit in self.now if (unit.group, unit.resource) == (group, resource))

    def find_service(self, resource):
        """Return the service of the host that a resource of type `service` stands for."""
        if resource not in self._services:
            self._services[resource] = HostService(resource)
        return self._services[resource]

    def kill_contract(self, unit):
        """Kill the processes of a unit, except the caller. A killed method reports nothing. Raises ProcessStuck."""
        process, follow_kill = self._methods.get(unit, (None, None))
        if process not in (None, runtime.current()):
            process.kill()
            follow_kill()
        resource = self.machine.resource(unit.group, unit.resource)
        if unit.type != "service" and not resource.is_outside_unit:
            resource.kill()

    def hold_host_service(self, group, resource, service, code=SERVICE_PENDING):
        """Keep a service down that the resource uses. While it is pending, the resource's start method does not run."""
        self.has_host_services = True
        self._service_problems[group, resource] = HostServiceProblem(code, resource, service, service)

    def start_host_services(self):
        self._service_problems = {}
        self._advance()

    def end_processes(self, group, resource):
        """Let the last process of a running resource exit. The resource and its dependents are restarted."""
        unit = self.find_unit(group, resource)
        if self.now[unit] == UnitStatus(RUNNING):
            self.machine.resource(group, resource).lose_processes()
            self._record_stop(unit, "")
            self._restarting.add(unit)
            self._advance()

    def restart(self, group, resource):
        """Restart a running resource and its dependents, as `svcadm restart` does."""
        unit = self.find_unit(group, resource)
        self._record_stop(unit, RESTART_COMMAND)
        self._restarting.add(unit)
        self._advance()

    def stop_everything(self):
        """Stop all units, dependents first, as the shutdown of the host does. Blocks."""
        while up := [unit for unit, status in self.now.items() if status.state in (RUNNING, WAITING)]:
            needed = {need for unit in up for need in self._needs.get(unit, ())}
            self.stop([unit for unit in up if unit not in needed])
            threads.sleep(0.05)

    # ---- the restarter

    def _record_stop(self, unit, command):
        self._starts[unit] = self._starts.get(unit, StartRecord())._replace(stop_command=command)

    def _record_occasion(self, unit, is_requested, stop_command=""):
        number = str(next(self.machine.scheduler.numbers))
        self._starts[unit] = StartRecord(
            run_id=number, occasion_id=number, is_operators_request=is_requested, stop_command=stop_command
        )

    def _advance(self):
        before = None
        while before != (self.now, self._restarting):
            before = dict(self.now), set(self._restarting)
            for unit in before[0]:
                self._advance_unit(unit)

    def _advance_unit(self, unit):
        if self.now[unit] == UnitStatus(WAITING):
            if unit in self._withdrawn:
                self.now[unit] = UnitStatus(STOPPED)
            elif (problem := self._service_problems.get((unit.group, unit.resource))) and problem.is_pending:
                return
            elif all(self._is_satisfying(need) for need in self._needs.get(unit, ())):
                self._restarting.discard(unit)
                self._begin_method(unit, "start")
        elif self.now[unit] == UnitStatus(RUNNING) and (unit in self._withdrawn or unit in self._restarting):
            dependents = [other for other, needs in self._needs.items() if unit in needs]
            for other in dependents:
                if other not in self._withdrawn:
                    self._record_stop(other, "")
                self._restarting.add(other)
            if not self._awaits_dependents(unit, dependents):
                self._begin_method(unit, "stop")

    def _awaits_dependents(self, unit, dependents):
        """A disabled unit keeps its state and reason until its running dependents are down (graph_enable_by_vertex).

        The group's unit is not awaited here, because its stop takes no time.
        """
        is_awaited = any(other.resource and self.now[other].state is RUNNING for other in dependents)
        return is_awaited and self._is_disabled_with_dependency(unit)

    def _is_satisfying(self, unit):
        return self.now.get(unit) == UnitStatus(RUNNING) and not self._is_disabled_with_dependency(unit)

    def _is_disabled_with_dependency(self, unit):
        return unit in self._withdrawn or any(
            self.now[need] == UnitStatus(RUNNING) and self._is_disabled_with_dependency(need)
            for need in self._needs.get(unit, ())
        )

    def _begin_method(self, unit, name, attempt=1):
        self.now[unit] = UnitStatus(self.now[unit].state, in_transition=True)
        process = Process(self.machine)
        process.unit = unit
        self._methods[unit] = process, partial(self._finish_method, unit, name, attempt, method.RETRY)
        process.start_main(partial(self._run_method, unit, name, attempt))

    def _run_method(self, unit, name, attempt):
        self._take_time()
        client = method.CoordinatorClient(self.machine.control)
        fields = {"group": unit.group, "resource": unit.resource}
        status = method.run_method(method.MethodCall(client, unit.type or "group", fields, self.name_of(unit)), name)
        client.close()
        self._methods.pop(unit, None)
        if status != method.RETRY or attempt == METHOD_TRIES:
            self._take_time()  # the coordinator knows the outcome before the state shows it
        self._finish_method(unit, name, attempt, status)

    def _finish_method(self, unit, name, attempt, status):
        self._methods.pop(unit, None)
        if status == method.RETRY and attempt < METHOD_TRIES:
            self._begin_method(unit, name, attempt + 1)
            return
        if status == method.DISABLE:
            self.now[unit] = UnitStatus(STOPPED)
        elif status != method.OK:
            self.now[unit] = UnitStatus(FAILED)
        elif name == "start":
            self.now[unit] = UnitStatus(RUNNING)
        else:
            self.now[unit] = UnitStatus(WAITING)
            command = self._starts.get(unit, StartRecord()).stop_command
            self._record_occasion(unit, command == RESTART_COMMAND, command)
        self.machine.note(f"{name} method of {unit.group}.{unit.resource} exits with {status}")
        self._advance()

"""SMF as the service manager: each unit is an instance (fmris.py), which resource/_callers/smf_instances.py defines."""

import contextlib
import os
import threading
from collections.abc import Mapping, Sequence
from functools import lru_cache, partial

from sundog import fmris, platforms
from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.atomic_files import write_atomically
from sundog.config.model import Cluster, Group, Resource
from sundog.errors import SundogError
from sundog.platforms.service_manager import RESTART_COMMAND, STOP_COMMAND, ServiceManager, StartRecord, UnitLog
from sundog.resource._callers import smf_sync
from sundog.resource.parts import host_dependencies
from sundog.solaris import smf, smf_log, smf_operator_rights
from sundog.solaris._shared_services import STARTED_BY_OTHER_TYPES
from sundog.solaris.process_contracts import continue_stopped
from sundog.solaris.smf_dependencies import DependencyGraph
from sundog.solaris.smf_query_cache import SmfQueryCache
from sundog.system.run import Run
from sundog.system.shared_queries import SharedQueries
from sundog.units import (
    DEGRADED,
    FAILED,
    RUNNING,
    SERVICE_BLOCKED,
    SERVICE_DISABLED,
    SERVICE_FAILED,
    SERVICE_PENDING,
    STOPPED,
    WAITING,
    HostServiceProblem,
    Unit,
    UnitState,
    UnitStates,
    UnitStatus,
)

#: A file below /var/sundog. It preserves the dotted form of FMRIs while the node has no instances.
DOTTED_MARKER = "dotted-instances"
#: Stopped processes are continued only after this delay, because most processes exit at once.
_CONTINUE_DELAY_S = 1.0
_STATES = {
    smf.DISABLED: STOPPED,
    smf.OFFLINE: WAITING,
    smf.ONLINE: RUNNING,
    smf.MAINTENANCE: FAILED,
    # svc.startd has not loaded an unfinished instance, so none of its processes run.
    **dict.fromkeys(("", *smf.UNFINISHED), STOPPED),
}
#: By auxiliary state, which svc.startd sets before it runs the stop method (stop_instance).
_STOP_COMMANDS = {"restart_request": RESTART_COMMAND, "disable_request": STOP_COMMAND}


class SmfServiceManager(ServiceManager):
    has_host_services = True

    def __init__(self, run: Run) -> None:
        self._run = run
        self._separator = fmris.COMMA
        self._sync = smf_sync.SmfSync()
        self._states_cache: SmfQueryCache[Unit, UnitStatus] = SmfQueryCache()
        self._starts_cache: SmfQueryCache[str, StartRecord] = SmfQueryCache()
        self._explain_lock = threading.Lock()
        self._being_killed: set[str] = set()  # instances that SMF was told to kill, and has not started since
        self._shared_run = SharedQueries(run)

    def open(self, var: str) -> None:
        self._separator = choose_separator(smf.read_states(self._run, *smf_sync.INSTANCE_PATTERNS), var)
        self._sync = smf_sync.SmfSync(self._separator)

    def name_of(self, unit: Unit) -> str:
        return fmris.fmri_of(unit, self._separator)

    def unit_of(self, name: str) -> Unit | None:
        return _parse_fmri(name, self._separator)

    def define_units(self, cluster: Cluster) -> None:
        try:
            self._sync.apply(self._run, cluster)
        finally:
            smf_operator_rights.sync_operator_rights(self._run)

    def fingerprint(self, cluster: Cluster) -> str:
        return smf_sync.fingerprint(cluster, self._separator)

    def set_timeout_multipliers(self, cluster: Cluster, factors: Mapping[str, float]) -> None:
        self._sync.set_timeout_multipliers(self._run, cluster, factors)

    def start(self, units: Sequence[Unit]) -> None:
        names = [self.name_of(unit) for unit in units]
        self._being_killed.difference_update(names)
        smf.enable(self._run, names)

    def stop(self, units: Sequence[Unit], is_permanent: bool = False) -> None:
        smf.disable(self._run, [self.name_of(unit) for unit in units], lasting=is_permanent)
        killed = [self.name_of(unit) for unit in units if is_killed_by_smf(unit)]
        if killed:
            self._being_killed.update(killed)
            later = threading.Timer(_CONTINUE_DELAY_S, self._continue_processes, (killed,))
            later.daemon = True
            with contextlib.suppress(RuntimeError):  # no memory for a thread
                later.start()

    def disable_at_boot(self, units: Sequence[Unit]) -> None:
        """Unlike `svcadm disable`, this leaves the temporary setting, which takes precedence until the next boot."""
        lines = (f"select {self.name_of(unit)}\nsetprop general/enabled = boolean: false\n" for unit in units)
        smf.run_svccfg(self._run, "".join(lines))

    def _continue_processes(self, killed: Sequence[str]) -> None:
        """Continue the stopped processes of these instances. Groups that stop together share one ctstat."""
        still = self._being_killed.intersection(killed)
        if not still:
            return
        with contextlib.suppress(SundogError):
            continue_stopped(self._shared_run, still)

    def states(self) -> UnitStates:
        return self._states_cache.run(self._read_states)

    def recall_states(self) -> UnitStates | None:
        return self._states_cache.recall()

    def _read_states(self) -> UnitStates:
        # An instance whose name has the other separator may run too. It becomes a unit of no configured group.
        return {
            self.unit_of(fmri) or Unit(fmri): UnitStatus(_convert_state(seen.state), seen.moving)
            for fmri, seen in smf.read_states(self._run, *smf_sync.INSTANCE_PATTERNS).items()
        }

    def read_starts(self, names: Sequence[str]) -> Mapping[str, StartRecord]:
        return self._starts_cache.run(partial(self._read_starts, names), tuple(names))

    def recall_starts(self, names: Sequence[str]) -> Mapping[str, StartRecord] | None:
        return self._starts_cache.recall(tuple(names))

    def _read_starts(self, names: Sequence[str]) -> Mapping[str, StartRecord]:
        return {
            fmri: StartRecord(
                UnitStatus(_convert_state(facts.state), facts.is_in_transition),
                run_id=facts.start_pid,
                occasion_id=facts.changed_at,  # the state does not change between the retries of a start method
                is_operators_request=facts.is_operators_request,
                is_refreshing=facts.state == facts.next_state,  # refresh_instance in svc.startd
                stop_command=_STOP_COMMANDS.get(facts.reason, ""),
            )
            for fmri, facts in smf.read_restarter_properties(self._run, names).items()
        }

    def is_stop_pending(self, unit: Unit) -> bool:
        # Its state and auxiliary state change only after its dependents are offline (graph_enable_by_vertex).
        return not smf.is_enabled(self._run, self.name_of(unit))

    def find_host_service_problems(self, groups: Sequence[Group]) -> Mapping[Unit, HostServiceProblem]:
        used = {
            resource.unit(group.name): _list_host_services(resource) for group in groups for resource in group.resources
        }
        graph = DependencyGraph(self._run, {fmri for services in used.values() for fmri in services})
        problems = {}
        for unit, services in used.items():
            found = [_find_problem(graph, unit, fmri, is_on_demand) for fmri, is_on_demand in services.items()]
            if any(found):
                problems[unit] = max(filter(None, found), key=lambda problem: problem.is_pending)
        return problems

    def explain(self, units: Sequence[Unit]) -> str:
        with self._explain_lock:  # any reader may request this, and must not be able to fill the host with processes
            return smf.explain_states(self._run, [self.name_of(unit) for unit in units])

    def read_log(self, unit: Unit) -> UnitLog:
        path = smf_log.log_path(self.name_of(unit))
        return UnitLog(path, smf_log.find_failed_runs(smf_log.read_tail(path)))

    def read_output(self, name: str) -> tuple[str, str]:
        path = smf_log.log_path(name)
        return path, smf_log.find_latest_output(smf_log.read_tail(path))

    def stop_host_service(self, name: str) -> None:
        """Leave a transient service to its resource's stop if it may fail. A disable would erase that failure."""
        instance = smf.read_states(self._run, name).get(name)
        may_fail = instance is not None and (instance.moving or instance.state == smf.MAINTENANCE)
        if not may_fail or smf.read_property(self._run, name, "startd/duration") != "transient":
            smf.disable(self._run, [name])

    def release_host_service(self, name: str) -> None:
        smf.run_svcadm(self._run, "refresh", [], [name])  # svc.startd re-evaluates a file dependency only when prompted

    def is_coordinator_disabled(self) -> bool:
        # A shutdown disables the coordinator last, after all services that depend on it.
        return not smf.is_enabled(self._run, _daemon_fmri("coordinator")) or smf.current_milestone(self._run) != "all"

    def enable_daemon_once(self, daemon: str) -> None:
        smf.enable_once(self._run, _daemon_fmri(daemon))

    def set_daemon_running(self, daemon: str, is_running: bool) -> None:
        (smf.enable if is_running else smf.disable)(self._run, [_daemon_fmri(daemon)])


def _list_host_services(resource: Resource) -> dict[str, bool]:
    """Map each service that the resource uses to whether the resource's start enables it."""
    try:
        ordered = host_dependencies.list_services(
            load_type_or_defaults(resource.type).get_smf_properties(resource.params) or {}
        )
        managed = str(load_type_or_defaults(resource.type).get_host_service(resource.params) or "")
    except Exception:  # noqa: BLE001  # `define_units` reports a bug in a type, which must not affect other groups
        return {}
    services = {fmri: fmri in STARTED_BY_OTHER_TYPES for fmri in ordered}
    return {**services, managed: True} if managed.startswith("svc:") else services


def _find_problem(graph: DependencyGraph, unit: Unit, fmri: str, is_on_demand: bool) -> HostServiceProblem | None:
    """A type that enables a service reports a failure of that service itself."""
    if fmri not in graph.instances:
        return None
    state = graph.instances[fmri].status.state
    blocker = graph.find_blocker(fmri)
    if is_on_demand and state == smf.DISABLED:
        blocker = next((candidate for candidate in graph.list_blockers(fmri) if candidate.is_starting), None)
    if blocker is None:
        return None
    if blocker.is_starting:
        return HostServiceProblem(SERVICE_PENDING, unit.resource, fmri, blocker.fmri)
    if is_on_demand or (state == smf.DISABLED and fmri not in host_dependencies.NORMALLY_ENABLED):
        return None
    code = {smf.DISABLED: SERVICE_DISABLED, smf.MAINTENANCE: SERVICE_FAILED}.get(state, SERVICE_BLOCKED)
    return HostServiceProblem(code, unit.resource, fmri, blocker.fmri)


def is_killed_by_smf(unit: Unit) -> bool:
    """Return whether SMF itself kills the processes of this unit if it has no stop command."""
    return bool(unit.resource) and load_type_or_defaults(unit.type).IN_CONTRACT


def choose_separator(states: Mapping[str, smf.InstanceState], var: str) -> str:
    """Return the separator of the existing instances. If both forms exist, return that of the instances in use."""
    marker = os.path.join(var, DOTTED_MARKER)
    resources = [fmri for fmri in states if fmri.startswith(fmris.RESOURCE_PREFIX)]
    if not resources:
        return fmris.DOT if os.path.exists(marker) else fmris.COMMA
    in_use = [fmri for fmri in resources if _convert_state(states[fmri].state) is not STOPPED or states[fmri].moving]
    dotted = any(fmris.separator_of(fmri) == fmris.DOT for fmri in in_use or resources)
    with contextlib.suppress(OSError):  # a full file system must not keep the coordinator from starting
        if dotted and not os.path.exists(marker):
            write_atomically(marker, b"")
        elif not dotted and os.path.exists(marker):
            os.unlink(marker)
    return fmris.DOT if dotted else fmris.COMMA


def _convert_state(state: str) -> UnitState:
    return _STATES.get(state, DEGRADED)


def _daemon_fmri(daemon: str) -> str:
    return platforms.SOLARIS.commands.daemon_name(daemon)


@lru_cache(maxsize=1 << 14)  # each poll parses the name of every instance
def _parse_fmri(fmri: str, separator: str) -> Unit | None:
    if fmri.startswith(fmris.GROUP_PREFIX):
        return Unit(fmri.removeprefix(fmris.GROUP_PREFIX))
    type_name, group, name = fmris.split_fmri(fmri)
    return Unit(group, name, type_name) if name and fmris.separator_of(fmri) == separator else None

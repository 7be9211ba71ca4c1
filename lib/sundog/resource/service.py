"""Resource type service: an SMF service of the host or a zone, or a systemd unit, which runs with the group.

This file handles SMF's services, and linux/host_unit.py handles systemd's units.
"""

import contextlib
import signal
import time
from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Annotated, NamedTuple

from sundog import platforms, polling
from sundog._cautions import interrupting_users
from sundog.config.application_fields import ZoneKey
from sundog.config.fields import Fmri, UnitName
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import MOVE, RESTART, Activity, Condition, Permit, Problem, State
from sundog.linux import host_unit
from sundog.messages import msg
from sundog.platforms._ratings import FailsBecauseOf, NextStart, rate, rating_errors
from sundog.platforms.problems import CodedProblem
from sundog.platforms.processes import StoppedProcesses, as_all_stopped, send_signal
from sundog.resource._start_marker import StartMarker
from sundog.resource._unit_name import own_unit, split_unit_name
from sundog.solaris import process_contracts, smf, suspension_hold_files
from sundog.solaris._shared_services import STARTED_BY_OTHER_TYPES
from sundog.solaris._stop_method import StopMethod, is_program
from sundog.solaris.host import Host
from sundog.solaris.smf_dependencies import DependencyGraph
from sundog.solaris.zone import service_control, zones
from sundog.system._answers import is_cut_off, require_answer
from sundog.system.log import log
from sundog.system.run import CommandFailed, Run

if TYPE_CHECKING:
    from sundog.resource._service_context import ServiceContext

TITLE = "SMF service or systemd unit"
DRILL_ROLE = "service"
EXAMPLE = "{type: service, fmri: 'svc:/network/http:apache24'}"
PLATFORMS = ("solaris", "linux")
WARNS_ON_STANDBY = True

#: A start in a zone waits for the zone's boot, and then for the service.
METHOD_TIMEOUTS_S = (service_control.BOOT_TIMEOUT_S + 600, 600)
#: Longer than any method of the service should take, and shorter than the resource's own methods.
TRANSITION_TIMEOUT_S = 570.0
#: How often a start looks for a reason why its service does not start, and a stop why it does not stop.
DEPENDENCY_CHECK_S = 10.0
#: For this long, a kill goes on while the service is starting.
_REPEATED_STARTS_S = 10.0
#: The longest wait for a stop method whose result does not decide the stop.
_OPTIONAL_METHOD_S = 60.0
#: From SIGTERM to SIGKILL, for the processes that a disabled service has left.
_LEFTOVER_EXIT_S = 10.0
POLL_INTERVALS_S = (0.02, 0.05, 0.1, 0.2)
RUNNING_STATES = (smf.ONLINE, smf.DEGRADED)
SERVICE_INSTANCES = "svc:/system/sundog/resource/service:*"
_NOT_CHECKED = "not-checked"
_MAX_NAMED_PROCESSES = 10


class ServiceFailed(SundogError):
    """The service went into maintenance, or did not reach the requested state in time."""


class Params(NamedTuple):
    fmri: Annotated[Fmri | None, "the full FMRI of an SMF instance", "required, except on Linux"] = None
    unit: Annotated[UnitName | None, "the name of a systemd unit of the host", "required on Linux"] = None
    zone: ZoneKey = None

    @staticmethod
    def one_of() -> tuple[str, ...]:
        return ("fmri", "unit")

    @property
    def service(self) -> str:
        """The full name of the instance or unit."""
        return self.unit.identity if self.unit else self.fmri or ""


def get_smf_properties(params: Params) -> Mapping[str, Mapping[str, str]]:
    """Return the dependency by which svc.startd restarts the resource's instance when the service fails.

    The grouping is optional_all, because the resource's own start method enables the service. It restarts only on
    errors, because the resource's stop method disables the service. A dependency cannot name a zone's service, so
    with `zone` it is overwritten with one that has no effect.
    """
    if params.unit:
        return {}
    target, restart_on = (smf.RESTARTER, "none") if params.zone else (params.service, "error")
    return {
        "service dependency": {
            "grouping": "astring: optional_all",
            "restart_on": f"astring: {restart_on}",
            "type": "astring: service",
            "entities": f"fmri: {smf.quote_value(target)}",
        }
    }


def is_restarted_on_exit(params: Params) -> bool:
    return not params.zone


def get_host_service(params: Params) -> str:
    return "" if params.zone else params.service


def _smf_of(host: Host, params: Params) -> Run:
    """Return the `Run` that reaches the SMF which has the service."""
    return service_control.make_runner(host.run, params.zone) if params.zone else host.run


def _read_zone_id(host: Host, params: Params) -> int | None:
    """Return the ID of the service's zone, which is 0 for the host, or None if that zone is not running."""
    return zones.read_running_id(host.run, params.zone) if params.zone else 0


def _svcs(params: Params) -> str:
    """Return svcs(1) as an operator calls it for this service in the global zone."""
    return f"zlogin {params.zone} svcs" if params.zone else "svcs"


def _describe_missing(params: Params) -> str:
    if params.zone:
        return msg("there is no service {service} in zone {zone}", service=params.service, zone=params.zone)
    return msg("there is no service {service} on this host", service=params.service)


def prepare_start(host: Host, params: Params) -> None:
    """Add the dependency that keeps SMF from restarting the service during a suspension.

    It is added only while the service is disabled, because a refresh would disturb a running service.
    """
    if params.unit or params.zone:
        return
    suspension_hold_files.HoldFiles().remove(params.service)
    try:
        if not suspension_hold_files.has_dependency(host.run, params.service) and is_settled(
            read_state(host, params), smf.DISABLED
        ):
            suspension_hold_files.add_dependency(host.run, params.service)
    except CommandFailed as error:
        log(f"sundog: SMF may restart {params.service} for a moment while it is suspended: {error}")


def start(host: Host, params: Params, permit: Permit) -> None:
    """Enable the service until the next boot and wait until it is online. Raises ConfigProblem, ServiceFailed."""
    if params.unit:
        host_unit.start(host.run, params.service)
        return
    if params.zone:
        _prepare_in_zone(host, params, params.zone)
    instance = read_state(host, params)
    unit_name = own_unit()
    # Other types call this function for their servers.
    if split_unit_name(unit_name)[0] != "service" or not needs_start_marker(host, params):
        _enable(host, params, instance)
        return
    marker = StartMarker(unit_name)
    if params.zone:
        marker.follow_zone_boot(_read_zone_id(host, params) or 0)
    with marker.starting(params):
        try:
            _enable(host, params, instance)
        except ConfigProblem:  # the service or a dependency is missing, so no start method has run
            marker.withdraw()
            raise


def _prepare_in_zone(host: Host, params: Params, zone: str) -> None:
    service_control.wait_for_boot(host, zone)
    warning = service_control.describe_early_start(host.run, zone, params.service)
    if warning:
        log(f"sundog: {warning}")
        if read_state(host, params).state == smf.MAINTENANCE:  # it may have failed only because it started too early
            _clear_maintenance(host, params)


def _enable(host: Host, params: Params, instance: smf.InstanceState) -> None:
    """A failed stop method leaves the service disabled and in maintenance, which does not prevent a start here."""
    run = _smf_of(host, params)
    if is_settled(instance, *RUNNING_STATES) and not params.zone:
        return
    if is_settled(instance, smf.MAINTENANCE) and not smf.is_enabled(run, params.service):
        _clear_maintenance(host, params)
    smf.enable(run, [params.service])
    wait_for_state(host, params, *RUNNING_STATES)


def needs_start_marker(host: Host, params: Params) -> bool:
    """Any other service consists of its processes. So does one whose stop method is `:true` or `:kill`."""
    if params.unit or not _is_transient(host, params):
        return False
    return is_program(smf.read_property(_smf_of(host, params), params.service, "stop/exec") or "")


def stop(host: Host, params: Params) -> None:
    """Disable the service until the next boot and wait until it has stopped. Raises ServiceFailed."""
    _stop(host, params, own_unit())


def stop_directly(host: Host, params: Params, unit_name: str) -> None:
    """A restarted service manager may forget a running start method, which would then continue after this stop."""
    platforms.current().processes.kill_all(host.run, unit_name)
    _stop(host, params, unit_name)


def _stop(host: Host, params: Params, unit_name: str) -> None:
    if params.unit:
        host_unit.stop(host.run, params.service)
    elif params.zone:
        _stop_in_zone(host, params, unit_name)
        _end_leftovers(host, params)
    else:
        _disable(host, params, StartMarker(unit_name))
        _end_leftovers(host, params)


def stop_after_boot(host: Host, params: Params, unit_name: str) -> None:
    """Run the stop method. SMF would run none, because the service is disabled."""
    instance = read_state(host, params)
    if not is_settled(instance, smf.DISABLED):
        raise _describe_wrong_state(params, instance, smf.DISABLED)
    _run_stop_method(host, params, TRANSITION_TIMEOUT_S)


def _end_leftovers(host: Host, params: Params) -> None:
    """End the processes of a disabled service. Its restarter ends only those of the contract that it still holds.

    svc.startd abandons the contract of a failed start, and of a `child` service whose main process exits (restarter.c,
    stop_instance). It keeps none for a transient service. inetd leaves the servers of open connections running.
    """
    zone_id = _read_zone_id(host, params)
    tracker = process_contracts.StartContractTracker(zone_id or 0)
    if zone_id is not None and tracker.list_members(host.run, params.service):
        now = time.monotonic()
        tracker.terminate(host.run, params.service, now, now + _LEFTOVER_EXIT_S * host.stretch)


def _stop_in_zone(host: Host, params: Params, unit_name: str) -> None:
    """Disable the service, unless it has ended with its zone. A zone that boots or halts does not respond.

    Raises CommandFailed if the zone stays silent for longer than a boot.
    """
    deadline: float | None = None
    marker = StartMarker(unit_name)
    while (zone_id := _read_zone_id(host, params)) is not None:
        marker.follow_zone_boot(zone_id)
        try:
            _disable(host, params, marker)
            return
        except CommandFailed:
            if deadline is None:
                deadline = time.monotonic() + service_control.BOOT_TIMEOUT_S * host.stretch
            if time.monotonic() >= deadline:
                raise
        time.sleep(POLL_INTERVALS_S[-1])
    marker.remove()


def _disable(host: Host, params: Params, marker: StartMarker) -> None:
    """SMF runs the stop method only for a service that is online, so the state `disabled` alone proves nothing.

    Nor does a request to disable it run that method after waiting for a start that fails, so the request comes last.
    """
    run = _smf_of(host, params)
    instance = smf.read_states(run, params.service).get(params.service)
    if instance is None or (is_settled(instance, smf.DISABLED) and not marker.exists()):
        return
    if not (is_settled(instance, smf.DISABLED, smf.OFFLINE) or marker.exists()) and needs_start_marker(host, params):
        marker.create(params)  # an operator or an earlier release has started it
    with contextlib.suppress(SundogError):
        _continue_processes(host, params)
    is_stopping = instance.state in RUNNING_STATES and instance.moving and instance.next_state not in RUNNING_STATES
    if not params.zone:
        instance = _await_method(host, params, instance)
    if instance.state in RUNNING_STATES or (is_stopping and instance.state == smf.DISABLED):
        with marker.stopping():
            smf.disable(run, [params.service])
            wait_for_state(host, params, smf.DISABLED)
        return
    if not params.zone and (instance.state == smf.MAINTENANCE or marker.exists()):
        _stop_without_smf(host, params, marker)
    _clear_maintenance(host, params)


def _await_method(host: Host, params: Params, instance: smf.InstanceState) -> smf.InstanceState:
    """Return the state after the method that is running, if any. Raises ServiceFailed."""
    for _ in polling.attempts(TRANSITION_TIMEOUT_S * host.stretch, POLL_INTERVALS_S[-1]):
        if not instance.moving:
            return instance
        instance = read_state(host, params)
    raise _describe_wrong_state(params, instance, smf.DISABLED)


def _stop_without_smf(host: Host, params: Params, marker: StartMarker) -> None:
    """Stop a service that is not online. svc.startd leaves the processes of one in maintenance running (method.c).

    Without a marker, the service consists of its processes, so its stop method may fail because they have gone.
    """
    is_marked = marker.exists()
    with marker.stopping():
        try:
            _run_stop_method(host, params, TRANSITION_TIMEOUT_S if is_marked else _OPTIONAL_METHOD_S)
        except SundogError as error:
            if is_marked and (not isinstance(error, ConfigProblem) or _has_run_start(host, params)):
                raise ServiceFailed(
                    msg("service {service} did not stop: {error}", service=params.service, error=error.what),
                    f"svcs -x {params.service}",
                ) from error
            log(f"sundog: {error.what}")
    _kill_members(host, params)


def _run_stop_method(host: Host, params: Params, longest_s: float) -> None:
    method = StopMethod(host, params.service)
    if method.is_program:
        method.run(longest_s * host.stretch)


def _has_run_start(host: Host, params: Params) -> bool:
    """Return whether a start method has run since the boot. None does if its user or a token's property is missing."""
    names = ("restarter/start_pid", "restarter/start_method_timestamp")
    return any(smf.read_property(host.run, params.service, name) for name in names)


def _is_transient(host: Host, params: Params) -> bool:
    return smf.read_property(_smf_of(host, params), params.service, "startd/duration") == "transient"


def _clear_maintenance(host: Host, params: Params) -> None:
    smf.disable(_smf_of(host, params), [params.service])
    wait_for_state(host, params, smf.DISABLED)


def lacks_stop_proof(params: Params, unit_name: str, has_stop_failed: bool) -> bool:
    return has_stop_failed or StartMarker(unit_name).exists()


def accept_stop(host: Host, params: Params) -> None:
    """A failed stop method has left the service in maintenance."""
    if not params.unit and _read_zone_id(host, params) is not None:
        _clear_maintenance(host, params)


def is_active_in_zone(host: Host, params: Params) -> bool:
    if not params.zone or _read_zone_id(host, params) is None:
        return False
    instance = smf.read_states(_smf_of(host, params), params.service).get(params.service)
    return instance is not None and (instance.state in RUNNING_STATES or instance.moving)


def can_kill_start(host: Host, params: Params) -> bool:
    """The stop method of a transient service is written for a start that has finished."""
    return bool(params.unit or params.zone) or not _is_transient(host, params)


def kill_processes(host: Host, params: Params) -> None:
    """Kill the processes of the service, including a method that hangs.

    svc.startd runs a killed start method twice more before it gives the service up (method.c, method_thread).
    """
    for _ in polling.attempts(_REPEATED_STARTS_S * host.stretch, POLL_INTERVALS_S[-1]):
        is_starting = False
        if not params.unit and _read_zone_id(host, params) is not None:
            with contextlib.suppress(SundogError):
                is_starting = read_state(host, params).next_state == smf.ONLINE
        _kill_members(host, params)
        if not is_starting:
            return


def _kill_members(host: Host, params: Params) -> None:
    if not params.zone:
        platforms.current().processes.kill_all(host.run, params.service)
    elif zone_id := _read_zone_id(host, params):
        for pid in process_contracts.list_members(host.run, params.service, zone_id):
            send_signal(pid, signal.SIGKILL)


def _continue_processes(host: Host, params: Params) -> None:
    """Send SIGCONT to the service, because a stopped process cannot handle SIGTERM."""
    if not params.zone:
        process_contracts.continue_stopped(host.run, [params.service])
    elif zone_id := _read_zone_id(host, params):
        process_contracts.continue_stopped(host.run, [params.service], zone_id)


def _list_stopped(host: Host, params: Params) -> tuple[int, ...]:
    """Return the processes of the SMF service if all of them are stopped."""
    if not params.zone:
        return process_contracts.stopped_pids(host.run, params.service)
    zone_id = _read_zone_id(host, params)
    members = process_contracts.list_members(host.run, params.service, zone_id) if zone_id else []
    return process_contracts.select_if_all_stopped(host.run, members)


def read_state(host: Host, params: Params) -> smf.InstanceState:
    instance = smf.read_states(_smf_of(host, params), params.service).get(params.service)
    if instance is None:
        raise ConfigProblem(
            _describe_missing(params), msg("install it, or correct its name: {svcs} -a -H -o FMRI", svcs=_svcs(params))
        )
    return instance


def _read_shared_state(host: Host, params: Params) -> smf.InstanceState | None:
    """Return the service's state. All services of the host use the same commands, so checks share their output."""
    names = {params.service}
    if not params.zone:
        names.update(smf.read_property_of_instances(host.run, "sundog/fmri", SERVICE_INSTANCES).values())
    return smf.read_states(_smf_of(host, params), *sorted(names)).get(params.service)


def is_settled(instance: smf.InstanceState, *states: str) -> bool:
    return instance.state in states and not instance.moving


def wait_for_state(host: Host, params: Params, *states: str) -> None:
    deadline = time.monotonic() + TRANSITION_TIMEOUT_S * host.stretch
    check_at = time.monotonic() + DEPENDENCY_CHECK_S * host.stretch
    polls = 0
    instance = read_state(host, params)
    while not is_settled(instance, *states):
        # A service that is disabled while in maintenance needs a moment to leave that state.
        stuck = is_settled(instance, smf.MAINTENANCE) and (smf.DISABLED not in states or polls >= len(POLL_INTERVALS_S))
        if stuck or time.monotonic() > deadline:
            raise _describe_wrong_state(params, instance, states[0])
        if not instance.moving and time.monotonic() >= check_at:
            check_at = time.monotonic() + DEPENDENCY_CHECK_S * host.stretch
            _require_reachable(host, params, instance, states[0])
        time.sleep(POLL_INTERVALS_S[min(polls, len(POLL_INTERVALS_S) - 1)])
        polls += 1
        instance = read_state(host, params)


def _require_reachable(host: Host, params: Params, instance: smf.InstanceState, wanted: str) -> None:
    """Raise an error if SMF will not bring the service to this state, as after a start method has disabled it."""
    if instance.state == smf.OFFLINE and wanted == smf.ONLINE:
        for problem in find_dependency_problems(host, params):
            if problem.code != _NOT_CHECKED:
                raise ConfigProblem(*problem)
    elif smf.is_enabled(_smf_of(host, params), params.service) == (wanted == smf.DISABLED):
        raise _describe_wrong_state(params, instance, wanted)


def _describe_wrong_state(params: Params, instance: smf.InstanceState, wanted: str) -> ServiceFailed:
    return ServiceFailed(
        msg("service {service} is {state}, not {wanted}", service=params.service, state=instance.state, wanted=wanted),
        f"{_svcs(params)} -x {params.service}",
    )


def find_dependency_problems(host: Host, params: Params, enables_them: bool = False) -> Iterator[CodedProblem]:
    """Yield a problem for each required service that neither SMF nor another resource will start."""
    try:
        graph = DependencyGraph(_smf_of(host, params), [params.service])
        managed = smf.read_property_of_instances(host.run, "sundog/fmri", SERVICE_INSTANCES).values()
    except CommandFailed as failed:
        if is_cut_off(failed.done) or not params.zone:  # a zone does not run on a standby
            yield CodedProblem(_NOT_CHECKED, failed.what, failed.remedy, is_doubtful=True)
        return
    expected = {name for fmri in (*managed, *STARTED_BY_OTHER_TYPES) for name in (fmri, fmri.rpartition(":")[0])}
    for blocker in graph.list_blockers(params.service) if params.service in graph.instances else ():
        is_foreign = blocker.fmri.startswith("svc:") and not blocker.fmri.startswith("svc:/system/sundog/")
        if enables_them and blocker.state == smf.DISABLED:
            continue
        if is_foreign and not blocker.is_starting and blocker.fmri not in expected:
            yield CodedProblem(
                "host-service-blocked",
                msg(
                    "service {service} cannot start, because the state of {blocker} is {state}",
                    service=params.service,
                    blocker=blocker.fmri,
                    state=blocker.state,
                ),
                f"{_svcs(params)} -x {params.service}",
                # A share that starts at the same time enables the dependencies of its server.
                is_doubtful=blocker.state == smf.DISABLED,
                may_be_supplied=True,
            )


def describe_maintenance(server: str) -> Problem:
    what = msg("{server} is in maintenance on this host", server=server)
    return CodedProblem("host-service-failed", what, f"svcs -x {server}")


def probe(host: Host, params: Params) -> State:
    """Check the service's SMF state, and that its processes are not stopped. Four commands serve all services."""
    if params.unit:
        return host_unit.check(host.run, params.service, is_second_look=False)
    if _read_zone_id(host, params) is None:  # the zone's own resource reports a failure of the zone
        return State(Condition.UNKNOWN, msg("zone {zone} is not running", zone=params.zone))
    instance = _read_shared_state(host, params)
    if instance is None:
        return State(Condition.FAILED, _describe_missing(params), RESTART if params.zone else MOVE)
    if instance.moving:  # SMF enforces the methods' timeouts and retries them
        return State(
            Condition.UNKNOWN,
            msg(
                "{service} is {state}, in transition to {next_state}",
                service=params.service,
                state=instance.state,
                next_state=instance.next_state,
            ),
        )
    if instance.state not in RUNNING_STATES:
        conditions = {smf.DISABLED: Condition.OFFLINE, smf.MAINTENANCE: Condition.FAILED}
        return State(
            conditions.get(instance.state, Condition.UNKNOWN),
            msg("{service} is {state}", service=params.service, state=instance.state),
        )
    pids = _list_stopped(host, params)
    if pids:
        return State(Condition.UNKNOWN, process_contracts.describe_stopped(pids), code=process_contracts.STOPPED)
    degraded = (
        msg("{service} is degraded: {svcs} -x {service}", service=params.service, svcs=_svcs(params))
        if instance.state == smf.DEGRADED
        else ""
    )
    early_start = service_control.describe_early_start(host.run, params.zone, params.service) if params.zone else ""
    return State(Condition.ONLINE, instance.state, warning=degraded or early_start)


def find_stopped_server(host: Host, params: Params) -> StoppedProcesses | None:
    if params.zone:
        return as_all_stopped(_list_stopped(host, params))
    return as_all_stopped(platforms.current().processes.stopped_pids(host.run, params.service))


def run_secondary_check(host: Host, params: Params) -> State:
    """Check the service again. One that still waits for a dependency will not start by itself, and has failed."""
    if params.unit:
        return host_unit.check(host.run, params.service, is_second_look=True)
    instance = read_state(host, params)
    if instance.moving:
        return State(
            Condition.UNKNOWN,
            msg(
                "{service} is {state}, in transition to {next_state}",
                service=params.service,
                state=instance.state,
                next_state=instance.next_state,
            ),
        )
    if instance.state not in RUNNING_STATES:
        return State(
            Condition.FAILED,
            msg(
                "{service} is {state}: {svcs} -x {service}",
                service=params.service,
                state=instance.state,
                svcs=_svcs(params),
            ),
        )
    pids = _list_stopped(host, params)
    return (
        State(Condition.FAILED, process_contracts.describe_stopped(pids), code=process_contracts.STOPPED)
        if pids
        else State(Condition.ONLINE, instance.state)
    )


def find_activity(host: Host, params: Params, known: Mapping[str, str]) -> Activity | None:
    """Detect whether the service is running or starting here.

    A persistently enabled service is not adoptable, because it would come back after a reboot without its group.
    """
    if params.unit:
        return host_unit.find_activity(host.run, params.service)
    if params.zone or params.service in STARTED_BY_OTHER_TYPES:  # a zone is a stray itself
        return None
    instance = _read_shared_state(host, params)
    if instance is None:
        return None
    if not (instance.state in RUNNING_STATES or instance.moving):
        return _find_leftovers(host, params)
    is_persistent = smf.read_property(host.run, params.service, "general/enabled", current=True) == "true"
    what = msg("service {service} is {state}", service=params.service, state=instance.state)
    if is_persistent:
        what = msg("{what}, and is not adopted because it would start at a boot", what=what)
    return Activity(what, f"svcadm disable {params.service}", adoptable=not is_persistent)


def _find_leftovers(host: Host, params: Params) -> Activity | None:
    """The server of a transient service may outlive `svcadm disable`. A start would run a second one beside it."""
    pids = process_contracts.StartContractTracker().list_members(host.run, params.service)
    if not pids:
        return None
    what = msg("service {service} has left process {pid} running", service=params.service, pid=pids[0])
    return Activity(what, f"kill {' '.join(map(str, pids[:_MAX_NAMED_PROCESSES]))}")


def check_start(host: Host, params: Params, files: Mapping[str, str]) -> None:
    """Check that the running zone has the service. Raises SundogError."""
    if params.zone:
        with rating_errors(FailsBecauseOf("/etc/svc")):
            read_state(host, params)


def check_next_start(host: Host, params: Params, known: Mapping[str, str]) -> list[Problem]:
    """`svcadm enable` without -t changes nothing now, but the next boot starts the service without its group."""
    found = [problem for problem in preflight(host, params, known) if isinstance(problem, CodedProblem)]
    # The temporary setting overrides the persistent one, so the service keeps running.
    remedy = f"svcadm enable -t {params.service} && svccfg -s {params.service} setprop general/enabled = false"
    return [
        *(
            rate(CodedProblem(problem.code, problem.what, remedy), NextStart.UNHARMED)
            for problem in found
            if problem.code == "starts-outside-cluster"
        ),
        *(problem for problem in found if problem.code == "user-missing"),
    ]


def read_identities(host: Host, params: Params) -> dict[str, str]:
    """Return the IDs of the service's accounts, and the checksums of its properties. A zone takes both with it."""
    from sundog.resource._account_checks import record_ids
    from sundog.solaris._service_properties import describe_properties

    context = _read_context(host, params)
    identities = {**record_ids(host.run, context.accounts), **context.record_program()}
    if not (params.unit or params.zone):
        identities[_record_key(params.service)] = describe_properties(host.run, params.service)
    return identities


def _read_context(host: Host, params: Params) -> "ServiceContext":
    """Return what the service needs of this host. Raises SundogError."""
    from sundog.resource._service_context import ServiceContext, read_instance_context, read_unit_context

    if params.zone:
        return ServiceContext([])
    return (read_unit_context if params.unit else read_instance_context)(host.run, params.service)


def _record_key(fmri: str) -> str:
    import zlib

    from sundog.core.group.readiness import hint_key

    return hint_key(f"service {zlib.crc32(fmri.encode()):08x}")


def has_outdated_identities(host: Host, params: Params) -> bool:
    from sundog.solaris import _service_properties

    return not (params.unit or params.zone) and _service_properties.has_changed(params.service)


def list_standby_warnings(host: Host, params: Params, known: Mapping[str, str]) -> list[Problem]:
    from sundog.solaris._service_properties import LOCAL_MARK, describe_properties, list_differences

    owners = None if params.zone else known.get(_record_key(params.service))
    groups: list[str] = []
    try:
        groups = list_differences(describe_properties(host.run, params.service), owners) if owners else []
    except CommandFailed as failed:
        require_answer(failed.done, "doesn't match any entities")  # the preflight reports a missing service
    if not groups:
        return []
    what = msg(
        "service {service} differs from the owner's in these property groups: {groups}",
        service=params.service,
        groups=", ".join(groups),
    )
    remedy = msg(
        "compare 'svcprop -p {group} {service}' on both nodes; correct the property, or set {group}/{mark} if the "
        "difference is intended, and refresh the service",
        group=groups[0],
        service=params.service,
        mark=LOCAL_MARK,
    )
    return [CodedProblem("installation-differs", what, remedy)]


def preflight(host: Host, params: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Check the service, and its program, and the users and groups that it runs as."""
    from sundog.resource._account_checks import check_accounts

    problems = _check_service(host, params)
    if any(isinstance(problem, CodedProblem) and problem.code == "software-missing" for problem in problems):
        return problems
    context = _read_context(host, params)
    return problems + check_accounts(host.run, context.accounts, known) + context.check_program(known)


def _check_service(host: Host, params: Params) -> list[Problem]:
    """Check that the service exists and could start, and that the host does not start it at boot."""
    if params.unit:
        return host_unit.preflight(host.run, params.service)
    if params.zone:  # the service moves with its zone
        return []
    instance = smf.read_states(host.run, params.service).get(params.service)
    if instance is None:
        return [
            CodedProblem(
                "software-missing",
                msg("there is no service {service} on this host", service=params.service),
                msg("install it, or correct its name"),
            )
        ]
    if smf.read_property(host.run, params.service, "general/enabled", current=True) == "true":
        return [
            CodedProblem(
                "starts-outside-cluster",
                msg(
                    "service {service} is persistently enabled on this host, so it runs here without its group",
                    service=params.service,
                ),
                interrupting_users(f"svcadm disable {params.service}"),
            )
        ]
    return [] if instance.state in RUNNING_STATES else list(find_dependency_problems(host, params))


def describe_released_resource(params: Params, name: str) -> str:
    enable = f"systemctl enable {params.service}" if params.unit else f"svcadm enable {params.service}"
    command = f"zlogin {params.zone} {enable}" if params.zone else enable
    return msg("{name} lasts only until the next reboot; to keep it: {command}", name=name, command=command)

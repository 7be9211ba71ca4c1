"""Runs one health check through the module of its type.

A check blocks as long as the type does, so it has its own thread.
"""

import contextlib
import threading
import time
from collections.abc import Callable, Mapping, Sequence
from functools import partial
from typing import Any, NamedTuple

from sundog import platforms
from sundog._interfaces.monitor_type import load_monitor_type
from sundog._interfaces.resource_type import ResourceType, load_type
from sundog._plugin_type import PluginType
from sundog.errors import SundogError
from sundog.kinds import Condition
from sundog.messages import msg, strerror
from sundog.method_args import build_params, parse_args
from sundog.monitor import SILENT, TIMED_OUT, ask
from sundog.monitor.parts.connection_pool import ConnectionPool
from sundog.monitord import hang_inspection
from sundog.monitord._zone_services import name_failed_service
from sundog.monitord.check_order import CheckOrder, CheckSpec
from sundog.monitord.command_cache import CommandCache
from sundog.monitord.health_state import BAD, GOOD, INSPECT, PROBE, SECONDARY, UNKNOWN, ProbeResult
from sundog.resource.parts._followers import find_follower
from sundog.solaris.host import Host
from sundog.solaris.process_contracts import STOPPED
from sundog.system._known_secrets import quote_safely
from sundog.system._secret_scope import secrets_of
from sundog.system.run import CommandResult, Run, run

STATE_BY_CONDITION = {Condition.ONLINE: GOOD, Condition.OFFLINE: BAD, Condition.FAILED: BAD, Condition.UNKNOWN: UNKNOWN}
#: A tool that holds a server defers its recovery for this long. A forgotten debugger must not prolong the outage.
LONGEST_EXAMINATION_S = 600.0
_examined_since: dict[tuple[str, str], float] = {}  # by group and check


class ProbeOutcome(NamedTuple):
    """The result of a check, and its by-products.

    `newest` is the start time of the newest command that the check used. `known` is the resource identity, or None if
    it was not read. `keep` is the work that the type does after a good result.
    """

    result: ProbeResult
    newest: float
    identity: Mapping[str, str] | None
    keep: Callable[[Host], object] | None = None


class KeepRunner:
    """Runs a type's `maintain_resource` after a check, one at a time for each resource: it writes to storage, which may
    hang.
    """

    def __init__(self, run: Run = run) -> None:
        # No timeout: a killed shell leaves its hung child behind, and each later run would add another.
        self._host = Host(lambda argv, *, timeout_s, **more: run(argv, timeout_s=float("inf"), **more))
        self._locks: dict[tuple[str, str], threading.Lock] = {}

    def run_after_check(self, order: CheckOrder, outcome: ProbeOutcome) -> None:
        if outcome.keep is None:
            return
        lock = self._locks.setdefault((order.group, order.resource), threading.Lock())
        if lock.acquire(blocking=False):
            try:
                with contextlib.suppress(SundogError, OSError):  # the resource is healthy even if this fails
                    outcome.keep(self._host)
            finally:
                lock.release()


class CheckHost(Host):
    """The host as one check sees it: no command may exceed the check's timeout, and command results are shared."""

    def __init__(self, cache: CommandCache, order: CheckOrder) -> None:
        super().__init__(self._run_cached)
        self.fmri = order.spec.unit
        self.variables = order.spec.variables
        self.surroundings = order.spec.surroundings
        self._cache = cache
        self._after = order.after
        self.check_timeout_s = order.spec.within_s
        self.check_interval_s = order.spec.every_s
        self.newest = order.after
        self.timed_out = False

    def uncached(self) -> Host:
        self.newest = max(self.newest, time.monotonic())
        return Host()

    def _run_cached(self, argv: Sequence[str], *, timeout_s: float, input: str | None = None) -> CommandResult:
        done, began_at = self._cache.get_or_run(argv, self._after, min(timeout_s, self.check_timeout_s), input)
        self.newest = max(self.newest, began_at)
        self.timed_out = self.timed_out or done.timed_out
        return done

    def run_as(self, user: Any, argv: Sequence[str], *, timeout_s: float) -> CommandResult:
        self.newest = max(self.newest, time.monotonic())
        return super().run_as(user, argv, timeout_s=self.check_timeout_s)


def run_check(answers: CommandCache, order: CheckOrder, reserve: ConnectionPool | None = None) -> ProbeOutcome:
    """Run a check and return its outcome. An error in the check itself makes the result unknown."""
    outcome = _run_check(answers, order, reserve)
    key = order.group, order.resource
    if outcome.result.state == GOOD:
        _examined_since.pop(key, None)
    pid = 0
    if order.kind == SECONDARY and outcome.result.state == BAD and order.spec.can_be_inspected:
        with contextlib.suppress(SundogError, OSError):
            pid = _find_examined(answers, order)
    if not pid or order.at >= _examined_since.setdefault(key, order.at) + LONGEST_EXAMINATION_S:
        return outcome
    text = msg("a debugger or a similar tool holds process {pid}", pid=pid)
    return outcome._replace(result=outcome.result._replace(state=UNKNOWN, text=text, may_hang=False))


def _find_examined(answers: CommandCache, order: CheckOrder) -> int:
    """Return a process of the checked server that a tool holds, or 0. Raises SundogError, OSError."""
    spec = order.spec
    activity = platforms.current().host_activity
    examined = set(activity.list_examined(run))
    if not examined:
        return 0
    if spec.is_monitor:
        return min(examined & {*activity.list_pids(run, spec.resource_instance, spec.resource_zone)}, default=0)
    kind = load_type(spec.type)
    stopped = kind.find_stopped_server(CheckHost(answers, order), _build_params(kind, spec))
    return min(examined.intersection(stopped.pids if stopped else ()), default=0)


def _run_check(answers: CommandCache, order: CheckOrder, reserve: ConnectionPool | None) -> ProbeOutcome:
    if order.kind == INSPECT:
        return ProbeOutcome(name_failed_service(answers, order, _inspect(answers, order)), order.at, None)
    if order.spec.is_monitor:
        return ProbeOutcome(name_failed_service(answers, order, _run_monitor(order, reserve)), order.at, None)
    host = CheckHost(answers, order)
    resource_identity: Mapping[str, str] | None = None
    try:
        kind = load_type(order.spec.type)
        params = _build_params(kind, order.spec)
        check = kind.run_secondary_check if order.kind == SECONDARY else kind.probe
        if order.kind == SECONDARY and not kind.defines(ResourceType.run_secondary_check):
            return ProbeOutcome(ProbeResult(UNKNOWN, msg("the type has no secondary check")), host.newest, None)
        with secrets_of(order.spec.type, params):
            state = check(host, params)
        # The secondary check finds problems that waiting does not fix, such as stopped processes, so it allows no
        # startup time.
        settles_s = kind.get_startup_grace_s(params) if order.kind != SECONDARY else 0.0
        result = ProbeResult(
            STATE_BY_CONDITION[state.condition],
            state.detail or state.condition.value,
            state.cure,
            state.warning,
            settles_s=settles_s,
            may_hang=state.code == STOPPED,
            unavailable=state.unavailable,
            warning_code=state.code if state.warning else "",
        )
        if order.kind == SECONDARY and result.may_hang:
            result = _confirm_stopped(answers, order, result)
        if result.state == BAD and host.timed_out and order.kind != SECONDARY:
            result = result._replace(state=UNKNOWN)
        if result.state == GOOD and _is_identity_due(kind, host, params, order):
            resource_identity = read_identity(kind, host, params)
        if result.state == GOOD and kind.defines(ResourceType.maintain_resource) and not order.spec.is_suspended:
            return ProbeOutcome(
                result, host.newest, resource_identity, lambda patient: kind.maintain_resource(patient, params)
            )
    except SundogError as error:
        result = ProbeResult(
            UNKNOWN, msg("{what} (output: {output})", what=error.what, output=error.said) if error.said else error.what
        )
    except OSError as error:
        result = ProbeResult(
            UNKNOWN,
            msg(
                "{filename}: {error}",
                filename=error.filename or msg("the resource cannot be checked"),
                error=strerror(error),
            ),
        )
    except Exception as error:  # noqa: BLE001  # a defect in one type must not stop the checks of all others
        result = ProbeResult(
            UNKNOWN,
            msg(
                "the probe of type {type} is defective: {error}",
                type=order.spec.type,
                error=_quote_defect(order.spec, error),
            ),
        )
    if host.timed_out and result.state != GOOD:
        result = result._replace(timed_out=True)
    return ProbeOutcome(name_failed_service(answers, order, result), host.newest, resource_identity)


def _quote_defect(spec: CheckSpec, error: Exception) -> str:
    with secrets_of(spec.type, spec.params, spec.zone):
        return quote_safely(repr(error))


def _build_params(kind: PluginType, spec: CheckSpec) -> Any:
    return build_params(kind.Params, parse_args([f"{name}={text}" for name, text in spec.params.items()]))


def _run_monitor(order: CheckOrder, reserve: ConnectionPool | None) -> ProbeResult:
    """Run a monitor's check, and return its result."""
    spec = order.spec
    resolved: list[Sequence[str]] = [()]
    try:
        params = _build_params(load_monitor_type(spec.type), spec)
        result = ask(
            spec.type,
            params,
            spec.within_s,
            order.kind == SECONDARY,
            spec.zone,
            reserve,
            order.overdue,
            order.verified,
            spec.variables,
            resolved.append,
        )
    except SundogError as error:
        return ProbeResult(UNKNOWN, str(error))
    except Exception as error:  # noqa: BLE001  # a defect in one type must not stop the checks of all others
        return ProbeResult(
            UNKNOWN,
            msg("the monitor type {type} is defective: {error}", type=spec.type, error=_quote_defect(spec, error)),
        )
    state = STATE_BY_CONDITION[result.condition]
    return ProbeResult(
        state,
        result.detail,
        result.cure,
        result.warning,
        may_hang=result.code == SILENT and spec.is_own_server(resolved[-1]),
        timed_out=result.code in (SILENT, TIMED_OUT),
        unavailable=result.unavailable,
        failed_services=result.failed_services,
        warning_code=result.code if result.warning else "",
    )


def _inspect(answers: CommandCache, order: CheckOrder) -> ProbeResult:
    """Look for clear evidence that the resource, or the monitor's server, hangs."""
    spec = order.spec
    activity = platforms.current().host_activity

    def is_examined() -> bool:
        return bool(_find_examined(answers, order))

    def is_host_idle() -> bool:
        # A sleeping server may be waiting for another process that a tool holds, such as its database.
        return not activity.is_any_process_examined(run) and activity.is_idle(run)

    def check(within_s: float) -> ProbeResult:
        return _run_monitor(order._replace(kind=PROBE, spec=spec._replace(within_s=within_s)), None)

    def read_processes() -> hang_inspection.Processes:
        pids = activity.list_pids(run, spec.resource_instance, spec.resource_zone)
        return activity.read_activity(run, set(pids) - {find_follower(spec.resource_instance)})

    try:
        if spec.is_monitor:
            server = hang_inspection.MonitoredServer(check, read_processes, is_host_idle, is_examined)
            return hang_inspection.inspect_server(server, spec.within_s)
        duration_s = hang_inspection.stopped_duration_s(spec.every_s)
        return hang_inspection.inspect_resource(partial(_sample_stopped, answers, order), duration_s, is_examined)
    except Exception:  # noqa: BLE001  # the regular checks report errors, and a defect must not end all inspections
        return hang_inspection.INCONCLUSIVE


def _confirm_stopped(answers: CommandCache, order: CheckOrder, result: ProbeResult) -> ProbeResult:
    """Return the result of a secondary check that found stopped processes, as unknown if they do not stay stopped."""
    take_sample = partial(_sample_stopped, answers, order)
    if hang_inspection.inspect_resource(take_sample, hang_inspection.MIN_STOPPED_S).state == BAD:
        return result._replace(is_load_independent=True)
    return result._replace(state=UNKNOWN, may_hang=False)


def _sample_stopped(answers: CommandCache, order: CheckOrder, after: float) -> hang_inspection.StoppedSample | None:
    """Observe the resource's processes. Samples that are taken at the same time share the results of their commands."""
    host = CheckHost(answers, order._replace(after=after))
    kind = load_type(order.spec.type)
    stopped = kind.find_stopped_server(host, _build_params(kind, order.spec))
    if stopped is None:
        return None
    processes: hang_inspection.Processes = {}
    with contextlib.suppress(SundogError, OSError):  # the state of the processes is evidence even without their usage
        processes = platforms.current().host_activity.read_activity(host.run, stopped.pids)
    return hang_inspection.StoppedSample(stopped.description, processes)


def _is_identity_due(kind: ResourceType, host: Host, params: Any, order: CheckOrder) -> bool:
    # This call comes first, because it compares with its previous call.
    if kind.has_outdated_identities(host, params):
        return True
    return order.identify or bool(kind.has_other_identity(host, params, order.identity))


def read_identity(kind: ResourceType, host: Host, params: Any) -> dict[str, str] | None:
    """Return the resource identity, or None if it cannot be read now."""
    try:
        return dict(kind.read_identities(host, params))
    except SundogError:
        return None

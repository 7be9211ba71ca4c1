"""The commands, processes and clock below the shipped code of `exec` and `service`."""

import os
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from types import SimpleNamespace
from typing import Any

from sundog import runtime
from sundog.platforms.processes import ProcessTracker
from sundog.resource import exec as exec_type
from sundog.solaris.host import Host
from sundog.system.run import CommandResult, Run
from virtual import threads
from virtual.resources import VirtualResource

_PID = 1 << 30  # above that of any real process
_resource: ContextVar[VirtualResource] = ContextVar("resource")
_variables: ContextVar[Mapping[str, str]] = ContextVar("variables")


def aim_commands_at(resource: VirtualResource, host: Host) -> Host:
    """Let the commands of this thread act on the resource. Return the host that runs them."""
    _resource.set(resource)
    _variables.set(host.variables)
    host.run = lambda argv, **options: resource.machine.smf.find_service(resource).answer(argv)
    host.run_as = lambda user, argv, timeout_s: resource.machine.smf.find_service(resource).run_stop(argv, timeout_s)
    return host


class _Contracts(ProcessTracker):
    def list_members(self, run: Run, name: str) -> list[int]:
        resource = _resource.get()
        is_outside = resource.is_outside_unit or resource.config.type == "service"
        return [_PID] if resource.processes and not is_outside else []

    def signal_members(self, run: Run, name: str, signal_number: int = 0) -> list[int]:
        return self.list_members(run, name)

    def stopped_pids(self, run: Run, name: str) -> tuple[int, ...]:
        return ()

    def kill_all(self, run: Run, name: str) -> None:
        resource = _resource.get()
        resource.machine.smf.kill_contract(resource.config.unit(resource.group))

    def terminate(self, run: Run, name: str, term_at: float, kill_at: float) -> None:
        resource = _resource.get()
        if resource.config.params.stop is None and not resource.is_outside_unit:
            resource.stop(dict(_variables.get()), kill_at - runtime.current().monotonic())
        elif self.list_members(run, name):
            self.kill_all(run, name)


class _ZoneCommands:
    """Stands for resource/parts/exec_in_zone.py."""

    def __init__(self, host: Host, params: exec_type.Params, fmri: str) -> None:
        self._zone = params.zone

    def begin_start(self, command: str) -> None:
        _resource.get().lose_processes()

    def has_started(self) -> bool:
        return bool(_resource.get().runs) and self.is_zone_running()

    def is_zone_running(self) -> bool:
        return _is_zone_running(self._zone)


def _is_zone_running(zone: str) -> bool:
    active = (resource.config for resource in _resource.get().machine.resources.values() if resource.is_active)
    return any(config and zone in config.exclusive_names("zone") for config in active)


def _read_zone_id(run: Run, zone: str) -> int | None:
    return 1 if _is_zone_running(zone) else None


def _kill_service(host: Host, params: Any) -> None:
    resource = _resource.get()
    resource.machine.smf.find_service(resource).kill_method()
    resource.kill()


def _run_script(host: Host, action: str, command: str, params: exec_type.Params, fmri: str) -> int:
    getattr(_resource.get(), action)(dict(host.variables), exec_type.command_timeout_s(action, params) * host.stretch)
    return _PID


def _run_probe(host: Host, params: exec_type.Params, command: str) -> CommandResult:
    return CommandResult((command,), 0 if _resource.get().is_whole else 1, "", "", False, 0.0)


def _find_own_unit() -> str:
    process = runtime.current()
    return process.host.smf.name_of(process.unit) if hasattr(process, "unit") else ""


class _RunDirectory(os.PathLike):
    """A directory in /var/run of the machine whose code is running."""

    def __init__(self, name: str) -> None:
        self._name = name

    def __fspath__(self) -> str:
        return os.path.join(runtime.current().host.paths.run, self._name)


class _RecordDirectory(os.PathLike):
    """The directory of the start records, on the machine whose code is running. It survives a boot."""

    def __fspath__(self) -> str:
        return os.path.join(runtime.current().host.paths.var, "starts")


@contextmanager
def _lock_file(path: str, wait: bool) -> Iterator[None]:
    """A real lock would outlast a virtual process that is killed."""
    process = runtime.current()
    assert not _is_locked(path), "two start methods of one unit are running"
    process.locked_files.add(path)
    try:
        yield
    finally:
        process.locked_files.remove(path)


def _is_locked(path: str) -> bool:
    return any(path in process.locked_files for process in runtime.current().host.processes)


def _do_nothing(*arguments: Any) -> None:
    pass


_TIME = SimpleNamespace(monotonic=lambda: runtime.current().monotonic(), sleep=threads.sleep)
_ZONE_SERVICES = SimpleNamespace(
    make_runner=lambda run, zone: run, wait_for_boot=_do_nothing, describe_early_start=_do_nothing
)
REPLACEMENTS = {
    "sundog.platforms.Platform.processes": _Contracts(),
    "sundog.resource.exec._in_zone": _ZoneCommands,
    "sundog.resource.exec._run": _run_script,
    "sundog.resource.exec._run_probe": _run_probe,
    "sundog.resource.exec.check_start": _do_nothing,
    "sundog.resource.exec.os": SimpleNamespace(path=os.path, killpg=_do_nothing),
    "sundog.resource.exec.own_unit": _find_own_unit,
    "sundog.resource.exec.time": _TIME,
    "sundog.resource._start_marker.DIRECTORY": _RunDirectory("starts"),
    "sundog.resource._start_marker.exclusive_lock": _lock_file,
    "sundog.resource._start_marker.is_locked": _is_locked,
    "sundog.resource.parts.exec_environment.DIRECTORY": _RunDirectory("exec"),
    "sundog.resource.service.own_unit": _find_own_unit,
    "sundog.resource.service._continue_processes": _do_nothing,
    "sundog.resource.service._kill_members": _kill_service,
    "sundog.resource.service._list_stopped": _do_nothing,
    "sundog.resource.service.service_control": _ZONE_SERVICES,
    "sundog.resource.service.time": _TIME,
    "sundog.resource.service.zones": SimpleNamespace(read_running_id=_read_zone_id),
}
if hasattr(exec_type, "stop_after_boot"):  # releases up to 0.7.0 keep no records
    REPLACEMENTS["sundog.resource._start_marker.RECORD_DIRECTORY"] = _RecordDirectory()

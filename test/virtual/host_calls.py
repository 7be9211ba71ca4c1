"""Redirects the calls that would examine or change the real host to the virtual machine that makes them."""

import json
import os
import sys
from contextlib import ExitStack, contextmanager
from functools import lru_cache
from importlib import import_module
from types import SimpleNamespace
from unittest.mock import patch

from sundog import platforms, runtime
from sundog.cli.apply import is_installed
from sundog.config.install import DIRECTORY, install
from sundog.daemon.scsi_reservations import FAILED, HELD, DiskRegistration
from sundog.errors import SundogError
from sundog.fence.parts.power_control import create_device
from sundog.joining.node_paths import NodePaths
from sundog.message_codec import attach, restore
from sundog.monitord.health_state import INSPECT, UNKNOWN, ProbeResult
from sundog.monitord.probe import ProbeOutcome
from sundog.net.tcp.certificate import create_certificate
from sundog.system.run import CommandResult
from virtual import alerts, fake_commands, threads
from virtual.devices import PowerSwitch, VirtualDeviceClient
from virtual.resource_types import find_type
from virtual.resources import Task


def _describe_caller():
    """Each command has a session of its own, like one that ssh starts, unless the test names its caller."""
    login = round(runtime.current().monotonic() * 1e6)
    return runtime.current().environment.get("CALLER", f"job {login} {login} {login + 1}")


def _machine():
    return runtime.current().host


def _nothing(*arguments, **keywords):
    pass


def _create_fence_device(level, node, me):
    if level.type == "manual":
        return create_device(level, node, me)
    return PowerSwitch(level, _machine().cluster[node])


def _create_quorum_client(holder, *settings):
    return VirtualDeviceClient(_machine(), _machine().cluster.device(holder.name), getattr(holder, "address", None))


def _register_on_disks(disks, *arguments):
    error = _machine().reservation_error
    return dict.fromkeys(disks, DiskRegistration(FAILED if error else HELD, error))


def _run_check(cache, order, pools):
    threads.sleep(0.005)
    if order.kind == INSPECT:
        return ProbeOutcome(ProbeResult(UNKNOWN), order.at, None)
    identities = _machine().identities.get(f"{order.group}.{order.resource}", {} if order.identify else None)
    return ProbeOutcome(_machine().run_check(order), order.at, identities)


def _run_child(argv, timeout_s, input):
    """Call the function of a child process here, so that it sees the virtual clocks."""
    threads.sleep(0.05)
    module, _, name = argv[-1].partition(":")
    try:
        status, result = 0, getattr(import_module(module), name)(**restore(json.loads(input)))
    except SundogError as error:
        status, result = 1, error.answer()
    return CommandResult(tuple(argv), status, json.dumps(attach(result)), "", False, 0.05)


def _report_no_statistics(argv, timeout_s):
    return CommandResult(tuple(argv), 1, "", "", False, 0.0)


def _probe(name):
    return lambda *arguments: _machine().host_problems.get(name, "")


def _refuse_real_socket(sock, *arguments):
    raise AssertionError(f"a real socket is used in virtual time, for {arguments[-1]}")


def _refuse_real_state(function):
    """Keep a function of `os` away from the directories of a Sundog that runs on the real host."""

    def guarded(path, *arguments, **keywords):
        is_real = os.fsdecode(path).startswith(("/etc/sundog", "/var/sundog", "/var/run/sundog"))
        assert not is_real, f"the real {path} is used in virtual time"
        return function(path, *arguments, **keywords)

    return guarded


def _on_machine(directory):
    return _machine().paths.etc if directory == DIRECTORY else directory


def _prepare_route_listener(changed, command):
    _machine().route_listener = runtime.current(), changed
    return _nothing


def _load_type(name):
    unit = runtime.current().unit
    return find_type(_machine().resource(unit.group, unit.resource))


def _write_log(lines):
    getattr(_machine(), "service_log", []).append(lines.decode())


def _describe_hardware(run, *argv):
    """Answer smbios and virtinfo."""
    return "  Manufacturer: QEMU\n" if "-t" in argv and getattr(_machine(), "is_guest", False) else ""


_REPLACEMENTS = {
    **fake_commands.REPLACEMENTS,
    "os.fsync": _nothing,
    "os.fdatasync": _nothing,
    "os.mkdir": _refuse_real_state(os.mkdir),
    "os.open": _refuse_real_state(os.open),
    "os.unlink": _refuse_real_state(os.unlink),
    "socket.socket.connect": _refuse_real_socket,
    "socket.socket.connect_ex": _refuse_real_socket,
    "socket.socket.sendto": _refuse_real_socket,
    "sundog.alert.send": alerts.deliver,
    "sundog.alertd.dispatcher.threading": SimpleNamespace(Event=threads.Event),
    "sundog.alertd.main.SingleInstanceLock": lambda *_: SimpleNamespace(close=_nothing),
    "sundog.alertd.main.os": SimpleNamespace(**{**vars(os), "getppid": alerts.find_parent}),
    "sundog.alertd.main.spawner": SimpleNamespace(prepare=_nothing),
    "sundog.cli.apply.install": lambda source, files, into: install(source, files, _on_machine(into)),
    "sundog.cli.apply.is_installed": lambda cluster, into: is_installed(cluster, _on_machine(into)),
    "sundog.cli.local.stopped_member.NodePaths": lambda: NodePaths(_machine().paths.etc, _machine().paths.var),
    "sundog.cli.local.stopped_member._has_active_resources": lambda: bool(_machine().active_groups()),
    "sundog.cli.parts.maintenance.describe_caller": _describe_caller,
    "sundog.control.audit_user_name.os": SimpleNamespace(geteuid=lambda: 0, getlogin=lambda: "root", environ={}),
    "sundog.daemon.config.bundle_store_and_transfer.create_certificate": lru_cache(None)(create_certificate),
    "sundog.daemon.fence_devices.guest_checks.read_system_uuid": lambda run: getattr(_machine(), "uuid", ""),
    "sundog.daemon.fencing.create_device": _create_fence_device,
    "sundog.daemon.fencing.find_bmc_address": lambda run: "",
    "sundog.daemon.health_reports.disk_space.space_state": _probe("space"),
    "sundog.daemon.main.reset_host": lambda how: _machine().reset("the coordinator", how),
    "sundog.daemon.offload.child_process.run": _run_child,
    "sundog.daemon.operations.host_diagnostics.run": _report_no_statistics,
    "sundog.daemon.protection.host_health.check_disk_write": _probe("root_disk"),
    "sundog.daemon.protection.host_health.check_memory": _probe("memory"),
    "sundog.daemon.protection.host_health.check_process_start": _probe("processes"),
    "sundog.daemon.quorum.worker_manager.create_client": _create_quorum_client,
    "sundog.daemon.scsi_reservations.register_on_disks": _register_on_disks,
    "sundog.incident._history_gaps.find_overflow_file": lambda var: os.path.normpath(f"{var}/../run/private/history"),
    "sundog.method.load_type": _load_type,
    "sundog.monitord.loop.AlertdSupervisor": alerts.VirtualSupervisor,
    "sundog.monitord.loop.os": SimpleNamespace(write=_nothing, getppid=_nothing),  # the keepalives for its supervisor
    "sundog.monitord.loop.run_check": _run_check,
    "sundog.monitord.loop.spawner": SimpleNamespace(enable=_nothing, prepare=_nothing),
    "sundog.monitord.loop.threading": SimpleNamespace(stack_size=_nothing),
    "sundog.monitord.result_history.HistoryWriter": lambda *_: SimpleNamespace(add=_nothing, write_forever=_nothing),
    "sundog.monitord.route_events.prepare_listener": _prepare_route_listener,
    "sundog.solaris.virtual_machine._query": _describe_hardware,
    "sundog.system.log.write_lines": _write_log,
}


@contextmanager
def redirect_host_calls():
    import_module("sundog.daemon.main")  # a module that is loaded under a patch might keep the replacement
    with ExitStack() as patches:
        patches.enter_context(patch.dict("os.environ", {platforms.OVERRIDE_VARIABLE: platforms.SOLARIS.name}))
        for name, replacement in _REPLACEMENTS.items():
            patches.enter_context(patch(name, replacement))
        sys.modules["sundog.resource.task"] = SimpleNamespace(Params=Task)
        patches.callback(sys.modules.pop, "sundog.resource.task")
        yield

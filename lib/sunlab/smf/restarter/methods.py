"""Runs methods, with their commands, contexts, logs, timeouts and contracts (smf_method(7), svc.startd's method.c).

An instance runs one method at a time. The result is passed to `report` as a `MethodDone` event.
"""

import errno
import os
import re
import signal
import time
from collections.abc import Callable
from typing import NamedTuple

from sunlab.smf.configd.fmri import MASTER, log_name, parse
from sunlab.smf.configd.properties import Groups, first_value
from sunlab.smf.configd.repository import Instance, Repository
from sunlab.smf.restarter import instance_spec, method_context
from sunlab.smf.restarter.contracts import CORE_SIGNALS, Contracts, Program, spawn
from sunlab.smf.restarter.messages import ChildExited, Event, MethodDone
from sunlab.smf.restarter.method_tokens import TokenInvalid, expand
from sunlab.smf.restarter.startd_log import StartdLog

METHOD_PATH = "/usr/sbin:/usr/bin"
MON_DEGRADE = 97  # SMF_EXIT_MON_DEGRADE: started, but degraded


class StartdPaths(NamedTuple):
    """The paths that svc.startd uses on a host."""

    repository: str = "/etc/svc/repository.db"
    door: str = "/var/run/svc/door"
    contracts: str = "/system/contract"
    manifests: tuple = ("/lib/svc/manifest", "/var/svc/manifest")  # type: ignore[type-arg]
    logs: str = "/var/svc/log"
    shell: str = "/sbin/sh"
    syslog: str = "/dev/log"
    environment: str = "/etc/default/init"
    nonpersistent: str = ""  # the file in which svc.configd would store the non-persistent groups


class StartRecord(NamedTuple):
    """The process and the result of a start method."""

    pid: int  # 0 if the method needed no process
    status: int | None = None  # the wait(2) status; None while the method runs
    at: int = 0  # ns since the epoch


class RunningMethod:
    """A method in progress."""

    def __init__(self, fmri: str, method: str, view: Groups, child: bool) -> None:
        self.fmri = fmri
        self.method = method
        self.view = view
        self.child = child
        self.primary = False  # its contract is the service's
        self.text = ""  # the command
        self.pid = 0
        self.contract = 0
        self.deadline: float | None = None
        self.timed_out = False
        self.emptying = False  # the method has succeeded, but the service's contract is not empty yet


class MethodRunner:
    """Starts methods, and tracks their processes and contracts."""

    def __init__(
        self,
        repository: Repository,
        contracts: Contracts,
        paths: StartdPaths,
        zone: str,
        report: Callable[[Event], None],
    ) -> None:
        self.repository = repository
        self.contracts = contracts
        self.paths = paths
        self.zone = zone
        self.report = report
        self.running: dict[str, RunningMethod] = {}
        self.primary: dict[str, int] = {}  # instance -> its service contract
        self.children: dict[int, str] = {}  # pid of a child service's process -> instance
        self.pids: dict[int, RunningMethod] = {}
        self.transient: dict[str, int] = {}  # instance -> contract of a running method, other than the service contract
        self.starts: dict[str, StartRecord] = {}  # instance -> its last start method
        self.last_results: dict[str, MethodDone] = {}  # instance -> the result of its last method
        self.notices = StartdLog(paths.logs, paths.syslog)
        self.environment = method_context.read_host_environment(paths.environment)  # read once, when svc.startd starts

    # --- orders of the state machine

    def run(self, fmri: str, method: str, duration: str) -> None:
        instance = self.instance(fmri)
        if instance is None:
            return
        view = instance.running()
        running = RunningMethod(fmri, method, view, duration == "child" and method == "start")
        running.primary = method == "start" and duration != "transient"
        if method not in view or "exec" not in view[method].props:
            self.log(fmri, _describe_missing_method(view, method))
            self.run_null_method(running)
            return
        command = first_value(view, method, "exec")
        if method == "stop" and duration != "transient" and fmri not in self.primary:
            self.report(MethodDone(fmri, method, 0))  # no contract: nothing to stop
        elif command == ":true":
            self.log(fmri, f"Executing {method} method (null).")
            if method == "start":
                self.record_start(fmri, 0)
            self.run_null_method(running)
        elif parse_kill_signal(command) is not None:
            self.run_kill_method(running, command)
        else:
            self.launch(running, instance, command)

    def run_null_method(self, running: RunningMethod) -> None:
        """Complete a method that has no command.

        After such a stop method, remaining processes are left running (method_run).
        """
        if running.method == "stop":
            self.abandon(running.fmri)
        self.report(MethodDone(running.fmri, running.method, 0))

    def run_kill_method(self, running: RunningMethod, command: str) -> None:
        """Run `:kill [-SIG]`: signal the whole service contract, then wait until it is empty."""
        number = parse_kill_signal(command)
        if running.fmri not in self.primary or number is None:
            self.log(running.fmri, 'Invalid use of ":kill" as stop method for transient service.')
            self.report(MethodDone(running.fmri, running.method, 0, invalid=True))
            return
        self.log(running.fmri, f"Executing {running.method} method (:kill).")
        self.contracts.signal(self.primary[running.fmri], number)
        self.set_deadline(running)
        self.on_succeeded(running)

    def launch(self, running: RunningMethod, instance: Instance, command: str) -> None:
        fmri = running.fmri
        method = running.method
        try:
            text = expand(
                command,
                method=method,
                service=instance.service.name,
                instance=instance.name,
                look=lambda other, group, name: self.lookup_property(instance, other, group, name),
            )
            program = self.build_program(instance, running, text)
        except (TokenInvalid, method_context.ContextInvalid) as error:
            self.log(fmri, str(error))
            self.report(MethodDone(fmri, method, 0, invalid=True))
            return
        if running.child and text.startswith("/") and not os.access(text.split()[0], os.X_OK):
            self.log(fmri, f'Method "{method}" cannot be run: {text.split()[0]} is not an executable.')
            self.report(MethodDone(fmri, method, 0, invalid=True))
            return
        running.text = text
        running.contract = self.contracts.create(fmri, method)
        (self.primary if running.primary else self.transient)[fmri] = running.contract
        self.log(fmri, f'Executing {method} method ("{text}").')
        try:
            running.pid = spawn(self.contracts.path(running.contract), program)
        except OSError as failed:
            self.log(fmri, f"Couldn't fork to execute method {text}: {failed.strerror}")
            self.contracts.remove(running.contract)
            self.release_contract(running)
            is_temporary = failed.errno == errno.EAGAIN
            self.report(MethodDone(fmri, method, 1 if is_temporary else 0, invalid=not is_temporary))
            return
        self.contracts.is_populated(running.contract)
        self.pids[running.pid] = running
        if method == "start":
            self.starts[fmri] = StartRecord(running.pid)
        if running.child:
            self.children[running.pid] = fmri
            self.record_start(fmri, 0)
            self.report(MethodDone(fmri, method, 0))
            return
        self.running[fmri] = running
        self.set_deadline(running)

    def record_start(self, fmri: str, status: int) -> None:
        old = self.starts.get(fmri)
        self.starts[fmri] = StartRecord(old.pid if old is not None else 0, status, time.time_ns())

    def release_contract(self, running: RunningMethod) -> None:
        """Abandon the contract of a finished method, which is not, or no longer, the service contract."""
        if running.primary:
            self.abandon(running.fmri)
        elif self.transient.get(running.fmri) == running.contract:
            del self.transient[running.fmri]
            self.contracts.abandon(running.contract)

    def set_deadline(self, running: RunningMethod) -> None:
        limit = instance_spec.timeout_s(running.view, running.method)
        if limit is not None and running.deadline is None:
            running.deadline = time.monotonic() + limit

    def build_program(self, instance: Instance, running: RunningMethod, text: str) -> Program:
        method = running.method
        context = method_context.read_context(running.view, method)
        if context.unmodelled:
            self.log(running.fmri, f"sunlab: without effect in this lab: {context.unmodelled}")
        environment = {
            **self.environment,
            "PATH": METHOD_PATH,
            "SMF_FMRI": str(instance.fmri),
            "SMF_METHOD": method,
            "SMF_RESTARTER": MASTER,
            "SMF_ZONENAME": self.zone,
            **context.environment,
        }
        log = os.path.join(self.paths.logs, log_name(instance.service.name, instance.name))

        def prepare() -> None:
            null = os.open("/dev/null", os.O_RDONLY)
            out = os.open(log, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
            for source, target in ((null, 0), (out, 1), (out, 2)):
                os.dup2(source, target)
            os.umask(0o022)
            if context.groups is not None:
                os.setgroups(context.groups)
                os.setgid(context.gid)
                os.setuid(context.uid)
            os.chdir(context.directory)

        return Program([self.paths.shell, "-c", f"exec {text}"], environment, prepare)

    # --- process events

    def on_exited(self, pid: int, code: int, number: int) -> None:
        """Handle a reaped child, which either exited with `code` or was killed by the signal `number`."""
        running = self.pids.pop(pid, None)
        if running is None:
            return
        if running.child:
            self.on_child_exited(running, pid, code, number)
            return
        if self.running.get(running.fmri) is not running:
            return
        if running.method == "start":
            self.record_start(running.fmri, wait_status(code, number))
        if number:
            self.log(running.fmri, f'Method "{running.method}" failed due to signal {signal_name(number)}.')
            self.notices.log(
                "warning", '%s: Method "%s" failed due to signal %s.', running.fmri, running.text, signal_name(number)
            )
        else:
            self.log(running.fmri, f'Method "{running.method}" exited with status {code}.')
            if code:
                self.notices.log(
                    "warning", '%s: Method "%s" failed with exit status %d.', running.fmri, running.text, code
                )
        if number or code not in (0, MON_DEGRADE) or not running.primary:
            self.release_contract(running)  # processes that a failed start leaves behind keep running (method.c)
        if code or number:
            self.finish(running, MethodDone(running.fmri, running.method, code, number, running.timed_out))
        else:
            self.on_succeeded(running)

    def on_child_exited(self, running: RunningMethod, pid: int, code: int, number: int) -> None:
        fmri = self.children.pop(pid)
        if self.primary.get(fmri) == running.contract:
            self.record_start(fmri, wait_status(code, number))
            self.report(ChildExited(fmri, code or 128 + number if number else code))

    def on_succeeded(self, running: RunningMethod) -> None:
        """Complete a successful method.

        After a stop, the service's contract must also become empty within the rest of the timeout.
        """
        contract = self.primary.get(running.fmri)
        if running.method == "stop" and contract is not None:
            if self.contracts.is_populated(contract):
                running.emptying = True
                self.running[running.fmri] = running
                return
            del self.primary[running.fmri]
        self.finish(running, MethodDone(running.fmri, running.method, 0))

    def finish(self, running: RunningMethod, outcome: MethodDone) -> None:
        self.running.pop(running.fmri, None)
        self.last_results[running.fmri] = outcome
        self.report(outcome)

    def on_contract_empty(self, contract: int) -> str | None:
        """Handle a contract that has become empty.

        Return the instance whose service contract it was, or None if there is none or the instance was stopping.
        """
        self.contracts.remove(contract)
        fmri = next((f for f, c in self.primary.items() if c == contract), None)
        if fmri is None:
            return None
        running = self.running.get(fmri)
        if running is not None and running.emptying:
            del self.primary[fmri]
            self.finish(running, MethodDone(fmri, running.method, 0, lingered=running.timed_out))
            return None  # the stop is complete; a fault event would hit the next start
        return fmri

    def kill_timed_out(self, now: float) -> None:
        """Kill the contracts of methods that have timed out."""
        for running in list(self.running.values()):
            if running.deadline is None or now < running.deadline or running.timed_out:
                continue
            running.timed_out = True
            contract = self.primary.get(running.fmri, 0) if running.emptying else running.contract
            self.log(running.fmri, f"Method or service exit timed out.  Killing contract {contract}.")
            self.notices.log(
                "warning", "%s: Method or service exit timed out.  Killing contract %ld.", running.fmri, contract
            )
            self.contracts.signal(contract, signal.SIGKILL)

    def next_deadline(self) -> float | None:
        running = self.running.values()
        return min((r.deadline for r in running if r.deadline is not None and not r.timed_out), default=None)

    def abandon(self, fmri: str) -> None:
        contract = self.primary.pop(fmri, None)
        if contract is not None:
            self.contracts.abandon(contract)

    def is_contract_empty(self, fmri: str) -> bool:
        """Return whether the instance has a service contract that is empty."""
        contract = self.primary.get(fmri)
        return contract is not None and not self.contracts.is_populated(contract)

    # --- helpers

    def instance(self, fmri: str) -> Instance | None:
        name = parse(fmri)
        return self.repository.instance(name) if name is not None else None

    def lookup_property(self, instance: Instance, other: str | None, group: str, name: str) -> list[str] | None:
        """Return the values of a token's property from the running snapshot, or else from the current values; None if
        it is in neither.
        """
        target = instance if other is None else self.instance(other)
        if target is None:
            return None
        for view in (target.running(), target.current()):
            if group in view and name in view[group].props:
                return list(view[group].props[name].values)
        return None

    def log(self, fmri: str, text: str) -> None:
        name = parse(fmri)
        if name is None or name.instance is None:
            return
        stamp = time.strftime("%b %e %H:%M:%S")
        with open(os.path.join(self.paths.logs, log_name(name.service, name.instance)), "a", encoding="utf-8") as file:
            file.write(f"[ {stamp} {text} ]\n")


def _describe_missing_method(view: Groups, method: str) -> str:
    """Return the log message for an undefined method, which counts as successful."""
    if method in view:
        return f"Method property '{method}/exec is not present."
    if method == "refresh":
        return "No 'refresh' method defined.  Treating as :true."
    return f"Method property group '{method}' is not present."


def parse_kill_signal(command: str) -> int | None:
    """Return the signal of `:kill [-SIG|-n]`, or None if the command does not have this form and so goes to
    the shell.
    """
    match = re.fullmatch(r":kill(?:\s+-(\S+))?\s*", command)
    if match is None:
        return None
    name = match.group(1) or "TERM"
    if name.isdigit():
        return int(name) if 0 < int(name) < signal.NSIG else None
    if name == "THAW":
        return signal.SIGCONT  # cpr(7) freezes no process in the lab
    member = getattr(signal, f"SIG{name}", None)
    return member if isinstance(member, signal.Signals) else None


def wait_status(code: int, number: int) -> int:
    """Build a wait(2) status, as on a host where every signal that can dump core does so."""
    return code << 8 | number | (0x80 if number in CORE_SIGNALS else 0)


def signal_name(number: int) -> str:
    """Name a signal as sig2str(3C) does: without SIG, and in the form RTMIN+1 if it has no name of its own."""
    try:
        return signal.Signals(number).name[3:]
    except ValueError:
        return f"RTMIN+{number - signal.SIGRTMIN}"

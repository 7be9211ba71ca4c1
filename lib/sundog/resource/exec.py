"""Resource type exec: user-defined start and stop commands.

The processes that the commands leave running are in the contract of the SMF instance, or in the control group of the
systemd unit. When the last one exits, the service manager restarts the resource if the coordinator allows it. A
one-shot resource is not meant to leave a process, and its processes are not watched.

A start command must return, so a server that stays in the foreground needs a trailing '&' or `background`. Commands are
run by /sbin/sh, or /bin/sh on Linux, and their output goes to the unit's log.

With `zone`, the commands run in that zone (parts/exec_in_zone.py). SMF cannot watch their processes there, so the
health check does.
"""

import contextlib
import os
import pwd
import signal
import time
from collections.abc import Mapping
from collections.abc import Set as AbstractSet
from typing import TYPE_CHECKING, Annotated, NamedTuple

from sundog import platforms
from sundog.config.application_fields import ZoneKey
from sundog.config.fields import AbsPath, Boolean, Command, Duration, Field, strangers
from sundog.config.script_files import CLUSTERPRO, ScriptCommand, ScriptEnvironment
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import CommandAbsent, CommandRefused, CommandStatus, Condition, Permit, Problem, State
from sundog.messages import msg
from sundog.platforms._ratings import NextStart, rate
from sundog.platforms.problems import CodedProblem
from sundog.platforms.processes import StoppedProcesses, as_all_stopped, wait_for_exit
from sundog.resource._start_marker import StartMarker
from sundog.resource.parts import _failed_stops, exec_environment, host_dependencies
from sundog.resource.parts.exec_shell import (
    SHELL,
    error_class_for,
    kill_process_group,
    look_up_user,
    make_command_error,
    program_name,
    spawn_shell,
)
from sundog.resource.parts.unit_processes import (
    kill_all,
    list_members,
    own_unit,
    signal_members,
    split_unit_name,
    stopped_pids,
    terminate,
)
from sundog.scripts.shell_line import shell_line
from sundog.scripts.unavailable_line import find_unavailable_reason
from sundog.solaris.host import Host
from sundog.solaris.process_contracts import STOPPED
from sundog.system import _accounts, process
from sundog.system._known_secrets import remove_known
from sundog.system._secret_scope import secrets_of
from sundog.system.log import log
from sundog.system.run import CommandFailed, CommandResult
from sundog.text import clean

if TYPE_CHECKING:
    from sundog.resource.parts.exec_in_zone import ZoneCommands
    from sundog.resource.parts.pidfile import PidFileContent

TITLE = "command"
DRILL_ROLE = "command"
EXAMPLE = "{type: exec, start: '/opt/app/bin/app --daemon', stop: /opt/app/bin/stop, user: app}"
PLATFORMS = ("solaris", "linux")
IN_CONTRACT = HAS_UNSHARED_PROBE = RUNS_COMMANDS = True

INSTANCE_PREFIX = "svc:/system/sundog/resource/exec:"
DEFAULT_TIMEOUT_S = 60.0
MAX_TIMEOUT_S = 12 * 3600.0
# The lowest SMF timeout of the start method, and the time that the method needs besides the command.
MIN_START_METHOD_TIMEOUT_S = 600
START_MARGIN_S = 60
# The default timeout of a stop, and the margin for the processes that remain after a stop command has timed out.
DEFAULT_STOP_TIMEOUT_S = 600
STOP_MARGIN_S = 10
BACKGROUND_STARTUP_S = 0.1  # a background command that cannot work at all usually exits within this time
GRACE_S = 2.0  # from the end of the stop command to SIGTERM
KILL_BEFORE_S = 2.0  # SIGKILL is sent this long before the stop times out
#: `State.code` of a resource whose processes are stopped by a signal or a debugger.
HALTED = STOPPED
MAX_PROBE_OUTPUT = 200  # characters kept of the probe command's first line
#: A stop command that is one call of such a program can undo nothing but processes.
_SIGNAL_SENDERS = ("kill", "pkill", "pg_ctl")


class CommandTimeout(Duration):
    """The timeout of a command."""

    kind = msg("a timeout")
    example = msg("30s or 5m, at most 12h")

    @classmethod
    def objection(cls, text: str) -> str:
        problem = super().objection(text)
        return problem or (msg("it is longer than 12h") if Duration(text).seconds > MAX_TIMEOUT_S else "")


class LeftNoProcess(ConfigProblem):
    """The start command left no process. SMF would count that as a success, and restart it endlessly."""


class CommandUser(Field):
    """A user of the host or of a zone."""

    kind = msg("the name of a user")
    example = "postgres"

    @classmethod
    def objection(cls, text: str) -> str:
        return msg("it is empty") if not text else strangers(text, "-_.")


class Params(NamedTuple):
    start: Annotated[ScriptCommand, "the start command, a shell command line that must return"]
    stop: Annotated[ScriptCommand | None, "the stop command", "all processes of the resource get SIGTERM"] = None
    probe: Annotated[
        ScriptCommand | None,
        "the health check command: exit status 0 means online, 1 to 125 offline, and any other unknown",
        "checks that the resource's processes are running",
    ] = None
    timeout: Annotated[
        CommandTimeout | None, "the timeout of each command; the probe command is limited by `watch.within`", "`1m`"
    ] = None
    user: Annotated[CommandUser | None, "the user who runs the commands", "root"] = None
    stop_timeout: Annotated[
        CommandTimeout | None,
        "the timeout of the whole stop",
        "`timeout` for the command; remaining processes have 10 minutes to exit",
    ] = None
    pidfile: Annotated[
        AbsPath | None,
        "the file to which the server writes the ID of its main process",
        "the resource is online while any of its processes runs",
    ] = None
    oneshot: Annotated[
        Boolean | None,
        "the start command is not meant to leave a process running",
        "`false`; `true` with `environment: clusterpro`, unless `background` or `pidfile` is set",
    ] = None
    background: Annotated[
        Boolean | None, "the start command is the server itself, and the start does not wait for it", "`false`"
    ] = None
    environment: Annotated[
        ScriptEnvironment | None, "`clusterpro` adds the CLP_* variables to those of Sundog", "`sundog`"
    ] = None
    zone: ZoneKey = None
    drill: Annotated[
        ScriptCommand | None,
        "the command that a drill runs in place of the others: exit status 0 means passed",
        "a drill leaves the resource out",
    ] = None

    def defaults(self) -> Mapping[str, str]:
        return {
            "timeout": CommandTimeout(f"{command_timeout_s('start', self)}s"),
            "user": "root",
            "oneshot": "true" if is_oneshot(self) else "false",
            "background": "false",
            "environment": "sundog",
        }


def is_oneshot(params: Params) -> bool:
    if params.oneshot is None and params.environment == CLUSTERPRO:
        # CLUSTERPRO does not watch the processes of a synchronous start script.
        return params.background != "true" and params.pidfile is None
    return params.oneshot == "true"


def is_restarted_on_exit(params: Params) -> bool:
    return not is_oneshot(params) and not params.zone


def outlives_processes(params: Params) -> bool:
    """A stop command may also undo mounts, addresses or other services."""
    if params.stop is None:
        return False
    only_signals = _is_one_call(params.stop) and os.path.basename(program_name(params.stop)) in _SIGNAL_SENDERS
    return is_oneshot(params) or not only_signals


def needs_start_marker(host: Host, params: Params) -> bool:
    return outlives_processes(params)


def lacks_stop_proof(params: Params, unit_name: str, has_stop_failed: bool) -> bool:
    """A failed stop command means nothing if no start has run since the last proof."""
    return outlives_processes(params) and StartMarker(unit_name).exists()


def _is_one_call(command: str) -> bool:
    return set(command.rstrip("& ").replace(">&", ">")).isdisjoint(";&|\n")


def _in_zone(host: Host, params: Params, fmri: str) -> "ZoneCommands":
    from sundog.resource.parts.exec_in_zone import ZoneCommands

    return ZoneCommands(host, params.zone or "", params.user, fmri)


def _is_exec_unit(name: str) -> bool:
    return split_unit_name(name)[0] == "exec"


def _is_stopped_by_smf(params: Params) -> bool:
    """Return whether SMF's :kill stops the contract, so that no method process is needed."""
    if "zlogin" in params.start:  # :kill would miss the contract that zlogin creates
        return False
    return (
        params.stop is None and params.pidfile is None and params.background != "true" and is_restarted_on_exit(params)
    )


def stop_timeout_s(params: Params) -> float:
    """Return the timeout of the whole stop, which covers the command and the exit of the processes."""
    if params.stop_timeout is not None:
        return params.stop_timeout.seconds
    return (
        DEFAULT_STOP_TIMEOUT_S
        if params.stop is None
        else max(DEFAULT_STOP_TIMEOUT_S, command_timeout_s("stop", params))
    )


def get_stop_limit_s(params: Params) -> int:
    """Return how long SMF waits for the stop before it kills the remaining processes."""
    from math import ceil

    return ceil(stop_timeout_s(params)) + (0 if _is_stopped_by_smf(params) else STOP_MARGIN_S)


def get_start_limit_s(params: Params) -> int:
    margin_s = START_MARGIN_S
    if params.zone:
        from sundog.solaris.zone.service_control import BOOT_TIMEOUT_S

        margin_s += BOOT_TIMEOUT_S
    return max(MIN_START_METHOD_TIMEOUT_S, round(command_timeout_s("start", params)) + margin_s)


def get_smf_properties(params: Params) -> Mapping[str, Mapping[str, str]]:
    """Return the instance's method timeouts, its stop method, and whether SMF monitors its processes."""
    from sundog.resource.parts._method_line import format_method_line
    from sundog.solaris.smf import quote_value

    command = ":kill" if _is_stopped_by_smf(params) else format_method_line("exec", "stop", Params.__annotations__)
    return {
        **(host_dependencies.stop_before(*host_dependencies.ACCOUNT_SERVICES) if params.user else {}),
        "start method": {"timeout_seconds": f"count: {get_start_limit_s(params)}"},
        "stop method": {
            "type": "astring: method",
            "exec": f"astring: {quote_value(command)}",
            "timeout_seconds": f"count: {get_stop_limit_s(params)}",
        },
        "startd framework": {"duration": f"astring: {'contract' if is_restarted_on_exit(params) else 'transient'}"},
    }


def list_upgrade_commands(params: Params, property_groups: AbstractSet[str]) -> list[str]:
    from sundog.resource.parts import exec_legacy

    return exec_legacy.marking_lines(params.start, property_groups)


def start(host: Host, params: Params, permit: Permit) -> None:
    """Run the start command. Raises CommandStatus, ConfigProblem.

    This function is not idempotent, but SMF calls it only when the contract is empty.
    """
    fmri = own_unit()
    if not _is_exec_unit(fmri):  # when called by hand, the FMRI may be that of the console login
        _run(host, "start", params.start, params, fmri)
        return
    if params.environment == CLUSTERPRO:
        exec_environment.save_variables(fmri, host.variables)
    look_up_user(None if params.zone else params.user)  # a start that cannot run leaves no marker
    try:
        with StartMarker(fmri).starting(params) if _may_leave_effects(host, params) else contextlib.nullcontext():
            _start_instance(host, params, fmri, permit)
    except (SundogError, OSError) as error:
        # svc.startd ignores the processes of a failed start, and would run the command again beside them.
        try:
            kill_all(host.run, fmri)
        except SundogError as kill_error:
            if isinstance(error, CommandStatus):
                raise CommandStatus(
                    msg(
                        "{what}, and its processes may still be running: {error}",
                        what=error.what,
                        error=kill_error.what,
                    ),
                    error.remedy,
                ) from None
        raise


def _may_leave_effects(host: Host, params: Params) -> bool:
    """Return whether only the stop command could undo this start. One that cannot run at all sets nothing up."""
    if not outlives_processes(params):
        return False
    if params.zone:
        return True
    try:
        check_start(host, params, {})
    except ConfigProblem:
        return not _is_one_call(params.start) or _may_run_as_user(params.start)
    return True


def _may_run_as_user(command: str) -> bool:
    """Return whether a user may be able to run a program that root cannot. On NFS, root may count as nobody."""
    from sundog.resource.parts.exec_program_checks import find_programs

    try:
        return any(os.stat(path).st_mode & 0o111 and os.path.isfile(path) for path in find_programs([command]))
    except OSError as error:
        return isinstance(error, PermissionError)


def _start_instance(host: Host, params: Params, fmri: str, permit: Permit) -> None:
    if params.zone:
        _start_in_zone(host, params, fmri)
        return
    if params.background == "true":
        _start_in_background(host, params, fmri)
        return
    deadline = time.monotonic() + command_timeout_s("start", params) * host.stretch
    if params.pidfile is not None:
        from sundog.resource.parts import pidfile

        _remove_reused_pidfile(host, params, fmri)
        stale = pidfile.remove_if_stale(params.pidfile)
        _run(host, "start", params.start, params, fmri)
        pidfile.wait_until_written(host.run, fmri, params.pidfile, stale, deadline)
        return
    process_group = _run(host, "start", params.start, params, fmri)
    if is_oneshot(params) or _has_left_processes(host, fmri, process_group):
        exec_environment.forget_placeholder(fmri)
    else:
        from sundog.resource.parts import exec_legacy

        if params.oneshot or not exec_legacy.may_leave_no_process(host.run, fmri, params.start, permit.known):
            raise _no_process_error(params, _describe_log())
        log("sundog: the start command dates from 0.1.0 and left no process, so it counts as a one-shot")
        exec_legacy.start_placeholder(fmri)


def _start_in_zone(host: Host, params: Params, fmri: str) -> None:
    commands = _in_zone(host, params, fmri)
    commands.begin_start(params.start)
    deadline = time.monotonic() + command_timeout_s("start", params) * host.stretch
    _remove_reused_pidfile(host, params, fmri)
    if params.background == "true":
        line = shell_line(params.start, params.user, _variables(host, params, fmri), replaces_shell=True)
        exec_environment.save_pid(fmri, commands.start_in_background(line))
    else:
        _run(host, "start", params.start, params, fmri)
    if params.pidfile is not None:
        commands.wait_for_pidfile(params.pidfile, deadline)
    elif not is_oneshot(params):
        time.sleep(BACKGROUND_STARTUP_S)
        if not signal_members(host.run, fmri):
            raise _no_process_error(params, msg("the log: {command}", command=commands.log_command))


def _no_process_error(params: Params, log_description: str) -> LeftNoProcess:
    return LeftNoProcess(
        msg(
            "start command {program} left no process running (set oneshot: true if it is meant to leave none)",
            program=program_name(params.start),
        ),
        msg(
            "if it starts a server, find out why the server exited in {log_description}",
            log_description=log_description,
        ),
    )


def _start_in_background(host: Host, params: Params, fmri: str) -> None:
    """Start the command as the resource's main process, and do not wait for it."""
    check_start(host, params, {})
    line = shell_line(params.start, params.user, replaces_shell=True)
    pid = spawn_shell(line, params.user, _variables(host, params, fmri))
    exec_environment.save_pid(fmri, pid)
    status = process.wait(pid, BACKGROUND_STARTUP_S) if is_restarted_on_exit(params) else None
    if status is not None:
        raise LeftNoProcess(
            msg(
                "start command {program} exited at once with status {status}, although it runs in the "
                "background (set oneshot: true if it may exit)",
                program=program_name(params.start),
                status=status,
            ),
            msg("see its output in {log}", log=_describe_log()),
        )


def _describe_log() -> str:
    """Return how to find this instance's log. The operator reads the message in a status, far from that log."""
    fmri = own_unit()
    if not _is_exec_unit(fmri):
        return msg("the log of this instance: {command}", command=platforms.current().commands.show_log("").strip())
    return msg("the log: {command}", command=platforms.current().commands.show_log(fmri.rpartition("/")[2]))


def _pidfile_of(params: Params, fmri: str) -> str | None:
    """Return the file that names the resource's main process, if it has one."""
    return exec_environment.pidfile_path(fmri) if params.background == "true" else params.pidfile


def _variables(host: Host, params: Params, fmri: str) -> dict[str, str]:
    return exec_environment.complete_variables(host.variables, fmri, params.environment == CLUSTERPRO)


def _run(host: Host, action: str, command: Command, params: Params, fmri: str) -> int:
    """Run the start or stop command with its variables. Return the process group ID, or 0 in a zone."""
    variables = _variables(host, params, fmri)
    if action == "stop" and params.background == "true" and _is_exec_unit(fmri):
        with contextlib.suppress(SundogError):
            variables["SUNDOG_PID"] = str(_main_pid(host, params, fmri) or "")
        if params.environment == CLUSTERPRO:
            variables["CLP_PID"] = variables.get("SUNDOG_PID", "")
    if action == "stop" and _has_lost_user(params):
        account = _accounts.recall_user(params.user or "")
        return run_command(action, command, params, host.stretch, variables, account)
    if not params.zone:
        return run_command(action, command, params, host.stretch, variables)
    commands = _in_zone(host, params, fmri)
    timeout_s = command_timeout_s(action, params) * host.stretch
    status = commands.run_logged(shell_line(command, params.user, variables), timeout_s)
    if status != 0:
        raise make_command_error(
            action, command, status, timeout_s, msg("the log: {command}", command=commands.log_command)
        )
    return 0


def _has_left_processes(host: Host, fmri: str, process_group: int) -> bool:
    """Return whether the start command left a process running, or True if that is unknown.

    Checking the process group first usually saves a command.
    """
    try:
        os.killpg(process_group, 0)
    except ProcessLookupError:
        with contextlib.suppress(SundogError):
            return bool(signal_members(host.run, fmri))
    return True


def stop(host: Host, params: Params) -> None:
    """Run the stop command, then terminate the remaining processes. Raises CommandStatus, ProcessStuck."""
    _adopt_marker(params)
    _stop(host, params, own_unit())


def _adopt_marker(params: Params) -> None:
    if _is_exec_unit(own_unit()) and outlives_processes(params):
        StartMarker(own_unit()).adopt(params)


def _stop(host: Host, params: Params, fmri: str) -> None:
    timeout_s = stop_timeout_s(params) * host.stretch
    kill_at = time.monotonic() + timeout_s - min(KILL_BEFORE_S, timeout_s / 10)
    if params.zone and _is_exec_unit(fmri):
        _request_stop_in_zone(host, params, fmri, kill_at)
    else:
        _request_stop(host, params, fmri, kill_at)
    if _is_exec_unit(fmri):
        # The stop command may only have asked the server to exit.
        grace_s = min(GRACE_S, (kill_at - time.monotonic()) / 2) if params.stop is not None else 0.0
        try:
            terminate(host.run, fmri, time.monotonic() + grace_s, kill_at)
        except CommandFailed as error:
            if params.zone:
                raise
            log(f"sundog: leaving the remaining processes for SMF to kill: {error}")


def stop_directly(host: Host, params: Params, fmri: str) -> None:
    """Stop an instance that SMF has given up and no longer monitors. Raises the same errors as `stop`."""
    try:
        if params.stop is not None:
            _stop(host, params, fmri)
    finally:
        kill_all(host.run, fmri)


def stop_after_boot(host: Host, params: Params, fmri: str) -> None:
    """Run the stop command. Raises CommandStatus, ConfigProblem."""
    assert params.stop is not None
    _remove_reused_pidfile(host, params, fmri)
    _run(host, "stop", params.stop, params, fmri)


def has_ended(host: Host, params: Params) -> bool:
    """Return whether all processes of the instance have exited. Raises SundogError."""
    _adopt_marker(params)  # the stop method may skip `stop`, whose proof then stays due
    return is_restarted_on_exit(params) and not signal_members(host.run, own_unit())


def _request_stop_in_zone(host: Host, params: Params, fmri: str, deadline: float) -> None:
    """Like `_request_stop`. Nothing is left to stop if the zone has halted or rebooted, even during the request."""
    commands = _in_zone(host, params, fmri)
    if not commands.has_started():
        StartMarker(fmri).remove()
        return
    if params.stop is None:
        with contextlib.suppress(SundogError):  # the host can still signal all processes
            pid = _main_pid(host, params, fmri)
            if pid:
                commands.send_sigterm(pid)
                commands.wait_for_exit(pid, deadline)
        return
    try:
        _request_stop(host, params, fmri, deadline)
    except SundogError:
        if commands.has_started() and (is_oneshot(params) or signal_members(host.run, fmri)):
            raise


def _request_stop(host: Host, params: Params, fmri: str, deadline: float) -> None:
    """Run the stop command. Without one, send SIGTERM to the process in the pid file and wait until `deadline`."""
    if params.stop is None or _cannot_run_stop(params, fmri):
        pid = _main_pid(host, params, fmri) if _is_exec_unit(fmri) else 0
        if pid:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)
            signal_members(host.run, fmri, signal.SIGCONT)
            wait_for_exit([pid], deadline)
        return
    has_exited = False
    _remove_reused_pidfile(host, params, fmri)
    if _is_exec_unit(fmri) and not is_oneshot(params):
        with contextlib.suppress(SundogError):
            if exec_environment.read_placeholder_pid(fmri):
                from sundog.resource.parts import exec_legacy

                exec_legacy.end_placeholder(host.run, fmri)
            # Send SIGCONT, because a stopped process could not respond to the command.
            has_exited = (
                not signal_members(host.run, fmri, signal.SIGCONT)
                or _pidfile_of(params, fmri) is not None
                and not _main_pid(host, params, fmri)
            )
    try:
        with StartMarker(fmri).stopping() if _is_exec_unit(fmri) else contextlib.nullcontext():
            _run(host, "stop", params.stop, params, fmri)
    except CommandRefused:
        # Many stop commands report a failure if the server has already exited. That does not prevent a restart on
        # this host. But the marker stays, and keeps the group from starting on another.
        if not has_exited and not (
            is_oneshot(params) and params.probe is not None and probe(host, params).condition is Condition.OFFLINE
        ):
            raise
        if _is_exec_unit(fmri) and StartMarker(fmri).exists():
            _failed_stops.record_failure(params.stop)
    else:
        _failed_stops.forget_failure(params.stop)


def _has_lost_user(params: Params) -> bool:
    """Return whether the host does not know the commands' user, as while a name service is down."""
    try:
        look_up_user(None if params.zone else params.user)
    except ConfigProblem:
        return True
    return False


def _cannot_run_stop(params: Params, fmri: str) -> bool:
    """Return whether only signals can stop the resource, because its user is unknown and has never run a command."""
    return _is_exec_unit(fmri) and _has_lost_user(params) and not _accounts.recall_user(params.user or "")


def _remove_reused_pidfile(host: Host, params: Params, fmri: str) -> None:
    if params.pidfile is not None and _is_exec_unit(fmri):
        from sundog.resource.parts import pidfile

        try:
            if params.zone:
                _in_zone(host, params, fmri).remove_stale_pidfile(params.pidfile)
            else:
                pidfile.remove_if_reused(host.run, fmri, params.pidfile)
        except (OSError, SundogError) as error:
            # Without its pid file, a server that does run could be started a second time.
            log(f"sundog: pid file {params.pidfile} could not be checked, and is kept: {error}")


def _find_main_process(host: Host, params: Params, fmri: str, path: str) -> "PidFileContent":
    from sundog.resource.parts import pidfile

    if params.zone:
        return _in_zone(host, params, fmri).find_main_process(path, is_on_host=params.background == "true")
    return pidfile.find_main_process(host.run, fmri, path)


def _main_pid(host: Host, params: Params, fmri: str) -> int:
    """Return the running process that the pid file names, or 0. Raises CommandFailed."""
    path = _pidfile_of(params, fmri)
    try:
        return _find_main_process(host, params, fmri, path).pid if path is not None else 0
    except OSError:
        return 0


def probe(host: Host, params: Params) -> State:
    """Run the probe command: status 0 is online, and a failure status is offline.

    The result is unknown if the command cannot be run or does not finish. Without a command, check the processes.
    """
    if params.probe is None:
        return check_processes(host, params)
    with contextlib.suppress(SundogError):
        state = check_processes(host, params)  # a stopped server would make the command time out
        if state.code == HALTED or _pidfile_of(params, host.fmri) is not None and state.condition is Condition.OFFLINE:
            return state
        if params.zone and state.condition is Condition.OFFLINE:
            return state
    result = _run_probe(host, params, params.probe)
    with secrets_of("exec", params):
        lines = f"{remove_known(result.err)}\n{remove_known(result.out)}".splitlines()
        reason = find_unavailable_reason(result.said)
    output = clean(next((line for line in lines if line.strip()), ""), MAX_PROBE_OUTPUT)
    if result.flooded:
        return State(Condition.UNKNOWN, msg("the probe command prints too much output: {output}", output=output))
    if result.timed_out:
        return State(
            Condition.UNKNOWN,
            msg("the probe command timed out after {took_s:.0f} s", took_s=result.took_s)
            + (msg(": {output}", output=output) if output else ""),
        )
    if result.rc == 0:
        state = State(Condition.ONLINE, output)
        return state.as_unavailable("reported", reason) if reason else state
    if error_class_for(result.rc) is CommandRefused:
        return State(
            Condition.OFFLINE, output or msg("the probe command exited with status {status}", status=result.rc)
        )
    problem = (
        msg("the probe command cannot be run")
        if error_class_for(result.rc) is CommandAbsent
        else msg("the probe command was killed by a signal")
    )
    return State(
        Condition.UNKNOWN,
        msg("{problem}: {output}", problem=problem, output=output or program_name(params.probe)),
    )


def _run_probe(host: Host, params: Params, command: str) -> CommandResult:
    timeout_s = command_timeout_s("probe", params)
    variables = _variables(host, params, host.fmri)
    if params.zone:
        line = shell_line(command, params.user, variables)
        return _in_zone(host, params, host.fmri).run(line, host.check_timeout_s)
    # Only the shell changes to the home directory, which may be on a file system that hangs.
    home = "cd >/dev/null 2>&1; " if params.user is not None else ""
    user = look_up_user(params.user)
    return host.run_as(user, [SHELL, "-c", home + shell_line(command, params.user, variables)], timeout_s=timeout_s)


def get_probe_command(params: Params) -> str:
    """Return the probe command, or "" for a one-shot without a stop command, whose probe still succeeds
    after a stop.
    """
    if params.zone:  # the zone itself is the stray
        return ""
    return "" if is_oneshot(params) and params.stop is None else params.probe or ""


def get_startup_grace_s(params: Params) -> float:
    """Return the time that a background server gets to come up after its start command.

    A restart during that time would only begin the startup again.
    """
    if params.zone and params.probe is None:
        return 0.0
    has_main_process = params.pidfile is not None or params.background == "true"
    return 0.0 if has_main_process and params.probe is None else command_timeout_s("start", params)


def check_processes(host: Host, params: Params) -> State:
    """Check the resource by its processes. SMF itself notices at once when they all exit."""
    if not _is_exec_unit(host.fmri):
        return State(Condition.UNKNOWN, msg("no probe command"))
    if params.zone:
        commands = _in_zone(host, params, host.fmri)
        if not commands.is_zone_running():  # the zone's own resource reports a failure of the zone
            return State(Condition.UNKNOWN, msg("zone {zone} is not running", zone=params.zone))
        if not commands.has_started():
            return State(Condition.OFFLINE, msg("zone {zone} has booted since the start command ran", zone=params.zone))
    if is_oneshot(params):
        return _state_of_oneshot(host)
    stopped = find_stopped_server(host, params)
    if stopped is not None:
        return State(Condition.UNKNOWN, stopped.description, code=HALTED)
    path = _pidfile_of(params, host.fmri)
    if path is not None:
        main = _find_main_process(host, params, host.fmri, path)
        if not main.pid and params.background == "true":
            return State(Condition.OFFLINE, msg("{program} has exited", program=program_name(params.start)))
        return (
            State(Condition.ONLINE, msg("process {pid} is running", pid=main.pid))
            if main.pid
            else State(Condition.OFFLINE, main.problem)
        )
    members = list_members(host.run, host.fmri)
    if not members:
        return State(Condition.OFFLINE, msg("none of its processes is running"))
    if exec_environment.read_placeholder_pid(host.fmri) in members:
        return State(Condition.ONLINE, msg("its start command has succeeded"))
    return State(Condition.ONLINE, msg("its processes are running"))


def find_stopped_server(host: Host, params: Params) -> StoppedProcesses | None:
    """A server cannot answer if all its processes are stopped, or its main process."""
    if is_oneshot(params):
        return None
    stopped = as_all_stopped(stopped_pids(host.run, host.fmri))
    path = _pidfile_of(params, host.fmri)
    if stopped is not None or path is None:
        return stopped
    pid = _find_main_process(host, params, host.fmri, path).pid
    if not pid or not _is_stopped(host, params, pid):
        return None
    return StoppedProcesses((pid,), msg("its main process {pid} is stopped, by a signal or a debugger", pid=pid))


def _is_stopped(host: Host, params: Params, pid: int) -> bool:
    if params.zone:
        return _in_zone(host, params, host.fmri).is_stopped(pid)
    return platforms.current().processes.is_stopped(host.run, pid)


def _state_of_oneshot(host: Host) -> State:
    """Return the state of a one-shot. Without a probe command, only the service manager knows that it has run."""
    state = _read_unit_state(host)
    if state is None:
        return State(Condition.UNKNOWN, msg("its start or stop command is running"))
    if state in ("online", "active"):
        return State(Condition.ONLINE, msg("its start command has succeeded"))
    return State(Condition.OFFLINE, msg("its instance is {state}", state=state))


def _read_unit_state(host: Host) -> str | None:
    """Return SMF's or systemd's state of the resource, or None while a method runs. One command serves all."""
    if host.fmri.startswith(INSTANCE_PREFIX):
        from sundog.solaris import smf

        instance = smf.read_states(host.run, f"{INSTANCE_PREFIX}*").get(host.fmri)
        return None if instance is None or instance.moving else instance.state
    from sundog.linux import systemctl, unit_names

    state = systemctl.list_units(host.run, unit_names.PATTERNS).get(host.fmri, systemctl.ListedUnit("inactive"))
    return None if state.active_state in ("activating", "deactivating") else state.active_state


def run_secondary_check(host: Host, params: Params) -> State:
    """Report a failure if the processes are stopped. A server that is merely slow is left alone."""
    state = check_processes(host, params)
    return state._replace(condition=Condition.FAILED) if state.code == HALTED else state


def read_identities(host: Host, params: Params) -> dict[str, str]:
    """Return where the commands' programs are stored, the user's ID, and what a start command of 0.1.0 has left."""
    from sundog.resource import _account_checks
    from sundog.resource.parts import exec_legacy, exec_program_checks

    if params.zone:
        return {}
    locations = exec_program_checks.program_locations(host, (params.start, params.stop, params.probe))
    if params.user is not None:
        locations.update(_account_checks.record_ids(host.run, [_account_checks.HostAccount(params.user)]))
    if not exec_legacy.could_be_inherited(params):
        return locations
    return {**locations, **exec_legacy.read_identities(host.run, host.fmri, params.start)}


def check_start(host: Host, params: Params, files: Mapping[str, str]) -> None:
    """Check that the program of the start command is executable. Raises ConfigProblem."""
    from sundog.resource.parts import exec_program_checks

    if params.zone:
        _in_zone(host, params, host.fmri).check_start(params.start)
    else:
        exec_program_checks.require_executable(params.start)


def preflight(host: Host, params: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Check that the user and the programs exist. Programs on the group's own pool are not required."""
    from sundog.resource import _account_checks
    from sundog.resource.parts import exec_program_checks

    if params.zone:  # both move with the zone
        return []
    problems = exec_program_checks.program_problems((params.start, params.stop, params.probe), known)
    problems += exec_program_checks.find_unusable_programs(params.start, (params.stop, params.probe), known)
    if params.user is not None:
        problems += _account_checks.check_accounts(host.run, [_account_checks.HostAccount(params.user)], known)
    return problems


def check_next_start(host: Host, params: Params, known: Mapping[str, str]) -> list[Problem]:
    """The owner has the group's storage, so it must have every program."""
    from sundog.resource.parts import exec_program_checks as programs

    commands = (params.start, params.stop, params.probe)
    locations = {programs.identity_key(program): programs.ON_HOST for program in programs.find_programs(commands)}
    problems = preflight(host, params, {**known, **locations})
    if params.stop is not None and outlives_processes(params) and _failed_stops.has_failed(params.stop):
        what = msg("its stop command has failed when nothing ran, so a failover may have to wait for an operator")
        remedy = msg("make the stop command exit with 0 when nothing is left to stop, or set only_processes: true")
        problems.append(rate(CodedProblem("stop-command-failed", what, remedy), NextStart.UNHARMED))
    return problems


def check_static_prerequisites(params: Params, files: Mapping[str, str]) -> list[Problem]:
    from sundog.resource.parts import exec_program_checks

    if params.zone:
        return []
    return exec_program_checks.find_unusable_scripts(params.start, (params.stop, params.probe), files)


def run_command(
    action: str,
    command: Command,
    params: Params,
    multiplier: float = 1.0,
    variables: Mapping[str, str] = {},
    account: pwd.struct_passwd | None = None,
) -> int:
    """Run `command` in its own process group and wait until it exits or times out. Return the process group ID."""
    timeout_s = command_timeout_s(action, params) * multiplier
    if account is None:
        look_up_user(params.user)
    pid = spawn_shell(shell_line(command, params.user), params.user, variables, account)
    status = process.wait(pid, timeout_s)
    if status is None:
        kill_process_group(pid)
        process.wait(pid)
    elif status and action == "start":
        kill_process_group(pid)
    if status != 0:
        raise make_command_error(action, command, status, timeout_s, _describe_log())
    return pid


def command_timeout_s(action: str, params: Params) -> float:
    """Return the timeout of the start, stop or probe command."""
    stop_timeout = params.stop_timeout if action == "stop" else None
    timeout = stop_timeout or params.timeout
    return timeout.seconds if timeout is not None else DEFAULT_TIMEOUT_S

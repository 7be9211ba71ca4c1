"""Runs the commands of an `exec` resource in a zone, and finds its main process there.

The processes are in contracts of zlogin(1), which carry the FMRI of the resource's instance, so the host lists and ends
them as it does those of any instance (solaris/process_contracts.py). Their output goes to a file in the zone, because
the pipes of zlogin close when the command returns. The zone's files are touched only from inside the zone.
"""

import re
from functools import cached_property

from sundog import polling
from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg
from sundog.platforms._ratings import FailsBecauseOf, rate, rating_errors
from sundog.resource.parts import exec_environment, exec_program_checks, pidfile, unit_processes
from sundog.resource.parts.application._path_access import DEFINE_CREATE_LOG
from sundog.resource.parts.application.shell import SH, ServerAccount, ServerShell
from sundog.resource.parts.pidfile import PidFileContent
from sundog.solaris import process_contracts
from sundog.solaris.host import Host
from sundog.solaris.zone import service_control, zones
from sundog.system import _untrusted
from sundog.system.run import CommandFailed, CommandResult

LOG_DIRECTORY = "/var/svc/log"
_POLL_INTERVAL_S = 0.2
#: These take the log and the command line.
_IN_FOREGROUND = f'exec {SH} -c "$2" >>"$1" 2>&1'
_IN_BACKGROUND = f'{SH} -c "$2" >>"$1" 2>&1 & echo $! '
#: Takes a script and its arguments. In a zone of the brand solaris10, sh(1) is the Bourne shell, which is not POSIX.
_IN_POSIX_SHELL = f'[ -x /bin/ksh ] && exec /bin/ksh -c "$@"; exec {SH} -c "$@"'


class ZoneCommands:
    """The commands of one resource. `fmri` is its SMF instance. All methods may raise SundogError."""

    def __init__(self, host: Host, zone: str, user: str | None, fmri: str) -> None:
        self._host = host
        self._shell = ServerShell(host.uncached(), zone, host.check_timeout_s)
        self._zone = zone
        self._user = user
        self._fmri = fmri
        _, group, resource = unit_processes.split_unit_name(fmri)
        self._log = f"{LOG_DIRECTORY}/sundog-{group}.{resource}.log"

    @property
    def log_command(self) -> str:
        return self._shell.for_operator(f"tail {self._log}")

    @cached_property
    def _account(self) -> ServerAccount | None:
        return self._find_account()

    def _find_account(self) -> ServerAccount | None:
        account = self._shell.find_account(self._user) if self._user else None
        if self._user and account is None:
            raise ConfigProblem(
                msg("there is no user {user} in zone {zone}", user=self._user, zone=self._zone),
                msg("create the user there, or correct the name"),
            )
        return account

    def check_start(self, command: str) -> None:
        """Check that the zone has the user and the program. Raises ConfigProblem."""
        with rating_errors(FailsBecauseOf("/etc/passwd")):
            self._find_account()
        for program in exec_program_checks.find_programs([command]):
            if not self._shell.script('[ -f "$1" ] && [ -x "$1" ]', program).ok:
                error = ConfigProblem(
                    msg("zone {zone} has no executable {program}", zone=self._zone, program=program),
                    msg("install it there, or correct the path"),
                )
                raise rate(error, FailsBecauseOf(program))

    def begin_start(self, command: str) -> None:
        """Wait for the zone's boot, end what an earlier start has left, and record this boot of the zone."""
        service_control.wait_for_boot(self._host, self._zone)
        unit_processes.kill_all(self._host.run, self._fmri)
        self.check_start(command)
        zone_id = zones.read_running_id(self._host.run, self._zone)
        if zone_id is None:
            raise SundogError(msg("zone {zone} is not running", zone=self._zone), "zoneadm list -cv")
        exec_environment.save_zone_id(self._fmri, zone_id)

    def is_zone_running(self) -> bool:
        return zones.read_running_id(self._host.run, self._zone) is not None

    def has_started(self) -> bool:
        """Return whether the zone is running, and the start command has run since the zone's last boot."""
        zone_id = zones.read_running_id(self._host.run, self._zone)
        return zone_id is not None and zone_id == exec_environment.read_zone_id(self._fmri)

    def run(self, line: str, timeout_s: float) -> CommandResult:
        """Run a command line as the user, in the home directory, and return its output."""
        return self._run_script(f'exec {SH} -c "$1"', [line], timeout_s)

    def run_logged(self, line: str, timeout_s: float) -> int | None:
        """Run a command line that may leave processes. Return its exit status, or None after a timeout."""
        result = self._run_script(_IN_FOREGROUND, [self._create_log(), line], timeout_s)
        if result.rc == 1 and result.err.strip():  # the output of su(8), which has not run the command
            raise CommandFailed(result._replace(argv=("su", self._user or "root")))
        return None if result.timed_out else result.rc

    def start_in_background(self, line: str) -> int:
        """Start a command line, and return its pid."""
        result = self._run_script(_IN_BACKGROUND, [self._create_log(), line], self._shell.timeout_s)
        if not result.ok or not re.fullmatch("[0-9]{1,10}", result.out.strip()):
            raise CommandFailed(result._replace(argv=("zlogin", self._zone)))
        return int(result.out)

    def _run_script(self, script: str, arguments: list[str], timeout_s: float) -> CommandResult:
        account = self._account
        argv = [SH, "-c", f"cd >/dev/null 2>&1; {script}", "sh", *arguments]
        if account is not None:
            argv = ["/usr/bin/env", f"HOME={account.home}", f"LOGNAME={account.name}", f"USER={account.name}", *argv]
        return self._shell.attempt(_untrusted.Report(argv), account, timeout_s)

    def _run_posix_script(self, script: str, *arguments: str) -> CommandResult:
        return self._shell.script(_IN_POSIX_SHELL, script, "sh", *arguments)

    def _create_log(self) -> str:
        """Return a file to which the user can append. A full pool must not keep a command from running."""
        owner = str(self._account.uid if self._account else 0)
        script = f'{DEFINE_CREATE_LOG}umask 22; create_log "$1" && chown -h "$2" "$1"'
        created = self._run_posix_script(script, self._log, owner)
        return self._log if created.ok else "/dev/null"

    def send_sigterm(self, pid: int) -> None:
        self._shell.script('kill -s TERM "$1"; kill -s CONT "$1"', str(pid))

    def wait_for_exit(self, pid: int, deadline: float) -> None:
        polling.wait_until(lambda: not self.is_member(pid), polling.time_left(deadline), _POLL_INTERVAL_S)

    def is_stopped(self, pid: int) -> bool:
        return self._shell.run([process_contracts.PS, "-o", "s=", "-p", str(pid)]).out.strip() in ("T", "t")

    def is_member(self, pid: int) -> bool:
        """Return whether a process of the zone comes from this resource's commands."""
        contracts = process_contracts.list_contracts(self._host.run)
        numbers = ",".join(str(contract.number) for contract in contracts if contract.belongs_to(self._fmri))
        if not numbers:
            return False
        result = self._shell.run(_untrusted.Listing(["/usr/bin/pgrep", "-c", numbers]))
        if result.rc not in (0, 1):
            raise CommandFailed(result)
        return re.search(rf"(?m)^ *{pid}$", result.out) is not None

    def read_pidfile(self, path: str) -> PidFileContent:
        result = self._run_posix_script(
            f'[ -f "$2" ] || exit 3; {_untrusted.READ_STARTS}', str(_untrusted.START_BYTES), path
        )
        if result.rc == 3:
            return PidFileContent(0, msg("pid file {path} does not exist", path=path))
        if not result.ok:
            raise CommandFailed(result)
        return pidfile.parse_pidfile(path, result.out.encode(errors="replace"))

    def find_main_process(self, path: str, is_on_host: bool = False) -> PidFileContent:
        """Read a pid file, and accept only a running process of this resource."""
        content = pidfile.read_pidfile(path) if is_on_host else self.read_pidfile(path)
        if content.pid and not self.is_member(content.pid):
            return PidFileContent(
                0,
                msg(
                    "pid file {path} names process {pid}, which is not one of this resource", path=path, pid=content.pid
                ),
            )
        return content

    def remove_stale_pidfile(self, path: str) -> None:
        """Remove a file that has only a pid, if that process has exited or is younger than the file.

        A start script would mistake such a process for its server, and a stop script would kill it.
        """
        content = self.read_pidfile(path)
        if content.pid and not content.has_more and not self.is_member(content.pid):
            # The time of a process's directory in /proc is that of its start (prgetattr in prvnops.c).
            script = f'[ -d /proc/$2 ] && [ ! /proc/$2 -nt "$1" ] || {{ {_untrusted.REMOVE_FILE}; }}'
            self._run_posix_script(script, path, str(content.pid))

    def wait_for_pidfile(self, path: str, deadline: float) -> None:
        """Wait until the file names a process of this resource. Raises CommandStatus."""
        for _ in polling.attempts(polling.time_left(deadline), _POLL_INTERVAL_S):
            has_processes = bool(unit_processes.signal_members(self._host.run, self._fmri))
            main = self.find_main_process(path)
            if main.pid:
                return
            if not has_processes:
                break
        raise pidfile.not_written_error(path, main, has_processes, self.log_command)

"""exec: commands that start and stop something. What they leave running is in the SMF contract of the instance.

svc.startd starts it again when its last process ends, if the coordinator allows that. A one-shot is not meant to leave
a process, and its instance is transient. A start command must come back: end it with '&' if it is a server that stays
in the foreground. Commands are run by /sbin/sh with the output going to the instance's log.
"""

import contextlib
import os
import signal
import time
from typing import Annotated, Mapping, NamedTuple, Optional

from sundog.config.fields import AbsPath, Boolean, Command, Duration, Field, strangers
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import CommandAbsent, CommandRefused, CommandStatus, Condition, Permit, Problem, State
from sundog.solaris import process
from sundog.solaris.contract import end_all, halted, left, members, stopped, terminate, wait_for_exit
from sundog.solaris.host import Host
from sundog.solaris.log import log
from sundog.solaris.process import wait as wait
from sundog.solaris.run import CommandFailed
from sundog.solaris.user import start_as
from sundog.text import clean

TITLE = "command"
EXAMPLE = "{type: exec, start: '/opt/app/bin/app --daemon', stop: /opt/app/bin/stop, user: app}"
IN_CONTRACT = ASKS_ALONE = True

SHELL = "/sbin/sh"
INSTANCES = "svc:/system/sundog/resource/exec:"
PATIENCE_S = 60.0
LONGEST_S = 12 * 3600.0
EARLIER_LONGEST_S = 9 * 60.0
# SMF's least limit of the start method; what that takes besides the command
START_S = 600
AROUND_START_S = 60
# the second for what a stop command that has taken all its time leaves running
STOP_S = 600
AFTER_COMMAND_S = 10
GRACE_S = 2.0  # from the end of the stop command to SIGTERM
KILL_BEFORE_S = 2.0  # SIGKILL comes so long before the stop's limit
#: `State.code`: its processes are stopped by a signal or a debugger.
HALTED = "halted"
SHOWN = 200  # characters of what a probe command prints first


class Patience(Duration):
    """How long a command may take."""

    kind = "how long a command may take"
    example = "30s or 5m, at most 12h"

    @classmethod
    def objection(cls, text: str) -> str:
        wrong = super().objection(text)
        return wrong or ("it is longer than 12h" if Duration(text).seconds > LONGEST_S else "")


class LeftNoProcess(ConfigProblem):
    """SMF would take the start for a success, and start it again without end."""


class User(Field):
    """A user of the host."""

    kind = "the name of a user"
    example = "postgres"

    @classmethod
    def objection(cls, text: str) -> str:
        return "it is empty" if not text else strangers(text, "-_.")


class Params(NamedTuple):
    start: Annotated[Command, "a command line for /sbin/sh that starts it, and comes back"]
    stop: Annotated[Optional[Command], "one that stops it", "SMF sends SIGTERM to all processes of the instance"] = None
    probe: Annotated[
        Optional[Command],
        "one that tells how it is: status 0 means online, another that it is not",
        "whether its processes run",
    ] = None
    timeout: Annotated[
        Optional[Patience], "how long each of these may take; the probe has the time of a look, `watch.within`", "`1m`"
    ] = None
    user: Annotated[Optional[User], "who runs them", "root"] = None
    stop_timeout: Annotated[
        Optional[Patience],
        "how long the stop may take",
        "`timeout` for the command; the processes that are left have 10 minutes to end",
    ] = None
    pidfile: Annotated[
        Optional[AbsPath],
        "the file in which the server writes the id of its main process",
        "it runs as long as any of its processes does",
    ] = None
    oneshot: Annotated[Optional[Boolean], "the start command is not meant to leave a process running", "`false`"] = None


def is_oneshot(p: Params) -> bool:
    return p.oneshot == "true"


def can_die(p: Params) -> bool:
    return not is_oneshot(p)


def newer_keys(p: Params) -> list[str]:
    limits = {"timeout": p.timeout, "stop_timeout": p.stop_timeout}
    return [
        *(key for key in ("oneshot", "pidfile") if getattr(p, key) is not None),
        *(f"{key} above 9m" for key, limit in limits.items() if limit and limit.seconds > EARLIER_LONGEST_S),
    ]


def _is_stopped_by_smf(p: Params) -> bool:
    """By its own :kill of the contract, without a process for the method."""
    return p.stop is None and p.pidfile is None and not is_oneshot(p)


def stop_limit_s(p: Params) -> float:
    """For the whole stop: the command, and the end of the processes."""
    if p.stop_timeout is not None:
        return p.stop_timeout.seconds
    return STOP_S if p.stop is None else max(STOP_S, patience("stop", p))


def stopped_within_s(p: Params) -> int:
    """So long SMF waits for it to stop; it kills what is left of it then."""
    from math import ceil

    return ceil(stop_limit_s(p)) + (0 if _is_stopped_by_smf(p) else AFTER_COMMAND_S)


def in_smf(p: Params) -> Mapping[str, Mapping[str, str]]:
    """The time limits of its methods, its stop method, and whether SMF watches its processes."""
    from sundog.resource.parts.instances import method_line
    from sundog.solaris.smf import quoted

    command = ":kill" if _is_stopped_by_smf(p) else method_line("exec", "stop")
    start_s = max(START_S, round(patience("start", p)) + AROUND_START_S)
    return {
        "start method": {"timeout_seconds": f"count: {start_s}"},
        "stop method": {
            "type": "astring: method",
            "exec": f"astring: {quoted(command)}",
            "timeout_seconds": f"count: {stopped_within_s(p)}",
        },
        "startd framework": {"duration": f"astring: {'transient' if is_oneshot(p) else 'contract'}"},
    }


def start(host: Host, p: Params, permit: Permit) -> None:
    """Run the start command. Raises CommandStatus, ConfigProblem. Not idempotent of itself: SMF calls it only when the
    contract is empty."""
    fmri = os.environ.get("SMF_FMRI", "")
    if not fmri.startswith(INSTANCES):  # called by hand, it may be that of the console's login
        carry_out("start", p.start, p, host.stretch)
        return
    try:
        _start_instance(host, p, fmri)
    except (SundogError, OSError) as failed:
        # svc.startd leaves alone what a start that failed has begun, and runs the command again beside it.
        try:
            end_all(host.run, fmri)
        except SundogError as still:
            if isinstance(failed, CommandStatus):
                raise CommandStatus(
                    f"{failed.what}, and what it began may still run: {still.what}", failed.remedy
                ) from None
        raise


def _start_instance(host: Host, p: Params, fmri: str) -> None:
    deadline = time.monotonic() + patience("start", p) * host.stretch
    if p.pidfile is not None:
        from sundog.resource.parts import pidfile

        _remove_reused_pidfile(host, p, fmri)
        stale = pidfile.remove_if_stale(p.pidfile)
        carry_out("start", p.start, p, host.stretch)
        pidfile.wait_until_written(host.run, fmri, p.pidfile, stale, deadline)
        return
    process_group = carry_out("start", p.start, p, host.stretch)
    if not is_oneshot(p) and not _has_left_processes(host, fmri, process_group):
        raise LeftNoProcess(
            f"start command {program(p.start)} left no process running (set oneshot: true if it is "
            "meant to leave none)",
            "if it starts a server, the log of this instance tells why that has ended: svcs -L",
        )


def _has_left_processes(host: Host, fmri: str, process_group: int) -> bool:
    """The process group mostly answers that, and saves a command. True if it cannot be told."""
    try:
        os.killpg(process_group, 0)
    except ProcessLookupError:
        with contextlib.suppress(SundogError):
            return bool(left(host.run, fmri))
    return True


def stop(host: Host, p: Params) -> None:
    """Run the stop command, then end the processes that are left. Raises CommandStatus, NotEnded."""
    _stop(host, p, os.environ.get("SMF_FMRI", ""))


def _stop(host: Host, p: Params, fmri: str) -> None:
    limit_s = stop_limit_s(p) * host.stretch
    kill_at = time.monotonic() + limit_s - min(KILL_BEFORE_S, limit_s / 10)
    _ask_to_stop(host, p, fmri, kill_at)
    if fmri.startswith(INSTANCES):
        # The stop command may only have asked the server to end.
        grace_s = min(GRACE_S, (kill_at - time.monotonic()) / 2) if p.stop is not None else 0.0
        try:
            terminate(host.run, fmri, time.monotonic() + grace_s, kill_at)
        except CommandFailed as error:
            log(f"sundog: SMF has to end the processes that are left: {error}")


def end(host: Host, p: Params, fmri: str) -> None:
    """Stop an instance that SMF has given up, whose processes it watches no more. Raises as `stop`, NotEnded."""
    try:
        if p.stop is not None:
            _stop(host, p, fmri)
    finally:
        end_all(host.run, fmri)


def has_ended(host: Host, p: Params) -> bool:
    """Raises CommandFailed."""
    return can_die(p) and not left(host.run, os.environ.get("SMF_FMRI", ""))


def _ask_to_stop(host: Host, p: Params, fmri: str, deadline: float) -> None:
    """By its command, or by SIGTERM to the process in its pid file, which has until `deadline`."""
    if p.stop is None:
        pid = _main_process(host, p, fmri) if fmri.startswith(INSTANCES) else 0
        if pid:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGTERM)
            left(host.run, fmri, signal.SIGCONT)
            wait_for_exit([pid], deadline)
        return
    gone = False
    _remove_reused_pidfile(host, p, fmri)
    if fmri.startswith(INSTANCES) and can_die(p):
        with contextlib.suppress(SundogError):
            # What a signal has stopped could not answer the command.
            gone = (
                not left(host.run, fmri, signal.SIGCONT) or p.pidfile is not None and not _main_process(host, p, fmri)
            )
    try:
        carry_out("stop", p.stop, p, host.stretch)
    except CommandRefused:
        # What has ended by itself cannot be stopped, and many a command calls that a failure.
        if not gone and not (is_oneshot(p) and p.probe is not None and probe(host, p).condition is Condition.OFFLINE):
            raise


def _remove_reused_pidfile(host: Host, p: Params, fmri: str) -> None:
    if p.pidfile is not None and fmri.startswith(INSTANCES):
        from sundog.resource.parts import pidfile

        with contextlib.suppress(OSError, SundogError):
            pidfile.remove_if_reused(host.run, fmri, p.pidfile)


def _main_process(host: Host, p: Params, fmri: str) -> int:
    """The running process that its pid file names, or 0. Raises CommandFailed."""
    from sundog.resource.parts import pidfile

    try:
        return pidfile.main_process(host.run, fmri, p.pidfile).pid if p.pidfile is not None else 0
    except OSError:
        return 0


def probe(host: Host, p: Params) -> State:
    """What the probe command says: status 0 is online, another offline. One that does not come to that says nothing."""
    if p.probe is None:
        return alive(host, p)
    with contextlib.suppress(SundogError):
        state = alive(host, p)  # a stopped server would let the command wait for all its time
        if state.code == HALTED or p.pidfile is not None and state.condition is Condition.OFFLINE:
            return state
    limit_s = patience("probe", p)
    # The shell goes home, not this process: that may be on a file system that hangs.
    home = "cd >/dev/null 2>&1; " if p.user is not None else ""
    done = host.run_as(account(p.user), [SHELL, "-c", home + p.probe], timeout_s=limit_s)
    said = clean(next((line for line in done.said.splitlines() if line.strip()), ""), SHOWN)
    if done.flooded:
        return State(Condition.UNKNOWN, f"its probe command prints without end: {said}")
    if done.timed_out:
        return State(
            Condition.UNKNOWN,
            f"its probe command did not end within {done.took_s:.0f} s" + (f": {said}" if said else ""),
        )
    if done.rc == 0:
        return State(Condition.ONLINE, said)
    if kind_of(done.rc) is CommandRefused:
        return State(Condition.OFFLINE, said or f"its probe command ended with status {done.rc}")
    how = "cannot be run" if kind_of(done.rc) is CommandAbsent else "was ended by a signal"
    return State(Condition.UNKNOWN, f"its probe command {how}: {said or program(p.probe)}")


def probe_command(p: Params) -> str:
    """Nothing undoes a one-shot without a stop command, so its probe goes on saying yes after a stop."""
    return "" if is_oneshot(p) and p.stop is None else p.probe or ""


def settles_s(p: Params) -> float:
    """A server that was put into the background comes up after its start command: a restart would begin all anew."""
    return 0.0 if p.pidfile is not None and p.probe is None else patience("start", p)


def alive(host: Host, p: Params) -> State:
    """By its processes, where nobody has said how to ask it. That they end SMF sees at once."""
    if not host.fmri.startswith(INSTANCES):
        return State(Condition.UNKNOWN, "no probe command")
    if is_oneshot(p):
        return _state_of_oneshot(host)
    pids = stopped(host.run, host.fmri)
    if pids:
        return State(Condition.UNKNOWN, halted(pids), code=HALTED)
    if p.pidfile is not None:
        from sundog.resource.parts import pidfile

        main = pidfile.main_process(host.run, host.fmri, p.pidfile)
        return (
            State(Condition.ONLINE, f"process {main.pid} runs") if main.pid else State(Condition.OFFLINE, main.problem)
        )
    if not members(host.run, host.fmri):
        return State(Condition.OFFLINE, "none of its processes runs")
    return State(Condition.ONLINE, "its processes run")


def _state_of_oneshot(host: Host) -> State:
    """Without a probe command only SMF knows whether it has been started."""
    from sundog.solaris import smf

    seen = smf.states(host.run, f"{INSTANCES}*").get(host.fmri)
    if seen is None or seen.moving:
        return State(Condition.UNKNOWN, "its start or stop command runs")
    return (
        State(Condition.ONLINE, "its start command has succeeded")
        if seen.state == smf.ONLINE
        else State(Condition.OFFLINE, f"its instance is {seen.state}")
    )


def second_look(host: Host, p: Params) -> State:
    """Are its processes stopped? One that only takes long to answer is left alone."""
    state = alive(host, p)
    return state._replace(condition=Condition.FAILED) if state.code == HALTED else state


def known(host: Host, p: Params) -> dict[str, str]:
    """Where its programs are, as another host may lack them."""
    from sundog.resource.parts import programs

    return programs.told(host, (p.start, p.stop, p.probe))


def check_start(host: Host, p: Params, files: Mapping[str, str]) -> None:
    """Raises ConfigProblem."""
    from sundog.resource.parts import programs

    programs.must_be_executable(p.start)


def preflight(host: Host, p: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    """Are the user and the programs there? These may be on the group's own pool."""
    from sundog.resource.parts import programs

    problems = programs.problems((p.start, p.stop, p.probe), known)
    try:
        account(p.user)
    except ConfigProblem as wrong:
        problems.append(Problem(wrong.what, wrong.remedy))
    return problems


def carry_out(what: str, command: Command, p: Params, stretch: float = 1.0) -> int:
    """Run `command` in a process group of its own and wait for it, as long as `patience` says. Returns that group."""
    limit_s = patience(what, p) * stretch
    pid = launch(command, p.user)
    status = process.wait(pid, limit_s)
    if status is None:
        end_group(pid)
        process.wait(pid)
        raise CommandStatus(
            f"{what} command {program(command)} did not come back within {limit_s:g} s",
            "raise stop_timeout"
            if what == "stop"
            else "end it with '&' if it is a server that stays in the foreground, or raise timeout",
        )
    if status:
        if what == "start":
            end_group(pid)
        how = f"was ended by signal {-status}" if status < 0 else f"failed with status {status}"
        raise kind_of(status)(
            f"{what} command {program(command)} {how}",
            "its own messages stand above in the log of this instance: svcs -L",
        )
    return pid


def program(command: str) -> str:
    """What an error calls a command: what else is in it may be secret."""
    return (command.split() or [""])[0]


def patience(what: str, p: Params) -> float:
    """How long a start, stop or probe command may take."""
    own = p.stop_timeout if what == "stop" else None
    given = own or p.timeout
    return given.seconds if given is not None else PATIENCE_S


def kind_of(status: int) -> type[CommandStatus]:
    """What a status says. Those from 128 on are the shell's own word of a signal that ended what it ran."""
    if status in (126, 127):
        return CommandAbsent
    return CommandRefused if 0 < status < 128 else CommandStatus


def end_group(pid: int) -> None:
    """illumos finds nobody in a group in which all have ended."""
    with contextlib.suppress(ProcessLookupError):
        os.killpg(pid, signal.SIGKILL)


def launch(command: str, user: Optional[str]) -> int:
    """The pid of a shell that runs `command`, as `user` if one is named. Raises ConfigProblem."""
    words = [SHELL, "-c", command]
    environment = {name: value for name, value in os.environ.items() if not name.startswith("PYTHON")}
    entry = account(user)
    if entry is None:
        return process.start(words, environment)
    environment.update(HOME=entry.pw_dir, LOGNAME=entry.pw_name, USER=entry.pw_name)
    return start_as(entry, entry.pw_dir if os.path.isdir(entry.pw_dir) else "/", words, environment)


def account(user: Optional[str]):  # type: ignore[no-untyped-def]
    """The user's entry in the host's accounts; None for no user. Raises ConfigProblem."""
    if user is None:
        return None
    import pwd

    try:
        return pwd.getpwnam(user)
    except KeyError:
        raise ConfigProblem(f"there is no user {user} on this host", f"useradd {user}, or correct the name") from None

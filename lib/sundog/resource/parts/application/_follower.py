"""Keeps the unit of a server running while an operator restarts the server with its own tools.

The service manager restarts a unit as soon as it has no process, and a server that `pg_ctl restart` has started belongs
to the operator's session. A start therefore leaves one more process in the unit, which waits for the server's main
process to exit. After a clean exit, this follower waits for a successor, and then follows that. Otherwise it exits too.

Stops and health checks find a server by its processes (processes.py), and do not depend on the follower.

A follower outlives upgrades, and runs this module of whichever release is installed when its server exits. The module's
path and its arguments must therefore stay as they are.

Usage: python launch.py -m sundog.resource.parts.application._follower PID TYPE NAME=VALUE…
"""

import contextlib
import os
import sys

import sundog
from sundog import polling
from sundog.errors import SundogError
from sundog.method_args import build_params, encode_value, format_param, parse_args
from sundog.resource.parts import _followers
from sundog.resource.parts.application import discovery
from sundog.resource.parts.application._server_classes import find_server_class
from sundog.resource.parts.application.processes import ProcessTracker
from sundog.resource.parts.application.server import Application, ServerSetup
from sundog.resource.parts.application.shell import ServerShell
from sundog.resource.parts.unit_processes import own_unit
from sundog.solaris.host import Host
from sundog.system import process
from sundog.system.log import log

#: The longest pause between the exit of a server and the start of its successor.
SUCCESSOR_WAIT_S = 5.0
_POLL_INTERVAL_S = 0.2
_PYTHON = (sys.executable, "-I", "-S")
_LAUNCHER = os.path.join(os.path.dirname(os.path.abspath(sundog.__file__)), "launch.py")
#: The package's own entry still works when this Python has been uninstalled.
_RUN_MODULE = ("/usr/lib/sundog/python", "-S") if _LAUNCHER.startswith("/usr/lib/sundog/") else (*_PYTHON, _LAUNCHER)
_MODULE = "sundog.resource.parts.application._follower"
#: Takes a pid, and the command to run after its exit. It runs as long as the server, so it loads nothing of Sundog.
_AWAIT_EXIT = """import os, sys, time
try:
    while True:
        os.kill(int(sys.argv[1]), 0)
        time.sleep(0.1)
except OSError:
    os.execv(sys.argv[2], sys.argv[2:])"""


def start_follower(server: Application, main_pid: int) -> None:
    """An error is only logged, because the server works without a follower."""
    try:
        pid = process.start(_build_command(server, main_pid), os.environ, (None, 1, 2))
        _followers.record_follower(own_unit(), pid)
    except OSError as error:
        log(f"sundog: a restart of {server.title} by hand may count as a crash: {error}")


def _build_command(server: Application, main_pid: int) -> list[str]:
    values = (f"{name}={encode_value(format_param(value))}" for name, value in server.params._asdict().items())
    after_exit = [*_RUN_MODULE, "-m", _MODULE, str(main_pid), server.TYPE, *values]
    return [*_PYTHON, "-c", _AWAIT_EXIT, str(main_pid), *after_exit]


def _await_successor(server: Application, exited_pid: int) -> int | None:
    """Return the main process of the restarted server, or None if there is none. Raises SundogError."""
    setup = discovery.load_setup(server)
    # A server removes its pid file unless it crashes.
    if setup is None or server.shell.read(server.locate_pid_file(setup)).split()[:1] == [str(exited_pid)]:
        return None
    tracker = ProcessTracker(server.shell, server.select_processes)
    for _ in polling.attempts(SUCCESSOR_WAIT_S, _POLL_INTERVAL_S):
        running = tracker.list_current()
        main = server.find_main(running, setup)
        if main and _is_of_user(main[0].pid, setup):
            with contextlib.suppress(SundogError):  # the restart may have changed its port or its version
                setup = discovery.discover_setup(server)
                discovery.save_setup(server, server.finish_start(setup, running) or setup)
            return main[0].pid
    return None


def _is_of_user(pid: int, setup: ServerSetup) -> bool:
    """Any user can run a program with the server's name."""
    with contextlib.suppress(OSError):
        return os.stat(f"/proc/{pid}").st_uid in (0, setup.user.uid)
    return False


def main(exited_pid: str, type_name: str, *values: str) -> None:
    server_class, params_class = find_server_class(type_name)
    try:
        server = server_class(ServerShell(Host()), build_params(params_class, parse_args(values)))
        successor = _await_successor(server, int(exited_pid))
        if successor is not None:
            running = ProcessTracker(server.shell, server.select_processes).list_current()
            pids = {member.pid for member in running}
            _followers.record_follower(
                own_unit(), os.getpid(), (member.pid for member in running if member.parent not in pids)
            )
            log(f"sundog: {server.title} was restarted by hand, and is now process {successor}")
            os.execv(sys.executable, _build_command(server, successor))
    except (SundogError, OSError) as error:
        log(f"sundog: {error}")


if __name__ == "__main__":
    main(*sys.argv[1:])

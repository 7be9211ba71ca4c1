"""Stops a server in stages, and confirms that none of its processes is left."""

import time
from collections.abc import Sequence

from sundog import platforms, polling
from sundog.errors import SundogError
from sundog.messages import msg
from sundog.resource.parts.application import _identity, discovery, supervisor
from sundog.resource.parts.application.processes import ProcessTracker, ServerProcess, list_processes, send_signal
from sundog.resource.parts.application.server import Application, ServerSetup
from sundog.solaris.process_contracts import ProcessStuck
from sundog.system.log import log

#: A killed process needs time to release a large address space.
KILL_TIMEOUT_S = 30.0
#: Workers without their main process have nothing to save.
ORPHANS_TIMEOUT_S = 3.0
#: Once the data is closed, a server only does what its next start can do too, such as archiving its last logs.
CLOSED_DATA_TIMEOUT_S = 3.0
#: An interrupted `archive_command` can leave a partial file. This is enough for a segment of 16 MB at 2.5 Mbit/s.
LAST_COMMAND_TIMEOUT_S = 60.0
#: `pg_ctl restart` needs less than this between two servers, and a new server to enter its directory.
RESTART_WAIT_S = 2.0
FIRST_PAUSE_S = 0.05
LONGEST_PAUSE_S = 1.0


def stop_server(server: Application) -> None:
    """Stop the server, whoever has started it. Its zone or its storage may be missing. Raises SundogError."""
    shell = server.shell
    if shell.zone and not _is_zone_running(server):
        return
    began_at = time.monotonic()
    try:  # a service of the host may be between two servers
        supervisor.disable_competing_services(server, server.params.stop_timeout.seconds * shell.host.stretch / 2)
    except SundogError as error:
        log(f"sundog: {error}")
    for _ in range(2):  # a tool may start a server during the first stop
        if not _is_running_or_restarting(server):
            return
        stop_processes(server, discovery.load_setup(server), began_at)


def is_running_in_zone(server: Application) -> bool:
    shell = server.shell
    return bool(shell.zone and _is_zone_running(server) and server.select_processes(list_processes(shell)))


def _is_zone_running(server: Application) -> bool:
    from sundog.solaris.zone import zones

    zone = zones.list_zones(server.shell.host.run).get(server.shell.zone)
    return zone is not None and zone.state == "running"


def _is_running_or_restarting(server: Application) -> bool:
    """Return whether the server runs. While its tool runs, first wait briefly for a server that the tool may start."""
    is_first = True
    for _ in polling.attempts(RESTART_WAIT_S * server.shell.host.stretch, FIRST_PAUSE_S):
        everything = list_processes(server.shell)
        if server.select_processes(everything):
            return True
        if not server.may_be_restarting(everything):
            break
        if is_first:
            server.end_idle_supervisors(discovery.load_setup(server))
        is_first = False
    return False


def stop_processes(server: Application, setup: ServerSetup | None, began_at: float | None = None) -> None:
    """Try each stop stage of the type, then SIGKILL. Raises ProcessStuck."""
    shell = server.shell
    began_at = time.monotonic() if began_at is None else began_at
    timeout_s = server.params.stop_timeout.seconds * shell.host.stretch
    tracker = ProcessTracker(shell, _identity.select_own(server, setup))
    running = tracker.list_current()
    if running and server.is_orphaned(running, setup):
        timeout_s = min(timeout_s, ORPHANS_TIMEOUT_S * shell.host.stretch)
    main = server.find_main(running, setup) if running else []
    for stage in server.STOP_STAGES:
        if not running:
            return
        deadline = began_at + stage.until * timeout_s
        # A stopped process handles no request.
        send_signal(shell, "CONT", [process for process in running if process.is_stopped])
        try:
            is_requested = server.request_stop(stage, running, setup, max(deadline - time.monotonic(), 1.0))
        except SundogError as error:
            log(f"sundog: {server.title}: {stage.name} cannot be requested: {error}")
            is_requested = False
        if is_requested:
            log(f"sundog: {server.title}: {stage.name}")
            running = _wait_for_exit(server, tracker, main, deadline, stage != server.STOP_STAGES[-1])
        else:
            running = tracker.list_current()
    deadline = time.monotonic() + KILL_TIMEOUT_S * shell.host.stretch
    if running:
        log(f"sundog: {server.title}: killing {len(running)} remaining processes")
    while running:
        if time.monotonic() >= deadline:
            pid = running[0].pid
            command = shell.for_operator(platforms.current().commands.show_stack(pid))
            raise ProcessStuck(
                msg("process {pid} of {title} does not exit after SIGKILL", pid=pid, title=server.title),
                msg("'{command}' shows where it is blocked", command=command),
            )
        send_signal(shell, "KILL", running)
        time.sleep(FIRST_PAUSE_S)
        running = tracker.list_current()


def _wait_for_exit(
    server: Application, tracker: ProcessTracker, main: Sequence[ServerProcess], deadline: float, has_next_stage: bool
) -> list[ServerProcess]:
    """Wait until all processes have exited, and return those that remain when nothing is left to wait for.

    Once only foreign programs are left, such as a CGI script, no request to the server would end them.
    """
    stretch = server.shell.host.stretch
    limit = deadline
    pause_s = FIRST_PAUSE_S
    while True:
        time.sleep(pause_s)
        running = tracker.list_current()
        if not running or time.monotonic() >= deadline:
            return running
        if has_next_stage and not server.select_processes(running):
            return running
        if main and {process.pid for process in main}.isdisjoint(process.pid for process in running):
            deadline = min(deadline, time.monotonic() + ORPHANS_TIMEOUT_S * stretch)
        elif main and has_next_stage and pause_s >= LONGEST_PAUSE_S and server.is_data_closed():
            # The next stage would interrupt a worker's command. On this signal, the archiver ends after its copy.
            parents = {process.parent for process in running} - {process.pid for process in main}
            busy = [process for process in server.select_processes(running) if process.pid in parents]
            send_signal(server.shell, "TERM", busy)
            limit = min(limit, time.monotonic() + LAST_COMMAND_TIMEOUT_S * stretch)
            deadline = limit if busy else min(deadline, time.monotonic() + CLOSED_DATA_TIMEOUT_S * stretch)
        pause_s = min(pause_s * 1.5, LONGEST_PAUSE_S)

"""Starts a server, and waits for as long as its start makes progress."""

import time
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.resource.parts.application import _follower, _identity, discovery, server_log, supervisor
from sundog.resource.parts.application.processes import ProcessTracker, ServerProcess
from sundog.resource.parts.application.server import Application, ServerSetup
from sundog.resource.parts.application.stop import stop_processes
from sundog.system.log import log

#: Even a start that makes progress is given up after this time.
LONGEST_START_S = 12 * 3600
#: An idle server also uses the CPU. It counts as progress from this fraction of `timeout`.
BUSY_FRACTION = 0.02
FIRST_PAUSE_S = 0.05
LONGEST_PAUSE_S = 2.0
#: The pause between two looks at a starting server, as a fraction of the time so far. It adds to the downtime.
PAUSE_FRACTION = 0.05


class StartProgress(NamedTuple):
    """The signs of a starting server's work. On Linux, PostgreSQL's titles name the log segment that it replays."""

    log_sizes: Mapping[str, int]
    titles: frozenset[str]
    cpu_s: int

    def is_beyond(self, earlier: "StartProgress", busy_s: float) -> bool:
        return (
            self.log_sizes != earlier.log_sizes
            or not self.titles <= earlier.titles
            or self.cpu_s >= earlier.cpu_s + busy_s
        )


def start_server(server: Application) -> None:
    """Start the server. Raises SundogError, and then leaves none of its processes running."""
    shell = server.shell
    if shell.zone:
        supervisor.wait_for_zone_services(shell, server.params.timeout.seconds * shell.host.stretch)
    tracker = ProcessTracker(shell, server.select_processes)
    # A supervised start finds only processes that someone else has started, and which the supervisor would not watch.
    must_be_own = not shell.zone and bool(supervisor.current_unit())
    try:
        setup = discovery.discover_setup(server)
    except _identity.UserRequired:
        last = discovery.load_setup(server)
        if must_be_own or last is None or not server.find_main(tracker.list_current(), last):
            raise
        return  # the server of an earlier start is intact, and its health check warns
    supervisor.disable_competing_services(server, server.params.stop_timeout.seconds * shell.host.stretch)
    running = tracker.list_current()
    if running and (must_be_own or not server.find_main(running, setup)):
        log(f"sundog: stopping the processes of {server.title} that this start has found")
        stop_processes(server, setup)
        running = []
    discovery.save_setup(server, setup)
    log_sizes = server_log.read_sizes(server, setup)
    try:
        launched = 0
        if not running:
            log(
                f"sundog: starting {setup.installation.program} as {setup.user.name}; see {server.log_file} "
                f"{shell.where}"
            )
            launched = server.launch(setup)
            tracker.follow(launched)
        final, running = _wait_until_ready(server, setup, tracker, launched, log_sizes)
        if final != setup:
            discovery.save_setup(server, final)
        main = server.find_main(running, final) if must_be_own else []
        if main:
            _follower.start_follower(server, main[0].pid)
    except SundogError:
        # The supervisor ignores the processes of a failed start, and would start the server again beside them.
        stop_processes(server, setup)
        supervisor.kill_remaining(shell.host, supervisor.current_unit())
        raise


def _wait_until_ready(
    server: Application, setup: ServerSetup, tracker: ProcessTracker, launched: int, log_sizes: Mapping[str, int]
) -> tuple[ServerSetup, list[ServerProcess]]:
    stretch = server.shell.host.stretch
    timeout_s = server.params.timeout.seconds * stretch
    began_at = progress_at = time.monotonic()
    progress = StartProgress(log_sizes, frozenset(), 0)
    has_ended = False
    while True:
        pause_s = max(FIRST_PAUSE_S, PAUSE_FRACTION * (time.monotonic() - began_at))
        time.sleep(min(pause_s, LONGEST_PAUSE_S, timeout_s / 4))
        running = tracker.list_current()
        final = server.finish_start(setup, running)
        if final is not None:
            return final, running
        # One listing may miss a server at the moment when it detaches from its parent.
        had_ended = has_ended
        has_ended = server.has_start_ended(running, launched)
        current = _measure_progress(server, setup, running)
        now = time.monotonic()
        if current.is_beyond(progress, max(1.0, BUSY_FRACTION * timeout_s)):
            progress = current._replace(titles=current.titles | progress.titles)
            progress_at = now
        is_overdue = now - began_at > LONGEST_START_S * stretch
        if not (had_ended and has_ended or now - progress_at > timeout_s or is_overdue):
            continue
        output = server_log.read_since(server, setup, log_sizes)
        main_log = [server.log_file, *server.list_logs(setup)][-1]
        if has_ended:
            raise server_log.explain_from_output(
                server, msg("{title} has failed to start", title=server.title), output, main_log
            )
        problem = (
            msg("{title} is not ready after {elapsed_s:.0f} s", title=server.title, elapsed_s=now - began_at)
            if is_overdue
            else msg("{title} has made no progress for {timeout_s:g} s", title=server.title, timeout_s=timeout_s)
        )
        error = server_log.explain_from_output(server, problem, output, main_log)
        error.remedy += "" if is_overdue else "; " + msg("if it needs more time, raise timeout")
        raise error


def _measure_progress(server: Application, setup: ServerSetup, running: Sequence[ServerProcess]) -> StartProgress:
    return StartProgress(
        server_log.read_sizes(server, setup),
        frozenset(process.arguments for process in running),
        sum(process.cpu_s for process in running),
    )

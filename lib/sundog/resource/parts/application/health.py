"""Checks a server by its processes and by one request.

Any reply shows that the server is alive, even a refusal. Silence gives an unknown result, because a slow server is
silent too. After three unknown results monitord takes a second look, which waits longer and then counts silence as a
hang. A server that says that it is starting or recovering never fails a check.
"""

import time
from collections.abc import Sequence

from sundog.errors import SundogError
from sundog.kinds import Condition, State
from sundog.messages import join, msg
from sundog.platforms.processes import StoppedProcesses
from sundog.resource.parts.application import _identity, discovery
from sundog.resource.parts.application.log_rotation import ensure_rotation
from sundog.resource.parts.application.processes import ProcessTracker, ServerProcess
from sundog.resource.parts.application.server import Application, ReplyKind, ServerSetup
from sundog.resource.parts.application.survey.findings import DeadlineShell
from sundog.resource.parts.application.survey.schedule import update_survey
from sundog.solaris.host import Host
from sundog.solaris.process_contracts import STOPPED

RETRY_PAUSE_S = 1.0
SHORTEST_QUERY_S = 0.5
#: The share of a check's remaining time that a survey may take.
SURVEY_FRACTION = 0.5
#: The share of a check's time in which it finds out who can change the server's files.
_REVIEW_FRACTION = 0.25
_NO_REPLY = (ReplyKind.SILENT, ReplyKind.REFUSED)
_CONDITIONS = {ReplyKind.ANSWERS: Condition.ONLINE, ReplyKind.BROKEN: Condition.FAILED}


def check_server(server: Application, timeout_s: float, is_second_look: bool, check_host: Host | None = None) -> State:
    """With `check_host`, a server that answers is also surveyed, which starts no recovery."""
    deadline = time.monotonic() + timeout_s
    hang = Condition.FAILED if is_second_look else Condition.UNKNOWN
    running = ProcessTracker(server.shell, server.select_processes).list_current()
    if not running:
        return State(Condition.OFFLINE, msg("{title} is not running", title=server.title))
    setup = discovery.load_setup(server)
    is_periodic = check_host is not None and bool(check_host.check_interval_s)
    doubt = _identity.review_running(
        server, setup, DeadlineShell(server.shell, _REVIEW_FRACTION * timeout_s), is_periodic
    )
    setup = setup or _discover_if_safe(server)
    main = server.find_main(running, setup)
    if not main and setup is not None:
        return State(Condition.FAILED, msg("{title} has lost its main process", title=server.title))
    stopped = _select_stopped(server, running, main)
    if stopped is not None:
        return State(hang, stopped.description, code=STOPPED)
    if setup is None or doubt is not None and not _identity.can_ask(server, setup):
        text = msg("only its processes are checked, and they are running")
        return _add_doubt(State(Condition.ONLINE, text), doubt)
    reply = server.ask(setup, max(deadline - time.monotonic(), SHORTEST_QUERY_S))
    while is_second_look and reply.kind in _NO_REPLY and time.monotonic() + 2 * RETRY_PAUSE_S < deadline:
        time.sleep(RETRY_PAUSE_S)
        reply = server.ask(setup, deadline - time.monotonic())
    if is_second_look and reply.kind is ReplyKind.BROKEN and _has_exited(server, main[0]):
        return State(Condition.UNKNOWN, msg("{title} has exited during the check", title=server.title))
    if reply.kind is ReplyKind.SILENT:
        return State(
            hang, msg("{title} did not respond within {timeout_s:g} s", title=server.title, timeout_s=timeout_s)
        )
    condition = hang if reply.kind is ReplyKind.REFUSED else _CONDITIONS.get(reply.kind, Condition.UNKNOWN)
    state = _add_doubt(State(condition, reply.text, warning=reply.warning), doubt)
    # A survey runs the server's program with its configuration.
    if check_host is not None and condition is Condition.ONLINE and doubt is None:
        survey_s = max(SURVEY_FRACTION * (deadline - time.monotonic()), SHORTEST_QUERY_S)
        survey = update_survey(check_host, server, setup, main[0].pid, survey_s, reply.access)
        state = state._replace(warning=join("; ", filter(None, (reply.warning, survey.warning))))
        if check_host.check_interval_s:
            ensure_rotation(server.shell.host, server.shell.zone, server.log_file, deadline)
        if survey.unavailable is not None:
            return state.as_unavailable(*survey.unavailable)
    return state.as_unavailable(reply.unavailable, reply.warning or reply.text) if reply.unavailable else state


def _has_exited(server: Application, main: ServerProcess) -> bool:
    """A long shutdown may be part of a restart. The next check shows whether the server has come back."""
    return not server.shell.script('kill -s 0 "$1"', str(main.pid)).ok


def _discover_if_safe(server: Application) -> ServerSetup | None:
    """Return the setup of a server that was started by hand, or None if there is no user to run its programs."""
    try:
        return discovery.discover_setup(server)
    except _identity.UserRequired:
        return None


def _add_doubt(state: State, doubt: SundogError | None) -> State:
    if doubt is None:
        return state
    warning = join("; ", filter(None, (state.warning, doubt.what, doubt.remedy)))
    return state._replace(warning=warning, code=doubt.code)


def find_stopped(server: Application) -> StoppedProcesses | None:
    """Return the stopped processes that keep the server from answering. No request is sent."""
    running = ProcessTracker(server.shell, server.select_processes).list_current()
    if not any(process.is_stopped for process in running):
        return None
    main = server.find_main(running, discovery.load_setup(server) or _discover_if_safe(server))
    return _select_stopped(server, running, main)


def _select_stopped(
    server: Application, running: Sequence[ServerProcess], main: Sequence[ServerProcess]
) -> StoppedProcesses | None:
    """A server cannot answer if a main process is stopped, or if all its workers are."""
    workers = [process for process in running if process not in main]
    stopped = [process for process in main if process.is_stopped]
    if not stopped and all(process.is_stopped for process in workers):
        stopped = workers
    if not stopped:
        return None
    description = msg(
        "process {pid} of {title} is stopped, by a signal or a debugger", pid=stopped[0].pid, title=server.title
    )
    return StoppedProcesses(tuple(process.pid for process in stopped), description)

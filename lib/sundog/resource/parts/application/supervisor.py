"""Everything that the application types need from the service manager.

In the global zone a server stays in the contract of its resource's instance, so SMF notices at once when its last
process and its follower (_follower.py) have exited. A server in a zone cannot be in that contract (zone_enter), so its
instance is transient. Under systemd, a server stays in the control group of its unit.
"""

import re
import time
from collections.abc import Iterator, Mapping

from sundog import platforms, polling
from sundog._cautions import interrupting_users
from sundog.errors import SundogError
from sundog.kinds import Problem
from sundog.messages import msg
from sundog.platforms.problems import CodedProblem
from sundog.resource.parts import host_dependencies, unit_processes
from sundog.resource.parts.application.server import Application
from sundog.resource.parts.application.shell import ServerShell
from sundog.solaris import smf
from sundog.solaris.host import Host
from sundog.system._answers import require_answer
from sundog.system.log import log
from sundog.system.run import CommandMissing, CommandResult, Run

#: Sundog's own instances, and the rc scripts that svcs lists too. SMF restarts no script, and svcprop refuses them.
_NOT_COMPETING = ("svc:/system/sundog/", "lrc:/")
_POLL_INTERVAL_S = 0.2


def unit_properties(zone: str, start_s: int, stop_s: int) -> Mapping[str, Mapping[str, str]]:
    """Return the properties of the resource's instance. A server replaces a crashed worker itself."""
    return {
        **host_dependencies.stop_before(*host_dependencies.ACCOUNT_SERVICES),
        "start method": {"timeout_seconds": f"count: {start_s}"},
        "stop method": {"timeout_seconds": f"count: {stop_s}"},
        "startd framework": {
            "duration": f"astring: {'transient' if zone else 'contract'}",
            "ignore_error": 'astring: "core,signal"',
        },
    }


def current_unit() -> str:
    """Return the resource instance whose method this process runs, or "" if it was started in another way."""
    return unit_processes.own_unit()


def show_process_tree(pid: int) -> str:
    """Return the command that shows an operator where a process belongs."""
    return f"systemctl status {pid}" if _has_systemd() else f"ptree {pid}"


def _has_systemd() -> bool:
    return platforms.current() is platforms.LINUX


def has_processes(host: Host, unit: str) -> bool:
    return bool(unit_processes.signal_members(host.run, unit))


def kill_remaining(host: Host, unit: str) -> None:
    """Kill whatever else the unit has started, such as a program that a worker has detached."""
    if unit:
        unit_processes.kill_all(host.run, unit)


def wait_for_zone_services(shell: ServerShell, timeout_s: float) -> None:
    """Wait until a booting zone has its file systems and addresses. After the timeout, the start is tried anyway."""
    from sundog.solaris.zone import service_control

    if shell.exists(smf.SVCS):
        service_control.wait_for_boot(shell.host, shell.zone, timeout_s)


def disable_competing_services(server: Application, timeout_s: float) -> None:
    """Disable the services that run the same server until the next boot, because SMF would restart its processes."""
    if _has_systemd():
        from sundog.resource.parts.application.competing_units import stop_competing_units

        stop_competing_units(server, timeout_s)
        return
    run = _runner(server.shell)
    deadline = time.monotonic() + timeout_s
    for fmri in list(_find_competing_services(server)):
        log(f"sundog: disabling {fmri} {server.shell.where} until the next boot, because it also runs {server.title}")
        smf.disable(run, [fmri])
        for _ in polling.attempts(polling.time_left(deadline), _POLL_INTERVAL_S):
            if not _is_active(smf.read_states(run, fmri).get(fmri)):
                break
        else:
            raise SundogError(
                msg("service {fmri} also runs {title}, and does not stop", fmri=fmri, title=server.title),
                server.shell.for_operator(f"svcs -xp {fmri}"),
            )


def check_competing_services(server: Application) -> list[Problem]:
    if _has_systemd():
        from sundog.resource.parts.application.competing_units import check_competing_units

        return check_competing_units(server)
    return [
        CodedProblem(
            "starts-outside-cluster",
            msg(
                "service {fmri} is enabled on this host, and runs {title} without its group",
                fmri=fmri,
                title=server.title,
            ),
            interrupting_users(f"svcadm disable {fmri}"),
        )
        for fmri in _find_competing_services(server)
        if smf.is_enabled(server.shell.host.run, fmri)
    ]


def _find_competing_services(server: Application) -> Iterator[str]:
    """Yield the services that are not disabled, and whose properties name the server's data or configuration."""
    run = _runner(server.shell)
    try:
        states = smf.read_states(run, *server.SERVICES) if server.SERVICES else {}
    except CommandMissing:
        return
    for fmri, state in states.items():
        if (state.moving or state.state != smf.DISABLED) and not fmri.startswith(_NOT_COMPETING):
            # svcprop escapes the spaces within a value, and a value may be a path or a whole command line.
            result = require_answer(server.shell.run([smf.SVCPROP, fmri]), "doesn't match any entities")
            text = result.out.replace("file://localhost", "")
            values = [re.sub(r"\\(.)", r"\1", value) for value in re.findall(r"(?:\\.|\S)+", text)]
            words = {word.rstrip("/") for value in values for word in (value, *re.split(r"""[\s="']""", value))}
            if server.is_run_by_service(fmri, words):
                yield fmri


def _is_active(state: smf.InstanceState | None) -> bool:
    return state is not None and (state.moving or state.state not in (smf.DISABLED, smf.MAINTENANCE))


def _runner(shell: ServerShell) -> Run:
    """Return a `Run` for the commands of solaris/smf.py, which then apply to the server's zone."""

    def run(argv: list[str], *, timeout_s: float) -> CommandResult:
        result = shell.attempt(argv, None, timeout_s * shell.host.stretch)
        if result.rc == 127:
            raise CommandMissing(msg("there is no {program} {where}", program=argv[0], where=shell.where))
        return result

    return run

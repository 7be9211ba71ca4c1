"""Starts and stops a resource through its OCF agent, and ends the processes that the agent leaves behind."""

import signal
import time

from sundog.errors import ConfigProblem, SundogError
from sundog.messages import msg
from sundog.resource._start_marker import StartMarker
from sundog.resource.parts import unit_processes
from sundog.resource.parts.ocf.agent import OcfAgent
from sundog.resource.parts.ocf.exit_codes import PERMANENT_ERRORS, REFUSALS, ActionResult, OcfCode
from sundog.resource.parts.ocf.meta_data import DEFAULT_TIMEOUT_S, read_meta_data
from sundog.solaris.host import Host
from sundog.system.log import log

#: From SIGTERM to SIGKILL, for the processes that remain after the stop action.
TERMINATE_S = 5.0


class ActionFailed(SundogError):
    """An action has failed in a way that another try may overcome."""


def start_resource(host: Host, agent: OcfAgent, unit: str) -> None:
    """Run the start action, and the stop action if it fails. `unit` is the resource's SMF instance, or "".

    Raises ConfigProblem, after which SMF does not try again, or another SundogError.
    """
    if agent.zone:
        _prepare_in_zone(host, agent)
    meta_data = read_meta_data(agent)
    timeout_s = agent.params.timeout.seconds if agent.params.timeout else meta_data.timeout_s("start")
    marker = StartMarker(unit)
    with marker.starting(agent.params):
        try:
            result = agent.call("start", timeout_s * host.stretch)
        except ConfigProblem:  # a secret cannot be read
            marker.withdraw()
            raise
    if result.is_success:
        return
    if result.code in REFUSALS:
        marker.withdraw()
    try:
        stop_resource(host, agent, unit)
    except SundogError as error:
        log(f"sundog: after the failed start: {error}")
    if result.code in PERMANENT_ERRORS:
        raise ConfigProblem(str(result), PERMANENT_ERRORS[result.code])
    raise _describe_failure(agent, result, "timeout")


def _prepare_in_zone(host: Host, agent: OcfAgent) -> None:
    """Wait for the zone's services, and check the parameters, which no standby could do."""
    from sundog.resource.parts.application.shell import COMMAND_TIMEOUT_S, ServerShell
    from sundog.resource.parts.application.supervisor import wait_for_zone_services
    from sundog.resource.parts.ocf.standby import list_errors

    wait_for_zone_services(ServerShell(host, agent.zone), COMMAND_TIMEOUT_S * host.stretch)
    problems = list_errors(agent)
    if problems:
        raise ConfigProblem(problems[0].what, problems[0].remedy)


def stop_resource(host: Host, agent: OcfAgent, unit: str) -> None:
    """Run the stop action, and end all remaining processes of the instance. Raises SundogError.

    If the action fails while such processes exist, they are killed and the agent gets a second try.
    """
    marker = StartMarker(unit)
    if agent.zone and not _is_zone_running(host, agent.zone):
        marker.remove()
        return
    timeout_s = _stop_timeout_s(agent) * host.stretch
    # A stopped process would not act on the agent's request.
    _signal_processes(host, unit, signal.SIGCONT)
    with marker.stopping():
        try:
            _run_stop_action(agent, timeout_s, marker.exists())
        except SundogError as error:
            if not _signal_processes(host, unit, signal.SIGKILL):
                raise
            log(f"sundog: {error.what}; killing its processes, and trying again")
            unit_processes.kill_all(host.run, unit)
            _run_stop_action(agent, timeout_s, marker.exists())
        if unit:
            now = time.monotonic()
            unit_processes.terminate(host.run, unit, now, now + TERMINATE_S * host.stretch)


def undo_earlier_start(agent: OcfAgent) -> None:
    """Run the stop action for a start of an earlier boot. Raises SundogError."""
    _run_stop_action(agent, _stop_timeout_s(agent), was_started=True)


def _run_stop_action(agent: OcfAgent, timeout_s: float, was_started: bool) -> None:
    """A failed stop may reset the host. If nothing was started, a wrong parameter or a missing pool must not."""
    try:
        result = agent.call("stop", timeout_s)
    except ConfigProblem:  # a secret cannot be read
        if was_started:
            raise
        return
    if result.is_success or result.code == OcfCode.NOT_RUNNING:
        return
    if was_started or result.code is None or agent.call("monitor", DEFAULT_TIMEOUT_S).is_success:
        raise _describe_failure(agent, result, "stop_timeout")
    log(f"sundog: ignored, because the resource has not been started: {result}")


def _stop_timeout_s(agent: OcfAgent) -> float:
    if agent.params.stop_timeout:
        return float(agent.params.stop_timeout.seconds)
    try:
        return read_meta_data(agent).timeout_s("stop")
    except SundogError:
        return DEFAULT_TIMEOUT_S


def _describe_failure(agent: OcfAgent, result: ActionResult, timeout_key: str) -> ActionFailed:
    more_time = (
        "; " + msg("if it needs more time, raise {timeout_key}", timeout_key=timeout_key) if result.code is None else ""
    )
    return ActionFailed(
        str(result),
        msg("see {log} {where}", log=agent.log_file, where=agent.where) + more_time,
    )


def _signal_processes(host: Host, unit: str, number: int) -> list[int]:
    return unit_processes.signal_members(host.run, unit, number) if unit else []


def _is_zone_running(host: Host, name: str) -> bool:
    from sundog.solaris.zone import zones

    zone = zones.list_zones(host.run).get(name)
    return zone is not None and zone.state == "running"

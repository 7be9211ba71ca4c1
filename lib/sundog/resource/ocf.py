"""Resource type ocf: a resource that an OCF resource agent starts, stops and checks.

Many agents leave no process, so the SMF instance is transient and only the monitor action finds a failure. The
processes that an agent does leave are still in the instance's contract, through which a stop finds them.
"""

import time
from collections.abc import Mapping
from math import ceil
from typing import Annotated, Any, NamedTuple

from sundog.config.application_fields import ApplicationTimeout, ZoneKey
from sundog.config.ocf_fields import (
    OcfAgentName,
    OcfCheckDepth,
    OcfInstanceName,
    OcfParameter,
    OcfPromotable,
    OcfSecret,
    OcfShell,
    OcfValidation,
)
from sundog.kinds import MOVE, RESTART, Condition, Permit, Problem, State
from sundog.messages import msg
from sundog.resource._start_marker import StartMarker
from sundog.resource.parts import host_dependencies
from sundog.resource.parts.ocf.agent import FloodedResult, OcfAgent
from sundog.resource.parts.ocf.exit_codes import PERMANENT_ERRORS, REFUSALS, OcfCode
from sundog.resource.parts.ocf.meta_data import LONGEST_TIMEOUT_S, read_meta_data
from sundog.scripts.unavailable_line import find_unavailable_reason
from sundog.solaris.host import Host

TITLE = "OCF resource agent"
EXAMPLE = "{type: ocf, agent: 'heartbeat:symlink', params: {link: /etc/shop.conf, target: /shop/shop.conf}}"
PLATFORMS = ("solaris", "linux")
HAS_UNSHARED_PROBE = True
MAY_RUN_SERVER = True

#: The time that a method needs besides the actions: for meta-data, a zone's boot, and killing processes.
METHOD_MARGIN_S = 150


class Params(NamedTuple):
    agent: Annotated[OcfAgentName, "the agent: PROVIDER:NAME below /usr/lib/ocf/resource.d, or its path"]
    params: Annotated[tuple[OcfParameter, ...] | None, "the agent's parameters", "none"] = None
    secrets: Annotated[tuple[OcfSecret, ...] | None, "more parameters, each read from a file of mode 0600", "none"] = (
        None
    )
    zone: ZoneKey = None
    depth: Annotated[OcfCheckDepth, "how thorough the health check is (OCF_CHECK_LEVEL)"] = OcfCheckDepth(0)
    timeout: Annotated[ApplicationTimeout | None, "the timeout of the start action", "the agent's own"] = None
    stop_timeout: Annotated[ApplicationTimeout | None, "the timeout of the stop action", "the agent's own"] = None
    instance: Annotated[OcfInstanceName | None, "the value of OCF_RESOURCE_INSTANCE", "GROUP.RESOURCE"] = None
    validate: Annotated[
        OcfValidation, "how the parameters are checked: `meta-data` leaves out the action validate-all"
    ] = OcfValidation("all")
    promotable: Annotated[
        OcfPromotable | None, "`false` runs a promotable agent as an ordinary resource", "such an agent is refused"
    ] = None
    shell: Annotated[
        OcfShell | None, "the shell for an agent that begins with `#!/bin/sh`", "/bin/bash; on Linux, /bin/sh"
    ] = None

    def complete(self, group: str, resource: str) -> "Params":
        return self._replace(instance=self.instance or OcfInstanceName(f"{group}.{resource}"))

    def review(self) -> list[Any]:
        from sundog.resource.parts.ocf.standby import review_parameters

        return review_parameters(OcfAgent(self))


def start(host: Host, params: Params, permit: Permit) -> None:
    from sundog.resource.parts.application.supervisor import current_unit
    from sundog.resource.parts.ocf.start_stop import start_resource

    start_resource(host, OcfAgent(params), current_unit())


def stop(host: Host, params: Params) -> None:
    from sundog.resource.parts.application.supervisor import current_unit

    if unit := current_unit():
        StartMarker(unit).adopt(params)
    stop_directly(host, params, unit)


def stop_directly(host: Host, params: Params, fmri: str) -> None:
    from sundog.resource.parts.ocf.start_stop import stop_resource

    stop_resource(host, OcfAgent(params), fmri)


def stop_after_boot(host: Host, params: Params, fmri: str) -> None:
    from sundog.resource.parts.ocf.start_stop import undo_earlier_start

    undo_earlier_start(OcfAgent(params))


def needs_start_marker(host: Host, params: Params) -> bool:
    return True


def lacks_stop_proof(params: Params, unit_name: str, has_stop_failed: bool) -> bool:
    return has_stop_failed or StartMarker(unit_name).exists()


def probe(host: Host, params: Params) -> State:
    from sundog.resource.parts.application.log_rotation import ensure_rotation

    uncached = host.uncached()  # this also dates the result, so it comes first
    deadline = time.monotonic() + host.check_timeout_s
    state = _monitor(host, params, host.check_timeout_s, Condition.UNKNOWN)
    if state.condition is Condition.ONLINE and host.check_interval_s:
        agent = OcfAgent(params)
        ensure_rotation(uncached, agent.zone, agent.log_file, deadline)
    return state


def run_secondary_check(host: Host, params: Params) -> State:
    """Give the monitor action the time that its agent advises. A timeout is then a failure, as in Pacemaker."""
    from sundog.monitor import PATIENT

    advised_s = min(read_meta_data(OcfAgent(params)).timeout_s("monitor"), PATIENT * host.check_timeout_s)
    return _monitor(host, params, max(advised_s, 2 * host.check_timeout_s), Condition.FAILED)


def _monitor(host: Host, params: Params, timeout_s: float, after_timeout: Condition) -> State:
    """Run the monitor action. Outside of a recurring health check, it is a probe for a resource that may be stopped."""
    host.uncached()
    is_probe = not host.check_interval_s
    result = OcfAgent(params).call("monitor", timeout_s, host.check_interval_s, 0 if is_probe else params.depth)
    if result.is_success:
        warning = str(result) if result.code == OcfCode.DEGRADED else ""
        state = State(Condition.ONLINE, msg("agent {agent} reports that it runs", agent=params.agent), warning=warning)
        reason = find_unavailable_reason(result.output)
        return state.as_unavailable("reported", reason) if reason else state
    if result.code is None:
        return State(Condition.UNKNOWN if isinstance(result, FloodedResult) else after_timeout, str(result))
    if result.code == OcfCode.ERR_UNIMPLEMENTED:
        return State(
            Condition.UNKNOWN, str(result), warning=msg("agent {agent} cannot check the resource", agent=params.agent)
        )
    # A probe also runs where the resource's storage is missing, and many agents then refuse their parameters.
    if result.code == OcfCode.NOT_RUNNING or is_probe and result.code in REFUSALS:
        return State(Condition.OFFLINE, str(result))
    return State(Condition.FAILED, str(result), MOVE if result.code in PERMANENT_ERRORS else RESTART)


def get_startup_grace_s(params: Params) -> float:
    """Some agents return from their start before the server has written its pid file."""
    return 10.0


def get_probe_command(params: Params) -> str:
    """Return a text that identifies the probe. In a zone there is none, because the zone itself is the stray."""
    return "" if params.zone else " ".join([params.agent.identity, "monitor", *(params.params or ())])


def read_identities(host: Host, params: Params) -> dict[str, str]:
    from sundog.resource.parts.ocf.standby import locate_files

    return locate_files(host, OcfAgent(params))


def preflight(host: Host, params: Params, known: Mapping[str, str] = {}) -> list[Problem]:
    from sundog.resource.parts.ocf.standby import check_standby

    return check_standby(OcfAgent(params), known)


def get_stop_limit_s(params: Params) -> int:
    """The stop action may run twice."""
    return 2 * ceil(params.stop_timeout.seconds if params.stop_timeout else LONGEST_TIMEOUT_S) + METHOD_MARGIN_S


def get_start_limit_s(params: Params) -> int:
    """A failed start is followed by a stop within the same method."""
    action_s = ceil(params.timeout.seconds if params.timeout else LONGEST_TIMEOUT_S)
    return action_s + METHOD_MARGIN_S + get_stop_limit_s(params)


def get_smf_properties(params: Params) -> Mapping[str, Mapping[str, str]]:
    return {
        **host_dependencies.stop_before(*host_dependencies.ACCOUNT_SERVICES),
        "start method": {"timeout_seconds": f"count: {get_start_limit_s(params)}"},
        "stop method": {"timeout_seconds": f"count: {get_stop_limit_s(params)}"},
    }

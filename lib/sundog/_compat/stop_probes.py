"""The hooks `is_stopped` of 0.5.0, which took a failing check for the proof of a stop."""

from sundog.resource import exec as exec_type
from sundog.resource import ocf
from sundog.resource.parts.ocf.agent import OcfAgent
from sundog.resource.parts.ocf.exit_codes import OcfCode
from sundog.solaris.host import Host


def is_command_stopped(host: Host, params: exec_type.Params) -> bool:
    """Return whether the kill of its processes has stopped the resource."""
    return params.stop is None or not (exec_type.is_oneshot(params) or exec_type.outlives_processes(params))


def is_agent_stopped(host: Host, params: ocf.Params) -> bool:
    return OcfAgent(params).call("monitor", host.check_timeout_s).code == OcfCode.NOT_RUNNING

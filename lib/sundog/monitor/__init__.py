"""Monitor types: health checks that send a real request to a service, or examine the host.

Each file in this package is one type, and parts/ holds shared code. The class `MonitorType`, in
sundog/_interfaces/monitor_type.py, names all that a type may define.
"""

from collections.abc import Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any

from sundog import platforms
from sundog._interfaces.monitor_type import load_monitor_type
from sundog.config.monitor_fields import CertificatePolicy, PasswordFile
from sundog.errors import ConfigProblem, SundogError
from sundog.kinds import MONITORS, Condition, Problem, State
from sundog.messages import msg
from sundog.monitor.parts._tls_contexts import create_pinned_context
from sundog.monitor.parts._unverified_server import check_as_configured
from sundog.monitor.parts.check_errors import (
    CheckFailed,
    CheckInconclusive,
    ResponseStalled,
    TargetMissing,
)
from sundog.monitor.parts.connection import CheckContext
from sundog.monitor.parts.connection_pool import ConnectionPool
from sundog.system._secret_scope import secrets_of
from sundog.unavailability import Unavailability

if TYPE_CHECKING:
    from sundog.config.model import Monitor

#: After three timeouts, one more check runs with the timeout multiplied by this factor. If that check also gets no
#: answer, the result is bad.
PATIENT = 6
#: The code of an unknown result for which the server has sent no byte.
SILENT = "silent"
#: The code of any other unknown result that is due to the timeout.
TIMED_OUT = "timed-out"
SOLARIS = "solaris"


def ask(
    type_name: str,
    params: Any,
    within_s: float,
    again: bool = False,
    zone: str = "",
    reserve: ConnectionPool | None = None,
    overdue: bool = False,
    verified: bool = False,
    variables: Mapping[str, str] = {},
    on_resolved: Callable[[Sequence[str]], None] = lambda addresses: None,
) -> State:
    """Run one check and return its result. Blocks for up to `within_s` seconds.

    * `again`: several results were unknown, so the timeout is multiplied by `PATIENT`.
    * `zone`: run the check from inside this zone.
    * `reserve`: the pool in which a database connection stays open until the next check.
    * `overdue`: several extended checks have timed out, so a stalled response is bad too.
    * `verified`: the same check has been good before, so a missing object has been lost.
    * `variables`: the environment variables for an operator's command.
    * `on_resolved`: learns the server's address, or its possible addresses, whenever the check uses a host name.
    """
    platform = platforms.current().name
    missing = _list_unsupported(type_name, params, zone, platform) or MONITORS.lacking(type_name)
    if missing:
        return State(Condition.UNKNOWN, missing[0].what, warning=str(missing[0]))
    call = CheckContext(within_s * (PATIENT if again else 1), zone)
    call.reserve = reserve
    call.verified = verified
    call.variables = variables
    call.on_resolved = on_resolved
    monitor_type = load_monitor_type(type_name)
    check = monitor_type.probe_on_solaris if platform == SOLARIS else monitor_type.probe_on_linux
    try:
        with secrets_of(type_name, params, zone):
            summary = check_as_configured(check, params, call, monitor_type.BLOCKS_FAILED_HANDSHAKES)
    except CheckFailed as error:
        failed_services = tuple(error.fields.get("failed_services", ()))
        return State(Condition.FAILED, error.what, warning=call.warning, failed_services=failed_services)
    except CheckInconclusive as error:
        if verified and isinstance(error, TargetMissing):
            return State(Condition.FAILED, error.what, warning=call.warning)
        if again and (error.silent or overdue and isinstance(error, ResponseStalled)):
            return State(Condition.FAILED, error.what, warning=call.warning)
        if error.unavailable is not None:
            call.unavailable = call.unavailable or Unavailability(error.unavailable, error.what)
        if error.tells:
            call.warn(str(error))
        code = TIMED_OUT if call.is_time_up() and not error.tells else ""
        return State(
            Condition.UNKNOWN,
            error.what,
            warning=call.warning,
            code=SILENT if error.silent else code,
            unavailable=call.unavailable,
        )
    except SundogError as error:  # a password file is missing or readable by others
        call.warn(str(error))
        return State(Condition.UNKNOWN, error.what, warning=call.warning)
    return State(Condition.ONLINE, summary, warning=call.warning, code=call.warning_code, unavailable=call.unavailable)


def list_unsupported(monitor: "Monitor", platform: str) -> list[Problem]:
    """Return a problem for each part of the monitor that has no meaning on the platform of this name."""
    return _list_unsupported(monitor.type, monitor.params, monitor.zone, platform)


def _list_unsupported(type_name: str, params: Any, zone: str, platform: str) -> list[Problem]:
    monitor_type = load_monitor_type(type_name)
    if platform not in monitor_type.PLATFORMS:
        return [
            Problem(
                msg("monitor type {type_name} needs Solaris or illumos", type_name=type_name),
                msg("use a monitor of type command"),
            )
        ]
    if platform == SOLARIS:
        return []
    keys = [key for key in monitor_type.SOLARIS_KEYS if getattr(params, key) is not None]
    return [
        Problem(
            msg("the key '{key}' of monitor type {type_name} needs Solaris or illumos", key=key, type_name=type_name),
            msg("remove the key"),
        )
        for key in (["zone"] if zone else []) + keys
    ]


def lacks(monitor: "Monitor") -> list[str]:
    """Return the prerequisites of the monitor that this host is missing, such as a package or a password file."""
    # The coordinator has loaded this module. monitord needs it, and with it OpenSSL, only for some types.
    from sundog.net.key_files import read_password

    missing = list(map(str, MONITORS.lacking(monitor.type)))
    for value in monitor.params:
        try:
            if isinstance(value, PasswordFile):
                read_password(value)
            elif isinstance(value, CertificatePolicy) and value.startswith("/"):
                create_pinned_context(value)
        except ConfigProblem as error:
            missing.append(msg("monitor {monitor}: {error}", monitor=monitor.name, error=error))
    return missing

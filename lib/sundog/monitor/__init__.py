"""Monitor types: health checks that send a real request to a service, or examine the host.

Each file in this package is one type (sundog/kinds.py); parts/ holds shared code. A type defines `Params` and
`ask(p, call) -> str`, which returns a short description of a good result. It does all I/O through `call`
(monitor/parts/connection.py), which enforces the monitor's timeout. It reports any other result by raising one of these
(monitor/parts/check_errors.py):

* `CheckFailed`: the server reports a failure, or nothing listens. The result is bad.
* `CheckInconclusive`: there is no evidence either way, as after a timeout or a refused login. The result is unknown.
* `TargetMissing`: the server lacks the requested object. The result is bad if the same check has been good before, and
  unknown otherwise.

A type calls `call.warn` for anything that an operator should know although the service works. If clients cannot
work and a restart would not help, it calls `call.report_unavailable`, or raises `CheckInconclusive` with `unavailable`.

A type may define its own defaults EVERY_S, WITHIN_S, START_WAIT_S and RESTARTS, the flag COMPARED
(daemon/monitors/peer_comparison.py), and these functions:

* `objection(params, zone) -> str` describes an invalid combination of keys, or returns "".
* `is_per_host(params) -> bool` returns True if a good result on one host does not verify the monitor on another.

A type that runs an operator's command sets RUNS_COMMANDS, and finds the command's variables in `call.variables`.
A type whose timeouts say nothing about the resource's processes sets HAS_NO_SERVER (monitord/hang_inspection.py).
A type whose server blocks a host after many failed TLS handshakes sets BLOCKS_FAILED_HANDSHAKES.
A type may name in INSPECT the command that shows the cause of a bad result (resource/parts/_inspections.py).
A type that is bad at a threshold sets IS_GAUGE. Its bad results are no outage until `tries` has confirmed them.
A type that only some platforms have names them in PLATFORMS. One that reads other sources on Linux also defines
`ask_on_linux(p, call)`. SOLARIS_KEYS lists its keys that only Solaris has.
"""

from typing import TYPE_CHECKING, Any, Callable, Mapping, Optional, Sequence

from sundog import platforms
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
    reserve: Optional[ConnectionPool] = None,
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
    check = MONITORS.hook(type_name, f"ask_on_{platform}") or MONITORS.module(type_name).ask
    try:
        with secrets_of(type_name, params, zone):
            summary = check_as_configured(
                check, params, call, bool(MONITORS.hook(type_name, "BLOCKS_FAILED_HANDSHAKES"))
            )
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
    return State(Condition.ONLINE, summary, warning=call.warning, unavailable=call.unavailable)


def list_unsupported(monitor: "Monitor", platform: str) -> list[Problem]:
    """Return a problem for each part of the monitor that has no meaning on the platform of this name."""
    return _list_unsupported(monitor.type, monitor.params, monitor.zone, platform)


def _list_unsupported(type_name: str, params: Any, zone: str, platform: str) -> list[Problem]:
    if platform not in (MONITORS.hook(type_name, "PLATFORMS") or (platform,)):
        return [
            Problem(
                msg("monitor type {type_name} needs Solaris or illumos", type_name=type_name),
                msg("use a monitor of type command"),
            )
        ]
    if platform == SOLARIS:
        return []
    keys = [key for key in MONITORS.hook(type_name, "SOLARIS_KEYS") or () if getattr(params, key) is not None]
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

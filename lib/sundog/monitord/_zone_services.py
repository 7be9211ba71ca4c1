"""Explains a bad result by the services of its zone, before a restart erases that evidence."""

import re
from collections.abc import Sequence

from sundog._interfaces.resource_type import load_type_or_defaults
from sundog.errors import SundogError
from sundog.kinds import RESTART
from sundog.messages import msg
from sundog.monitord.check_order import CheckOrder
from sundog.monitord.command_cache import CommandCache
from sundog.monitord.health_state import BAD, UNKNOWN, ProbeResult
from sundog.system.run import CommandResult

#: The result waits for the query, so a zone that hangs must not delay its own recovery for longer.
_TIMEOUT_S = 2.0
#: The monitors of a zone, and the quick checks after its boot, share one query for this long.
_SHARED_S = 4.0
_MAX_NAMES = 3
#: The zone controls the output, so only a line with the form of a short FMRI counts.
_FAILED = re.compile(r"^maintenance\*? +(svc:/[\w/.,:-]{1,100}) *$", re.MULTILINE | re.ASCII)
_BELOW_MULTI_USER = re.compile(r"^disabled +svc:/milestone/multi-user:default", re.MULTILINE)


def name_failed_service(cache: CommandCache, order: CheckOrder, result: ProbeResult) -> ProbeResult:
    """Return the result with the failed services, also in its text, or as it is if none is found.

    In single-user mode the result is unknown, so that it starts no recovery. The zone's own check reports that outage.
    """
    spec = order.spec
    if result.state != BAD:
        return result
    zone = spec.service_zone or spec.resource_zone
    if not spec.is_monitor and load_type_or_defaults(spec.type).RECOVERY_ROLE != "container":
        zone = spec.params.get("zone", "")
    if not zone:
        return result
    from sundog.solaris.smf import SVCS
    from sundog.solaris.zone import services

    def run(argv: Sequence[str], *, timeout_s: float) -> CommandResult:
        return cache.get_or_run(argv, order.at - _SHARED_S, _TIMEOUT_S, None)[0]

    try:
        output = services.query(run, zone, SVCS, ["-H", "-o", "state,fmri"]).out
        is_lowered = result.action == RESTART and _BELOW_MULTI_USER.search(output)
        if is_lowered and services.temporary_milestone(run, zone) == services.SINGLE_USER:
            return ProbeResult(UNKNOWN, msg("zone {zone} is in single-user mode", zone=zone))
    except (SundogError, OSError):
        return result
    names = sorted(fmri for fmri in _FAILED.findall(output) if fmri not in result.failed_services)[:_MAX_NAMES]
    if not names or not spec.service_zone:
        return result
    text = msg(
        "{text}; in maintenance in zone {zone}: {services}", text=result.text, zone=zone, services=", ".join(names)
    )
    return result._replace(text=text, failed_services=(*result.failed_services, *names))

"""Adds to a monitor's bad result the service that has failed in its zone, before a restart erases that evidence."""

import re
from typing import Sequence

from sundog.errors import SundogError
from sundog.messages import msg
from sundog.monitord.check_order import CheckOrder
from sundog.monitord.command_cache import CommandCache
from sundog.monitord.health_state import BAD, ProbeResult
from sundog.system.run import CommandResult

#: The result waits for the query, so a zone that hangs must not delay its own recovery for longer.
_TIMEOUT_S = 2.0
#: The monitors of a zone, and the quick checks after its boot, share one query for this long.
_SHARED_S = 4.0
_MAX_NAMES = 3
#: The zone controls the output, so only a line with the form of a short FMRI counts.
_FAILED = re.compile(r"^maintenance\*? +(svc:/[\w/.,:-]{1,100}) *$", re.MULTILINE | re.ASCII)


def name_failed_service(cache: CommandCache, order: CheckOrder, result: ProbeResult) -> ProbeResult:
    """Return the result with a longer text, or as it is if no failed service is found."""
    zone = order.spec.service_zone
    if result.state != BAD or not zone:
        return result
    from sundog.solaris.smf import SVCS
    from sundog.solaris.zone import services

    def run(argv: Sequence[str], *, timeout_s: float) -> CommandResult:
        return cache.get_or_run(argv, order.at - _SHARED_S, _TIMEOUT_S, None)[0]

    try:
        output = services.query(run, zone, SVCS, ["-H", "-o", "state,fmri"]).out
    except (SundogError, OSError):
        return result
    names = sorted(fmri for fmri in _FAILED.findall(output) if fmri not in result.text)[:_MAX_NAMES]
    if not names:
        return result
    text = msg(
        "{text}; in maintenance in zone {zone}: {services}", text=result.text, zone=zone, services=", ".join(names)
    )
    return result._replace(text=text)

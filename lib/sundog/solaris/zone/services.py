"""Queries the SMF services of a running zone from the global zone.

On illumos, svcs(1) and svcprop(1) have options for that, and one `svcs -Z` covers all zones. Solaris 11.4 rejects those
options with a usage error, so there the same commands run inside the zone, through zlogin(1).
"""

from collections.abc import Sequence

from sundog.solaris.smf import RESTARTER, SVCPROP, SVCS
from sundog.system.run import CommandResult, Run

ZLOGIN = "/usr/sbin/zlogin"
SINGLE_USER = "svc:/milestone/single-user:default"
TIMEOUT_S = 10.0
# exit statuses of svcs, svcprop and zlogin
FATAL_ERROR = 1
USAGE_ERROR = 2


def query(run: Run, zone: str, command: str, args: Sequence[str]) -> CommandResult:
    """Run svcs or svcprop for a zone, in the way that this host supports."""
    result = run([command, "-z", zone, *args], timeout_s=TIMEOUT_S)
    return run_inside(run, zone, command, args) if result.rc == USAGE_ERROR else result


def run_inside(run: Run, zone: str, command: str, args: Sequence[str]) -> CommandResult:
    """Run a command in the zone with `zlogin -S`, so that a health check does not involve its PAM, name services and su
    log.
    """
    return run([ZLOGIN, "-S", zone, command, *args], timeout_s=TIMEOUT_S)


def list_in_all_zones(run: Run, fmri: str) -> CommandResult:
    """List the zone and state of an instance, one line for each running zone. Solaris reports a usage error."""
    return run([SVCS, "-Z", "-H", "-o", "zone,state", fmri], timeout_s=TIMEOUT_S)


def read_state(run: Run, zone: str, fmri: str) -> str:
    """Return the state of an instance in the zone, or "" if it is unknown."""
    result = list_in_all_zones(run, fmri)
    if result.rc == USAGE_ERROR:
        result = run_inside(run, zone, SVCS, ["-H", "-o", "state", fmri])
        return result.out.strip().rstrip("*") if result.ok else ""
    # svcs -Z fails if any zone does not answer; the lines of the others still count.
    rows = (line.split() for line in result.out.splitlines() if not result.timed_out)
    return next((row[1].rstrip("*") for row in rows if len(row) == 2 and row[0] == zone), "")


def temporary_milestone(run: Run, zone: str) -> str:
    """Return the milestone that was set since the zone booted, as by `init s`, or "" if there is none or it
    is unknown.
    """
    result = query(run, zone, SVCPROP, ["-c", "-p", "options_ovr/milestone", RESTARTER])
    milestone = result.out.strip() if result.ok else ""
    # The boot arguments -s and -m leave the FMRI without its scheme (startd.c, read_startd_config).
    return f"svc:/{milestone}" if milestone.startswith("milestone/") else milestone


def is_responding(run: Run, zone: str) -> bool | None:
    """Return whether the zone's SMF responds, or None if the query did not reach it, as after a usage error."""
    result = query(run, zone, SVCS, ["-H", "-o", "state", RESTARTER])
    if result.flooded or result.ok and result.out.strip():
        return True
    return False if result.timed_out or result.rc == FATAL_ERROR else None

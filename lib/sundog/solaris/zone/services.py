"""The SMF of a running zone, queried from the global zone.

On illumos svcs(1) and svcprop(1) have options for that, and one `svcs -Z` covers all zones. Solaris 11.4 answers those
options with a usage error; there the same commands run inside the zone, through zlogin(1).
"""

from typing import Optional, Sequence

from sundog.solaris.run import Done, Run
from sundog.solaris.smf import RESTARTER, SVCPROP, SVCS

ZLOGIN = "/usr/sbin/zlogin"
TIMEOUT_S = 10.0
# exit statuses of svcs, svcprop and zlogin
FATAL_ERROR = 1
USAGE_ERROR = 2


def query(run: Run, zone: str, command: str, args: Sequence[str]) -> Done:
    """Run svcs or svcprop for a zone, in the way that this host supports."""
    done = run([command, "-z", zone, *args], timeout_s=TIMEOUT_S)
    return run_inside(run, zone, command, args) if done.rc == USAGE_ERROR else done


def run_inside(run: Run, zone: str, command: str, args: Sequence[str]) -> Done:
    """With -S, so that the zone's PAM, name services and su log are not involved in each health check."""
    return run([ZLOGIN, "-S", zone, command, *args], timeout_s=TIMEOUT_S)


def list_in_all_zones(run: Run, fmri: str) -> Done:
    """Zone and state of an instance, a line for each running zone. A usage error on Solaris."""
    return run([SVCS, "-Z", "-H", "-o", "zone,state", fmri], timeout_s=TIMEOUT_S)


def state(run: Run, zone: str, fmri: str) -> str:
    """The state of an instance in the zone; "" if it is unknown."""
    done = list_in_all_zones(run, fmri)
    if done.rc == USAGE_ERROR:
        done = run_inside(run, zone, SVCS, ["-H", "-o", "state", fmri])
        return done.out.strip().rstrip("*") if done.ok else ""
    # svcs -Z fails if any zone does not answer; the lines of the others still count.
    rows = (line.split() for line in done.out.splitlines() if not done.timed_out)
    return next((row[1].rstrip("*") for row in rows if len(row) == 2 and row[0] == zone), "")


def temporary_milestone(run: Run, zone: str) -> str:
    """The milestone that the zone has been taken to since it booted, as by `init s`; "" if none or unknown."""
    done = query(run, zone, SVCPROP, ["-c", "-p", "options_ovr/milestone", RESTARTER])
    return done.out.strip() if done.ok else ""


def is_responding(run: Run, zone: str) -> Optional[bool]:
    """Does the zone's SMF answer? None if the question did not reach it, as after a usage error."""
    done = query(run, zone, SVCS, ["-H", "-o", "state", RESTARTER])
    if done.ok and done.out.strip():
        return True
    return False if done.timed_out or done.rc == FATAL_ERROR else None

"""Restarts this node's daemons after pkg(1) has upgraded the package. svc:/system/sundog/upgrade runs it.

A node resets itself if its coordinator and failfast are not back before its lease expires. A lease of 2 s is about
twice as long as a restart on an idle host, so a timeout multiplier is set for the restart. The daemons are restarted
even if that fails, because they must not keep running with the files of another release.

A new coordinator gets no lease in a cluster that still uses a format before `formats.OLDEST`, so a restart would reset
a host that runs a group. The old coordinator then leaves as at a shutdown, and the new one waits without groups.

A coordinator that cannot load the configuration would get no lease either, and the new methods may be unable to stop
the groups. The old coordinator then detaches from them, which disarms failfast. The new one goes into maintenance with
the reason, and adopts the groups after the repair.
"""

from __future__ import annotations

import math
import sys
from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING

from sundog import polling, resource, runtime
from sundog.cli.parts.command_context import Session
from sundog.cli.parts.package_suspension import list_owned_groups, suspend_group
from sundog.cli.parts.timeout_multiplier import find_multiplier, set_multiplier, timeouts_of
from sundog.config.install import FILE
from sundog.config.load import parse
from sundog.core.ledger._features import is_obsolete
from sundog.core.ledger.timeouts import MAX_MULTIPLIER
from sundog.errors import SundogError
from sundog.solaris import smf
from sundog.system.log import log
from sundog.system.run import run

if TYPE_CHECKING:
    from sundog.control.replies.status import ClusterStatus, MaintenanceEntry


SERVICES = ("coordinator", "failfast", "monitor", "replication", "witness", "console")
#: The shortest lease with which the daemons are restarted.
LEASE_S = 10
#: The multiplier expires after this time, for example if the new coordinator does not start.
MULTIPLIER_DURATION_S = 60
_COORDINATOR = "svc:/system/sundog/coordinator:default"
_SVCADM_S = 300.0
#: The wait for a coordinator that moves its groups away. The service's start method has 1800 s.
_LEAVE_S = 1200.0
_EXIT_TIMEOUT_S = 30.0
_POLL_S = 0.1


def finish_upgrade(session: Session) -> int:
    """Restart the daemons in a way that resets no host. Return 0, or 1 if that is not possible now."""
    if problem := _find_load_problem(session):
        log(f"sundog-upgrade: the new release cannot load the configuration: {problem}")
        try:
            _suspend_for_detachment(session)
        except SundogError as error:
            log(f"sundog-upgrade: the old daemons keep running: {error.what}; run 'svcadm clear sundog/upgrade' later")
            return 1
        log("sundog-upgrade: this node leaves the cluster; correct that, and run 'svcadm clear sundog/coordinator'")
        leave_and_restart_daemons()
    elif _has_outdated_format(session):
        log(
            "sundog-upgrade: this node leaves the cluster, and joins again when the nodes that "
            "'sundog log --code FORMAT-WAITS' names run 0.7.0 or are removed"
        )
        leave_and_restart_daemons()
    else:
        restart_with_long_leases(session, restart_daemons)
    return 0


def _find_load_problem(session: Session) -> str:
    """Return why this release cannot load the configuration that the coordinator runs, or "".

    cluster.yaml may have an edit that is not applied. The new coordinator sets that aside while groups run.
    """
    try:
        active = session.control.ask(op="export")
    except SundogError:
        return ""
    try:
        parse(active["source"], name=FILE, types=resource.parameters(), files=active["files"])
    except Exception as error:  # noqa: BLE001  # any error would end the new coordinator
        return str(error) or repr(error)
    return ""


def _suspend_for_detachment(session: Session) -> None:
    """Suspend this node's groups so that they keep running when it leaves. Raises SundogError."""
    status = session.control.status()
    for name in list_owned_groups(status):
        suspend_group(session.control, status["node"], name, fail_over=False)


def _has_outdated_format(session: Session) -> bool:
    try:
        return is_obsolete(session.control.quorum()["format"])
    except SundogError:
        return False


def leave_and_restart_daemons() -> None:
    result = run(["/usr/sbin/svcadm", "disable", "-s", "-t", _COORDINATOR], timeout_s=_LEAVE_S)
    if not result.ok:
        log(f"sundog-upgrade: the coordinator has not ended: {result.said}; once it runs no groups, reboot this host")
        return
    restart_daemons()
    run(["/usr/sbin/svcadm", "enable", "-t", _COORDINATOR], timeout_s=_SVCADM_S)


def restart_daemons() -> None:
    """Ask SMF for the restarts. svcadm leaves a disabled service alone.

    Failfast follows once the old coordinator has ended, which would otherwise lose its connection to failfast.
    """
    old_pid = _read_coordinator_pid()
    for name in SERVICES:
        result = run(["/usr/sbin/svcadm", "restart", f"svc:/system/sundog/{name}:default"], timeout_s=_SVCADM_S)
        if not result.ok:
            log(f"sundog-upgrade: {name} is not restarted: {result.said}")
        elif name == "coordinator" and old_pid:
            polling.wait_until(lambda: _read_coordinator_pid() != old_pid, _EXIT_TIMEOUT_S, _POLL_S)


def _read_coordinator_pid() -> str:
    """Return the process ID of the coordinator, or "" if none is known to run."""
    with suppress(SundogError):
        for found in smf.read_restarter_properties(run, [_COORDINATOR]).values():
            if found.state == smf.ONLINE:
                return found.start_pid
    return ""


def restart_with_long_leases(session: Session, restart: Callable[[], None], lease_s: float = LEASE_S) -> None:
    """Call `restart` under a timeout multiplier, and remove the multiplier when the new coordinator has a lease."""
    own_stretch = None
    try:
        before = session.control.running()
        own_stretch = _lengthen_leases(session, before, lease_s) if before else None
    except SundogError as error:
        log(f"sundog-upgrade: the timeout multiplier was not set for the restart: {error.what}")
    finally:
        restart()
    if own_stretch is None or before is None:
        return
    old_run_id = _coordinator_run_id(before)
    after = _wait_for(
        session,
        lambda status: _coordinator_run_id(status) != old_run_id and bool(status["lease_s"]),
        MULTIPLIER_DURATION_S,
    )
    if after is not None and find_multiplier(after) == own_stretch:
        with suppress(SundogError):
            set_multiplier(session, 1, 0)


def _lengthen_leases(session: Session, status: ClusterStatus, lease_s: float) -> MaintenanceEntry | None:
    """Set a timeout multiplier if one is needed. Return it if it may be removed after the restart.

    An existing multiplier is never cut short. One that is about to expire is renewed, and then left to expire.
    """
    if not status.get("lease_s"):
        return None
    timeout_s = timeouts_of(status)["timeout_s"]
    earlier = find_multiplier(status)
    if timeout_s >= lease_s or (
        earlier is not None and (earlier["until"] or math.inf) > runtime.current().time() + MULTIPLIER_DURATION_S
    ):
        return None
    factor: float = min(math.ceil(lease_s / timeout_s), MAX_MULTIPLIER)
    if earlier is not None:
        factor = max(factor, earlier["factor"])
    set_multiplier(session, factor, MULTIPLIER_DURATION_S, reason=f"restart of Sundog on {status['node']}")
    renewed = _wait_for(session, lambda status: (status["lease_s"] or 0) > timeout_s, LEASE_S)
    return find_multiplier(renewed) if renewed is not None and earlier is None else None


def _coordinator_run_id(status: ClusterStatus) -> int | None:
    """Return a value that changes with every start of this node's coordinator."""
    return status["nodes"][status["node"]]["run"]


def _wait_for(session: Session, condition: Callable[[ClusterStatus], bool], within_s: float) -> ClusterStatus | None:
    """Return the first status that meets the condition, or None if there is none in time."""
    for _ in polling.attempts(within_s, _POLL_S):
        with suppress(SundogError):
            status = session.control.status()
            if condition(status):
                return status
    return None


if __name__ == "__main__":
    sys.exit(finish_upgrade(Session()))
